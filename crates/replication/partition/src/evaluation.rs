//! Runs the engine on one input, and handles an evaluation that does not finish.

use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_engine::{Context, Failed, Failure, Input, Outcome, Subject};
use skep_state::{Layer, LimitExceeded, Transaction};
use tracing::{error, warn};

use crate::own_work::Own;
use crate::replica::Replica;
use crate::{Consensus, Effects, ReplicaError};

/// Why a command is refused that has crashed the process.
pub(crate) const IS_FATAL: &str = "Evaluating it has crashed the broker more than once";

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Evaluates an input in a transaction. After a panic or an exceeded limit, drops the
    /// transaction and lets the engine decide what to do with the input.
    pub(crate) fn evaluate_safely(
        &mut self,
        input: &Input,
        context: &Context,
    ) -> Result<(Outcome, Layer), ReplicaError> {
        if self.is_fatal(input) {
            let mut txn = Transaction::new(&self.overlay);
            let refused = self
                .engine
                .refuse(input.clone(), &mut txn, context, IS_FATAL)?;
            let writes = txn.into_writes();
            return Ok(self.take_failed(refused, writes));
        }
        let mut txn = Transaction::new(&self.overlay);
        let (engine, watch) = (&mut self.engine, &mut *self.crash_marker);
        let result = catch_unwind(AssertUnwindSafe(|| {
            engine.process_watched(input, &mut txn, context, watch)
        }));
        self.crash_marker.completed();
        let writes = txn.into_writes();
        let failure = match result {
            Ok(outcome) => return Ok((outcome?, writes)),
            Err(panic) => failure_of(
                &*panic,
                "the command is rejected, or its process instance is banned",
            ),
        };
        let mut txn = Transaction::new(&self.overlay);
        let failed = self
            .engine
            .failed(input.clone(), &mut txn, context, &failure)?;
        let writes = txn.into_writes();
        Ok(self.take_failed(failed, writes))
    }

    fn take_failed(&mut self, failed: Failed, writes: Layer) -> (Outcome, Layer) {
        match failed.again {
            Some(Input::Internal(command)) => self.own_work.again(Own::Due(command)),
            Some(Input::Continuation { position, .. }) => {
                self.own_work.again(Own::Continuation(position));
            }
            Some(input) => self.queue.push_front(input.into()),
            None => {}
        }
        (failed.outcome, writes)
    }

    /// Whether evaluating an input has crashed the process too often.
    pub(crate) fn is_fatal(&self, input: &Input) -> bool {
        !self.to_refuse.is_empty()
            && Subject::of_input(input)
                .is_some_and(|input| self.to_refuse.iter().any(|subject| subject.is_same(&input)))
    }
}

/// Why an evaluation has not ended. `consequence` tells the operator what follows from a panic.
pub fn failure_of(panic: &(dyn std::any::Any + Send), consequence: &str) -> Failure {
    match LimitExceeded::from_panic(panic) {
        Some(limit) => {
            warn!(%limit, "a command exceeds a limit; a client's command is rejected, a later step raises an incident");
            Failure::Limit(limit)
        }
        None => {
            let message = panic_text(panic);
            error!(
                message,
                "processing a command failed unexpectedly; {consequence}"
            );
            Failure::Panic(message)
        }
    }
}

/// The message of a panic.
pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    panic
        .downcast_ref::<String>()
        .cloned()
        .or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()))
        .unwrap_or_else(|| "a panic without text".to_owned())
}
