//! Verifies table files by reading them completely, if they have no fingerprint
//! ([`crate::prints`]).

use std::sync::{Arc, Weak};
use std::time::Duration;

use skep_state::StateError;

use crate::directory::Layout;
use crate::engine::Engine;
use crate::manifest::{self, TableEntry};

/// Bytes to read before the store opens.
const AT_ONCE_BYTES: u64 = 32 << 20;
/// Pause after an I/O error.
const PAUSE: Duration = Duration::from_secs(5);
/// Nice value of the background thread.
const NICENESS: i32 = 10;

/// Splits tables into those to read now, and those that are too large for that.
pub(crate) fn split(
    layout: &Layout,
    tables: Vec<TableEntry>,
) -> (Vec<TableEntry>, Vec<TableEntry>) {
    let mut bytes = 0;
    tables.into_iter().partition(|table| {
        let length = std::fs::metadata(layout.table(table.id)).map_or(0, |file| file.len());
        bytes += length;
        bytes <= AT_ONCE_BYTES
    })
}

/// Reads tables. Returns an error for the first one that differs from what was written.
pub(crate) fn read(layout: &Layout, tables: &[TableEntry]) -> Result<(), StateError> {
    let damaged = manifest::find_damaged_of(layout, tables)?;
    damaged.map_or(Ok(()), |table| {
        Err(table.into_error("it is not the file that was written"))
    })
}

/// Reads the tables without a fingerprint in the background. If one is damaged, the store fails.
pub(crate) fn read_beside(engine: &Arc<Engine>, tables: Vec<TableEntry>) {
    if tables.is_empty() {
        return;
    }
    let engine = Arc::downgrade(engine);
    let reading = std::thread::Builder::new().name("store-check".to_owned());
    if let Err(error) = reading.spawn(move || read_all(&engine, &tables)) {
        tracing::warn!(%error, "the files of a store could not be checked; the next start tries again");
    }
}

fn read_all(engine: &Weak<Engine>, tables: &[TableEntry]) {
    skep_governor::lower_thread_priority(NICENESS);
    for table in tables {
        // Without an engine, the store is closed.
        while let Some(engine) = engine.upgrade() {
            match engine.read_table(table) {
                Ok(()) => break,
                Err(StateError::Corrupt { .. }) => return,
                Err(error) => {
                    tracing::warn!(%error, "a file of a store could not be checked; trying again later")
                }
            }
            drop(engine);
            std::thread::sleep(PAUSE);
        }
    }
}
