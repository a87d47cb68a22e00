//! Brings tables to the disk in parts while they are written. The engine would sync each at its end.

use std::fs::{self, File};
use std::path::PathBuf;

use skep_governor::Unsynced;

use crate::directory::Layout;

/// The tables that a thread writes, one after the other.
pub(crate) struct Parts {
    tables: PathBuf,
    unsynced: Unsynced,
}

impl Parts {
    pub(crate) fn of(layout: &Layout) -> Parts {
        Parts {
            tables: layout.tables(),
            unsynced: Unsynced::default(),
        }
    }

    /// Notes that the thread has written this much.
    pub(crate) fn wrote(&mut self, bytes: usize) {
        if self.unsynced.add(bytes) {
            self.sync();
        }
    }

    /// Syncs the newest table, which this thread writes, unless another one has just begun. That does
    /// no harm, and neither does an error: the engine's own sync reports it again.
    fn sync(&self) {
        let Ok(files) = fs::read_dir(&self.tables) else {
            return;
        };
        let names = files.filter_map(|file| file.ok()?.file_name().into_string().ok());
        let newest = names.filter_map(|name| name.parse::<u64>().ok()).max();
        if let Some(newest) = newest
            && let Ok(table) = File::open(self.tables.join(newest.to_string()))
        {
            let _ = table.sync_data();
        }
    }
}
