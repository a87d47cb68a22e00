//! Keeps long expressions off the partition's thread (docs/internals/commands.md).
//!
//! An input with such an expression gives it to the caller, and has no effect until it is evaluated
//! again with the result. A client's command waits as a whole. Other inputs cannot wait, so their
//! evaluation ends before the step with the expression, which becomes a continuation.
//!
//! **Invariant**: an instance waits for an expression only before the activation of an element.
//! Anywhere else, an event could undo what was acknowledged, such as the completion of a job.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use skep_feel::{Deferred, Finished};
use skep_protocol::{
    Command, Intent, Key, Position, ProcessInstanceIntent, Record, RecordValue, RequestId,
};
use skep_state::Txn;

use super::{Engine, Input, Watched, run};
use crate::banned::Banned;
use crate::context::Resumed;
use crate::due_timers::root_instance;
use crate::limits::{DEFERRALS_MAX, EXPRESSION_SLICE_STEPS, FOLLOW_UPS_MAX, LONG_DEFERRALS_MAX};
use crate::processing::Result;
use crate::remembered::Remembered;
use crate::subject::Watch;
use crate::{Context, Outcome};

/// An input that can wait for its long expressions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Deferrable {
    /// The follow-up command at this position.
    Continuation(Position),
    /// A client's command. Until it is answered, others may overtake it.
    Request(RequestId),
}

impl Input {
    /// Its name, if it can wait for a long expression.
    pub fn deferrable(&self) -> Option<Deferrable> {
        match self {
            Input::Continuation { position, command } => {
                can_wait(command).then_some(Deferrable::Continuation(*position))
            }
            // An activation may have claimed a waiting worker, and evaluates no expression.
            Input::Client { command, .. } if matches!(command.intent, Intent::JobBatch(_)) => None,
            Input::Client { request, .. } if !adds_definitions(self) => {
                request.map(Deferrable::Request)
            }
            _ => None,
        }
    }
}

/// Whether a follow-up command can wait as a continuation.
pub(super) fn can_wait(step: &Command) -> bool {
    step.intent == ProcessInstanceIntent::ActivateElement.into()
}

/// Its expressions are compiled anew in each attempt, so no result would be valid for the next.
fn adds_definitions(input: &Input) -> bool {
    match input.command().map(|command| &command.value) {
        Some(RecordValue::ProcessInstanceCreation(creation)) => !creation.past.is_empty(),
        Some(RecordValue::Deployment(_)) => true,
        _ => false,
    }
}

/// A long expression of a [`Deferrable`] input.
#[derive(Debug)]
pub struct LongExpression {
    deferred: Box<Deferred>,
    before: Resumed,
    /// The existing root instances that the input has reached so far.
    pub roots: BTreeSet<Key>,
}

fn instance_of(record: &Record) -> Option<Key> {
    match &record.value {
        RecordValue::ProcessInstance(it) => Some(Key(it.process_instance_key)),
        RecordValue::ProcessMessageSubscription(it) => Some(Key(it.process_instance_key)),
        _ => None,
    }
}

impl LongExpression {
    /// Evaluates it, on any thread. Its input goes on with the result.
    pub fn run(self) -> Resumed {
        let (finished, mut resumed): (Finished, _) = (self.deferred.run(), self.before);
        resumed.finished.push(Arc::new(finished));
        resumed
    }
}

impl Engine {
    /// Like [`Engine::process_watched`], unless a [`Deferrable`] input has a long expression. The
    /// transaction is then empty.
    ///
    /// # Errors
    /// If the state cannot be read. The caller must drop the transaction and stop the replica.
    pub fn process_sliced(
        &mut self,
        input: &Input,
        txn: &mut dyn Txn,
        context: &Context,
        watch: &mut dyn Watch,
        resumed: Option<&Resumed>,
    ) -> Result<std::result::Result<Outcome, LongExpression>> {
        let is_request = matches!(input.deferrable(), Some(Deferrable::Request(_)));
        // Later steps must not get the time and the seed of a resumed continuation.
        let mut follow_ups = resumed
            .filter(|_| !is_request)
            .map_or(FOLLOW_UPS_MAX, |_| 0);
        let finished = resumed.map_or(&[][..], |it| &it.finished);
        let long = finished
            .iter()
            .filter(|it| it.steps() > EXPRESSION_SLICE_STEPS);
        let may_defer = finished.len() < DEFERRALS_MAX && long.count() < LONG_DEFERRALS_MAX;
        loop {
            self.subject = None;
            let buffers = std::mem::take(&mut self.buffers);
            let (mut p, subject) = self.begin(txn, context);
            p.reuse(buffers);
            (p.follow_ups_left, p.resumed) = (follow_ups, resumed.cloned());
            if may_defer {
                p.slice = EXPRESSION_SLICE_STEPS;
            }
            let watched = &mut Watched { watch, subject };
            let deferred = match catch_unwind(AssertUnwindSafe(|| run(&mut p, input, watched))) {
                Ok(result) => {
                    result?;
                    let (outcome, buffers) = p.finish_with_buffers();
                    self.buffers = buffers;
                    return Ok(Ok(outcome));
                }
                Err(panic) => panic
                    .downcast()
                    .unwrap_or_else(|other| resume_unwind(other)),
            };
            let begun = follow_ups - p.follow_ups_left;
            let reached = BTreeSet::from_iter(p.outcome.records.iter().filter_map(instance_of));
            txn.revert();
            self.forget_effects_of(input);
            let Some(before) = begun.checked_sub(1).filter(|_| !is_request) else {
                let before = resumed.cloned().unwrap_or_else(|| Resumed::of(context));
                let mut roots = BTreeSet::new();
                for instance in reached {
                    roots.extend(root_instance(txn, instance)?);
                }
                return Ok(Err(LongExpression {
                    deferred,
                    before,
                    roots,
                }));
            };
            follow_ups = before;
        }
    }

    /// Keeps the compiled definitions if it can, since a result is valid only for its own.
    fn forget_effects_of(&mut self, input: &Input) {
        if adds_definitions(input) {
            self.definitions.clear();
        }
        (self.banned, self.remembered) = (Banned::default(), Remembered::default());
    }
}
