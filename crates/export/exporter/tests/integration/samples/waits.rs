//! Timer updates, retry back-off policies and added partitions.

use skep_protocol::values::*;
use skep_protocol::*;

use super::text;

pub fn all() -> Vec<(Intent, RecordValue)> {
    let timer = Timer {
        element_instance_key: 3,
        process_instance_key: 2,
        process_definition_key: 1,
        due_date: 5_000,
        target_element_id: text("remind"),
        repetitions: 1,
        planned_date: None,
    };
    let update = TimerUpdate {
        owner_key: 3,
        action: TimerAction::SetDueDate.into(),
        millis: 9_000,
        timer: Some(timer),
    };
    let policy = RetryBackoff {
        job_type: text("payment"),
        initial_delay: 1_000,
        multiplier: 1.5,
        max_delay: 60_000,
        policy_key: 9,
        tenant: String::new(),
    };
    let scale = Scale {
        desired_partition_count: 5,
        previous_partition_count: 3,
        partition_id: 4,
        unconfirmed: vec![5],
        ..Scale::default()
    };
    vec![
        (TimerUpdateIntent::Updated.into(), update.into()),
        (RetryBackoffIntent::Updated.into(), policy.into()),
        (ScaleIntent::Confirmed.into(), scale.into()),
    ]
}
