//! Three members: elections, a leader that crashes or is isolated, members that come back,
//! compaction, leadership transfer.

use std::sync::atomic::Ordering;
use std::time::Duration;

use skep_log::testkit::Random;
use skep_partition::consensus::{Consensus, ConsensusEvent, Unproposed};
use skep_raft::{RaftError, Rebalanced};

use crate::support::{Cluster, proposal, runtime, until};

/// So long that even on a busy machine, members rarely start needless elections.
const QUIET: Duration = Duration::from_secs(5);
const QUICK: Duration = Duration::from_millis(400);

#[test]
fn the_preferred_member_leads_first_and_all_get_every_entry() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(1, [1, 2, 0], QUIET).await;
        assert_eq!(cluster.leader().await, 1);
        (0..5_000).for_each(|number| cluster.raft(1).propose(proposal(number)));
        cluster.all_have(0..5_000).await;
        cluster.assert_agreement();
        let handle = cluster.handle(1);
        let last = Some(cluster.last_index(1));
        let matched = [(0, last), (2, last)];
        until("what the others have", || {
            handle.metrics().matched == matched
        })
        .await;
        let seen = *cluster.handle(2).leader().borrow();
        assert_eq!(seen.leader, Some(1));
        cluster.stop_all().await;
    });
}

#[test]
fn members_that_are_short_of_cpu_change_the_leader_only_after_a_long_silence() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(3, [0, 1, 2], QUICK).await;
        cluster.net.is_patient.store(true, Ordering::Relaxed);
        cluster.all_vote().await;
        let begun = std::time::Instant::now();
        cluster.write(0).await;
        cluster.all_have(0..1).await;
        let silent = cluster.leader().await;
        cluster.net.cut_off(silent);
        let handles = [0, 1, 2].map(|node| cluster.handle(node));
        let has_changed = |node: u64| handles[node as usize].is_leader() != (node == silent);
        until("a change", || (0..3).any(has_changed)).await;
        assert!(begun.elapsed() > Duration::from_secs(2));
        until("a successor", || {
            has_changed(silent) && handles.iter().any(|it| it.is_leader())
        })
        .await;
        cluster.stop_all().await;
    });
}

#[test]
fn another_member_leads_after_a_crash_and_the_old_one_rejoins() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(2, [0, 1, 2], QUICK).await;
        for number in 0..50 {
            cluster.write(number).await;
        }
        let dead = cluster.leader().await;
        cluster.crash(dead, 7);
        for number in 50..100 {
            cluster.write(number).await;
        }
        assert_ne!(cluster.leader().await, dead);
        cluster.open(dead).await;
        cluster.all_have(0..100).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
        for node in 0..3 {
            cluster.open(node).await;
        }
        cluster.write(100).await;
        cluster.all_have(0..=100).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn isolated_leader_steps_down_and_its_entries_are_overwritten() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(3, [0, 1, 2], QUICK).await;
        cluster.write(0).await;
        let old = cluster.leader().await;
        let sink = cluster.sink(old);
        let lost = |event: &ConsensusEvent| matches!(event, ConsensusEvent::LostLeadership { .. });
        let lost_before = sink.count(lost);
        cluster.net.cut_off(old);
        for number in 1_000..1_010 {
            cluster.raft(old).propose(proposal(number));
        }
        until("the end of its leadership", || {
            sink.count(lost) > lost_before
        })
        .await;
        let refused = |event: &ConsensusEvent| {
            let why = Unproposed::NotLeader;
            matches!(event, ConsensusEvent::ProposalRefused { why: found, .. } if *found == why)
        };
        let refused_before = sink.count(refused);
        cluster.raft(old).propose(proposal(2_000));
        assert_eq!(sink.count(refused), refused_before + 1);
        for number in 1..20 {
            cluster.write(number).await;
        }
        assert_ne!(cluster.leader().await, old);
        cluster.net.heal();
        cluster.all_have(0..20).await;
        cluster.write(20).await;
        cluster.all_have(0..=20).await;
        cluster.assert_agreement();
        for number in (1_000..1_010).chain([2_000]) {
            assert!(!sink.has(&proposal(number)), "{number} was never committed");
        }
        cluster.stop_all().await;
    });
}

/// The leader has stepped down while nobody was there. A member that comes back lacks entries, and
/// no other member votes.
#[test]
fn leader_resumes_after_a_step_down_without_a_successor() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(8, [0, 1, 2], QUICK).await;
        cluster.write(0).await;
        cluster.all_have([0]).await;
        let old = cluster.leader().await;
        let others: Vec<u64> = (0..3).filter(|node| *node != old).collect();
        let handle = cluster.handle(old);
        let step_downs = handle.stats().step_downs();
        // It accepts proposals until its lease expires. The others must not elect a leader
        // meanwhile.
        others.iter().for_each(|node| cluster.net.cut_off(*node));
        for number in 1_000..1_010 {
            cluster.raft(old).propose(proposal(number));
        }
        for node in &others {
            cluster.stop(*node).await;
        }
        until("that it gives way", || {
            handle.stats().step_downs() > step_downs
        })
        .await;
        cluster.net.heal();
        cluster.open(others[0]).await;
        cluster.write(1).await;
        cluster.all_have((1_000..1_010).chain([0, 1])).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn committed_entries_survive_random_faults() {
    // New seeds each time; SKEP_RAFT_SEEDS=7..8 runs seed 7 again.
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let first = now.unwrap().as_secs();
    let seeds = match std::env::var("SKEP_RAFT_SEEDS") {
        Ok(text) => {
            let (from, to) = text.split_once("..").unwrap();
            from.parse().unwrap()..to.parse().unwrap()
        }
        Err(_) => first..first + 3,
    };
    for seed in seeds {
        println!("SKEP_RAFT_SEEDS={seed}..{}", seed + 1);
        runtime().block_on(random_faults(seed));
    }
}

