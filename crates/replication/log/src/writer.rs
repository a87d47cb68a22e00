//! The writer takes the queued frames, writes them as one batch, syncs once, and notifies all
//! callers.
//!
//! Invariant: a batch is started only after the sync of the previous one has succeeded; recovery
//! relies on this to distinguish a torn tail from damage.

mod threads;

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::GroupId;
use crate::error::{Damage, LogError, is_full};
use crate::frame::{self, BatchEncoder, FrameHeader, Kind};
use crate::group::read_frame;
use crate::ledger::Position;
use crate::marks::{Mark, Marks, head_of};
use crate::segments::Segment;
use crate::store::{OnDurable, Pending, Shared, State, Stop};

pub(crate) use threads::Threads;

pub(crate) struct Writer {
    shared: Arc<Shared>,
    active: Segment,
    offset: u64,
    /// Sequence number of the next batch.
    sequence: u64,
    /// Sequence number of the last frame, by group.
    frame_sequences: HashMap<u32, u64>,
    encoder: BatchEncoder,
    /// Work that waits for space.
    stuck: Option<Stuck>,
    marks: Marks,
    /// A segment with unreadable live frames, so that moving them is not tried again.
    unmovable: u64,
}

type Placed = (FrameHeader, Position, Pending);

/// Work that is repeated when there is space.
enum Stuck {
    /// Write and sync this batch again. A failed sync says nothing about which data reached the
    /// disk, so all of it is written again.
    Batch(Batch),
    /// The batch is synced, but the marks could not be written. Its callers are notified only after
    /// that.
    Unmarked(Vec<OnDurable>),
}

/// The frames of a batch, with their future positions.
struct Batch {
    frames: Vec<Placed>,
    bytes: Vec<u8>,
    /// Its end in the segment. The remaining bytes are zeros.
    end: u64,
}

impl Writer {
    pub fn new(
        shared: Arc<Shared>,
        marks: Marks,
        active: Segment,
        (sequence, offset): (u64, u64),
    ) -> Self {
        let mut frame_sequences: HashMap<u32, u64> =
            marks.iter().map(|(id, mark)| (id, mark.sequence)).collect();
        for (id, group) in shared.lock().ledger.groups() {
            let last = frame_sequences.entry(id).or_default();
            *last = group.sequence.max(*last);
        }
        Self {
            shared,
            active,
            offset,
            sequence,
            frame_sequences,
            encoder: BatchEncoder::default(),
            stuck: None,
            marks,
            unmovable: 0,
        }
    }

    /// Writes at most one batch.
    pub fn step(&mut self) -> Step {
        if self.shared.lock().failed.is_some() {
            return self.refuse_all(Vec::new());
        }
        if self.marks.due_in() == Some(Duration::ZERO)
            && let Err(error) = self.marks.sync()
            && !is_full(&error)
        {
            return self.fail("sync what is noted beside", &error, Vec::new());
        }
        match self.stuck.take() {
            Some(Stuck::Batch(batch)) => return self.write(batch),
            Some(Stuck::Unmarked(callbacks)) => return self.acknowledge(callbacks),
            None => {}
        }
        match self.next_frames() {
            Next::Frames(frames) => {
                let batch = self.encode(frames);
                self.write(batch)
            }
            Next::NewSegment => Step::Done,
            Next::NoSegment => Step::Blocked,
            Next::Nothing => Step::Idle,
        }
    }

