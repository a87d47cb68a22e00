//! The JSON of records: one record of every value type in a golden file, and every intent.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;

use serde_json::Value;
use skep_exporter::Exported;
use skep_exporter::hidden::Hidden;
use skep_protocol::values::{
    BpmnElementType, Job, ProcessInstance, ResourceDeletion, Signal, Variable,
};
use skep_protocol::{
    Actor, ActorKind, Batch, BatchHeader, BatchRecords, CheckpointId, Epoch, Hierarchy,
    HierarchyDetails, Intent, JobIntent, Key, LogEntry, Need, OperationReference, PartitionId,
    PathEntry, Position, ProcessInstanceIntent, Record, RecordType, RecordValue, Rejection,
    Sequence, SignalIntent, TimelineName, ValueType, VariableIntent,
};

fn record(intent: Intent, value: RecordValue) -> Record {
    let record_type = if intent.is_event() {
        RecordType::Event
    } else {
        RecordType::Command
    };
    Record {
        record_type,
        intent,
        key: Key(2_251_799_813_685_249),
        source_position: Position(11),
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: skep_protocol::Tenant::default(),
        hierarchy: Hierarchy::default(),
        rejection: None,
        value,
    }
}

/// A record with everything that a hierarchy can have.
fn called(intent: Intent, value: RecordValue) -> Record {
    let entry = |keys: &[i64], process_definition_key, calling_element| PathEntry {
        element_instance_keys: keys.to_vec(),
        process_definition_key,
        calling_element,
    };
    let details = HierarchyDetails {
        path: vec![entry(&[21, 22], 20, Some(0)), entry(&[31, 32], 30, None)],
        process_instance_key: 31,
        process_definition_key: 30,
        bpmn_process_id: "order".to_owned(),
    };
    let hierarchy = Hierarchy {
        is_root: false,
        root_key: 21,
        element_type: BpmnElementType::ServiceTask.into(),
        details: Some(Box::new(details)),
        span: Some(Box::default()),
    };
    Record {
        hierarchy,
        ..record(intent, value)
    }
}

fn line(record: &Record) -> String {
    line_hiding(record, None)
}

fn line_hiding(record: &Record, hidden: Option<&Hidden>) -> String {
    let exported = Exported {
        partition: PartitionId(1),
        position: Position(12),
        timestamp: 1_795_527_404_123,
        record,
        hidden,
    };
    let mut out = Vec::new();
    exported.put_json(
        &mut out,
        "8.6.0",
        TimelineName {
            number: 1,
            id: 0xa1,
        },
    );
    String::from_utf8(out).unwrap()
}

fn json(record: &Record) -> Value {
    serde_json::from_str(&line(record)).unwrap()
}

/// Counts the values of variables, correlation keys and decisions, each of which must be hidden.
fn count_hidden(name: &str, value: &Value) -> usize {
    let is_hidden = |value: &Value| {
        assert!(
            ["***", "\"***\""].map(Value::from).contains(value),
            "{name}: {value}"
        );
        1
    };
    match (name, value) {
        (_, Value::String(text)) if ["", "null"].contains(&text.as_str()) => 0,
        ("variables", Value::Object(all)) => all.values().map(is_hidden).sum(),
        (
            "value" | "correlationKey" | "inputValue" | "outputValue" | "decisionOutput",
            Value::String(_),
        ) => is_hidden(value),
        (_, Value::Object(all)) => all.iter().map(|(name, one)| count_hidden(name, one)).sum(),
        (_, Value::Array(all)) => all.iter().map(|one| count_hidden("", one)).sum(),
        _ => 0,
    }
}

#[test]
fn no_value_type_shows_a_hidden_variable() {
    let hidden = Hidden::new(&["*".to_owned()]);
    let counts = crate::samples::all().into_iter().map(|(intent, value)| {
        let line = line_hiding(&record(intent, value), Some(&hidden));
        count_hidden("", &serde_json::from_str(&line).unwrap())
    });
    assert!(counts.sum::<usize>() > 20);
}

