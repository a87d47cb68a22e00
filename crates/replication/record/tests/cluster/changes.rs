//! Plans, and their steps in a record.

use std::collections::{BTreeMap, BTreeSet};

use skep_admin::layout::Layout;
use skep_admin::scaling::{Brokers, Goal, Operation, Plan};
use skep_record::ClusterRecord;
use skep_record::changes::{self, Facts, StepId, plan, plan_forced};

fn record(partitions: u32, size: u32, replication_factor: u32) -> ClusterRecord {
    let mut record = ClusterRecord::default();
    record.set_layout(Layout::round_robin(partitions, size, replication_factor));
    record
}

fn facts(connected: impl IntoIterator<Item = u32>) -> Facts {
    let connected = BTreeSet::from_iter(connected);
    Facts {
        now_ms: 1_000,
        holders: (1..=128).map(|id| (id, connected.clone())).collect(),
        connected,
        ..Facts::default()
    }
}

const fn resize(brokers: u32, partitions: u32, replication_factor: u32) -> Goal {
    Goal::Resize {
        brokers: Brokers::Count(brokers),
        partitions: Some(partitions),
        replication_factor: Some(replication_factor),
    }
}

fn edit(add: &[u32], remove: &[u32]) -> Goal {
    let [add, remove] = [add, remove].map(|ids| ids.iter().copied().collect());
    Goal::Resize {
        brokers: Brokers::Edit { add, remove },
        partitions: None,
        replication_factor: None,
    }
}

fn joins(plan: &Plan) -> u32 {
    let all = plan.operations.iter();
    all.filter(|it| matches!(it, Operation::PartitionJoin { .. }))
        .count() as u32
}

/// Begins or completes the current step, twice. Returns whether there was one.
fn advance(record: &mut ClusterRecord) -> bool {
    let Some(change) = record.change.clone() else {
        return false;
    };
    let step = StepId::of(&change);
    let act = |record: &mut ClusterRecord| match change.has_begun {
        true => changes::complete(record, step, 2_000),
        false => changes::begin(record, step),
    };
    act(record);
    let once = record.clone();
    act(record);
    assert_eq!(*record, once);
    assert!(record.placement.values().all(|voters| !voters.is_empty()));
    true
}

fn execute(record: &mut ClusterRecord, plan: &Plan) {
    changes::start(record, plan, 1_000);
    while advance(record) {}
}

#[test]
fn plans_are_even_and_move_the_fewest_replicas() {
    for (partitions, factor) in [(1, 1), (2, 3), (6, 3), (7, 2), (12, 3), (25, 1), (32, 5)] {
        for (before, after) in
            (factor..9).flat_map(|one| (factor..9).map(move |other| (one, other)))
        {
            let (mut record, facts) = (record(partitions, before, factor), facts(0..9));
            let goal = resize(after, partitions, factor);
            let planned = plan(&record, &goal, &facts).unwrap();
            let loads = |layout: &Layout| {
                Vec::from_iter((0..after).map(|it| layout.partitions_of(it).len() as u32))
            };
            let (total, new) = (partitions * factor, loads(&planned.expected));
            let case = format!("{partitions} x {factor} from {before} to {after}: {planned:?}");
            assert!(
                new.iter()
                    .all(|load| (total / after..=total.div_ceil(after)).contains(load)),
                "{case}"
            );
            // The fullest brokers get the larger shares, and each keeps as much as it may.
            let mut old = loads(&planned.current);
            old.sort_unstable_by(|one, other| other.cmp(one));
            let kept = (0..)
                .zip(old)
                .map(|(rank, load)| load.min(total / after + u32::from(rank < total % after)));
            assert_eq!(joins(&planned), total - kept.sum::<u32>(), "{case}");
            execute(&mut record, &planned);
            assert_eq!(
                Layout {
                    version: 0,
                    ..record.layout()
                },
                planned.expected,
                "{case}"
            );
            assert_eq!(
                plan(&record, &goal, &facts).unwrap().operations,
                [],
                "{case}"
            );
        }
    }
}

