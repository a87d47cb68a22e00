//! Lets a command that has arrived before a deadline win against it, however long the command has
//! to wait for its turn.
//!
//! **Invariants**
//! - No job times out and no timer fires while a command for the same root instance waits that has
//!   arrived before the date.
//! - Nor does a timer fire that a message or a signal could cancel, while one waits that has.
//! - Commands that arrive later hold nothing back, so a steady load starves no deadline.

use std::collections::BTreeSet;
use std::time::Duration;

use skep_engine::Input;
use skep_engine::due_timers::{DueTimer, races_with_events, trigger};
use skep_engine::owners::{Target, root_instance};
use skep_protocol::{
    Command, EnvelopeBody, JobIntent, Key, ProcessMessageSubscriptionIntent, RecordValue,
};

use crate::admission::Class;
use crate::limits::SORTED_AT_ONCE;
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, ReplicaError};

/// The root instances of the admitted commands that have waited beyond some deadline.
#[derive(Debug, Default)]
pub(crate) struct WaitingRoots {
    /// With the tickets of the commands, some of which have left.
    roots: BTreeSet<(Key, u64)>,
    /// The last ticket that was looked up.
    known_up_to: u64,
    /// The number of entries at which those are dropped that have left.
    prunes_at: usize,
}

/// Whether a command may end an element that it does not name by its key.
fn is_event(command: &Command) -> bool {
    Class::of(command.intent) == Class::Message
        || command.intent == ProcessMessageSubscriptionIntent::Correlate.into()
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// A due command, unless it is a job's timeout that has to wait. The next look finds that again.
    pub(crate) fn unless_preceded(
        &mut self,
        command: Command,
        time: i64,
    ) -> Result<Option<Command>, ReplicaError> {
        if let RecordValue::Job(job) = &command.value
            && command.intent == JobIntent::TimeOut.into()
            && let Some(root) = root_instance(&self.overlay, Key(job.process_instance_key))?
            && self.has_command_for(root, overdue(job.deadline, time))?
        {
            return Ok(None);
        }
        Ok(Some(command))
    }

    /// The command of the timer that was taken last, unless that has to wait or was cancelled.
    pub(crate) fn trigger_unless_preceded(
        &mut self,
        timer: DueTimer,
        time: i64,
    ) -> Result<Option<Command>, ReplicaError> {
        let overdue = overdue(timer.date, time);
        let has_event = self.has_event(overdue);
        let may_wait = has_event
            || !self.own_work.timers.held_roots().is_empty()
            || self.queued_commands(overdue).next().is_some()
            || self.has_admitted(Class::Finish, overdue);
        if may_wait
            && let Some(RecordValue::Timer(value)) =
                trigger(&self.overlay, timer)?.map(|it| it.value)
            && let Some(root) = root_instance(&self.overlay, Key(value.process_instance_key))?
            && (self.own_work.timers.held_roots().contains(&root)
                || self.has_command_for(root, overdue)?
                || has_event && races_with_events(&self.overlay, timer)?)
        {
            self.own_work.timers.hold(root);
            return Ok(None);
        }
        Ok(self.own_work.timers.command(&self.overlay, timer)?)
    }

    /// The inputs at the front of the replica's queue that have waited at least this long.
    fn queued(&self, waited: Duration) -> impl Iterator<Item = &Input> {
        let latest = self.now.saturating_sub(waited.as_millis() as i64);
        let front = self.queue.iter().take(SORTED_AT_ONCE);
        front.filter_map(move |queued| match queued {
            Queued::Input { input, arrived, .. } if *arrived < latest => Some(input),
            _ => None,
        })
    }

    /// The commands of clients among them.
    fn queued_commands(&self, waited: Duration) -> impl Iterator<Item = &Command> {
        self.queued(waited).filter_map(|input| match input {
            Input::Client { command, .. } => Some(command),
            _ => None,
        })
    }

    fn has_admitted(&self, class: Class, waited: Duration) -> bool {
        self.admission.first_waiting(class, 0, waited).is_some()
    }

    /// Whether a message or a signal has waited at least this long.
    fn has_event(&self, waited: Duration) -> bool {
        // What lies behind a long queue's front is not looked at, and may be one.
        let latest = self.now.saturating_sub(waited.as_millis() as i64);
        let behind = self.queue.get(SORTED_AT_ONCE);
        self.has_admitted(Class::Message, waited)
            || matches!(behind, Some(Queued::Input { arrived, .. }) if *arrived < latest)
            || self.queued(waited).any(|input| match input {
                Input::Client { command, .. } => is_event(command),
                Input::Envelope(envelope) => {
                    matches!(&envelope.body, EnvelopeBody::Command { command, .. } if is_event(command))
                }
                _ => false,
            })
    }

    /// Whether a command for a root instance, or for what it has called, has waited at least this long.
    fn has_command_for(&mut self, root: Key, waited: Duration) -> Result<bool, ReplicaError> {
        for target in self.queued_commands(waited).filter_map(Target::of) {
            if target.root(&self.overlay)? == Some(root) {
                return Ok(true);
            }
        }
        let (known, admission) = (&mut self.waiting_roots, &self.admission);
        let waits = |ticket: u64, waited| {
            admission.first_waiting(Class::Finish, ticket, waited) == Some(ticket)
        };
        if known.roots.len() >= known.prunes_at {
            known
                .roots
                .retain(|(_, ticket)| waits(*ticket, Duration::ZERO));
            known.prunes_at = 2 * known.roots.len() + SORTED_AT_ONCE;
        }
        for (ticket, target) in admission.targets_after(known.known_up_to, waited) {
            known.known_up_to = ticket;
            if let Some(target) = target {
                known
                    .roots
                    .extend(target.root(&self.overlay)?.map(|root| (root, ticket)));
            }
        }
        while let Some(&(_, oldest)) = known.roots.range((root, 0)..=(root, u64::MAX)).next() {
            if waits(oldest, Duration::ZERO) {
                return Ok(waits(oldest, waited));
            }
            known.roots.remove(&(root, oldest));
        }
        Ok(false)
    }
}

/// How long ago a date has passed.
fn overdue(date: i64, time: i64) -> Duration {
    Duration::from_millis(time.saturating_sub(date).max(0).cast_unsigned())
}
