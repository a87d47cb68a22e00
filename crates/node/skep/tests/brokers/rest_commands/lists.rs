//! What all lists have in common: pages, verbs and times.

use serde_json::{Value, json};

use super::Site;
use crate::common::text_of;

impl Site {
    /// The number of rows that a command prints as JSON, and its standard error.
    fn rows(&self, line: &str) -> (usize, String) {
        let output = self
            .place
            .run(&Vec::from_iter(line.split(' ').chain(["--json"])));
        assert!(output.status.success(), "{line}: {}", text_of(&output));
        let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        (rows.len(), String::from_utf8(output.stderr).unwrap())
    }
}

#[test]
fn json_is_complete_or_says_that_it_is_not() {
    let site = Site::new();
    site.skep(&[
        "start",
        "work",
        "--count",
        "60",
        "--variables",
        r#"{"kind": "k"}"#,
    ]);
    for list in ["instances", "jobs"] {
        assert_eq!(site.rows(list), (60, String::new()));
        assert_eq!(
            site.rows(&format!("{list} --limit 60")),
            (60, String::new())
        );
        let (count, warning) = site.rows(&format!("{list} --limit 59"));
        assert!(
            count == 59 && warning.contains("59 of 60 rows"),
            "{warning}"
        );
        site.prints(&[list], "\n50 of 60; --limit shows more\n");
        assert_eq!(site.skep(&[list, "--limit", "all"]).lines().count(), 61);
    }
    for list in ["processes", "identity role"] {
        let (count, warning) = site.rows(&format!("{list} --limit 1"));
        assert!(count == 1 && warning.contains("incomplete"), "{warning}");
    }
}

#[test]
fn a_list_continues_after_its_first_page() {
    let site = Site::new();
    let mut variables = Value::from_iter((0..10_001).map(|number| (format!("v{number}"), 0)));
    variables["order"] = json!(1);
    let file = site.place.directory.path().join("many.json");
    std::fs::write(file, variables.to_string()).unwrap();
    let started = site.skep(&["start", "payment", "--variables", "@many.json"]);
    let list = format!("variables {}", started.split(' ').nth(2).unwrap());
    assert_eq!(site.rows(&list), (10_002, String::new()));
    let (count, warning) = site.rows(&format!("{list} --limit 10001"));
    assert!(
        count == 10_001 && warning.contains("incomplete"),
        "{warning}"
    );
}

#[test]
fn an_unknown_verb_is_an_error() {
    let site = Site::new();
    let key = site.start("payment", json!({"order": "honey"}));
    for noun in [
        "instances",
        "processes",
        "decisions",
        "forms",
        "jobs",
        "workers",
        "messages",
    ] {
        site.refuses(&[noun, "lsit"], 2, "'lsit' is not a verb");
        site.refuses(&[noun, "remove", "--json"], 2, "'remove' is not a verb");
        assert_eq!(site.rows(&format!("{noun} list lsit")).0, 0);
    }
    site.refuses(&["instances", "stop", &key], 2, "'stop' is not a verb");
    site.refuses(&["instances", &key, "cancel_all"], 2, "is not a verb");
    site.refuses(&["instances", &key, "cancel"], 2, "must directly follow");
    // A verb may occur in a variable, so the whole filter has to match.
    site.refuses(&["instances", "honey", "completed"], 2, "is not a verb");
    assert_eq!(site.rows("instances honey active").0, 1);
    // A name that the cluster knows is a filter, even if nothing matches now.
    for line in ["instances work", "messages paid"] {
        assert_eq!(site.rows(line).0, 0, "{line}");
    }
}

#[test]
fn a_time_of_day_is_not_an_age() {
    let mut site = Site::new();
    site.start("payment", json!({"order": 1}));
    // In this zone it is about noon, so the evening has not come yet.
    let hour = jiff::Timestamp::now().as_second() / 3_600 % 24;
    site.place.set("TZ", &format!("NOON{}", hour - 12));
    for (filter, count) in [("--since 00:00:00", 1), ("before:18:00:00", 1)] {
        assert_eq!(
            site.rows(&format!("instances {filter}")).0,
            count,
            "{filter}"
        );
    }
    let cancel = [
        "instances",
        "cancel",
        "payment",
        "--since",
        "18:00:00",
        "--yes",
    ];
    site.refuses(&cancel, 2, "yet to come today");
}
