//! Two tenants use the same ids and names, and each observes what it would observe alone.

use std::collections::BTreeMap;

use proptest::prelude::*;
use skep_protocol::*;

use super::commands::*;
use super::{ask, elements, events, member, north, south, with};
use crate::tables::prefix;
use crate::tests::added_partition::added;
use crate::tests::evaluate::Evaluator;
use crate::tests::world::World;
use crate::{Input, Inventory};

const PARTITIONS: u32 = 2;

#[derive(Debug, Clone, Copy)]
enum Step {
    Deploy(usize),
    Create,
    Publish,
    Correlate,
    Broadcast,
    Conditions,
    Decide,
    Variable,
    Expression,
    Activate,
    /// A command for an object that an event has created.
    Act(Intent, Intent),
    Control(ProcessInstanceIntent),
    Delete(Intent),
    Migrate,
    /// A second passes for all tenants.
    Wait,
}

/// The index of the acting tenant, its step, and a number that selects the step's arguments.
type Action = (usize, Step, usize);

#[rustfmt::skip]
fn step() -> impl Strategy<Value = Step> {
    use ProcessInstanceIntent::{Cancel, Resume, Suspend};
    let others = vec![
        Step::Correlate, Step::Broadcast, Step::Conditions, Step::Decide, Step::Variable,
        Step::Expression, Step::Activate, Step::Migrate,
        Step::Control(Cancel), Step::Control(Suspend), Step::Control(Resume),
        Step::Act(JobIntent::Created.into(), JobIntent::Complete.into()),
        Step::Act(JobIntent::Created.into(), JobIntent::Fail.into()),
        Step::Act(UserTaskIntent::Created.into(), UserTaskIntent::Complete.into()),
        Step::Act(IncidentIntent::Created.into(), IncidentIntent::Resolve.into()),
    ];
    let deployed: Vec<Intent> = vec![
        ProcessIntent::Created.into(), DecisionRequirementsIntent::Created.into(),
        FormIntent::Created.into(), ResourceIntent::Created.into(),
    ];
    prop_oneof![
        2 => (0..RESOURCES).prop_map(Step::Deploy),
        2 => prop::sample::select(deployed).prop_map(Step::Delete),
        4 => Just(Step::Create),
        6 => Just(Step::Publish),
        2 => Just(Step::Wait),
        15 => prop::sample::select(others),
    ]
}

/// The command of a step, and its partition.
fn command_of(world: &World, tenant: &Tenant, step: Step, n: usize) -> Option<(u32, Command)> {
    let bit = |place: usize| (n >> place) & 1;
    let (key, business_id) = (["a", "b"][bit(0)], ["", "a"][bit(1)]);
    let (name, anywhere) = (["paid", "order"][bit(2)], 1 + bit(3) as u32);
    let home = |key| routing::message_partition(key, PARTITIONS).0;
    let pick = |keys: Vec<Key>| Some(keys[n.checked_rem(keys.len())?]);
    let created = |intent: Intent| {
        pick(
            events(world, tenant, intent)
                .iter()
                .map(|it| it.key)
                .collect(),
        )
    };
    let named = |partition, command: Command| (partition, command.in_tenant(tenant.clone()));
    let by_key = |command: Command| (command.key.partition() as u32, command);
    Some(match step {
        Step::Deploy(resource) => named(1, deploy(resource, bit(0))),
        Step::Create if business_id.is_empty() => named(anywhere, create("main", key, "")),
        Step::Create => named(home(business_id), create("main", key, business_id)),
        Step::Publish => named(
            home(key),
            publish(name, key, ["", "id"][bit(3)], business_id),
        ),
        Step::Correlate => named(home(key), correlate(name, key)),
        Step::Broadcast => named(anywhere, broadcast()),
        Step::Conditions => named(anywhere, conditions(Key::NONE)),
        Step::Decide => named(anywhere, decide("rule", Key::NONE)),
        Step::Variable => {
            use ClusterVariableIntent::{Create, Delete, Update};
            named(
                1,
                variable([Create, Create, Update, Delete][n % 4], tenant.id(), n),
            )
        }
        Step::Expression => named(anywhere, expression(Key(0))),
        Step::Activate => named(anywhere, activate(tenant)),
        Step::Act(event, intent) => by_key(plain(created(event)?, intent)),
        Step::Control(intent) => by_key(plain(pick(elements(world, tenant, "main"))?, intent)),
        Step::Delete(event) => (1, delete(created(event)?)),
        Step::Migrate => by_key(migrate(
            pick(elements(world, tenant, "child"))?,
            created(ProcessIntent::Created.into())?,
        )),
        Step::Wait => return None,
    })
}

