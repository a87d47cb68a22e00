//! The handle of a group, which consensus uses.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;

use crate::GroupId;
use crate::error::{Damage, LogError};
use crate::frame::{self, Kind};
use crate::front::Front;
use crate::ledger::Position;
use crate::limits::ENTRY_BYTES_MAX;
use crate::segments::Segment;
use crate::store::{Inner, OnDurable, Pending, Shared, State};

/// The log of one consensus group.
#[derive(Clone)]
pub struct GroupLog {
    pub(crate) inner: Arc<Inner>,
    pub(crate) group: GroupId,
}

/// The state of a damaged group at its last sync, as far as it was recorded beside the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remembered {
    /// The group's metadata.
    pub meta: Option<Bytes>,
    /// The index after its last entry.
    pub next_index: u64,
    /// The first 16 bytes of the last entry, if there was one. If that entry was dropped later, it
    /// may stand for its replacement.
    pub last_entry: Option<Bytes>,
}

/// Where an entry is read from.
enum Source {
    Cache(Bytes),
    Disk(Segment, Position),
}

impl GroupLog {
    pub fn id(&self) -> GroupId {
        self.group
    }

    /// True while the disk is full: appends wait, so callers should not start new ones.
    pub fn is_full(&self) -> bool {
        self.inner.shared.full.load(Ordering::Acquire)
    }

    /// Why the log accepts nothing any more: its disk has failed, or it is closed. Later appends
    /// and truncations do not take effect for readers either.
    pub fn refusal(&self) -> Option<LogError> {
        Shared::refusal(&self.inner.shared.lock())
    }

    /// Appends entries, whose indexes must follow the last one without a gap. They can be read
    /// immediately; `on_durable` is called when all of them are durable.
    pub fn append(&self, entries: Vec<(u64, Bytes)>, on_durable: OnDurable) {
        let bytes_max = ENTRY_BYTES_MAX;
        if let Some((_, large)) = entries.iter().find(|(_, bytes)| bytes.len() > bytes_max) {
            return on_durable(Err(LogError::TooLarge {
                bytes: large.len(),
                bytes_max,
            }));
        }
        let Some((last, _)) = entries.last() else {
            return on_durable(Ok(()));
        };
        let last = *last;
        let mut done = Some(on_durable);
        self.submit(&mut done, |state, group, done| {
            for (index, payload) in entries {
                // Each entry has its own ticket, because the entries of one append may become
                // durable in several batches.
                let ticket = state.ticket();
                let front = state.fronts.entry(group).or_default();
                assert_eq!(
                    index, front.next,
                    "entries of group {group} are consecutive"
                );
                front.push(ticket, payload.clone());
                let done = done.take_if(|_| index == last);
                state.push(Pending {
                    group,
                    kind: Kind::Entry,
                    index,
                    payload,
                    ticket,
                    done,
                });
            }
        });
    }

    /// Drops all entries from `index` on. This is durable before everything that is appended later.
    pub fn truncate_from(&self, index: u64, on_durable: OnDurable) {
        let mut done = Some(on_durable);
        self.submit(&mut done, |state, group, done| {
            let front = state.fronts.entry(group).or_default();
            assert!(
                index >= front.first,
                "group {group} truncates from {index}, but is purged up to {}",
                front.first
            );
            let index = index.min(front.next);
            front.truncate(index);
            state.push_control(group, Kind::Truncate, index, Bytes::new(), done.take());
        });
    }

    /// Entries before `index` are no longer needed. This becomes durable some time later. An index
    /// after the end moves the end: the next entry is then `index`.
    pub fn purge_before(&self, index: u64) {
        self.submit(&mut None, |state, group, _| {
            let front = state.fronts.entry(group).or_default();
            if index > front.first {
                front.purge(index);
                state.push_control(group, Kind::Purge, index, Bytes::new(), None);
            }
        });
    }

    /// Replaces the group's metadata.
    pub fn save_meta(&self, meta: Bytes, on_durable: OnDurable) {
        let bytes_max = ENTRY_BYTES_MAX;
        if meta.len() > bytes_max {
            return on_durable(Err(LogError::TooLarge {
                bytes: meta.len(),
                bytes_max,
            }));
        }
        let mut done = Some(on_durable);
        self.submit(&mut done, |state, group, done| {
            state.fronts.entry(group).or_default().meta = Some(meta.clone());
            state.push_control(group, Kind::Meta, 0, meta, done.take());
        });
    }

    /// Why a damaged group accepts nothing but a reset.
    pub fn damage(&self) -> Option<Damage> {
        let state = self.inner.shared.lock();
        let front = state.fronts.get(&self.group.0)?;
        front.damage.as_deref().cloned()
    }

    /// The last state of a damaged group, if the record is known to be complete.
    pub fn remembered(&self) -> Option<Remembered> {
        let state = self.inner.shared.lock();
        state.remembered.get(&self.group.0).cloned()
    }

    /// Deletes everything about the group, including its damage.
    pub fn reset(&self, on_durable: OnDurable) {
        let mut state = self.inner.shared.lock();
        if let Some(error) = Shared::refusal(&state) {
            drop(state);
            return on_durable(Err(error));
        }
        state.fronts.insert(self.group.0, Front::default());
        state.remembered.remove(&self.group.0);
        state.push_control(self.group.0, Kind::Reset, 0, Bytes::new(), Some(on_durable));
        drop(state);
        self.inner.shared.wake_writer();
    }

