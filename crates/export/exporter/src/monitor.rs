//! Measures an exporter's lag and limits the log that is kept for it. It runs apart from the
//! exporter's thread, which may hang in a call to its sink.
//!
//! **Invariant**: the log of an enabled exporter is released early only if it is archived, or the
//! operator has chosen gaps.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_protocol::{Index, LogEntry, Position, Sequence};

use crate::limits::{HOLD_LAG, HOLD_RENEWAL, LAG_SAMPLES, LOOK_BACK, READ_BYTES};
use crate::status::time_since;
use crate::{CommittedLog, Feed, Lineage, Progress, SinkKind, Status};

/// What is kept for an exporter that is behind.
#[derive(Debug, Clone, Copy)]
pub struct Policy {
    /// Bytes of local log that are always kept; `None` if the exporter does not read the log.
    pub log_bytes: Option<u64>,
    /// Whether the log beyond that is released even if it is not archived.
    pub allows_gaps: bool,
    /// The kind of its sink.
    pub kind: SinkKind,
}

/// Watches one exporter of one partition.
pub struct Monitor {
    log: Box<dyn CommittedLog>,
    feed: Arc<Feed>,
    status: Arc<Status>,
    lineage: Arc<dyn Lineage>,
    policy: Policy,
    /// Ends of the log, with the bytes committed until then.
    ends: VecDeque<(Index, u64)>,
    measured: Index,
    /// When the exporter last had no lag, in epoch milliseconds; 0 if not since the start.
    in_step: i64,
    hold_at: Instant,
}

impl Monitor {
    /// For the exporter with this feed and status.
    pub fn new(
        log: Box<dyn CommittedLog>,
        (feed, status): (Arc<Feed>, Arc<Status>),
        lineage: Arc<dyn Lineage>,
        policy: Policy,
    ) -> Monitor {
        Monitor {
            log,
            feed,
            status,
            lineage,
            policy,
            ends: VecDeque::new(),
            measured: Index(0),
            in_step: 0,
            hold_at: Instant::now() + HOLD_LAG,
        }
    }

    /// To be called about once a second. After an error, more log is kept than necessary.
    pub fn check(&mut self) -> Result<(), String> {
        let stored = self.status.store().map_err(|error| error.to_string());
        let measured = self.measure();
        let released = self.release();
        self.protect().and(released).and(measured).and(stored)
    }

    fn measure(&mut self) -> Result<(), String> {
        let (first, end) = (self.log.first()?, self.feed.end());
        if self.measured == Index(0) && self.policy.log_bytes.is_some() {
            // The lag from before the start.
            let oldest = self.status.durable().next.max(first);
            self.sample(oldest.0..end.0)?;
        }
        self.sample((self.measured.max(first).0..end.0).rev())?;
        self.measured = end;
        Ok(())
    }

    /// Notes the first batch among these entries.
    fn sample(&mut self, indexes: impl Iterator<Item = u64>) -> Result<(), String> {
        for index in indexes.take(LOOK_BACK) {
            if let Some((_, entry)) = self
                .log
                .read(Index(index), Index(index + 1), READ_BYTES)?
                .pop()
                && let Ok(Some(header)) = LogEntry::decode_header(&entry)
                && let Ok(Some(unpacked)) = LogEntry::unpack(&entry)
                && let Ok(records) = LogEntry::count_records(&unpacked)
            {
                let last = header.first_position.0 - 1 + records.cast_signed();
                self.status.committed(Position(last), header.time);
                break;
            }
        }
        Ok(())
    }

    fn release(&mut self) -> Result<(), String> {
        let told = self.feed.pause(Duration::ZERO);
        let Some(limit) = self.policy.log_bytes else {
            self.log.release(told.end);
            return Ok(());
        };
        let step = limit / LAG_SAMPLES as u64;
        if self
            .ends
            .back()
            .is_none_or(|last| told.bytes - last.1 > step)
        {
            self.ends.push_back((told.end, told.bytes));
        }
        let is_beyond = |end: &&(Index, u64)| told.bytes - end.1 >= limit;
        while self.ends.get(1).filter(is_beyond).is_some() {
            self.ends.pop_front();
        }
        let mut until = match told.is_enabled {
            true => self
                .ends
                .front()
                .filter(is_beyond)
                .map_or(Index(0), |end| end.0),
            false => told.end,
        };
        let durable = self.status.durable();
        let mut from = self
            .status
            .log_begins_beyond(durable.next)
            .unwrap_or(durable);
        if until.0 <= from.next.0 + 1 {
            return Ok(());
        }
        if told.is_enabled && !self.policy.allows_gaps {
            if !self.lineage.has_archive() {
                return Ok(());
            }
            // The archive need not have entries without records.
            let exported = from.position;
            from = self.walk(from, until, exported)?;
            until = until.min(self.lineage.archived_until(from.next)?);
        }
        let begins = self.walk(from, until, Position(i64::MAX))?;
        self.status.log_begins_after(begins);
        self.log.release(begins.next);
        Ok(())
    }

    /// The last place before an applied batch, up to an index and a position. An exporter can
    /// continue only where the state of the epoch fence is known.
    fn walk(&mut self, from: Progress, until: Index, last: Position) -> Result<Progress, String> {
        let (mut at, mut found) = (from, from);
        while at.next < until {
            let entries = self.log.read(at.next, until, READ_BYTES)?;
            if entries.is_empty() {
                break;
            }
            for (index, entry) in entries {
                let header = (!entry.is_empty()).then(|| LogEntry::decode_header(&entry));
                match header.transpose().map_err(|error| error.to_string())? {
                    Some(Some(header)) if header.follows(at.epoch, at.sequence) => {
                        at.position = Position(header.first_position.0 - 1);
                        if at.position > last {
                            return Ok(found);
                        }
                        found = at;
                        at.sequence = header.sequence;
                    }
                    Some(None) => (at.epoch, at.sequence) = (at.epoch.next(), Sequence(0)),
                    _ => {}
                }
                at.next = Index(index.0 + 1);
            }
        }
        Ok(found)
    }

    /// Keeps the archive for an exporter that is behind, or leaves the rest to another site.
    fn protect(&mut self) -> Result<(), String> {
        let orders = self.feed.orders();
        if !orders.is_enabled
            || !self.lineage.has_archive()
            || self.policy.kind == SinkKind::Telemetry
        {
            return Ok(());
        }
        let (lag, is_failing) = (self.status.lag(), self.status.failure().is_some());
        let is_behind = is_failing || lag.time > HOLD_LAG;
        // Right after the start, the sink may not have answered yet.
        if !is_behind && Instant::now() >= self.hold_at {
            self.in_step = time_since(0).saturating_sub(HOLD_LAG).as_millis() as i64;
        }
        if !orders.leads || self.status.is_handed_over() {
            return Ok(());
        }
        if is_behind && self.policy.kind.is_shared() && self.lineage.is_superseded()? {
            self.status.hand_over();
            return Ok(());
        }
        let done = self.status.replay().filter(crate::ReplayProgress::is_done);
        let replay = orders
            .replay
            .filter(|one| done.is_none_or(|done| done.id < one.id));
        // A sink that has gone back needs records of an unknown age.
        let is_rewound = self.status.acknowledged() < self.status.durable().position;
        let needs = [
            is_behind.then_some(self.in_step),
            is_rewound.then_some(0),
            replay.map(|one| one.from),
        ];
        if let Some(since) = needs.into_iter().flatten().min()
            && Instant::now() >= self.hold_at
        {
            self.lineage.hold(since)?;
            self.hold_at = Instant::now() + HOLD_RENEWAL;
        }
        Ok(())
    }
}
