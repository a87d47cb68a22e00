//! The record of a switch between plain and encrypted backups: an empty object whose name says
//! everything, so that it can be read without a key and is never overwritten.

use bytes::Bytes;
use futures::TryStreamExt;

use super::survey::{Id, Kind};
use crate::{BlobStore, Result};

const DIRECTORY: &str = "sealed-mode";
/// Numbers count down, so that the last record is listed first.
const FIRST_NUMBER: u64 = 9_999_999_999;

/// Separates the two parts of a base backup's id.
const BASE: char = 'b';

fn name_of(id: Id) -> String {
    match id.base {
        0 => id.number.to_string(),
        base => format!("{}{BASE}{base}", id.number),
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Record {
    number: u64,
    /// The kind that is written from now on.
    pub kind: Kind,
    /// Set once a backup of this kind is complete.
    pub completed: Option<HighestIds>,
}

/// The highest backup ids of the record's kind and of the other one.
#[derive(Clone, Copy, Debug)]
pub struct HighestIds {
    pub own: Id,
    pub other: Id,
}

impl Record {
    pub fn after(last: Option<Record>, kind: Kind, completed: Option<HighestIds>) -> Record {
        let number = last.map_or(FIRST_NUMBER, |last| last.number.saturating_sub(1));
        Record {
            number,
            kind,
            completed,
        }
    }

    pub async fn last(store: &dyn BlobStore) -> Result<Option<Record>> {
        let mut listing = store.list_after(DIRECTORY, "");
        let mut last: Option<Record> = None;
        while let Some(meta) = listing.try_next().await? {
            match (&mut last, Record::parse(&meta.path)) {
                (None, record) => last = record,
                (Some(last), Some(record)) if record.number != last.number => break,
                // Both kinds were written at the same time, so neither is known to be newer.
                (Some(last), Some(record)) if record.kind != last.kind => last.completed = None,
                _ => {}
            }
        }
        Ok(last)
    }

    pub async fn write(self, store: &dyn BlobStore) -> Result<()> {
        store.put(&self.path(), Bytes::new()).await
    }

    fn path(self) -> String {
        let kind = match self.kind {
            Kind::Plain => "plain",
            Kind::Encrypted => "encrypted",
        };
        let state = self.completed.map_or_else(
            || "started".to_owned(),
            |ids| format!("{}.{}", name_of(ids.own), name_of(ids.other)),
        );
        let name = format!("{:010}-v1-{kind}-{state}", self.number);
        format!(
            "{DIRECTORY}/{name}-{}",
            &blake3::hash(name.as_bytes()).to_hex()[..8]
        )
    }

    fn parse(path: &str) -> Option<Record> {
        let mut parts = path.rsplit('/').next()?.split('-');
        let record = Record {
            number: parts.next()?.parse().ok()?,
            kind: match parts.nth(1)? {
                "plain" => Kind::Plain,
                _ => Kind::Encrypted,
            },
            completed: match parts.next()?.split_once('.') {
                Some((own, other)) => Some(HighestIds {
                    own: Id::parse(own, BASE)?,
                    other: Id::parse(other, BASE)?,
                }),
                None => None,
            },
        };
        (record.path() == path).then_some(record)
    }
}
