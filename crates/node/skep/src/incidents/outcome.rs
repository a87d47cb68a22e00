//! What came of incidents that were retried.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde_json::{Value, json};
use skep_query::cause::{common, similar};
use tokio::time::{Instant, sleep_until};

use super::cause::Stuck;
use crate::failure::Failure;
use crate::rest::view::headline;
use crate::rest::{Api, KEYS, field, text_of};
use crate::text::line;

/// Interval between two looks.
const INTERVAL: Duration = Duration::from_millis(250);
/// States in which a job has ended.
const ENDED: [&str; 3] = ["COMPLETED", "ERROR_THROWN", "CANCELED"];

/// How many incidents went which way.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Were solved by somebody else meanwhile.
    pub solved: usize,
    /// Could not be retried, by reason.
    pub refused: BTreeMap<String, usize>,
    continued: usize,
    /// The index does not show the retry yet.
    unknown: usize,
    /// By message.
    failed: BTreeMap<String, usize>,
    /// Wait for a worker, by type of their jobs.
    waiting: BTreeMap<String, usize>,
    /// A worker has the job, by type.
    working: BTreeMap<String, usize>,
}

impl Outcome {
    /// How many are as they were.
    pub fn failures(&self) -> usize {
        self.refused.values().sum::<usize>() + self.failed.values().sum::<usize>()
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut say = |count: usize, one: &str, several: &str, what: &str| match count {
            0 => Ok(()),
            1 => writeln!(formatter, "1 {one}{}", line(what)),
            count => writeln!(formatter, "{count} {several}{}", line(what)),
        };
        say(self.continued, "continued", "continued", "")?;
        for (message, count) in by_cause(&self.failed) {
            say(count, "failed again: ", "failed again: ", &message)?;
        }
        for (job_type, count) in &self.waiting {
            let [one, several] =
                ["waits", "wait"].map(|verb| format!("{verb} for a worker of type "));
            say(*count, &one, &several, job_type)?;
        }
        for (job_type, count) in &self.working {
            let [one, several] = ["is", "are"].map(|verb| format!("{verb} with a worker of type "));
            say(*count, &one, &several, job_type)?;
        }
        say(
            self.solved,
            "was already resolved",
            "were already resolved",
            "",
        )?;
        for (reason, count) in &self.refused {
            say(*count, "was not retried: ", "were not retried: ", reason)?;
        }
        say(
            self.unknown,
            "was retried; searches do not show the result yet",
            "were retried; searches do not show the results yet",
            "",
        )
    }
}

/// Merges the messages of a cause. A cause with a single message keeps its numbers.
fn by_cause(messages: &BTreeMap<String, usize>) -> impl Iterator<Item = (String, usize)> {
    let mut causes: BTreeMap<String, (String, usize)> = BTreeMap::new();
    for (message, count) in messages {
        causes
            .entry(common(message))
            .and_modify(|merged| *merged = (common(message), merged.1 + count))
            .or_insert_with(|| (message.clone(), *count));
    }
    let groups = similar::group(&Vec::from_iter(causes.keys().map(String::as_str)));
    let mut causes = Vec::from_iter(causes.into_values().map(Some));
    for group in groups {
        let members = group.members.iter().filter_map(|at| causes[*at].take());
        let count = members.map(|(_, count)| count).sum();
        causes[group.members[0]] = Some((group.text, count));
    }
    causes.into_iter().flatten()
}

/// Where an element instance is now.
enum Now {
    /// The index does not have the retry yet.
    Unknown,
    Continued,
    Failed(String),
    /// The job has failed, and will be tried again.
    Failing(String),
    Waiting(String),
    Working(String),
}

/// Watches what was retried until all of it continued or failed again, or the time is over.
pub async fn watch(api: &Api, retried: Vec<Stuck>, patience: Duration) -> Result<Outcome, Failure> {
    let deadline = Instant::now() + patience;
    let mut outcome = Outcome::default();
    let mut open = retried;
    // An element may fail again a moment after its incident was resolved.
    let mut is_early = true;
    loop {
        let is_over = Instant::now() >= deadline;
        let mut still_open = Vec::new();
        for part in open.chunks(KEYS) {
            for (stuck, now) in part.iter().zip(look(api, part).await?) {
                match now {
                    Now::Continued if is_early && !is_over => still_open.push(stuck.clone()),
                    Now::Continued => outcome.continued += 1,
                    Now::Failed(message) => *outcome.failed.entry(message).or_default() += 1,
                    _ if !is_over => still_open.push(stuck.clone()),
                    Now::Failing(message) => *outcome.failed.entry(message).or_default() += 1,
                    Now::Waiting(job_type) => *outcome.waiting.entry(job_type).or_default() += 1,
                    Now::Working(job_type) => *outcome.working.entry(job_type).or_default() += 1,
                    Now::Unknown => outcome.unknown += 1,
                }
            }
        }
        open = still_open;
        if open.is_empty() {
            return Ok(outcome);
        }
        is_early = false;
        sleep_until((Instant::now() + INTERVAL).min(deadline)).await;
    }
}

