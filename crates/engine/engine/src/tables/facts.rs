//! Reads the facts that survive a restore from a state or its writes, and records whose facts a
//! partition has merged: `docs/internals/decisions/facts.md`.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::PartitionId;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Erasure, FactSource, Facts, JobPause, VersionCounter};
use skep_state::{Read, TableKey, Txn, Visit};

use super::{decode, erasures, job_pauses, prefix, put, read, scan, versions};
use crate::limits::{FACTS_BYTES_MAX, FACTS_MAX};
use crate::result::Result;

/// The erasures, pauses and version counters of one partition, from any number of timelines.
#[derive(Debug)]
pub struct FactSet {
    tables: &'static [u8],
    erasures: BTreeMap<Vec<u8>, Erasure>,
    versions: BTreeMap<Vec<u8>, i32>,
    pauses: BTreeMap<Vec<u8>, JobPause>,
}

/// The tables from this place on have versions, which only the deployment partition assigns.
const VERSIONS: usize = 2;
const TABLES: [u8; 7] = [
    prefix::ERASURES,
    prefix::JOB_PAUSES,
    prefix::LATEST_PROCESSES,
    prefix::LATEST_DECISIONS,
    prefix::LATEST_DECISION_REQUIREMENTS,
    prefix::LATEST_FORMS,
    prefix::LATEST_PLAIN_RESOURCES,
];

impl FactSet {
    /// An empty set.
    pub fn new(partition: PartitionId) -> FactSet {
        FactSet {
            tables: match partition {
                DEPLOYMENT_PARTITION => &TABLES,
                _ => &TABLES[..VERSIONS],
            },
            erasures: BTreeMap::new(),
            versions: BTreeMap::new(),
            pauses: BTreeMap::new(),
        }
    }

    /// The facts in a state.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn of_state(partition: PartitionId, state: &dyn Read) -> Result<FactSet> {
        let mut facts = FactSet::new(partition);
        for table in facts.tables {
            scan(state, &TableKey::new(*table), |key, value| {
                facts.add(key, value).map(|()| Visit::Next)
            })?;
        }
        Ok(facts)
    }

    /// The prefixes of the tables that have facts.
    pub const fn tables(&self) -> &'static [u8] {
        self.tables
    }

    /// Adds a pair of one of these tables.
    ///
    /// # Errors
    /// If the value is damaged.
    pub fn add(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        match key.first() {
            Some(&prefix::ERASURES) => self.add_erasure(decode(key, value)?),
            Some(&prefix::JOB_PAUSES) => self.add_pause(decode(key, value)?),
            _ => self.add_version(key.to_vec(), versions::highest(key, value)?),
        }
        Ok(())
    }

    /// Adds a piece of another set.
    pub fn merge(&mut self, piece: Facts) {
        for erasure in piece.erasures {
            self.add_erasure(erasure);
        }
        for counter in piece.versions {
            self.add_version(counter.key, counter.highest);
        }
        for change in piece.job_pauses {
            self.add_pause(change);
        }
    }

    fn add_pause(&mut self, change: JobPause) {
        let key = job_pauses::key(&change);
        let known = self.pauses.entry(key.as_bytes().to_vec()).or_default();
        if change.change_key > known.change_key {
            *known = change;
        }
    }

    fn add_erasure(&mut self, erasure: Erasure) {
        let (key, is_revoked) = (erasures::key(&erasure), erasure.is_revoked);
        let known = self.erasures.entry(key.as_bytes().to_vec());
        known.or_insert(erasure).is_revoked |= is_revoked;
    }

    fn add_version(&mut self, key: Vec<u8>, highest: i32) {
        let known = self.versions.entry(key).or_default();
        *known = highest.max(*known);
    }

    /// Lets the partition keep the data of those erasures that it lacks.
    pub fn revoke_erasures(&mut self) {
        for erasure in self.erasures.values_mut() {
            erasure.is_revoked = true;
        }
    }

    /// The facts, in pieces that each fit into a command.
    pub fn into_pieces(self) -> Vec<Facts> {
        let counter = |(key, highest)| VersionCounter { key, highest };
        let versions = pieces(self.versions.into_iter().map(counter));
        let versions = versions.into_iter().map(|versions| Facts {
            versions,
            ..Facts::default()
        });
        let erasures = pieces(self.erasures.into_values());
        let erasures = erasures.into_iter().map(|erasures| Facts {
            erasures,
            ..Facts::default()
        });
        let pauses = pieces(self.pauses.into_values());
        let pauses = pauses.into_iter().map(|job_pauses| Facts {
            job_pauses,
            ..Facts::default()
        });
        versions.chain(pauses).chain(erasures).collect()
    }
}

/// Divides facts of one kind into lists that each fit into a command.
pub fn pieces<T: Message>(facts: impl IntoIterator<Item = T>) -> Vec<Vec<T>> {
    let (mut pieces, mut bytes) = (Vec::<Vec<T>>::new(), 0);
    for fact in facts {
        bytes += fact.encoded_len();
        match pieces.last_mut() {
            Some(last) if last.len() < FACTS_MAX && bytes <= FACTS_BYTES_MAX => last.push(fact),
            _ => {
                bytes = fact.encoded_len();
                pieces.push(vec![fact]);
            }
        }
    }
    pieces
}

/// Removes the erasures that a state has.
///
/// # Errors
/// If the state cannot be read.
pub fn remove_known(state: &dyn Read, mut facts: Facts) -> Result<Facts> {
    for erasure in std::mem::take(&mut facts.erasures) {
        if state.peek(erasures::key(&erasure).as_bytes())?.is_none() {
            facts.erasures.push(erasure);
        }
    }
    Ok(facts)
}

/// Raises a version counter.
pub(crate) fn raise_version(txn: &mut dyn Txn, counter: &VersionCounter) -> Result<()> {
    let is_counter = (counter.key.first()).is_some_and(|table| TABLES[VERSIONS..].contains(table));
    assert!(is_counter, "a version counter is in a table of versions");
    versions::reserve_at(txn, &counter.key, counter.highest)
}

fn source_key(id: &str) -> TableKey {
    TableKey::new(prefix::FACT_SOURCES).text(id)
}

/// The position up to which the facts of a source have been merged.
///
/// # Errors
/// If the state cannot be read.
pub fn merged_until(state: &dyn Read, id: &str) -> Result<Option<i64>> {
    read(state, &source_key(id))
}

pub(crate) fn set_merged(txn: &mut dyn Txn, source: &FactSource) {
    put(txn, &source_key(&source.id), &source.position);
}

/// Raises the offset of audit keys to at least this one, and returns it.
pub(crate) fn raise_audit_key_offset(txn: &mut dyn Txn, least: i64) -> Result<i64> {
    let key = TableKey::new(prefix::AUDIT_KEY_OFFSET);
    let offset = read(txn, &key)?.unwrap_or(0_i64).max(least);
    put(txn, &key, &offset);
    Ok(offset)
}
