//! Groups that grow and shrink under load. `group.rs` checks all the time that a term has one leader
//! and that no committed entry is replaced.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use skep_raft::testkit::Faults;
use skep_raft::{RaftError, Rebalanced, Reconfiguration};
use tokio::time::Duration;

use crate::group::{Group, simulate};

const SIZES: [&[u64]; 5] = [&[0, 1], &[0, 1, 2], &[0, 1, 2, 3, 4], &[4, 3, 1], &[3]];

fn run(scenario: impl AsyncFnOnce(&mut Group)) {
    simulate(1, Faults::NONE, scenario);
}

#[test]
fn growing_and_shrinking_never_interrupts_the_leader() {
    run(async |group| {
        for voters in [
            &[0, 1][..],
            &[0, 1, 2],
            &[0, 1, 2, 3, 4],
            &[0, 1, 2],
            &[0, 1],
            &[0],
        ] {
            group.change(voters).await;
            group.pass(1_000).await;
            let leader = group.handle(0);
            assert_eq!(leader.has_others(), voters.len() > 1);
            assert_eq!(leader.stats().sent().count(), voters.len() - 1);
        }
        assert_eq!((group.lost_leaderships, group.snapshots), (0, 0));
        assert_eq!(group.handle(0).metrics().term, 1);
    });
}

/// Interrupts a change at a random point.
async fn disturb(group: &mut Group, voters: &[u64]) {
    let steps = group.random.below(8);
    if steps > 0 {
        group.attempt(voters, &[], steps).await;
    } else if let Some(leader) = group.leader().map(|leader| group.handle(leader)) {
        // Between two entries of one change.
        let moment = Duration::from_millis(group.random.below(30));
        let _ = tokio::time::timeout(moment, leader.reconfigure(voters, &[])).await;
    }
    let nodes = group.nodes();
    let any = nodes[group.random.below(nodes.len() as u64) as usize];
    let victim = [any, group.leader().unwrap_or(any)][group.random.below(2) as usize];
    match group.random.below(5) {
        0 => group.restart(victim).await,
        1 => {
            nodes.iter().for_each(|node| group.crash(*node));
            for node in nodes {
                group.open(node).await;
            }
        }
        kind => {
            match kind {
                2 => group.crash(victim),
                _ => group.net.cut_off(victim),
            }
            for _ in 0..group.random.below(4) {
                group.attempt(voters, &[], 10).await;
                group.pass(500).await;
            }
            group.net.heal();
            if kind == 2 {
                group.open(victim).await;
            }
        }
    }
}

#[test]
fn crashes_and_partitions_during_changes_lose_nothing() {
    let seeds = std::env::var("SKEP_RAFT_SEEDS").unwrap_or_else(|_| "0..4".to_owned());
    let (from, to) = seeds.split_once("..").unwrap();
    for seed in from.parse::<u64>().unwrap()..to.parse().unwrap() {
        simulate(seed, Faults::NONE, async |group| {
            group.compacts = seed % 2 == 1;
            group
                .net
                .delay_ms_max
                .store(seed % 3 * 5, Ordering::Relaxed);
            group.pass(2_000).await;
            for voters in SIZES {
                group.admit(voters).await;
                for _ in 0..3 {
                    disturb(group, voters).await;
                }
                group.change(voters).await;
            }
            group.restart(3).await;
            group.commits().await;
            assert_eq!(group.snapshots > 0, group.compacts, "seed {seed}");
        });
    }
}

#[test]
fn leader_that_is_removed_hands_over_first() {
    run(async |group| {
        group.change(&[0, 1, 2]).await;
        let outcome = group.attempt(&[2, 1], &[], 40).await;
        assert_eq!(outcome, Some(Reconfiguration::HandedOver));
        assert_eq!(group.handle(0).members().voters.len(), 3);
        let again = group.handle(0).reconfigure(&[2, 1], &[]).await;
        assert_eq!(again, Err(RaftError::NotLeader));
        group.change(&[2, 1]).await;
        // No voter stays.
        group.change(&[5]).await;
        assert_eq!(group.leader(), Some(5));
    });
}

#[test]
fn next_leader_finishes_a_joint_configuration() {
    for voters in [&[0, 1, 2, 3, 4][..], &[1, 2]] {
        run(async |group| {
            group.change(&[0, 1, 2]).await;
            group.admit(&[3, 4]).await;
            group.reach(&[0, 1, 2], &[3, 4]).await;
            let leader = group.handle(0);
            let is_joint = async {
                while leader.members().voters.len() < 5 {
                    tokio::task::yield_now().await;
                }
            };
            tokio::select! {
                biased;
                () = is_joint => {}
                outcome = leader.reconfigure(&[0, 1, 2, 3, 4], &[]) => panic!("{outcome:?}"),
            }
            group.commits().await;
            assert!(!leader.members().is_settled);
            group.crash(0);
            group.change(voters).await;
        });
    }
}

