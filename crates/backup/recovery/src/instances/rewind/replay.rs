//! One pass over the log archive of a partition, from the base backup before the earliest point.
//!
//! The state is needed only while a point lies ahead. It begins anew at each base backup, which bounds
//! its memory. If the changes are too many nonetheless, a second pass leaves out the batches of other
//! instances. That is not the default, since a repeated evaluation may need their buffered messages.

use std::collections::{BTreeMap, HashMap};
use std::time::Instant;

use skep_backup::PartitionManifest;
use skep_backup::journal::NextBatches;
use skep_engine::Replayer;
use skep_engine::tables::{Scope, prefix, scope};
use skep_protocol::values::{self, BatchItemResult};
use skep_protocol::{Batch, Key, Position, Record, RecordType, RecordValue, ValueType};
use skep_query::shown_instant;

use super::track::{Phase, Track};
use super::{Portion, Request, Until};
use crate::instances::Restorer;
use crate::instances::before_end::{archive_deadline, replayer};
use crate::instances::limits::ARCHIVE_POLL;
use crate::past::{PastError, PastState, Point, Reader, decode};

pub(super) fn read(
    restorer: &Restorer,
    reader: &Reader,
    mut request: Request,
) -> Result<Portion, PastError> {
    let mut is_sparse = false;
    loop {
        if let Some(portion) = pass(restorer, reader, &request, is_sparse)? {
            return Ok(portion);
        }
        if std::mem::replace(&mut is_sparse, true) {
            request.items.truncate(request.items.len() / 2);
        }
    }
}

/// `None` if it has run out of memory, and another pass may need less.
fn pass(
    restorer: &Restorer,
    reader: &Reader,
    request: &Request,
    is_sparse: bool,
) -> Result<Option<Portion>, PastError> {
    let tracks = Vec::from_iter(request.items.iter().map(|item| Track {
        item: item.clone(),
        phase: Phase::BeforePoint,
    }));
    let earliest = tracks.iter().map(|it| it.item.cause_time).min();
    let earliest = earliest.unwrap_or(i64::MAX).max(0).unsigned_abs();
    let points = reader.lineage_since(earliest, archive_deadline(&restorer.config))?;
    let bases = Vec::from_iter(points.iter().filter_map(|point| {
        let mut manifests = point.manifests().into_iter();
        let manifest = manifests.find(|it| it.identity.partition.0 == request.partition.0)?;
        Some((point, manifest))
    }));
    let Some((_, oldest)) = bases.first() else {
        return Err(PastError::Unreachable(format!(
            "no backup has partition {} yet",
            request.partition
        )));
    };
    let mut replay = Replay {
        restorer,
        reader,
        request,
        is_sparse,
        is_out_of_memory: false,
        roots: (tracks.iter().enumerate())
            .map(|(index, it)| (Key(it.item.item_key), index))
            .collect(),
        tracks,
        definitions: BTreeMap::new(),
        state: None,
        time: 0,
        is_complete: false,
    };
    let begins = shown_instant(time_of(oldest));
    replay.fail_up_to(
        time_of(oldest),
        &format!("its point is before {begins}, where the continuous backup begins"),
    );
    for (index, &(point, manifest)) in bases.iter().enumerate() {
        let next = bases.get(index + 1).map(|(_, next)| *next);
        if let Some(gap) = replay.follow(point, manifest, next)? {
            let reason = format!("the log archive has a gap after its point: {gap}");
            replay.fail_up_to(next.map_or(i64::MAX, time_of), &reason);
        }
    }
    if replay.is_out_of_memory {
        if !is_sparse || request.items.len() > 1 {
            return Ok(None);
        }
        replay.fail_up_to(
            i64::MAX,
            &format!(
                "the changes between the last backup and its point need more than {} MiB of memory",
                restorer.limits.change_bytes >> 20
            ),
        );
    }
    Ok(Some(replay.into_portion()))
}

fn time_of(base: &PartitionManifest) -> i64 {
    base.restored_time_ms().cast_signed()
}

struct Replay<'a> {
    restorer: &'a Restorer,
    reader: &'a Reader,
    request: &'a Request,
    tracks: Vec<Track>,
    /// The track of each item and of its successors. It may have been dropped for lack of memory.
    roots: HashMap<Key, usize>,
    definitions: BTreeMap<i64, values::Process>,
    state: Option<(PastState, Replayer)>,
    /// The time of the last batch.
    time: i64,
    is_complete: bool,
    /// Whether the state lacks the batches that concern only other instances.
    is_sparse: bool,
    is_out_of_memory: bool,
}

