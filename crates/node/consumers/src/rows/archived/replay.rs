//! Sends the history since a time again.
//!
//! **Invariant**: no row is sent before all later deletions are known. So the archive is read twice,
//! and no index from before its last gap is used.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_exporter::{Gap, Lineage as _, Replay, ReplayProgress, Status};
use skep_index::export::{Changes, Cursor, Deletion, Replicator, Since};
use skep_index::{Folder, Retention};
use skep_protocol::{Intent, LogEntry, Need, Position, PurgeIntent, RecordType, RecordValue};
use tracing::{error, info};

use super::selection::Window;
use crate::temporary::batches::{Batches, Next};
use crate::temporary::limits::{DELETIONS, SLICE, WINDOW_RECORDS};
use crate::temporary::rebuild::{Advance, Rebuild};
use crate::temporary::{Context, text};

/// A replay of one partition.
pub struct Replaying {
    request: Replay,
    status: Arc<Status>,
    progress: ReplayProgress,
    /// Searches the archive for deletions.
    scan: Batches,
    /// The archive is complete after this position.
    floor: Position,
    /// Keys of deleted instances and evaluations.
    deleted: HashSet<i64>,
    /// How far the deletions in the live index were read.
    followed: Position,
    window: Option<Window>,
    rebuild: Option<Rebuild>,
}

impl Replaying {
    /// Begins, or continues where a former leader has stopped.
    pub fn begin(
        context: &Context,
        status: Arc<Status>,
        request: Replay,
        live: &Changes,
    ) -> Result<Replaying, String> {
        let (id, until) = (request.id, live.position());
        let (from, at) = if let Some(known) = status.replay().filter(|one| one.id == id) {
            (known.from, known.at)
        } else {
            let from = context.lineage.position_before(request.from)?;
            let from = match Batches::after(Position(0)).fetch(context)? {
                // The time precedes the archive, so its position is unknown.
                Next::Gap(last) if last >= from => context.lineage.beginning()?,
                _ => from,
            };
            (from, from)
        };
        Ok(Replaying {
            request,
            status,
            progress: ReplayProgress {
                id,
                from,
                at,
                until,
            },
            scan: Batches::after(at),
            floor: Position(0),
            deleted: HashSet::new(),
            followed: until,
            window: None,
            rebuild: None,
        })
    }

    /// Whether it is still wanted, and has missed no deletion.
    pub fn continues(&self, request: Option<Replay>, live: &Changes) -> bool {
        request == Some(self.request) && live.complete_after() <= self.followed
    }

    /// Works for a limited time; `true` if it can continue at once.
    pub fn step(
        &mut self,
        context: &Context,
        replicator: &mut Replicator,
        live: &Changes,
    ) -> Result<bool, String> {
        self.follow(context, live)?;
        let has_more = if self.progress.is_done() {
            false
        } else if self.scan.position < self.progress.until {
            self.search(context)?
        } else if let Some(window) = &mut self.window {
            let (batch, cursor) = window.portion(context, &self.deleted)?;
            if !batch.tables.is_empty() {
                replicator.replay(batch).map_err(text)?;
            }
            if let Some(cursor) = cursor {
                window.cursor = cursor;
            } else {
                self.progress.at = window.rows.position();
                self.window = None;
            }
            true
        } else {
            self.build(context)?
        };
        if self.progress.is_done() {
            (self.window, self.rebuild) = (None, None);
            info!(
                partition = context.lineage.partition.0,
                exporter = context.exporter.as_deref(),
                "the replay has ended"
            );
        }
        self.status.set_replay(self.progress);
        Ok(has_more)
    }