/// What each tenant observes: answers, records, and the inventory at the end. The actions of a
/// missing tenant are skipped, and a tenant that is alone sends no rights.
fn run(tenants: [Option<Tenant>; 2], actions: &[Action]) -> [Vec<String>; 2] {
    let mut world = World::new(PARTITIONS, 0).with_unique_business_ids();
    world.is_ordered = true;
    let mut seen = [Vec::new(), Vec::new()];
    for &(who, step, n) in actions {
        if let Step::Wait = step {
            world.time += 1_000;
            world.settle();
        } else if let Some(tenant) = &tenants[who]
            && let Some((partition, mut command)) = command_of(&world, tenant, step, n)
        {
            if tenants[1 - who].is_some() {
                command = with(&command, member(tenant));
            }
            let answer = ask(&mut world, partition, command);
            assert!(answer.iter().all(|it| it.tenant == *tenant), "{answer:?}");
            // Partition 1 does not know the tenant of a process that drains only elsewhere, so it
            // tells a member that there is none.
            seen[who].push(match (step, &answer) {
                (Step::Delete(_), Err(_)) => "rejected".to_owned(),
                _ => format!("{answer:?}"),
            });
        }
    }
    for partition in &mut world.partitions {
        let mut inventory = Inventory::default();
        while let Some(piece) = inventory.next(&partition.content).unwrap() {
            partition.records.extend(piece);
        }
        for record in &partition.records {
            let Some(line) = describe(record) else {
                continue;
            };
            let owner = tenants
                .iter()
                .position(|it| it.as_ref() == Some(&record.tenant));
            seen[owner.unwrap_or_else(|| panic!("no tenant owns {record:?}"))].push(line);
        }
    }
    seen.map(normalize)
}

fn describe(record: &Record) -> Option<String> {
    let Record {
        key,
        intent,
        rejection,
        value,
        ..
    } = record;
    match value {
        // These span tenants.
        RecordValue::MessageBatch(_) | RecordValue::JobBatch(_) => None,
        RecordValue::ResourceDeletion(_) if rejection.is_some() => None,
        // These contain encoded keys, or only a copy of the resources.
        RecordValue::CommandDistribution(_)
        | RecordValue::BufferedCommand(_)
        | RecordValue::Deployment(_) => Some(format!("{key} {intent:?}")),
        _ => Some(format!("{key} {intent:?} {rejection:?} {value:?}")),
    }
}

/// Removes tenant ids, and numbers keys by their first appearance.
fn normalize(lines: Vec<String>) -> Vec<String> {
    let mut keys = BTreeMap::new();
    let mut normalized = Vec::new();
    for line in lines {
        let line = ["north", "south", "<default>"]
            .iter()
            .fold(line, |line, id| line.replace(id, ""));
        let mut out = Vec::new();
        for part in line
            .as_bytes()
            .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit())
        {
            if part.len() == 16 && part[0].is_ascii_digit() {
                let next = keys.len();
                out.extend(format!("#{}", keys.entry(part.to_vec()).or_insert(next)).bytes());
            } else {
                out.extend(part);
            }
        }
        normalized.push(String::from_utf8(out).unwrap());
    }
    normalized
}

