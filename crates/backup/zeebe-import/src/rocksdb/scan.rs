//! Iterates in key order: one cursor for each sorted run and one for the write-ahead logs, merged
//! so that only the newest version of a key counts.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::rocksdb::block::Handle;
use crate::rocksdb::database::{Database, from_key};
use crate::rocksdb::error::Error;
use crate::rocksdb::manifest::TableFile;
use crate::rocksdb::rows::{Row, Rows};

/// A position in a sorted run.
pub(crate) struct Cursor<'a> {
    rows: Arc<Rows>,
    position: usize,
    /// The current table and those after it. It is empty for the write-ahead logs.
    tables: &'a [TableFile],
    /// The position of `rows` in the index of the current table.
    block: usize,
}

impl<'a> Cursor<'a> {
    /// Finds the first row from `start` on. It opens no table that begins after `prefix`.
    pub fn seek(
        database: &Database,
        tables: &'a [TableFile],
        start: &[u8],
        prefix: &[u8],
    ) -> Result<Option<Self>, Error> {
        Self::load(database, tables, None, start, prefix)
    }

    /// Like `seek`, but begins with the given block of the first table if there is one.
    fn load(
        database: &Database,
        mut tables: &'a [TableFile],
        mut first_block: Option<usize>,
        start: &[u8],
        prefix: &[u8],
    ) -> Result<Option<Self>, Error> {
        while let [listed, later @ ..] = tables
            && (*listed.smallest <= *prefix || listed.smallest.starts_with(prefix))
        {
            let table = database.table(listed)?;
            let mut block = first_block
                .take()
                .unwrap_or_else(|| table.index.seek(start));
            while let Some(entry) = table.index.get(block) {
                let rows = database.block(listed.number, &table, Handle::of(entry))?;
                let position = rows.seek(start);
                if rows.get(position).is_some() {
                    return Ok(Some(Self {
                        rows,
                        position,
                        tables,
                        block,
                    }));
                }
                block += 1;
            }
            tables = later;
        }
        Ok(None)
    }

    pub fn row(&self) -> Option<Row<'_>> {
        self.rows.get(self.position)
    }

    fn advance(&mut self, database: &Database, prefix: &[u8]) -> Result<(), Error> {
        self.position += 1;
        if self.row().is_none()
            && let Some(next) =
                Self::load(database, self.tables, Some(self.block + 1), &[], prefix)?
        {
            *self = next;
        }
        Ok(())
    }
}

/// Keys with their values, in key order. It ends after its first error.
pub struct Scan<'a> {
    database: &'a Database,
    prefix: Vec<u8>,
    cursors: Vec<Cursor<'a>>,
    /// An error that the next call returns.
    failure: Option<Error>,
}

impl<'a> Scan<'a> {
    pub(crate) fn new(database: &'a Database, start: &[u8], prefix: &[u8]) -> Self {
        let mut cursors = Vec::with_capacity(database.runs.len() + 1);
        cursors.push(Cursor {
            rows: database.replayed.clone(),
            position: database.replayed.seek(start),
            tables: &[],
            block: 0,
        });
        let sought = database.runs.iter().try_for_each(|run| {
            cursors.extend(Cursor::seek(database, from_key(run, start), start, prefix)?);
            Ok(())
        });
        Self {
            database,
            prefix: prefix.to_vec(),
            cursors,
            failure: sought.err(),
        }
    }

    /// Moves all cursors past the versions of `key`.
    fn skip_key(&mut self, key: &[u8]) -> Result<(), Error> {
        for cursor in &mut self.cursors {
            while cursor.row().is_some_and(|row| row.key == key) {
                cursor.advance(self.database, &self.prefix)?;
            }
        }
        Ok(())
    }
}

impl Iterator for Scan<'_> {
    type Item = Result<(Vec<u8>, Vec<u8>), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(error) = self.failure.take() {
                self.cursors.clear();
                return Some(Err(error));
            }
            let rows = self.cursors.iter().filter_map(Cursor::row);
            let newest = rows
                .min_by_key(|row| (row.key, Reverse(row.sequence())))
                .filter(|row| row.key.starts_with(&self.prefix))?;
            let (key, value) = (newest.key.to_vec(), newest.live_value());
            self.failure = self.skip_key(&key).err();
            if let Some(value) = value {
                return Some(Ok((key, value)));
            }
        }
    }
}
