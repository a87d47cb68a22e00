//! Commands and batch operations change only what was selected, also beside the previous release.

use serde_json::{Value, json};

use super::Site;
use crate::common::cluster::{await_ready, await_status};
use crate::common::{Place, Running, repository, request};

impl Site {
    /// Deploys the models once the only partition has a leader.
    fn of(place: Place, port: u16, broker: Running) -> Site {
        await_ready(&place);
        await_status(&place, |seen| seen.count("LEADER, HEALTHY") == 1);
        for model in [
            "tests/clients/models/work.bpmn",
            "crates/node/skep/tests/brokers/rest_commands/loan.bpmn",
        ] {
            place.insist(&["deploy", repository().join(model).to_str().unwrap()]);
        }
        Site {
            place,
            port,
            _broker: broker,
        }
    }

    /// The dry run and the batch operation both answer with this status.
    #[track_caller]
    fn answers(&self, operation: &str, body: &Value, expected: u16) {
        for query in ["?dryRun=true", ""] {
            let path = format!("/v2/process-instances/{operation}{query}");
            let (status, answer) = request(self.port, "POST", &path, &body.to_string());
            assert_eq!(status, expected, "{path} {body}: {answer}");
        }
    }
}

fn variable(name: &str, value: Value) -> Value {
    json!({"filter": {"variables": [{"name": name, "value": value}]}})
}

fn previous() -> String {
    std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap()
}

#[test]
fn cancel_selects_no_more_than_the_list() {
    let site = Site::new();
    let key = site.start("work", json!({"kind": "k", "note": "a\nb"}));
    for word in ["A-1", "incidnet", "busines:A-1", "x*"] {
        site.refuses(&["instances", "cancel", "work", word, "--yes"], 2, word);
    }
    for word in ["KIND!=*", "note=*n*", "1234567890"] {
        site.prints(&["instances", &key, word], "no such instances");
        site.prints(
            &["instances", "cancel", &key, word, "--yes"],
            "No running instance",
        );
    }
    site.prints(
        &["instances", "cancel", "work", "payment", "kind=k"],
        "Cancelled instance",
    );
}

#[test]
fn nothing_is_changed_by_the_value_of_a_hidden_variable() {
    let site = Site::new();
    site.start("work", json!({"kind": "***", "iban": "keep"}));
    for word in ["iban!=keep", "iban=keep", "IBAN.bank!=*"] {
        site.prints(&["instances", word], "no such instances");
        site.refuses(
            &["instances", "cancel", word, "--yes"],
            6,
            "hidden variable 'iban'",
        );
    }
    let negated = variable("iban", json!({"$neq": "\"keep\""}));
    site.answers("cancellation", &negated, 400);
    site.answers(
        "suspension",
        &json!({"filter": {"$or": [negated["filter"]]}}),
        400,
    );
    site.prints(
        &["instances", "cancel", "iban=*", "kind!=k"],
        "Cancelled instance",
    );
}

fn retries_by_message(site: &Site) {
    site.stuck(
        "oven",
        &[
            "order 17 is cold",
            "order 18 is cold",
            "HTTP 503",
            "no a@b.de",
            "no c@b.de",
        ],
    );
    assert!(site.json(&["incidents", "--cause", "order 99"]).is_empty());
    let found = site.json(&["incidents", "--cause", "order 17"]);
    assert_eq!(found[0]["count"], 1);
    assert_eq!(found[0]["message"], "order 17 is cold");
    for text in ["Order 17", "503", "a@b.de", "order # is"] {
        let retry = [
            "incidents",
            "retry",
            "--cause",
            text,
            "--yes",
            "--wait",
            "0s",
        ];
        site.prints(&retry, "\n1 waits for a worker");
    }
    site.prints(&["incidents"], "no c@b.de");
}

#[test]
fn a_cause_text_selects_by_the_real_message() {
    retries_by_message(&Site::new());
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn released_usage_works_against_the_previous_release() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let broker = Running::spawn(place.command(&previous()).arg("broker"));
    let site = Site::of(place, port, broker);
    retries_by_message(&site);
    let key = site.start("work", json!({"kind": "k", "n": 5, "a.b": [1, 2]}));
    let words = [
        "wo*",
        "loan",
        "n=5",
        "kind=k*",
        "a.b=[1, 2]",
        "--state",
        "active",
    ];
    site.prints(&["instances", "list", "unknown"], "no such instances");
    site.prints(&["incidents", "--instance", &key], "no incidents");
    for [noun, verb] in [["instances", "show"], ["variables", "list"]] {
        site.prints(&[noun, verb, &key], &key);
    }
    for verb in ["list", "cancel"] {
        site.prints(&[&["instances", verb], &words[..]].concat(), &key);
    }
}

