//! Reads each instance just before its own end.
//!
//! Backups are visited from the newest to the oldest. A backup's content shows which instances ended
//! before it, so no clock decides that. For the others, its log archive is replayed up to the last of
//! their ends. Each archived batch is therefore replayed at most once.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, UNIX_EPOCH};

use skep_admin::instances::{Mode, PointKind, RestorePoint};
use skep_backup::journal::NextBatches;
use skep_backup::{PartitionManifest, RestoreError};
use skep_config::BrokerConfig;
use skep_engine::past::{self, Underway};
use skep_engine::{EngineConfig, Replayer, Rules, TimeZone};
use skep_protocol::{Batch, Key, PartitionId};
use skep_state::StateError;

use super::limits::{ARCHIVE_POLL, ARCHIVE_WAIT_MAX, UPLOAD_TIME};
use super::run::Run;
use super::{at_point, cluster, messages};
use crate::past::{PastError, PastState, Point, decode};
use crate::restore::WantedPoint;

/// When the log archive should have what has happened until now.
pub(super) fn archive_deadline(config: &BrokerConfig) -> Instant {
    let continuous = config.backup.continuous.as_ref();
    let interval = continuous.map_or(Duration::ZERO, |config| config.interval);
    Instant::now() + (2 * interval + UPLOAD_TIME).min(ARCHIVE_WAIT_MAX)
}

pub(super) fn read(
    run: &mut Run,
    newest: &Point,
    mut keys: BTreeSet<Key>,
) -> Result<(), PastError> {
    let deadline = archive_deadline(&run.restorer.config);
    let mut older = None;
    loop {
        let point = older.as_ref().unwrap_or(newest);
        let found = run.found.len();
        keys = read_from(run, point, &keys, deadline)?;
        if run.found.len() > found {
            run.points.insert(point.base_time_ms(), point.clone());
        }
        if keys.is_empty() {
            return Ok(());
        }
        let time_ms = point.base_time_ms();
        let before = UNIX_EPOCH + Duration::from_millis(time_ms.saturating_sub(1));
        older = match run.reader.point(WantedPoint::At(before)) {
            Ok(point) if point.base_time_ms() < time_ms => Some(point),
            Ok(_) | Err(RestoreError::NothingBefore { .. } | RestoreError::NotFound { .. }) => {
                return Ok(());
            }
            Err(error) => return Err(error.into()),
        };
    }
}

/// Reads the instances that ended after the base of a point. Returns those that ended before it.
fn read_from(
    run: &mut Run,
    point: &Point,
    keys: &BTreeSet<Key>,
    deadline: Instant,
) -> Result<BTreeSet<Key>, PastError> {
    let (mut earlier, mut unarchived) = (BTreeSet::new(), BTreeSet::new());
    for manifest in point.manifests() {
        let mut replay = Replay::new(run, point, manifest);
        let partition = i64::from(manifest.identity.partition.0);
        for &key in keys.iter().filter(|key| key.partition() == partition) {
            run.checkpoint()?;
            if !past::is_assigned(&replay.state, key)? {
                replay.unassigned.insert(key);
            } else if past::find(&replay.state, key)?.is_none_or(|found| found.is_terminating) {
                earlier.insert(key);
                continue;
            }
            replay.wanted.insert(key);
        }
        let (wanted, limits) = (replay.wanted.iter().copied(), &run.restorer.limits);
        (replay.state).prefetch(run.reader, wanted, limits.content_bytes)?;
        match replay.follow(run, point, manifest, deadline)? {
            Some(reason) => replay.refuse_rest(run, &reason)?,
            None => unarchived.append(&mut replay.wanted),
        }
    }
    if !unarchived.is_empty() {
        let backup = Point {
            base: point.base.clone(),
            moment: None,
            is_open_ended: false,
        };
        at_point::read(run, &backup, Some(&unarchived), usize::MAX)?;
        for key in unarchived {
            if !run.is_running(key)
                && let Some(candidate) = run.found.get_mut(&key)
            {
                candidate.warn(
                    "there is no log archive, so work after the backup will be repeated".to_owned(),
                );
            }
        }
    }
    Ok(earlier)
}

/// Evaluates as the leader of a partition did.
pub(super) fn replayer(
    config: &BrokerConfig,
    point: &Point,
    manifest: &PartitionManifest,
) -> Replayer {
    let zone = config
        .settings
        .time_zone
        .as_deref()
        .and_then(|name| TimeZone::get(name).ok());
    Replayer::new(EngineConfig {
        partition: PartitionId(manifest.identity.partition.0),
        partition_count: point.partition_count(),
        message_partitions: point.message_partitions(),
        time_zone: zone.unwrap_or_else(TimeZone::system),
        controls_clock: config.controls_clock,
        rules: Rules {
            variables_in_job_completed: config.variables_in_job_completed,
            expression_steps_max: config.expression_steps_max,
            expression_bytes_max: config.memory.expression(1),
            sampler: None,
            keys_above: config.data.keys_above,
            ..Rules::default().with(&config.settings)
        },
        has_unique_business_ids: config.settings.has_unique_business_ids == Some(true),
    })
}

