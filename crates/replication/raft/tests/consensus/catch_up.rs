//! Members that are behind while the leader's node has commands: they get the log in turns, unless
//! they would never catch up, or somebody waits for them.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use skep_partition::consensus::Consensus;
use skep_raft::Rebalanced;

use crate::support::{Cluster, runtime, until};

/// So long that even on a busy machine, nobody starts a needless election.
const QUIET: Duration = Duration::from_secs(20);

const ENTRY_BYTES: usize = 16 << 10;
/// Entries of a megabyte, which a member gets without a turn.
const MEGABYTE: usize = (1 << 20) / ENTRY_BYTES;

/// Commits entries, one after the other.
async fn write(cluster: &mut Cluster, entries: usize) {
    let sink = cluster.sink(0);
    for _ in 0..entries {
        let known = sink.count(|_| true);
        cluster.raft(0).propose(Bytes::from(vec![7; ENTRY_BYTES]));
        sink.since(known).await;
    }
}

/// A cluster with commands, whose member 2 has just come back and lacks so many entries.
async fn behind(entries: usize) -> Cluster {
    let mut cluster = Cluster::start(1, [0, 1, 2], QUIET).await;
    cluster.write(0).await;
    cluster.all_have([0]).await;
    fall_behind(&mut cluster, entries).await;
    cluster
}

async fn fall_behind(cluster: &mut Cluster, entries: usize) {
    cluster.net.cut_off(2);
    write(cluster, entries).await;
    cluster.net.has_commands.store(true, Ordering::Relaxed);
    cluster.net.heal();
}

fn lacks(cluster: &Cluster) -> usize {
    (cluster.last_index(0).0).saturating_sub(cluster.last_index(2).0) as usize
}

fn asked(cluster: &Cluster) -> Vec<usize> {
    cluster.net.turns_asked.lock().unwrap().clone()
}

#[test]
fn a_member_that_is_a_little_behind_needs_no_turn() {
    runtime().block_on(async {
        let mut cluster = behind(MEGABYTE - 1).await;
        until("it has caught up", || lacks(&cluster) == 0).await;
        assert_eq!(asked(&cluster), [0_usize; 0]);
        cluster.stop_all().await;
    });
}

#[test]
fn a_member_that_is_far_behind_gets_a_small_piece_in_each_turn() {
    runtime().block_on(async {
        let mut cluster = behind(4 * MEGABYTE).await;
        cluster.net.turns.add_permits(1_000);
        until("it has caught up", || lacks(&cluster) == 0).await;
        let asked = asked(&cluster);
        assert!(asked.iter().all(|bytes| *bytes <= 80 << 10), "{asked:?}");
        assert!(asked.iter().sum::<usize>() >= 2 << 20, "{asked:?}");
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn a_member_catches_up_without_any_turn_while_the_log_grows() {
    runtime().block_on(async {
        let mut cluster = behind(4 * MEGABYTE).await;
        until("it asks for a turn", || !asked(&cluster).is_empty()).await;
        write(&mut cluster, 5 * MEGABYTE).await;
        until("it has caught up", || lacks(&cluster) == 0).await;
        cluster.assert_agreement();
        cluster.stop_all().await;
    });
}

#[test]
fn commits_do_not_wait_for_turns_when_the_other_member_fails() {
    runtime().block_on(async {
        let mut cluster = behind(4 * MEGABYTE).await;
        until("it asks for a turn", || !asked(&cluster).is_empty()).await;
        cluster.stop(1).await;
        cluster.write(1).await;
        cluster.all_have([1]).await;
        cluster.stop_all().await;
    });
}

#[test]
fn the_preferred_leader_needs_no_turns_to_get_its_leadership_back() {
    runtime().block_on(async {
        let mut cluster = Cluster::start(1, [2, 0, 1], QUIET).await;
        cluster.write(0).await;
        cluster.all_have([0]).await;
        let moved = cluster.handle(2).transfer_leadership(0, QUIET).await;
        moved.unwrap();
        cluster.write(1).await;
        fall_behind(&mut cluster, 20 * MEGABYTE).await;
        until("it asks for a turn", || !asked(&cluster).is_empty()).await;
        let unheard = Ok(Rebalanced::NotPossible("node 2 can't be reached".into()));
        let mut moved = unheard.clone();
        while moved == unheard {
            tokio::task::yield_now().await;
            moved = cluster.handle(0).rebalance(QUIET * 3).await;
        }
        assert_eq!(moved, Ok(Rebalanced::Moved));
        cluster.stop_all().await;
    });
}
