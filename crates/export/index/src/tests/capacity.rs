//! History on a disk that fills up.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::Ordering;
use std::time::Duration;

use skep_protocol::Position;
use skep_query::{
    AgentHistoryColumn as Item, ElementInstanceColumn as Element, Entity,
    IncidentColumn as Incident, ProcessInstanceColumn as Instance, VariableColumn as Variable,
    VariableValueColumn as Former, enums,
};
use skep_system::disk::Space;
use skep_system::memory::Budget;

use super::new;
use crate::limits::KEPT_STEPS;
use crate::retention::{Capacity, assess, expire, fit};
use crate::{Resources, RetentionRule, Rows, Settings, Storage, Usage};

const HOUR: i64 = 3_600_000;
const LOOP: i64 = 1_000_000;

/// A kilobyte that LZ4 cannot compress.
fn value(key: i64) -> String {
    let hasher = BuildHasherDefault::<DefaultHasher>::default();
    Vec::from_iter((0..64).map(|n| format!("{:016x}", hasher.hash_one((key, n))))).concat()
}

fn variable(rows: &mut Rows, instance: i64, scope: i64) {
    rows.insert(Entity::Variable, scope)
        .set(Variable::ProcessInstanceKey, instance)
        .set(Variable::ScopeKey, scope)
        .set_text(Variable::Value, &value(scope));
}

fn instance(rows: &mut Rows, key: i64, root: i64, end: Option<i64>) {
    let mut row = rows.insert(Entity::ProcessInstance, key);
    row.set(Instance::RootProcessInstanceKey, root)
        .set_text(Instance::DefinitionId, "order");
    if key != root {
        row.set(Instance::ParentProcessInstanceKey, root);
    }
    if let Some(end) = end {
        row.set(Instance::EndDate, end);
    }
    variable(rows, key, key);
}

struct World {
    _directory: tempfile::TempDir,
    storage: Storage,
    disk: u64,
    other_bytes: u64,
    hour: i64,
}

impl World {
    /// The disk holds about 60 of the 100 hours that history should stay.
    fn new(change: impl FnOnce(&mut Settings)) -> World {
        let mut settings = Settings {
            resources: Some(Resources {
                reserved_bytes: 100_000,
                memory: Budget(1 << 30),
            }),
            ..Settings::default()
        };
        (settings.retention.bytes, settings.retention.age) = (100_000, Duration::from_hours(100));
        change(&mut settings);
        let (_directory, storage) = new(settings);
        World {
            _directory,
            storage,
            disk: 1_000_000,
            other_bytes: 0,
            hour: 0,
        }
    }

    /// Runs retention and merges.
    fn round(&mut self) -> Usage {
        self.storage.flush().unwrap();
        let mut capacity = Capacity::measure(&self.storage.shared).unwrap();
        let free = self
            .disk
            .checked_sub(self.other_bytes + capacity.file_bytes);
        capacity.space = Space {
            free: free.expect("the disk has room"),
            total: self.disk,
        };
        fit(&self.storage.shared, &capacity, self.hour * HOUR).unwrap();
        while self.storage.merge().unwrap() {}
        let mark = self.storage.flush().unwrap();
        self.storage.acknowledged(mark).unwrap();
        self.storage.index().usage()
    }

    /// Ten orders end in each hour.
    fn work(&mut self, hours: i64) -> Usage {
        let keys = self.hour * 10..(self.hour + hours) * 10;
        self.storage
            .change(|rows| keys.for_each(|key| instance(rows, key, key, Some(key * HOUR / 10))));
        self.hour += hours;
        self.round()
    }

    fn keys(&mut self, entity: Entity) -> Vec<i64> {
        self.storage.change(|rows| rows.keys(entity).unwrap())
    }

    fn hours_left(&mut self) -> i64 {
        self.keys(Entity::ProcessInstance)
            .iter()
            .filter(|key| **key < LOOP)
            .count() as i64
            / 10
    }
}

#[test]
fn waiting_instances_leave_the_history_while_the_disk_has_room() {
    let mut world = World::new(|_| {});
    world.work(2);
    world
        .storage
        .change(|rows| (LOOP..LOOP + 500).for_each(|key| instance(rows, key, key, None)));
    world.round();
    assert_eq!(world.hours_left(), 2);
}

