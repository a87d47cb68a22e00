//! Keeps the due timers in memory, so that those of different processes can take turns.
//!
//! **Invariants**
//! - A stored timer before `unread` waits here, is held, or is among those to check.
//! - The timers of a root process instance, and of all that it has called, keep their order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use skep_engine::due_timers::{self, DueTimer};
use skep_engine::limits::DUE_COMMANDS_MAX;
use skep_protocol::{Command, Key};
use skep_state::{Read, StateError};

use super::turns::{Lane, Turns};
use crate::limits::{DUE_TIMER_READS_MAX, DUE_TIMERS_MAX, TURNS_AFTER};

#[derive(Debug)]
pub(crate) struct DueTimers {
    waiting: Turns<DueTimer>,
    /// The commands of the first of them. One whose timer is cancelled meanwhile is rejected, as in
    /// Zeebe; the other timers leave no record then.
    commands: BTreeMap<DueTimer, Command>,
    /// Timers that wait for an earlier command until the next look, and their root instances.
    held: BTreeMap<DueTimer, Lane>,
    held_roots: BTreeSet<Key>,
    /// Where reading goes on. This also skips the tombstones of all earlier timers.
    unread: DueTimer,
    /// Timers before that which were written or taken since the last look, and may be stored.
    to_check: Vec<DueTimer>,
    /// The partition's time at the last look.
    time: i64,
    /// The evaluation time since nothing last waited.
    busy_for: Duration,
    /// The lane of the running evaluation.
    taken: Option<Lane>,
}

impl Default for DueTimers {
    fn default() -> DueTimers {
        DueTimers {
            waiting: Turns::default(),
            commands: BTreeMap::new(),
            held: BTreeMap::new(),
            held_roots: BTreeSet::new(),
            unread: DueTimer::FIRST,
            to_check: Vec::new(),
            time: i64::MIN,
            busy_for: Duration::ZERO,
            taken: None,
        }
    }
}

impl DueTimers {
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    fn room(&self) -> usize {
        DUE_TIMERS_MAX.saturating_sub(self.waiting.len() + self.to_check.len())
    }

    /// Notes a timer that was stored.
    pub fn written(&mut self, timer: DueTimer) {
        if timer >= self.unread {
            return;
        }
        match timer.date <= self.time && self.to_check.len() < DUE_TIMER_READS_MAX {
            true => self.to_check.push(timer),
            false => self.unread = timer,
        }
    }

    /// Reads the timers that are due at this time, and returns when to look again.
    pub fn look(&mut self, state: &dyn Read, time: i64) -> Result<Option<i64>, StateError> {
        if time < self.time {
            *self = DueTimers::default();
        }
        self.time = time;
        self.release();
        if self.is_empty() {
            self.busy_for = Duration::ZERO;
        }
        for timer in std::mem::take(&mut self.to_check) {
            // An evaluation may leave its timer in place for a further step.
            if due_timers::is_stored(state, timer)? {
                self.add(state, timer)?;
            }
        }
        let limit = self.room().min(DUE_TIMER_READS_MAX);
        let (found, mut unread) = due_timers::read(state, self.unread, time, limit)?;
        let mut reads = 0;
        for timer in found {
            if reads >= DUE_TIMER_READS_MAX {
                unread = timer;
                break;
            }
            reads += self.add(state, timer)?;
        }
        self.unread = unread;
        Ok(match self.is_empty() {
            true => (unread != DueTimer::END).then_some(unread.date),
            false => Some(time),
        })
    }

    /// Returns the number of rows that it has read.
    fn add(&mut self, state: &dyn Read, timer: DueTimer) -> Result<usize, StateError> {
        if self.waiting.contains(timer) {
            return Ok(0);
        }
        if self.commands.len() < DUE_COMMANDS_MAX
            && let Some(command) = due_timers::trigger(state, timer)?
        {
            self.commands.insert(timer, command);
        }
        let root = due_timers::root_of(state, timer)?;
        self.waiting
            .push(Lane::of(&root.tenant, root.definition.0), timer);
        Ok(root.reads)
    }

    /// Takes the next timer, which may have been deleted meanwhile.
    pub fn take(&mut self) -> Option<DueTimer> {
        let (lane, timer) = match self.busy_for < TURNS_AFTER {
            true => self.waiting.oldest()?,
            false => self.waiting.fairest()?,
        };
        self.waiting.remove(timer);
        self.to_check.push(timer);
        self.taken = Some(lane);
        Some(timer)
    }

    /// Sets the timer that was taken last aside, until the next look.
    pub fn hold(&mut self, root: Key) {
        self.held_roots.insert(root);
        let taken = self.to_check.pop().zip(self.taken);
        let (timer, lane) = taken.expect("a timer was taken");
        self.held.insert(timer, lane);
    }

    /// The root instances that have a held timer, which their later timers must not overtake.
    pub const fn held_roots(&self) -> &BTreeSet<Key> {
        &self.held_roots
    }

    /// Lets the held timers take their turns again.
    fn release(&mut self) {
        self.held_roots.clear();
        for (timer, lane) in std::mem::take(&mut self.held) {
            if !self.waiting.contains(timer) {
                self.waiting.push(lane, timer);
            }
        }
    }

    /// The command of a timer that was taken, unless it was cancelled before that was read.
    pub fn command(
        &mut self,
        state: &dyn Read,
        timer: DueTimer,
    ) -> Result<Option<Command>, StateError> {
        match self.commands.remove(&timer) {
            Some(command) => Ok(Some(command)),
            None => due_timers::trigger(state, timer),
        }
    }

    /// Accounts for an evaluation, if it was that of the timer taken last.
    pub fn took(&mut self, time: Duration) {
        if let Some(lane) = self.taken.take() {
            self.waiting.charge(lane, time);
            self.busy_for += time;
        }
    }
}