    fn next_frames(&mut self) -> Next {
        let shared = Arc::clone(&self.shared);
        let mut state = shared.lock();
        if self.must_leave_segment(&state) {
            if self.offset == frame::DATA_START {
                return Next::Frames(Vec::new());
            }
            let next = self.next_segment(&mut state);
            // Only a batch makes the new segment a part of the log, and has older ones removed.
            return if self.active.number < state.erase_below {
                next
            } else {
                Next::Frames(Vec::new())
            };
        }
        let lazy_too = state.stop == Stop::Close;
        if state.urgent == 0 && (!lazy_too || state.queue.is_empty()) {
            return Next::Nothing;
        }
        self.skip_used_sector(state.segments.len());
        let room = (self.active.bytes.saturating_sub(self.offset) as usize)
            .saturating_sub(frame::BATCH_HEADER);
        let limit = self.shared.options.batch_bytes_max;
        let mut frames = Vec::new();
        let mut bytes = 0;
        while let Some(next) = state.queue.front() {
            let with_next = bytes + next.bytes();
            if with_next > room || with_next > limit && !frames.is_empty() {
                break;
            }
            bytes = with_next;
            if let Some(next) = state.queue.pop_front() {
                let urgent = next.kind != Kind::Purge || next.done.is_some();
                state.urgent -= usize::from(urgent);
                frames.push(next);
            }
        }
        if frames.is_empty() {
            return self.next_segment(&mut state);
        }
        state.is_writing = true;
        Next::Frames(frames)
    }

    /// Whether an erasure waits for the next segment. An empty one must not precede it.
    fn must_leave_segment(&self, state: &State) -> bool {
        self.active.number < state.erase_below && state.prepared.is_some()
    }

    /// Keeps the next write away from acknowledged batches. The first batch shares its sector with
    /// the header, which nothing depends on until that batch is durable.
    fn skip_used_sector(&mut self, segments: usize) {
        if self.offset > frame::DATA_START && segments <= self.shared.options.padded_segments_max {
            self.offset = self.offset.next_multiple_of(frame::SECTOR);
        }
    }

    /// Continues in the prepared segment, or has it replaced if the next frame needs a larger one.
    fn next_segment(&mut self, state: &mut State) -> Next {
        let Some(next) = state.prepared.take() else {
            return Next::NoSegment;
        };
        assert_eq!(
            next.number,
            self.active.number + 1,
            "segments are used in order"
        );
        let frame_bytes = state.queue.front().map_or(0, Pending::bytes);
        let needed = frame::DATA_START + (frame::BATCH_HEADER + frame_bytes) as u64;
        if needed > next.bytes {
            state.wanted = Some(next.number);
            state.wanted_bytes = Some(needed.next_multiple_of(self.shared.options.segment_bytes));
            self.shared.keeper_wake.notify_one();
            return Next::NewSegment;
        }
        state.wanted_bytes = None;
        state.segments.insert(next.number, next.clone());
        state.wanted = Some(next.number + 1);
        self.active = next;
        self.offset = frame::DATA_START;
        self.shared.keeper_wake.notify_one();
        Next::NewSegment
    }

    fn encode(&mut self, frames: Vec<Pending>) -> Batch {
        self.encoder.begin(self.active.salt);
        let mut placed = Vec::with_capacity(frames.len());
        for pending in frames {
            let sequence = self.frame_sequences.entry(pending.group).or_default();
            *sequence += 1;
            let Pending {
                kind,
                group,
                index,
                ref payload,
                ..
            } = pending;
            let (header, at) = self.encoder.push(kind, group, *sequence, index, payload);
            let position = Position {
                segment: self.active.number,
                offset: u32::try_from(self.offset + at).expect("segments are at most 2 GiB"),
                bytes: u32::try_from(pending.bytes()).expect("a frame fits into a segment"),
            };
            placed.push((header, position, pending));
        }
        let mut bytes = self.encoder.finish(self.sequence);
        let end = self.offset + bytes.len() as u64;
        // The kernel would have to read a page that is only partly written.
        let filled = end.next_multiple_of(frame::SECTOR).min(self.active.bytes);
        bytes.resize((filled.max(end) - self.offset) as usize, 0);
        Batch {
            frames: placed,
            bytes,
            end,
        }
    }

