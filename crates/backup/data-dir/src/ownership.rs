//! Checks whether the content of a data directory matches the configuration.
//!
//! **Invariant**: a partition never starts empty if the directory shows that it had content, or
//! that it belongs to another node or to a cluster of another shape.
//!
//! The directory records its owner. For a directory without one, such as that of an early
//! release, the content decides: partitions that this broker should not have, partitions that are
//! missing, and the restore that it comes from.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use antidote::{Mutex, MutexGuard};
use skep_backup::RestoreError;
use skep_config::BrokerConfig;
use skep_record::Acceptor;
use skep_system::clock::process_nonce;
use tracing::warn;

use crate::error::OpenError;
use crate::{DataDir, EmptyStart, Owner, OwnerError};

const RESIZE_HINT: &str =
    ". To resize the cluster, start it with its former numbers, and run 'skep cluster scale'";

/// A data directory that belongs to this broker.
pub struct Ownership {
    directory: PathBuf,
    owner: Mutex<Owner>,
    /// Held by writers, so that readers need not wait for the disk when the record changes.
    writing: Mutex<()>,
}

/// What the content of a data directory shows about its owner.
#[derive(Default)]
struct Found {
    owner: Option<Owner>,
    /// Number of partitions of the cluster that was restored into it.
    restored: Option<u32>,
    /// Whether the restore has given it no partition, so that it gets all from other brokers.
    joins_empty: bool,
    /// Whether the layout comes from the cluster record, and not from the configuration.
    is_recorded: bool,
    /// Partitions with any data.
    there: BTreeSet<u32>,
    /// Partitions that an operator allows to start empty.
    begin_empty: BTreeSet<u32>,
}

/// Opens the configured data directory. For a single broker it also checks that the data matches the
/// configuration. A broker of a larger cluster starts in any case and informs the others.
pub fn open_owned(config: &BrokerConfig) -> Result<DataDir, OpenError> {
    let data = DataDir::open(&config.data.directory)?;
    if config.cluster.size() == 1 {
        Ownership::establish(&data, config)?;
    }
    Ok(data)
}

impl Ownership {
    /// Compares a data directory with the configuration. Changes nothing.
    ///
    /// # Errors
    /// What differs, and what the operator can do.
    pub fn establish(data: &DataDir, config: &BrokerConfig) -> Result<Ownership, OwnerError> {
        let wanted = configured(config);
        let found = look(data, &wanted)?;
        let is_alone = |partition: &u32| config.cluster.replicas(*partition).len() == 1;
        if let Some(difference) = difference(&found, &wanted, is_alone) {
            return Err(OwnerError::Differs {
                directory: data.path().to_owned(),
                difference,
            });
        }
        let owner = found.owner.unwrap_or_else(|| {
            let is_used = !found.there.is_empty() || found.restored.is_some();
            Owner {
                // If one partition has content, the others have some, too.
                led: (1..=wanted.partitions_count).filter(|_| is_used).collect(),
                begun: found.there,
                empty_start: if is_used {
                    EmptyStart::No
                } else {
                    EmptyStart::Unchecked
                },
                directory: format!("{:016x}", process_nonce()),
                ..wanted
            }
        });
        Ok(Ownership {
            directory: data.path().to_owned(),
            owner: Mutex::new(owner),
            writing: Mutex::default(),
        })
    }

