//! Loss of data: a node crashes, and its disk comes back empty, without the log, or without one
//! partition's state; or a file of the log was cut, overwritten or replaced by an older copy.
//!
//! **Invariant**: a group never loses more than it can tolerate. After each loss, a majority still
//! has its data and voting rights, and knows that the group has had a leader; docs/guides/cluster.md
//! asks operators to ensure this. After a restore, the members' state is proof of that.

use skep_log::GroupLog;
use skep_partition::LocalPosition;
use skep_state::{MemoryStore, StateError, Store};

use crate::cluster::LogDamage;
use crate::violation::{Check, Violation};
use crate::world::{Place, World};

/// Offset of the flags in a group's blob, and the flag of a non-voting member:
/// docs/internals/formats/raft-entry.md.
const BLOB_FLAGS: usize = 1;
const NO_VOTE: u8 = 8;

/// The lost data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// The log, and the states of all partitions.
    Disk,
    /// The log.
    Log,
    /// Part of the log.
    Part(LogDamage),
    /// The state of one partition.
    State(usize),
}

impl Loss {
    fn concerns(self, partition: usize) -> bool {
        match self {
            Loss::Disk | Loss::Log | Loss::Part(_) => true,
            Loss::State(lost) => lost == partition,
        }
    }

    const fn is_of_log(self) -> bool {
        matches!(self, Loss::Disk | Loss::Log)
    }

    const fn is_of_states(self) -> bool {
        matches!(self, Loss::Disk | Loss::State(_))
    }
}

/// Whether a member has voting rights and entries of some leader, even after a crash.
fn is_whole(log: &GroupLog) -> bool {
    let blob = log.durable_meta();
    let votes = blob.is_some_and(|blob| {
        blob.get(BLOB_FLAGS)
            .is_some_and(|flags| flags & NO_VOTE == 0)
    });
    votes && log.durable_next().is_ok_and(|next| next > 1)
}

impl World {
    /// Notes which of a node's members have all their data.
    pub fn note_whole(&mut self, node: usize) {
        for partition in 0..self.partitions.len() {
            let place = Place { partition, node };
            // A member without its state drops the remaining log as soon as it starts.
            let log = self.cluster.as_ref().and_then(|all| all.log(place));
            let state_lost = self.host(place).state_lost;
            skep_protocol::marks::hit_if("log-without-state", || state_lost && log.is_some());
            if let Some(log) = log.filter(|_| !state_lost) {
                let whole = is_whole(&log);
                self.host(place).whole = whole;
                if whole {
                    self.partitions[partition].logs.votes(node);
                }
            }
        }
    }

    /// Whether each affected group can tolerate a loss.
    pub fn is_bearable(&mut self, node: usize, loss: Loss) -> bool {
        let nodes = self.nodes.len();
        (0..nodes).for_each(|node| self.note_whole(node));
        let mut concerned = (0..self.partitions.len()).filter(|one| loss.concerns(*one));
        concerned.all(|partition| {
            let hosts = self.partitions[partition].hosts.iter().enumerate();
            let whole = hosts.filter(|(other, host)| *other != node && host.whole);
            whole.count() > nodes / 2
        })
    }

    /// Crashes a node, loses data if the groups tolerate it, and restarts the node after a while.
    pub fn lose_something(&mut self, node: usize) -> Check {
        let partition = self.random.below(self.partitions.len() as u64) as usize;
        let loss = *self.random.pick(&[
            Loss::Disk,
            Loss::Log,
            Loss::Part(LogDamage::Cut),
            Loss::Part(LogDamage::Wiped),
            Loss::Part(LogDamage::SetBack),
            Loss::State(partition),
        ]);
        let bearable = self.is_bearable(node, loss);
        self.crash_for_a_while(node)?;
        // The node may have been down already.
        if bearable {
            self.lose(node, loss)?;
        }
        Ok(())
    }

    /// Loses data of a node that is down.
    pub fn lose(&mut self, node: usize, loss: Loss) -> Check {
        if let (Some(cluster), Loss::Part(damage)) = (&mut self.cluster, loss)
            && !cluster.damage_log(node, damage)
        {
            return Ok(());
        }
        self.note(|| format!("node {node} has lost data: {loss:?}"));
        self.counts.losses += 1;
        if let Some(cluster) = &mut self.cluster
            && loss.is_of_log()
        {
            cluster.lose_log(node);
            if loss == Loss::Disk {
                cluster.lose_notes(node);
            }
        }
        for partition in (0..self.partitions.len()).filter(|one| loss.concerns(*one)) {
            let host = self.host(Place { partition, node });
            host.whole = false;
            if loss.is_of_states() {
                host.store = MemoryStore::default();
                host.installed = None;
                host.unsynced = None;
                host.state_lost = true;
            }
            let stored = stored(&host.store)?;
            if matches!(loss, Loss::Log | Loss::Part(_)) {
                // The log's entries are in this state.
                host.installed = host.installed.max(stored.checked_sub(1));
            }
            self.partitions[partition].logs.lost(node, stored);
        }
        Ok(())
    }
}

fn position(store: &MemoryStore) -> Result<LocalPosition, StateError> {
    match store.meta()? {
        Some(meta) => LocalPosition::read(&meta),
        None => Ok(LocalPosition::default()),
    }
}

/// Index of the first entry that is not in the store.
fn stored(store: &MemoryStore) -> Check<u64> {
    let at = position(store).map_err(|error| Violation::new("state", error.to_string()))?;
    Ok(match at == LocalPosition::default() {
        true => 0,
        false => at.index + 1,
    })
}