#[test]
fn values_have_the_tenant_of_their_record() {
    let mut with_tenant = 0;
    for (intent, value) in crate::samples::all() {
        // These have tenants in their values.
        if matches!(intent, Intent::JobBatch(_) | Intent::ClusterVariable(_)) {
            continue;
        }
        let mut record = record(intent, value);
        let expected = line(&record).replace("<default>", "north");
        record.tenant = skep_protocol::Tenant::from_stored("north");
        assert_eq!(line(&record), expected);
        with_tenant += usize::from(expected.contains("north"));
    }
    assert!(with_tenant > 20);
}

#[test]
fn one_record_of_every_value_type_looks_as_it_always_did() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/records.jsonl"
    );
    let lines = crate::samples::all()
        .into_iter()
        .map(|(intent, value)| line(&called(intent, value)) + "\n");
    let text: String = lines.collect();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &text).unwrap();
    }
    let golden = std::fs::read_to_string(path).unwrap();
    for (found, expected) in text.lines().zip(golden.lines()) {
        assert_eq!(found, expected, "run with UPDATE_GOLDEN=1 if it is meant");
    }
    assert_eq!(text.lines().count(), golden.lines().count());
}

/// Fields that are the same in all records, or come from the record's key.
const FIXED: &[&str] = &[
    "tenantId",
    "tenantIds",
    "changedAttributes",
    "duplicate",
    "requestId",
    "requestStreamId",
    "storeId",
    "resolutionState",
    "jobKeys",
    "listenerType",
    "storageOrdinal",
    "subscriptionKey",
];
const FIXED_IN_TYPE: &[&str] = &[
    "DEPLOYMENT.deploymentKey",
    "VARIABLE.source",
    "MESSAGE_CORRELATION.processDefinitionKey",
    "MESSAGE_SUBSCRIPTION.elementId",
    "MESSAGE_START_EVENT_SUBSCRIPTION.businessId",
    "MESSAGE_START_PROCESS_INSTANCE_REQUEST.messageStartEventSubscriptionKey",
    "MESSAGE_START_PROCESS_INSTANCE_REQUEST.messageDeadline",
    "MESSAGE_START_PROCESS_INSTANCE_REQUEST.messageTtl",
    "MESSAGE_START_CORRELATION_KEY_LOCK_RELEASE.requestKey",
    "COMMAND_DISTRIBUTION.queueId",
    "RESOURCE_DELETION.batchOperationKey",
    "HISTORY_DELETION.processId",
    "HISTORY_DELETION.decisionDefinitionId",
    "ASYNC_REQUEST.batchOperationReference",
    "GLOBAL_LISTENER.configKey",
    "COMMAND_DISTRIBUTION.startTime",
    "COMMAND_DISTRIBUTION.authInfo",
    "BATCH_OPERATION_CREATION.followUpCommand",
    "USER_TASK.listenersConfigKey",
    "PROCESS_INSTANCE.elementInstanceKey",
    "PROCESS_INSTANCE_CREATION.elementInstanceKey",
    "PROCESS_INSTANCE_MODIFICATION.elementInstanceKey",
    "PROCESS_INSTANCE_MIGRATION.elementInstanceKey",
    "CHECKPOINT.firstLogPosition",
];

