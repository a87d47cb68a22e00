//! Holds a client's command while its long expression runs on another thread, or waits for one.
//!
//! **Invariants**
//! - A request is answered once. While it is held, it is in no batch and has had no effect, so it can
//!   be refused.
//! - A timer that falls due meanwhile does not overtake it in the instances that it has reached.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use skep_engine::due_timers::{DueTimer, root_instance, trigger};
use skep_engine::owners::Target;
use skep_engine::{Deferrable, Input, LongExpression};
use skep_protocol::{Command, Key, RecordValue, RequestId};
use skep_system::memory::Reservation;

use crate::admission::{Backlog, Class, lane};
use crate::limits::BULK_DELAY_MAX;
use crate::replica::Replica;
use crate::{Consensus, Effects, Refusal, ReplicaError};

/// A request with a long expression.
pub(crate) struct LongRequest {
    /// `None` while it is in the replica's queue.
    command: Option<Command>,
    since: Instant,
    /// The partition's time at its first evaluation.
    time: i64,
    /// The root instances that it has reached.
    roots: BTreeSet<Key>,
    _memory: Reservation,
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Holds a request whose evaluation has met a long expression.
    pub(crate) fn defer_request(
        &mut self,
        command: &Command,
        request: RequestId,
        mut expression: LongExpression,
    ) -> Result<(), ReplicaError> {
        let time = self.batch_time();
        let lane = self
            .lane_of(Target::of(command))?
            .unwrap_or_else(|| lane(command));
        let held = self.long_requests.entry(request).or_insert_with(|| {
            // It is admitted already: beyond the limit, its bytes only keep other commands out.
            let mut memory = self.admission.limits.node.commands.reservation(true);
            let _ = memory.grow(command.value.encoded_len());
            LongRequest {
                command: None,
                since: Instant::now(),
                time,
                roots: BTreeSet::new(),
                _memory: memory,
            }
        });
        held.command = Some(command.clone());
        held.roots.append(&mut expression.roots);
        let backlog = Backlog::of_lanes(Arc::clone(&self.admission), vec![lane]);
        let long_steps = &mut self.own_work.long_steps;
        long_steps.defer(Deferrable::Request(request), expression, backlog);
        Ok(())
    }

    /// Whether a request that has come before a timer's date still waits. Otherwise a message in time
    /// would lose to its deadline.
    pub(crate) fn is_behind_request(&self, timer: DueTimer) -> Result<bool, ReplicaError> {
        let requests = self.long_requests.values();
        let earlier = requests.filter(|it| it.time < timer.date && !it.roots.is_empty());
        if earlier.clone().next().is_none() {
            return Ok(false);
        }
        let Some(RecordValue::Timer(value)) = trigger(&self.overlay, timer)?.map(|it| it.value)
        else {
            return Ok(false);
        };
        let root = root_instance(&self.overlay, Key(value.process_instance_key))?;
        Ok(root.is_some_and(|root| earlier.clone().any(|it| it.roots.contains(&root))))
    }

    /// Queues the steps that have a result, or whose turn it is.
    pub(crate) fn resume_long_step(&mut self) {
        while let Some(request) = self.own_work.resume() {
            let step = Deferrable::Request(request);
            let held = self.long_requests.get_mut(&request).expect("it is held");
            let has_begun = self.own_work.long_steps.resumed(step).is_some();
            // Otherwise an overload would spend all the time on callers who have left.
            let command = held.command.take().expect("it is handed back once");
            let is_late = !has_begun && held.since.elapsed() >= BULK_DELAY_MAX;
            if is_late && Class::of(command.intent).is_new_work() {
                self.forget_long_step(step);
                self.effects.refuse(request, Refusal::Busy);
            } else {
                let request = Some(request);
                self.queue
                    .push_front(Input::Client { command, request }.into());
            }
        }
    }

    /// Forgets a step that has been evaluated or refused.
    pub(crate) fn forget_long_step(&mut self, step: Deferrable) {
        self.own_work.long_steps.forget(step);
        if let Deferrable::Request(request) = step
            && self.long_requests.remove(&request).is_some()
        {
            self.own_work.timers.release();
        }
    }

    /// Moves all requests to the queue, where they begin again or are refused.
    pub(crate) fn release_long_requests(&mut self) {
        self.own_work.timers.release();
        for (request, held) in std::mem::take(&mut self.long_requests) {
            self.forget_long_step(Deferrable::Request(request));
            let request = Some(request);
            let input = (held.command).map(|command| Input::Client { command, request });
            self.queue.extend(input.map(Into::into));
        }
    }
}
