//! A real OpenSearch. The scenarios are one test, because the server is slow to start.

use serde_json::{Value, json};
use skep_protocol::values::Job;

use crate::server::{Indices, Server, class};
use crate::*;

#[test]
#[ignore = "needs OpenSearch"]
fn real_server_stores_every_record_once() {
    let server = Server::start();
    histories_never_replace_each_other(&server.indices());
    record_is_recognised_under_another_timeline(&server.indices());
    strict_indices_of_zeebe_are_continued(&server.indices());
    blocked_index_loses_nothing(&server.indices());
    awkward_values_are_stored(&server.indices());
    templates_take_the_golden_records(&server.indices());
    contents::are_verified(&server);
}

/// Id and counter of each variable.
fn numbered(indices: &Indices) -> Vec<String> {
    let name = |hit: &Value| {
        format!(
            "{} {}",
            hit["_id"].as_str().unwrap(),
            hit["_source"]["sequence"].as_i64().unwrap() - (1 << 51)
        )
    };
    indices.hits("*").iter().map(name).collect()
}

fn histories_never_replace_each_other(indices: &Indices) {
    let mut former = indices.open("");
    export(&mut former, 2, &variables(1)).unwrap();
    let mut exporter = indices.open("");
    export(&mut exporter, 3, &variables(1)).unwrap();
    assert_fails(export(&mut former, 3, &variables(5)), "another broker");
    // A replay adds only what is missing.
    export(&mut exporter, 1, &variables(3)).unwrap();
    // Older copies of the data directory have other records under the same timeline id.
    for key in [8, 9, 9] {
        export(
            &mut exporter,
            3,
            &[Record {
                key: Key(key),
                ..variable("a", "2")
            }],
        )
        .unwrap();
    }
    exporter.set_timeline(TimelineName { number: 2, id: 0xb });
    export(&mut exporter, 3, &variables(1)).unwrap();
    let before = numbered(indices);
    assert_eq!(
        before[..4],
        ["1-2 1", "1-3 2", "1-1 3", "1-3-000000000000000a 4"]
    );
    assert_eq!(before[5..], ["1-3-000000000000000b 6"]);
    assert_eq!(indices.hits("-variable")[0]["_routing"], "1");

    let other = SearchSink::new(
        &config(OPENSEARCH, &indices.url, &indices.arguments("")),
        "other",
        "8.10.0",
    )
    .unwrap();
    for partition in [1, 2] {
        assert_fails(
            other.exporter(PartitionId(partition)).open(None),
            "cluster 'orders'",
        );
    }

    indices.ask("DELETE", "PREFIX-skep-positions", "");
    assert_fails(export(&mut exporter, 4, &variables(1)), "deleted");
    assert_eq!(reopen(&mut exporter), None);
    export(&mut exporter, 3, &variables(2)).unwrap();
    assert_eq!(numbered(indices)[6..], ["1-4-000000000000000b 7"]);
}

fn record_is_recognised_under_another_timeline(indices: &Indices) {
    let mut exporter = indices.open("");
    export(&mut exporter, 1, &variables(1)).unwrap();
    exporter.set_timeline(TimelineName { number: 2, id: 0xb });
    export(&mut exporter, 2, &variables(2)).unwrap();
    let mut records = variables(3);
    records[2].key = Key(8);
    exporter.set_timeline(TimelineName { number: 3, id: 0xc });
    exporter.set_replaying(true);
    export(&mut exporter, 1, &records).unwrap();
    assert_eq!(numbered(indices)[3..], ["1-3-000000000000000c 4"]);

    indices.ask("DELETE", "PREFIX-skep-positions", "");
    assert_eq!(reopen(&mut exporter), None);
    export(&mut exporter, 1, &records).unwrap();
    assert_eq!(numbered(indices).len(), 4);

    indices.ask("DELETE", "PREFIX_variable_8.10.0_2023-11-14", "");
    exporter.set_replaying(true);
    export(&mut exporter, 1, &records).unwrap();
    assert_eq!(numbered(indices).len(), 3);
}

fn strict_indices_of_zeebe_are_continued(indices: &Indices) {
    let mut json = Vec::new();
    Exported {
        partition: PartitionId(1),
        position: Position(1),
        timestamp: TIME - 1,
        record: &variable("a", "1"),
        hidden: None,
    }
    .put_json(&mut json, "8.10.0", ORIGINAL);
    let mut old: serde_json::Map<String, Value> = serde_json::from_slice(&json).unwrap();
    old.retain(|name, _| !name.starts_with("timeline"));
    old.insert("sequence".into(), json!((1_i64 << 51) + 40));
    let index = "PREFIX_variable_8.10.0_2023-11-14";
    let fields = json!({"agent": {"enabled": false}, "timestamp": {"type": "date"}, "value": {"properties": {"value": {"type": "keyword"}}}});
    indices.ask("PUT", index, json!({"mappings": {"properties": fields}}));
    indices.ask("PUT", &format!("{index}/_doc/1-1?routing=1"), json!(old));
    indices.ask(
        "PUT",
        &format!("{index}/_mapping"),
        json!({"dynamic": "strict"}),
    );

    let mut exporter = indices.open("index.createTemplate: false");
    for reduced in [1, 0] {
        export(
            &mut exporter,
            1,
            &[variable("b", "2"), variable("c", &"1".repeat(40_000))],
        )
        .unwrap();
        assert_eq!(exporter.take_skipped(), reduced);
    }
    assert_eq!(
        numbered(indices),
        [
            "1-1 40",
            "1-1-000000000000000a 41",
            "1-2-000000000000000a 42"
        ]
    );
    let values = Vec::from_iter(
        indices
            .hits("*")
            .iter()
            .map(|hit| hit["_source"]["value"]["value"].clone()),
    );
    assert_eq!(values, ["1", "2", "null"]);

    // An older template lacks fields of the value, too.
    let value = json!({"dynamic": "strict", "properties": {"type": {"type": "keyword"}}});
    indices.ask(
        "PUT",
        "PREFIX_job_8.10.0_2023-11-14",
        json!({"mappings": {"properties": {"value": value}}}),
    );
    let mut exporter = indices.open(&format!("{ALL}, index.createTemplate: false"));
    export(
        &mut exporter,
        3,
        &[record(JobIntent::Created, Job::default())],
    )
    .unwrap();
    assert_eq!(
        indices.hits("_job_*")[0]["_source"]["value"],
        json!({"type": ""})
    );
    assert_eq!(exporter.take_skipped(), 1);
}

