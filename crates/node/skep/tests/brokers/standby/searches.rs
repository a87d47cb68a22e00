//! The search index of a standby.

use std::time::Instant;

use serde_json::Value;

use super::{
    await_active, await_caught_up, await_standby, launch, primary, standby_of, start_standby,
    switch_to,
};
use crate::common::orders::{deploy, fill};
use crate::common::restorable::{Aside, backup_files, files_below};
use crate::common::{PAUSE, Place, TIMEOUT, request};
use crate::restore_preview::await_archive;

fn search(place: &Place, entity: &str, query: &str) -> Value {
    let port = place.variable("SERVER_PORT").parse().unwrap();
    serde_json::from_str(&request(port, "POST", &format!("/v2/{entity}/search"), query).1).unwrap()
}

#[track_caller]
fn await_instances(place: &Place, state: &str, count: u64) {
    let (query, end) = (
        format!(r#"{{"filter": {{"state": "{state}"}}}}"#),
        Instant::now() + TIMEOUT,
    );
    loop {
        let found = search(place, "process-instances", &query);
        if found["page"]["totalItems"] == count {
            return;
        }
        assert!(Instant::now() < end, "{found}");
        std::thread::sleep(PAUSE);
    }
}

/// Only the index knows of these two instances afterwards.
fn end_two(place: &Place) {
    for key in fill(place, 2, 10).keys {
        place.insist(&["instances", "cancel", &key.to_string()]);
    }
}

#[test]
fn history_survives_restarts_and_role_changes() {
    let mut a = primary(1, 2);
    let mut b = standby_of(&a, 1, 2);
    let volume = tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .unwrap();
    b.set(
        "ZEEBE_BROKER_INDEX_DIRECTORY",
        volume.path().to_str().unwrap(),
    );
    for site in [&mut a, &mut b] {
        site.places[0].serve_rest();
    }
    let (first, second) = (&a.places[0], &b.places[0]);
    let mut old = a.start();
    deploy(first);
    end_two(first);
    first.insist(&["backup", "take", "--wait"]);
    let mut new = start_standby(&b);
    for (signal, count) in [("TERM", 4), ("KILL", 6)] {
        end_two(first);
        await_instances(second, "TERMINATED", count);
        new.remove(0).signal(signal);
        new = start_standby(&b);
        await_instances(second, "TERMINATED", count);
    }
    for (active, other, count) in [(&b, &a, 8), (&a, &b, 10)] {
        switch_to(active);
        end_two(&active.places[0]);
        await_caught_up(other);
        await_instances(first, "TERMINATED", count);
        await_instances(second, "TERMINATED", count);
    }
    old.remove(0).kill();
    second.skep(&["standby", "promote", "--yes", "--force"]);
    await_active(&b);
    end_two(second);
    await_instances(second, "TERMINATED", 12);
}

#[test]
fn index_begins_from_the_state_if_the_backup_has_none() {
    let mut a = primary(1, 1);
    a.set("ZEEBE_BROKER_INDEX_BACKUP", "false");
    let mut b = standby_of(&a, 1, 1);
    b.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "text");
    a.places[0].serve_rest();
    b.places[0].serve_rest();
    let (first, second) = (&a.places[0], &b.places[0]);
    let _old = a.start();
    deploy(first);
    fill(first, 1, 10);
    first.insist(&["backup", "take", "--wait"]);
    let _new = start_standby(&b);
    end_two(first);
    await_instances(second, "ACTIVE", 1);
    await_instances(second, "TERMINATED", 2);
    await_caught_up(&b);
    for command in ["status", "switchover --dry-run", "promote --dry-run"] {
        let said = second.skep(&Vec::from_iter(
            ["standby"].into_iter().chain(command.split(' ')),
        ));
        assert!(
            said.contains("partition 1 was rebuilt"),
            "{command}: {said}"
        );
    }
    let variables = search(second, "variables", r#"{"filter": {"name": "text"}}"#);
    let is_hidden = |one: &&Value| one["value"].as_str().unwrap().contains("***");
    assert_eq!(
        variables["items"]
            .as_array()
            .unwrap()
            .iter()
            .filter(is_hidden)
            .count(),
        3,
        "{variables}"
    );
}

/// Waits until the standby has a state, and reports this problem.
#[track_caller]
fn await_problem(place: &Place, text: &str) {
    await_standby(place, |status| {
        status["following"]["dataUntilMs"].is_number()
            && status["problems"].to_string().contains(text)
    });
}

#[test]
fn damaged_index_is_repaired_or_given_up_only_on_request() {
    let mut a = primary(1, 1);
    let (mut b, mut c) = (standby_of(&a, 1, 1), standby_of(&a, 1, 1));
    a.places[0].serve_rest();
    b.places[0].serve_rest();
    let first = &a.places[0];
    let mut old = a.start();
    deploy(first);
    end_two(first);
    await_archive(first);
    let early_segments = backup_files(first, "journal");
    first.insist(&["backup", "take", "--wait"]);
    assert_eq!(old.remove(0).stop(), Some(0));
    let early_segments = Aside::take(early_segments);
    let mut chunks = files_below(&first.directory.path().join("backups/chunks"));
    chunks.retain(|path| path.extension().is_some());
    for path in &chunks {
        std::fs::write(path, "?").unwrap();
    }

    let promote = ["standby", "promote", "--force"];
    let refusing = launch(&c.places[0]);
    await_problem(&c.places[0], "--repair");
    for option in [&[][..], &["--without-store"]] {
        let (_, told) = c.places[0].fails(&[&promote[..], &["--yes"], option].concat());
        assert!(told.contains("discardMissingHistory"), "{told}");
    }
    refusing.kill();
    c.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let consenting = launch(&c.places[0]);
    await_problem(&c.places[0], "partition 1 was rebuilt");
    let told = c.places[0].skep(&[&promote[..], &["--dry-run"]].concat());
    assert!(told.contains("partition 1 was rebuilt"), "{told}");
    consenting.kill();

    let second = &b.places[0];
    let _new = launch(second);
    await_problem(second, "--repair");
    // The log archive can replace the index.
    early_segments.put_back();
    await_instances(second, "TERMINATED", 2);
    second.skep(&[&promote[..], &["--yes"]].concat());
    await_active(&b);
    end_two(second);
    await_instances(second, "TERMINATED", 4);
}
