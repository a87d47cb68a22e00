//! Timers that operators find, fire and reschedule.

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::Key;
use skep_query::{instant, shown_instant};

use crate::harness::START;
use crate::helpers::{resume, suspend};
use crate::world::{World, assert_rows, key};

fn timers(world: &World) -> Vec<Value> {
    world.list("/timers/search", &json!({}))
}

fn due_after_start(world: &World) -> Vec<i64> {
    let due = |timer: &Value| instant(timer["dueDate"].as_str().unwrap()).unwrap() - START;
    timers(world).iter().map(due).collect()
}

/// An instance of the process, and the path of its timer.
fn started(process: &ProcessBuilder) -> (World, Key, String) {
    let world = World::new(&[process.xml()]);
    let instance = world.engine().create("p", "{}");
    let path = format!("/timers/{}", key(&timers(&world)[0]["timerKey"]));
    world.flush();
    (world, instance, path)
}

fn waiting() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .timer_catch("wait", "PT10S")
        .end()
}

#[test]
fn rescheduled_timer_keeps_its_key_and_fires_once() {
    let (world, instance, path) = started(&waiting());
    let date = json!({"dueDate": shown_instant(START + 60_000)}).to_string();
    let preview = world.call("PATCH", &format!("{path}?dryRun=true"), &date);
    assert_eq!(preview["waitsBegun"][0]["dueDate"], START + 60_000);
    assert_eq!(due_after_start(&world), [10_000]);
    world.call("PATCH", &path, &date);
    world.call("PATCH", &path, r#"{"shift": -30000}"#);
    let waits = world.list("/element-instances/wait-states/search", &json!({}));
    assert_rows(&waits, "details/dueDate", [json!([START + 30_000])]);
    world.engine().advance(29_999);
    assert_eq!(due_after_start(&world), [30_000]);
    world.engine().advance(1);
    assert_eq!(world.engine().count("p COMPLETED"), 1);
    world.engine().assert_clean();
    world.refuses(&format!("POST {path}/trigger"), "", 404, "may have fired");
    let of_process = json!({"processDefinitionId": "p"});
    assert_eq!(world.list("/audit-logs/search", &of_process).len(), 3);
    let filter = json!({"entityDescription": {"$like": "Timer 'wait' rescheduled*"}});
    let entries = world.list("/audit-logs/search", &filter);
    assert_rows(
        &entries,
        "operationType entityKey",
        vec![json!(["MODIFY", instance.0]); 2],
    );
}

#[test]
fn firing_a_cycle_uses_up_one_repetition() {
    let task = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work");
    let (world, _, path) = started(
        &task
            .timer_boundary("remind", "task", "timeCycle", "R3/PT10S")
            .non_interrupting()
            .end(),
    );
    world.post(&format!("{path}/trigger"), &json!({}));
    world.refuses(&format!("POST {path}/trigger"), "", 404, "may have fired");
    assert_eq!(world.engine().count("remind COMPLETED"), 1);
    assert_eq!(due_after_start(&world), [20_000]);
    assert_rows(
        &timers(&world),
        "elementId repetitions",
        [json!(["remind", 2])],
    );
}

#[test]
fn timer_that_became_due_in_a_suspension_can_be_postponed() {
    let (world, instance, path) = started(&waiting());
    suspend(&mut world.engine(), instance).unwrap();
    world.refuses(&format!("POST {path}/trigger"), "", 409, "Resume it first");
    world.engine().advance(20_000);
    world.call("PATCH", &path, r#"{"shift": 20000}"#);
    resume(&mut world.engine(), instance).unwrap();
    assert_eq!(due_after_start(&world), [30_000]);
    world.engine().advance(10_000);
    assert_eq!(world.engine().count("p COMPLETED"), 1);
    world.engine().assert_clean();
}

#[test]
fn invalid_changes_leave_the_timer_alone() {
    let (world, _, path) = started(&waiting());
    for (body, text) in [
        ("{}", "Exactly one"),
        (
            r#"{"shift": 1, "dueDate": "2030-01-01T00:00:00Z"}"#,
            "Exactly one",
        ),
        (r#"{"dueDate": "2030-01-01T00:00:00"}"#, "with an offset"),
        (r#"{"shift": 9223372036854775807}"#, "1970 to 9998"),
        (r#"{"shift": 1, "cascade": true}"#, "'cascade' is unknown"),
    ] {
        world.refuses(&format!("PATCH {path}"), body, 400, text);
    }
    world.refuses(
        &format!("POST {path}/trigger"),
        r#"{"shift": 1}"#,
        400,
        "unknown",
    );
    world.refuses(
        "POST /timers/batch-trigger",
        r#"{"filter": {}}"#,
        400,
        "criterion",
    );
    assert_eq!(due_after_start(&world), [10_000]);
}

#[test]
fn batch_changes_the_timers_that_the_search_finds() {
    let (world, ..) = started(&waiting());
    let nightly = ProcessBuilder::new("q")
        .timer_start("tick", "timeCycle", "R/PT5S")
        .end();
    world.engine().deploy(&nightly.xml());
    world.engine().advance(1_000);
    world.engine().create("p", "{}");
    let filter = json!({"dueDate": {"$lte": shown_instant(START + 10_000)}});
    let request = json!({"filter": filter, "changeset": {"shift": -500}});
    let preview = world.post("/timers/batch-update?dryRun=true", &request);
    assert_rows(&[preview], "itemsTotalCount acceptedCount", [json!([2, 2])]);
    assert_eq!(due_after_start(&world), [10_000, 5_000, 11_000]);
    let (operation, items) = world.batch("/timers/batch-update", &request);
    assert_rows(&items, "state", vec![json!(["COMPLETED"]); 2]);
    assert_eq!(due_after_start(&world), [9_500, 4_500, 11_000]);
    let entries = world.list(
        "/audit-logs/search",
        &json!({"batchOperationKey": operation["batchOperationKey"]}),
    );
    assert_rows(
        &entries,
        "entityType",
        ["BATCH", "PROCESS_INSTANCE", "RESOURCE"].map(|it| json!([it])),
    );
    world.batch("/timers/batch-trigger", &json!({"filter": filter}));
    assert_eq!(
        ["p COMPLETED", "q COMPLETED"].map(|it| world.engine().count(it)),
        [1, 1]
    );
    assert_eq!(due_after_start(&world), [11_000, 10_000]);
}

#[test]
fn occurrence_that_was_brought_forward_is_not_repeated() {
    let daily = ProcessBuilder::new("q").timer_start("tick", "timeCycle", "0 0 9 * * *");
    let world = World::new(&[daily.end().xml()]);
    let (planned, path) = (
        due_after_start(&world)[0],
        format!("/timers/{}", key(&timers(&world)[0]["timerKey"])),
    );
    for _ in 0..2 {
        world.call("PATCH", &path, r#"{"shift": -1000}"#);
    }
    world.engine().advance(planned - 2_000);
    assert_eq!(world.engine().count("q COMPLETED"), 1);
    assert_eq!(due_after_start(&world), [planned + 86_400_000]);
}

#[test]
fn batch_does_not_fire_competing_timers() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .timer_boundary("late", "task", "timeDuration", "P20D")
        .timer_boundary("middle", "task", "timeDuration", "P15D")
        .timer_boundary("early", "task", "timeDuration", "P10D");
    let (world, ..) = started(&process);
    for pair in [["late", "middle"], ["late", "early"], ["middle", "early"]] {
        let request = json!({"filter": {"elementId": {"$in": pair}}}).to_string();
        for query in ["", "?dryRun=true"] {
            let route = format!("POST /timers/batch-trigger{query}");
            world.refuses(&route, &request, 400, "one event at a time");
        }
    }
    world.batch(
        "/timers/batch-trigger",
        &json!({"filter": {"elementId": "early"}}),
    );
    assert_eq!(world.engine().count("early COMPLETED"), 1);
}
