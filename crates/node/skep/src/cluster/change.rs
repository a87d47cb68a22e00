//! The commands that change the layout of a running cluster, list such changes, and cancel them.
//!
//! **Invariants**
//! - Unless told not to wait, a command succeeds only after its change was seen completed.
//! - Once a change may have started, a failure says that it was cancelled, or that its outcome is
//!   unknown and how to find it out.

use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skep_management::views::{ChangeStatus, ChangeView, ClusterView, PlanView, StepView};

use super::arguments::{Execution, Scaling};
use super::{Cluster, report, wait};
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;

/// The answer to `GET /actuator/cluster/changes`.
#[derive(Serialize, Deserialize)]
struct Changes {
    changes: Vec<ChangeView>,
}

impl Cluster {
    /// Plans, confirms and starts a change, and follows it.
    pub(super) async fn change(
        &self,
        target: Scaling,
        execution: &Execution,
    ) -> Result<(), Failure> {
        let request = async |dry_run: bool| {
            let name = format!("cluster?dryRun={dry_run}&force={}", target.force);
            self.send::<PlanView>(Method::PATCH, &name, Some(target.body()))
                .await
        };
        let shown = request(true).await?;
        let unchanged = unchanged(&shown, execution);
        // A new replication factor is recorded even if the replicas already fit it.
        if shown.planned_changes.is_empty() && target.replicas.is_none() {
            let warnings = report::warnings(&shown.warnings);
            let text =
                format!("{warnings}The cluster has this layout already; nothing was changed.\n");
            return self.print(&unchanged, &text);
        }
        if !self.confirm(&unchanged, &report::plan(&shown), &execution.confirmation)? {
            return Ok(());
        }
        let mut interrupts = Interrupts::listen()?;
        let plan = or_unknown(
            &mut interrupts,
            "The change may have started",
            request(false),
        )
        .await?;
        let (id, difference) = (plan.change_id, difference(&shown, &plan));
        let new = plan
            .warnings
            .iter()
            .filter(|it| !shown.warnings.contains(it));
        eprint!(
            "{}",
            difference.clone().unwrap_or_else(|| report::warnings(new))
        );
        let print = |outcome, text: &str| {
            let mut result = with_outcome(&plan, outcome);
            result["planDiffered"] = difference.is_some().into();
            self.print(&result, text)
        };
        if !plan.planned_changes.is_empty() {
            let started =
                format!("Change {id} has started. 'skep cluster changes' shows its progress.\n");
            if execution.no_wait {
                return print("STARTED", &started);
            }
            eprintln!("Change {id} has started. Ctrl-C stops watching it, but does not cancel it.");
            require_completed(id, self.follow(&mut interrupts, id).await?)?;
        }
        print("COMPLETED", &report::completed(&plan))
    }

    /// Shows the running change and the recent ones.
    pub(super) async fn changes(&self) -> Result<(), Failure> {
        let all: Changes = self.call("cluster/changes", None).await?;
        self.print(&all, &report::changes(&all.changes))
    }

    /// Cancels the running change, and waits for its end.
    pub(super) async fn cancel(
        &self,
        id: Option<u64>,
        execution: &Execution,
    ) -> Result<(), Failure> {
        let cluster: ClusterView = self.call("cluster", None).await?;
        let change = cancellable(cluster.pending_change, id)?;
        let (id, result) = (change.id, json!({"changeId": change.id}));
        let text = report::running(&change)
            + "\nThe change will end early. Finished steps are not undone.\n";
        if !self.confirm(
            &unchanged(&result, execution),
            &text,
            &execution.confirmation,
        )? {
            return Ok(());
        }
        let mut interrupts = Interrupts::listen()?;
        let name = format!("cluster/changes/{id}");
        let request = self.send::<ClusterView>(Method::DELETE, &name, None);
        or_unknown(
            &mut interrupts,
            "The change may have been cancelled",
            request,
        )
        .await?;
        if execution.no_wait {
            let text =
                format!("Change {id} is being cancelled. 'skep cluster changes' shows its end.\n");
            return self.print(&with_outcome(&result, "STARTED"), &text);
        }
        if self.follow(&mut interrupts, id).await? != ChangeStatus::Cancelled {
            let text = format!(
                "change {id} completed before it could be cancelled. 'skep cluster status' shows the placement, and 'skep cluster scale' changes it"
            );
            return Err(Failure::new(Code::Refused, text));
        }
        let text = format!(
            "Change {id} is cancelled. 'skep cluster status' shows the placement, and 'skep cluster scale' spreads the replicas evenly again.\n"
        );
        self.print(&with_outcome(&result, "CANCELLED"), &text)
    }

