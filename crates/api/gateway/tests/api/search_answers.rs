//! What searches answer: the fields of every entity, what is absent, and pages while rows are added.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;

use crate::model::rest::{Rest, shown, text, values};
use crate::model::{Model, key};
use serde_json::{Value as Json, json};
use skep_query::{Entity, Value};

/// The fields that clients require of each entity, null or not. Some throw where one is missing.
const FIELDS: [(Entity, &str, &str); 18] = [
    (
        Entity::ProcessInstance,
        "process-instances",
        "processDefinitionId processDefinitionName processDefinitionVersion processDefinitionVersionTag startDate \
         endDate state suspendedDate hasIncident tenantId processInstanceKey processDefinitionKey \
         parentProcessInstanceKey parentElementInstanceKey rootProcessInstanceKey tags businessId",
    ),
    (
        Entity::ElementInstance,
        "element-instances",
        "processDefinitionId startDate endDate elementId elementName type state hasIncident tenantId \
         elementInstanceKey processInstanceKey rootProcessInstanceKey processDefinitionKey incidentKey",
    ),
    (
        Entity::Variable,
        "variables",
        "name tenantId variableKey scopeKey processInstanceKey rootProcessInstanceKey value isTruncated",
    ),
    (
        Entity::Incident,
        "incidents",
        "processDefinitionId errorType errorMessage elementId creationTime state tenantId incidentKey \
         processDefinitionKey processInstanceKey rootProcessInstanceKey elementInstanceKey jobKey",
    ),
    (
        Entity::Job,
        "jobs",
        "customHeaders deadline deniedReason elementId elementInstanceKey endTime errorCode errorMessage \
         hasFailedWithRetriesLeft isDenied jobKey kind listenerEventType processDefinitionId processDefinitionKey \
         processInstanceKey rootProcessInstanceKey businessId retries state tenantId type worker creationTime \
         lastUpdateTime priority",
    ),
    (
        Entity::UserTask,
        "user-tasks",
        "name state assignee elementId candidateGroups candidateUsers processDefinitionId creationDate \
         completionDate followUpDate dueDate tenantId externalFormReference processDefinitionVersion customHeaders \
         priority userTaskKey elementInstanceKey processName processDefinitionKey processInstanceKey \
         rootProcessInstanceKey businessId formKey tags",
    ),
    (
        Entity::ProcessDefinition,
        "process-definitions",
        "name resourceName version versionTag processDefinitionId tenantId processDefinitionKey hasStartForm state",
    ),
    (
        Entity::Resource,
        "resources",
        "resourceName version versionTag resourceId tenantId resourceKey",
    ),
    (
        Entity::DecisionDefinition,
        "decision-definitions",
        "decisionDefinitionId decisionDefinitionKey decisionRequirementsId decisionRequirementsKey \
         decisionRequirementsName decisionRequirementsVersion name tenantId version",
    ),
    (
        Entity::DecisionRequirements,
        "decision-requirements",
        "decisionRequirementsId decisionRequirementsKey decisionRequirementsName resourceName tenantId version",
    ),
    (
        Entity::DecisionInstance,
        "decision-instances",
        "businessId decisionDefinitionId decisionDefinitionKey decisionDefinitionName decisionDefinitionType \
         decisionDefinitionVersion decisionEvaluationInstanceKey decisionEvaluationKey elementInstanceKey \
         evaluationDate evaluationFailure processDefinitionKey processInstanceKey result rootDecisionDefinitionKey \
         rootProcessInstanceKey state tenantId",
    ),
    (
        Entity::MessageSubscription,
        "message-subscriptions",
        "messageSubscriptionKey processDefinitionId processDefinitionKey processInstanceKey rootProcessInstanceKey \
         elementId elementInstanceKey messageSubscriptionState lastUpdatedDate messageName correlationKey \
         messageSubscriptionType toolProperties processDefinitionName processDefinitionVersion toolName \
         inboundConnectorType tenantId businessId",
    ),
    (
        Entity::CorrelatedMessageSubscription,
        "correlated-message-subscriptions",
        "businessId correlationKey correlationTime elementId elementInstanceKey messageKey messageName partitionId \
         processDefinitionId processDefinitionKey processInstanceKey rootProcessInstanceKey subscriptionKey tenantId",
    ),
    (
        Entity::BatchOperation,
        "batch-operations",
        "batchOperationKey state batchOperationType startDate endDate actorType actorId operationsTotalCount \
         operationsFailedCount operationsCompletedCount errors",
    ),
    (
        Entity::BatchOperationItem,
        "batch-operation-items",
        "operationType batchOperationKey itemKey processInstanceKey rootProcessInstanceKey state processedDate \
         errorMessage",
    ),
    (
        Entity::WaitState,
        "element-instances/wait-states",
        "rootProcessInstanceKey processInstanceKey elementInstanceKey elementId elementType tenantId bpmnProcessId \
         details",
    ),
    (
        Entity::AuditLog,
        "audit-logs",
        "auditLogKey entityKey entityType operationType batchOperationKey batchOperationType timestamp actorId \
         actorType agentElementId tenantId result category processDefinitionId processDefinitionKey \
         processInstanceKey rootProcessInstanceKey elementInstanceKey jobKey userTaskKey decisionRequirementsId \
         decisionRequirementsKey decisionDefinitionId decisionDefinitionKey decisionEvaluationKey deploymentKey \
         formKey resourceKey relatedEntityKey relatedEntityType entityDescription inboundChannelType \
         inboundChannelToolName",
    ),
    (
        Entity::GlobalTaskListener,
        "global-task-listeners",
        "id type eventTypes retries afterNonGlobal priority source",
    ),
];

