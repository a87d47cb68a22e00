//! The backlog of job types, and their retry back-off.

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{JobIntent, values};
use skep_query::shown_instant;

use crate::harness::START;
use crate::helpers::{resume, suspend, values_of};
use crate::world::{World, assert_rows, key};

const POLICY: &str = "/job-types/work/retry-backoff";

fn world() -> World {
    World::new(&[ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
        .xml()])
}

fn job_types(world: &World) -> Vec<Value> {
    world.list("/job-types/search", &json!({"jobType": {"$like": "w*"}}))
}

/// Fails the next job with retries left, and returns its back-off.
fn fail(world: &World, failure: values::Job) -> i64 {
    let mut engine = world.engine();
    let job = engine.activate("work", 1)[0].0;
    engine
        .report(
            job,
            JobIntent::Fail,
            values::Job {
                retries: 1,
                ..failure
            },
        )
        .unwrap();
    values_of::<values::Job>(&engine, JobIntent::Failed)
        .pop()
        .unwrap()
        .retry_back_off
}

fn with_back_off(retry_back_off: i64) -> values::Job {
    values::Job {
        retry_back_off,
        ..Default::default()
    }
}

#[test]
fn only_jobs_that_a_worker_can_get_count_as_waiting() {
    let world = world();
    let instances = [(); 6].map(|()| {
        world.engine().advance(1);
        let instance = world.engine().create("p", "{}");
        assert_eq!(job_types(&world)[0]["isUnattended"], true);
        instance
    });
    world.flush();
    world.fail_job("broken");
    fail(&world, with_back_off(10));
    world.engine().activate("work", 1);
    suspend(&mut world.engine(), instances[3]).unwrap();
    let fields =
        "waiting activated backingOff withIncident suspended oldestWaitingTime isUnattended";
    assert_rows(
        &job_types(&world),
        fields,
        [json!([2, 1, 1, 1, 1, shown_instant(START + 5), false])],
    );
    assert_eq!(
        world
            .list("/jobs/search", &json!({"phase": "WAITING"}))
            .len(),
        2
    );
    resume(&mut world.engine(), instances[3]).unwrap();
    world.engine().cancel(instances[0]).unwrap();
    world.engine().advance(3_600_000);
    assert_rows(
        &job_types(&world),
        fields,
        [json!([5, 0, 0, 0, 0, shown_instant(START + 2), true])],
    );
}

#[test]
fn policy_delays_only_failures_without_a_back_off() {
    let world = world();
    world.engine().create("p", "{}");
    assert_eq!(fail(&world, with_back_off(0)), 0);
    let policy = world.call("PUT", POLICY, r#"{"initialDelay": 1000, "maxDelay": 3000}"#);
    assert_eq!(job_types(&world)[0]["retryBackoff"], policy);
    for (named, expected) in [(0, 1_000), (0, 2_000), (0, 3_000), (0, 3_000), (7, 7)] {
        assert_eq!(fail(&world, with_back_off(named)), expected);
        world.engine().advance(expected - 1);
        assert!(world.engine().activate("work", 1).is_empty());
        world.engine().advance(1);
    }
    assert_eq!(
        fail(
            &world,
            values::Job {
                is_undelivered: true,
                ..Default::default()
            }
        ),
        0
    );
    world.call("DELETE", POLICY, "");
    assert_eq!(fail(&world, with_back_off(0)), 0);
    let entries = world.list("/audit-logs/search", &json!({"entityType": "JOB"}));
    assert_rows(
        &entries,
        "operationType",
        [json!(["UPDATE"]), json!(["DELETE"])],
    );
}

#[test]
fn invalid_policies_are_refused() {
    let world = world();
    for (body, text) in [
        ("{}", "initialDelay"),
        (r#"{"initialDelay": 9223372036854775807}"#, "initialDelay"),
        (r#"{"initialDelay": 5, "maxDelay": 4}"#, "maxDelay"),
        (r#"{"initialDelay": 5, "multiplier": 0.5}"#, "multiplier"),
        (
            r#"{"initialDelay": 5, "maximum": 9}"#,
            "'maximum' is unknown",
        ),
    ] {
        world.refuses(&format!("PUT {POLICY}"), body, 400, text);
    }
    world.refuses(&format!("DELETE {POLICY}"), "", 404, "it has none");
    assert!(job_types(&world).is_empty());
}

#[test]
fn back_off_shows_its_end_and_can_be_skipped() {
    let world = world();
    world.engine().create("p", "{}");
    fail(&world, with_back_off(5_000));
    let jobs = || world.list("/jobs/search", &json!({}));
    assert_eq!(jobs()[0]["backoffEndTime"], shown_instant(START + 5_000));
    let (path, skip) = (
        format!("/jobs/{}", key(&jobs()[0]["jobKey"])),
        r#"{"changeset": {"skipBackoff": true}}"#,
    );
    world.call("PATCH", &path, skip);
    world.refuses(&format!("PATCH {path}"), skip, 409, "not backing off");
    assert!(jobs()[0]["backoffEndTime"].is_null());
    assert_eq!(
        world
            .list(
                "/audit-logs/search",
                &json!({"entityDescription": "Retry back-off skipped"})
            )
            .len(),
        1
    );
    world.engine().work("work", "{}");
    world.engine().assert_clean();
}