    fn write(&mut self, batch: Batch) -> Step {
        let (end, length) = (batch.end, batch.end - self.offset);
        assert!(
            end <= self.active.bytes,
            "a batch ends at {end} within its segment"
        );
        if let Err(error) = self.active.file.write_at(self.offset, &batch.bytes) {
            return self.not_written("write", &error, batch);
        }
        let begun = Instant::now();
        if let Err(error) = self.sync() {
            return self.not_written("sync", &error, batch);
        }
        self.shared.sync_times.observe(begun.elapsed());
        self.offset = end;
        self.sequence += 1;
        let callbacks = self.account(batch.frames, length);
        self.encoder.give_back(batch.bytes);
        self.acknowledge(callbacks)
    }

    /// Writes the marks of the synced state, then notifies the callers.
    fn acknowledge(&mut self, callbacks: Vec<OnDurable>) -> Step {
        if let Err(error) = self.marks.write(self.sequence - 1, self.active.number) {
            if is_full(&error) {
                return self.wait_for_space(&error, Stuck::Unmarked(callbacks));
            }
            return self.fail("note how far it is synced:", &error, callbacks);
        }
        self.note_space();
        self.move_live_frames();
        for done in callbacks {
            done(Ok(()));
        }
        Step::Done
    }

    /// Everything is written, so the disk has space again.
    fn note_space(&self) {
        let mut state = self.shared.lock();
        if state.full.is_some() && state.wanted.is_none() {
            self.shared.set_full(&mut state, None);
        }
    }

    /// If the disk is full, the writer waits, even if a sync reports it, as happens when space is
    /// allocated late. After any other error it is unknown which data reached the disk, and
    /// repeating the sync could succeed wrongly.
    fn not_written(&mut self, what: &str, error: &io::Error, batch: Batch) -> Step {
        if is_full(error) {
            return self.wait_for_space(error, Stuck::Batch(batch));
        }
        let frames = batch.frames.into_iter();
        let callbacks = frames.filter_map(|(_, _, pending)| pending.done);
        self.fail(what, error, callbacks.collect())
    }

    fn wait_for_space(&mut self, error: &io::Error, stuck: Stuck) -> Step {
        self.stuck = Some(stuck);
        let shared = Arc::clone(&self.shared);
        shared.set_full(&mut shared.lock(), Some(error.to_string()));
        Step::Blocked
    }

    fn sync(&self) -> io::Result<()> {
        let synced = self.active.file.sync();
        #[cfg(feature = "testkit")]
        if self.shared.options.bugs.sync_again && synced.is_err() {
            return self.active.file.sync();
        }
        synced
    }

    /// Adds a durable batch to the ledger and releases segments that are no longer needed.
    fn account(&mut self, frames: Vec<Placed>, bytes: u64) -> Vec<OnDurable> {
        // The last entry of each group, as far as it is known.
        let mut heads: BTreeMap<u32, Option<Bytes>> = BTreeMap::new();
        let shared = Arc::clone(&self.shared);
        let mut guard = shared.lock();
        let state = &mut *guard;
        state.is_writing = false;
        state.syncs += 1;
        state.written += bytes;
        state.frames += frames.len() as u64;
        let cache_bytes = shared.options.cache_bytes;
        let mut callbacks = Vec::new();
        for (header, position, pending) in frames {
            let known = || {
                self.marks
                    .get(header.group)
                    .and_then(|mark| mark.head.clone())
            };
            let head = heads.entry(header.group).or_insert_with(known);
            match header.kind {
                Kind::Entry => *head = Some(pending.payload.clone()),
                Kind::Reset => *head = None,
                Kind::Moved | Kind::Truncate | Kind::Purge | Kind::Meta => {}
            }
            let here = |what| self.damage(header.group, &position, what);
            if let Err(damage) = state.ledger.apply(&header, pending.payload, position, here) {
                // Only groups with earlier damage may contradict themselves.
                tracing::warn!(group = header.group, "{damage}");
            }
            if let Some(front) = state.fronts.get_mut(&header.group) {
                front.durable_ticket = front.durable_ticket.max(pending.ticket);
                front.evict(cache_bytes);
            }
            callbacks.extend(pending.done);
        }
        for (id, head) in heads {
            if let Some(group) = state.ledger.group(id) {
                let head = head.as_ref().map(head_of);
                self.marks
                    .set(id, Mark::of(group, self.active.number, head));
            }
        }
        self.retire_segments(state);
        callbacks
    }