    /// Notes the deletions since the replay began.
    fn follow(&mut self, context: &Context, live: &Changes) -> Result<(), String> {
        let since = Since {
            rows: live.position(),
            deletions: self.followed,
        };
        let mut next = Some(Cursor::START);
        while let Some(cursor) = next {
            let (batch, rest) = live
                .portion(context.lineage.partition, since, cursor)
                .map_err(text)?;
            for deletion in batch.deletions {
                match deletion {
                    Deletion::ProcessInstance(key) | Deletion::DecisionEvaluation(key) => {
                        remember(&mut self.deleted, key)?
                    }
                    Deletion::Variable(_) => {}
                    Deletion::Before(_) => self.progress.at = self.progress.until,
                }
            }
            next = rest;
        }
        self.followed = live.position();
        Ok(())
    }

    /// Notes the deletions and gaps in the archive.
    fn search(&mut self, context: &Context) -> Result<bool, String> {
        let needs = |kind, intent| match (kind, intent) {
            (
                RecordType::Event,
                Intent::HistoryDeletion(_) | Intent::Purge(PurgeIntent::Purged),
            ) => Folder::needs(kind, intent),
            _ => Need::Nothing,
        };
        let (begun, until) = (Instant::now(), self.progress.until);
        while self.scan.position < until && begun.elapsed() < SLICE {
            match self.scan.fetch(context)? {
                Next::NotArchived => return Ok(false),
                Next::Gap(last) => (self.floor, self.scan.position) = (last, last),
                Next::Batches => self.scan.consume(until, |entry, end| {
                    let mut records = LogEntry::records(entry).map_err(text)?;
                    while let Some((_, record)) = records.next(needs).map_err(text)? {
                        let Some(record) = record else { continue };
                        if let RecordValue::HistoryDeletion(value) = &record.value {
                            remember(&mut self.deleted, value.resource_key)?;
                            value
                                .called()
                                .iter()
                                .try_for_each(|key| remember(&mut self.deleted, *key))?;
                        } else if record.intent == Intent::Purge(PurgeIntent::Purged) {
                            self.progress.at = end;
                        }
                    }
                    Ok(())
                })?,
            }
        }
        Ok(true)
    }

    /// Works on the next window.
    fn build(&mut self, context: &Context) -> Result<bool, String> {
        let ReplayProgress { at, until, .. } = self.progress;
        let rebuild = match &mut self.rebuild {
            Some(rebuild) => rebuild,
            none => {
                let retention = Retention {
                    age: Duration::ZERO,
                    bytes: u64::MAX,
                    rules: Vec::new(),
                };
                none.insert(Rebuild::plan(context, at, self.floor..=until, retention)?)
            }
        };
        rebuild.exported(at);
        match rebuild.advance(context, Position(at.0 + WINDOW_RECORDS).min(until))? {
            Advance::Working => {}
            Advance::Waiting => return Ok(false),
            Advance::Impossible(reason) => {
                report_gap(context, &self.status, at, until, &reason);
                self.progress.at = until;
            }
            Advance::Ready(rows) => {
                if rows.complete_after() > at {
                    let reason = "the backups and the log archive do not reach back that far";
                    report_gap(context, &self.status, at, rows.complete_after(), reason);
                }
                self.window = Some(Window {
                    cursor: Cursor::START,
                    after: at,
                    time: self.request.from,
                    base: rebuild.base(),
                    is_last: rows.position() >= until,
                    instances: HashSet::new(),
                    rows,
                });
            }
        }
        Ok(true)
    }
}

fn remember(deleted: &mut HashSet<i64>, key: i64) -> Result<(), String> {
    if deleted.len() >= DELETIONS {
        return Err(format!(
            "more than {DELETIONS} instances were deleted since that time; replay from a later one"
        ));
    }
    deleted.insert(key);
    Ok(())
}

fn report_gap(context: &Context, status: &Status, after: Position, last: Position, reason: &str) {
    let first = after.next();
    error!(
        partition = context.lineage.partition.0,
        exporter = context.exporter.as_deref(),
        first = first.0,
        last = last.0,
        reason,
        "gap in the replay: the changes at these positions cannot be recovered"
    );
    status.add_gap(Gap { first, last });
}
