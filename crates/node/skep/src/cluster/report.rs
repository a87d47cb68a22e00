//! Plans and running changes of the layout, as text.

use std::collections::{BTreeMap, BTreeSet};

use indicatif::HumanBytes;
use skep_management::views::{
    BrokerView, ChangeStatus, ChangeView, ClusterView, PlanView, StepView, StepsView,
};

use super::{list, table_with_notes};
use crate::table::shown;
use crate::text::{counted, line};

/// The placement before and after, the steps, their cost, and the warnings.
pub fn plan(plan: &PlanView) -> String {
    let mut text = placement(plan) + "\n";
    for (step, number) in plan.planned_changes.iter().zip(1..) {
        text += &format!("{number:>3}. {}\n", describe(step));
    }
    let bytes = plan
        .bytes_to_move
        .map(|bytes| HumanBytes(bytes).to_string());
    text += &format!(
        "\nData to move: {}\n",
        bytes.as_deref().unwrap_or("unknown")
    );
    let count = |brokers: &[BrokerView]| {
        let replicas = brokers.iter().flat_map(|broker| &broker.partitions);
        BTreeSet::from_iter(replicas.map(|replica| replica.partition.id)).len()
    };
    let (before, after) = (
        count(&plan.current_topology),
        count(&plan.expected_topology),
    );
    if after > before {
        text += &format!("The number of partitions rises from {before} to {after}.\n");
    }
    text + &warnings(&plan.warnings)
}

/// One line for each warning.
pub fn warnings<'a>(warnings: impl IntoIterator<Item = &'a String>) -> String {
    let lines = warnings.into_iter();
    lines
        .map(|text| format!("Warning: {}\n", line(text)))
        .collect()
}

fn placement(plan: &PlanView) -> String {
    let (before, after) = (&plan.current_topology, &plan.expected_topology);
    let zones = before
        .iter()
        .chain(after)
        .map(|it| (it.id, it.zone.as_ref()));
    let partitions = |brokers: &[BrokerView], id: u32| match brokers.iter().find(|it| it.id == id) {
        Some(broker) => list(&Vec::from_iter(
            broker.partitions.iter().map(|it| it.partition.id),
        )),
        None => "not a member".to_owned(),
    };
    let rows = BTreeMap::from_iter(zones).into_iter().map(|(id, zone)| {
        let name = zone.map_or_else(|| id.to_string(), |zone| format!("{id} ({zone})"));
        [name, partitions(before, id), partitions(after, id)]
    });
    table_with_notes(["BROKER", "PARTITIONS NOW", "AFTERWARDS"], rows, &[])
}

fn describe(step: &StepView) -> String {
    let (broker, partition) = (shown(step.broker_id), shown(step.partition_id));
    let (brokers, count) = (list(&step.brokers), shown(step.partition_count));
    match step.operation.as_str() {
        "BROKER_ADD" => format!("add broker {broker}"),
        "BROKER_REMOVE" => format!("remove broker {broker}"),
        "BROKER_FORCE_REMOVE" => format!("remove broker {broker} by force"),
        "PARTITION_JOIN" => {
            let size = step.bytes.map(|bytes| format!(" ({})", HumanBytes(bytes)));
            format!(
                "copy partition {partition} to broker {broker}{}",
                size.unwrap_or_default()
            )
        }
        "PARTITION_LEAVE" => format!("remove partition {partition} from broker {broker}"),
        "PARTITION_RECONFIGURE_PRIORITY" => format!(
            "give broker {broker} priority {} in partition {partition}",
            shown(step.priority)
        ),
        "PARTITION_FORCE_RECONFIGURE" => {
            format!("force partition {partition} to continue on brokers {brokers}")
        }
        "PARTITION_BOOTSTRAP" => format!("create partition {partition} on brokers {brokers}"),
        "START_PARTITION_SCALE_UP" => {
            "copy definitions and identity to the new partitions".to_owned()
        }
        "AWAIT_REDISTRIBUTION" => "wait until the new partitions have them".to_owned(),
        "UPDATE_ROUTING_STATE" => format!("create instances on all {count} partitions"),
        of_later_release => line(of_later_release),
    }
}

/// The current step of a running change, with what it does or waits for.
pub fn progress(steps: &StepsView) -> String {
    let Some(step) = steps.pending.first() else {
        return "all steps are finished".to_owned();
    };
    let (done, left) = (steps.completed.len(), steps.pending.len());
    let mut text = format!("step {} of {}: {}", done + 1, done + left, describe(step));
    if let Some(progress) = &steps.progress {
        if !progress.detail.is_empty() {
            text += &format!("; {}", line(&progress.detail));
        }
        if let Some(bytes) = progress.received_bytes {
            text += &format!("; {} received", HumanBytes(bytes));
        }
    }
    text
}

fn heading(change: &ChangeView) -> String {
    let is_cancelling = change.steps.as_ref().is_some_and(|steps| steps.cancelling);
    let state = if is_cancelling {
        "being cancelled"
    } else {
        "running"
    };
    let progress = change
        .steps
        .as_ref()
        .map(|steps| format!(", {}", progress(steps)));
    format!(
        "Change {} is {state}{}\n",
        change.id,
        progress.unwrap_or_default()
    )
}

/// A running change with all its steps.
pub fn running(change: &ChangeView) -> String {
    let mut text = heading(change);
    if let Some(steps) = &change.steps {
        let done = steps.completed.iter().map(|step| (step, "done"));
        let states = std::iter::once("running").chain(std::iter::repeat("pending"));
        for ((step, state), number) in done.chain(steps.pending.iter().zip(states)).zip(1..) {
            text += &format!("{number:>3}. {state:<7}  {}\n", describe(step));
        }
    }
    text
}

