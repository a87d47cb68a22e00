//! Replays the version edits of a MANIFEST, to learn which tables and write-ahead logs are live.
//!
//! An incomplete atomic group is an error, so edits can be applied as they come.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::rocksdb::error::{Error, Fault};
use crate::rocksdb::input::{Input, split_key};
use crate::rocksdb::limits::MANIFEST_BYTES;
use crate::rocksdb::log;

pub const BYTEWISE: &[u8] = b"leveldb.BytewiseComparator";

pub const COMPARATOR: u64 = 1;
pub const LOG_NUMBER: u64 = 2;
pub const NEXT_FILE_NUMBER: u64 = 3;
pub const LAST_SEQUENCE: u64 = 4;
const COMPACT_CURSOR: u64 = 5;
const DELETED_FILE: u64 = 6;
const PREVIOUS_LOG_NUMBER: u64 = 9;
const MIN_LOG_NUMBER_TO_KEEP: u64 = 10;
const NEW_FILE_2: u64 = 100;
pub const NEW_FILE_4: u64 = 103;
const FAMILY: u64 = 200;
const FAMILY_ADD: u64 = 201;
const FAMILY_DROP: u64 = 202;
const MAX_FAMILY: u64 = 203;
const ATOMIC_GROUP: u64 = 300;
/// A tag with this bit is followed by a length, and readers may skip it. The next four are older
/// than that rule.
const IGNORABLE: u64 = 1 << 13;
const OLD_BLOB_FILE: u64 = IGNORABLE + 2;
const OLD_BLOB_GARBAGE: u64 = IGNORABLE + 3;
const OLD_WAL_ADDITION: u64 = IGNORABLE + 4;
const OLD_WAL_DELETION: u64 = IGNORABLE + 5;
const BLOB_FILE: u64 = 400;
const BLOB_GARBAGE: u64 = 401;
/// Ends the optional fields of a new file.
pub const END_OF_FIELDS: u64 = 1;

/// A table as the MANIFEST lists it.
pub struct TableFile {
    pub number: u64,
    pub level: u64,
    pub size: u64,
    pub smallest: Vec<u8>,
    /// Orders two tables of a level that begin with the same key.
    pub smallest_tag: u64,
    pub largest: Vec<u8>,
    pub largest_sequence: u64,
    family: u64,
}

impl TableFile {
    fn memory(&self) -> usize {
        size_of::<Self>() + self.smallest.len() + self.largest.len()
    }
}

/// The state after all edits.
#[derive(Default)]
pub struct Manifest {
    /// The live tables by number.
    pub tables: BTreeMap<u64, TableFile>,
    /// Every table that was ever added.
    pub mentioned: BTreeSet<u64>,
    /// For each column family, the first write-ahead log with writes that are in no table.
    pub first_logs: BTreeMap<u64, u64>,
    /// The size of the file.
    pub size: u64,
    /// A bit for each of the tags `COMPARATOR` to `LAST_SEQUENCE` that has occurred.
    seen: u8,
    /// How many edits the current atomic group still lacks.
    group_remaining: u64,
    memory: usize,
}

impl Manifest {
    pub fn read(path: &Path) -> Result<Self, Error> {
        let mut manifest = Self::default();
        manifest.size = log::read(path, &mut |record| manifest.apply(Edit::decode(record)?))?;
        manifest
            .check()
            .map_err(|fault| fault.at(path, manifest.size))?;
        Ok(manifest)
    }

    fn check(&self) -> Result<(), Fault> {
        // The first MANIFEST of a new database names no comparator.
        let required = 1 << LOG_NUMBER | 1 << NEXT_FILE_NUMBER | 1 << LAST_SEQUENCE;
        if self.seen & required != required || self.group_remaining > 0 {
            return Err(Fault::Damaged("it ends too early"));
        }
        if self.tables.values().any(|table| table.family != 0) {
            return Err(Fault::unsupported(
                "data in a column family other than the default",
            ));
        }
        Ok(())
    }

    fn apply(&mut self, edit: Edit<'_>) -> Result<(), Fault> {
        if self.group_remaining > 0 && edit.group_remaining != Some(self.group_remaining - 1) {
            return Err(Fault::Damaged("an atomic group is incomplete"));
        }
        self.group_remaining = edit.group_remaining.unwrap_or(0);
        self.seen |= edit.seen;
        if let Some(name) = edit
            .comparator
            .filter(|name| edit.family == 0 && *name != BYTEWISE)
        {
            return Err(Fault::Unsupported(format!(
                "the comparator {}",
                name.escape_ascii()
            )));
        }
        let first_log = self.first_logs.entry(edit.family).or_default();
        *first_log = edit.log_number.max(*first_log);
        for (level, number) in edit.deleted {
            let table = self
                .tables
                .remove(&number)
                .filter(|table| table.level == level);
            let table = table.ok_or(Fault::Damaged("an edit deletes a table that is not live"))?;
            self.memory -= table.memory();
        }
        for mut table in edit.added {
            table.family = edit.family;
            self.memory += table.memory();
            self.mentioned.insert(table.number);
            if self.tables.insert(table.number, table).is_some() {
                return Err(Fault::Damaged("an edit adds a table twice"));
            }
        }
        if edit.drops_family && edit.family != 0 {
            self.first_logs.remove(&edit.family);
            self.tables.retain(|_, table| table.family != edit.family);
        }
        if self.memory + 32 * (self.mentioned.len() + self.first_logs.len()) > MANIFEST_BYTES {
            return Err(Fault::too_large("a list of tables", MANIFEST_BYTES));
        }
        Ok(())
    }
}

