//! Waits for the end of a change of the layout, across restarts of the brokers.

use std::time::Duration;

use skep_management::views::{ChangeStatus, ChangeView};
use tokio::time::{Instant, sleep};

use super::report;
use crate::failure::{Code, Failure};
use crate::text::line;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The progress within one step is shown no more often, to keep logs short.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// How long a broker may take to restart and learn the change. The change itself has no limit: it
/// waits for absent brokers.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(300);

/// Polls a change until it has ended, and passes its progress to `show`. `Code::TimedOut` means that
/// the outcome is unknown.
pub async fn until_ended(
    mut poll: impl AsyncFnMut() -> Result<ChangeView, Failure>,
    mut show: impl FnMut(&str),
) -> Result<ChangeStatus, Failure> {
    let (mut answered_at, mut shown_at) = (Instant::now(), Instant::now());
    let (mut shown_step, mut shown_text) = (None, String::new());
    loop {
        let (step, text) = match poll().await {
            Ok(change) if change.status != ChangeStatus::InProgress => return Ok(change.status),
            Ok(change) => {
                answered_at = Instant::now();
                let steps = change.steps.unwrap_or_default();
                (Some(steps.completed.len()), report::progress(&steps))
            }
            Err(failure) if answered_at.elapsed() > SILENCE_TIMEOUT => {
                return Err(Failure::new(Code::TimedOut, failure.to_string()));
            }
            // Even "not found": behind a gateway, a broker may answer that has not learnt it yet.
            Err(failure) => (None, line(&format!("retrying: {failure}"))),
        };
        let is_due = step != shown_step || shown_at.elapsed() >= REPORT_INTERVAL;
        if is_due && text != shown_text {
            show(&text);
            (shown_step, shown_text, shown_at) = (step, text, Instant::now());
        }
        sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use skep_management::views::StepsView;

    use super::*;

    type Response = Result<ChangeStatus, Code>;

    /// The outcome and the lines shown. The last response repeats.
    async fn watch(responses: &[Response]) -> (Response, Vec<String>) {
        let (mut rest, mut lines) = (responses.iter(), Vec::new());
        let steps = StepsView {
            pending: report::tests::sample().planned_changes,
            ..StepsView::default()
        };
        let poll = async || match *rest.next().or(responses.last()).expect("a response") {
            Ok(status) => Ok(ChangeView {
                status,
                steps: Some(steps.clone()),
                ..ChangeView::default()
            }),
            Err(code) => Err(Failure::new(code, "down")),
        };
        let result = until_ended(poll, |text| lines.push(text.to_owned())).await;
        (result.map_err(|failure| failure.code()), lines)
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_change_is_followed_across_a_restart() {
        let mut responses = vec![Ok(ChangeStatus::InProgress); 1500];
        responses.extend([Code::Unreachable, Code::Refused, Code::NotFound].map(Err));
        responses.push(Ok(ChangeStatus::Cancelled));
        let (outcome, lines) = watch(&responses).await;
        assert_eq!(outcome, Ok(ChangeStatus::Cancelled));
        assert_eq!(lines, ["step 1 of 4: add broker 3", "retrying: down"]);
    }

    #[tokio::test(start_paused = true)]
    async fn lasting_silence_leaves_the_outcome_unknown() {
        assert_eq!(watch(&[Err(Code::NotFound)]).await.0, Err(Code::TimedOut));
    }
}
