//! Chooses the backup for a temporary index, and brings the index to a position.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use skep_backup::{BackupId, RestoreError, RetryPolicy, StoredIndex, list_backups};
use skep_exporter::{Lineage as _, Progress};
use skep_index::export::{Changes, Hold};
use skep_index::{Retention, Settings};
use skep_protocol::Position;
use skep_system::clock::now_ms;
use tracing::{info, warn};

use super::Context;
use super::batches::Next;
use super::files::{Download, Fault, KeptIndex, Temporary, check_disk};
use super::limits::{BASES_TRIED, SLICE, SPARE_BYTES};
use crate::exporters::lineage::ask;

/// The outcome of a limited amount of work.
pub enum Advance {
    Working,
    /// The next records are not archived yet.
    Waiting,
    /// The rows at the target, or before a gap in the archive.
    Ready(Changes),
    Impossible(String),
}

enum Stage {
    Choosing,
    Downloading(Download),
    Feeding(Box<Temporary>),
}

/// The work on an index that has the changes after a position.
pub struct Rebuild {
    /// The backups to try, the current one first. `None` is the kept index, or else the start
    /// of the log.
    bases: VecDeque<(Position, Option<BackupId>)>,
    rejected: usize,
    reason: String,
    stage: Stage,
    settings: Settings,
    after: Position,
    offered: Position,
    kept: Option<KeptIndex>,
    /// Whether it continues without the records that the archive lacks.
    skips_gaps: bool,
    /// The last position of those.
    skipped: Position,
    /// Segments that the store is known to have lost.
    avoided: Vec<String>,
}

impl Rebuild {
    /// Prefers the newest backup up to `after`. A later one serves as far as its index reaches back.
    pub fn plan(
        context: &Context,
        after: Position,
        within: RangeInclusive<Position>,
        retention: Retention,
    ) -> Result<Rebuild, String> {
        let ancestry = context.lineage.ancestry()?;
        let partitions = context.lineage.partition_count();
        let mut bases = ask(&context.lineage.runtime, async move {
            let retry = RetryPolicy::never();
            let backups = list_backups(&*ancestry.store, partitions, now_ms(), &retry).await?;
            let mut bases = Vec::new();
            for backup in backups {
                let position = ancestry.position_in(&backup).await?;
                bases.extend(position.map(|position| (position, Some(backup.backup_id))));
            }
            Ok::<_, RestoreError>(bases)
        })?;
        bases.push((Position(0), None));
        bases.retain(|(position, _)| within.contains(position));
        bases.sort_by_key(|(position, _)| (*position > after, position.0.abs_diff(after.0)));
        let hold = Arc::new(Hold::new(false));
        let mut rebuild = Rebuild {
            bases: bases.into(),
            rejected: 0,
            reason: "no backup with an index is followed by a complete log archive".to_owned(),
            stage: Stage::Choosing,
            settings: Settings {
                retention,
                hold,
                // It must not take the space of the real history.
                resources: None,
                ..context.settings.clone()
            },
            after,
            offered: after,
            kept: None,
            skips_gaps: false,
            skipped: Position::NONE,
            avoided: Vec::new(),
        };
        rebuild.exported(after);
        Ok(rebuild)
    }

    /// Makes it collect what is left of an abandoned log, whose archive no longer grows. It begins
    /// with the kept index if that is usable.
    pub(super) fn salvage(&mut self, kept: Option<KeptIndex>) {
        if let Some(kept) = &kept {
            self.bases.push_front((kept.position, None));
        }
        (self.skips_gaps, self.kept) = (true, kept);
    }

    /// Passes over the backups that have one of these segments, without a download.
    pub(super) fn avoid(&mut self, segments: &[String]) {
        self.avoided = segments.to_vec();
    }

    /// The last position that a salvage has found missing.
    pub(super) const fn skipped(&self) -> Position {
        self.skipped
    }

    /// Lets the changes up to a position expire.
    pub fn exported(&mut self, after: Position) {
        self.after = after;
        // Rows of earlier releases count as position 0.
        let held = if after > Position(0) {
            after
        } else {
            Position::NONE
        };
        self.settings.hold.set("", Some(held));
    }

    pub const fn after(&self) -> Position {
        self.after
    }

    /// The position of the last rows that were returned or exported.
    pub fn offered(&self) -> Position {
        self.offered.max(self.after)
    }

    /// The position up to which rows come from the backup.
    pub fn base(&self) -> Position {
        match &self.stage {
            Stage::Feeding(temporary) => temporary.base,
            _ => Position::NONE,
        }
    }

    /// Whether the index that is [`Advance::Ready`] has given up history, or has yet to get some.
    pub fn lacks_history(&self) -> bool {
        let Stage::Feeding(temporary) = &self.stage else {
            return false;
        };
        temporary.index.is_restoring() || temporary.index.usage().lost_until.is_some()
    }

    /// Whether that index began with the kept one.
    pub(super) const fn is_of_kept(&self) -> bool {
        self.kept.is_some()
    }

