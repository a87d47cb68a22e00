//! Members that were restored again, emptied or rolled back.

use std::fs;
use std::path::Path;
use std::time::Duration;

use skep_log::testkit::MemFiles;
use skep_protocol::Index;
use skep_raft::RaftOptions;

use crate::support::{Cluster, Disk, runtime, until};

fn options() -> RaftOptions {
    RaftOptions {
        heartbeat: Duration::from_millis(30),
        election_timeout: Duration::from_millis(300),
        first_term: 1_000,
        ..RaftOptions::new(0, vec![1, 2, 0])
    }
}

async fn start(is_restored: bool) -> Cluster {
    let options = RaftOptions {
        applied: is_restored.then_some((Index(1), 0)),
        ..options()
    };
    let disks = std::array::from_fn(|_| Disk::Memory(MemFiles::new()));
    let mut cluster = Cluster::on(disks, 1, options).await;
    cluster.write_all(0..3).await;
    cluster.options.first_term = 2_000;
    cluster
}

/// Waits until a member has tried in vain to be elected.
async fn fails_elections(cluster: &mut Cluster, node: u64) {
    let member = cluster.handle(node);
    let before = member.stats().missed();
    until("failed elections", || {
        assert!(!member.is_leader());
        member.stats().missed() > before + 2
    })
    .await;
}

#[test]
fn member_that_is_restored_again_does_not_vote() {
    runtime().block_on(async {
        let mut cluster = start(true).await;
        cluster.stop(1).await;
        cluster.write(3).await;
        cluster.stop(0).await;
        cluster.lose(2);
        cluster.open(2).await;
        cluster.open(1).await;
        fails_elections(&mut cluster, 1).await;
        cluster.open(0).await;
        cluster.all_vote().await;
        cluster.all_have(0..4).await;
    });
}

#[test]
fn leader_without_a_successor_stands_for_election_again() {
    runtime().block_on(async {
        let mut cluster = start(false).await;
        let leader = cluster.leader().await;
        cluster.net.cut_off(leader);
        let member = cluster.handle(leader);
        until("the step-down", || member.stats().step_downs() > 0).await;
        fails_elections(&mut cluster, leader).await;
        cluster.net.heal();
        cluster.write(3).await;
        cluster.all_have(0..4).await;
    });
}

#[test]
fn lost_quorum_waits_until_it_is_recovered() {
    for is_restored in [false, true] {
        runtime().block_on(async {
            let mut cluster = start(is_restored).await;
            cluster.stop_all().await;
            cluster.open(0).await;
            for node in [1, 2] {
                cluster.lose(node);
                cluster.open(node).await;
            }
            fails_elections(&mut cluster, 0).await;
            assert_eq!(cluster.handle(1).standing().requires, None);
            let survivor = cluster.handle(0).standing().last;
            for node in 0..3 {
                cluster.handle(node).recover(survivor, 3_000).await;
            }
            cluster.all_vote().await;
            cluster.write(3).await;
            cluster.all_have(0..4).await;
        });
    }
}

#[test]
fn returning_member_keeps_entries_that_the_leader_lacks() {
    for is_restored in [false, true] {
        runtime().block_on(async {
            let mut cluster = start(is_restored).await;
            cluster.net.cut_off(0);
            cluster.lose(1);
            cluster.lose(2);
            cluster.open(1).await;
            cluster.open(2).await;
            let (survivor, last) = (cluster.handle(0), cluster.last_index(0));
            for number in 10..20 {
                cluster.write(number).await;
            }
            cluster.net.heal();
            until("the conflict", || survivor.has_diverged()).await;
            cluster.write(20).await;
            assert_eq!(cluster.last_index(0), last);
            assert!(survivor.standing().last.index >= last.0);
        });
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

#[test]
fn rolled_back_quorum_elects_the_intact_member() {
    runtime().block_on(async {
        let root = tempfile::tempdir().unwrap();
        let path = |node: u64| root.path().join(node.to_string());
        let disks = [0, 1, 2].map(|node| Disk::Real(path(node)));
        let mut cluster = Cluster::on(disks, 1, options()).await;
        cluster.write_all(0..1).await;
        for node in [1, 2] {
            cluster.stop(node).await;
            copy(&path(node), &path(node + 10));
            cluster.open(node).await;
        }
        cluster.write_all(1..5).await;
        // A leader that has stepped down no longer learns terms from the answers to its heartbeats.
        while let leader @ 1.. = cluster.leader().await {
            let _ = cluster
                .handle(leader)
                .transfer_leadership(0, Duration::from_secs(5))
                .await;
        }
        let step_downs = cluster.handle(0).stats().step_downs();
        for node in [1, 2] {
            cluster.stop(node).await;
            fs::remove_dir_all(path(node)).unwrap();
            fs::rename(path(node + 10), path(node)).unwrap();
        }
        let intact = cluster.handle(0);
        until("the end of the lease", || {
            intact.stats().step_downs() > step_downs || intact.metrics().leader != Some(0)
        })
        .await;
        cluster.options.first_term = 2_000;
        cluster.open(1).await;
        cluster.open(2).await;
        cluster.write(5).await;
        cluster.all_have(0..6).await;
        cluster.assert_agreement();
    });
}