#[test]
fn dead_member_is_replaced_but_no_quorum_is_given_up() {
    run(async |group| {
        group.change(&[0, 1, 2]).await;
        group.crash(2);
        group.pass(1_000).await;
        let outcome = group.attempt(&[0, 2], &[], 40).await;
        let is_explained =
            matches!(&outcome, Some(Reconfiguration::Blocked(why)) if why.contains("[2] cannot"));
        assert!(is_explained, "{outcome:?}");
        group.change(&[0, 1, 3]).await;
        assert_eq!(group.lost_leaderships, 0);
    });
}

#[test]
fn removed_node_joins_again_with_an_empty_log() {
    for compacts in [false, true] {
        run(async |group| {
            group.compacts = compacts;
            for voters in [&[0, 1][..], &[1], &[1, 0], &[0], &[0, 1]] {
                group.pass(1_500).await;
                group.change(voters).await;
            }
            assert_eq!(group.snapshots > 0, compacts);
        });
    }
}

#[test]
fn empty_learner_never_starts_a_group() {
    run(async |group| {
        group.crash(0);
        group.admit(&[1, 2]).await;
        for _ in 0..2 {
            group.pass(5_000).await;
            let learner = group.handle(1);
            assert!(learner.is_non_voting());
            assert_eq!((group.leader(), learner.metrics().term), (None, 0));
            group.restart(1).await;
        }
    });
}

#[test]
fn learner_never_gets_the_leadership() {
    run(async |group| {
        group.admit(&[1]).await;
        group.reach(&[0], &[1]).await;
        let (leader, second) = (group.handle(0), Duration::from_secs(1));
        leader.set_placement(&[1, 0]);
        assert!(group.handle(1).is_non_voting());
        assert!(!leader.has_others() && leader.successors().is_empty());
        assert!(leader.transfer_leadership(1, second).await.is_err());
        let rebalanced = leader.rebalance(second).await;
        assert!(matches!(rebalanced, Ok(Rebalanced::NotPossible(_))));
        group.crash(1);
        group.pass(3_000).await;
        assert_eq!((group.leader(), group.lost_leaderships), (Some(0), 0));
    });
}

#[test]
fn learner_catches_up_under_load_without_any_turn() {
    run(async |group| {
        group.pass(3_000).await;
        group.net.has_commands.store(true, Ordering::Relaxed);
        group.change(&[0, 1]).await;
        assert!(!group.net.turns_asked.lock().unwrap().is_empty());
    });
}

#[test]
fn members_restart_while_the_record_lags() {
    run(async |group| {
        group.admit(&[1]).await;
        group.reach(&[0, 1], &[]).await;
        group.restart(0).await;
        group.restart(1).await;
        group.commits().await;
        group.record(&[0, 1]);
        group.reach(&[0], &[]).await;
        group.crash(1);
        group.restart(0).await;
        group.commits().await;
        group.open(1).await;
        let term = group.handle(0).metrics().term;
        group.pass(5_000).await;
        assert_eq!(
            (group.leader(), group.handle(0).metrics().term),
            (Some(0), term)
        );
    });
}

/// It would give the ids of entries that only the learner has to others.
#[test]
fn member_that_has_had_a_learner_does_not_resume_its_term() {
    run(async |group| {
        group.restart(0).await;
        group.commits().await;
        assert_eq!(group.handle(0).metrics().term, 2);
        group.attempt(&[0], &[1], 2).await;
        group.reach(&[0], &[]).await;
        group.restart(0).await;
        group.commits().await;
        assert_eq!(group.handle(0).metrics().term, 3);
    });
}

#[test]
fn group_that_started_alone_has_a_lease_once_it_has_grown() {
    run(async |group| {
        group.change(&[0, 1, 2]).await;
        group.net.cut_off(0);
        let is_replaced = |it: &Group| !it.handle(0).is_leader() && it.leader().is_some();
        group.until("another leader", is_replaced).await;
        group.net.heal();
        group.commits().await;
    });
}

