//! Dry runs: a client asks what a command would do.
//!
//! **Invariants**
//! - The leader evaluates the command in its turn, on the state that the command itself would find,
//!   and drops the transaction. Nothing is proposed, and no key, position or random number is used
//!   up. Only the time counts, so that others get their share.
//! - The answer leaves when everything that the evaluation has seen is applied.
//! - A dry run that crashes the process leaves no mark: nothing repeats it.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use skep_engine::{Context, Failure, Input, Tried};
use skep_protocol::{Command, FeatureLevel, Position};
use skep_state::Transaction;

use crate::evaluation::{IS_FATAL, failure_of};
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Refusal, ReplicaError};

/// The answer to a dry run: what the command would do, or why it was not tried.
pub type DryRunAnswer = Result<Tried, Refusal>;

/// A command whose effect a client wants to know.
pub struct DryRun {
    /// The command.
    pub command: Command,
    /// Receives the answer, on the replica's thread.
    pub answer: Box<dyn FnOnce(DryRunAnswer) + Send>,
}

/// A dry run with its result, which waits until what it has seen is applied.
pub(crate) struct Held {
    tried: Tried,
    answer: Box<dyn FnOnce(DryRunAnswer) + Send>,
}

impl std::fmt::Debug for Held {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_tuple("Held").field(&self.tried).finish()
    }
}

impl Held {
    /// Answers the client.
    pub fn release(self) {
        (self.answer)(Ok(self.tried));
    }

    /// What the evaluation has seen is lost.
    pub fn refuse(self) {
        (self.answer)(Err(Refusal::NotLeader));
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Takes the next dry run, if it is its turn.
    pub(crate) fn take_dry_run(&mut self) -> Option<DryRun> {
        self.take_admitted();
        if self.is_own_next() {
            return None;
        }
        let is_dry_run = |queued: &mut Queued| matches!(queued, Queued::DryRun(_));
        let Queued::DryRun(dry_run) = self.queue.pop_front_if(is_dry_run)? else {
            unreachable!("only a dry run is taken");
        };

        Some(dry_run)
    }

    /// Evaluates a dry run between two batches, and returns how long it took.
    pub(crate) fn run_dry_between_batches(
        &mut self,
        dry_run: DryRun,
    ) -> Result<Duration, ReplicaError> {
        self.reservations.clear();
        let time = self.batch_time();
        let first_position = self.leading().position.next();
        let (held, took) = self.run_dry(dry_run, time, first_position)?;
        match self.leading().in_flight.back_mut() {
            Some(batch) => batch.dry_runs.push(held),
            None => held.release(),
        }
        Ok(took)
    }

    /// Evaluates a dry run. Returns its result, and how long it took.
    pub(crate) fn run_dry(
        &mut self,
        dry_run: DryRun,
        time: i64,
        first_position: Position,
    ) -> Result<(Held, Duration), ReplicaError> {
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time,
            seed: self.next_draw(),
            first_position,
            key_floor: self.config.key_floor.max(self.effects.key_floor()),
            feature_level: self.leading().feature_level.max(FeatureLevel::MINIMUM),
        };
        let begun = Instant::now();
        let tried = self.try_safely(dry_run.command, &context)?;
        let took = self.stopwatch.read(begun.elapsed(), 0);
        self.own_work.took(false, took);
        let answer = dry_run.answer;
        Ok((Held { tried, answer }, took))
    }

    /// Evaluates a command in a transaction that is dropped. If that fails, the answer is what a
    /// client would get for the command itself.
    fn try_safely(&mut self, command: Command, context: &Context) -> Result<Tried, ReplicaError> {
        // The marker may still have the evaluation before, which is not to blame for a crash now.
        self.crash_marker.clear();
        let input = Input::Client {
            command: command.clone(),
            request: None,
        };
        if self.is_fatal(&input) {
            let failure = Failure::Panic(IS_FATAL.to_owned());
            return Ok(Err(self.engine.dry_run_failed(&command, &failure)));
        }
        let mut txn = Transaction::new(&self.overlay);
        let (engine, tried) = (&mut self.engine, command.clone());
        let result = catch_unwind(AssertUnwindSafe(|| {
            engine.dry_run(tried, &mut txn, context)
        }));
        match result {
            Ok(tried) => Ok(tried?),
            Err(panic) => {
                let failure = failure_of(&*panic, "it was a dry run, which changes nothing");
                Ok(Err(self.engine.dry_run_failed(&command, &failure)))
            }
        }
    }
}
