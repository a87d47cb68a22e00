//! Reads the audit entries of an abandoned timeline from a temporary index of its end.

use std::time::Duration;

use skep_config::BrokerConfig;
use skep_index::Retention;
use skep_index::export::Changes;
use skep_protocol::values::AuditEntry;
use skep_protocol::{PartitionId, Position};

use super::rebuild::{Advance, Rebuild};
use super::{Context, text};
use crate::exporters::Exporters;
use crate::index::Indexes;

/// The work of one partition that a restore has abandoned.
pub struct AbandonedWork {
    /// The key of its log.
    pub log: String,
    /// The number of its timeline.
    pub timeline: u32,
    /// The position before its first record.
    pub after: Position,
    /// The position of its last record.
    pub end: Position,
}

/// The result of a limited amount of work.
pub enum Read {
    /// The next entries. There may be none yet.
    Entries(Vec<AuditEntry>),
    /// There are no more.
    End,
    /// The store does not have them, for this reason.
    Lost(String),
}

/// Reads entries. Its methods block, and must be called outside of the runtime.
pub struct AuditReader {
    context: Context,
    work: AbandonedWork,
    /// The rows once the index is complete, and the key of the last one that was read.
    rows: Option<(Changes, i64)>,
    rebuild: Option<Rebuild>,
}

impl AuditReader {
    /// `None` if the partition has no index.
    pub fn new(
        config: &BrokerConfig,
        (partition, work): (PartitionId, AbandonedWork),
        (exporters, indexes): (&Exporters, &Indexes),
    ) -> Option<AuditReader> {
        let lineage = exporters.lineage(partition, indexes.row_source(partition)?.log);
        lineage.other_log.get_or_init(|| work.log.clone());
        Some(AuditReader {
            context: Context::of_backups(config, lineage, None)?,
            work,
            rows: None,
            rebuild: None,
        })
    }

    /// Works for a limited time.
    pub fn read(&mut self) -> Result<Read, String> {
        let AbandonedWork {
            timeline,
            after,
            end,
            ..
        } = self.work;
        if let Some((rows, cursor)) = &mut self.rows {
            let entries = rows.audit_entries((after, timeline), cursor);
            return Ok(entries.map_err(text)?.map_or(Read::End, Read::Entries));
        }
        let Some(rebuild) = &mut self.rebuild else {
            // The running index removes what is too old.
            let retention = Retention {
                age: Duration::MAX,
                bytes: u64::MAX,
                rules: Vec::new(),
            };
            let bases = Position(0)..=end;
            self.rebuild = Some(Rebuild::plan(&self.context, end, bases, retention)?);
            return Ok(Read::Entries(Vec::new()));
        };
        match rebuild.advance(&self.context, end)? {
            Advance::Working => {}
            Advance::Ready(rows) => {
                let first = skep_protocol::Key::new(
                    self.context.lineage.partition,
                    after.0.max(0).cast_unsigned(),
                );
                self.rows = Some((rows, first.0));
            }
            // The end has been read before, so only a backup without an index can have it.
            Advance::Waiting => return Ok(Read::Lost("its last backup has no index".to_owned())),
            Advance::Impossible(reason) => return Ok(Read::Lost(reason)),
        }
        Ok(Read::Entries(Vec::new()))
    }
}