/// The running changes, and a table of the others with the newest first.
pub fn changes(changes: &[ChangeView]) -> String {
    let (mut text, mut rows) = (String::new(), Vec::new());
    for change in changes.iter().rev() {
        let status = match change.status {
            ChangeStatus::InProgress => {
                text += &running(change);
                continue;
            }
            ChangeStatus::Completed => "completed",
            ChangeStatus::Cancelled => "cancelled",
        };
        let [started, ended] =
            [&change.started_at, &change.completed_at].map(|at| shown(at.as_ref()));
        rows.push([change.id.to_string(), status.to_owned(), started, ended]);
    }
    if text.is_empty() {
        text += "No change is running.\n";
    }
    if !rows.is_empty() {
        text += "\n";
        text += &table_with_notes(
            ["CHANGE", "STATUS", "STARTED", "ENDED"],
            rows.into_iter(),
            &[],
        );
    }
    text
}

/// What `skep cluster status` adds to its table.
pub fn notes(cluster: &ClusterView) -> String {
    let mut text = String::new();
    if let Some(change) = &cluster.pending_change {
        text += &format!(
            "\n{}'skep cluster changes' shows its steps.\n",
            heading(change)
        );
    }
    if !cluster.spare_brokers.is_empty() {
        let ids = list(&cluster.spare_brokers);
        text += &format!(
            "\n{}, running but not in the cluster: {ids}. Stop removed ones, and add new ones with 'skep cluster scale --add'.\n",
            counted(cluster.spare_brokers.len(), "spare broker")
        );
    }
    text
}

/// The end of a completed change.
pub fn completed(plan: &PlanView) -> String {
    let before = plan.current_topology.iter().map(|broker| broker.id);
    let removed = before.filter(|id| plan.expected_topology.iter().all(|it| it.id != *id));
    let advice = match &Vec::from_iter(removed)[..] {
        [] => String::new(),
        [id] => format!(" Broker {id} can be stopped."),
        ids => format!(" Brokers {} can be stopped.", list(ids)),
    };
    format!("Change {} is completed.{advice}\n", plan.change_id)
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;

    /// Moves partition 1 from broker 0 to broker 3, and adds partition 2.
    pub fn sample() -> PlanView {
        let replica = |id: u32| json!({"id": id, "state": "ACTIVE", "priority": 1});
        let plan = json!({
            "changeId": 7,
            "currentTopology": [{"id": 0, "state": "ACTIVE", "partitions": [replica(1)]}],
            "plannedChanges": [
                {"operation": "BROKER_ADD", "brokerId": 3},
                {"operation": "PARTITION_JOIN", "brokerId": 3, "partitionId": 1, "bytes": 2048},
                {"operation": "PARTITION_BOOTSTRAP", "partitionId": 2, "brokers": [3]},
                {"operation": "LATER\u{1b}"},
            ],
            "expectedTopology": [
                {"id": 3, "state": "ACTIVE", "zone": "b\n", "partitions": [replica(1), replica(2)]},
            ],
            "bytesToMove": 2048,
            "warnings": ["broker 3 is not running\u{1b}[2J"],
        });
        serde_json::from_value(plan).unwrap()
    }

    fn change() -> ChangeView {
        let steps = sample().planned_changes;
        let change = json!({
            "id": 7, "status": "IN_PROGRESS", "completed": steps[..1], "pending": steps[1..3],
            "progress": {"detail": "catching up\r", "receivedBytes": 1024},
        });
        serde_json::from_value(change).unwrap()
    }

    #[test]
    fn a_plan_shows_placement_steps_size_and_warnings() {
        let expected = r"BROKER   PARTITIONS NOW  AFTERWARDS
0        1               not a member
3 (b\n)  not a member    1,2

  1. add broker 3
  2. copy partition 1 to broker 3 (2.00 KiB)
  3. create partition 2 on brokers 3
  4. LATER\u{1b}

Data to move: 2.00 KiB
The number of partitions rises from 1 to 2.
Warning: broker 3 is not running\u{1b}[2J
";
        assert_eq!(plan(&sample()), expected);
        assert_eq!(
            completed(&sample()),
            "Change 7 is completed. Broker 0 can be stopped.\n"
        );
    }

    #[test]
    fn changes_show_the_running_one_and_the_recent_ones() {
        let ended = json!({"id": 5, "status": "CANCELLED", "startedAt": "2026-01-01T00:00:00Z"});
        let ended: ChangeView = serde_json::from_value(ended).unwrap();
        let expected = r"Change 7 is running, step 2 of 3: copy partition 1 to broker 3 (2.00 KiB); catching up\r; 1.00 KiB received
  1. done     add broker 3
  2. running  copy partition 1 to broker 3 (2.00 KiB)
  3. pending  create partition 2 on brokers 3

CHANGE  STATUS     STARTED               ENDED
5       cancelled  2026-01-01T00:00:00Z  -
";
        assert_eq!(changes(&[ended, change()]), expected);
        assert_eq!(changes(&[]), "No change is running.\n");
    }

    #[test]
    fn status_mentions_a_change_and_spare_brokers() {
        assert_eq!(notes(&ClusterView::default()), "");
        let text = notes(&ClusterView {
            pending_change: Some(change()),
            spare_brokers: vec![4, 5],
            ..ClusterView::default()
        });
        assert!(text.contains("Change 7 is running, step 2 of 3"), "{text}");
        assert!(
            text.contains("2 spare brokers, running but not in the cluster: 4,5"),
            "{text}"
        );
    }
}
