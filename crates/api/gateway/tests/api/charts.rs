//! Time series and durations, merged over two partitions.

use std::sync::Arc;

use serde_json::{Value as Json, json};
use skep_query::{Entity, Value};

use crate::model::Model;
use crate::model::rest::{Rest, text, values};

const INSTANCE_SERIES: &str = "/process-instances/statistics/time-series";

async fn rest() -> Rest {
    let model = Arc::new(Model::new(2));
    for (partition, process, state, start, end) in [
        (1, "a", "COMPLETED", 999, Some(1_009)),
        (2, "a", "COMPLETED", 1_000, Some(1_020)),
        (2, "a", "COMPLETED", 1_999, Some(3_500)),
        (1, "a", "TERMINATED", 1_500, Some(3_499)),
        (1, "a", "ACTIVE", 3_000, None),
        (2, "b", "ACTIVE", 1_000, None),
    ] {
        let mut row = vec![
            ("processDefinitionId", text(process)),
            ("state", text(state)),
            ("startDate", Value::from(start)),
            ("endDate", end.map_or(Value::Null, Value::Number)),
        ];
        model.add(Entity::ProcessInstance, partition, &row);
        row.push(("elementId", text("task")));
        for kind in ["SERVICE_TASK", "MULTI_INSTANCE_BODY"] {
            let row = [&row[..], &[("type", text(kind))]].concat();
            model.add(Entity::ElementInstance, partition, &row);
        }
        let incident = [("cause", text(process)), ("creationTime", start.into())];
        model.add(Entity::Incident, partition, &incident);
    }
    Rest::start(model).await
}

fn period_with(name: &str, value: Json) -> Json {
    let (from, to) = ("1970-01-01T00:00:01Z", "1970-01-01T00:00:03.5Z");
    let mut body = json!({"from": from, "to": to, "resolution": "PT1S"});
    body[name] = value;
    body
}

#[tokio::test]
async fn time_series_count_half_open_intervals() {
    let rest = rest().await;
    let body = period_with("filter", json!({"processDefinitionId": "a"}));
    let (_, series) = rest.post(INSTANCE_SERIES, body).await;
    assert_eq!(values(&series, "started"), [3, 0, 1]);
    assert_eq!(values(&series, "completed"), [2, 0, 0]);
    assert_eq!(values(&series, "canceled"), [0, 0, 1]);
    assert_eq!(series["items"][1]["time"], "1970-01-01T00:00:02.000Z");

    let path = "/incidents/statistics/time-series";
    let (_, series) = rest
        .post(path, period_with("groupBy", json!("cause")))
        .await;
    assert_eq!(values(&series, "created"), [4, 0, 1]);
    assert_eq!(series["items"][0]["byCause"], json!({"a": 3, "b": 1}));
    let (_, series) = rest
        .post(path, period_with("resolution", json!("P1D")))
        .await;
    assert_eq!(values(&series, "created"), [5]);
}

#[tokio::test]
async fn percentiles_are_those_of_all_partitions() {
    let rest = rest().await;
    let body = json!({"filter": {"processDefinitionId": "a"}, "now": "1970-01-01T00:00:10Z"});
    for entity in ["process-instances", "element-instances"] {
        let path = format!("/{entity}/statistics/durations");
        let (_, found) = rest.post(&path, body.clone()).await;
        assert_eq!(
            values(&found, "state"),
            ["ACTIVE", "COMPLETED", "TERMINATED"]
        );
        assert_eq!(values(&found, "count"), [1, 3, 1]);
        assert_eq!(values(&found, "p50Ms"), [7_000, 20, 1_999]);
        assert_eq!(values(&found, "p95Ms"), [7_000, 1_501, 1_999]);
        assert_eq!(values(&found, "meanMs"), [7_000, 510, 1_999]);
    }
}

#[tokio::test]
async fn an_invalid_time_series_names_the_property() {
    let rest = rest().await;
    for (name, value) in [
        ("from", Json::Null),
        ("from", json!(5)),
        ("to", json!("1970-01-01T00:00:01Z")),
        ("resolution", json!("PT0S")),
        ("resolution", json!("-PT1S")),
        ("resolution", json!("P1M")),
        ("resolution", json!("PT1.0005S")),
        ("resolution", json!("PT0.001S")),
        ("groupBy", json!("cause")),
        ("filter", json!({"colour": "red"})),
        ("filter", json!([])),
    ] {
        let (status, problem) = rest.post(INSTANCE_SERIES, period_with(name, value)).await;
        assert_eq!(status, 400, "{name}: {problem}");
        assert!(
            problem["detail"].as_str().unwrap().contains(name),
            "{problem}"
        );
    }
}