impl Replay<'_> {
    fn into_portion(self) -> Portion {
        let tracks = self.tracks.into_iter();
        let items = tracks.map(|track| (track.item.clone(), track.finish(self.request)));
        Portion {
            items: items.collect(),
            definitions: self.definitions,
        }
    }

    /// Fails the items whose causes are not after a time.
    fn fail_up_to(&mut self, time: i64, reason: &str) {
        for track in &mut self.tracks {
            if track.item.cause_time <= time && !matches!(track.phase, Phase::Ended(..)) {
                track.fail(reason);
            }
        }
    }

    /// Whether a point may lie between the last batch and a time.
    fn has_point_until(&self, end: i64) -> bool {
        let is_time = self.request.instructions.point.time.is_some();
        self.tracks.iter().any(|track| {
            let time = track.item.cause_time;
            matches!(track.phase, Phase::BeforePoint)
                && time <= end
                && (is_time || time >= self.time)
        })
    }

    /// The state in a base backup, prepared for the points until a time.
    fn base_state(&self, base: &PartitionManifest, end: i64) -> Result<PastState, PastError> {
        let limits = &self.restorer.limits;
        let mut state = PastState::new(self.reader, base, limits.change_bytes);
        let is_ahead =
            |it: &&Track| matches!(it.phase, Phase::BeforePoint) && it.item.cause_time <= end;
        let ahead = self.tracks.iter().filter(is_ahead);
        let keys = ahead.map(|it| Key(it.item.item_key));
        state.prefetch(self.reader, keys, limits.content_bytes)?;
        Ok(state)
    }

    /// Reads from a base backup to the next one, or to the end. Returns the gap that prevents it.
    fn follow(
        &mut self,
        point: &Point,
        base: &PartitionManifest,
        next: Option<&PartitionManifest>,
    ) -> Result<Option<String>, PastError> {
        let (reader, config) = (self.reader, &self.restorer.config);
        let end = next.map_or(i64::MAX, time_of);
        let last = next.map_or(i64::MAX, |next| {
            next.identity.checkpoint_position.cast_signed()
        });
        let state = self.base_state(base, end)?;
        (self.state, self.time) = (Some((state, replayer(config, point, base))), time_of(base));
        let (mut archive, mut waits_since) = (reader.archive(point, base), None);
        let wait = archive_deadline(config).saturating_duration_since(Instant::now());
        while !self.is_complete {
            let is_open =
                |it: &Track| it.item.cause_time <= end && !matches!(it.phase, Phase::Ended(..));
            if !self.tracks.iter().any(is_open) {
                break;
            }
            if !self.has_point_until(end) {
                self.state = None;
            }
            let entries = match reader.runtime.block_on(archive.advance())? {
                NextBatches::Batches(entries) => entries,
                NextBatches::Gap(gap) => return Ok(Some(gap)),
                NextBatches::End if matches!(self.request.until, Until::Time(time) if time <= self.time) =>
                {
                    break;
                }
                // A backup can be stored before the log that precedes it.
                NextBatches::End
                    if waits_since.get_or_insert_with(Instant::now).elapsed() < wait =>
                {
                    std::thread::sleep(ARCHIVE_POLL);
                    reader.pace()?;
                    continue;
                }
                NextBatches::End if next.is_some() => {
                    return Ok(Some(format!("it ends at {}", shown_instant(self.time))));
                }
                NextBatches::End => {
                    return Err(PastError::Unreachable(format!(
                        "the log archive of partition {} ends at {}, before the present. 'skep backup status' shows why",
                        self.request.partition,
                        shown_instant(self.time)
                    )));
                }
            };
            for entry in entries {
                let batch = decode(&entry)?;
                self.apply(&batch)?;
                reader.pace()?;
                if self.is_complete
                    || batch.header.first_position.0 + batch.records.len() as i64 > last
                {
                    return Ok(None);
                }
            }
            self.limit_memory();
        }
        Ok(None)
    }

    fn apply(&mut self, batch: &Batch) -> Result<(), PastError> {
        self.time = batch.header.time;
        if matches!(self.request.until, Until::Time(time) if time < self.time) {
            self.is_complete = true;
            return Ok(());
        }
        batch
            .records
            .iter()
            .for_each(|record| self.look_ahead(record));
        let mut is_manual = false;
        for (index, record) in batch.records.iter().enumerate() {
            if record.source_position == Position::NONE || record.record_type == RecordType::Command
            {
                is_manual = matches!(record.value, RecordValue::VariableDocument(_));
            }
            let Some(number) = self.track_of(record) else {
                continue;
            };
            let (track, point) = (&self.tracks[number], &self.request.instructions.point);
            if matches!(track.phase, Phase::BeforePoint) && track.is_cause(point, record, self.time)
            {
                self.capture(number, batch, index)?;
            }
            self.tracks[number].observe(record, is_manual);
        }
        let is_needed = !self.is_sparse || !batch.records.iter().all(|it| self.is_of_others(it));
        let is_shared =
            |table| table == prefix::CONTINUATIONS || scope(table) != Some(Scope::Local);
        if let Some((state, _)) = &mut self.state
            && state
                .apply_where(batch, |table| is_needed || is_shared(table))
                .is_err()
        {
            (self.is_out_of_memory, self.is_complete) = (true, true);
        }
        Ok(())
    }

    /// Whether a record cannot change an item that is before its point. Those of these types do so
    /// only together with a record that names the root instance.
    fn is_of_others(&self, record: &Record) -> bool {
        use ValueType as V;
        match record.root_process_instance_key() {
            Some(root) => {
                let track = self.roots.get(&root).and_then(|it| self.tracks.get(*it));
                track.is_none_or(|it| !matches!(it.phase, Phase::BeforePoint))
            }
            None => matches!(
                record.intent.value_type(),
                V::ProcessInstanceCreation
                    | V::ProcessInstanceResult
                    | V::ProcessEvent
                    | V::Job
                    | V::JobBatch
                    | V::Timer
                    | V::UserTask
                    | V::Message
                    | V::MessageBatch
                    | V::MessageSubscription
                    | V::MessageStartEventSubscription
                    | V::ProcessMessageSubscription
            ),
        }
    }

    fn track_of(&self, record: &Record) -> Option<usize> {
        let root = record.root_process_instance_key();
        let number = *self
            .roots
            .get(&root.filter(|_| record.record_type == RecordType::Event)?)?;
        (number < self.tracks.len()).then_some(number)
    }

    /// Notes the end of the selection, and successors, whose first records precede their link.
    fn look_ahead(&mut self, record: &Record) {
        match (&record.value, self.request.until) {
            (RecordValue::BatchOperationChunk(chunk), Until::Selected(operation)) => {
                self.is_complete |= chunk.is_last && chunk.batch_operation_key == operation.0;
            }
            (RecordValue::ProcessInstanceRewind(link), _) => {
                let former = self.roots.get(&Key(link.former_key)).copied();
                let is_followed = |it: &Track| matches!(it.phase, Phase::AfterPoint(_));
                if let Some(former) =
                    former.filter(|it| self.tracks.get(*it).is_some_and(is_followed))
                    && let Some(own) = self.roots.insert(record.key, former)
                    && let Some(track) = self.tracks.get_mut(own)
                {
                    let reason = "it is rewound with the instance that it continues".to_owned();
                    track.phase = Phase::Ended(BatchItemResult::Skipped, reason);
                }
            }
            _ => {}
        }
    }

    fn capture(&mut self, number: usize, batch: &Batch, index: usize) -> Result<(), PastError> {
        let Some((state, replayer)) = &mut self.state else {
            return Ok(());
        };
        let (track, point) = (&mut self.tracks[number], &self.request.instructions.point);
        let (root, partition) = (Key(track.item.item_key), state.partition());
        let cause = (point, &batch.records[index], self.time);
        if point.time.is_some() {
            return Ok(track.capture((state, partition), cause, &mut self.definitions)?);
        }
        let before = replayer.before_step(state, batch, (root, index))?;
        if !before.is_exact && point.job_type.is_empty() {
            track.fail("the step before the element cannot be reproduced, for example because it used a random number. Rewind it to a job or a time");
            return Ok(());
        }
        track.capture((&before.state, partition), cause, &mut self.definitions)?;
        if !before.is_exact {
            track.warn("a step just before its point cannot be reproduced, and is repeated");
        }
        for record in batch.records.get(before.next..index).unwrap_or_default() {
            if record.record_type == RecordType::Event
                && record.root_process_instance_key() == Some(root)
            {
                track.observe(record, false);
            }
        }
        Ok(())
    }

    /// Leaves the last items to the next portion.
    fn limit_memory(&mut self) {
        let mut bytes = 0;
        let fit = self.tracks.iter().take_while(|track| {
            bytes += track.bytes();
            bytes <= self.restorer.limits.content_bytes
        });
        let count = fit.count().max(1);
        self.tracks.truncate(count);
    }
}