    fn damage(&self, group: u32, at: &Position, what: String) -> Box<Damage> {
        let offset = u64::from(at.offset);
        Box::new(Damage {
            group: GroupId(group),
            file: self.active.path.clone(),
            offset,
            what,
        })
    }

    fn retire_segments(&self, state: &mut State) {
        if state.segments.len() < 2 {
            return;
        }
        let needed = state
            .ledger
            .oldest_pin()
            .map_or(u64::MAX, |(segment, _)| segment);
        while let Some(entry) = state.segments.first_entry()
            && *entry.key() < needed.min(self.active.number)
        {
            state.retired.push_back(entry.remove());
            self.shared.keeper_wake.notify_one();
        }
    }

    /// If only few bytes need the oldest segment, queues copies of them before everything else.
    fn move_live_frames(&mut self) {
        let Some(moves) = self.plan_moves() else {
            return;
        };
        let oldest = moves.segment.number;
        let mut pending = Vec::new();
        for (group, kind, index, source) in moves.frames {
            let payload = match source {
                MoveSource::Bytes(bytes) => bytes,
                MoveSource::Disk(at) => {
                    match read_frame(&moves.segment, at, GroupId(group), index) {
                        Ok(payload) => payload,
                        Err(error) => {
                            tracing::error!(group, "{error}");
                            self.unmovable = oldest;
                            return;
                        }
                    }
                }
            };
            pending.push(Pending {
                group,
                kind,
                index,
                payload,
                ticket: 0,
                done: None,
            });
        }
        let shared = Arc::clone(&self.shared);
        let mut state = shared.lock();
        // Once is enough: when the copies are durable, the old segment contains no live frames.
        self.unmovable = oldest;
        for one in pending.into_iter().rev() {
            state.urgent += usize::from(one.kind != Kind::Purge);
            state.queue.push_front(one);
        }
    }

    fn plan_moves(&self) -> Option<Moves> {
        let options = &self.shared.options;
        let state = self.shared.lock();
        let is_erasing = *state.segments.keys().next()? < state.erase_below;
        if state.segments.len()
            <= if is_erasing {
                1
            } else {
                options.segments_kept + 1
            }
        {
            return None;
        }
        // Nothing of a damaged group is written: that would hide what is missing.
        if state.fronts.values().any(|front| front.damage.is_some()) {
            return None;
        }
        let (number, segment) = state.segments.iter().next()?;
        let bytes: u64 = state
            .ledger
            .groups()
            .map(|(_, group)| group.pinned_bytes(*number))
            .sum();
        let bytes_max = options.move_bytes_max.min(options.segment_bytes / 4);
        if *number == self.unmovable || bytes > bytes_max {
            return None;
        }
        let mut frames = Vec::new();
        for (id, group) in state.ledger.groups() {
            if let Some(index) = group.purge_in(*number) {
                frames.push((id, Kind::Purge, index, MoveSource::Bytes(Bytes::new())));
            }
            if let Some(meta) = group.meta_in(*number) {
                frames.push((id, Kind::Meta, 0, MoveSource::Bytes(meta.clone())));
            }
            for (index, at) in group.entries_in(*number) {
                frames.push((id, Kind::Moved, index, MoveSource::Disk(at)));
            }
        }
        Some(Moves {
            segment: segment.clone(),
            frames,
        })
    }

    /// The disk has failed: nothing is acknowledged from here on.
    fn fail(&mut self, what: &str, error: &io::Error, callbacks: Vec<OnDurable>) -> Step {
        let what = format!("{what} {}", self.active.path.display());
        let error = LogError::Failed {
            what,
            message: error.to_string(),
        };
        tracing::error!("{error}");
        self.shared.lock().failed = Some(error);
        self.refuse_all(callbacks)
    }

