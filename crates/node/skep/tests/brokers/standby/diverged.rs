//! The work of a side timeline is listed, and can be restored.

use std::collections::BTreeSet;
use std::path::Path;

use skep_admin::diverged::{Divergence, Instance};

use super::{
    await_active, await_caught_up, await_standby, launch, primary, standby_of, start_standby,
};
use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy, fill, incompressible, pay, unpaid};
use crate::common::restorable::{Aside, backup_files, files_below};
use crate::common::{Place, repository};

fn try_page(place: &Place, query: &str) -> Result<Divergence, (u16, String)> {
    loop {
        let page: Divergence = match place.get(&format!("/actuator/standby/diverged{query}")) {
            (200, body) => serde_json::from_str(&body).unwrap(),
            refusal => return Err(refusal),
        };
        if !page.is_reading {
            return Ok(page);
        }
    }
}

fn page(place: &Place, query: &str) -> Divergence {
    try_page(place, query).unwrap()
}

/// Whichever segment of this log is lost, a list that lacks something says so.
fn assert_losses_are_reported(place: &Place, log: &Path, all: &Divergence) {
    let mut reported = 0;
    for segment in files_below(log) {
        let aside = Aside::take([segment]);
        match try_page(place, "") {
            Ok(page) if page.is_complete => assert_eq!(page.instances, all.instances),
            _ => reported += 1,
        }
        aside.put_back();
    }
    assert!(reported > 0);
}

fn keys(instances: &[Instance]) -> BTreeSet<i64> {
    instances
        .iter()
        .map(|one| one.process_instance_key.0)
        .collect()
}

#[test]
fn unarchived_work_is_listed_and_restored_after_a_failback() {
    let mut a = primary(1, 2);
    let mut b = standby_of(&a, 1, 2);
    a.places[0].serve_rest();
    b.places[0].serve_rest();
    let mut old = a.start();
    deploy(&a.places[0]);
    create(&a.places[0], 2);
    let _new = start_standby(&b);
    old.remove(0).stop();
    a.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", "5m");
    a.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "5m");
    old = a.start();
    let (first, second) = (&a.places[0], &b.places[0]);
    assert_eq!(page(first, "").timeline, None);
    let shared = pay(first, 1).pop_first().unwrap();
    // The restored instances need a version that the current timeline lacks.
    let changed = first.data().with_file_name("changed.bpmn");
    let model = std::fs::read_to_string(repository().join("examples/order.bpmn")).unwrap();
    std::fs::write(&changed, model + "<!-- changed -->").unwrap();
    first.skep(&["deploy", changed.to_str().unwrap()]);
    let created = fill(first, 3, 20).keys;
    first.skep(&["instances", "cancel", &created[2].to_string()]);
    first.skep(&["publish", "late", "--correlation-key", "1"]);
    old.remove(0).kill();
    let segment = backup_files(first, "journal/")
        .into_iter()
        .find(|path| path.extension() == Some("log".as_ref()))
        .unwrap();
    second.skep(&["standby", "promote", "--yes"]);
    await_active(&b);
    assert!(!page(second, "").is_complete);

    let _old = launch(first);
    await_caught_up(&a);
    let all = page(second, "");
    assert!(all.is_complete && all.notes.is_empty(), "{all:#?}");
    assert_eq!(
        keys(&all.instances),
        created.iter().copied().chain([shared]).collect()
    );
    let of = |key| {
        all.instances
            .iter()
            .find(|one| one.process_instance_key.0 == key)
            .unwrap()
    };
    assert_eq!(
        (of(shared).is_created, of(shared).events["JOB COMPLETED"]),
        (false, 1)
    );
    assert!(of(shared).current.as_ref().unwrap().is_running());
    assert!(of(created[0]).is_created && of(created[0]).current.is_none());
    assert_eq!(of(created[2]).state, "TERMINATED");
    let changes: Vec<_> = all
        .changes
        .iter()
        .map(|one| (&*one.event, &*one.name))
        .collect();
    assert_eq!(
        changes,
        [("PROCESS CREATED", "order"), ("MESSAGE PUBLISHED", "late")]
    );
    assert!(!format!("{all:?}").contains(&incompressible(0, 20)));
    assert_eq!(page(first, "").instances, all.instances);
    assert_losses_are_reported(second, segment.ancestors().nth(2).unwrap(), &all);
    restore_as_suggested(second, shared);
}

