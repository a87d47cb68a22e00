//! Finds the partitions in the data directories of Zeebe's brokers, and opens their states.
//!
//! **Invariant**: a [`Cluster`] has every partition, of one minor version of Zeebe.

mod log;
mod metadata;
mod partition;
mod replicas;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub(crate) use self::partition::Partition;
use self::replicas::Selected;
use crate::error::{ImportError, Result};
use crate::format::{Row, RowKey, Version, fields, tables};
use crate::limits::PARTITIONS_MAX;
use crate::report::PartitionReport;
use crate::{Progress, Request, Step};

pub(crate) struct Cluster {
    pub version: Version,
    /// In the order of their ids, from 1.
    pub partitions: Vec<Partition>,
    pub reports: Vec<PartitionReport>,
    /// The number of partitions that messages are spread over.
    pub message_partitions: u32,
}

pub(crate) fn open(request: &Request, progress: &Progress) -> Result<Cluster> {
    let (replicas, stored_count) = find(&request.directories)?;
    let count = partition_count(request.partitions, stored_count, &replicas)?;
    let leaders = replicas::leaders(&request.statuses)?;
    let (mut partitions, mut reports) = (Vec::new(), Vec::new());
    let mut first: Option<Version> = None;
    for (&id, directories) in &replicas {
        progress(Step::Reading, u64::from(id - 1), count.into());
        let of_partition = leaders.iter().filter(|(of, _)| *of == id);
        let statuses: Vec<_> = of_partition.map(|(_, status)| status).collect();
        if statuses.is_empty() && !request.statuses.is_empty() {
            return Err(ImportError::Arguments(format!(
                "no --status has the leader of partition {id}. Give the status of every broker"
            )));
        }
        let selected = replicas::select(id, directories, &statuses)?;
        let version = version(id, &selected, request.version)?;
        let first = *first.get_or_insert(version);
        if version.minor != first.minor {
            return Err(ImportError::Refused(format!(
                "partition 1 is of Zeebe {first}, but partition {id} of {version}. Give the directories of one cluster, after its upgrade is complete"
            )));
        }
        reports.push(PartitionReport {
            id,
            state: selected.path.to_string_lossy().into_owned(),
            position: selected.position,
            last_position: selected.last_position,
            last_time: selected.last_time,
            proof: selected.proof,
        });
        let partition = Partition::open(id, selected.database, version)?;
        take_bookkeeping(&partition)?;
        partitions.push(partition);
    }
    if let Some((id, _)) = leaders.iter().find(|(id, _)| !replicas.contains_key(id)) {
        return Err(missing(&[*id], (*id).max(count)));
    }
    Ok(Cluster {
        version: first.expect("a cluster has a partition"),
        message_partitions: message_partitions(&partitions)?,
        partitions,
        reports,
    })
}

/// The directories of each partition's replicas.
type Replicas = BTreeMap<u32, Vec<PathBuf>>;

/// Also returns the number of partitions in the topology.
fn find(directories: &[PathBuf]) -> Result<(Replicas, Option<u32>)> {
    let (mut replicas, mut count) = (Replicas::new(), None);
    let mut seen = BTreeSet::new();
    for directory in directories {
        let canonical = directory.canonicalize();
        // A directory that is named twice must not count twice for a majority.
        if !seen.insert(canonical.map_err(ImportError::reading(directory))?) {
            continue;
        }
        let partitions = directory.join("raft-partition/partitions");
        let stored = match directory.is_dir() {
            true => metadata::partition_count(directory)?,
            false => None,
        };
        // A broker without partitions has only the topology.
        if !partitions.is_dir() && stored.is_none() {
            return Err(ImportError::Arguments(format!(
                "{} is no data directory of Zeebe: it lacks raft-partition/partitions. Give the directory that contains raft-partition, usually a copy of /usr/local/zeebe/data. A snapshot alone or a backup of Zeebe may lag: restore the backup with Zeebe first, pause that, and import its data directories",
                directory.display()
            )));
        }
        count = count.max(stored);
        for path in metadata::entries(&partitions)? {
            let id = path.file_name().and_then(|it| it.to_str()?.parse().ok());
            if let Some(id @ 1..) = id {
                replicas.entry(id).or_default().push(path);
            }
        }
    }
    Ok((replicas, count))
}

fn missing(ids: &[u32], count: u32) -> ImportError {
    let ids: Vec<String> = ids.iter().map(u32::to_string).collect();
    ImportError::Refused(format!(
        "Zeebe has {count} partitions, but the directories lack partition {}. Give the data directories of all brokers",
        ids.join(", ")
    ))
}