#[test]
fn several_states_select_the_union_of_each() {
    let site = Site::new();
    site.stuck("oven", &["no gas"]);
    let ended = site.start("work", json!({"kind": "k", "id": "LN-10"}));
    site.skep(&["instances", "cancel", &ended]);
    site.start("work", json!({"kind": "k", "name": "Eva Novak"}));
    for (words, count) in [
        (&["at:old-work", "incident", "canceled"][..], 2),
        (&["old-work", "active", "canceled"], 3),
        (&["waiting:old-work"], 1),
        (&["novak"], 1),
        (&["LN-1"], 0),
    ] {
        assert_eq!(
            site.json(&[&["instances"], words].concat()).len(),
            count,
            "{words:?}"
        );
    }
}

#[test]
fn a_long_list_of_keys_is_recorded_as_its_length() {
    let site = Site::new();
    let keys = Value::from_iter((0..1_000).map(|n| ((1_u64 << 51) + n).to_string()));
    let filter = |keys| json!({"state": "ACTIVE", "processInstanceKey": keys});
    site.post(
        "/process-instances/cancellation",
        &json!({"filter": filter(json!({"$in": keys}))}),
    );
    let found = site.post("/batch-operations/search", &json!({}));
    assert_eq!(
        found["items"][0]["filter"],
        filter(json!({"$count": 1_000}))
    );
}

#[test]
fn messages_that_differ_in_one_word_are_one_cause() {
    let site = Site::new();
    let files = ["ann", "eva", "jo b"].map(|name| format!("Cannot read file '{name}.pdf'"));
    site.stuck("scan", &[&files[0], &files[1], &files[2], "Out of paper"]);
    let (path, shared) = ("/incidents/statistics/by-cause", "Cannot read file '#.pdf'");
    assert_eq!(site.post(path, &json!({}))["page"]["totalItems"], 4);
    let merged = &site.post(&format!("{path}?mergeSimilar=true"), &json!({}))["items"][0];
    assert_eq!(merged["message"], shared);
    for count in ["incidentCount", "processInstanceCount", "variantCount"] {
        assert_eq!(merged[count], 3, "{count}");
    }
    let selection = json!({"filter": {"incidentCause": merged["cause"]}});
    assert_eq!(
        site.post("/process-instances/search", &selection)["page"]["totalItems"],
        3
    );
    assert_eq!(
        site.json(&["incidents", "--cause", "eva.pdf"])[0]["message"],
        files[1]
    );

    let cause = &site.json(&["incidents", "--cause", shared])[0];
    let member = cause["causes"][0].as_str().unwrap();
    assert_eq!(site.json(&["incidents", "--cause", member])[0]["count"], 1);
    let number = cause["cause"].as_str().unwrap();
    site.prints(
        &[
            "incidents",
            "retry",
            "--cause",
            number,
            "--yes",
            "--wait=0s",
        ],
        "\n3 wait for a worker",
    );
    assert_eq!(site.json(&["incidents"]).len(), 1);
}

#[test]
fn a_failed_retry_keeps_when_a_cause_was_first_seen() {
    let site = Site::new();
    let instance = site.stuck("oven", &["no gas"]).remove(0);
    let before = site.json(&["incidents"]).remove(0);
    site.skep(&["incidents", "retry", "--process=work", "--yes", "--wait=0s"]);
    let asked = json!({"type": "oven", "timeout": 60_000, "maxJobsToActivate": 1});
    let jobs = site.post("/jobs/activation", &asked);
    let path = format!(
        "/jobs/{}/failure",
        jobs["jobs"][0]["jobKey"].as_str().unwrap()
    );
    site.post(&path, &json!({"retries": 0, "errorMessage": "no gas"}));
    let after = site.json(&["incidents"]).remove(0);
    assert_eq!(after["since"], before["since"]);
    assert_ne!(after["lastSeen"], before["lastSeen"]);

    // A later occurrence of a cause that was gone starts anew.
    site.skep(&["instances", "cancel", &instance]);
    site.stuck("oven", &["no gas"]);
    let again = site.json(&["incidents"]).remove(0);
    assert_eq!(again["since"], again["lastSeen"]);
}