/// Where each of these is now.
async fn look(api: &Api, part: &[Stuck]) -> Result<Vec<Now>, Failure> {
    let elements: Vec<&str> = part.iter().map(|stuck| stuck.element.as_str()).collect();
    let open = json!({"state": "ACTIVE"});
    let incidents = api
        .by_key("/incidents/search", open, "elementInstanceKey", &elements)
        .await?;
    let jobs: Vec<&str> = part
        .iter()
        .filter_map(|stuck| stuck.job.as_deref())
        .collect();
    let jobs = api
        .by_key("/jobs/search", json!({}), "jobKey", &jobs)
        .await?;
    let now = |stuck: &Stuck| {
        match incidents.get(&stuck.element) {
            Some(found) if field(found, "incidentKey") == Some(&stuck.key) => return Now::Unknown,
            Some(found) => return Now::Failed(headline(&text_of(found, "errorMessage"))),
            None => {}
        }
        stuck
            .job
            .as_ref()
            .and_then(|job| jobs.get(job))
            .map_or(Now::Continued, state_of)
    };
    Ok(part.iter().map(now).collect())
}

fn state_of(job: &Value) -> Now {
    let state = field(job, "state").unwrap_or_default();
    let job_type = text_of(job, "type");
    let message = || headline(&text_of(job, "errorMessage"));
    match state {
        ended if ENDED.contains(&ended) => Now::Continued,
        // A job keeps its state while a worker has it.
        _ if field(job, "deadline").is_some() => Now::Working(job_type),
        "FAILED" if job["hasFailedWithRetriesLeft"] == json!(true) => Now::Failing(message()),
        "FAILED" => Now::Failed(message()),
        _ => Now::Waiting(job_type),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outcome_says_what_happened_to_how_many() {
        let outcome = Outcome {
            solved: 1,
            refused: [("no\nleader".to_owned(), 1)].into(),
            continued: 2,
            unknown: 0,
            failed: [("card \u{1b}[2J is empty".to_owned(), 1)].into(),
            waiting: [("payment".to_owned(), 3)].into(),
            working: [("payment".to_owned(), 1)].into(),
        };
        let expected = "2 continued\n\
            1 failed again: card \\u{1b}[2J is empty\n\
            3 wait for a worker of type payment\n\
            1 is with a worker of type payment\n\
            1 was already resolved\n\
            1 was not retried: no\\nleader\n";
        assert_eq!(outcome.to_string(), expected);
        assert_eq!(outcome.failures(), 2);
    }

    #[test]
    fn failures_that_differ_in_one_word_are_merged() {
        let messages = ["no file a.pdf", "no file b.pdf"].map(|text| (text.to_owned(), 2));
        let causes: Vec<_> = by_cause(&messages.into()).collect();
        assert_eq!(causes, [("no file #.pdf".into(), 4)]);
    }

    #[test]
    fn numbers_are_blanked_only_where_messages_differ() {
        let messages = ["amount > 5000", "order 1", "order 2"].map(|text| (text.to_owned(), 2));
        let causes: Vec<_> = by_cause(&messages.into()).collect();
        assert_eq!(causes, [("amount > 5000".into(), 2), ("order #".into(), 4)]);
    }

    #[test]
    fn a_job_says_how_its_element_goes_on() {
        let job = |state: &str, deadline: Option<&str>| {
            let job =
                json!({"state": state, "deadline": deadline, "type": "t", "errorMessage": "e 1"});
            match state_of(&job) {
                Now::Continued => "continued",
                Now::Failed(message) => {
                    assert_eq!(message, "e 1");
                    "failed"
                }
                Now::Failing(_) => "failing",
                Now::Waiting(_) => "waiting",
                Now::Unknown => "unknown",
                Now::Working(_) => "working",
            }
        };
        assert_eq!(job("COMPLETED", None), "continued");
        assert_eq!(job("FAILED", None), "failed");
        assert_eq!(job("FAILED", Some("2026-01-01T00:00:00Z")), "working");
        assert_eq!(job("RETRIES_UPDATED", None), "waiting");
        assert_eq!(
            job("RETRIES_UPDATED", Some("2026-01-01T00:00:00Z")),
            "working"
        );
    }
}