/// The replay of one partition.
struct Replay {
    state: PastState,
    /// How far the state has come.
    at: RestorePoint,
    replayer: Replayer,
    /// The instances whose ends are still ahead.
    wanted: BTreeSet<Key>,
    /// Keys that the partition has not assigned yet.
    unassigned: BTreeSet<Key>,
}

impl Replay {
    fn new(run: &Run, point: &Point, manifest: &PartitionManifest) -> Replay {
        Replay {
            state: PastState::new(run.reader, manifest, run.restorer.limits.change_bytes),
            at: RestorePoint {
                time_ms: point.base_time_ms(),
                backup_id: point.base.cluster.backup_id,
                kind: PointKind::Backup,
            },
            replayer: replayer(&run.restorer.config, point, manifest),
            wanted: BTreeSet::new(),
            unassigned: BTreeSet::new(),
        }
    }

    /// Replays up to the last wanted end. Returns why an existing log archive does not reach it.
    fn follow(
        &mut self,
        run: &mut Run,
        point: &Point,
        manifest: &PartitionManifest,
        deadline: Instant,
    ) -> Result<Option<String>, PastError> {
        let reader = run.reader;
        let mut archive = reader.archive(point, manifest);
        let mut is_archived = run.restorer.config.backup.continuous.is_some();
        while !self.wanted.is_empty() {
            run.checkpoint()?;
            match reader.runtime.block_on(archive.advance())? {
                NextBatches::Batches(entries) => {
                    is_archived = true;
                    for entry in entries {
                        if !self.wanted.is_empty() {
                            self.apply(run, &decode(&entry)?)?;
                        }
                    }
                }
                NextBatches::Gap(detail) => {
                    return Ok(Some(format!(
                        "the log archive has a gap before its end ({detail}). Choose an earlier state with --at"
                    )));
                }
                NextBatches::End if !is_archived => break,
                NextBatches::End if self.expects_end(run) && Instant::now() < deadline => {
                    std::thread::sleep(ARCHIVE_POLL)
                }
                NextBatches::End => {
                    return Ok(Some("its end is not in the log archive. Try again when archiving has caught up, or choose an earlier state with --at".to_owned()));
                }
            }
        }
        Ok(None)
    }

    fn expects_end(&self, run: &Run) -> bool {
        self.wanted.iter().any(|key| match run.current.get(key) {
            Some(current) => !current.is_running(),
            None => !run.has_index && run.mode != Mode::Find,
        })
    }

    fn apply(&mut self, run: &mut Run, batch: &Batch) -> Result<(), PastError> {
        self.at.time_ms = batch.header.time.max(0).unsigned_abs();
        self.at.kind = PointKind::Archive;
        self.capture(run, batch)?;
        let partition = self.state.manifest().identity.partition;
        self.state
            .apply(batch)
            .map_err(|detail| RestoreError::Sink { partition, detail })?;
        // A key that was given to something else has no end to wait for.
        while let Some(&key) = self.unassigned.first()
            && past::is_assigned(&self.state, key)?
        {
            self.unassigned.remove(&key);
            if past::find(&self.state, key)?.is_none() {
                self.wanted.remove(&key);
            }
        }
        run.checkpoint()
    }

    /// Reads the instances whose ends begin in a batch.
    fn capture(&mut self, run: &mut Run, batch: &Batch) -> Result<(), StateError> {
        let at = RestorePoint {
            kind: PointKind::BeforeEnd,
            ..self.at
        };
        let mut ended = Vec::new();
        let partition = self.state.partition();
        self.replayer.before_ends(&self.state, batch, &self.wanted, &mut |end| {
            ended.push(end.key);
            let indexed = run
                .current
                .get(&end.key)
                .and_then(|one| cluster::millis(one.end_date.as_ref()?));
            let underway = Underway::read(end.state, partition, &[])?;
            let Some(candidate) = run.add(end.state, &underway, end.key, at)? else {
                return Ok(());
            };
            if !end.is_exact {
                candidate.warn("a step in the same batch as its end could not be reproduced, and will be repeated".to_owned());
            }
            let is_final = end
                .following
                .iter()
                .any(|record| record.key == end.key && messages::is_end(record));
            if is_final && indexed.is_some_and(|time| time != batch.header.time) {
                candidate.refuse("the log archive has its end on another timeline than the cluster's. Try again when archiving has caught up, or choose a state with --at".to_owned());
            }
            let bytes = messages::restore_before_end(candidate, &end)?;
            run.bytes += bytes;
            Ok(())
        })?;
        for key in ended {
            self.wanted.remove(&key);
        }
        Ok(())
    }

    /// Reports the instances without an archived end in their last known state.
    fn refuse_rest(&self, run: &mut Run, reason: &str) -> Result<(), PastError> {
        for &key in &self.wanted {
            let (mode, has_ended) = (
                run.mode,
                run.current.contains_key(&key) && !run.is_running(key),
            );
            match run.add(&self.state, &Underway::default(), key, self.at)? {
                Some(candidate) if mode != Mode::Find => candidate.refuse(reason.to_owned()),
                Some(candidate) if has_ended => candidate.warn(reason.to_owned()),
                // The filter says nothing about the unknown state before its end.
                None if has_ended => _ = run.missing.insert(key),
                _ => {}
            }
            run.checkpoint()?;
        }
        Ok(())
    }
}