#[test]
fn a_shortfall_is_announced_with_the_age_that_will_be_left() {
    let mut world = World::new(|it| (it.resources, it.retention.bytes) = (None, 800_000));
    let shortfalls = Vec::from_iter((0..20).map(|_| world.work(2).shortfall));
    assert_eq!(shortfalls[..10], [None; 10]);
    let announced = shortfalls[19].unwrap();
    assert_eq!((announced.has_begun, world.hours_left()), (false, 40));
    for _ in 0..50 {
        assert!(world.work(2).shortfall.is_some());
    }
    assert!(world.round().shortfall.unwrap().has_begun);
    let (expected, left) = (announced.age.as_secs() as i64 / 3_600, world.hours_left());
    assert!(
        (expected - left).abs() < expected / 10,
        "{left} hours after {announced:?}"
    );
}

#[test]
fn the_announced_sizes_are_enough_and_not_much_more() {
    let limits: [fn(&mut Settings); 3] = [
        |_| {},
        |it| (it.resources, it.retention.bytes) = (None, 700_000),
        |it| it.resources.as_mut().unwrap().memory = Budget(100_000),
    ];
    for (case, limit) in limits.into_iter().enumerate() {
        let needs = World::new(limit).work(40).shortfall.unwrap().needs;
        assert_eq!(
            (needs.limit.is_some(), needs.memory.is_some()),
            (case == 1, case == 2)
        );
        for (percent, is_enough) in [(102, true), (85, false)] {
            let scale = |bytes| bytes * percent / 100;
            let mut world = World::new(|it| {
                limit(it);
                it.retention.bytes = needs.limit.map_or(it.retention.bytes, scale);
                if let Some((it, bytes)) = it.resources.as_mut().zip(needs.memory) {
                    it.memory = Budget(scale(bytes));
                }
            });
            world.disk = scale(needs.disk.unwrap());
            assert_eq!(world.work(100).shortfall.is_none(), is_enough, "{needs:?}");
        }
    }
}

#[test]
fn a_limit_applies_to_the_sum_of_the_indexes() {
    let mut world = World::new(|it| {
        (it.resources, it.retention.bytes) = (None, 800_000);
        it.indexes.store(4, Ordering::Relaxed);
    });
    world.work(50);
    assert_eq!(world.hours_left(), 50);
    world.storage.shared.settings.sizes.set(2, 400_000);
    for _ in 0..10 {
        world.round();
    }
    assert!((22..31).contains(&world.hours_left()));
    // The others cannot take its equal share.
    world.storage.shared.settings.sizes.set(2, 80_000_000);
    world.round();
    let left = world.hours_left();
    assert!((10..18).contains(&left), "{left}");
}

#[test]
fn history_with_a_short_period_is_no_shortfall() {
    let mut world = World::new(|it| {
        it.retention.rules.push(RetentionRule {
            process_id: Some("order".to_owned()),
            only_without_incident: true,
            age: Duration::from_hours(45),
        })
    });
    assert_eq!(world.work(45).shortfall, None);
}

#[test]
fn a_full_disk_is_reported_and_deletes_no_history() {
    let mut world = World::new(|_| {});
    world.work(25);
    world.other_bytes = 600_000;
    for _ in 0..100 {
        assert!(world.round().shortfall.is_some_and(|it| !it.has_begun));
    }
    world.work(2);
    assert_eq!(world.hours_left(), 27);
}

fn former_value(rows: &mut Rows, key: i64) {
    rows.insert(Entity::VariableValue, key)
        .set(Former::ProcessInstanceKey, LOOP)
        .set_text(Former::Value, &value(key));
}

fn local_variable(rows: &mut Rows, key: i64) {
    let mut row = rows.insert(Entity::ElementInstance, key);
    row.set(Element::ProcessInstanceKey, LOOP)
        .set(Element::RootProcessInstanceKey, LOOP);
    if key > LOOP + 1 {
        row.set(Element::EndDate, 0);
    }
    variable(rows, LOOP, key);
}

fn call(rows: &mut Rows, key: i64) {
    instance(rows, key, LOOP, Some(0));
}

fn incident(rows: &mut Rows, key: i64) {
    let state = if key > LOOP + 1 { "RESOLVED" } else { "ACTIVE" };
    let state = enums::INCIDENT_STATE.iter().position(|it| *it == state);
    rows.insert(Entity::Incident, key)
        .set(Incident::ProcessInstanceKey, LOOP)
        .set(Incident::RootProcessInstanceKey, LOOP)
        .set(Incident::State, state.unwrap() as i64)
        .set_text(Incident::ErrorMessage, &value(key));
}

