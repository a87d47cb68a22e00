//! Compares the indices with the position document, which alone is no proof of their contents.
//!
//! **Invariant**: afterwards the ledger lists only documents that exist, so no loss is found twice.

use http::Method;
use skep_config::SearchConfig;
use skep_protocol::{PartitionId, ValueType};
use tracing::{info, warn};

use crate::census::{Census, Counters, Pick, Presence};
use crate::document::COUNTER_MAX;
use crate::error::Result;
use crate::expiry::{Expiry, Finding};
use crate::ledger::{self, Ledger, Run};
use crate::position::{PlainIds, State, UNKNOWN_POSITION};
use crate::server::Server;
use crate::{retention, templates};

/// The state as the indices have it.
pub(crate) struct Verified {
    pub state: State,
    /// The position after which records are lost.
    pub lost_after: Option<i64>,
}

pub(crate) struct Verification<'a> {
    pub server: &'a mut Server,
    pub config: &'a SearchConfig,
    pub partition: PartitionId,
}

impl Verification<'_> {
    fn census(&mut self, value_type: &str) -> Census<'_> {
        Census {
            server: self.server,
            stem: templates::stem(&self.config.prefix, value_type),
            partition: self.partition,
        }
    }

    pub fn run(&mut self, stored: &State) -> Result<Verified> {
        let mut state = stored.clone();
        let mut ledger = match state.ledger.take() {
            Some(ledger) => ledger,
            None => self.first_ledger(&state)?,
        };
        self.adopt_newer(&mut state, &mut ledger)?;
        let mut findings = Vec::new();
        for (value_type, runs) in ledger {
            let (mut census, mut found) = (self.census(&value_type), Vec::new());
            for run in runs {
                let presence = census.presence(&run)?;
                found.push(Finding { run, presence });
            }
            findings.push((value_type, found));
        }
        let expiry = Expiry::new(
            findings.iter().flat_map(|(_, found)| found),
            retention::age_ms(&self.config.retention),
            jiff::Timestamp::now().as_millisecond(),
        );
        let (mut ledger, mut losses) = (Ledger::new(), Vec::new());
        for (value_type, found) in &findings {
            let (mut census, mut runs) = (self.census(value_type), Vec::new());
            for finding in found {
                let expires = || expiry.explains(finding, found);
                losses.extend(settle(&mut census, finding, expires, &mut runs)?);
            }
            ledger::compact(&mut runs);
            ledger.insert(value_type.clone(), runs);
        }
        state.ledger = Some(ledger);
        let lost_after = losses.into_iter().min();
        Ok(Verified { state, lost_after })
    }

    /// Earlier releases kept only the counters. Unless there was a restore, which leaves numbers
    /// unused, each has a document from the oldest one that is left.
    fn first_ledger(&mut self, state: &State) -> Result<Ledger> {
        let path = format!("{}_*/_refresh", self.config.prefix);
        self.server.send(&Method::POST, &path, Vec::new())?;
        let mut ledger = Ledger::new();
        for (value_type, counter) in &state.counters {
            let mut last = *counter;
            while state.reserved.iter().any(|one| one.2 == last) {
                last -= 1;
            }
            let mut runs = self.census(value_type).runs(Counters { first: 1, last })?;
            for run in runs.iter_mut().rev() {
                run.ordered &= has_one_history(state);
                if has_one_history(state) {
                    (run.last.counter, run.count) = (last, last - run.first.counter + 1);
                    last = run.first.counter - 1;
                }
            }
            ledger.insert(value_type.clone(), runs);
        }
        Ok(ledger)
    }

    /// Indices that are newer than the position document have numbers that must not be used again.
    fn adopt_newer(&mut self, state: &mut State, ledger: &mut Ledger) -> Result<()> {
        let selected = self.config.filter.value_types.iter();
        for value_type in selected.copied().map(ValueType::name) {
            let counters = Counters {
                first: state.counters.get(value_type).map_or(1, |last| last + 1),
                last: COUNTER_MAX,
            };
            let mut census = self.census(value_type);
            let Some(greatest) = census.find(counters, Pick::Last)? else {
                continue;
            };
            let last = greatest.counter;
            for mut run in census.runs(Counters { last, ..counters })? {
                run.ordered &= has_one_history(state);
                state.newest = state.newest.max((run.last.time, UNKNOWN_POSITION));
                ledger.entry(value_type.to_owned()).or_default().push(run);
            }
            state.counters.insert(value_type.to_owned(), last);
        }
        Ok(())
    }
}

fn has_one_history(state: &State) -> bool {
    state.earlier.is_empty() && state.plain_ids != PlainIds::Foreign
}

/// Adds what is left of a run to `runs`, and returns the position after which it has lost records.
fn settle(
    census: &mut Census<'_>,
    finding: &Finding,
    expires: impl Fn() -> bool,
    runs: &mut Vec<Run>,
) -> Result<Option<i64>> {
    let (run, partition) = (&finding.run, census.partition.0);
    let index = format!("{}{}", census.stem, run.first.period);
    let part = match &finding.presence {
        Presence::Complete => {
            let seen = run.last.counter;
            runs.push(Run {
                seen,
                ..run.clone()
            });
            return Ok(None);
        }
        Presence::Closed => {
            warn!(
                partition,
                index, "records cannot be verified while this index or a later one is closed"
            );
            runs.push(run.clone());
            return Ok(None);
        }
        Presence::Unsearchable => {
            warn!(
                partition,
                index,
                "a loss of records would not be noticed; map 'sequence' as a long in the template of this index"
            );
            return Ok(None);
        }
        Presence::Nothing => None,
        Presence::Part(part) => Some(part),
    };
    let lacks_beginning = part.is_none_or(|part| part.first.counter > run.first.counter);
    if lacks_beginning && !expires() {
        runs.extend(part.cloned());
        return Ok(Some(run.first.position - 1));
    }
    if lacks_beginning {
        info!(
            partition,
            index,
            "the oldest records are gone; this counts as retention, and only a replay exports them again"
        );
    }
    let Some(part) = part else {
        return Ok(None);
    };
    if run.is_dense()
        && !part.is_dense()
        && let Some(halves) = census.split(part)?
    {
        let end = halves[0].last.position;
        runs.extend(halves);
        return Ok(Some(if run.ordered {
            end
        } else {
            run.first.position - 1
        }));
    }
    runs.push(part.clone());
    let lacks_end = part.last.counter < run.last.counter;
    Ok(match (lacks_end, run.ordered && run.is_dense()) {
        (true, true) => Some(part.last.position),
        // How many documents retention has taken from a run with unused numbers is unknown.
        (false, _) if lacks_beginning => None,
        _ => Some(part.first.position - 1),
    })
}