#[test]
fn samples_cover_every_value_type_and_field() {
    let sampled: BTreeSet<ValueType> = crate::samples::all()
        .iter()
        .map(|(_, value)| value.value_type())
        .collect();
    for value_type in ValueType::ALL {
        let is_written = RecordValue::decode(*value_type, &[]).is_ok();
        assert_eq!(
            sampled.contains(value_type),
            is_written,
            "{}",
            value_type.name()
        );
    }
    let mut written = BTreeSet::new();
    let mut covered: BTreeSet<_> = FIXED_IN_TYPE.iter().map(ToString::to_string).collect();
    for (intent, value) in crate::samples::all() {
        let empty = RecordValue::decode(value.value_type(), &[]).unwrap();
        let (full, empty) = (json(&called(intent, value)), json(&record(intent, empty)));
        let fields = full["value"].as_object().unwrap();
        assert!(!fields.is_empty());
        for (name, found) in fields {
            let field = format!("{}.{name}", intent.value_type().name());
            if FIXED.contains(&name.as_str()) || *found != empty["value"][name] {
                covered.insert(field.clone());
            }
            written.insert(field);
        }
    }
    let constant: Vec<_> = written.difference(&covered).collect();
    assert!(constant.is_empty(), "the same, set or not: {constant:?}");
}

#[test]
fn record_of_an_earlier_release_has_only_the_hierarchy_that_its_value_proves() {
    let fields = |flow_scope_key, parent_process_instance_key| {
        let value = ProcessInstance {
            process_definition_key: 4,
            process_instance_key: 5,
            flow_scope_key,
            parent_process_instance_key,
            ..ProcessInstance::default()
        };
        let intent = ProcessInstanceIntent::ElementActivating.into();
        let json = json(&Record {
            key: Key(7),
            ..record(intent, value.into())
        });
        [
            "rootProcessInstanceKey",
            "elementInstancePath",
            "processDefinitionPath",
        ]
        .map(|name| json["value"][name].to_string())
    };
    assert_eq!(fields(5, -1), ["5", "[[5,7]]", "[4]"]);
    assert_eq!(fields(6, -1), ["5", "[]", "[]"]);
    assert_eq!(fields(5, 2), ["-1", "[]", "[]"]);
    let job = Job {
        process_instance_key: 5,
        ..Job::default()
    };
    let json = json(&record(JobIntent::Created.into(), job.into()));
    assert_eq!(json["value"]["rootProcessInstanceKey"], -1);
    assert_eq!(json["value"]["elementType"], "UNSPECIFIED");
}

#[test]
fn every_intent_of_every_value_type_has_a_json_form() {
    let mut intents = 0;
    for value_type in ValueType::ALL {
        let Ok(value) = RecordValue::decode(*value_type, &[]) else {
            continue;
        };
        for code in 0..=u8::MAX {
            let Ok(intent) = Intent::from_codes(value_type.code(), code) else {
                continue;
            };
            let json = json(&record(intent, value.clone()));
            assert_eq!(json["valueType"], value_type.name());
            assert_eq!(json["intent"], intent.name());
            assert!(json["value"].is_object());
            intents += 1;
        }
    }
    assert!(intents > 140, "{intents} intents");
}

#[test]
fn the_envelope_has_zeebes_fields() {
    let json = json(&record(JobIntent::Created.into(), Job::default().into()));
    let names: BTreeSet<&str> = json
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect();
    let expected = [
        "agent",
        "authorizations",
        "batchOperationReference",
        "brokerVersion",
        "intent",
        "key",
        "operationReference",
        "partitionId",
        "position",
        "recordType",
        "recordVersion",
        "rejectionReason",
        "rejectionType",
        "requestChannelType",
        "requestToolName",
        "sourceRecordPosition",
        "timeline",
        "timelineId",
        "timestamp",
        "value",
        "valueType",
    ];
    assert_eq!(names, BTreeSet::from(expected));
    assert_eq!(json["position"], 12);
    assert_eq!(json["sourceRecordPosition"], 11);
    assert_eq!(json["recordType"], "EVENT");
    assert_eq!(json["rejectionType"], "NULL_VAL");
}

#[test]
fn record_has_the_operation_reference_of_its_client() {
    let mut record = record(JobIntent::Created.into(), Job::default().into());
    assert_eq!(json(&record)["operationReference"], -1);
    record.operation_reference = OperationReference(70);
    assert_eq!(json(&record)["operationReference"], 70);
}

