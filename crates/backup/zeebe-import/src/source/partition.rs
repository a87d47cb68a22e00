//! The selected state of a partition, and the account of its rows.
//!
//! **Invariant**: a row of a converted table is *taken* by the entity that it belongs to, once. Rows
//! that nothing has taken are orphans.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::rocksdb::Database;
use skep_protocol::Key;

use crate::error::{ImportError, PAUSE_AGAIN, Result};
use crate::format::tables::{self, Moved, Table, Treatment};
use crate::format::{Row, RowKey, Version};
use crate::limits::ORPHANS_NAMED_MAX;
use crate::report::Orphans;

/// A table with rows.
pub(crate) struct Account {
    pub table: Table,
    pub rows: u64,
    /// Checksums of the keys of taken rows. Their number is exact; they only serve to name orphans.
    taken: RefCell<Vec<u32>>,
}

pub(crate) struct Partition {
    pub id: u32,
    pub moved: Moved,
    pub accounts: BTreeMap<u64, Account>,
    database: Database,
}

/// Whether a table has only distributions that lack their commands. Zeebe neither sends nor removes
/// those.
fn is_abandoned(database: &Database, table: u64) -> Result<bool> {
    let Some(commands) = tables::commands_of(table) else {
        return Ok(false);
    };
    for row in database.scan(&RowKey::new(table).bytes) {
        let mut command = RowKey::new(commands).bytes;
        command.extend(row?.0.iter().skip(8).take(8));
        if database.get(&command)?.is_some() {
            return Ok(false);
        }
    }
    Ok(true)
}

impl Partition {
    /// Counts all rows, which also verifies all checksums.
    pub(super) fn open(id: u32, database: Database, version: Version) -> Result<Partition> {
        let mut counts: BTreeMap<u64, u64> = BTreeMap::new();
        for row in database.scan(&[]) {
            *counts.entry(tables::of_row(&row?.0)).or_default() += 1;
        }
        let mut accounts = BTreeMap::new();
        for (number, rows) in counts {
            let mut table = tables::table(version, number).ok_or_else(|| {
                ImportError::Refused(format!(
                    "partition {id} has {rows} rows in table {number}, which is unknown in Zeebe {version}. Report it, or let the instances end in Zeebe"
                ))
            })?;
            if let Treatment::Unfinished(work, way_on) = table.treatment {
                if !is_abandoned(&database, number)? {
                    return Err(ImportError::Refused(format!(
                        "partition {id}: {work} (table {}). {PAUSE_AGAIN}. If it stays so: {way_on}",
                        table.name
                    )));
                }
                // Nothing takes these rows, so they are named as orphans.
                table.treatment = Treatment::Converted;
            }
            let taken = RefCell::default();
            accounts.insert(number, Account { table, rows, taken });
        }
        Ok(Partition {
            id,
            moved: Moved::of(version),
            accounts,
            database,
        })
    }

    pub fn row_count(&self, table: u64) -> u64 {
        self.accounts.get(&table).map_or(0, |account| account.rows)
    }

    /// Reads a row without taking it.
    pub fn get(&self, key: RowKey) -> Result<Option<Row>> {
        let Some(account) = self.accounts.get(&key.table) else {
            return Ok(None);
        };
        Ok(self.database.get(&key.bytes)?.map(|value| Row {
            partition: self.id,
            table: account.table,
            key: key.bytes,
            value,
        }))
    }

    /// Reads the rows with a prefix without taking them.
    pub fn scan(&self, prefix: &RowKey) -> impl Iterator<Item = Result<Row>> + use<'_> {
        let account = self.accounts.get(&prefix.table);
        let scan = account.map(|account| (account.table, self.database.scan(&prefix.bytes)));
        let number = prefix.table;
        scan.into_iter().flat_map(move |(table, scan)| {
            let own =
                scan.filter(move |row| !matches!(row, Ok(it) if tables::of_row(&it.0) != number));
            own.map(move |row| {
                let (key, value) = row?;
                Ok(Row {
                    partition: self.id,
                    table,
                    key,
                    value,
                })
            })
        })
    }

    /// Accounts for a row that was read.
    pub fn mark_taken(&self, row: &Row) {
        let table = row.key.first_chunk().map(|it| u64::from_be_bytes(*it));
        let account = &self.accounts[&table.expect("a row begins with its table")];
        account.taken.borrow_mut().push(crc32c::crc32c(&row.key));
    }

    pub fn take(&self, key: RowKey) -> Result<Option<Row>> {
        Ok(self.get(key)?.inspect(|row| self.mark_taken(row)))
    }

    pub fn take_all(&self, prefix: &RowKey) -> Result<Vec<Row>> {
        let rows = self.scan(prefix).collect::<Result<Vec<Row>>>()?;
        rows.iter().for_each(|row| self.mark_taken(row));
        Ok(rows)
    }

    /// Takes the rows of an entity in a table.
    pub fn take_of(&self, table: u64, key: Key) -> Result<Vec<Row>> {
        match self.accounts.contains_key(&table) {
            true => self.take_all(&RowKey::of(table, key)),
            false => Ok(Vec::new()),
        }
    }

    /// The rows that nothing has taken, by table.
    pub fn orphans(&self) -> Result<Vec<Orphans>> {
        let mut found = Vec::new();
        for (&number, account) in &self.accounts {
            let mut taken = account.taken.take();
            if account.table.treatment != Treatment::Converted || taken.len() as u64 == account.rows
            {
                continue;
            }
            let rows = account
                .rows
                .checked_sub(taken.len() as u64)
                .ok_or_else(|| {
                    let (id, table) = (self.id, account.table.name);
                    ImportError::Damaged(format!("partition {id}: a row of {table} has two owners"))
                })?;
            taken.sort_unstable();
            let mut examples = Vec::new();
            for row in self.scan(&RowKey::new(number)) {
                let row = row?;
                if taken.binary_search(&crc32c::crc32c(&row.key)).is_err() {
                    examples.push(row.name());
                }
                if examples.len() == ORPHANS_NAMED_MAX {
                    break;
                }
            }
            found.push(Orphans {
                partition: self.id,
                table: account.table.name,
                rows,
                examples,
            });
        }
        let (starts, signals) = (self.moved.message_starts, self.moved.signals);
        for table in [Some(tables::TIMERS), Some(starts), signals]
            .into_iter()
            .flatten()
        {
            found.extend(self.dangling_entries(table)?);
        }
        Ok(found)
    }

    /// The entries in the index of a table of events that lack their rows. A model does not say
    /// which start events and cycles are still open, so nothing else shows that one is lost.
    fn dangling_entries(&self, table: u64) -> Result<Option<Orphans>> {
        let index = table + 1;
        let rows = self.row_count(index).saturating_sub(self.row_count(table));
        if rows == 0 {
            return Ok(None);
        }
        let mut examples = Vec::new();
        for entry in self.scan(&RowKey::new(index)) {
            let entry = entry?;
            // An entry begins with a timer's due date, or with the owner that ends the row's key.
            let (first, rest) = entry.key[8..].split_at_checked(8).unwrap_or_default();
            let mut key = RowKey::new(table);
            key.bytes.extend(rest);
            if table != tables::TIMERS {
                key.bytes.extend(first);
            }
            if self.get(key)?.is_none() {
                examples.push(entry.name());
            }
            if examples.len() == ORPHANS_NAMED_MAX {
                break;
            }
        }
        Ok(Some(Orphans {
            partition: self.id,
            table: self.accounts[&index].table.name,
            rows,
            examples,
        }))
    }
}
