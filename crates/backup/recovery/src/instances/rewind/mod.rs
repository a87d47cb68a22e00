//! Reads the items of a rewind from the backup store: each at its own point, with what it has done
//! since (`docs/internals/decisions/rewind.md`).
//!
//! **Invariant**: an item has a past state only if the log archive is whole from its point to the
//! end of the selection. Otherwise a message that it has consumed could be missing.

mod effects;
mod replay;
mod track;

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use skep_admin::rewinds::Place;
use skep_engine::past::PastInstance;
use skep_protocol::values::{self, BatchItemResult, BatchOperationItem};
use skep_protocol::{Key, PartitionId};

pub use self::effects::Effect;
use super::Restorer;
use crate::past::PastError;

/// Items of one partition.
pub struct Request {
    /// The partition.
    pub partition: PartitionId,
    /// The operator's instructions.
    pub instructions: values::Rewind,
    /// The items, by ascending key.
    pub items: Vec<BatchOperationItem>,
    /// How far the log archive is read.
    pub until: Until,
}

/// The end of the part of the log that is needed.
#[derive(Clone, Copy)]
pub enum Until {
    /// Where this batch operation got its last item. The partition knows what has happened since.
    Selected(Key),
    /// For a preview: this time, in epoch milliseconds.
    Time(i64),
}

/// The result of an item that stays as it is, with the reason.
pub type Unchanged = (BatchItemResult, String);

/// The first items of a request: as many as fit into memory, and at least one.
pub struct Portion {
    /// Each with its past state, or with its result and the reason.
    pub items: Vec<(BatchOperationItem, Result<Past, Unchanged>)>,
    definitions: BTreeMap<i64, values::Process>,
}

/// An instance at its point.
pub struct Past {
    /// The encoded [`PastInstance`].
    pub content: Vec<u8>,
    /// The time of the point, in epoch milliseconds.
    pub time: i64,
    /// The elements at which it continues.
    pub places: Vec<Place>,
    /// Whether it has ended by now.
    pub has_ended: bool,
    /// What the rewind means for others.
    pub effects: Vec<Effect>,
    /// Its process and all that it has called, at the point or since.
    pub process_ids: BTreeSet<String>,
    definition_keys: BTreeSet<i64>,
}

impl Portion {
    /// The content with its process definitions, for a partition that has deleted one of them.
    pub fn with_definitions(&self, past: &Past) -> Vec<u8> {
        let known = past
            .definition_keys
            .iter()
            .filter_map(|key| self.definitions.get(key));
        let mut addition = PastInstance::default();
        addition.definitions = known.cloned().collect();
        // Concatenated messages are merged.
        [&past.content[..], &addition.encode_to_vec()].concat()
    }
}

impl Restorer {
    /// Reads the next items of a rewind. A later attempt may succeed after an error.
    pub async fn read_rewind(&self, request: Request) -> Result<Portion, PastError> {
        self.read(None, move |restorer, reader| {
            replay::read(restorer, reader, request)
        })
        .await
    }
}