fn agent_message(rows: &mut Rows, key: i64) {
    rows.insert(Entity::AgentHistory, key)
        .set(Item::ProcessInstanceKey, LOOP)
        .set_text(Item::Content, &value(key));
}

#[test]
fn a_loop_loses_its_own_past_and_not_that_of_others() {
    let entities = [
        Entity::VariableValue,
        Entity::ElementInstance,
        Entity::ProcessInstance,
        Entity::Incident,
        Entity::AgentHistory,
    ];
    for (step, entity) in [former_value, local_variable, call, incident, agent_message]
        .into_iter()
        .zip(entities)
    {
        let mut world = World::new(|_| {});
        world.work(30);
        world.storage.change(|rows| {
            instance(rows, LOOP, LOOP, None);
            local_variable(rows, LOOP + 1);
            incident(rows, LOOP + 1);
        });
        let end = LOOP + 1_600;
        for first in (LOOP + 100..end).step_by(100) {
            world
                .storage
                .change(|rows| (first..first + 100).for_each(|key| step(rows, key)));
            world.round();
        }
        assert_eq!(
            (world.hours_left(), world.round().truncated()),
            (30, Some(LOOP))
        );
        let (steps, variables) = (world.keys(entity), world.keys(Entity::Variable));
        assert!((end - KEPT_STEPS as i64..end).all(|key| steps.contains(&key)));
        assert!(variables.contains(&LOOP) && variables.contains(&(LOOP + 1)));
        assert!(world.keys(Entity::Incident).contains(&(LOOP + 1)));
    }
}

#[test]
fn what_a_truncated_loop_keeps_displaces_nothing() {
    let mut world = World::new(|it| (it.resources, it.retention.bytes) = (None, 400_000));
    world.work(30);
    world.storage.change(|rows| {
        instance(rows, LOOP, LOOP, None);
        (1..300).for_each(|key| former_value(rows, LOOP + key));
    });
    assert_eq!(world.round().truncated(), Some(LOOP));
    assert_eq!(world.hours_left(), 30);
}

#[test]
fn the_steps_of_a_loop_wait_for_an_exporter() {
    let mut world = World::new(|it| it.hold.set("a", Some(Position::NONE)));
    world.storage.change(|rows| {
        instance(rows, LOOP, LOOP, None);
        (1..750).for_each(|key| local_variable(rows, LOOP + key));
    });
    assert_eq!(world.round().truncated(), None);
    world.storage.shared.settings.hold.set("a", None);
    assert_eq!(world.round().truncated(), Some(LOOP));
}

#[test]
fn the_oldest_history_is_that_of_a_root_instance() {
    let mut world = World::new(|it| it.retention.bytes = 1 << 30);
    world.storage.change(|rows| {
        instance(rows, LOOP, LOOP, None);
        call(rows, LOOP + 1);
    });
    world.work(10);
    for (hour, end) in [(10, Some(0)), (105, Some(HOUR * 51 / 10)), (110, None)] {
        expire(&world.storage.shared, hour * HOUR).unwrap();
        assert_eq!(world.storage.index().usage().oldest_end, end);
    }
}

#[test]
fn an_opened_index_reports_before_its_first_round() {
    let mut world = World::new(|it| it.resources = None);
    world.storage.change(|rows| {
        (0..200).for_each(|key| instance(rows, key, key, Some(key * HOUR / 10)));
    });
    let mark = world.storage.flush().unwrap();
    world.storage.open(Some(mark)).unwrap();
    assess(&world.storage.shared, 20 * HOUR).unwrap();
    let usage = world.storage.index().usage();
    assert_eq!(usage.oldest_end, Some(0));
    assert!(usage.shortfall.is_some_and(|it| !it.has_begun));
    assert_eq!(world.keys(Entity::ProcessInstance).len(), 200);
}

#[test]
fn merged_parts_fit_into_the_free_space_of_a_small_disk() {
    let mut world = World::new(|_| {});
    for _ in 0..50 {
        world.work(1);
    }
    let parts = world.storage.shared.snapshot().unwrap().parts;
    assert!(parts.len() < 25);
    assert!(parts.iter().all(|it| it.part.bytes < world.disk / 10));
}