    /// Entries before this index are durable.
    pub fn durable_next(&self) -> Result<u64, LogError> {
        self.with_front(Front::durable_next)
    }

    /// The latest durable metadata, for a simulator.
    #[cfg(feature = "testkit")]
    pub fn durable_meta(&self) -> Option<Bytes> {
        let state = self.inner.shared.lock();
        state.ledger.group(self.group.0)?.meta().cloned()
    }

    /// The latest saved metadata, durable or not.
    pub fn meta(&self) -> Result<Option<Bytes>, LogError> {
        self.with_front(|front| front.meta.clone())
    }

    /// The index of the first entry that is kept; equals `next_index` if there is none.
    pub fn first_index(&self) -> Result<u64, LogError> {
        self.with_front(|front| front.first)
    }

    /// The index of the next entry.
    pub fn next_index(&self) -> Result<u64, LogError> {
        self.with_front(|front| front.next)
    }

    /// The existing entries from the beginning of the range on, up to about `bytes_max` bytes, but
    /// at least one.
    pub fn read(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<(u64, Bytes)>, LogError> {
        let mut attempt = 0;
        loop {
            let sources = self.sources(&range, bytes_max)?;
            let read: Result<Vec<_>, LogError> = sources
                .into_iter()
                .map(|(index, source)| Ok((index, self.read_entry(index, source)?)))
                .collect();
            attempt += 1;
            match read {
                // A purge may have removed the segment meanwhile; the second attempt then does not
                // find the entry. Real damage is found again.
                Err(LogError::Corrupt(_)) if attempt == 1 => {}
                other => return other,
            }
        }
    }

    fn sources(
        &self,
        range: &Range<u64>,
        bytes_max: usize,
    ) -> Result<Vec<(u64, Source)>, LogError> {
        let state = self.inner.shared.lock();
        let Some(front) = state.fronts.get(&self.group.0) else {
            return Ok(Vec::new());
        };
        if let Some(damage) = &front.damage {
            return Err(LogError::Corrupt(damage.clone()));
        }
        let ledger = state.ledger.group(self.group.0);
        let mut found = Vec::new();
        let mut bytes = 0;
        for index in range.start.max(front.first)..range.end.min(front.next) {
            let source = match (front.cached(index), ledger.and_then(|l| l.position(index))) {
                (Some(cached), _) => Source::Cache(cached.clone()),
                (None, Some(at)) => Source::Disk(state.segments[&at.segment].clone(), at),
                (None, None) => unreachable!("entry {index} is neither in memory nor durable"),
            };
            bytes += match &source {
                Source::Cache(cached) => cached.len(),
                Source::Disk(_, at) => at.bytes as usize,
            };
            if bytes > bytes_max && !found.is_empty() {
                break;
            }
            found.push((index, source));
        }
        Ok(found)
    }

    fn read_entry(&self, index: u64, source: Source) -> Result<Bytes, LogError> {
        match source {
            Source::Cache(bytes) => Ok(bytes),
            Source::Disk(segment, at) => read_frame(&segment, at, self.group, index),
        }
    }

    fn with_front<T: Default>(&self, get: impl FnOnce(&Front) -> T) -> Result<T, LogError> {
        let state = self.inner.shared.lock();
        let Some(front) = state.fronts.get(&self.group.0) else {
            return Ok(T::default());
        };
        match &front.damage {
            Some(damage) => Err(LogError::Corrupt(damage.clone())),
            None => Ok(get(front)),
        }
    }

    /// Runs `change` under the lock unless the store or the group refuses operations.
    fn submit(
        &self,
        done: &mut Option<OnDurable>,
        change: impl FnOnce(&mut State, u32, &mut Option<OnDurable>),
    ) {
        let refused = {
            let mut state = self.inner.shared.lock();
            let damage = state
                .fronts
                .get(&self.group.0)
                .and_then(|front| front.damage.clone());
            let refused = Shared::refusal(&state).or(damage.map(LogError::Corrupt));
            if refused.is_none() {
                change(&mut state, self.group.0, done);
            }
            refused
        };
        match (refused, done.take()) {
            (None, _) => self.inner.shared.wake_writer(),
            (Some(error), Some(done)) => done(Err(error)),
            (Some(_), None) => {}
        }
    }
}

/// Reads the payload of an entry and checks that it is the right one and complete.
pub(crate) fn read_frame(
    segment: &Segment,
    at: Position,
    group: GroupId,
    index: u64,
) -> Result<Bytes, LogError> {
    let mut data = vec![0; at.bytes as usize];
    let read = segment
        .file
        .read_at(u64::from(at.offset), &mut data)
        .map_err(|e| LogError::io(format!("read {}", segment.path.display()), &e))?;
    data.truncate(read);
    let header = frame::decode_frame_header(&data, segment.salt);
    let whole = header.is_ok_and(|header| {
        header.group == group.0 && header.index == index && frame::payload(&header, &data).is_some()
    });
    if !whole {
        return Err(LogError::Corrupt(Box::new(Damage {
            group,
            file: segment.path.clone(),
            offset: u64::from(at.offset),
            what: format!("entry {index} is not what was written"),
        })));
    }
    Ok(Bytes::from(data).slice(frame::FRAME_HEADER..))
}
