//! Followers, and replicas that lose the leadership: how clients are answered, and whose backups
//! are continued.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::Place;
use skep_partition::{ConsensusEvent, Event, Refusal, Unproposed};
use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, EpochEntry, Key, LogEntry, ProcessInstanceIntent,
    values,
};

fn consensus(place: &mut Place, event: ConsensusEvent) {
    place.handle(Event::Consensus(event));
}

fn checkpoint(id: i64) -> Command {
    let value = values::Checkpoint {
        checkpoint_id: id,
        ..Default::default()
    };
    Command::new(Key::NONE, CheckpointIntent::Create, value)
}

fn frozen(place: &Place) -> Vec<CheckpointId> {
    let frozen = place.replica.inspect().frozen;
    frozen.iter().map(|backup| backup.checkpoint_id).collect()
}

/// An epoch entry of another leader.
fn other_epoch() -> bytes::Bytes {
    LogEntry::Epoch(EpochEntry {
        nonce: 99,
        time: 1_700_000_000_000,
    })
    .encode()
}

#[test]
fn only_proposed_commands_may_execute_after_lost_leadership() {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    let on_their_way = [place.submit(Place::creation("")), {
        place.run();
        place.submit(Place::creation(""))
    }];
    place.run();
    let waiting = place.submit(Place::creation(""));
    place.run();
    consensus(&mut place, ConsensusEvent::LostLeadership { term: 1 });
    for request in on_their_way {
        assert_eq!(place.refusal(request), Some(Refusal::LeaderLost));
    }
    assert_eq!(place.refusal(waiting), Some(Refusal::NotLeader));
    let late = place.submit(Place::creation(""));
    place.run();
    assert_eq!(place.refusal(late), Some(Refusal::NotLeader));
}

#[test]
fn command_overtaken_by_another_epoch_is_not_executed() {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    let request = place.submit(Place::creation(""));
    let proposed = place.run();
    place.commit_all(vec![other_epoch()]);
    assert!(!place.replica.is_leading());
    assert_eq!(place.refusal(request), Some(Refusal::NotLeader));
    // The batch is in the log after all, and is fenced.
    place.commit_all(proposed);
    consensus(&mut place, ConsensusEvent::BecameLeader { term: 3 });
    place.settle();
    assert_eq!(place.activate(), []);
}

#[test]
fn refused_epoch_is_proposed_again_after_a_delay() {
    let mut place = Place::new(&[]);
    let refused = || ConsensusEvent::ProposalRefused {
        why: Unproposed::NotLeader,
        reason: "for a test".to_owned(),
    };
    consensus(&mut place, ConsensusEvent::BecameLeader { term: 1 });
    assert_eq!(place.run().len(), 1);
    consensus(&mut place, refused());
    assert_eq!(place.run().len(), 0);
    let wait = place.replica.wake_in().unwrap();
    assert!(wait > 0);
    place.now += wait;
    place.settle();
    assert!(place.replica.is_leading());
    // A replica that is no longer the leader ignores this event.
    consensus(&mut place, ConsensusEvent::LostLeadership { term: 1 });
    consensus(&mut place, refused());
    assert_eq!(place.run().len(), 0);
    assert_eq!(place.replica.wake_in(), None);
}

#[test]
fn follower_keeps_backups_under_way_and_continues_as_leader() {
    let mut leader = Place::new(&[]);
    leader.lead();
    leader.deploy_task();
    leader.ask(checkpoint(1)).unwrap();
    leader.ask(checkpoint(2)).unwrap();
    assert_eq!(
        leader.uploads(),
        [CheckpointId::new(1), CheckpointId::new(2)]
    );

    let mut follower = Place::new(&leader.log);
    assert_eq!(
        frozen(&follower),
        [CheckpointId::new(1), CheckpointId::new(2)]
    );
    assert_eq!(follower.uploads(), []);

    let known = leader.log.len();
    leader.handle(Event::BackupEnded {
        checkpoint_id: CheckpointId::new(1),
        result: Ok(()),
    });
    leader.settle();
    assert_eq!(frozen(&leader), [CheckpointId::new(2)]);
    follower.commit_all(leader.log[known..].to_vec());
    assert_eq!(frozen(&follower), [CheckpointId::new(2)]);

    consensus(&mut follower, ConsensusEvent::BecameLeader { term: 2 });
    follower.settle();
    assert_eq!(follower.uploads(), [CheckpointId::new(2)]);
    follower.handle(Event::BackupEnded {
        checkpoint_id: CheckpointId::new(2),
        result: Ok(()),
    });
    follower.settle();
    assert_eq!(frozen(&follower), []);
}

#[test]
fn upload_unconfirmed_at_a_leader_change_is_repeated() {
    let mut place = Place::new(&[]);
    place.lead();
    place.ask(checkpoint(1)).unwrap();
    consensus(&mut place, ConsensusEvent::LostLeadership { term: 1 });
    place.handle(Event::BackupEnded {
        checkpoint_id: CheckpointId::new(1),
        result: Err("the store is away".to_owned()),
    });
    place.settle();
    assert_eq!(frozen(&place), [CheckpointId::new(1)]);
    consensus(&mut place, ConsensusEvent::BecameLeader { term: 2 });
    place.settle();
    assert_eq!(
        place.uploads(),
        [CheckpointId::new(1), CheckpointId::new(1)]
    );
}

#[test]
fn replica_reports_applied_bytes_to_consensus() {
    let mut leader = Place::new(&[]);
    leader.lead();
    leader.deploy_task();
    let mut follower = Place::new(&leader.log);
    let bytes: usize = leader.log.iter().map(bytes::Bytes::len).sum();
    assert_eq!(follower.replica.consensus().taken, bytes);
}

#[test]
fn a_new_leader_resumes_what_its_predecessor_suspended() {
    let command = |instance: Key, intent: ProcessInstanceIntent| {
        Command::new(instance, intent, values::ProcessInstance::default())
    };
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    let instance = place.create();
    let suspend = command(instance, ProcessInstanceIntent::Suspend);
    place.ask(suspend).unwrap();
    let mut next = Place::new(&place.log);
    next.now = place.now;
    next.lead();
    assert_eq!(next.activate(), []);
    let resume = command(instance, ProcessInstanceIntent::Resume);
    next.ask(resume).unwrap();
    assert_eq!(next.activate().len(), 1);
}
