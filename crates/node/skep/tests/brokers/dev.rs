//! The defaults of `skep dev` stay out of the user's way.

use std::time::Instant;

use crate::common::orders::{create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT};

fn project(partitions: u32) -> Place {
    let mut place = Place::without_store(partitions);
    place.unset("ZEEBE_BROKER_DATA_DIRECTORY");
    place.use_backup_defaults();
    place
}

fn start(place: &Place) -> Running {
    Running::spawn(place.command(SKEP).arg("dev"))
}

fn back_up(place: &Place, id: u64) {
    let (status, body) = place.ask("POST", &format!("/actuator/backups/{id}"), "");
    assert_eq!(status, 200, "{body}");
    place.skep(&["backup", "wait", &id.to_string()]);
}

fn lose_data_and_restore(place: &Place, point: &str) {
    std::fs::remove_dir_all(place.directory.path().join("skep-data/data")).unwrap();
    place.skep(&["restore", point]);
}

/// Waits until the health report contains a text.
pub fn await_health(place: &Place, text: &str) {
    let end = Instant::now() + TIMEOUT;
    while let (_, health) = place.get("/actuator/health")
        && !health.contains(text)
    {
        assert!(Instant::now() < end, "{health}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn backup_ids_from_1_on_belong_to_the_user() {
    let place = project(3);
    let broker = start(&place);
    place.insist(&["backup", "wait", "0-base1"]);
    assert!(
        place
            .get("/actuator/backups/1")
            .1
            .contains("DOES_NOT_EXIST")
    );
    deploy(&place);
    let mut created = create(&place, 3);
    assert_eq!(broker.stop(), Some(0));
    lose_data_and_restore(&place, "--to=now");
    for id in 1..=2 {
        let broker = start(&place);
        created = created.and(create(&place, 3));
        back_up(&place, id);
        broker.kill();
        lose_data_and_restore(&place, &format!("--backupId={id}"));
    }
    let _broker = start(&place);
    assert_eq!(each_once(&created, &place), 9);
}

#[test]
fn controlled_clock_allows_a_purge() {
    let mut place = project(1);
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let _broker = start(&place);
    let (status, body) = place.ask("POST", "/actuator/cluster/purge", "");
    assert_eq!(status, 202, "{body}");
}

#[test]
fn files_of_the_users_application_are_skipped() {
    for (name, text) in [
        (
            "application.yaml",
            "spring.security.user.name: me\ncamunda.client.mode: self-managed\n",
        ),
        (
            "application.properties",
            "spring.config.import=vault://\nserver.ssl.enabled=true\n",
        ),
        ("application.yml", "info:\n  version: @project.version@\n"),
        (
            "application.yml",
            "camunda:\n  client:\n    mode: saas\nversion: @version@\n",
        ),
    ] {
        let place = project(1);
        std::fs::write(place.directory.path().join(name), text).unwrap();
        let mut broker = start(&place);
        assert!(broker.line("is not read").contains(name));
        back_up(&place, 1);
        broker.kill();
        lose_data_and_restore(&place, "--backupId=1");
        // A production broker ignores no protective setting.
        assert_eq!(place.fails(&["broker"]).0, 2);
    }
}

#[test]
fn files_that_lead_to_settings_of_a_broker_are_read() {
    let setting = "zeebe.broker.data.directory: elsewhere\n";
    for main in [setting, "spring.profiles.active: local\n"] {
        let place = project(1);
        let root = place.directory.path();
        std::fs::write(root.join("application.yaml"), main).unwrap();
        std::fs::write(root.join("application-local.yaml"), setting).unwrap();
        let _broker = start(&place);
        assert!(root.join("elsewhere/partitions").is_dir(), "{main}");
    }
}

#[test]
fn work_after_a_suspension_of_the_machine_has_the_present_time() {
    let mut place = project(1);
    place.serve_rest();
    let suspended = crate::overload::fault_file(&mut place, "suspended");
    let _broker = start(&place);
    deploy(&place);
    std::fs::write(suspended, "").unwrap();
    place.insist(&["start", "order"]);
    let started = crate::sinks::eventually(|| {
        let found = place.run(&["instances", "--json"]).stdout;
        let found: serde_json::Value = serde_json::from_slice(&found).unwrap_or_default();
        let date = found[0]["startDate"].as_str().unwrap_or_default();
        date.parse::<jiff::Timestamp>().map_err(|it| it.to_string())
    });
    let ahead = started.duration_since(jiff::Timestamp::now());
    assert!(ahead.as_hours() >= 23, "{ahead:?}");
}
