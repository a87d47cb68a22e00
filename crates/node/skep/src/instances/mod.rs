//! `skep instances`: finds process instances, shows what they wait for, and changes them.
//!
//! **Invariant**: whatever changes several instances counts them first and asks, and says afterwards
//! what came of it.

mod arguments;
mod change;
mod list;
mod migrate;
mod modify;
mod outdated;
mod rewind;
mod selection;
mod tree;
mod wait_hints;
mod waits;
mod words;

use clap::Subcommand;

pub use self::arguments::ListArguments;
use self::arguments::{ChangeArguments, ShowArguments};
use self::migrate::MigrateArguments;
use self::modify::ModifyArguments;
use self::rewind::RewindArguments;
use crate::addressing::Target;
use crate::client::{self, StartArguments};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::rest::Api;

/// The end of the help of the noun and of its list.
pub const HELP: &str = "\
Examples:
  skep instances order                       of the process order
  skep instances orderId=4711                with this value of a variable
  skep instances 'order*' --incident --since 2h
  skep instances order --state active --watch
  skep instances A-4711                      by business id, name, error message or value
  skep instances order incident 'amount>5000' 'customer.name=Eva Novak'

Each argument is one filter word:
  a state      active, running (no incident), incident or stuck, suspended, completed, canceled
  a variable   NAME=VALUE or NAME.FIELD=VALUE; also !=, <, <=, > and >=, in quotes
  FIELD:VALUE  process, version, state, element or at, business, tag, key, parent, operation,
               variable, text, error, cause, after and before (start), since and until (incident)
  other text   an instance key, the id or name of a process, or text to search for

Letter case is ignored. With --json, NAME=VALUE without wildcards matches exactly.";

const CANCEL_HELP: &str = "\
Examples:
  skep instances cancel 2251799813685249
  skep instances cancel order customer=17 --since 1d

It takes the filter words of 'skep instances', but does not search: plain text is a process id, and
values must match exactly. An unknown word beside a process is an error. It asks before it cancels
more than one instance. A called instance can be cancelled only with its root instance.";

const MIGRATE_HELP: &str = "\
Examples:
  skep instances migrate order version:1 --to-version 2 --dry-run
  skep instances migrate 2251799813685249 --to-version 2 --map pay=collect-money

Instances are selected as for 'skep instances cancel'. An element is mapped to the one with the same id, type
and parent. A waiting event without a target is unsubscribed, and a timer without one starts anew.
Jobs and timers that the target defines differently are named, and stay as they are without --renew.";

const MODIFY_HELP: &str = "\
Examples:
  skep instances modify order at:collect-money --move collect-money=ship-goods --dry-run
  skep instances modify 2251799813685249 --move ship-goods=collect-money

Instances are selected as for 'skep instances cancel'. The source element is terminated with its job,
task or incident, and without its output mappings. Variables of the process stay as they are.";

const REWIND_HELP: &str = "\
Examples:
  skep instances rewind order --before-job price --worker price-v2 --dry-run
  skep instances rewind order version:3 --before-element review --after 14:00
  skep instances rewind 2251799813685249 --to 2026-12-18T13:03:00Z --reason 'wrong address'

Instances are selected as for 'skep instances cancel', whether they run or have ended. Each returns
to its own point, together with its root instance, and repeats the work after it. It needs the
continuous backup. The brokers go on if the command is interrupted.";

/// The verbs of `skep instances`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List process instances, the newest first.
    #[command(after_help = HELP)]
    List(ListArguments),
    /// Show an instance as a tree, with what each of its elements waits for.
    Show(ShowArguments),
    /// Start process instances.
    Start(StartArguments),
    /// Cancel instances.
    #[command(after_help = CANCEL_HELP)]
    Cancel(ChangeArguments),
    /// Suspend instances, which are selected as for 'skep instances cancel'.
    Suspend(ChangeArguments),
    /// Resume suspended instances, which are selected as for 'skep instances cancel'.
    Resume(ChangeArguments),
    /// Migrate instances to another version of their process.
    #[command(after_help = MIGRATE_HELP)]
    Migrate(MigrateArguments),
    /// Move the tokens of instances to other elements.
    #[command(after_help = MODIFY_HELP)]
    Modify(ModifyArguments),
    /// Return instances to their state before a job, an element or a time.
    #[command(after_help = REWIND_HELP)]
    Rewind(RewindArguments),
    /// Delete the history of ended instances, which are selected as for 'skep instances cancel'.
    Delete(ChangeArguments),
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    let (arguments, has_verb) = match noun.verb {
        None => (noun.default, false),
        Some(Verb::List(arguments)) => (arguments, true),
        Some(Verb::Show(it)) => return tree::instance(target, &it).await,
        Some(Verb::Start(it)) => return client::start(target, it).await,
        Some(Verb::Cancel(it)) => return change::cancel(target, &it).await,
        Some(Verb::Suspend(it)) => return change::suspend(target, &it).await,
        Some(Verb::Resume(it)) => return change::resume(target, &it).await,
        Some(Verb::Migrate(it)) => return migrate::migrate(target, &it).await,
        Some(Verb::Modify(it)) => return modify::modify(target, &it).await,
        Some(Verb::Rewind(it)) => return rewind::rewind(target, &it).await,
        Some(Verb::Delete(it)) => return change::delete(target, &it).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| selection::is_known(&api, word, &arguments.filter).await;
        refuse_unknown_verb::<Verb>("instances", &arguments.filter.words, is_known).await?;
    }
    list::list(&api, &arguments).await
}
