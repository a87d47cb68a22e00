//! The commands that explain and end waits: workers, back-off, messages and timers.

use std::time::Instant;

use serde_json::{Value, json};

use super::Site;
use crate::common::{PAUSE, TIMEOUT, repository};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// A site with instances that wait for a timer of a week.
fn paused(count: usize) -> (Site, Vec<String>) {
    let site = Site::new();
    let model = repository().join("crates/node/skep/tests/brokers/rest_commands/pause.bpmn");
    site.skep(&["deploy", model.to_str().unwrap()]);
    let instances = (0..count).map(|_| site.start("pause", json!({}))).collect();
    (site, instances)
}

#[test]
fn a_job_type_is_marked_until_a_worker_polls() {
    let site = Site::new();
    let name = "bake it's";
    let instance = site.start("work", json!({"kind": name}));
    site.has(&["workers"], &[name, "NO WORKER"]);
    site.prints(
        &["instances", "show", &instance],
        r"no worker polls for this job type: skep workers 'bake it'\''s'",
    );
    assert_eq!(site.json(&["workers", "bake*"])[0]["waiting"], 1);
    assert_eq!(site.json(&words("workers --tenant <default>")).len(), 1);
    let (_, refusal) = site.place.fails(&words("workers --tenant other"));
    assert!(refusal.contains("'other' does not exist"), "{refusal}");

    let poll = json!({"type": name, "worker": "oven", "timeout": 60_000, "maxJobsToActivate": 1});
    site.post("/jobs/activation", &poll);
    let text = site.skep(&["workers", name]);
    assert!(
        text.contains("\noven ") && !text.contains("NO WORKER"),
        "{text}"
    );
}

#[test]
fn a_back_off_delays_retries_until_it_is_removed() {
    let site = Site::new();
    site.refuses(
        &words("backoff set a/b --delay 1h --multiplier 0"),
        6,
        "multiplier",
    );
    site.prints(
        &words("backoff set a/b --delay 1h --max-delay 3h"),
        "1h, times 2 for each further failure, up to 3h",
    );
    let fail_one = || {
        site.start("work", json!({"kind": "a/b"}));
        let poll = json!({"type": "a/b", "timeout": 60_000, "maxJobsToActivate": 1});
        let jobs = site.post("/jobs/activation", &poll);
        let path = format!(
            "/jobs/{}/failure",
            jobs["jobs"][0]["jobKey"].as_str().unwrap()
        );
        site.post(&path, &json!({"retries": 1}));
    };
    fail_one();
    assert_eq!(site.json(&words("backoff list"))[0]["backingOff"], 1);
    site.place.fails(&words("backoff unset a/b --tenant other"));
    site.prints(&words("backoff unset a/b"), "Removed");
    site.prints(&words("backoff list"), "No job type");
    fail_one();
    assert_eq!(site.json(&["workers"])[0]["waiting"], 1);
    site.prints(&words("backoff skip a/b"), "of 1 job");
    assert_eq!(site.json(&["workers"])[0]["waiting"], 2);
}

#[test]
fn a_message_names_its_receiver_or_its_near_matches() {
    let site = Site::new();
    let instance = site.start("payment", json!({"order": "A-1"}));
    let deadline = Instant::now() + TIMEOUT;
    while !site
        .skep(&["instances", "show", &instance])
        .contains("skep messages paid")
    {
        assert!(Instant::now() < deadline, "no subscription was opened");
        std::thread::sleep(PAUSE);
    }
    site.has(
        &words("publish payd --correlation-key A-1 --ttl 1h"),
        &["buffered until", "near match", &instance],
    );
    site.has(
        &words("publish paid --correlation-key a-1 --ttl 0s"),
        &["expired", "A-1", &instance],
    );
    let buffered = site.json(&words("messages pa* --state buffered --since 1h"));
    assert_eq!(buffered.len(), 1);
    let one = format!(
        "messages --json --key {}",
        buffered[0]["messageKey"].as_str().unwrap()
    );
    let message: Value = serde_json::from_str(&site.skep(&words(&one))).unwrap();
    assert_eq!(message["nearMatches"][0]["differences"], json!(["name"]));
    site.place.fails(&words(&format!("{one} --tenant other")));

    let output = site.place.run(&words("publish paid --correlation-key A-1"));
    let [out, err] = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(
        out.starts_with("Published message paid") && out.lines().count() == 1,
        "{out}"
    );
    assert!(
        err.contains("receiver: ") && err.contains(&instance),
        "{err}"
    );
    assert_eq!(site.json(&words("messages --correlation-key A-1")).len(), 2);
}

#[test]
fn one_timer_is_rescheduled_and_fired() {
    let (site, instances) = paused(1);
    let list = format!("timers list --instance {}", instances[0]);
    site.prints(&["instances", "show", &instances[0]], &list);
    let timer = site.json(&words(&list)).remove(0);
    let key = timer["timerKey"].as_str().unwrap();
    let (_, refusal) = (site.place).fails(&["timers", "reschedule", key, "--to", "2020-01-10"]);
    assert!(refusal.contains("has passed"), "{refusal}");
    site.skep(&["timers", "reschedule", key, "--to", "2099-01-10T12:00Z"]);
    site.skep(&["timers", "reschedule", key, "--by", "-2d"]);
    site.prints(&["timers", "fire", key, "--dry-run"], "Would fire");
    site.place.fails(&["timers", "fire", key, "--tenant=other"]);
    site.refuses(
        &["timers", "fire", key, "--process=other"],
        2,
        "cannot be used with",
    );
    site.prints(&words(&list), "2099-01-08T12:00");
    site.prints(&["timers", "fire", key], "Fired timer");
    site.prints(&["instances", "show", &instances[0]], "COMPLETED");
}

#[test]
fn a_batch_of_timers_needs_consent_and_reports_refusals() {
    let (site, instances) = paused(3);
    let due_soon = || site.json(&words("timers list --due-before 2d")).len();
    site.refuses(&words("timers fire --yes"), 2, "--process");
    site.refuses(&words("timers fire --process pause"), 2, "Fire 3 timers?");
    site.place
        .fails(&words("timers fire --process pause --tenant other --yes"));
    site.prints(
        &words("timers reschedule --element week --to 1d --dry-run"),
        "Would reschedule 3 timers",
    );
    assert_eq!(due_soon(), 0);
    site.prints(
        &words("timers reschedule --element week --to 1d --yes"),
        "Rescheduled 3 timers",
    );
    assert_eq!(due_soon(), 3);

    site.skep(&["instances", "suspend", &instances[0]]);
    site.refuses(
        &words("timers fire --process pause --dry-run"),
        6,
        "suspended",
    );
    site.refuses(
        &words("timers fire --process pause --yes"),
        6,
        "Fired 2 timers",
    );
    assert_eq!(due_soon(), 1);
}