#[test]
fn a_rejection_says_why() {
    let mut rejected = record(JobIntent::Complete.into(), Job::default().into());
    rejected.record_type = RecordType::CommandRejection;
    rejected.rejection = Some(Rejection::not_found("no job \"7\"\nwas found"));
    let json = json(&rejected);
    assert_eq!(json["recordType"], "COMMAND_REJECTION");
    assert_eq!(json["rejectionType"], "NOT_FOUND");
    assert_eq!(json["rejectionReason"], "no job \"7\"\nwas found");
}

#[test]
fn variables_are_json_text_and_documents_are_objects() {
    let variable = Variable {
        name: "order".to_owned(),
        value: "{\"a\": [1, \"x\\n\"]}".to_owned(),
        ..Variable::default()
    };
    let json = json(&record(VariableIntent::Created.into(), variable.into()));
    assert_eq!(json["value"]["value"], "{\"a\": [1, \"x\\n\"]}");
    let signal = Signal {
        variables: "{\n  \"a\": {\"b\":\r\n 1.50}\n}".to_owned(),
        ..Signal::default()
    };
    let text = line(&record(SignalIntent::Broadcasted.into(), signal.into()));
    assert!(!text.contains(['\n', '\r']), "{text}");
    let json: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(json["value"]["variables"]["a"]["b"], 1.5);
}

#[test]
fn internal_fields_are_not_exported() {
    for (intent, value) in crate::samples::all() {
        let text = line(&record(intent, value));
        for internal in [
            "up_to",
            "upTo",
            "reached",
            "isDistributed",
            "correlating",
            "subscriptionPartition",
            "failureReason",
        ] {
            assert!(!text.contains(internal), "{internal} in {text}");
        }
    }
}

fn entry(records: &[Record]) -> bytes::Bytes {
    let header = BatchHeader {
        epoch: Epoch(1),
        sequence: Sequence(1),
        time: 0,
        first_position: Position(1),
        checkpoint: CheckpointId::NONE,
    };
    let (records, writes) = (records.to_vec(), Vec::new());
    LogEntry::Batch(Batch {
        header,
        records,
        writes,
    })
    .encode()
}

#[test]
fn nothing_of_a_record_shows_in_the_next_of_its_type() {
    let mut records = BatchRecords::default();
    for (intent, value) in crate::samples::all() {
        let actor = Actor {
            kind: ActorKind::User,
            id: "ann".to_owned(),
            tool: None,
        };
        let full = Record {
            record_type: RecordType::CommandRejection,
            rejection: Some(Rejection::not_found("no")),
            actor: Some(actor.into()),
            tenant: skep_protocol::Tenant::from_stored("north"),
            ..called(intent, value)
        };
        let empty = record(
            intent,
            RecordValue::decode(intent.value_type(), &[]).unwrap(),
        );
        let written = [full.clone(), full, empty];
        records.load(&entry(&written)).unwrap();
        for expected in &written {
            let read = records.next(|_, _| Need::All).unwrap();
            assert_eq!(read, Some((intent, Some(expected))));
        }
        assert!(records.is_empty());
    }
}

#[test]
fn what_an_earlier_release_did_not_record_is_not_guessed() {
    let flag = |record: Record| json(&record)["value"]["jobToUserTaskMigration"].as_bool();
    let job = || RecordValue::from(Job::default());
    assert_eq!(flag(record(JobIntent::Canceled.into(), job())), None);
    assert_eq!(flag(called(JobIntent::Canceled.into(), job())), Some(false));
    assert_eq!(flag(record(JobIntent::Created.into(), job())), Some(false));
    let deletion = ResourceDeletion {
        decision_history: "{}".to_owned(),
        ..ResourceDeletion::default()
    };
    let intent = skep_protocol::ResourceDeletionIntent::Deleted;
    let deleted = json(&record(intent.into(), deletion.into()));
    assert_eq!(deleted["value"].get("batchOperationType"), None);
}