#[tokio::test]
async fn every_entity_has_the_fields_that_clients_require() {
    let model = Arc::new(Model::new(1));
    for (entity, _, _) in FIELDS {
        model.add(entity, 1, &[]);
    }
    let rest = Rest::start(model).await;
    for (_, path, fields) in FIELDS {
        let page = rest.search(path, json!({})).await;
        let item = page["items"][0].as_object().unwrap();
        for field in fields.split_whitespace() {
            let value = item.get(field);
            let value = value.unwrap_or_else(|| panic!("{path} have no {field}: {item:?}"));
            if field.ends_with("Key") && field != "correlationKey" {
                assert!(value.is_string() || value.is_null(), "{path}: {field}");
            }
        }
    }
}

/// Paths and methods as the API describes itself.
async fn described(rest: &Rest) -> Vec<(String, String)> {
    let (_, description) = rest.get("/openapi.json").await;
    let paths = description["paths"].as_object().unwrap().iter();
    let operations = paths.flat_map(|(path, methods)| {
        let methods = methods.as_object().unwrap().keys();
        methods.map(|method| (method.to_uppercase(), path.clone()))
    });
    operations.collect()
}

#[tokio::test]
async fn what_is_not_indexed_yet_is_absent_and_no_error() {
    let rest = Rest::start(Arc::new(Model::new(2))).await;
    let entities = FIELDS.map(|(_, path, _)| path);
    let mut count = 0;
    for (method, path) in described(&rest).await {
        let subject = path.split('/').nth(1).unwrap();
        let is_question = match &*method {
            // The engine answers this one.
            "GET" if path.ends_with("/waiting-joins") => false,
            "GET" => path.contains('{'),
            _ => path.ends_with("/search"),
        };
        if !is_question || !entities.contains(&subject) {
            continue;
        }
        let place = path.find('{').unwrap_or(path.len());
        let rest_of_path = path[place..].split_once('}').map_or("", |(_, rest)| rest);
        let mut asked = path[..place].to_owned();
        if place < path.len() {
            asked += &shown(&key(2, 7));
        }
        if path.contains("{decisionEvaluationInstanceKey}") {
            asked += "-1";
        }
        asked += rest_of_path;
        let (status, body) = rest.call(&method, &asked, "").await;
        assert!(
            matches!(status, 200 | 404),
            "{method} {asked}: {status} {body}"
        );
        if status == 200 {
            let body: Json = serde_json::from_str(&body).unwrap();
            assert_eq!(body["items"], json!([]), "{method} {asked}");
        }
        count += 1;
    }
    assert!(count > 30, "{count}");
}

fn instance(
    partition: u32,
    counter: u64,
    state: &str,
    ended: Option<i64>,
) -> Vec<(&'static str, Value)> {
    vec![
        ("processInstanceKey", key(partition, counter)),
        (
            "processDefinitionId",
            text(&format!("{partition}-{counter}")),
        ),
        ("state", text(state)),
        ("startDate", Value::from(counter as i64)),
        ("endDate", ended.map_or(Value::Null, Value::from)),
    ]
}