#[test]
fn replicas_are_spread_over_zones() {
    let mut facts = facts(0..6);
    let zones = ["a", "a", "a", "b", "b", "c"].map(String::from);
    facts.zones = BTreeMap::from_iter((0..).zip(zones));
    let planned = plan(&record(6, 3, 3), &resize(6, 8, 3), &facts).unwrap();
    for voters in planned.expected.placement.values() {
        assert_eq!(
            BTreeSet::from_iter(voters.iter().map(|it| &facts.zones[it])).len(),
            3
        );
    }
    assert_eq!(joins(&planned), 12);
    facts.connected.remove(&5);
    let refusal = plan(&record(6, 3, 3), &resize(6, 6, 3), &facts).unwrap_err();
    assert!(
        refusal.to_string().contains("zone of broker 5"),
        "{refusal}"
    );
}

#[test]
fn impossible_plans_name_a_way_out() {
    let mut full = facts(0..4);
    (full.partition_bytes, full.free_bytes) = ([(1, 5 << 20)].into(), [(3, 1 << 20)].into());
    for (goal, facts, reason) in [
        (resize(2, 2, 3), facts(0..3), "--replicas"),
        (resize(3, 1, 3), facts(0..3), "none can be removed"),
        (resize(3, 129, 3), facts(0..3), "to 128"),
        (resize(u32::MAX, 2, 3), facts(0..3), "at most 64"),
        (edit(&[1], &[1]), facts(0..3), "empty data directory"),
        (edit(&[3], &[2]), facts([0, 3]), "--force"),
        (edit(&[3], &[2]), full, "Enlarge its volume"),
        (Goal::RemoveBroker(1), facts(0..3), "skep cluster remove 1"),
    ] {
        let refusal = plan(&record(2, 3, 3), &goal, &facts).unwrap_err();
        assert!(refusal.to_string().contains(reason), "{goal:?}: {refusal}");
    }
}

#[test]
fn a_change_cancelled_at_any_step_ends_consistently() {
    let start = record(2, 1, 1);
    let planned = plan(&start, &resize(3, 5, 3), &facts(0..3)).unwrap();
    for steps in 0..planned.operations.len() * 2 {
        let mut record = start.clone();
        changes::start(&mut record, &planned, 1_000);
        (0..steps).for_each(|_| assert!(advance(&mut record)));
        changes::cancel(&mut record, planned.id, 1_500);
        if let Some(change) = record.change.clone().filter(|_| record.learner.is_some()) {
            changes::abort(&mut record, StepId::of(&change), 1_600);
        }
        while advance(&mut record) {}
        let layout = record.layout();
        assert_eq!(layout.clone().settled(), layout, "after {steps}");
        let is_complete = layout.placement == planned.expected.placement;
        assert_eq!(
            record.finished_changes[0].is_cancelled, !is_complete,
            "after {steps}"
        );
        // A request that arrives late does not start it again.
        changes::start(&mut record, &planned, 3_000);
        assert_eq!(record.change, None);
    }
}

#[test]
fn force_says_which_partitions_may_lose_work() {
    let mut record = record(5, 5, 3);
    let running = plan(&record, &resize(6, 5, 3), &facts(0..6)).unwrap();
    changes::start(&mut record, &running, 1_000);
    let (forced, is_lossy) = plan_forced(&record, &edit(&[], &[0, 1]), &facts(2..5)).unwrap();
    assert!(
        is_lossy && forced.warnings[1].contains("Partitions [1, 5]"),
        "{forced:?}"
    );
    changes::start(&mut record, &forced, 1_100);
    assert_eq!(record.layout().replicas(1), [2]);
    assert!(record.finished_changes[0].is_cancelled);
    let refusal = |remove, connected| {
        let planned = plan_forced(
            &self::record(5, 5, 3),
            &edit(&[], remove),
            &facts(connected),
        );
        planned.unwrap_err().to_string()
    };
    assert!(refusal(&[0, 1, 2], 3..5).contains("data of partition 1"));
    assert!(refusal(&[0], 0..5).contains("is running"));
    assert!(refusal(&[0], 2..5).contains("Broker 1 would remain"));
}
