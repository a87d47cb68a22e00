//! The position document of a partition (docs/internals/formats/search-position.md).

use std::collections::BTreeMap;

use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use skep_exporter::{Claim, Epochs, Owner};
use skep_protocol::{PartitionId, Position};

use crate::error::{Result, SearchError};
use crate::ledger::Ledger;
use crate::limits::EARLIER_TIMELINES_MAX;
use crate::server::Server;

const FORMAT: &str = "skep-search-position";
const VERSION: u32 = 1;

/// The position of the newest record, if the position document does not know that record.
pub(crate) const UNKNOWN_POSITION: i64 = i64::MAX;

/// What the sink stores about a partition.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct State {
    pub cluster: String,
    /// Timeline id, position and timestamp up to which all records are stored.
    pub exported: Option<(u64, i64, i64)>,
    /// The timelines that `exported` has had before, the latest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<u64>,
    /// The position up to which the sink has the records of each of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reached: Vec<(u64, i64)>,
    /// Changes together with `exported`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    pub plain_ids: PlainIds,
    /// Timestamp and position that no record in the sink exceeds.
    pub newest: (i64, i64),
    /// The last sequence counter given out, by value type.
    pub counters: BTreeMap<String, i64>,
    /// Position, fingerprint and counter of the records whose bulk may be incomplete.
    pub reserved: Vec<(i64, u32, i64)>,
    /// The counters that have documents. Earlier releases ignore it, and drop it when they write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ledger: Option<Ledger>,
    /// The position that `exported` had before a loss lowered it, until it is there again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats_until: Option<i64>,
    /// The stored position, until a lowered one has replaced it.
    #[serde(skip)]
    pub lowered_from: Option<i64>,
}

/// The log from which the records came.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Origin {
    pub epochs: Vec<i64>,
    pub partition_count: u32,
    /// Counts the completed flushes.
    pub heartbeat: i64,
    /// The id and the position of the latest replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replayed: Option<(u64, i64)>,
}

impl State {
    pub fn claim(&self) -> Option<Claim> {
        let (timeline, complete, time) = self.exported?;
        let origin = self.origin.as_ref();
        let earlier = self.earlier.iter().map(|id| {
            let reached = self.reached.iter().find(|one| one.0 == *id);
            (*id, Position(reached.map_or(0, |one| one.1)))
        });
        Some(Claim {
            timeline: Some(timeline),
            position: Position(self.lowered_from.unwrap_or(complete)),
            complete: Position(complete),
            time,
            earlier: earlier.collect(),
            epochs: origin
                .map(|one| Epochs::from_numbers(&one.epochs))
                .unwrap_or_default(),
            replayed: origin
                .and_then(|one| one.replayed)
                .map(|(id, at)| (id, Position(at))),
            heartbeat: origin.map_or(0, |one| one.heartbeat),
        })
    }

    pub fn owner(&self) -> Option<Owner> {
        let origin = self.origin.as_ref();
        Some(Owner {
            timeline: self.exported?.0,
            partition_count: origin.map_or(u32::MAX, |origin| origin.partition_count),
            heartbeat: origin.map_or(0, |origin| origin.heartbeat),
        })
    }

    /// Goes back to the position after which records are lost.
    pub fn lower(&mut self, to: i64) {
        self.reached
            .iter_mut()
            .for_each(|one| one.1 = one.1.min(to.max(0)));
        if let Some((_, position, time)) = self.exported.as_mut().filter(|at| at.1 > to) {
            self.repeats_until = self.repeats_until.max(Some(*position));
            self.lowered_from = Some(*position);
            (*position, *time) = (to.max(0), 0);
        }
    }

    /// Moves the position, and remembers a timeline that it leaves.
    pub fn advance(&mut self, next: (u64, i64, i64)) {
        self.repeats_until.take_if(|until| *until <= next.1);
        self.lowered_from = None;
        if let Some((left, at, _)) = self.exported.replace(next).filter(|at| at.0 != next.0) {
            self.reached.push((left, at));
            self.earlier.retain(|id| *id != next.0);
            self.earlier.insert(0, left);
            if self.earlier.len() > EARLIER_TIMELINES_MAX {
                self.earlier.remove(EARLIER_TIMELINES_MAX - 1);
            }
            self.reached.retain(|one| self.earlier.contains(&one.0));
        }
    }
}

/// The timeline whose documents have Zeebe's ids, without a suffix.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum PlainIds {
    #[default]
    Unused,
    Timeline(u64),
    Foreign,
}