const INSTANCES: &str = "process-instances";
const ID: &str = "processDefinitionId";

#[tokio::test]
async fn second_field_sorts_what_the_first_leaves_equal() {
    let model = Arc::new(Model::new(2));
    for (partition, counter, state, ended) in [
        (1, 1, "COMPLETED", Some(5)),
        (2, 2, "ACTIVE", None),
        (1, 3, "COMPLETED", Some(9)),
        (2, 4, "COMPLETED", Some(9)),
    ] {
        let row = instance(partition, counter, state, ended);
        model.add(Entity::ProcessInstance, partition, &row);
    }
    let rest = Rest::start(model).await;
    let sort = json!([{"field": "state"}, {"field": "endDate", "order": "desc"}]);
    for _ in 0..2 {
        let found = rest.found(INSTANCES, ID, json!({ "sort": sort })).await;
        assert_eq!(found, ["2-2", "1-3", "2-4", "1-1"]);
    }
}

#[tokio::test]
async fn instances_added_meanwhile_disturb_no_walk() {
    let model = Arc::new(Model::new(2));
    let add = |partition, counter| {
        let row = instance(partition, counter, "ACTIVE", None);
        model.add(Entity::ProcessInstance, partition, &row);
    };
    for counter in 1..=6 {
        add(counter as u32 % 2 + 1, counter);
    }
    let rest = Rest::start(Arc::clone(&model)).await;
    let sort = json!([{"field": "startDate"}]);
    let old = rest.found(INSTANCES, ID, json!({ "sort": sort })).await;
    let (mut seen, mut page) = (Vec::new(), json!({"limit": 2}));
    for counter in 7.. {
        let found = rest.search(INSTANCES, json!({"sort": sort, "page": page}));
        let found = found.await;
        seen.extend(values(&found, ID));
        let cursor = found["page"]["endCursor"].as_str().unwrap();
        assert_eq!(cursor.len() % 4, 0, "{cursor}");
        let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
        assert!(cursor.bytes().all(is_base64), "{cursor}");
        if seen.len() >= 2 * old.len() {
            break;
        }
        page = json!({"limit": 2, "after": cursor});
        for partition in [1, 2] {
            add(partition, counter);
        }
    }
    assert_eq!(seen[..old.len()], old);
    let mut once = seen.iter().map(Json::to_string).collect::<Vec<_>>();
    once.sort();
    once.dedup();
    assert_eq!(once.len(), seen.len());
}

#[tokio::test]
async fn far_pages_are_refused_where_rows_are_not_all_counted() {
    for (is_more, status) in [(false, 200), (true, 400)] {
        let mut model = Model::new(2);
        model.is_more = is_more;
        let rest = Rest::start(Arc::new(model)).await;
        let body = json!({"page": {"from": 10_001}});
        let (found, answer) = rest.post("/process-instances/search", body).await;
        assert_eq!(found, status, "{answer}");
    }
}

