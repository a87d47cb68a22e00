//! What deletions, bans, migrations and Zeebe's own defects leave in a state.

use skep_zeebe_import::testkit::{Element, NOW, Process, Zeebe};

use crate::harness::{ON_1, Skep, convert, process, start, task, with_task};
use crate::scopes::call_tree;

fn error(zeebe: &Zeebe) -> String {
    convert(zeebe).map(drop).unwrap_err().to_string()
}

fn orphaned_tables(zeebe: &Zeebe) -> Vec<&'static str> {
    let report = convert(zeebe).unwrap().report;
    assert_eq!(report.refusals, []);
    Vec::from_iter(report.orphans.iter().map(|it| it.table))
}

#[test]
fn version_that_is_wrongly_marked_as_deleted_is_imported() {
    let mut zeebe = Zeebe::new(5, 2);
    let deployed = zeebe.deploy("p", &process().end().xml());
    zeebe.set_process_state(deployed, "PENDING_DELETION");
    assert_eq!(Skep::import(&zeebe).create(2, "p", "{}"), deployed.key);
}

#[test]
fn deletion_that_waits_for_instances_stops_the_import() {
    let mut zeebe = Zeebe::new(8, 2);
    let deployed = zeebe.deploy("p", &process().end().xml());
    zeebe.set_process_state(deployed, "ACTIVE");
    Skep::import(&zeebe);
    let mut awaited = zeebe.clone();
    awaited.mark(159, deployed.key);
    zeebe.set_process_state(deployed, "DRAINING");
    for error in [error(&zeebe), error(&awaited)] {
        assert!(error.contains("cancel or migrate them"), "{error}");
    }
}

#[test]
fn distribution_without_its_command_is_an_orphan() {
    for (table, commands, name) in [
        (14, 15, "PENDING_DEPLOYMENT"),
        (52, 53, "PENDING_DISTRIBUTION"),
        (98, 53, "RETRIABLE_DISTRIBUTION"),
    ] {
        let mut zeebe = Zeebe::new(6, 2);
        let [lost, sent] = [(); 2].map(|()| zeebe.next_key(1));
        zeebe.mark(table, lost);
        assert_eq!(orphaned_tables(&zeebe), [name]);
        zeebe.mark(table, sent);
        zeebe.mark(commands, sent);
        assert!(error(&zeebe).contains("has not reached all partitions"));
    }
}

#[test]
fn ban_is_the_reason_whatever_else_is_wrong() {
    for is_root in [true, false] {
        let mut zeebe = Zeebe::new(5, 2);
        let (root, element, _) = call_tree(&mut zeebe);
        zeebe.set_state(root, "TERMINATING");
        zeebe.variable(root, "x", &f64::NAN.into());
        zeebe.timer(element, "overdue", -1_000, 1);
        zeebe.mark(39, if is_root { root.key } else { element.instance });
        // Zeebe deletes a definition in spite of its banned instances.
        zeebe.delete(element.process);
        let report = convert(&zeebe).unwrap().report;
        let [refusal] = &report.refusals[..] else {
            panic!("{:?}", report.refusals);
        };
        assert!(refusal.reason.contains("is banned"), "{refusal:?}");
        assert_eq!((&refusal.keys, report.orphans), (&vec![root.key], vec![]));
    }
}

#[test]
fn stale_entries_of_indexes_change_nothing() {
    let mut zeebe = Zeebe::new(5, 2);
    let root = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, root, "task");
    zeebe.back_off(job, 1_000);
    zeebe.remove(42, NOW + 1_000);
    let ended = zeebe.next_key(2);
    // Variable scopes, deadlines, message ids, event scopes, bans, back-offs, instances and jobs.
    for table in [9, 18, 23, 37, 39, 42, 55, 76] {
        zeebe.mark(table, ended);
    }
    let mut skep = Skep::import(&zeebe);
    skep.advance(1_000);
    assert_eq!(skep.work("task", "{}").0, job);
    skep.assert_ended();
}

#[test]
fn rows_that_an_ended_element_has_left_are_orphans() {
    let mut zeebe = Zeebe::new(5, 2);
    let root = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, root, "task");
    let ended = zeebe.completed(root, "task");
    zeebe.variables(ended, r#"{"a":1}"#);
    zeebe.timer(ended, "late", 0, 1);
    zeebe.subscribe(ended, "stop", ON_1, true);
    zeebe.trigger(ended, "stop", "{}");
    let expected = [
        "MESSAGE_SUBSCRIPTION_BY_KEY",
        "VARIABLES",
        "TIMERS",
        "EVENT_TRIGGER",
        "PROCESS_SUBSCRIPTION_BY_KEY",
    ];
    assert_eq!(orphaned_tables(&zeebe), expected);
    let mut skep = Skep::load(&zeebe, &convert(&zeebe).unwrap());
    skep.complete(job, "{}");
    skep.assert_ended();
}

/// Changes only the element instance, so that its job and incident keep their old names.
fn migrate(zeebe: &mut Zeebe, element: Element, target: Process, id: &str) {
    let path = |field| format!("elementRecord.processInstanceRecord.{field}");
    zeebe.set(7, element.key, &path("processDefinitionKey"), target.key);
    zeebe.set(7, element.key, &path("bpmnProcessId"), target.id);
    zeebe.set(7, element.key, &path("version"), target.version);
    zeebe.set(7, element.key, &path("elementId"), id);
}

fn target(zeebe: &mut Zeebe) -> Process {
    let model = skep_bpmn::builder::ProcessBuilder::new("q").start();
    zeebe.deploy("q", &model.service_task("moved", "new").end().xml())
}

#[test]
fn migrated_instance_continues_in_its_target() {
    let mut zeebe = Zeebe::new(5, 2);
    let root = start(&mut zeebe, &with_task().end());
    let (element, job) = task(&mut zeebe, root, "task");
    let target = target(&mut zeebe);
    migrate(&mut zeebe, root, target, "q");
    migrate(&mut zeebe, element, target, "moved");
    zeebe.delete(root.process);
    let mut skep = Skep::import(&zeebe);
    let (key, found) = skep.work("task", "{}");
    assert_eq!((key, found.process_definition_key), (job, target.key));
    assert_eq!(["moved", "q"].map(|it| skep.completed(it)), [1, 1]);
    skep.assert_ended();
}

#[test]
fn start_lock_that_a_migration_has_left_is_an_orphan() {
    let mut zeebe = Zeebe::new(5, 2);
    let source = zeebe.deploy("p", &with_task().end().xml());
    let root = zeebe.start_by_message(source, ON_1);
    let (element, _) = task(&mut zeebe, root, "task");
    let target = target(&mut zeebe);
    migrate(&mut zeebe, root, target, "q");
    migrate(&mut zeebe, element, target, "moved");
    let locks = "MESSAGE_PROCESSES_ACTIVE_BY_CORRELATION_KEY";
    assert_eq!(orphaned_tables(&zeebe), [locks]);
}
