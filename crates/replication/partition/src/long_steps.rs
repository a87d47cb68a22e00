//! Evaluates long expressions on another thread, one at a time (docs/internals/commands.md). Their
//! processes take turns.
//!
//! **Invariant**: every step that is deferred here is handed back, unless it is forgotten. The step
//! itself waits elsewhere, so all of this may be dropped with the leadership.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Instant;

use skep_engine::{Deferrable, LongExpression, Resumed};

use crate::admission::Backlog;
use crate::turns::{Lane, Turns};

/// As much as a partition's thread has.
const STACK_BYTES: usize = 8 << 20;

/// The step whose turn it is.
#[derive(Debug)]
struct Current {
    step: Deferrable,
    lane: Lane,
    running: Option<(JoinHandle<Resumed>, Instant)>,
    resumed: Option<Arc<Resumed>>,
    /// Whether its thread has failed. The partition's own then evaluates it, and handles a panic.
    has_failed: bool,
    is_handed_back: bool,
}

#[derive(Debug, Default)]
pub(crate) struct LongSteps {
    current: Option<Current>,
    /// Their expressions are dropped, since they hold the values of variables.
    waiting: Turns<Deferrable>,
    backlogs: BTreeMap<Deferrable, Backlog>,
}

impl LongSteps {
    fn current(&self, step: Deferrable) -> Option<&Current> {
        self.current.as_ref().filter(|it| it.step == step)
    }

    /// Whether [`LongSteps::poll`] has to be called again.
    pub fn is_busy(&self) -> bool {
        !self.backlogs.is_empty()
    }

    /// Whether a step must not be deferred again.
    pub fn has_failed(&self, step: Deferrable) -> bool {
        self.current(step).is_some_and(|it| it.has_failed)
    }

    /// The results that a step has so far.
    pub fn resumed(&self, step: Deferrable) -> Option<Arc<Resumed>> {
        self.current(step)?.resumed.clone()
    }

    /// Takes a step whose evaluation has met a long expression.
    pub fn defer(&mut self, step: Deferrable, expression: LongExpression, backlog: Backlog) {
        let lane = backlog.process();
        self.backlogs.insert(step, backlog);
        if self.current(step).is_none() {
            self.waiting.push(lane, step);
            if self.current.is_some() || self.waiting.len() > 1 {
                return;
            }
            self.begin_turn();
        }
        let thread = thread::Builder::new().name("expression".to_owned());
        let thread = thread.stack_size(STACK_BYTES).spawn(|| {
            skep_governor::lower_thread_priority(skep_governor::BACKGROUND_NICENESS);
            expression.run()
        });
        let current = self.current.as_mut().expect("it is its turn");
        current.has_failed = thread.is_err();
        current.running = thread.ok().map(|thread| (thread, Instant::now()));
        current.is_handed_back = false;
    }

    fn begin_turn(&mut self) {
        self.current = self.waiting.fairest().map(|(lane, step)| Current {
            step,
            lane,
            running: None,
            resumed: None,
            has_failed: false,
            is_handed_back: false,
        });
        if let Some(current) = &self.current {
            self.waiting.remove(current.step);
        }
    }

    /// A step that should be evaluated again: it has a result, or it is its turn.
    pub fn poll(&mut self) -> Option<Deferrable> {
        if self.current.is_none() {
            self.begin_turn();
        }
        let current = self.current.as_mut().filter(|it| !it.is_handed_back)?;
        if let Some((thread, begun)) = current.running.take_if(|it| it.0.is_finished()) {
            self.waiting.charge(current.lane, begun.elapsed());
            current.resumed = thread.join().ok().map(Arc::new);
            current.has_failed = current.resumed.is_none();
        }
        current.is_handed_back = current.running.is_none();
        current.is_handed_back.then_some(current.step)
    }

    /// Forgets a step that has been evaluated or refused.
    pub fn forget(&mut self, step: Deferrable) {
        if self.backlogs.remove(&step).is_some() {
            self.current.take_if(|it| it.step == step);
            self.waiting.remove(step);
        }
    }
}
