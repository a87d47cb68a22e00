//! How a partition records its feature level.

use bytes::Bytes;
use skep_partition::{Bookkeeping, ConsensusEvent, Event, Role, into_layer};
use skep_protocol::{FEATURE_LEVEL_KEY, FeatureLevel, Index, LogEntry, WriteOp};
use skep_state::Layer;

use crate::support::Place;

const LEVEL: FeatureLevel = FeatureLevel::LATEST;

/// A leader whose epoch has begun, and the barrier that it has proposed.
fn with_barrier_in_flight() -> (Place, Bytes) {
    let mut place = Place::new(&[]);
    place.replica.effects().target_level = Some(LEVEL);
    place.handle(Event::Consensus(ConsensusEvent::BecameLeader { term: 1 }));
    let epoch = place.run();
    place.commit_all(epoch);
    place.submit(Place::creation(""));
    let [barrier] = <[Bytes; 1]>::try_from(place.run()).unwrap();
    (place, barrier)
}

#[test]
fn new_leader_serves_only_after_its_barrier() {
    let (mut place, barrier) = with_barrier_in_flight();
    let effects = place.replica.effects();
    assert_eq!(
        (effects.role, effects.level),
        (None, Some(FeatureLevel::UNRECORDED))
    );
    place.commit_all(vec![barrier]);
    let effects = place.replica.effects();
    assert_eq!(
        (effects.role, effects.level),
        (Some(Role::Leader), Some(LEVEL))
    );
    assert_eq!(place.run().len(), 1, "the waiting command follows");
}

#[test]
fn lost_barrier_is_proposed_again() {
    let (mut place, _) = with_barrier_in_flight();
    place.handle(Event::Consensus(ConsensusEvent::LostLeadership { term: 1 }));
    place.lead();
    assert_eq!(place.replica.effects().level, Some(LEVEL));
}

#[test]
fn level_is_stored_replicated_and_never_lowered() {
    let mut place = Place::new(&[]);
    place.lead();
    place.flush_all();
    place.deploy_task();
    place.flush_all();
    // The node allows no level here, and the leader raises the state all the same.
    let stored = Bookkeeping::read(&*place.store).unwrap();
    assert_eq!(stored.feature_level(), FeatureLevel::MINIMUM);
    place.replica.effects().target_level = Some(LEVEL);
    place.settle();
    place.flush_all();
    assert_eq!(
        Bookkeeping::read(&*place.store).unwrap().state_version,
        LEVEL.0
    );
    let mut other = Place::new(&place.log);
    other.lead();
    other.create();
    assert_eq!(other.replica.inspect().bookkeeping.feature_level(), LEVEL);
}

#[test]
fn replay_of_a_stored_barrier_raises_the_state_version() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/batch-v1-barrier.bin"
    );
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, with_barrier_in_flight().1).unwrap();
    }
    let mut replayed = Layer::default();
    for (key, op) in LogEntry::writes(&std::fs::read(path).unwrap()).unwrap() {
        replayed.write(key, into_layer(op));
    }
    let mut restored = Bookkeeping::default();
    restored.adopt_level_of(&replayed).unwrap();
    assert_eq!(restored.state_version, 3);
}

#[test]
fn barrier_of_a_later_release_stops_replica_and_replay() {
    let (leader, barrier) = with_barrier_in_flight();
    let LogEntry::Batch(mut batch) = LogEntry::decode(&barrier).unwrap() else {
        panic!("a barrier is a batch");
    };
    let later = FeatureLevel(FeatureLevel::LATEST.0 + 1).encode();
    batch.writes = vec![(Bytes::from_static(&FEATURE_LEVEL_KEY), WriteOp::Put(later))];
    let entry = LogEntry::Batch(batch).encode();
    assert!(LogEntry::writes(&entry).is_err());
    let committed = ConsensusEvent::Committed {
        index: Index(2),
        term: 1,
        entry,
    };
    let mut follower = Place::new(&leader.log);
    let applied = follower
        .replica
        .handle(Event::Consensus(committed), leader.clocks());
    let error = applied.unwrap_err().to_string();
    assert!(error.contains("feature level"), "{error}");
}