    fn owner(&self) -> MutexGuard<'_, Owner> {
        self.owner.lock()
    }

    fn writing(&self) -> MutexGuard<'_, ()> {
        self.writing.lock()
    }

    /// The owner of a directory that gets all its data from the other brokers.
    pub fn of_empty_replica(config: &BrokerConfig) -> Owner {
        Owner {
            led: (1..=config.partitions_count()).collect(),
            directory: format!("{:016x}", process_nonce()),
            ..configured(config)
        }
    }

    /// Whether the cluster has started without the data in its backup store.
    pub fn empty_start(&self) -> EmptyStart {
        self.owner().empty_start
    }

    /// Records a later state than the present one. Only an operator's decision and its cause must
    /// outlast a start at which no partition began.
    pub fn advance_empty_start(&self, state: EmptyStart) {
        if self.empty_start() >= state {
            return;
        }
        let _writing = self.writing();
        let mut owner = self.owner();
        if owner.empty_start < state {
            owner.empty_start = state;
            if state != EmptyStart::No || !owner.begun.is_empty() {
                self.save(&owner);
            }
        }
    }

    /// Whether any partition has data here, according to the directory.
    pub fn has_replicas(&self) -> bool {
        !self.owner().begun.is_empty()
    }

    /// Whether a partition has started here before, according to the directory.
    pub fn has_begun(&self, partition: u32) -> bool {
        self.owner().begun.contains(&partition)
    }

    /// The partitions of the cluster that are known to have had a leader.
    pub fn led(&self) -> BTreeSet<u32> {
        self.owner().led.clone()
    }

    /// Writes the owner file. This happens before the first partition starts, so that a missing
    /// partition can later be distinguished from one that never started.
    pub fn write(&self) {
        let _writing = self.writing();
        let owner = self.owner();
        match Owner::read(&self.directory) {
            Ok(Some(written)) if written == *owner => {}
            _ => self.save(&owner.clone()),
        }
    }

    /// Records that these partitions have started here.
    pub fn note_begun(&self, partitions: impl IntoIterator<Item = u32>) {
        self.note(|owner| &mut owner.begun, partitions);
    }

    /// Records that the data of a partition is about to be deleted.
    pub fn note_removed(&self, partition: u32) {
        let _writing = self.writing();
        let mut owner = self.owner();
        if owner.begun.remove(&partition) {
            self.save(&owner);
        }
    }

    /// Records that these partitions of the cluster have had a leader.
    pub fn note_led(&self, partitions: impl IntoIterator<Item = u32>) {
        self.note(|owner| &mut owner.led, partitions);
    }

    /// The name of this directory, and those of the other brokers' directories as far as they are
    /// known.
    pub fn directories(&self) -> (String, BTreeMap<u32, String>) {
        let owner = self.owner();
        (owner.directory.clone(), owner.others.clone())
    }

    /// The stored copy of the cluster record, with this directory's votes.
    pub fn record(&self) -> Acceptor {
        self.owner().record.clone()
    }

    /// The id in that copy.
    pub fn cluster_id(&self) -> Option<String> {
        Some(self.owner().record.chosen.as_ref()?.cluster_id.clone())
    }

    /// Replaces that copy durably, and with it the directories and partitions that it names.
    pub fn store_record(&self, record: Acceptor) -> Result<(), RestoreError> {
        let _writing = self.writing();
        let mut new = self.owner().clone();
        if new.record == record {
            return Ok(());
        }
        if let Some(chosen) = &record.chosen {
            let others = chosen.voters().filter(|(node, _)| *node != new.node_id);
            new.others = others.map(|(node, id)| (node, id.to_owned())).collect();
            new.led.extend(&chosen.led_partitions);
            let layout = chosen.layout();
            (new.cluster_size, new.partitions_count) = (layout.size(), layout.partition_count());
            new.replication_factor = layout.replication_factor;
            new.kept = layout.partitions_of(new.node_id);
        }
        new.record = record;
        new.write(&self.directory)?;
        *self.owner() = new;
        Ok(())
    }

    fn note(
        &self,
        which: fn(&mut Owner) -> &mut BTreeSet<u32>,
        partitions: impl IntoIterator<Item = u32>,
    ) {
        let _writing = self.writing();
        let mut owner = self.owner();
        let known = which(&mut owner);
        let before = known.len();
        known.extend(partitions);
        if known.len() > before {
            self.save(&owner);
        }
    }

    fn save(&self, owner: &Owner) {
        if let Err(error) = owner.write(&self.directory) {
            warn!(%error, "the owner of the data directory could not be recorded; the next start tries again");
        }
    }
}