async fn random_faults(seed: u64) {
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(seed, [2, 0, 1], QUICK).await;
    cluster.net.lost.store(5, Ordering::Relaxed);
    cluster.net.delay_ms_max.store(5, Ordering::Relaxed);
    let mut number = 0;
    for _ in 0..6 {
        cluster.all_vote().await;
        let unlucky = random.below(3);
        let dies = random.below(2) == 0;
        match dies {
            true => cluster.crash(unlucky, random.number()),
            false => cluster.net.cut_off(unlucky),
        }
        for _ in 0..20 {
            // Do not write to an isolated leader that has not noticed it yet.
            cluster.write(number).await;
            number += 1;
        }
        match dies {
            true => cluster.open(unlucky).await,
            false => cluster.net.heal(),
        }
        for _ in 0..5 {
            cluster.write(number).await;
            number += 1;
        }
    }
    cluster.all_have(0..number).await;
    cluster.assert_agreement();
    cluster.stop_all().await;
}

#[test]
fn returning_member_catches_up_from_the_retained_log() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(5, [0, 1, 2], QUIET).await;
        let leader = cluster.leader().await;
        cluster.write(0).await;
        cluster.all_have([0]).await;
        let away = (leader + 1) % 3;
        cluster.stop(away).await;
        (1..25_000).for_each(|number| cluster.raft(leader).propose(proposal(number)));
        cluster.all_have(0..25_000).await;
        let last = cluster.last_index(leader);
        cluster.raft(leader).state_durable(last);
        cluster.raft((leader + 2) % 3).state_durable(last);
        cluster.write(25_000).await;
        assert_eq!(cluster.raft(leader).metrics().purged, None);
        cluster.open(away).await;
        cluster.all_have(0..=25_000).await;
        cluster.assert_agreement();
        // All members have the entries now, and each drops those that its replica does not need. A
        // restarted member has nothing durable yet.
        for node in [leader, (leader + 2) % 3] {
            let mut tries = 0;
            until("the log is compacted", || {
                cluster.raft(leader).state_durable(last);
                cluster.raft(node).state_durable(last);
                cluster.raft(leader).propose(proposal(30_000 + tries));
                tries += 1;
                cluster.raft(node).metrics().purged.is_some()
            })
            .await;
        }
        cluster.stop_all().await;
    });
}

#[test]
fn leadership_is_handed_over_and_back() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(6, [0, 1, 2], QUIET).await;
        assert_eq!(cluster.leader().await, 0);
        cluster.write(0).await;
        cluster.all_have([0]).await;
        let time_limit = Duration::from_secs(30);
        let first = cluster.handle(0);
        assert_eq!(first.rebalance(time_limit).await, Ok(Rebalanced::NotNeeded));
        first.transfer_leadership(2, time_limit).await.unwrap();
        cluster.write(1).await;
        cluster.all_have(0..=1).await;
        assert_eq!(cluster.leader().await, 2);
        let refused = first.transfer_leadership(1, time_limit).await;
        assert_eq!(refused, Err(RaftError::NotLeader));
        let second = cluster.handle(2);
        until("an answer of the preferred member", || {
            second
                .metrics()
                .matched
                .iter()
                .all(|(_, index)| index.is_some())
        })
        .await;
        assert_eq!(second.rebalance(time_limit).await, Ok(Rebalanced::Moved));
        cluster.write(2).await;
        assert_eq!(cluster.leader().await, 0);
        first.hand_over(time_limit).await.unwrap();
        cluster.stop(0).await;
        cluster.write(3).await;
        assert_ne!(cluster.leader().await, 0);
        cluster.all_have(0..=3).await;
        cluster.stop_all().await;
    });
}

#[test]
fn requests_from_non_members_are_refused() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(7, [0, 1, 2], QUIET).await;
        cluster.write(0).await;
        cluster.all_have([0]).await;
        let handle = cluster.handle(1);
        for (from, request) in [
            (1, &b"\x01\x02"[..]),
            (9, &b"\x01\x02"[..]),
            (0, b"\x01\x63"),
            (0, b""),
        ] {
            let answer = handle.answer(from, request.to_vec().into()).await;
            assert!(matches!(answer, Err(RaftError::Refused(_))), "{answer:?}");
        }
        cluster.stop_all().await;
    });
}
