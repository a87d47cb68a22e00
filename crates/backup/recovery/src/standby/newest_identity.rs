//! The identity that a standby broker has read, and the one that it serves.

use std::sync::Arc;

use antidote::Mutex;
use serde::{Deserialize, Serialize};
use skep_backup::document::Format;
use skep_backup::history::Tail;
use skep_data_dir::IdentityFile;
use skep_identity::Entry;
use tokio::time::Instant;

use crate::identity::tables::Tables;

/// The identity at a place in the log of partition 1.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Followed {
    /// `None` at a backup that no archive continues.
    pub tail: Option<Tail>,
    pub tables: Tables,
}

impl IdentityFile for Followed {
    const NAME: &str = "standby-identity.json";
    const FORMAT: Format = Format {
        name: "skep-standby-identity",
        version: 1,
    };
}

#[derive(Default)]
pub(super) struct Reader {
    pub at: Option<Followed>,
    /// When a backup was last tried.
    pub loaded: Option<Instant>,
    pub is_saved: bool,
}

impl Reader {
    pub fn tail_in(&self, log: &str) -> Option<&Tail> {
        self.at
            .as_ref()?
            .tail
            .as_ref()
            .filter(|tail| tail.log == log)
    }

    pub fn is_before(&self, other: &Tail) -> bool {
        self.tail_in(&other.log)
            .is_none_or(|own| own.position() < other.position())
    }
}

#[derive(Default)]
pub(super) struct Served {
    pub tables: Option<Arc<Tables>>,
    /// The log that they come from.
    pub log: Option<String>,
    pub grant: Option<Grant>,
    /// When the store last had nothing newer that could be read.
    pub confirmed: Option<Instant>,
    pub problem: Option<String>,
    /// Whether a gap in the archive hides later changes.
    pub is_at_gap: bool,
}

impl Served {
    pub fn set(&mut self, at: Followed) {
        self.tables = Some(Arc::new(at.tables));
        self.log = at.tail.map(|tail| tail.log);
    }
}

/// The newest identity that a standby broker knows.
#[derive(Default)]
pub(super) struct Newest {
    pub reader: tokio::sync::Mutex<Reader>,
    pub served: Mutex<Served>,
}

/// Entries that are served in addition to the primary's.
#[derive(Clone)]
pub(super) struct Grant {
    pub(super) entries: Vec<Entry>,
    pub(super) until_ms: u64,
}
