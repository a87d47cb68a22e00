//! `skep incidents`: groups open incidents by cause, and retries them.

mod arguments;
mod cause;
mod cause_filter;
mod list;
mod outcome;
mod retry;

use clap::Subcommand;

pub use self::arguments::ListArguments;
use self::arguments::RetryArguments;
use crate::addressing::Target;
use crate::failure::Failure;
use crate::noun::Noun;

/// The end of the help of the noun and of its list.
pub const HELP: &str = "\
Examples:
  skep incidents --process order
  skep incidents --cause 7c41d09e            with its most frequent messages
  skep incidents retry --cause 7c41d09e";

const RETRY_HELP: &str = "\
Examples:
  skep incidents retry --cause 7c41d09e
  skep incidents retry --process order
  skep incidents retry --instance 2251799813685249
  skep incidents retry --cause 'connection refused' --process order --retries 3 --yes";

/// The verbs of `skep incidents`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Show open incidents by cause.
    #[command(after_help = HELP)]
    List(ListArguments),
    /// Retry incidents and report the results.
    #[command(after_help = RETRY_HELP)]
    Retry(RetryArguments),
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(arguments) => list::list(target, &arguments).await,
        Verb::Retry(arguments) => retry::retry(target, &arguments).await,
    }
}
