//! Which instances of the past are wanted.

use clap::Args;
use jiff::{SignedDuration, Timestamp};
use skep_admin::instances::{Filter, InstanceKey, Mode, Report, Selection, Variable};
use skep_admin::verdict::rough;

use crate::backup::reference::BackupReference;
use crate::options::{State, tenant};
use crate::rest::pager;
use crate::restore::choice::{RestoreChoice, restore_choice};
use crate::time;

/// A busy cluster with the continuous backup has restore points within this distance.
const POINT_DISTANCE_MAX: SignedDuration = SignedDuration::from_secs(2);

/// Which instances, and at which moment.
#[derive(Debug, Default, Args)]
pub struct PastArguments {
    /// Look at this moment: a time such as '2026-12-18 14:03' or '1 hour ago', or a backup by its id
    /// [default: right before the instances ended, if --state or --ended-since says which, else the
    /// newest]
    #[arg(long, value_name = "TIME|ID", value_parser = restore_choice, allow_hyphen_values = true)]
    pub at: Option<RestoreChoice>,
    /// Only of this process; wildcards * and ? are allowed
    #[arg(long, value_name = "ID")]
    pub process: Option<String>,
    /// Only if a variable of the instance had this value then; wildcards * and ? are allowed
    #[arg(long = "variable", value_name = "NAME=VALUE", value_parser = variable)]
    pub variables: Vec<(String, String)>,
    /// Only if they stood at this element then
    #[arg(long, value_name = "ID")]
    pub element: Option<String>,
    /// Only what is in this state today
    #[arg(long, value_enum)]
    pub state: Option<State>,
    /// Only what has ended since then: 2h, 3d, 14:03, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub ended_since: Option<Timestamp>,
}

impl PastArguments {
    /// The selection that these arguments and keys describe.
    pub fn selection(&self, mode: Mode, keys: &[i64]) -> Selection {
        let variables = self.variables.iter().cloned();
        Selection {
            mode,
            process_instance_keys: keys.iter().copied().map(InstanceKey).collect(),
            filter: Filter {
                tenant_id: None,
                process_definition_id: self.process.clone(),
                element_id: self.element.clone(),
                variables: variables
                    .map(|(name, value)| Variable { name, value })
                    .collect(),
                state: self.state.map(|state| state.name().to_owned()),
                ended_since: self.ended_since.map(|since| since.to_string()),
            },
            at: self.at.map(|at| match at {
                RestoreChoice::Backup(BackupReference::Id(id)) => id.to_string(),
                RestoreChoice::Backup(BackupReference::Latest) => "latest".to_owned(),
                RestoreChoice::At { time, .. } => time.to_string(),
                RestoreChoice::Newest => "now".to_owned(),
            }),
            ..Selection::default()
        }
    }

    /// Warns if the restore point is clearly earlier than the requested time.
    pub fn warn_if_earlier(&self, report: &Report) {
        let Some(RestoreChoice::At { time, .. }) = self.at else {
            return;
        };
        let found_ms = report.restore_point.time_ms.cast_signed();
        let gap = SignedDuration::from_millis(time.as_millisecond() - found_ms);
        if gap > POINT_DISTANCE_MAX {
            eprintln!(
                "warning: the last restore point before {time:.0} is {} earlier. Any work in between is not included",
                rough(gap)
            );
        }
    }

    /// Whether it says which instances; otherwise it means all.
    pub fn is_empty(&self) -> bool {
        self.process.is_none()
            && self.variables.is_empty()
            && self.element.is_none()
            && !self.asks()
    }

    /// Whether the running cluster has to say which instances are meant.
    pub fn asks(&self) -> bool {
        self.state.is_some() || self.ended_since.is_some()
    }
}

/// `skep backup find`.
#[derive(Debug, Args)]
pub struct FindArguments {
    /// Keys of instances [default: all that the options find]
    #[arg(value_name = "KEY", value_parser = instance_key)]
    pub keys: Vec<i64>,
    #[command(flatten)]
    pub past: PastArguments,
    /// Read this timeline, by default at its end; 'skep backup timeline' lists them
    #[arg(long, value_name = "N")]
    pub timeline: Option<u32>,
    /// Only in this tenant
    #[arg(long, value_name = "ID", value_parser = tenant)]
    pub tenant: Option<String>,
    /// Maximum number of rows, or all [default: 50, or 10000 with --json]
    #[arg(long, value_name = "N", value_parser = pager::limit)]
    pub limit: Option<usize>,
}

fn variable(text: &str) -> Result<(String, String), String> {
    let (name, value) = text
        .split_once('=')
        .filter(|(name, _)| !name.is_empty())
        .ok_or("expected a name, = and a value, such as orderId=4711")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Parses the key of an instance.
pub fn instance_key(text: &str) -> Result<i64, String> {
    let key = text.parse::<i64>().ok().filter(|key| *key > 0);
    key.ok_or_else(|| "expected a number such as 2251799813685249".to_owned())
}
