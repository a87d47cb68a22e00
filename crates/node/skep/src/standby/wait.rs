//! Waits for the end of a role change, across the restart of the brokers.

use std::time::Duration;

use skep_admin::standby::{ChangeReport, SiteRole, StandbyStatus};
use tokio::time::{Instant, sleep};

use crate::failure::{Code, Failure};
use crate::text::line;

/// Short, because operators redirect clients when the command returns.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a site may take to restart and elect leaders, in addition to a lease.
const RESTART_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a site may answer without a sign of the change: a gateway asks any of its brokers.
const UNKNOWN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a restarting broker may be unreachable. Short, because a wrong address looks the same.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(10);

/// The end of a role change.
pub struct Goal<'a> {
    role: SiteRole,
    report: &'a ChangeReport,
}

impl Goal<'_> {
    /// The role that the change of this report leads to.
    pub fn new(role: SiteRole, report: &ChangeReport) -> Goal<'_> {
        Goal { role, report }
    }

    fn has_role(&self, status: &StandbyStatus) -> bool {
        // Behind a load balancer, the old primary may answer.
        let timelines = status.timeline.zip(self.report.timeline);
        let is_old =
            self.role == SiteRole::Primary && timelines.is_some_and(|(own, new)| own < new);
        status.role == self.role && !is_old
    }
}

/// A refusal would tell a script that the site keeps its role, which a running change may disprove.
pub fn require_no_change(status: &StandbyStatus) -> Result<(), Failure> {
    match &status.change {
        Some(change) if status.role == SiteRole::Standby && change.failure_reason.is_none() => {
            let text = format!(
                "a role change is already in progress ({}). 'skep standby status' shows its outcome",
                line(&change.step)
            );
            Err(Failure::new(Code::TimedOut, text))
        }
        _ => Ok(()),
    }
}

/// Reads the status of a site that may be restarting, as an old primary does to rejoin by itself.
pub async fn across_restart(
    mut status: impl AsyncFnMut() -> Result<StandbyStatus, Failure>,
) -> Result<StandbyStatus, Failure> {
    let mut deadline = None;
    loop {
        let failure = match status().await {
            Err(failure) if failure.code() == Code::Unreachable => failure,
            result => return result,
        };
        let deadline = deadline.get_or_insert_with(|| {
            let seconds = UNREACHABLE_TIMEOUT.as_secs();
            eprintln!("  no answer; waiting up to {seconds} s in case the broker is restarting");
            Instant::now() + UNREACHABLE_TIMEOUT
        });
        if Instant::now() >= *deadline {
            return Err(failure);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Polls the status until the goal is reached. `Code::TimedOut` means that the outcome is unknown.
pub async fn until(
    goal: &Goal<'_>,
    mut status: impl AsyncFnMut() -> Result<StandbyStatus, Failure>,
) -> Result<StandbyStatus, Failure> {
    let (mut last_running, mut shown) = (Instant::now(), String::new());
    loop {
        let (state, timeout) = match status().await {
            Ok(status) if goal.has_role(&status) => {
                if status.active || goal.role == SiteRole::Standby {
                    return Ok(status);
                }
                let state = "the site is the primary, but does not accept commands yet";
                (
                    with_problems(state, &status),
                    RESTART_TIMEOUT + lease(&status),
                )
            }
            Ok(status) => match status.change.as_ref().map(|it| (it, &it.failure_reason)) {
                Some((change, None)) => {
                    last_running = Instant::now();
                    (with_problems(&change.step, &status), RESTART_TIMEOUT)
                }
                Some((change, Some(reason)))
                    if goal.report.change_id.as_ref() == Some(&change.change_id) =>
                {
                    let text = format!("the site keeps its role: {}", line(reason));
                    return Err(Failure::new(Code::Refused, text));
                }
                _ => (
                    with_problems("the broker has not changed its role yet", &status),
                    UNKNOWN_TIMEOUT + lease(&status),
                ),
            },
            // A promotion to an earlier time takes users and passwords back, too.
            Err(failure) if failure.code() == Code::Refused => {
                (failure.to_string(), UNKNOWN_TIMEOUT)
            }
            Err(_) => (
                "the broker has not restarted yet".to_owned(),
                RESTART_TIMEOUT,
            ),
        };
        if last_running.elapsed() > timeout {
            return Err(Failure::new(Code::TimedOut, state));
        }
        if state != shown {
            eprintln!("  {state}");
            shown = state;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn lease(status: &StandbyStatus) -> Duration {
    Duration::from_millis(status.lease_ms.unwrap_or(0))
}

fn with_problems(state: &str, status: &StandbyStatus) -> String {
    match status.problems.is_empty() {
        true => line(state),
        false => line(&format!("{state}: {}", status.problems.join("; "))),
    }
}

#[cfg(test)]
mod tests {
    use skep_admin::standby::RoleChange;

    use super::*;

    type Response = Result<StandbyStatus, Code>;

    fn primary(timeline: u32, active: bool) -> Response {
        Ok(StandbyStatus {
            timeline: Some(timeline),
            active,
            ..StandbyStatus::default()
        })
    }

    fn standby(id: &str, failure: Option<&str>) -> Response {
        let change = RoleChange {
            change_id: id.to_owned(),
            step: "running".to_owned(),
            failure_reason: failure.map(str::to_owned),
        };
        Ok(StandbyStatus {
            role: SiteRole::Standby,
            change: Some(change),
            ..StandbyStatus::default()
        })
    }

    /// Waits for the change `own` to timeline 2. The last response repeats.
    async fn outcome(responses: &[Response]) -> Response {
        let report = ChangeReport {
            change_id: Some("own".to_owned()),
            timeline: Some(2),
            ..ChangeReport::default()
        };
        let mut rest = responses.iter();
        let status = async || {
            let response = rest.next().or(responses.last()).expect("a response");
            response.clone().map_err(|code| Failure::new(code, ""))
        };
        let result = until(&Goal::new(SiteRole::Primary, &report), status).await;
        result.map_err(|failure| failure.code())
    }

    #[test]
    fn repeating_a_running_change_is_not_a_refusal() {
        let check = |failure| require_no_change(&standby("own", failure)?).map_err(|it| it.code());
        assert_eq!(check(None), Err(Code::TimedOut));
        assert_eq!(check(Some("lost")), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_unreachable_site_is_awaited_and_not_for_long() {
        for (code, wait) in [
            (Code::Unreachable, UNREACHABLE_TIMEOUT),
            (Code::Refused, Duration::ZERO),
        ] {
            let start = Instant::now();
            let result = across_restart(async || Err(Failure::new(code, ""))).await;
            assert_eq!(result.map_err(|failure| failure.code()), Err(code));
            assert_eq!(start.elapsed().as_secs(), wait.as_secs());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn success_needs_an_active_primary_on_the_new_timeline() {
        // A running change outlasts every timeout.
        let mut responses = vec![standby("own", None); 2000];
        responses.extend([
            primary(1, true),
            Err(Code::Unreachable),
            primary(2, false),
            primary(2, true),
        ]);
        assert_eq!(outcome(&responses).await, primary(2, true));
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_failure_of_this_change_is_certain() {
        assert_eq!(
            outcome(&[standby("own", Some("lost"))]).await,
            Err(Code::Refused)
        );
        for last in [
            standby("earlier", Some("lost")),
            primary(2, false),
            Err(Code::Unreachable),
            Err(Code::Refused),
        ] {
            assert_eq!(outcome(&[last]).await, Err(Code::TimedOut));
        }
    }
}