    /// Notifies these callers and all queued ones of the failure.
    fn refuse_all(&mut self, mut callbacks: Vec<OnDurable>) -> Step {
        let (error, queued) = {
            let mut state = self.shared.lock();
            (state.urgent, state.is_writing) = (0, false);
            let full = state.full.clone().map(LogError::Full);
            let refusal = Shared::refusal(&state);
            let error = match refusal {
                Some(LogError::Closed) => full.unwrap_or(LogError::Closed),
                Some(error) => error,
                None => LogError::Closed,
            };
            (error, std::mem::take(&mut state.queue))
        };
        match self.stuck.take() {
            Some(Stuck::Batch(batch)) => {
                let frames = batch.frames.into_iter();
                callbacks.extend(frames.filter_map(|(_, _, pending)| pending.done));
            }
            Some(Stuck::Unmarked(waiting)) => callbacks.extend(waiting),
            None => {}
        }
        callbacks.extend(queued.into_iter().filter_map(|one| one.done));
        let any = !callbacks.is_empty();
        for done in callbacks {
            done(Err(error.clone()));
        }
        if any { Step::Done } else { Step::Idle }
    }

    /// Ends the log. After a regular close, an empty batch marks the end; see the format page.
    pub fn finish(&mut self) {
        let orderly = {
            let state = self.shared.lock();
            state.stop == Stop::Close
                && state.failed.is_none()
                && state.queue.is_empty()
                && self.stuck.is_none()
        };
        self.refuse_all(Vec::new());
        if !orderly {
            return;
        }
        self.skip_used_sector(1);
        if self.offset + frame::ALIGN > self.active.bytes {
            // If there is no space for the mark, the log looks as after a crash, which is harmless.
            let Some(next) = self.shared.lock().prepared.take() else {
                return;
            };
            self.offset = frame::DATA_START;
            self.active = next;
        }
        let batch = self.encode(Vec::new());
        let written = self.active.file.write_at(self.offset, &batch.bytes);
        let synced = written.and_then(|()| self.active.file.sync());
        if let Err(error) = synced.and_then(|()| self.marks.close(self.sequence)) {
            tracing::warn!("mark the log as closed: {error}");
        }
    }

    fn run(mut self) {
        while self.turn() {}
        self.finish();
    }

    /// Does one step or waits once; returns whether to continue.
    fn turn(&mut self) -> bool {
        if self.shared.lock().stop == Stop::Abandon {
            return false;
        }
        let step = self.step();
        let state = self.shared.lock();
        match (step, state.stop) {
            (Step::Done, _) => return true,
            (_, Stop::Abandon) => return false,
            // The log may have been closed after the step looked at the queue.
            (Step::Idle, Stop::Close) => return !state.queue.is_empty(),
            // There is no space for the remaining frames.
            (Step::Blocked, Stop::Close) if state.full.is_some() => return false,
            _ => {}
        }
        match step {
            // The writer is woken whenever something is queued.
            Step::Idle if state.urgent == 0 && !self.must_leave_segment(&state) => {
                match self.marks.due_in() {
                    Some(left) => drop(self.shared.writer_wake.wait_timeout(state, left)),
                    None => drop(self.shared.writer_wake.wait(state)),
                }
            }
            Step::Blocked if self.stuck.is_some() || state.prepared.is_none() => {
                let retry = self.shared.options.full_retry;
                drop(self.shared.writer_wake.wait_timeout(state, retry));
            }
            Step::Idle | Step::Blocked | Step::Done => {}
        }
        true
    }
}

/// The result of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Done,
    /// There is nothing to do.
    Idle,
    /// There is work, but no space for it.
    Blocked,
}

impl Step {
    pub fn is_done(self) -> bool {
        self == Self::Done
    }
}

enum Next {
    Frames(Vec<Pending>),
    /// The next frame did not fit; a new segment was started or requested for it.
    NewSegment,
    /// The next frame does not fit, and no other segment is ready yet.
    NoSegment,
    Nothing,
}

struct Moves {
    segment: Segment,
    frames: Vec<(u32, Kind, u64, MoveSource)>,
}

enum MoveSource {
    Bytes(Bytes),
    Disk(Position),
}