fn config() -> ProptestConfig {
    // A case runs three clusters.
    let usual = ProptestConfig::default();
    ProptestConfig {
        cases: usual.cases.div_ceil(16),
        failure_persistence: None,
        ..usual
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn each_tenant_observes_what_it_would_observe_alone(
        with_default: bool,
        random in prop::collection::vec((0..2usize, step(), 0..240usize), 0..120),
    ) {
        let deployments = (0..2 * RESOURCES).map(|n| (n % 2, Step::Deploy(n / 2), 0));
        let actions: Vec<Action> = deployments.chain(random).collect();
        let other = if with_default { Tenant::default() } else { south() };
        let together = run([Some(north()), Some(other)], &actions);
        for (who, together) in together.iter().enumerate() {
            let only = [0, 1].map(|one| (one == who).then(Tenant::default));
            let alone = &run(only, &actions)[who];
            for (together, alone) in together.iter().zip(alone) {
                prop_assert_eq!(together, alone);
            }
            prop_assert_eq!(together.len(), alone.len());
        }
    }
}

#[test]
fn added_partition_knows_the_tenants_of_definitions() {
    let mut world = World::new(2, 0);
    for (resource, tenant) in [(1, north()), (1, south()), (2, north())] {
        ask(&mut world, 1, deploy(resource, 0).in_tenant(tenant)).unwrap();
    }
    world.partitions[0].content = added(world.content(1));
    world.partitions[0].evaluator = Evaluator::new(1, 1);
    crate::tables::keys::set_given(&mut world.partitions[0].content, 1_000);
    world.partitions.truncate(1);

    let definition = events(&world, &north(), ProcessIntent::Created)[0].key;
    assert_eq!(
        ask(&mut world, 1, delete(definition)).unwrap().tenant,
        north()
    );
    assert_eq!(world.content(1).count(prefix::SIGNAL_SUBSCRIPTIONS), 1);
    for (tenant, started) in [(north(), 0), (south(), 1)] {
        ask(&mut world, 1, broadcast().in_tenant(tenant.clone())).unwrap();
        assert_eq!(elements(&world, &tenant, "started").len(), started);
    }
}

#[test]
fn instance_cannot_be_migrated_to_another_tenant() {
    let mut world = World::new(1, 0);
    for (tenant, variant) in [(north(), 0), (north(), 1), (south(), 0)] {
        ask(&mut world, 1, deploy(2, variant).in_tenant(tenant)).unwrap();
    }
    ask(&mut world, 1, create("child", "", "").in_tenant(north())).unwrap();
    let instance = elements(&world, &north(), "child")[0];
    let [own, foreign] =
        [north(), south()].map(|it| events(&world, &it, ProcessIntent::Created)[0].key);
    let refused = ask(&mut world, 1, migrate(instance, foreign)).unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::NotFound);
    assert_eq!(
        ask(&mut world, 1, migrate(instance, own)).unwrap().tenant,
        north()
    );
}

#[test]
fn continuations_and_bans_keep_the_tenant() {
    let mut world = World::new(1, 0);
    let process = skep_bpmn::builder::ProcessBuilder::new("long")
        .start()
        .element("task", "many", "")
        .multi_instance(true, r#"inputCollection="=for i in 1..600 return i""#)
        .service_task("job", "work");
    let resource = values::DeploymentResource {
        resource_name: "long.bpmn".into(),
        resource: process.xml().into_bytes(),
    };
    let deployment = command!(
        Key::NONE,
        DeploymentIntent::Create,
        Deployment {
            resources: vec![resource]
        }
    );
    ask(&mut world, 1, deployment.in_tenant(north())).unwrap();
    world
        .client(1, create("long", "", "").in_tenant(north()))
        .unwrap();
    assert_ne!(world.content(1).count(prefix::CONTINUATIONS), 0);
    world.settle();
    let process_instance = elements(&world, &north(), "long")[0];
    world.evaluate(
        1,
        Input::Ban {
            process_instance,
            reason: "test".into(),
        },
    );
    assert_eq!(events(&world, &north(), ErrorIntent::Created).len(), 1);
    assert!(
        world
            .partition(1)
            .records
            .iter()
            .all(|it| it.tenant == north())
    );
}
