//! Searches of the REST interface, in front of indexes in memory.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod filters;

use crate::model;
use crate::support;

use std::sync::Arc;

use crate::model::rest::{Rest, shown, text, values};
use crate::model::{Model, key};
use serde_json::{Value as Json, json};
use skep_query::{Entity, Value};

/// Five instances on two partitions: a, c and e on the first, b and d on the second. Those without
/// an end are running. Each has its name in the variable x, and its place from 0 in n.
async fn five() -> (Arc<Model>, Rest) {
    let model = Arc::new(Model::new(2));
    let rows = [
        ("a", 1, Some(50)),
        ("b", 2, None),
        ("c", 1, None),
        ("d", 2, Some(10)),
        ("e", 1, Some(10)),
    ];
    for (counter, (id, partition, ended)) in rows.into_iter().enumerate() {
        let key = key(partition, counter as u64 + 1);
        let state = if ended.is_some() {
            "COMPLETED"
        } else {
            "ACTIVE"
        };
        let instance = [
            ("processInstanceKey", key.clone()),
            ("rootProcessInstanceKey", key.clone()),
            ("processDefinitionId", text(id)),
            ("state", text(state)),
            ("startDate", Value::from(1_735_689_600_000 + counter as i64)),
            ("endDate", ended.map_or(Value::Null, Value::from)),
            ("tags", text(r#"["t"]"#)),
        ];
        model.add(Entity::ProcessInstance, partition, &instance);
        let variables = [("x", format!("\"{id}\"")), ("n", counter.to_string())];
        for (number, (name, value)) in variables.iter().enumerate() {
            let own = (100 * (number + 1) + counter) as u64;
            let variable = [
                ("variableKey", model::key(partition, own)),
                ("name", text(name)),
                ("value", text(value)),
                ("scopeKey", key.clone()),
                ("processInstanceKey", key.clone()),
            ];
            model.add(Entity::Variable, partition, &variable);
        }
    }
    let rest = Rest::start(Arc::clone(&model)).await;
    (model, rest)
}

const INSTANCES: &str = "process-instances";
const ID: &str = "processDefinitionId";

#[tokio::test]
async fn a_search_that_asks_for_nothing_finds_all() {
    let (_, rest) = five().await;
    let (status, body) = rest.call("POST", "/process-instances/search", "").await;
    assert_eq!(status, 200);
    let page: Json = serde_json::from_str(&body).unwrap();
    assert_eq!(page["page"]["totalItems"], 5);
    assert_eq!(page["page"]["hasMoreTotalItems"], false);
    let nothing = json!({"$exists": true, "$in": [], "$notIn": []});
    for body in [
        json!({}),
        json!({"sort": [], "filter": {}, "page": {}}),
        json!({"filter": {"processInstanceKey": nothing, "$or": [], "tags": [], "variables": []}}),
    ] {
        assert_eq!(rest.search(INSTANCES, body).await, page);
    }
    let item = page["items"][0].as_object().unwrap();
    let fields = Entity::ProcessInstance.schema().fields.iter();
    for field in fields.filter(|field| field.answered) {
        assert!(item.contains_key(field.name), "{}", field.name);
    }
    assert_eq!(item["businessId"], Json::Null);
    assert_eq!(item["startDate"], "2025-01-01T00:00:00.000Z");
}

#[tokio::test]
async fn filters_select_as_their_operators_say() {
    let (_, rest) = five().await;
    let x = |value: Json| json!({"variables": [{"name": "x", "value": value}]});
    let both = |x: &str, n: &str| json!({"variables": [{"name": "x", "value": x}, {"name": "n", "value": n}]});
    for (filter, expected) in [
        (json!({"state": "active"}), vec!["b", "c"]),
        (json!({"state": {"$neq": "ACTIVE"}}), vec!["a", "d", "e"]),
        (json!({"endDate": {"$exists": false}}), vec!["b", "c"]),
        (json!({"endDate": {"$exists": true}}), vec!["a", "d", "e"]),
        (
            json!({"endDate": {"$notIn": ["1970-01-01T00:00:00.010Z"]}}),
            vec!["a", "b", "c"],
        ),
        (
            json!({"endDate": {"$neq": "1970-01-01T00:00:00.010Z"}}),
            vec!["a", "b", "c"],
        ),
        (
            json!({"startDate": {"$gt": "2025-01-01T00:00Z", "$lt": "2025-01-01T00:00:00.003Z"}}),
            vec!["b", "c"],
        ),
        (
            json!({"startDate": {"$gte": "2025-01-01T00:00Z", "$lt": "2025-01-01T00:00:00.002Z"}}),
            vec!["a", "b"],
        ),
        (
            json!({"processDefinitionId": {"$like": "?", "$neq": "a"}, "state": "COMPLETED"}),
            vec!["d", "e"],
        ),
        (
            json!({"$or": [{"processDefinitionId": "a"}, {"state": "ACTIVE", "processDefinitionId": "b"}]}),
            vec!["a", "b"],
        ),
        (
            json!({"$or": [{"processDefinitionId": "a"}, {"processDefinitionId": "b"}], "state": "ACTIVE"}),
            vec!["b"],
        ),
        (x(json!("\"a\"")), vec!["a"]),
        (x(json!("a")), vec![]),
        (x(json!({"$in": ["\"a\"", "\"e\""]})), vec!["a", "e"]),
        (x(json!({"$exists": false})), vec![]),
        (both("\"c\"", "2"), vec!["c"]),
        (both("\"c\"", "1"), vec![]),
        (both("\"c\"", "\"2\""), vec![]),
        (json!({"tags": ["t"]}), vec!["a", "b", "c", "d", "e"]),
        (json!({"tags": ["t", "u"]}), vec![]),
    ] {
        let body = json!({"filter": filter, "sort": [{"field": ID}]});
        assert_eq!(rest.found(INSTANCES, ID, body).await, expected, "{filter}");
    }
}

#[tokio::test]
async fn wrong_searches_are_refused_by_name() {
    let (_, rest) = five().await;
    for (body, detail) in [
        (
            json!({"filter": {"x": 1}}),
            "Request property [filter.x] cannot be parsed",
        ),
        (json!({"sort": [{"field": "x"}]}), "Unknown sortBy: x"),
        (json!({"page": {"limit": 10_001}}), "page.limit"),
        (json!({"page": {"from": -1}}), "page.from"),
        (
            json!({"page": {"from": 1, "after": "x"}}),
            "Only one of [from, after, before] is allowed",
        ),
        (
            json!({"page": {"after": "x"}}),
            "Cannot decode pagination cursor 'x'",
        ),
        (
            json!({"filter": {"batchOperationId": "1", "batchOperationKey": "1"}}),
            "Only one of",
        ),
    ] {
        let (status, problem) = rest.post("/process-instances/search", body).await;
        assert_eq!((status, &problem["status"]), (400, &json!(400)));
        let text = problem["detail"].as_str().unwrap();
        assert!(text.contains(detail), "{text}");
        assert_eq!(problem["instance"], "/v2/process-instances/search");
    }
}

#[tokio::test]
async fn a_walk_by_cursor_sees_each_row_once() {
    let (_, rest) = five().await;
    for order in ["ASC", "DESC"] {
        let sort = json!([{"field": "endDate", "order": order}]);
        let all = rest.found(INSTANCES, ID, json!({ "sort": sort })).await;
        let expected = match order {
            "ASC" => ["c", "b", "e", "d", "a"],
            _ => ["a", "e", "d", "c", "b"],
        };
        assert_eq!(all, expected, "nulls are lowest, and ties go by key");
        let (mut seen, mut page) = (Vec::new(), json!({"limit": 2}));
        let last = loop {
            let body = json!({"sort": sort, "page": page});
            let found = rest.search(INSTANCES, body).await;
            assert_eq!(found["page"]["totalItems"], 5);
            seen.extend(values(&found, ID));
            if found["items"].as_array().unwrap().is_empty() {
                assert_eq!(found["page"]["endCursor"], Json::Null);
                break page;
            }
            page = json!({"limit": 2, "after": found["page"]["endCursor"]});
        };
        assert_eq!(seen, all);
        let before = json!({"sort": sort, "page": {"limit": 2, "before": last["after"]}});
        assert_eq!(rest.found(INSTANCES, ID, before).await, all[2..4]);
    }
}

#[tokio::test]
async fn rows_that_do_not_fit_into_an_answer_are_fetched() {
    let mut model = Model::new(2);
    model.rows_max = 2;
    for counter in 1..=9 {
        let partition = counter as u32 % 2 + 1;
        let id = Value::from(format!("p{counter}").as_str());
        let row = [("processInstanceKey", key(partition, counter)), (ID, id)];
        model.add(Entity::ProcessInstance, partition, &row);
    }
    let rest = Rest::start(Arc::new(model)).await;
    let sort = json!([{ "field": ID }]);
    let body = json!({"sort": sort, "page": {"from": 1, "limit": 7}});
    let found = rest.search(INSTANCES, body).await;
    let expected = ["p2", "p3", "p4", "p5", "p6", "p7", "p8"];
    assert_eq!(values(&found, ID), expected);
    let before = json!({"before": found["page"]["endCursor"], "limit": 5});
    let found = rest.found(INSTANCES, ID, json!({"sort": sort, "page": before}));
    assert_eq!(found.await, expected[1..6]);
}

#[tokio::test]
async fn pages_without_rows_still_count() {
    let (_, rest) = five().await;
    for page in [
        json!({"limit": 0}),
        json!({"from": 5}),
        json!({"from": 1_000_000}),
    ] {
        let found = rest.search(INSTANCES, json!({ "page": page })).await;
        assert_eq!(found["items"], json!([]));
        let empty = json!({"totalItems": 5, "hasMoreTotalItems": false, "startCursor": null, "endCursor": null});
        assert_eq!(found["page"], empty);
    }
}

#[tokio::test]
async fn only_partitions_that_can_have_the_row_are_asked() {
    let (model, rest) = five().await;
    let b = shown(&key(2, 2));
    for filter in [json!(b), json!({"$eq": b}), json!(key(2, 2).number())] {
        let body = json!({"filter": {"processInstanceKey": filter}});
        assert_eq!(rest.found(INSTANCES, ID, body).await, ["b"]);
    }
    assert_eq!(model.asked(), [2, 2, 2]);
    let (status, instance) = rest.get(&format!("/process-instances/{b}")).await;
    assert_eq!((status, &instance[ID]), (200, &json!("b")));
    assert_eq!(model.asked(), [2]);
    rest.search("process-definitions", json!({})).await;
    assert_eq!(model.asked(), [1]);
    for unknown in [shown(&key(2, 77)), shown(&key(9, 1)), "1".to_owned()] {
        let (status, problem) = rest.get(&format!("/process-instances/{unknown}")).await;
        assert_eq!((status, &problem["title"]), (404, &json!("NOT_FOUND")));
    }
    assert_eq!(rest.get("/process-instances/x").await.0, 400);
}

#[tokio::test]
async fn variables_are_cut_only_in_lists() {
    let model = Arc::new(Model::new(1));
    let long = "1".repeat(9_000);
    let row = [("variableKey", key(1, 1)), ("value", text(&long))];
    model.add(Entity::Variable, 1, &row);
    let rest = Rest::start(model).await;
    let cut = rest.search("variables", json!({})).await["items"][0].clone();
    assert_eq!(cut["isTruncated"], true);
    assert_eq!(cut["value"].as_str().unwrap().len(), 8_191);
    let path = "/variables/search?truncateValues=false";
    let whole = rest.post(path, json!({})).await.1["items"][0].clone();
    assert_eq!(
        (&whole["isTruncated"], &whole["value"]),
        (&json!(false), &json!(long))
    );
    let (_, one) = rest.get(&format!("/variables/{}", shown(&key(1, 1)))).await;
    assert_eq!(
        (&one["value"], one.get("isTruncated")),
        (&json!(long), None)
    );
    for (asked, count) in [(true, 1), (false, 0)] {
        let body = json!({"filter": {"isTruncated": asked}});
        assert_eq!(rest.found("variables", "value", body).await.len(), count);
    }
}

#[tokio::test]
async fn a_user_task_sees_the_variables_above_it() {
    let model = Arc::new(Model::new(2));
    let (instance, scope, element, task) = (key(2, 1), key(2, 2), key(2, 3), key(2, 4));
    let of_instance = ("processInstanceKey", instance.clone());
    let user_task = [
        ("userTaskKey", task.clone()),
        of_instance.clone(),
        ("elementInstanceKey", element.clone()),
        ("candidateGroups", text(r#"["bees","wasps"]"#)),
    ];
    model.add(Entity::UserTask, 2, &user_task);
    for (own, above) in [(&element, &scope), (&scope, &instance)] {
        let row = [
            ("elementInstanceKey", own.clone()),
            ("elementInstanceScopeKey", above.clone()),
        ];
        model.add(Entity::ElementInstance, 2, &row);
    }
    let variables = [
        ("a", &instance),
        ("a", &element),
        ("b", &scope),
        ("c", &key(2, 9)),
    ];
    for (counter, (name, scope)) in variables.into_iter().enumerate() {
        let row = [
            ("variableKey", key(2, counter as u64 + 10)),
            ("name", text(name)),
            ("value", text(&counter.to_string())),
            ("scopeKey", scope.clone()),
        ];
        model.add(Entity::Variable, 2, &row);
    }
    let rest = Rest::start(model).await;
    let path = format!("user-tasks/{}", shown(&task));
    for (which, expected) in [
        ("variables", &["0", "1", "2"][..]),
        ("effective-variables", &["1", "2"]),
    ] {
        let found = rest
            .found(&format!("{path}/{which}"), "value", json!({}))
            .await;
        assert_eq!(found, expected);
    }
    assert_eq!(
        rest.call("GET", &format!("/{path}/form"), "").await,
        (204, String::new())
    );
    for (filter, count) in [
        (json!({"candidateGroup": "bees"}), 1),
        (json!({"candidateGroup": {"$eq": "ants"}}), 0),
        (json!({"assignee": {"$exists": false}}), 1),
    ] {
        let found = rest
            .found("user-tasks", "name", json!({ "filter": filter }))
            .await;
        assert_eq!(found.len(), count, "{filter}");
    }
}

#[tokio::test]
async fn definitions_have_their_files_and_latest_versions() {
    let model = Arc::new(Model::new(2));
    for (version, is_latest) in [(1, 0), (2, 1)] {
        let row = [
            ("processDefinitionKey", key(1, version)),
            (ID, text("p")),
            ("version", Value::from(version as i64)),
            ("isLatestVersion", Value::from(is_latest)),
            ("resource", text("<bpmn/>")),
            (
                "startFormId",
                if is_latest == 1 {
                    text("f")
                } else {
                    Value::Null
                },
            ),
        ];
        model.add(Entity::ProcessDefinition, 1, &row);
    }
    let form = [
        ("formKey", key(1, 9)),
        ("formId", text("f")),
        ("schema", text("{}")),
        ("isLatestVersion", Value::from(1)),
    ];
    model.add(Entity::Form, 1, &form);
    let rest = Rest::start(model).await;
    let latest = json!({"filter": {"isLatestVersion": true}, "page": {"limit": 1}});
    let found = rest.search("process-definitions", latest).await;
    assert_eq!(values(&found, "version"), [2]);
    assert_eq!(found["page"]["startCursor"], Json::Null);
    let path = |version| format!("/process-definitions/{}", shown(&key(1, version)));
    let xml = rest.call("GET", &format!("{}/xml", path(1)), "").await;
    assert_eq!(xml, (200, "<bpmn/>".to_owned()));
    assert_eq!(
        rest.call("GET", &format!("{}/form", path(1)), "").await.0,
        204
    );
    let (status, form) = rest.get(&format!("{}/form", path(2))).await;
    assert_eq!((status, &form["schema"]), (200, &json!("{}")));
    assert_eq!(rest.get(&format!("{}/xml", path(7))).await.0, 404);
}

#[tokio::test]
async fn decisions_are_got_with_inputs_and_rules() {
    let model = Arc::new(Model::new(2));
    let id = format!("{}-1", shown(&key(2, 5)));
    let row = [
        ("decisionEvaluationInstanceKey", text(&id)),
        ("evaluatedInputs", text(r#"[{"inputId":"i"}]"#)),
    ];
    model.add(Entity::DecisionInstance, 2, &row);
    let rest = Rest::start(model).await;
    let (status, decision) = rest.get(&format!("/decision-instances/{id}")).await;
    assert_eq!(status, 200);
    assert_eq!(decision["evaluatedInputs"], json!([{"inputId": "i"}]));
    assert_eq!(decision["matchedRules"], json!([]));
    let listed = rest.search("decision-instances", json!({})).await;
    assert_eq!(listed["items"][0].get("evaluatedInputs"), None);
    for (wrong, status) in [("x", 400), ("5", 400), ("5-", 400), ("5-1", 404)] {
        assert_eq!(
            rest.get(&format!("/decision-instances/{wrong}")).await.0,
            status,
            "{wrong}"
        );
    }
}

/// An instance that calls another one, which calls a third.
async fn called() -> (Rest, [Value; 3]) {
    let model = Arc::new(Model::new(1));
    let instances = [key(1, 1), key(1, 2), key(1, 3)];
    for (level, instance) in instances.iter().enumerate() {
        let above = level.checked_sub(1).map(|level| &instances[level]);
        let row = [
            ("processInstanceKey", instance.clone()),
            ("rootProcessInstanceKey", instances[0].clone()),
            (
                "parentProcessInstanceKey",
                above.cloned().unwrap_or(Value::Null),
            ),
            (
                "parentElementInstanceKey",
                match level {
                    0 => Value::Null,
                    _ => key(1, 9 + level as u64),
                },
            ),
            (ID, text(&format!("p{level}"))),
        ];
        model.add(Entity::ProcessInstance, 1, &row);
        let element = [
            ("elementInstanceKey", key(1, 10 + level as u64)),
            ("elementInstanceScopeKey", instance.clone()),
            ("processInstanceKey", instance.clone()),
            ("elementId", text("task")),
        ];
        model.add(Entity::ElementInstance, 1, &element);
        let incident = [
            ("incidentKey", key(1, 20 + level as u64)),
            ("processInstanceKey", instance.clone()),
            ("rootProcessInstanceKey", instances[0].clone()),
            ("elementInstanceKey", key(1, 10 + level as u64)),
            ("errorMessage", text("no retries")),
            ("errorHashCode", Value::from(7)),
        ];
        model.add(Entity::Incident, 1, &incident);
        for _ in 0..2 {
            let flow = [
                ("processInstanceKey", instance.clone()),
                ("elementId", text("f")),
            ];
            model.add(Entity::SequenceFlow, 1, &flow);
        }
    }
    (Rest::start(model).await, instances)
}

#[tokio::test]
async fn called_instances_belong_to_their_callers() {
    let (rest, instances) = called().await;
    let path = |level: usize| format!("process-instances/{}", shown(&instances[level]));
    let (_, hierarchy) = rest.get(&format!("/{}/call-hierarchy", path(1))).await;
    let names = hierarchy.as_array().unwrap().iter();
    let names: Vec<&Json> = names.map(|one| &one["processDefinitionName"]).collect();
    assert_eq!(names, ["p0", "p1"]);
    for (level, count) in [(0, 3), (1, 2), (2, 1)] {
        let incidents = format!("{}/incidents", path(level));
        let found = rest.found(&incidents, "incidentKey", json!({})).await;
        assert_eq!(found.len(), count);
        let element = format!(
            "element-instances/{}/incidents",
            shown(&key(1, 10 + level as u64))
        );
        let found = rest.found(&element, "incidentKey", json!({})).await;
        assert_eq!(found.len(), count, "of an element on level {level}");
    }
    let (_, flows) = rest.get(&format!("/{}/sequence-flows", path(0))).await;
    assert_eq!(values(&flows, "elementId"), ["f"]);
    let unknown = format!("/process-instances/{}/incidents/search", shown(&key(1, 99)));
    assert_eq!(rest.post(&unknown, json!({})).await.0, 404);
}

#[tokio::test]
async fn statistics_agree_with_the_searches() {
    let (rest, instances) = called().await;
    let path = format!(
        "/process-instances/{}/statistics/element-instances",
        shown(&instances[0])
    );
    let (_, elements) = rest.get(&path).await;
    let expected =
        json!([{"elementId": "task", "active": 1, "completed": 0, "canceled": 0, "incidents": 0}]);
    assert_eq!(elements["items"], expected);
    let (_, errors) = rest
        .post(
            "/incidents/statistics/process-instances-by-error",
            json!({}),
        )
        .await;
    let expected = json!([{"errorHashCode": 7, "errorMessage": "no retries", "activeInstancesWithErrorCount": 3}]);
    assert_eq!(errors["items"], expected);
    let body = json!({"filter": {"errorHashCode": 7}});
    let (_, by_definition) = rest
        .post(
            "/incidents/statistics/process-instances-by-definition",
            body,
        )
        .await;
    assert_eq!(
        values(&by_definition, "activeInstancesWithErrorCount"),
        [1, 1, 1]
    );
    let body = json!({"sort": [{"field": ID, "order": "DESC"}], "page": {"limit": 1}});
    let (_, processes) = rest
        .post("/process-definitions/statistics/process-instances", body)
        .await;
    assert_eq!(values(&processes, ID), ["p2"]);
    assert_eq!(processes["page"]["totalItems"], 3);
}

#[tokio::test]
async fn job_statistics_of_an_empty_time_are_zero() {
    let model = Arc::new(Model::new(2));
    let job = [
        ("jobKey", key(1, 1)),
        ("type", text("pay")),
        ("worker", text("w")),
        ("state", text("COMPLETED")),
        ("creationTime", Value::from(1_000)),
        ("endTime", Value::from(2_000)),
    ];
    model.add(Entity::Job, 1, &job);
    let rest = Rest::start(model).await;
    let at = |second: i64| format!("1970-01-01T00%3A00%3A{second:02}Z");
    let path = |from, to| format!("/jobs/statistics/global?from={}&to={}", at(from), at(to));
    let (status, empty) = rest.get(&path(3, 4)).await;
    assert_eq!(
        (status, &empty["completed"]),
        (200, &json!({"count": 0, "lastUpdatedAt": null}))
    );
    let (_, all) = rest.get(&path(0, 4)).await;
    let completed = json!({"count": 1, "lastUpdatedAt": "1970-01-01T00:00:02.000Z"});
    assert_eq!(all["completed"], completed);
    assert_eq!(rest.get("/jobs/statistics/global").await.0, 400);
    let filter = json!({"from": "1970-01-01T00:00Z", "to": "1970-01-01T00:00:04Z", "jobType": "pay", "resolution": "PT2S"});
    let (_, series) = rest
        .post("/jobs/statistics/time-series", json!({ "filter": filter }))
        .await;
    let created: Vec<&Json> = series["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| &one["created"]["count"])
        .collect();
    assert_eq!(created, [1, 0]);
}

#[tokio::test]
async fn without_an_index_searches_are_forbidden() {
    let brokers = support::Fake::new(1, |_, command| support::echo(command));
    let rest = Rest::start(brokers).await;
    let (status, problem) = rest.post("/process-instances/search", json!({})).await;
    assert_eq!((status, &problem["title"]), (403, &json!("Forbidden")));
    let text = problem["detail"].as_str().unwrap();
    assert!(text.contains("zeebe.broker.index.enabled"), "{text}");
}

/// Four open incidents with two causes on two partitions, and a resolved one.
async fn incidents() -> Rest {
    let model = Arc::new(Model::new(2));
    let closed = "64124076";
    for (partition, counter, cause, message, state) in [
        (1, 1, closed, "order 1 is closed", "ACTIVE"),
        (1, 2, "0", "card is empty", "ACTIVE"),
        (1, 3, closed, "order 3 is closed", "RESOLVED"),
        (2, 4, closed, "order 4 is closed", "ACTIVE"),
        (2, 5, closed, "order 5 is closed", "ACTIVE"),
    ] {
        let instance = key(partition, 100 * u64::from(partition));
        let incident = [
            ("incidentKey", key(partition, counter)),
            ("processInstanceKey", instance.clone()),
            ("errorType", text("JOB_NO_RETRIES")),
            ("errorMessage", text(message)),
            ("cause", text(cause)),
            ("errorHashCode", Value::from(counter as i64)),
            ("processLabel", text("Order")),
            ("elementLabel", text("Pay")),
            ("state", text(state)),
            ("elementId", text(&format!("e{counter}"))),
            ("processDefinitionId", text("order")),
            (
                "creationTime",
                Value::from(1_735_689_600_000 + counter as i64),
            ),
        ];
        model.add(Entity::Incident, partition, &incident);
        if counter == 1 || counter == 4 {
            let row = [("processInstanceKey", instance), (ID, text(message))];
            model.add(Entity::ProcessInstance, partition, &row);
        }
    }
    Rest::start(model).await
}

#[tokio::test]
async fn incidents_are_counted_by_their_cause() {
    let rest = incidents().await;
    let path = "/incidents/statistics/by-cause";
    let filter = json!({"state": "ACTIVE"});
    let (status, page) = rest.post(path, json!({ "filter": filter })).await;
    assert_eq!(status, 200, "{page}");
    assert_eq!(page["page"]["totalItems"], 2);
    let mut first = page["items"][0].clone();
    let example = first["example"].take();
    assert_eq!(
        first,
        json!({
            "cause": "64124076",
            "message": "order # is closed",
            "errorType": "JOB_NO_RETRIES",
            "incidentCount": 3,
            "processInstanceCount": 2,
            "firstCreationTime": "2025-01-01T00:00:00.001Z",
            "firstSeenTime": "2025-01-01T00:00:00.001Z",
            "lastCreationTime": "2025-01-01T00:00:00.005Z",
            "processDefinitionIds": ["order"],
            "elementIds": ["e1", "e4", "e5"],
            "processNames": ["Order"],
            "elementNames": ["Pay"],
            "variantCount": 3,
            "variants": [
                {"message": "order 1 is closed", "incidentCount": 1},
                {"message": "order 4 is closed", "incidentCount": 1},
                {"message": "order 5 is closed", "incidentCount": 1},
            ],
            "example": null,
        })
    );
    assert_eq!(example["incidentKey"], shown(&key(2, 5)));
    assert_eq!(example["errorMessage"], "order 5 is closed");
    assert_eq!(page["items"][1]["message"], "card is empty");
    let second = json!({"filter": filter, "page": {"from": 1, "limit": 1}});
    let (_, second) = rest.post(path, second).await;
    assert_eq!(second["items"], json!([page["items"][1]]));
    let (status, _) = rest.post(path, json!({"filter": {"x": 1}})).await;
    assert_eq!(status, 400);
}

#[tokio::test]
async fn a_cause_finds_its_incidents_and_instances() {
    let rest = incidents().await;
    let filter = json!({"filter": {"cause": "64124076", "state": "ACTIVE"}});
    let found = rest.found("incidents", "elementId", filter).await;
    assert_eq!(found, ["e1", "e4", "e5"]);
    let filter = json!({"filter": {"incidentCause": "0"}});
    let found = rest.found(INSTANCES, "processInstanceKey", filter).await;
    assert_eq!(found, [shown(&key(1, 100))]);
}

#[tokio::test]
async fn instances_are_found_by_when_they_got_stuck() {
    let rest = incidents().await;
    let time = json!({"$gte": "2025-01-01T00:00:00.003Z"});
    let filter = json!({"filter": {"incidentCreationTime": time}});
    let found = rest.found(INSTANCES, "processInstanceKey", filter).await;
    assert_eq!(found, [shown(&key(2, 200))]);
}