#[derive(Serialize, Deserialize)]
struct Envelope<'a> {
    format: &'a str,
    version: u32,
    checksum: u32,
    /// JSON in a string, so that tools that copy indices do not round or reorder it.
    state: String,
}

#[derive(Deserialize)]
struct Stored<'a> {
    #[serde(rename = "_seq_no")]
    number: i64,
    #[serde(rename = "_primary_term")]
    term: i64,
    #[serde(rename = "_source", borrow)]
    source: Option<&'a RawValue>,
}

/// Reads a position document, and replaces it by compare-and-set.
pub(crate) struct PositionDocument {
    pub index: String,
    partition: PartitionId,
    /// Sequence number, primary term and checksum; `None` if there is no document.
    revision: Option<(i64, i64, u32)>,
}

impl PositionDocument {
    pub fn new(prefix: &str, partition: PartitionId) -> PositionDocument {
        PositionDocument {
            index: format!("{prefix}-skep-positions"),
            partition,
            revision: None,
        }
    }

    fn path(&self) -> String {
        format!("{}/_doc/{}", self.index, self.partition.0)
    }

    /// Creates the index. It is hidden, so that `{prefix}*` finds only records.
    pub fn create_index(&self, server: &mut Server) -> Result<()> {
        let settings =
            json!({"hidden": true, "number_of_shards": 1, "auto_expand_replicas": "0-2"});
        let answer = server.put(
            &self.index,
            &json!({"settings": settings, "mappings": {"dynamic": false}}),
        )?;
        if answer.cause().kind != "resource_already_exists_exception" {
            answer.check("The user must be allowed to create, read and write this index")?;
        }
        Ok(())
    }

    pub fn read(&mut self, server: &mut Server) -> Result<Option<State>> {
        let answer = server.get(&self.path())?;
        self.revision = None;
        if answer.status == 404 {
            return Ok(None);
        }
        let stored: Stored<'_> = answer.json()?;
        let decoded = stored.source.and_then(|source| decode(source.get()));
        let (state, checksum) = decoded.ok_or_else(|| SearchError::Position(self.path()))?;
        self.revision = Some((stored.number, stored.term, checksum));
        Ok(Some(state))
    }

    /// Fails if the document has changed. A write alone would create a deleted index again, without
    /// its settings.
    pub fn verify(&mut self, server: &mut Server) -> Result<()> {
        let known = self.revision;
        self.read(server)?;
        let found = std::mem::replace(&mut self.revision, known);
        if found == known {
            Ok(())
        } else {
            Err(SearchError::Conflict)
        }
    }

    pub fn write(&mut self, server: &mut Server, state: &State) -> Result<()> {
        let path = match self.revision {
            Some((number, term, _)) => {
                format!("{}?if_seq_no={number}&if_primary_term={term}", self.path())
            }
            None => format!("{}?op_type=create", self.path()),
        };
        let (body, checksum) = encode(state);
        let answer = server.send(&Method::PUT, &path, body)?;
        if answer.status == 409 {
            return Err(SearchError::Conflict);
        }
        let stored: Stored<'_> = answer.json()?;
        self.revision = Some((stored.number, stored.term, checksum));
        Ok(())
    }
}

fn encode(state: &State) -> (Vec<u8>, u32) {
    let state = serde_json::to_string(state).expect("all keys are strings");
    let checksum = crc32c::crc32c(state.as_bytes());
    let envelope = Envelope {
        format: FORMAT,
        version: VERSION,
        checksum,
        state,
    };
    (
        serde_json::to_vec(&envelope).expect("all keys are strings"),
        checksum,
    )
}

fn decode(json: &str) -> Option<(State, u32)> {
    let Envelope {
        format,
        version,
        checksum,
        state,
    } = serde_json::from_str(json).ok()?;
    let is_valid =
        (format, version, checksum) == (FORMAT, VERSION, crc32c::crc32c(state.as_bytes()));
    is_valid.then_some((serde_json::from_str(&state).ok()?, checksum))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_read_and_damage_is_noticed() {
        let golden = include_str!("../../../../testdata/golden/search-position-v1.json").trim();
        let (state, _) = decode(golden).unwrap();
        assert_eq!(
            (state.exported, state.counters["JOB"]),
            (Some((7, 42, 1000)), 5)
        );
        assert_eq!(encode(&state).0, golden.as_bytes());
        assert!(decode(&golden.replace(",42,", ",41,")).is_none());
        assert!(decode(&golden.replace("\"version\":1", "\"version\":2")).is_none());
    }
}