#[tokio::test]
async fn a_user_task_is_found_by_assignee_and_has_its_form() {
    let model = Arc::new(Model::new(2));
    let form = [
        ("formKey", key(1, 9)),
        ("formId", text("f")),
        ("schema", text(r#"{"components":[]}"#)),
    ];
    model.add(Entity::Form, 1, &form);
    for (counter, state, assignee) in [
        (1, "CREATED", "bee"),
        (2, "COMPLETED", "bee"),
        (3, "CREATED", "ant"),
    ] {
        let task = [
            ("userTaskKey", key(2, counter)),
            ("state", text(state)),
            ("assignee", text(assignee)),
            ("formKey", key(1, 9)),
        ];
        model.add(Entity::UserTask, 2, &task);
    }
    let rest = Rest::start(model).await;
    let filter = json!({"state": "CREATED", "assignee": "bee"});
    let found = rest.found("user-tasks", "userTaskKey", json!({ "filter": filter }));
    let [Json::String(task)] = &found.await[..] else {
        panic!("one task is created and the bee's");
    };
    assert_eq!(*task, shown(&key(2, 1)));
    let (status, form) = rest.get(&format!("/user-tasks/{task}/form")).await;
    assert_eq!(
        (status, &form["schema"]),
        (200, &json!(r#"{"components":[]}"#))
    );
}

#[tokio::test]
async fn elements_and_versions_are_counted_as_searches_find_them() {
    let model = Arc::new(Model::new(2));
    let running = key(1, 1);
    for (counter, state, has_incident) in [
        (10, "ACTIVE", 0),
        (11, "ACTIVE", 1),
        (12, "COMPLETED", 0),
        (13, "TERMINATED", 0),
        (14, "COMPLETED", 0),
    ] {
        let element = [
            ("elementInstanceKey", key(1, counter)),
            ("processInstanceKey", running.clone()),
            ("elementId", text("task")),
            ("state", text(state)),
            ("hasIncident", Value::from(has_incident)),
        ];
        model.add(Entity::ElementInstance, 1, &element);
    }
    for (partition, counter, version, state, has_incident) in [
        (1, 1, 1, "ACTIVE", 1),
        (2, 2, 1, "ACTIVE", 0),
        (2, 3, 2, "ACTIVE", 0),
        (1, 4, 2, "COMPLETED", 0),
        (1, 5, 2, "ACTIVE", 0),
    ] {
        let instance = [
            ("processInstanceKey", key(partition, counter)),
            ("processDefinitionKey", key(1, 100 + version)),
            ("processDefinitionVersion", Value::from(version as i64)),
            (ID, text("p")),
            ("state", text(state)),
            ("hasIncident", Value::from(has_incident)),
        ];
        model.add(Entity::ProcessInstance, partition, &instance);
    }
    let rest = Rest::start(model).await;
    let path = format!(
        "/process-instances/{}/statistics/element-instances",
        shown(&running)
    );
    let (_, elements) = rest.get(&path).await;
    let expected =
        json!([{"elementId": "task", "active": 1, "completed": 2, "canceled": 1, "incidents": 1}]);
    assert_eq!(elements["items"], expected);

    let path = "/process-definitions/statistics/process-instances-by-version";
    let (_, versions) = rest.post(path, json!({"filter": {ID: "p"}})).await;
    let versions = versions["items"].as_array().unwrap();
    assert_eq!(versions.len(), 2);
    for version in versions {
        for (count, has_incident) in [
            ("activeInstancesWithoutIncidentCount", false),
            ("activeInstancesWithIncidentCount", true),
        ] {
            let filter = json!({
                "processDefinitionKey": version["processDefinitionKey"], "state": "ACTIVE", "hasIncident": has_incident,
            });
            let found = rest.search(INSTANCES, json!({ "filter": filter })).await;
            assert_eq!(version[count], found["page"]["totalItems"], "{version}");
        }
    }
}

#[tokio::test]
async fn instances_without_incidents_have_no_other_message() {
    let model = Arc::new(Model::new(1));
    for (counter, message) in [(1, Some("no gas")), (2, Some("too hot")), (3, None)] {
        let row = instance(1, counter, "ACTIVE", None);
        model.add(Entity::ProcessInstance, 1, &row);
        let Some(message) = message else { continue };
        let incident = [
            ("incidentKey", key(1, 10 + counter)),
            ("processInstanceKey", key(1, counter)),
            ("state", text("ACTIVE")),
            ("errorMessage", text(message)),
            ("errorHashCode", Value::from(counter as i64)),
        ];
        model.add(Entity::Incident, 1, &incident);
        let item = [
            ("batchOperationKey", key(1, 20 + counter)),
            ("processInstanceKey", key(1, counter)),
        ];
        model.add(Entity::BatchOperationItem, 1, &item);
    }
    let rest = Rest::start(model).await;
    let first = shown(&key(1, 21));
    for (filter, expected) in [
        (json!({"errorMessage": "gas"}), vec!["1-1"]),
        (json!({"errorMessage": {"$neq": "gas"}}), vec!["1-2", "1-3"]),
        (
            json!({"errorMessage": {"$exists": true}}),
            vec!["1-1", "1-2"],
        ),
        (json!({"errorMessage": {"$exists": false}}), vec!["1-3"]),
        (
            json!({"incidentErrorHashCode": {"$neq": 1}}),
            vec!["1-2", "1-3"],
        ),
        (
            json!({"batchOperationKey": {"$neq": first}}),
            vec!["1-2", "1-3"],
        ),
        (
            json!({"batchOperationKey": {"$exists": false}}),
            vec!["1-3"],
        ),
    ] {
        let found = rest.found(INSTANCES, ID, json!({ "filter": filter }));
        assert_eq!(found.await, expected, "{filter}");
    }
}