    async fn follow(&self, interrupts: &mut Interrupts, id: u64) -> Result<ChangeStatus, Failure> {
        let name = format!("cluster/changes/{id}");
        let ended = wait::until_ended(
            async || self.call(&name, None).await,
            |text| eprintln!("  {text}"),
        );
        let consequence = format!("Only watching has stopped: change {id} continues");
        or_unknown(interrupts, &consequence, ended).await
    }
}

/// Explains how to find an outcome that a signal or a lost answer has left unknown.
async fn or_unknown<T>(
    interrupts: &mut Interrupts,
    consequence: &str,
    run: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let reason = tokio::select! {
        result = run => match result {
            Err(failure) if matches!(failure.code(), Code::Unreachable | Code::TimedOut) => failure.to_string(),
            result => return result,
        },
        signal = interrupts.next() => format!("interrupted by {signal}"),
    };
    let text = format!(
        "the outcome is unknown: {}. {consequence}. 'skep cluster changes' shows its state at any member; stop no broker until it has completed",
        reason.trim_end_matches('.')
    );
    Err(Failure::new(Code::TimedOut, text))
}

fn require_completed(id: u64, status: ChangeStatus) -> Result<(), Failure> {
    if status == ChangeStatus::Completed {
        return Ok(());
    }
    let text = format!(
        "change {id} was cancelled, and its finished steps were not undone. Check 'skep cluster status' before you stop a broker"
    );
    Err(Failure::new(Code::Refused, text))
}

fn cancellable(running: Option<ChangeView>, id: Option<u64>) -> Result<ChangeView, Failure> {
    // A purge has no steps, and cannot be cancelled.
    let text = match (running.filter(|change| change.steps.is_some()), id) {
        (Some(change), Some(id)) if change.id != id => {
            format!("change {id} is not running, but change {} is", change.id)
        }
        (Some(change), _) => return Ok(change),
        (None, _) => "no change of the layout is running".to_owned(),
    };
    let text = format!("{text}; nothing was cancelled. 'skep cluster changes' lists the changes");
    Err(Failure::new(Code::NotFound, text))
}

/// A note if the plan that was started is not the confirmed one. Sizes change all the time, and do
/// not count.
fn difference(shown: &PlanView, started: &PlanView) -> Option<String> {
    let steps = |plan: &PlanView| {
        let without_size = |step: &StepView| StepView {
            bytes: None,
            ..step.clone()
        };
        Vec::from_iter(plan.planned_changes.iter().map(without_size))
    };
    (steps(shown) != steps(started)).then(|| {
        format!(
            "note: the cluster has changed meanwhile, so the plan that was started differs from the one shown. 'skep cluster cancel {}' cancels it. It is:\n{}",
            started.change_id,
            report::plan(started)
        )
    })
}

fn unchanged(value: &impl Serialize, execution: &Execution) -> Value {
    match execution.confirmation.dry_run {
        true => with_outcome(value, "DRY_RUN"),
        false => with_outcome(value, "UNCHANGED"),
    }
}

fn with_outcome(value: &impl Serialize, outcome: &str) -> Value {
    let mut result = json!(value);
    result["outcome"] = outcome.into();
    result
}

#[cfg(test)]
mod tests {
    use skep_management::views::StepsView;

    use super::*;
    use crate::cluster::report::tests::sample;

    #[test]
    fn only_other_steps_make_another_plan() {
        let mut started = sample();
        started.change_id += 1;
        started.planned_changes[1].bytes = Some(1);
        assert_eq!(difference(&sample(), &started), None);
        started.planned_changes[1].broker_id = Some(4);
        let note = difference(&sample(), &started).unwrap();
        assert!(
            note.contains("cancel 8") && note.contains("to broker 4"),
            "{note}"
        );
    }

    #[test]
    fn a_cancelled_change_is_no_success() {
        let code = |status| require_completed(7, status).map_err(|failure| failure.code());
        assert_eq!(code(ChangeStatus::Completed), Ok(()));
        assert_eq!(code(ChangeStatus::Cancelled), Err(Code::Refused));
    }

    #[test]
    fn only_the_running_change_of_the_layout_is_cancelled() {
        let found = |steps: Option<StepsView>, id| {
            let running = ChangeView {
                id: 7,
                steps,
                ..ChangeView::default()
            };
            cancellable(Some(running), id)
                .map(|it| it.id)
                .map_err(|it| it.code())
        };
        let steps = || Some(StepsView::default());
        assert_eq!([found(steps(), None), found(steps(), Some(7))], [Ok(7); 2]);
        assert_eq!(
            [found(steps(), Some(6)), found(None, None)],
            [Err(Code::NotFound); 2]
        );
    }
}
