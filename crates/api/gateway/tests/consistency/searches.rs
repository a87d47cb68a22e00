//! Fields and counts that random processes seldom reach.

use serde_json::json;
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{Command, UserTaskIntent, values};

use crate::helpers::{latest, migrate};
use crate::oracle::Oracle;
use crate::world::{World, assert_rows, items};

fn task() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .attribute("name", "Score")
}

#[test]
fn a_denial_and_an_assignee_are_found() {
    let listener = r#"<zeebe:userTask/><zeebe:taskListeners><zeebe:taskListener eventType="assigning" type="check"/></zeebe:taskListeners>"#;
    let process = ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .extension(listener);
    let world = World::new(&[process.end().xml()]);
    world.engine().create("p", "{}");
    let task = world.engine().events(UserTaskIntent::Created)[0].key;
    for (denied, reason) in [(true, Some("on leave")), (false, None)] {
        let value = values::UserTask {
            assignee: "ann".to_owned(),
            action: "assign".to_owned(),
            ..Default::default()
        };
        world
            .engine()
            .request(Command::new(task, UserTaskIntent::Assign, value));
        let job = world.engine().job("check");
        let result =
            json!({"result": {"type": "userTask", "denied": denied, "deniedReason": reason}});
        world.post(&format!("/jobs/{job}/completion"), &result);
        let found = world.list("/jobs/search", &json!({"isDenied": denied}));
        assert_rows(&found, "jobKey deniedReason", [json!([job.0, reason])]);
    }
    let entries = world.list("/audit-logs/search", &json!({"relatedEntityKey": "ann"}));
    assert_rows(
        &entries,
        "operationType relatedEntityType",
        [json!(["ASSIGN", "USER"])],
    );
}

#[test]
fn subscriptions_show_tool_and_connector_properties() {
    let properties = r#"<zeebe:properties><zeebe:property name="io.camunda.tool:name" value="greet"/>
        <zeebe:property name="inbound.type" value="hook"/><zeebe:property name="token" value="x"/></zeebe:properties>"#;
    let process = ProcessBuilder::new("p")
        .message_start("start", "m")
        .extension(properties);
    let world = World::new(&[process.end().xml()]);
    let found = world.list(
        "/message-subscriptions/search",
        &json!({"toolName": "greet"}),
    );
    assert_rows(
        &found,
        "inboundConnectorType toolProperties",
        [json!(["hook", {"io.camunda.tool:name": "greet"}])],
    );
}

#[test]
fn failed_jobs_and_open_subscriptions_survive_a_migration() {
    let process = task()
        .message_boundary("nudge", "task", "m", "=key")
        .non_interrupting()
        .end()
        .xml();
    let world = World::new(std::slice::from_ref(&process));
    let instance = world.engine().create("p", r#"{"key":"k"}"#);
    world.fail_job("down");
    world.engine().publish("m", "k", "{}");
    Oracle::new(&world).check();
    world.engine().deploy(
        &process
            .replace("Score", "Rate")
            .replace("\"task\"", "\"rate\""),
    );
    let target = latest(&world.engine());
    migrate(
        &mut world.engine(),
        instance,
        target,
        &[("task", "rate"), ("nudge", "nudge")],
    )
    .unwrap();
    Oracle::new(&world).check();
    assert_eq!(
        world
            .list("/jobs/search", &json!({"state": "FAILED"}))
            .len(),
        1
    );
    let causes = world.list("/incidents/statistics/by-cause", &json!({}));
    assert_rows(
        &causes,
        "processNames elementNames",
        [json!([["p"], ["Rate"]])],
    );
}

#[test]
fn causes_keep_what_their_messages_share() {
    let world = World::new(&[task().end().xml()]);
    let frequent = (0..12).map(|n| format!("limit 5000 in zone 1 for u{}@example.org", n / 2));
    // The first message is neither the newest nor a frequent one.
    let rare = [
        "limit 5000 in zone 2 for eva@example.org",
        "HTTP 401",
        "HTTP 503",
    ];
    for message in rare.map(str::to_owned).into_iter().chain(frequent) {
        world.engine().create("p", "{}");
        world.fail_job(&message);
    }
    let causes = world.list("/incidents/statistics/by-cause", &json!({}));
    let expected = [
        json!(["limit 5000 in zone # for #", 13, 7, 2]),
        json!(["HTTP 401", 1, 1, 1]),
        json!(["HTTP 503", 1, 1, 1]),
    ];
    assert_rows(
        &causes,
        "message incidentCount variantCount variants/0/incidentCount",
        expected,
    );
}

#[test]
fn a_token_at_a_join_names_the_branch_that_it_waits_for() {
    let process = ProcessBuilder::new("p")
        .start()
        .sub_process("sub")
        .start_at("inner")
        .parallel_gateway("fork")
        .service_task("pack", "pack")
        .parallel_gateway("join")
        .end()
        .move_to("fork")
        .service_task("bill", "bill")
        .attribute("name", "Bill")
        .connect_to("join")
        .leave();
    let world = World::new(&[process.xml()]);
    let instance = world.engine().create("p", "{}");
    world.engine().work("pack", "{}");
    let path = format!("/process-instances/{instance}");
    world.post(
        &format!("{path}/modification"),
        &json!({"terminateInstructions": [{"elementId": "bill"}]}),
    );
    world.post(&format!("{path}/suspension"), &json!({}));
    let joins = || items(&world.get(&format!("{path}/waiting-joins")));
    let fields = "elementId tokenCount arrived/0/sourceElementId missing/0/sourceElementName";
    assert_rows(&joins(), fields, [json!(["join", 1, "pack", "Bill"])]);
    world.engine().cancel(instance).unwrap();
    assert!(joins().is_empty());
}