/// The owner according to the configuration.
fn configured(config: &BrokerConfig) -> Owner {
    let cluster = &config.cluster;
    let keeps = |partition: &u32| cluster.layout().keeps(config.node_id, *partition);
    Owner {
        cluster: config.cluster_name.clone(),
        node_id: config.node_id,
        cluster_size: cluster.size(),
        partitions_count: config.partitions_count(),
        replication_factor: cluster.layout().replication_factor,
        kept: (1..=config.partitions_count()).filter(keeps).collect(),
        begun: BTreeSet::new(),
        led: BTreeSet::new(),
        empty_start: EmptyStart::No,
        directory: String::new(),
        others: BTreeMap::new(),
        record: Acceptor::default(),
    }
}

fn look(data: &DataDir, wanted: &Owner) -> Result<Found, RestoreError> {
    let mut there = data.listed_partitions();
    there.retain(|partition| data.has(*partition));
    let owner = Owner::read(data.path())?;
    let has_record = owner.iter().any(|it| it.record.chosen.is_some());
    let mut begin_empty = wanted.kept.clone();
    begin_empty.retain(|partition| data.begins_empty(*partition).exists());
    Ok(Found {
        is_recorded: has_record || crate::read_layout(data.path())?.is_some(),
        owner,
        restored: data.restored().map(|marker| marker.partition_count),
        joins_empty: data.restored().is_some_and(|it| it.partitions.is_empty()),
        there,
        begin_empty,
    })
}

/// What differs, worded to follow "the data directory".
fn difference(found: &Found, wanted: &Owner, is_alone: impl Fn(&u32) -> bool) -> Option<String> {
    let configured = described(wanted);
    if let Some(owner) = &found.owner
        && found.is_recorded
    {
        // The layout changes while the broker is down, too.
        let is_own = (&owner.cluster, owner.node_id) == (&wanted.cluster, wanted.node_id);
        let (node_id, cluster) = (wanted.node_id, &wanted.cluster);
        return (!is_own).then(|| {
            format!(
                "belongs to {}; configured is nodeId {node_id} of cluster '{cluster}'",
                described(owner)
            )
        });
    }
    if let Some(owner) = &found.owner {
        let whose = |one: &Owner| Owner {
            begun: BTreeSet::new(),
            led: BTreeSet::new(),
            empty_start: EmptyStart::No,
            directory: String::new(),
            others: BTreeMap::new(),
            record: Acceptor::default(),
            ..one.clone()
        };
        if whose(owner) != whose(wanted) {
            let theirs = described(owner);
            let is_resized = (&owner.cluster, owner.node_id) == (&wanted.cluster, wanted.node_id);
            let hint = if is_resized { RESIZE_HINT } else { "" };
            return Some(format!(
                "belongs to {theirs}; configured is {configured}{hint}"
            ));
        }
    }
    // Its cluster may have other partitions and brokers by now than it knows.
    if found.joins_empty && found.there.is_empty() {
        return None;
    }
    // An empty replica has an owner, and the marker of a cluster that may have grown since.
    if let Some(count) = found.restored.filter(|_| found.owner.is_none())
        && count != wanted.partitions_count
    {
        return Some(format!(
            "was restored from a backup of {count} partitions; configured is {configured}"
        ));
    }
    if !found.there.is_subset(&wanted.kept) {
        let there = listed(&found.there);
        return Some(format!("has {there}; configured is {configured}"));
    }
    let is_used = !found.there.is_empty() || found.restored.is_some();
    if found.owner.is_some() || !is_used {
        return None;
    }
    let accepted = found.there.union(&found.begin_empty).copied().collect();
    let missing: BTreeSet<u32> = wanted.kept.difference(&accepted).copied().collect();
    // Other brokers have the other missing partitions.
    let lost = missing.iter().find(|partition| is_alone(partition))?;
    let there = listed(&found.there);
    Some(format!(
        "has {there}; configured is {configured}. If partition {lost} never had any content, or if its loss is accepted, create the file \
         partitions/{lost}.begins-empty there"
    ))
}

fn described(owner: &Owner) -> String {
    let Owner {
        cluster,
        node_id,
        cluster_size,
        partitions_count,
        replication_factor,
        kept,
        ..
    } = owner;
    let kept = listed(kept);
    format!(
        "nodeId {node_id} of cluster '{cluster}' with clusterSize {cluster_size}, partitionsCount {partitions_count} and replicationFactor \
         {replication_factor}, which keeps {kept}"
    )
}