/// One record. It names its column family last, so it is decoded before it is applied.
#[derive(Default)]
struct Edit<'a> {
    family: u64,
    drops_family: bool,
    comparator: Option<&'a [u8]>,
    log_number: u64,
    deleted: Vec<(u64, u64)>,
    added: Vec<TableFile>,
    group_remaining: Option<u64>,
    seen: u8,
}

impl<'a> Edit<'a> {
    fn decode(record: &'a [u8]) -> Result<Self, Fault> {
        let (mut edit, mut input) = (Self::default(), Input(record));
        while !input.is_empty() {
            let tag = input.varint()?;
            if tag <= LAST_SEQUENCE {
                edit.seen |= 1 << tag;
            }
            edit.field(tag, &mut input)?;
            if (edit.added.len() + edit.deleted.len()) * size_of::<TableFile>() > MANIFEST_BYTES {
                return Err(Fault::too_large("a list of tables", MANIFEST_BYTES));
            }
        }
        Ok(edit)
    }

    fn field(&mut self, tag: u64, input: &mut Input<'a>) -> Result<(), Fault> {
        match tag {
            COMPARATOR => self.comparator = Some(input.string()?),
            LOG_NUMBER => self.log_number = input.varint()?,
            DELETED_FILE => self.deleted.push((input.varint()?, input.varint()?)),
            NEW_FILE_2 => self.added.push(new_file(input)?),
            NEW_FILE_4 => {
                self.added.push(new_file(input)?);
                skip_file_fields(input)?;
            }
            FAMILY => self.family = input.varint()?,
            FAMILY_DROP => self.drops_family = true,
            ATOMIC_GROUP => self.group_remaining = Some(input.varint()?),
            NEXT_FILE_NUMBER
            | LAST_SEQUENCE
            | PREVIOUS_LOG_NUMBER
            | MIN_LOG_NUMBER_TO_KEEP
            | MAX_FAMILY
            | OLD_WAL_DELETION => _ = input.varint()?,
            COMPACT_CURSOR => _ = (input.varint()?, input.string()?),
            OLD_WAL_ADDITION => {
                input.varint()?;
                while input.varint()? != END_OF_FIELDS {
                    input.varint()?;
                }
            }
            BLOB_FILE | BLOB_GARBAGE | OLD_BLOB_FILE | OLD_BLOB_GARBAGE => {
                return Err(Fault::unsupported("blob files"));
            }
            _ if tag == FAMILY_ADD || tag & IGNORABLE != 0 => _ = input.string()?,
            _ => return Err(Fault::Unsupported(format!("version edits with tag {tag}"))),
        }
        Ok(())
    }
}

fn new_file(input: &mut Input<'_>) -> Result<TableFile, Fault> {
    let (level, number, size) = (input.varint()?, input.varint()?, input.varint()?);
    let (smallest, smallest_tag) = split_key(input.string()?)?;
    let (largest, _) = split_key(input.string()?)?;
    let (_smallest_sequence, largest_sequence) = (input.varint()?, input.varint()?);
    Ok(TableFile {
        number,
        level,
        size,
        smallest: smallest.to_vec(),
        smallest_tag,
        largest: largest.to_vec(),
        largest_sequence,
        family: 0,
    })
}

fn skip_file_fields(input: &mut Input<'_>) -> Result<(), Fault> {
    const REQUIRED: u64 = 1 << 6;
    const PATH_ID: u64 = REQUIRED + 1;
    loop {
        match input.varint()? {
            END_OF_FIELDS => return Ok(()),
            PATH_ID => return Err(Fault::unsupported("tables in other directories")),
            tag if tag & REQUIRED != 0 => {
                return Err(Fault::Unsupported(format!("table fields with tag {tag}")));
            }
            _ => input.string()?,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replayed(records: &[&[u8]]) -> Result<(), Fault> {
        let mut manifest = Manifest::default();
        for record in [&b"\x02\x00\x03\x02\x04\x00"[..]].iter().chain(records) {
            manifest.apply(Edit::decode(record)?)?;
        }
        manifest.check()
    }

    #[test]
    fn atomic_group_must_be_complete() {
        let (first, last) = (b"\xac\x02\x01", b"\xac\x02\x00");
        assert_eq!(replayed(&[first, last]), Ok(()));
        assert!(matches!(replayed(&[first]), Err(Fault::Damaged(_))));
        assert!(matches!(
            replayed(&[first, b"\x02\x01"]),
            Err(Fault::Damaged(_))
        ));
    }

    #[test]
    fn unknown_tag_is_skipped_only_if_marked_ignorable() {
        assert_eq!(replayed(&[b"\xff\x40\x02\x00\x00"]), Ok(()));
        assert!(matches!(
            replayed(&[b"\xff\x01\x00"]),
            Err(Fault::Unsupported(_))
        ));
    }
}