fn blocked_index_loses_nothing(indices: &Indices) {
    // Without retention, the class for Elasticsearch works with this server too.
    let mut exporter = open_as(ELASTICSEARCH, &indices.url, &indices.arguments("")).unwrap();
    export(&mut exporter, 1, &variables(1)).unwrap();
    for (setting, value) in [("blocks.write", "true"), ("default_pipeline", "missing")] {
        indices.ask("PUT", "PREFIX_*/_settings", json!({setting: value}));
        assert_fails(
            export(&mut exporter, 2, &variables(2)),
            "write to the index",
        );
        indices.ask("PUT", "PREFIX_*/_settings", json!({setting: null}));
        assert_eq!(reopen(&mut exporter), Some(1));
    }
    export(&mut exporter, 2, &variables(2)).unwrap();
    assert_eq!(numbered(indices), ["1-1 1", "1-2 2", "1-3 3"]);
    assert_eq!(exporter.take_skipped(), 0);
}

fn awkward_values_are_stored(indices: &Indices) {
    let job = |json: &str| {
        record(
            JobIntent::Created,
            Job {
                variables: json.into(),
                custom_headers: json.into(),
                ..Job::default()
            },
        )
    };
    let large = json!("x".repeat(4 << 20)).to_string();
    let mut records = vec![
        variable("2024-01-01", "1"),
        variable("a\0b", r#""\u0000""#),
        variable(&"€".repeat(20_000), &large),
    ];
    for value in ["1", "\"a\"", r#"{"":{".":1,"a..b":[]}}"#, "[1,{}]", &large] {
        records.push(job(&format!(r#"{{"a":{value}}}"#)));
    }
    let mut exporter = indices.open("index.optimizeModeEnabled: false, index.job: true");
    export(&mut exporter, 1, &records).unwrap();
    assert_eq!(exporter.take_skipped(), 0);
    let stored = indices.hits("-variable");
    assert_eq!(stored[1]["_source"]["value"]["name"], "a\0b");
    assert!(stored[2]["_source"]["value"]["value"] == large);

    // The server's JSON parser refuses these under any mapping; Elasticsearch's takes one of them.
    let deep = format!(r#"{{"a":{}{}}}"#, "[".repeat(2000), "]".repeat(2000));
    let long_name = json!({"n".repeat(200_000): 1}).to_string();
    let long_number = format!(r#"{{"a":{}}}"#, "1".repeat(2000));
    export(
        &mut exporter,
        20,
        &[r#"{"a":1,"a":2}"#, &deep, &long_name, &long_number].map(job),
    )
    .unwrap();
    let reduced = if class() == ELASTICSEARCH { 3 } else { 4 };
    assert_eq!(
        (exporter.take_skipped(), indices.hits("-job").len()),
        (reduced, 9)
    );
}

fn templates_take_the_golden_records(indices: &Indices) {
    let name = |value_type: &str| value_type.to_lowercase().replace('_', "-");
    let switches = Vec::from_iter(
        ValueType::ALL
            .iter()
            .filter(|one| **one != ValueType::Job)
            .map(|one| format!("index.{}: true", name(one.name()))),
    );
    let mut exporter = indices.open(&format!("{ALL}, {}", switches.join(", ")));
    export(&mut exporter, 1, &all_samples()).unwrap();
    assert_eq!(exporter.take_skipped(), 0);
    let hits = indices.hits("*");
    let (mut bulk, mut count) = (String::new(), 0);
    for line in include_str!("../../../../../testdata/golden/records.jsonl").lines() {
        let value_type = serde_json::from_str::<Value>(line).unwrap()["valueType"].take();
        if skep_config::SearchFilter::IDENTITY
            .iter()
            .all(|one| value_type != one.name())
        {
            let hit = hits
                .iter()
                .find(|hit| hit["_source"]["valueType"] == value_type)
                .unwrap();
            bulk += &format!("{}\n{line}\n", json!({"index": {"_index": hit["_index"]}}));
            count += 1;
        }
    }
    assert_eq!(
        indices.ask("POST", "_bulk?filter_path=items.*.error", bulk),
        json!({})
    );
    assert_eq!(indices.hits("*").len(), hits.len() + count);
    let mapping = indices.ask("GET", "PREFIX-job/_mapping", "");
    let fields = &mapping.as_object().unwrap().values().next().unwrap()["mappings"]["properties"]["value"]
        ["properties"];
    assert_eq!(
        ["type", "processInstanceKey", "errorMessage"].map(|name| &fields[name]["type"]),
        ["keyword", "long", "text"]
    );
}