fn listed(partitions: &BTreeSet<u32>) -> String {
    let numbers: Vec<String> = partitions.iter().map(u32::to_string).collect();
    match numbers.as_slice() {
        [] => "no partition".to_owned(),
        [one] => format!("partition {one}"),
        _ => format!("partitions {}", numbers.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Broker `node` of a cluster with three brokers and three partitions.
    fn broker(node: u32, replication_factor: u32) -> Owner {
        let kept = (0..replication_factor).map(|step| (node + 3 - step) % 3 + 1);
        Owner {
            cluster: "bees".to_owned(),
            node_id: node,
            cluster_size: 3,
            partitions_count: 3,
            replication_factor,
            kept: kept.collect(),
            begun: BTreeSet::new(),
            led: BTreeSet::new(),
            empty_start: EmptyStart::No,
            directory: String::new(),
            others: BTreeMap::new(),
            record: Acceptor::default(),
        }
    }

    fn differs(found: &Found, wanted: &Owner) -> Option<String> {
        let is_alone = |_: &u32| wanted.replication_factor == 1;
        difference(found, wanted, is_alone)
    }

    #[test]
    fn a_directory_is_taken_by_the_broker_that_it_belongs_to() {
        let owner = broker(1, 1);
        let mut found = Found {
            owner: Some(Owner {
                begun: [2].into(),
                led: [1, 2, 3].into(),
                ..owner.clone()
            }),
            there: [2].into(),
            ..Found::default()
        };
        assert_eq!(differs(&found, &owner), None);
        let renamed = Owner {
            cluster: "wasps".to_owned(),
            ..owner.clone()
        };
        let larger = Owner {
            partitions_count: 6,
            ..owner.clone()
        };
        for (other, said) in [
            (broker(0, 1), "belongs to nodeId 1"),
            (broker(1, 3), "replicationFactor 1"),
            (renamed, "'bees'"),
            (larger, "partitionsCount 3"),
        ] {
            let reason = differs(&found, &other).unwrap_or_default();
            assert!(reason.contains(said), "{reason}");
        }
        // Missing content is reported where that partition starts.
        found.there.clear();
        assert_eq!(differs(&found, &owner), None);
    }

    /// A directory from a release that did not record its owner, or from a restore.
    #[test]
    fn a_directory_without_an_owner_is_judged_by_its_partitions() {
        let with = |there: &[u32], restored| Found {
            there: there.iter().copied().collect(),
            restored,
            ..Found::default()
        };
        let alone = broker(1, 1);
        assert_eq!(differs(&with(&[], None), &alone), None);
        assert_eq!(differs(&with(&[2], None), &alone), None);
        assert_eq!(differs(&with(&[2], Some(3)), &alone), None);
        for (found, said) in [
            (with(&[1], None), "has partition 1; configured"),
            (with(&[1], Some(3)), "has partition 1; configured"),
            (with(&[2], Some(4)), "backup of 4 partitions"),
            (with(&[], Some(3)), "has no partition; configured"),
        ] {
            let reason = differs(&found, &alone).unwrap_or_default();
            assert!(reason.contains(said), "{reason}");
        }
        let replicated = broker(1, 2);
        assert_eq!(differs(&with(&[2], None), &replicated), None);
        assert_eq!(differs(&with(&[], Some(3)), &replicated), None);
        assert!(differs(&with(&[3], None), &replicated).is_some());
    }

    #[test]
    fn partitions_that_the_data_lacks_are_refused_unless_accepted() {
        let mut wanted = broker(0, 1);
        (wanted.cluster_size, wanted.kept) = (1, [1, 2].into());
        let mut found = Found {
            there: [1].into(),
            ..Found::default()
        };
        let reason = differs(&found, &wanted).unwrap_or_default();
        assert!(reason.contains("partitions/2.begins-empty"), "{reason}");
        found.begin_empty = [2].into();
        assert_eq!(differs(&found, &wanted), None);
    }
}