    /// Links the index into a directory once it is [`Advance::Ready`].
    pub fn keep(&mut self, progress: Progress, to: &Path) -> Result<(), String> {
        match &mut self.stage {
            Stage::Feeding(temporary) if temporary.batches.position == progress.position => {
                temporary.keep(progress, to)
            }
            _ => Err("the log archive has no batch that ends at the state".to_owned()),
        }
    }

    /// Gives up the current backup.
    pub fn reject(&mut self, reason: String) {
        (self.stage, self.offered) = (Stage::Choosing, self.after);
        (self.kept, self.skipped) = (None, Position::NONE);
        if let Some((position, Some(backup))) = self.bases.pop_front() {
            warn!(
                %backup,
                reason, "cannot make a temporary index from a backup"
            );
            self.reason = reason;
            self.rejected += 1;
            if self.rejected.is_multiple_of(BASES_TRIED) {
                self.bases
                    .retain(|base| position <= self.after && base.0 > self.after);
            }
        }
    }

    /// Works for a limited time. It can be called again after an error.
    pub fn advance(&mut self, context: &Context, target: Position) -> Result<Advance, String> {
        let begun = Instant::now();
        while begun.elapsed() < SLICE {
            match self.step(context, target) {
                Ok(Advance::Working) => {}
                Ok(outcome) => return Ok(outcome),
                Err(Fault::Unusable(reason)) => self.reject(reason),
                Err(Fault::Transient(reason)) => return Err(reason),
            }
        }
        Ok(Advance::Working)
    }

    fn step(&mut self, context: &Context, target: Position) -> Result<Advance, Fault> {
        let files = match (&mut self.stage, self.bases.front()) {
            (_, None) => return Ok(Advance::Impossible(self.reason.clone())),
            (Stage::Choosing, Some((_, None))) => {
                let linked = self.kept.as_ref().map(|kept| kept.link(context));
                linked.transpose()?
            }
            (Stage::Choosing, Some(&(position, Some(backup)))) => {
                let is_usable =
                    |it: &StoredIndex| !self.avoided.iter().any(|name| it.has_segment(name));
                if let Some(stored) = stored_index(context, backup, position)?.filter(is_usable) {
                    self.stage = Stage::Downloading(Download::start(context, stored)?);
                } else {
                    self.bases.pop_front();
                }
                return Ok(Advance::Working);
            }
            (Stage::Downloading(download), _) => {
                let Some(finished) = download.finished().transpose() else {
                    return Ok(Advance::Working);
                };
                self.stage = Stage::Choosing;
                Some(finished?)
            }
            (Stage::Feeding(temporary), _) => {
                let position = temporary.batches.position;
                if position < target {
                    match temporary.batches.fetch(context)? {
                        Next::NotArchived if self.skips_gaps => self.skipped = target,
                        Next::NotArchived => return Ok(Advance::Waiting),
                        Next::Gap(last) if self.skips_gaps => {
                            (self.skipped, temporary.batches.position) = (last, last);
                            return Ok(Advance::Working);
                        }
                        Next::Gap(_) if position > self.offered => {}
                        Next::Gap(last) => {
                            // Earlier backups lead to the same gap.
                            let current = self.bases[0];
                            self.bases.retain(|base| *base == current || base.0 >= last);
                            let (first, last) = (position.next().0, last.0);
                            return Err(Fault::Unusable(format!(
                                "the log archive lacks positions {first} to {last}"
                            )));
                        }
                        Next::Batches => {
                            check_size(context, temporary)?;
                            let fed = temporary.feed(context, target);
                            fed.inspect_err(|_| self.stage = Stage::Choosing)?;
                            return Ok(Advance::Working);
                        }
                    }
                }
                let rows = temporary.rows()?;
                self.offered = position;
                return Ok(Advance::Ready(rows));
            }
        };
        let temporary = Temporary::open(context, files, self.settings.clone())?;
        let (partition, exporter) = (context.lineage.partition.0, context.exporter.as_deref());
        info!(
            partition,
            exporter,
            after = temporary.base.0,
            "making a temporary index from the log archive"
        );
        self.stage = Stage::Feeding(Box::new(temporary));
        Ok(Advance::Working)
    }
}

fn check_size(context: &Context, temporary: &Temporary) -> Result<(), String> {
    let settings = &context.settings;
    let limit = settings
        .share(settings.retention.bytes)
        .saturating_add(SPARE_BYTES);
    if settings.resources.is_none() && temporary.index.statistics().disk_bytes > limit {
        return Err(format!(
            "the temporary index exceeds {} MB; if this persists, raise zeebe.broker.index.retention.maximumSize",
            limit >> 20
        ));
    }
    check_disk(context, 0)
}

/// The index in a backup, if it has one and the present descends from it.
fn stored_index(
    context: &Context,
    backup: BackupId,
    position: Position,
) -> Result<Option<StoredIndex>, String> {
    let ancestry = context.lineage.ancestry()?;
    ask(&context.lineage.runtime, async move {
        // It may be damaged, or deleted meanwhile.
        let own = ancestry.manifest(backup).await?;
        let Some((log, index)) = own.and_then(|own| own.log.zip(own.index)) else {
            return Ok::<_, RestoreError>(None);
        };
        let agreed = ancestry.agreement(&log.timeline).await?;
        Ok((agreed >= Some(position)).then_some(index))
    })
}