#[test]
fn lost_volume_does_not_revive_an_old_membership() {
    run(async |group| {
        group.attempt(&[0], &[1], 2).await;
        group.pass(3_000).await;
        group.change(&[0, 1, 2]).await;
        group.lose_volume(0);
        group.commits().await;
        // It gets the log only up to a point at which it was the only voter.
        group.is_loaded = false;
        group.net.has_commands.store(true, Ordering::Relaxed);
        group.net.turns.add_permits(40);
        group.open(0).await;
        let is_only_voter = |it: &Group| it.handle(0).members().voters == BTreeSet::from([0]);
        group.until("the old membership", is_only_voter).await;
        group.net.cut_off(0);
        for _ in 0..2 {
            group.pass(5_000).await;
            assert!(is_only_voter(group) && group.handle(0).is_non_voting());
            assert!(!group.handle(0).is_leader());
            group.restart(0).await;
        }
        group.net.heal();
        group.is_loaded = true;
        group
            .until("its vote", |it| !it.handle(0).is_non_voting())
            .await;
        assert_eq!(group.handle(0).members().voters.len(), 3);
    });
}

#[test]
fn member_that_lost_only_its_log_learns_the_membership() {
    run(async |group| {
        group.compacts = true;
        group.change(&[0, 1, 2]).await;
        group.admit(&[3]).await;
        group.reach(&[0, 1, 2, 3], &[]).await;
        group.commits().await;
        group.lose_log(1);
        group.open(1).await;
        group
            .until("its vote", |it| !it.handle(1).is_non_voting())
            .await;
        assert_eq!(group.handle(1).members().voters.len(), 4);
    });
}

#[test]
fn copy_from_before_the_group_grew_is_refused() {
    run(async |group| {
        group.crash(0);
        group.voters = vec![0, 1, 2];
        let refused = group.try_open(0, None).await.unwrap_err().to_string();
        assert!(refused.contains("node 0 is the only voter"), "{refused}");
    });
}

#[test]
fn one_survivor_continues_by_force() {
    run(async |group| {
        group.change(&[0, 1, 2]).await;
        group.is_loaded = false;
        group.pass(200).await;
        (0..3).for_each(|node| group.crash(node));
        force(group, 2, &[2]).await;
        assert!(group.handle(2).metrics().term > 1_000);
        // The record does not know of it yet.
        group.crash(2);
        force(group, 2, &[2]).await;
        group.is_loaded = true;
        group.commits().await;
        group.record(&[2]);
        group.change(&[2, 0]).await;
    });
}

#[test]
fn two_survivors_continue_by_force() {
    run(async |group| {
        group.change(&[0, 1, 2, 3, 4]).await;
        group.lose_volume(4);
        group.is_loaded = false;
        group.pass(200).await;
        let survivor = group.handle(3).standing().last;
        (0..4).for_each(|node| group.crash(node));
        group.open(4).await;
        group.try_open(3, Some(&[3, 4])).await.unwrap();
        group.handle(4).recover(survivor, 100_000).await;
        group.is_loaded = true;
        group.commits().await;
        group.record(&[3, 4]);
        group.change(&[3, 4, 0]).await;
    });
}

#[test]
fn repeated_force_does_not_undo_what_the_survivors_did() {
    run(async |group| {
        group.change(&[0, 1, 2, 3, 4]).await;
        group.is_loaded = false;
        group.pass(200).await;
        (0..3).for_each(|node| group.crash(node));
        force(group, 2, &[2, 3, 4]).await;
        group.is_loaded = true;
        group.commits().await;
        group.crash(2);
        group.commits().await;
        group.try_open(2, Some(&[2, 3, 4])).await.unwrap();
        group.commits().await;
    });
}

#[test]
fn force_works_from_a_learner_but_not_from_an_empty_log() {
    run(async |group| {
        group.admit(&[1, 2]).await;
        group.reach(&[0], &[1]).await;
        group.is_loaded = false;
        group.pass(200).await;
        (0..3).for_each(|node| group.crash(node));
        for empty in [2, 3] {
            let refused = group.try_open(empty, Some(&[empty])).await.unwrap_err();
            assert!(refused.to_string().contains("no usable log"), "{refused}");
        }
        force(group, 1, &[1]).await;
        group.is_loaded = true;
        group.commits().await;
    });
}

#[test]
fn early_vote_is_found() {
    let survives_an_absent_learner = |early_vote| {
        let faults = Faults {
            early_vote,
            ..Faults::NONE
        };
        simulate(1, faults, async |group| {
            group.attempt(&[0, 1], &[], 40).await;
            let end = group.end();
            group.pass(1_000).await;
            group.end() > end && group.lost_leaderships == 0
        })
    };
    assert!(survives_an_absent_learner(false));
    assert!(!survives_an_absent_learner(true));
}

/// Opens a survivor with forced voters, and waits until it leads.
async fn force(group: &mut Group, node: u64, voters: &[u64]) {
    group.try_open(node, Some(voters)).await.unwrap();
    group
        .until("it leads", |it| it.leader() == Some(node))
        .await;
    assert_eq!(
        group.handle(node).members().voters,
        voters.iter().copied().collect()
    );
}
