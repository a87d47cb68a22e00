//! Reads the audit entries of an abandoned timeline from a temporary index of its end.

use std::time::Duration;

use skep_config::BrokerConfig;
use skep_index::export::Changes;
use skep_index::{Index, Retention};
use skep_protocol::values::AuditEntry;
use skep_protocol::{PartitionId, Position};

pub use super::files::KeptIndex;
use super::rebuild::{Advance, Rebuild};
use super::{Context, text};
use crate::exporters::Exporters;
use crate::index::Indexes;

/// How long the running index may take to end a batch.
const BATCH_TIMEOUT: Duration = Duration::from_secs(10);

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
    /// Its index on this broker, which has what the store may lack.
    pub kept: Option<KeptIndex>,
}

/// The result of a limited amount of work.
pub enum Read {
    /// The next entries. There may be none yet.
    Entries(Vec<AuditEntry>),
    /// There are no more.
    End,
    /// The same, but some or all are lost, for this reason.
    Lost(String),
}

/// Reads entries. Its methods block, and must be called outside of the runtime.
pub struct AuditReader {
    context: Context,
    work: AbandonedWork,
    /// The running index, whose entries are left out.
    present: Index,
    /// The rows once the index is complete, and the key of the last one that was read.
    rows: Option<(Changes, i64)>,
    rebuild: Option<Rebuild>,
    /// Whether the kept index was read. The store then only adds what that may have given up.
    has_read_kept: bool,
}

impl AuditReader {
    /// Reads the work of `partition` for the running index of `reader`, which differs only if the
    /// cluster no longer has that partition. Fails until that index has all its history.
    pub fn new(
        config: &BrokerConfig,
        (reader, partition): (PartitionId, PartitionId),
        work: AbandonedWork,
        (exporters, indexes): (&Exporters, &Indexes),
    ) -> Result<AuditReader, String> {
        let incomplete = || format!("the history of partition {reader} is not complete");
        let source = indexes.row_source(reader).ok_or_else(incomplete)?;
        let present = source.shown.index().filter(|index| !index.is_restoring());
        let lineage = exporters.lineage(partition, source.log);
        lineage.other_log.get_or_init(|| work.log.clone());
        Ok(AuditReader {
            context: Context::of_backups(config, lineage, None).ok_or_else(incomplete)?,
            work,
            present: present.ok_or_else(incomplete)?,
            rows: None,
            rebuild: None,
            has_read_kept: false,
        })
    }

    /// Works for a limited time. It can be called again after an error.
    pub fn read(&mut self) -> Result<Read, String> {
        let (context, work) = (&self.context, &mut self.work);
        let Some(rebuild) = &mut self.rebuild else {
            // The running index removes what is too old.
            let retention = Retention {
                age: Duration::MAX,
                bytes: u64::MAX,
                rules: Vec::new(),
            };
            let rebuild = Rebuild::plan(context, work.end, Position(0)..=work.end, retention)?;
            (self.rebuild.insert(rebuild)).salvage(work.kept.take());
            return Ok(Read::Entries(Vec::new()));
        };
        if let Some((rows, cursor)) = &mut self.rows {
            let present = self.present.changes(BATCH_TIMEOUT).map_err(text)?;
            let present = present.ok_or("the index is busy")?;
            return match rows.audit_entries((work.after, work.timeline), &present, cursor) {
                Ok(Some(entries)) => Ok(Read::Entries(entries)),
                // The store may have the entries that it lacks.
                Ok(None) if rebuild.is_of_kept() && rebuild.lacks_history() => {
                    (self.rows, self.has_read_kept) = (None, true);
                    rebuild.reject("the kept index lacks history".to_owned());
                    Ok(Read::Entries(Vec::new()))
                }
                Ok(None) if rebuild.skipped() > work.after && !self.has_read_kept => {
                    Ok(Read::Lost(
                        "neither its log archive nor a backup with an index has all of its work"
                            .to_owned(),
                    ))
                }
                Ok(None) => Ok(Read::End),
                // Either index may be the damaged one, and the running one repairs itself.
                Err(error) if error.is_loss() && rows.is_audit_log_damaged(*cursor) => {
                    self.rows = None;
                    rebuild.reject(text(error));
                    Ok(Read::Entries(Vec::new()))
                }
                Err(error) => Err(text(error)),
            };
        }
        match rebuild.advance(context, work.end)? {
            Advance::Working | Advance::Waiting => {}
            // Merged entries keep their keys, which may be lower than any of the abandoned work.
            Advance::Ready(rows) => self.rows = Some((rows, 0)),
            Advance::Impossible(_) if self.has_read_kept => return Ok(Read::End),
            Advance::Impossible(reason) => return Ok(Read::Lost(reason)),
        }
        Ok(Read::Entries(Vec::new()))
    }
}
