//! Members whose logs were truncated after a sync: they catch up from the others, and do not help
//! to elect a leader that lacks entries.

use std::time::Duration;

use skep_raft::RaftHandle;

use crate::support::{Cluster, runtime};

const QUICK: Duration = Duration::from_millis(400);

async fn start(seed: u64) -> Cluster {
    Cluster::start(seed, [0, 1, 2], QUICK).await
}

/// Requests a member's vote for a candidate whose last entry is `last`.
async fn ask_for_vote(handle: &RaftHandle, candidate: u64, last: (u64, u64)) -> Result<(), String> {
    let term = 1_000_u64;
    let numbers = [term, candidate].map(u64::to_le_bytes).concat();
    let (index, last_term) = last;
    let last = [index, last_term].map(u64::to_le_bytes).concat();
    let question = [&[1, 3, 0][..], &numbers, &[1], &last, &[0]].concat();
    let answer = handle.answer(candidate, question.into()).await;
    answer.map(|_| ()).map_err(|error| error.to_string())
}

#[test]
fn member_that_lost_entries_votes_only_for_complete_logs() {
    runtime().block_on(async {
        let mut cluster = start(1).await;
        cluster.write_all(0..50).await;
        cluster.net.cut_off(2);
        for number in 50..100 {
            cluster.write(number).await;
        }
        let (leader, other) = match cluster.leader().await {
            0 => (0, 1),
            _ => (1, 0),
        };
        let metrics = cluster.handle(leader).metrics();
        let had = (metrics.committed.unwrap().0, metrics.term);
        cluster.crash(leader, 1);
        cluster.cut_log(other, false);
        cluster.open(other).await;
        let handle = cluster.handle(other);
        assert!(handle.is_non_voting());
        let refused = ask_for_vote(&handle, 2, (had.0 - 10, had.1)).await;
        assert!(
            refused
                .unwrap_err()
                .contains("votes only for members that have")
        );
        assert_eq!(ask_for_vote(&handle, leader, had).await, Ok(()));
        cluster.net.heal();
        cluster.open(leader).await;
        cluster.write(100).await;
        cluster.all_have(0..101).await;
        cluster.all_vote().await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn two_members_with_cut_logs_catch_up_from_the_third() {
    runtime().block_on(async {
        let mut cluster = start(2).await;
        cluster.write_all(0..100).await;
        cluster.cut_log(0, false);
        cluster.cut_log(1, false);
        cluster.crash(2, 1);
        for node in 0..3 {
            cluster.open(node).await;
        }
        cluster.all_have(0..100).await;
        cluster.all_vote().await;
        cluster.write(100).await;
        cluster.all_have(0..101).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn member_with_a_log_cut_by_power_loss_catches_up() {
    runtime().block_on(async {
        let mut cluster = start(3).await;
        cluster.write_all(0..100).await;
        cluster.cut_log(1, true);
        cluster.open(1).await;
        assert!(cluster.handle(1).is_non_voting());
        cluster.all_have(0..100).await;
        cluster.all_vote().await;
        cluster.write(100).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

/// Otherwise they would silently start an empty group.
#[test]
fn group_with_all_logs_cut_is_not_taken_for_a_new_one() {
    for power_lost in [false, true] {
        runtime().block_on(async {
            let mut cluster = start(4).await;
            cluster.write_all(0..100).await;
            (0..3).for_each(|node| cluster.cut_log(node, power_lost));
            for node in 0..3 {
                cluster.open(node).await;
            }
            for node in 0..3 {
                let handle = cluster.handle(node);
                let other = (node + 1) % 3;
                assert!(ask_for_vote(&handle, other, (20, 1)).await.is_err());
                let begun = handle.answer(other, b"\x01\x06".to_vec().into()).await;
                assert!(begun.is_err() || begun.unwrap()[2] == 1);
                assert!(handle.is_non_voting());
            }
            cluster.stop_all().await;
        });
    }
}

#[test]
fn group_that_had_a_leader_does_not_start_empty() {
    runtime().block_on(async {
        let mut cluster = start(5).await;
        cluster.write_all(0..100).await;
        cluster.stop(2).await;
        (0..2).for_each(|node| cluster.lose(node));
        cluster.options.has_history = true;
        cluster.open(0).await;
        cluster.options.has_history = false;
        cluster.open(1).await;
        let handle = cluster.handle(0);
        let begun = handle.answer(1, b"\x01\x06".to_vec().into());
        assert_eq!(begun.await.unwrap()[2], 1);
        assert!(cluster.handle(0).is_non_voting() && cluster.handle(1).is_non_voting());
        cluster.stop_all().await;
    });
}
