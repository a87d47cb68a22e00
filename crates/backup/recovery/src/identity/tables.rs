//! The head and the entries of the directory, apart from the rest of a partition's state.

use std::collections::BTreeMap;
use std::ops::Bound;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use prost::Message;
use serde::{Deserialize, Serialize};
use skep_backup::journal::{Moment, read_journal};
use skep_backup::{Look, PartitionId, RestoreError, RetryPolicy, SinkError};
use skep_blob::BlobRef;
use skep_engine::tables::{identity, prefix};
use skep_identity::Entry;
use skep_protocol::{DecodeError, LogEntry, WriteOp};
use skep_state::{KeyRange, Read, StateError, TableKey, Visit, Visitor};

/// Without the deltas, a gateway reads all pages after a change.
const RANGE: KeyRange<'static> = KeyRange {
    from: &[prefix::IDENTITY_HEAD],
    to: Some(&[prefix::IDENTITY_DELTAS]),
};

/// Keys and values as Base64.
type Encoded = Vec<(String, String)>;

/// They contain password hashes, hence no `Debug`.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(into = "Encoded", try_from = "Encoded")]
pub(crate) struct Tables(BTreeMap<Vec<u8>, Bytes>);

impl Tables {
    pub(crate) fn of_state(state: &dyn Read) -> Result<Tables, StateError> {
        let mut tables = Tables::default();
        state.scan(RANGE, &mut |key, value| {
            tables.put(key, value);
            Visit::Next
        })?;
        Ok(tables)
    }

    /// Fetches only the chunks with these tables.
    pub(crate) async fn of_moment(
        store: &BlobRef,
        moment: &Moment,
        retry: RetryPolicy,
    ) -> Result<Tables, RestoreError> {
        let (first, mut tables) = (PartitionId(1), Tables::default());
        let missing = || RestoreError::Internal("the backup has no partition 1".to_owned());
        let manifest = moment.base.partition(first).ok_or_else(missing)?;
        let look = Look::new(store.clone(), manifest.clone(), retry);
        for number in look.place(RANGE.from)..=look.place(&[prefix::IDENTITY_DELTAS]) {
            let chunk = look.chunk(number).await?;
            let pairs = chunk.iter().flat_map(|pairs| pairs.from(RANGE.from));
            for (key, value) in pairs.take_while(|(key, _)| RANGE.ends_after(key)) {
                tables.put(key, value);
            }
        }
        let mut emit = |batch: Bytes| {
            tables.apply(&batch).map_err(|error| SinkError {
                detail: error.to_string(),
            })
        };
        read_journal(store, moment, first, &retry, &mut emit).await?;
        Ok(tables)
    }

    pub(crate) fn apply(&mut self, batch: &[u8]) -> Result<(), DecodeError> {
        let own = |key: &[u8]| (key >= RANGE.from && RANGE.ends_after(key)).then(|| key.to_vec());
        for write in LogEntry::changes(batch, own)?.writes {
            match write {
                (Some(key), WriteOp::Insert(value) | WriteOp::Put(value)) => self.put(&key, &value),
                (Some(key), WriteOp::Delete) => drop(self.0.remove(&key)),
                (None, _) => {}
            }
        }
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A copy with further entries. `salt` changes the digest, so that gateways notice them.
    pub(crate) fn with(&self, entries: &[Entry], salt: u64) -> Result<Tables, StateError> {
        let (mut tables, mut head) = (self.clone(), identity::head(self)?);
        head.digest ^= salt;
        tables.put(RANGE.from, &head.encode_to_vec());
        for entry in entries {
            let key = TableKey::new(prefix::IDENTITY_ENTRIES).text(&entry.path());
            tables.put(key.as_bytes(), &entry.encode_to_vec());
        }
        Ok(tables)
    }

    /// Copies the value, which would otherwise keep its whole batch in memory.
    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.0.insert(key.to_vec(), Bytes::copy_from_slice(value));
    }
}

impl Read for Tables {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        for (key, value) in self
            .0
            .range::<[u8], _>((Bound::Included(range.from), Bound::Unbounded))
        {
            if !range.ends_after(key) || matches!(visit(key, value), Visit::Stop) {
                break;
            }
        }
        Ok(())
    }
}

impl From<Tables> for Encoded {
    fn from(tables: Tables) -> Encoded {
        let encode = |(key, value)| (BASE64_STANDARD.encode(key), BASE64_STANDARD.encode(value));
        tables.0.into_iter().map(encode).collect()
    }
}

impl TryFrom<Encoded> for Tables {
    type Error = base64::DecodeError;

    fn try_from(pairs: Encoded) -> Result<Tables, Self::Error> {
        let mut tables = Tables::default();
        for (key, value) in pairs {
            tables.put(
                &BASE64_STANDARD.decode(key)?,
                &BASE64_STANDARD.decode(value)?,
            );
        }
        Ok(tables)
    }
}
