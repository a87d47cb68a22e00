//! Job activation for several tenants, and without the permission for some processes.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::access::{IdSet, JobScope, Rights};
use skep_protocol::values::{Deployment, DeploymentResource, JobBatch};
use skep_protocol::{Command, DeploymentIntent, JobIntent, Key, RecordValue, Tenant};

use super::{World, ask, commands, north, south};
use crate::limits::JOB_BATCH_BYTES_MAX;
use crate::tests::evaluate::Evaluator;

/// Creates one job in each of the processes, whose ids have one letter.
fn start_with(world: &mut World, tenant: &Tenant, processes: &str, extension: &str) {
    for id in processes.chars().map(String::from) {
        let model = ProcessBuilder::new(&id)
            .start()
            .service_task("task", "work")
            .extension(extension);
        let resource = DeploymentResource {
            resource_name: "p.bpmn".to_owned(),
            resource: model.xml().into_bytes(),
        };
        let deployment = Deployment {
            resources: vec![resource],
            is_readable: true,
            ..Deployment::default()
        };
        for command in [
            Command::new(Key::NONE, DeploymentIntent::Create, deployment),
            commands::create(&id, "", ""),
        ] {
            ask(world, 1, command.in_tenant(tenant.clone())).unwrap();
        }
    }
}

fn start(world: &mut World, tenant: &Tenant, processes: &str) {
    start_with(world, tenant, processes, "");
}

fn wanted(max_jobs_to_activate: i32) -> JobBatch {
    JobBatch {
        job_type: "work".to_owned(),
        timeout: 60_000,
        max_jobs_to_activate,
        ..JobBatch::default()
    }
}

fn activate(world: &mut World, tenants: &str, processes: &str, wanted: JobBatch) -> JobBatch {
    let ids = |text: &str| {
        let mut ids = IdSet::NONE;
        text.split(' ').for_each(|id| ids.insert(id));
        ids
    };
    let scope = JobScope(Some(Rights::for_jobs(ids(tenants), ids(processes)).into()));
    match ask(world, 1, scope.activate(wanted)).unwrap().value {
        RecordValue::JobBatch(batch) => batch,
        other => panic!("unexpected answer {other:?}"),
    }
}

fn processes(batch: &JobBatch) -> String {
    batch
        .jobs
        .iter()
        .flat_map(|one| &one.job)
        .map(|job| &*job.bpmn_process_id)
        .collect()
}

#[test]
fn skipped_jobs_are_reported_and_keep_their_order() {
    for tenant in [Tenant::default(), north()] {
        let (world, id) = (&mut World::new(1, 1), tenant.id());
        start(world, &south(), "ax");
        start(world, &tenant, "bcaba");
        assert_eq!(processes(&activate(world, id, "a", wanted(9))), "aa");
        let records = world.partition(1).records.len();
        let skipped = activate(world, id, "a", wanted(9)).skipped;
        let skipped: Vec<_> = skipped
            .iter()
            .map(|it| (&*it.tenant_id, &*it.process_id))
            .collect();
        assert_eq!(skipped, [(id, "b"), (id, "c")]);
        assert_eq!(world.partition(1).records.len(), records);
        start(world, &tenant, "ac");
        assert_eq!(processes(&activate(world, id, "*", wanted(2))), "bc");
        world.partitions[0].evaluator = Evaluator::new(1, 1);
        assert_eq!(processes(&activate(world, id, "*", wanted(3))), "bac");
        assert_eq!(activate(world, id, "a", wanted(9)).skipped, []);
    }
}

#[test]
fn skipping_is_bounded_and_continues() {
    let (world, tenant) = (&mut World::new(1, 1), Tenant::default());
    let value = "x".repeat(JOB_BATCH_BYTES_MAX / 8);
    let headers = format!(
        r#"<zeebe:taskHeaders><zeebe:header key="k" value="{value}"/></zeebe:taskHeaders>"#
    );
    start_with(world, &tenant, "b", &headers);
    for _ in 0..8 {
        ask(world, 1, commands::create("b", "", "")).unwrap();
    }
    start(world, &tenant, "a");
    let first = activate(world, tenant.id(), "a", wanted(1));
    assert_eq!(
        (first.truncated, first.jobs.len(), first.skipped.len()),
        (true, 0, 1)
    );
    assert_eq!(
        processes(&activate(world, tenant.id(), "a", wanted(1))),
        "a"
    );
}

#[test]
fn backlog_of_one_tenant_does_not_delay_another() {
    let world = &mut World::new(1, 1);
    start(world, &Tenant::default(), &"d".repeat(20));
    start(world, &north(), &"n".repeat(20));
    start(world, &south(), "ssss");
    let batch = processes(&activate(world, "*", "*", wanted(6)));
    assert_eq!(['d', 'n', 's'].map(|id| batch.matches(id).count()), [2; 3]);
    let singles: String = (0..16)
        .map(|_| processes(&activate(world, "north south", "*", wanted(1))))
        .collect();
    assert_eq!(
        ['d', 'n', 's'].map(|id| singles.matches(id).count()),
        [0, 14, 2]
    );
}

#[test]
fn returned_job_of_a_tenant_still_needs_its_lease() {
    let world = &mut World::new(1, 1);
    start(world, &north(), "ab");
    let leased = || JobBatch {
        with_lease: true,
        ..wanted(1)
    };
    let key = Key(activate(world, "north", "*", leased()).jobs[0].key);
    ask(world, 1, commands::plain(key, JobIntent::Yield)).unwrap();
    assert_eq!(processes(&activate(world, "north", "*", wanted(9))), "b");
    assert_eq!(processes(&activate(world, "north", "*", leased())), "a");
}
