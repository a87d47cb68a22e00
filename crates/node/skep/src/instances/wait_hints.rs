//! The commands that `skep instances show` suggests for the waits that it shows.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::rest::{Api, field, text_of};
use crate::tasks::JOB_TYPE;
use crate::text::{argument, line};
use crate::workers::{JOB_TYPES, resume_command};

/// More would bury the tree.
const HINTS_MAX: usize = 10;

/// Hints, without repetitions.
#[derive(Default)]
pub struct WaitHints {
    job_types: BTreeSet<String>,
    lines: BTreeSet<String>,
}

impl WaitHints {
    /// Notes a wait state.
    pub fn add(&mut self, wait: &Value) {
        let details = &wait["details"];
        match field(details, "waitStateType") {
            Some("JOB") if details["jobType"] != JOB_TYPE => {
                self.job_types.insert(text_of(details, "jobType"))
            }
            Some("MESSAGE") => self.lines.insert(format!(
                "to see what was published: skep messages {}",
                argument(&text_of(details, "messageName"))
            )),
            Some("TIMER") => self.lines.insert(format!(
                "to find a timer to fire or reschedule: skep timers list --instance {}",
                text_of(wait, "processInstanceKey")
            )),
            _ => false,
        };
    }

    /// The text below the tree; empty if the cluster cannot answer these commands yet.
    pub async fn text(self, api: &Api, tenant: &Value) -> String {
        if self.job_types.is_empty() && self.lines.is_empty() {
            return String::new();
        }
        let query = json!({"filter": {"jobType": {"$in": self.job_types}, "tenantId": tenant}});
        let Ok(found) = api.search(JOB_TYPES, &query).await else {
            return String::new();
        };
        let jobs = found.items.iter().map(|item| {
            if let Some(command) = resume_command(item) {
                return format!("this job type is paused: {command}");
            }
            let reason = match item["isUnattended"] == true && found.warnings.is_empty() {
                true => "no worker polls for this job type",
                false => "to see the backlog and the workers",
            };
            format!(
                "{reason}: skep workers {}",
                argument(&text_of(item, "jobType"))
            )
        });
        let mut text = "\n".to_owned();
        text.extend(
            jobs.chain(self.lines)
                .take(HINTS_MAX)
                .map(|hint| format!("hint: {}\n", line(&hint))),
        );
        text
    }
}
