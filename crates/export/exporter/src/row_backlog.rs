//! For an exporter of rows: finds how much of its backlog is archived.
//!
//! **Invariant**: the archived range begins at or before the sink's last known position, and has no
//! gap. The stored position serves only to begin it while the sink is down after a restart.

use std::sync::Arc;

use skep_protocol::{LogEntry, Position};

use crate::limits::{HOLD_LAG, SEGMENTS_CHECKED};
use crate::{ArchiveReader, Lineage, Status};

/// The backlog of one exporter on one replica, with the continuous backup.
pub struct RowBacklog {
    status: Arc<Status>,
    lineage: Arc<dyn Lineage>,

    scan: Option<Scan>,
}

struct Scan {
    after: Position,
    until: Position,
    reader: Option<Box<dyn ArchiveReader>>,
    has_gap: bool,
}

impl RowBacklog {
    /// For the exporter with this status.
    pub fn new(status: Arc<Status>, lineage: Arc<dyn Lineage>) -> RowBacklog {
        RowBacklog {
            status,
            lineage,
            scan: None,
        }
    }

    /// To be called about once a second. It sets [`Status::archived`] if backups have the index, which
    /// is needed to make rows from the archive.
    pub fn check(&mut self, is_index_backed_up: bool) -> Result<(), String> {
        let exported = self.status.checkpoint().exported;
        self.scan
            .take_if(|scan| !(scan.after..=scan.until).contains(&exported));
        let mut extended = Ok(());
        // A backfill sends only what the index has, so the archive cannot stand in for it.
        if is_index_backed_up && exported > Position(0) && self.status.lag().time > HOLD_LAG {
            let scan = self.scan.get_or_insert(Scan {
                after: exported,
                until: exported,
                reader: None,
                has_gap: false,
            });
            extended = scan.extend(&*self.lineage);
        }
        self.status
            .set_archived(self.scan.as_ref().map(|scan| (scan.after, scan.until)));
        extended
    }
}

impl Scan {
    fn extend(&mut self, lineage: &dyn Lineage) -> Result<(), String> {
        if self.has_gap {
            return Ok(());
        }
        // A reader that has failed may have passed over a segment.
        let mut reader = match self.reader.take() {
            Some(reader) => reader,
            None => lineage.read_after(self.until)?,
        };
        for _ in 0..SEGMENTS_CHECKED {
            let batches = reader.read()?;
            if batches.is_empty() {
                break;
            }
            for batch in batches {
                let header = LogEntry::decode_header(&batch.entry).ok().flatten();
                self.has_gap = header.is_none_or(|one| one.first_position > self.until.next());
                if self.has_gap {
                    return Err(format!(
                        "the log archive has a gap after position {}",
                        self.until
                    ));
                }
                self.until = batch.after.position;
            }
        }
        self.reader = Some(reader);
        Ok(())
    }
}
