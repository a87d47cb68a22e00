//! No part of a filter is dropped, and pages are those that were asked for.

use skep_query::SearchRequest;

use super::*;

#[tokio::test]
async fn an_empty_selection_or_contradiction_finds_nothing() {
    let (_, rest) = five().await;
    let empty = json!({"$in": [], "$notIn": []});
    for filter in [
        json!({"processInstanceKey": empty}),
        json!({"elementId": empty}),
        json!({"errorMessage": empty}),
        json!({"hasRetriesLeft": empty}),
        json!({"hasRetriesLeft": {"$eq": false, "$neq": false}}),
        json!({"$and": [{"$or": [{"businessId": {"$in": []}}]}]}),
        json!({"$and": [{"$or": [{ID: "a"}]}, {"$or": [{ID: "b"}]}]}),
        json!({"variables": [{"name": "x", "value": empty}]}),
        json!({"variables": [{"name": "y", "value": {"$exists": false, "$eq": "1"}}]}),
        json!({"batchOperationKey": "no-such-key"}),
    ] {
        let page = rest.search(INSTANCES, json!({"filter": filter})).await;
        assert_eq!(page["items"], json!([]), "{filter}");
    }
}

#[tokio::test]
async fn batch_operations_refuse_empty_conditions() {
    let (_, rest) = five().await;
    for (part, named) in [
        (
            r#""processInstanceKey": {"$in": [], "$notIn": []}"#,
            "filter.processInstanceKey ",
        ),
        (
            r#""processInstanceKey": {"$notIn": []}"#,
            "filter.processInstanceKey ",
        ),
        (r#""businessId": null"#, "filter.businessId "),
        (r#""elementId": {}"#, "filter.elementId "),
        (
            r#""endDate": {"$exists": true, "$lt": null}"#,
            "filter.endDate.$lt ",
        ),
        (r#""$or": []"#, "filter.$or "),
        (r#""tags": []"#, "filter.tags "),
        (
            r#""$or": [{"state": "ACTIVE"}, {"tags": [], "variables": []}]"#,
            "filter.$or[1] ",
        ),
        (
            r#""variables": [{"name": "x", "value": {}}]"#,
            "filter.variables[0].value ",
        ),
        (
            r#""variables": [{"name": "x", "value": "1", "scope": "1"}]"#,
            "variables.scope",
        ),
        (
            r#""state": {"$neq": "ACTIVE", "$neq": "COMPLETED"}"#,
            "duplicate property '$neq'",
        ),
    ] {
        let body = format!(r#"{{"filter": {{"{ID}": "a", {part}}}}}"#);
        for operation in [
            "cancellation",
            "deletion",
            "incident-resolution?dryRun=true",
        ] {
            let (status, problem) = rest
                .call("POST", &format!("/{INSTANCES}/{operation}"), &body)
                .await;
            assert!(
                status == 400 && problem.contains(named),
                "{part}: {problem}"
            );
        }
    }
    let java =
        json!({ID: {"$eq": "a", "$in": [], "$notIn": []}, "$or": [], "tags": [], "variables": []});
    assert!(SearchRequest::for_batch(Entity::ProcessInstance, &java.to_string()).is_ok());
}

#[tokio::test]
async fn batch_operations_refuse_conditions_beside_the_filter() {
    let (_, rest) = five().await;
    for (name, value, expected) in [
        ("variables", json!([{"name": "x", "value": "1"}]), 400),
        ("page", json!({"limit": 1}), 400),
        ("endDate", json!({"$lt": "2020-01-01T00:00:00Z"}), 400),
        ("hasRetriesLeft", json!(true), 400),
        ("tenantId", json!("acme"), 400),
        ("tenantId", json!("<default>"), 200),
        ("operationReference", json!(7), 200),
        ("ofANewerClient", json!(1), 200),
    ] {
        let body = json!({"filter": {ID: "none"}, name: value}).to_string();
        let path = format!("/{INSTANCES}/cancellation?dryRun=true");
        let (status, text) = rest.call("POST", &path, &body).await;
        assert_eq!(status, expected, "{name}: {text}");
        assert!(status == 200 || text.contains(&format!("'{name}' is outside")));
    }
}

#[tokio::test]
async fn statistics_refuse_unknown_filters() {
    let (_, rest) = five().await;
    let jobs = json!({"from": "2025-01-01T00:00Z", "to": "2025-01-01T01:00Z", "jobType": "a"});
    let mut series = jobs.clone();
    series["resolution"] = "PT1H".into();
    for (path, mut filter) in [
        (
            "/process-definitions/statistics/process-instances",
            json!({}),
        ),
        (
            "/process-definitions/statistics/process-instances-by-version",
            json!({ID: "a"}),
        ),
        (
            "/process-definitions/statistics/message-subscriptions",
            json!({}),
        ),
        (
            "/process-definitions/1/statistics/element-instances",
            json!({}),
        ),
        (
            "/incidents/statistics/process-instances-by-error",
            json!({}),
        ),
        (
            "/incidents/statistics/process-instances-by-definition",
            json!({"errorHashCode": 1}),
        ),
        ("/jobs/statistics/by-types", jobs.clone()),
        ("/jobs/statistics/by-workers", jobs.clone()),
        ("/jobs/statistics/errors", jobs),
        ("/jobs/statistics/time-series", series),
    ] {
        assert_eq!(
            rest.post(path, json!({"filter": filter})).await.0,
            200,
            "{path}"
        );
        filter["typo"] = 1.into();
        let (_, problem) = rest.post(path, json!({"filter": filter})).await;
        assert!(
            problem.to_string().contains("filter.typo"),
            "{path}: {problem}"
        );
    }
}

#[tokio::test]
async fn cluster_variables_are_found_by_metadata() {
    let model = Arc::new(Model::new(1));
    let all = [
        ("a", r#"{"kind": "CREDENTIAL", "v.1": 2.0}"#),
        ("b", r#"{"v.1":"2"}"#),
        ("c", ""),
    ];
    for (name, metadata) in all {
        model.add(
            Entity::ClusterVariable,
            1,
            &[("name", text(name)), ("metadata", text(metadata))],
        );
    }
    let rest = Rest::start(model).await;
    for (metadata, expected) in [
        (
            json!({"kind": {"$eq": "CREDENTIAL", "$in": []}, "v.1": 2}),
            vec!["a"],
        ),
        (json!({"kind": {"$like": "CRED*"}}), vec!["a"]),
        (json!({"kind": {"$neq": "CREDENTIAL"}}), vec!["b", "c"]),
        (json!({"v.1": {"$in": ["2", 3]}}), vec!["b"]),
        (json!({"v.1": {"$gt": 1.5}}), vec!["a"]),
        (json!({"v.1": {"$exists": false}}), vec!["c"]),
    ] {
        let body = json!({"filter": {"metadata": metadata, "isTruncated": false}});
        assert_eq!(
            rest.found("cluster-variables", "name", body).await,
            expected,
            "{metadata}"
        );
    }
}

#[tokio::test]
async fn hidden_values_are_marked_also_in_old_rows() {
    let model = Arc::new(Model::new(1));
    let stars = r#""***""#;
    let all = [
        (stars, 1.into()),
        (stars, Value::Null),
        (stars, 0.into()),
        (r#""\u00fc""#, Value::Null),
    ];
    for (n, (value, flag)) in (1..).zip(all) {
        let row = [
            ("variableKey", key(1, n)),
            ("value", text(value)),
            ("isHidden", flag),
        ];
        model.add(Entity::Variable, 1, &row);
    }
    let rest = Rest::start(model).await;
    let page = rest.search("variables", json!({})).await;
    assert_eq!(values(&page, "isHidden"), [true, true, false, false]);
    assert_eq!(page["items"][3]["value"], "\"ü\"");
    let (_, one) = rest.get(&format!("/variables/{}", shown(&key(1, 2)))).await;
    assert_eq!(one["metadata"], json!({"protectionModes": ["REDACT"]}));
    for (mode, is_hidden) in [(json!("REDACT"), true), (json!({"$exists": false}), false)] {
        let body = json!({"filter": {"protectionMode": mode}});
        assert_eq!(
            rest.found("variables", "isHidden", body).await,
            [is_hidden; 2]
        );
    }
}

#[tokio::test]
async fn user_tasks_are_suspended_with_their_instance() {
    let model = Arc::new(Model::new(2));
    for (partition, state) in [(1, "ACTIVE"), (2, "SUSPENDED")] {
        let instance = ("processInstanceKey", key(partition, 1));
        model.add(
            Entity::ProcessInstance,
            partition,
            &[instance.clone(), ("state", text(state))],
        );
        model.add(
            Entity::UserTask,
            partition,
            &[instance, ("userTaskKey", key(partition, 2))],
        );
    }
    let rest = Rest::start(model).await;
    for is_suspended in [true, false] {
        let body = json!({"filter": {"isSuspended": is_suspended}});
        assert_eq!(
            rest.found("user-tasks", "isSuspended", body).await,
            [is_suspended]
        );
    }
}

#[tokio::test]
async fn a_page_of_large_values_is_complete_or_refused() {
    let mut model = Model::new(3);
    model.rows_max = 4;
    for n in 0..34 {
        let value = format!("\"{n:02}{}\"", "x".repeat(1 << 20));
        let partition = n % 3 + 1;
        let row = [
            ("variableKey", key(partition, n.into())),
            ("value", text(&value)),
        ];
        model.add(Entity::Variable, partition, &row);
    }
    let rest = Rest::start(Arc::new(model)).await;
    let body = json!({"sort": [{"field": "value"}], "page": {"from": 1}});
    let found = rest.found("variables", "value", body.clone()).await;
    let numbers = found
        .iter()
        .map(|value| value.as_str().unwrap()[1..3].parse::<u32>().unwrap());
    assert_eq!(Vec::from_iter(numbers), Vec::from_iter(1..34));
    let (status, problem) = rest
        .post("/variables/search?truncateValues=false", body)
        .await;
    assert!(
        status == 400 && problem.to_string().contains("page.limit to 31"),
        "{status}"
    );
}

#[tokio::test]
async fn the_default_tenant_is_filtered_and_paged() {
    let (_, rest) = five().await;
    for (body, count) in [
        (json!({"filter": {"tenantId": "<default>"}}), 1),
        (json!({"filter": {"tenantId": "other"}}), 0),
        (json!({"page": {"from": 1}}), 0),
    ] {
        assert_eq!(rest.found("tenants", "name", body).await.len(), count);
    }
}
