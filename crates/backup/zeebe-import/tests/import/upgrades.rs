//! Rows that earlier versions of Zeebe have written, in the state of a later one.

use skep_zeebe_import::testkit::{Value, Zeebe, decode, encode};

use crate::harness::{ON_1, Skep, convert, process, start, task, with_task};
use crate::{definitions, events, scopes, tasks};

/// Removes a field from the records of a table, which a version before 8.1 has not written.
fn remove_field(zeebe: &mut Zeebe, table: u8, name: &str) {
    let rows = zeebe.states.iter_mut().flatten();
    for (_, row) in rows.filter(|(key, _)| key[7] == table) {
        let Some(Value::Map(mut fields)) = decode(row) else {
            panic!("table {table} has records");
        };
        fields.retain(|(field, _)| field.as_str() != Some(name));
        *row = encode(&Value::Map(fields));
    }
}

#[test]
fn every_scenario_continues_after_an_upgrade() {
    let all = [
        tasks::SCENARIOS,
        events::SCENARIOS,
        scopes::SCENARIOS,
        definitions::SCENARIOS,
    ];
    for scenario in all.into_iter().flatten() {
        // The listener index has another meaning in 8.5, and no upgrade converts it.
        let oldest = if scenario.name.contains("listener") {
            6
        } else {
            1
        };
        let first = oldest.max(*scenario.versions.start());
        for minor in [2, 3, 4, 8].into_iter().filter(|it| *it > first) {
            println!("{}: 8.{first} to 8.{minor}", scenario.name);
            let mut zeebe = Zeebe::new(first, 2);
            let drive = (scenario.build)(&mut zeebe);
            zeebe.upgrade(minor);
            let mut skep = Skep::import(&zeebe);
            drive(&mut skep);
            skep.assert_ended();
        }
    }
}

#[test]
fn late_patches_of_8_1_have_the_tables_of_8_2() {
    let mut zeebe = Zeebe::new(1, 2);
    let root = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, root, "task");
    zeebe.publish("message", ON_1, "", "{}");
    zeebe.mark(49, root.key);
    zeebe.correct_tables();
    let mut skep = Skep::import(&zeebe);
    skep.complete(job, "{}");
    skep.assert_ended();
}

#[test]
fn note_of_8_1_does_not_hide_a_lost_signal_subscription() {
    let mut zeebe = Zeebe::new(1, 1);
    zeebe.upgrade(2);
    let deployed = zeebe.deploy("p", &process().end().xml());
    zeebe.signal_start(deployed, "alarm");
    zeebe.states[0].retain(|key, _| key[7] != 50 || !key.ends_with(&deployed.key.to_be_bytes()));
    let orphans = convert(&zeebe).unwrap().report.orphans;
    let tables = Vec::from_iter(orphans.iter().map(|it| it.table));
    assert_eq!(tables, ["SIGNAL_SUBSCRIPTION_BY_KEY_AND_NAME"]);
}

#[test]
fn table_that_an_upgrade_should_have_emptied_is_refused() {
    for table in [3, 11, 28, 30, 32, 33, 43, 44, 111] {
        let mut zeebe = Zeebe::new(8, 1);
        zeebe.mark(table, 1 << 51);
        let error = convert(&zeebe).map(drop).unwrap_err().to_string();
        assert!(error.contains(&format!("in table {table},")), "{error}");
    }
}

#[test]
fn loop_that_began_before_8_1_gets_its_counts() {
    let mut zeebe = Zeebe::new(1, 2);
    let (root, body, job) = scopes::in_loop(&mut zeebe, true);
    // 8.1 has counted the activation of the second repetition, but nothing of the first.
    zeebe.set(7, body.key, "childActivatedCount", 1);
    zeebe.set(7, body.key, "childCompletedCount", 0);
    let counted_late = zeebe.clone();
    for name in ["Activated", "Completed", "Terminated"] {
        remove_field(&mut zeebe, 7, &format!("child{name}Count"));
    }
    for zeebe in [zeebe, counted_late] {
        let mut skep = Skep::import(&zeebe);
        skep.complete(job, r#"{"result":2}"#);
        skep.work("task", r#"{"result":3}"#);
        assert_eq!(skep.variable(root, "results"), "[1,2,3]");
        skep.assert_ended();
    }
}

#[test]
fn subscription_of_zeebe_1_0_gets_its_message() {
    let mut zeebe = Zeebe::new(1, 2);
    let model = with_task().end();
    let model = model.message_boundary("stop", "task", "stop", "=key");
    let root = start(&mut zeebe, &model.end());
    let (element, _) = task(&mut zeebe, root, "task");
    zeebe.subscribe(element, "stop", ON_1, true);
    remove_field(&mut zeebe, 27, "correlating");
    for table in [27, 32] {
        zeebe.set(table, element.key, "commandSentTime", 0);
    }
    zeebe.upgrade(8);
    let mut skep = Skep::import(&zeebe);
    skep.publish("stop", ON_1, "{}");
    assert_eq!(skep.completed("stop"), 1);
    skep.assert_ended();
}
