//! Timer updates, retry back-off policies, added partitions, recorded settings and facts.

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
    let settings = Settings {
        time_zone: Some(text("Europe/Berlin")),
        zeebe_flow_order: Some(true),
        has_unique_business_ids: Some(true),
        boundary_keys_in_activity_scope: Some(false),
        ordered_inputs: Some(true),
        ordered_outputs: Some(false),
        resolves_group_names: Some(true),
        expression_steps_max: Some(10_000),
    };
    let facts = Facts {
        source: Some(FactSource {
            id: text("3f9c"),
            position: 70,
        }),
        audit_key_offset: 5,
        ..Facts::default()
    };
    let entry = AuditEntry {
        key: 0,
        fields: text(r#"{"action":"TAKE_BACKUP","actorId":"ann"}"#),
    };
    let rewind = ProcessInstanceRewind {
        process_instance_key: 9,
        key_at_point: 3,
        former_key: 3,
        batch_operation_key: 8,
        point_time: 1_795_527_400_000,
        reason: text("wrong prices"),
        abandoned: PathKeys {
            elements: vec![6],
            ..PathKeys::default()
        },
        replaced: PathKeys {
            elements: vec![4],
            ..PathKeys::default()
        },
        deleted_variables: vec![5],
        ..ProcessInstanceRewind::default()
    };
    let pause = JobPause {
        job_type: text("payment"),
        is_global: true,
        ..JobPause::default()
    };
    vec![
        (TimerUpdateIntent::Updated.into(), update.into()),
        (RetryBackoffIntent::Updated.into(), policy.into()),
        (ScaleIntent::Confirmed.into(), scale.into()),
        (SettingsIntent::Updated.into(), settings.into()),
        (FactsIntent::Merged.into(), facts.into()),
        (AuditEntryIntent::Created.into(), entry.into()),
        (JobPauseIntent::Paused.into(), pause.into()),
        (ProcessInstanceRewindIntent::Rewound.into(), rewind.into()),
    ]
}