fn partition_count(given: Option<u32>, stored: Option<u32>, replicas: &Replicas) -> Result<u32> {
    let wrong = |text: String| Err(ImportError::Arguments(text));
    let count = match (given, stored) {
        (Some(given), Some(stored)) if given != stored => {
            return wrong(format!(
                "--partitions is {given}, but Zeebe's topology has {stored}. Omit the option"
            ));
        }
        (Some(count), _) | (_, Some(count)) => count,
        (None, None) => {
            return wrong(format!(
                "the directories have {} partitions, but no .topology.meta that says whether these are all; Zeebe writes it from 8.4 on. Give Zeebe's partitionsCount as --partitions",
                replicas.len()
            ));
        }
    };
    let highest = replicas.keys().last().copied().unwrap_or(1);
    if highest > count || count > PARTITIONS_MAX {
        return wrong(format!(
            "the directories have partition {highest}, but Zeebe should have {count} partitions. Check --partitions, and give the directories of one cluster"
        ));
    }
    let absent: Vec<u32> = (1..=count)
        .filter(|id| !replicas.contains_key(id))
        .collect();
    match absent.is_empty() {
        true => Ok(count),
        false => Err(missing(&absent, count)),
    }
}

/// The version that has last migrated the state, or else the given one, or else that of the log.
fn version(id: u32, selected: &Selected, given: Option<Version>) -> Result<Version> {
    let key = RowKey::new(tables::MIGRATIONS).text("migrated-by-version");
    let stored = selected.database.get(&key.bytes)?;
    let stored = stored.map(|it| String::from_utf8_lossy(it.get(4..).unwrap_or(&[])).into_owned());
    let parse = |text: &str| {
        text.parse::<Version>().map_err(|problem| {
            ImportError::Refused(format!(
                "partition {id}: {problem}. Upgrade an older Zeebe first, or let the instances end in Zeebe"
            ))
        })
    };
    match (stored, given, &selected.version) {
        (Some(stored), given, _) => match (parse(&stored)?, given) {
            (stored, Some(given)) if given.minor != stored.minor => {
                Err(ImportError::Arguments(format!(
                    "--zeebe-version is {given}, but partition {id} is of {stored}. Omit the option"
                )))
            }
            (stored, _) => Ok(stored),
        },
        (None, Some(given), _) => Ok(given),
        (None, None, Some(logged)) => parse(logged),
        (None, None, None) => Err(ImportError::Arguments(format!(
            "neither the state nor a log of partition {id} has Zeebe's version. Give it as --zeebe-version"
        ))),
    }
}

/// Accounts for Zeebe's notes on its own progress.
fn take_bookkeeping(partition: &Partition) -> Result<()> {
    const KNOWN: [&str; 4] = [
        replicas::POSITION_ROW,
        "checkpoint",
        "backup",
        "DEPLOYMENTS_RECREATED",
    ];
    for row in partition.take_all(&RowKey::new(tables::DEFAULT))? {
        let [name] = row.key_texts(0)?;
        if !KNOWN.contains(&name) {
            return Err(row.unknown("entry", name.as_bytes()));
        }
    }
    // The row remains after the clock is reset.
    for row in partition.take_all(&RowKey::new(tables::CLOCK))? {
        if row.record(&["type", "time"])?.text("type")? != "NONE" {
            return Err(ImportError::Refused(format!(
                "partition {}: Zeebe's clock is pinned or offset. Reset it, pause Zeebe again, and take new snapshots",
                partition.id
            )));
        }
    }
    Ok(())
}

/// Zeebe 8.8 can add partitions, which then get no messages.
fn message_partitions(partitions: &[Partition]) -> Result<u32> {
    let count = partitions.len() as u32;
    let read = |row: &Row| {
        let record = row.record(fields::ROUTING)?;
        record.variant("messageCorrelationStrategy", &[("HASH_MOD", ())])?;
        Ok::<_, ImportError>((
            record.length("partitions")? as u32,
            record.number("hashModPartitionCount")?,
        ))
    };
    let mut spread = None;
    for partition in partitions {
        for row in partition.take_all(&RowKey::new(tables::ROUTING))? {
            let (routed, of_messages) = read(&row)?;
            if routed > count {
                return Err(missing(
                    &Vec::from_iter(count + 1..=routed.min(PARTITIONS_MAX)),
                    routed,
                ));
            }
            let is_sound = routed == count && (1..=count).contains(&of_messages);
            if !is_sound || *spread.get_or_insert(of_messages) != of_messages {
                return Err(ImportError::Refused(format!(
                    "partition {} routes to {routed} of {count} partitions, and messages to {of_messages}. Let Zeebe finish scaling, and give the directories of one cluster",
                    partition.id
                )));
            }
        }
    }
    Ok(spread.unwrap_or(count))
}
