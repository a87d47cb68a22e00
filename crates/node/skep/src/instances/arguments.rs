//! The arguments of `skep instances`.

use clap::Args;
use jiff::Timestamp;

use super::words::KEY_DIGITS;
use crate::consent::ConsentArguments;
use crate::options::{State, TenantFilter, is_key, key};
use crate::output::Output;
use crate::rest::pager::LimitArguments;
use crate::rest::view::ShownArguments;
use crate::time;

/// Which instances.
#[derive(Debug, Args)]
pub struct InstanceFilter {
    /// Filter words, such as a process, an instance key, a state or NAME=VALUE; wildcards * and ? are allowed
    #[arg(value_name = "FILTER")]
    pub words: Vec<String>,
    /// Only in this state
    #[arg(long, value_enum)]
    pub state: Option<State>,
    /// Only with an incident
    #[arg(long)]
    pub incident: bool,
    /// Only started since then: 2h, 3d, 14:03, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = time::since, allow_hyphen_values = true)]
    pub since: Option<Timestamp>,
}

impl InstanceFilter {
    /// Whether it says which instances; otherwise it means all.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty() && self.state.is_none() && !self.incident && self.since.is_none()
    }

    /// The keys, if the instances are named by nothing else.
    pub fn keys(&self) -> Option<&[String]> {
        let has_others = self.state.is_some() || self.incident || self.since.is_some();
        // Beside other words, a short number narrows the list, so it cannot be one more key.
        let is_instance =
            |word: &String| is_key(word) && (word.len() >= KEY_DIGITS || self.words.len() == 1);
        let is_named = !self.words.is_empty() && self.words.iter().all(is_instance);
        (is_named && !has_others).then_some(&self.words)
    }
}

/// `skep instances list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    #[command(flatten)]
    pub filter: InstanceFilter,
    #[command(flatten)]
    pub limit: LimitArguments,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
}

/// `skep instances show`.
#[derive(Debug, Args)]
pub struct ShowArguments {
    /// Key of the instance
    #[arg(value_parser = key)]
    pub key: String,
    /// Show elements that have ended, too
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
}

/// The commands that change instances, such as `skep instances cancel`.
#[derive(Debug, Args)]
pub struct ChangeArguments {
    #[command(flatten)]
    pub filter: InstanceFilter,
    /// Print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
    #[command(flatten)]
    pub output: Output,
}
