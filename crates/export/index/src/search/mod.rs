//! Answers questions from a snapshot.
//!
//! A condition is tested column by column, on blocks of some thousand rows: a block is skipped if
//! its least and greatest values exclude it, and of the others only the columns are read that the
//! condition names. Of the rows that match, the first ones are kept, and read whole in the end.

mod aggregate;
mod ancestors;
mod candidates;
mod condition;
mod count;
mod histogram;
mod known;
mod order;
mod page;
mod ranges;
mod scan;
mod source;
mod summary;
mod text_test;

use std::time::Instant;

use skep_query::{Answer, Question};

use crate::IndexError;
use crate::snapshot::Snapshot;
pub use ancestors::numbers;
pub use ranges::Share;
pub use scan::Scan;
pub use source::{Selection, Source};

/// Answers a question, unless it takes too long.
pub fn answer(
    snapshot: &Snapshot,
    question: &Question,
    until: Instant,
) -> Result<Answer, IndexError> {
    let (name, condition) = question.subject().ok_or_else(not_about_rows)?;
    let entity = condition::entity(name)?;
    let condition = &*ancestors::expand(snapshot, condition, until)?;
    let (scan, node) = Scan::new(snapshot, entity, condition, until)?;
    Ok(match question {
        Question::Search(search) => Answer::Found(page::search(&scan, &node, search)?),
        Question::Count(count) => Answer::Counted(count::count(&scan, &node, count)?),
        Question::Changes(_) => return Err(not_about_rows()),
        Question::Histogram(query) => {
            Answer::Histograms(histogram::histograms(&scan, &node, query)?)
        }
        Question::Summarize(asked) => Answer::Summarized(summary::summarize(&scan, &node, asked)?),
    })
}

fn not_about_rows() -> IndexError {
    IndexError::Refused("only a broker knows how far an index is".to_owned())
}