fn restore_as_suggested(second: &Place, shared: i64) {
    let text = second.skep(&["standby", "diverged"]);
    let command = text
        .lines()
        .find_map(|line| line.trim().strip_prefix("skep "))
        .unwrap();
    let command: Vec<_> = command.split(' ').chain(["--yes"]).collect();
    // Repeating it restores nothing twice.
    second.skep(&command);
    second.skep(&command);
    let text = second.skep(&["standby", "diverged"]);
    assert!(
        text.matches("restored as ").count() == 2 && !text.contains("To restore"),
        "{text}"
    );
    // An instance of both timelines can be replaced by its copy that is paid.
    let key = shared.to_string();
    let replace = ["restore", "instances", "--timeline", "1", &key, "--yes"];
    assert_eq!(second.fails(&replace).0, 6);
    second.skep(&["instances", "cancel", &key]);
    second.skep(&replace);
    assert_eq!(unpaid(second).len(), 1 + 2);
}

#[test]
fn side_timeline_is_listed_in_pages_across_its_backups() {
    let mut site = primary(1, 2);
    site.places[0].serve_rest();
    let place = &site.places[0];
    let mut running = site.start();
    deploy(place);
    create(place, 2);
    place.insist(&["backup", "take", "--wait"]);
    let branch = jiff::Timestamp::now().to_string();
    let before = create(place, 3);
    place.insist(&["backup", "take", "--wait"]);
    let lost = before.and(create(place, 2));
    running.remove(0).stop();
    place.lose_data();
    place.skep(&["restore", "--to", &branch]);
    let _running = site.start();
    place.insist(&["backup", "take", "--wait"]);

    let mut listed = page(place, "?timeline=1&limit=3");
    let rest = page(
        place,
        &format!("?timeline=1&after={}", listed.next.unwrap().0),
    );
    assert_eq!((rest.instances.len(), rest.next), (2, None));
    listed.instances.extend(rest.instances);
    assert_eq!(keys(&listed.instances), lost.keys.into_iter().collect());
    assert!(
        listed.instances.iter().all(|one| one.is_restorable),
        "{listed:#?}"
    );
    assert!(!listed.notes.concat().contains("gap"), "{listed:#?}");
    for query in ["timeline=2", "timeline=9", "limit=0", "limit=1001"] {
        let (status, body) = try_page(place, &format!("?{query}")).unwrap_err();
        assert_eq!(status, 400, "{body}");
    }
    let (code, text) = place.fails(&["backup", "find", "--timeline", "1", "--at", "7"]);
    assert!(code == 2 && text.contains("cannot be combined"), "{text}");
}

#[test]
fn work_archived_while_a_partition_was_down_is_restored_without_the_old_site() {
    let a = super::continuous(Cluster::new(2, 2, 1));
    let mut b = standby_of(&a, 1, 2);
    b.places[0].serve_rest();
    let mut old = a.start();
    deploy(&a.places[0]);
    create(&a.places[0], 2);
    let _new = start_standby(&b);
    old.remove(0).kill();
    let (lost, second) = (create(&a.places[1], 3), &b.places[0]);
    let stalled = "partition 1 has stalled";
    await_standby(second, |status| {
        status["problems"].to_string().contains(stalled)
    });
    old.remove(0).kill();
    let plan = second.skep(&["standby", "promote", "--dry-run"]);
    assert!(
        plan.contains(stalled) && plan.contains("has later work"),
        "{plan}"
    );
    second.skep(&["standby", "promote", "--yes"]);
    await_active(&b);
    let all = page(second, "");
    assert!(all.instances.iter().all(|one| one.last_ms <= all.to_ms));
    assert_eq!(keys(&all.instances), lost.keys.into_iter().collect());
    let command = all.restore_command().unwrap();
    second.skep(&Vec::from_iter(command.split(' ').skip(1).chain(["--yes"])));
    assert_eq!(unpaid(second).len(), 2 + 3);
}
