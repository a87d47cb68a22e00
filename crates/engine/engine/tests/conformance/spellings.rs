//! Values and dates mean the same however they are written.

use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_bpmn::timer::Date;
use skep_protocol::{TimerIntent, UserTaskIntent, VariableIntent, values};

use crate::harness::Harness;
use crate::helpers::{created, values_of};

#[test]
fn another_spelling_of_a_value_is_no_change() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .boundary("changed", "task", &conditional("=order.price > 1", ""))
        .non_interrupting()
        .end();
    let (mut harness, instance) = created(
        &process,
        r#"{"order":{"name":"M\u00fcller","price":19.90}}"#,
    );
    for (price, changes) in [("1.99e1", 0), ("19.91", 1)] {
        let order = format!(r#"{{"price":{price},"name":"Müller"}}"#);
        harness
            .set_variables(instance, &format!(r#"{{"order":{order}}}"#), false)
            .unwrap();
        assert_eq!(harness.events(VariableIntent::Updated).len(), changes);
        assert_eq!(harness.count("changed COMPLETED"), 1 + changes);
        assert_eq!(harness.variables(instance), [format!("order={order}")]);
    }
}

#[test]
fn correlation_keys_do_not_depend_on_their_spelling() {
    let process = ProcessBuilder::new("p")
        .start()
        .message_catch("catch", "m", "=key")
        .end();
    for (json, key) in [
        (r#""R\u0026D""#, "R&D"),
        ("19.90", "19.9"),
        ("1.2e3", "1200"),
    ] {
        let (mut harness, _) = created(&process, &format!(r#"{{"key":{json}}}"#));
        harness.publish("m", key, "{}");
        assert!(harness.happened("p COMPLETED"), "{json}");
    }
}

#[test]
fn tasks_and_timers_read_the_same_dates() {
    for (text, utc) in [
        ("2027-01-05T10:00:00Z[Europe/London]", "2027-01-05T10:00Z"),
        ("2027-01-05T11:00:00+0100", "2027-01-05T10:00Z"),
        ("2027-01-05T11:00:00", "2027-01-05T10:00Z"),
        (
            "2027-10-31T02:30:00+01:00[Europe/Berlin]",
            "2027-10-31T01:30Z",
        ),
        ("9999-12-31T23:59:59Z", "9999-12-31T23:59:59Z"),
    ] {
        let process = ProcessBuilder::new("p")
            .start()
            .element("userTask", "task", "")
            .extension(r#"<zeebe:userTask/><zeebe:taskSchedule dueDate="=date and time(x)"/>"#)
            .timer_boundary("late", "task", "timeDate", "=date and time(x)")
            .end();
        let mut harness = Harness::in_zone("Europe/Berlin");
        harness.deploy(&process.xml());
        harness.create("p", &format!(r#"{{"x":"{text}"}}"#));
        let expected = Date::parse(utc).unwrap();
        let tasks: Vec<values::UserTask> = values_of(&harness, UserTaskIntent::Created);
        assert_eq!(Date::parse(&tasks[0].due_date), Ok(expected), "{text}");
        let timers: Vec<values::Timer> = values_of(&harness, TimerIntent::Created);
        assert_eq!(timers[0].due_date, expected.due_ms(), "{text}");
    }
}
