//! The list of deployments, and what remains of one that is undone.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::preview::DeployedVersion;
use skep_protocol::{Command, Key, ResourceDeletionIntent, ResourceIntent, values};

use crate::harness::Harness;
use crate::helpers::latest;

fn model(job_type: &str) -> String {
    let process = ProcessBuilder::new("p").start();
    process.service_task("a", job_type).end().xml()
}

fn listed(harness: &mut Harness, deployment_key: i64) -> Vec<DeployedVersion> {
    let bound = values::Resource {
        deployment_key,
        ..Default::default()
    };
    let query = Command::new(Key::NONE, ResourceIntent::Fetch, bound);
    harness.dry_run(query).unwrap().deployed
}

fn summary(harness: &mut Harness) -> Vec<(i32, bool, Option<i32>)> {
    let all = listed(harness, i64::MAX).into_iter();
    all.map(|it| (it.version, it.is_withdrawn, it.replacement))
        .collect()
}

#[test]
fn a_duplicate_belongs_to_the_deployment_that_created_it() {
    let mut harness = Harness::with(&model("one"));
    harness.deploy(&model("two"));
    let before = listed(&mut harness, i64::MAX);
    harness.deploy(&model("two"));
    assert_eq!(listed(&mut harness, i64::MAX), before);
    assert_eq!(
        summary(&mut harness),
        [(2, false, Some(1)), (1, false, Some(2))]
    );
    assert_eq!(listed(&mut harness, before[0].deployment_key), before[1..]);
}

#[test]
fn an_undone_version_is_listed_while_it_drains_and_after() {
    let mut harness = Harness::with(&model("one"));
    harness.deploy(&model("two"));
    harness.create("p", "{}");
    let deletion = values::ResourceDeletion {
        resource_key: latest(&harness).0,
        can_drain: true,
        is_undo: true,
        ..Default::default()
    };
    let command = Command::new(Key::NONE, ResourceDeletionIntent::Delete, deletion);
    harness.ask(command).unwrap();
    let expected = [(2, true, Some(1)), (1, false, None)];
    assert_eq!(summary(&mut harness), expected);
    harness.work("two", "{}");
    assert_eq!(summary(&mut harness), expected);
}
