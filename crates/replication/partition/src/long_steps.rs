//! Evaluates long expressions on other threads (docs/internals/commands.md). A process has one at a
//! time, and processes take turns.
//!
//! **Invariant**: every step that is deferred here is handed back, unless it is forgotten. The step
//! itself waits elsewhere, so all of this may be dropped with the leadership.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use skep_engine::{Deferrable, LongExpression, Resumed};

use crate::admission::Backlog;
use crate::limits::LONG_STEPS_RUNNING_MAX;
use crate::turns::Lane;

/// As much as a partition's thread has.
const STACK_BYTES: usize = 8 << 20;

/// A step whose turn it is.
#[derive(Debug)]
struct Current {
    step: Deferrable,
    lane: Lane,
    running: Option<JoinHandle<Resumed>>,
    resumed: Option<Arc<Resumed>>,
    /// Whether its thread has failed. The partition's own then evaluates it, and handles a panic.
    has_failed: bool,
    is_handed_back: bool,
}

#[derive(Debug, Default)]
pub(crate) struct LongSteps {
    current: Vec<Current>,
    /// Their expressions are dropped, since they hold the values of variables. No queue is empty.
    waiting: BTreeMap<Lane, VecDeque<Deferrable>>,
    /// The lanes of these queues, in the order of their turns.
    order: VecDeque<Lane>,
    backlogs: BTreeMap<Deferrable, Backlog>,
}

impl LongSteps {
    fn current(&self, step: Deferrable) -> Option<&Current> {
        self.current.iter().find(|it| it.step == step)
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
            let queue = self.waiting.entry(lane).or_default();
            if queue.is_empty() {
                self.order.push_back(lane);
            }
            queue.push_back(step);
            self.begin_turns();
        }
        let Some(current) = self.current.iter_mut().find(|it| it.step == step) else {
            return;
        };
        let thread = thread::Builder::new().name("expression".to_owned());
        let thread = thread.stack_size(STACK_BYTES).spawn(|| {
            skep_governor::lower_thread_priority(skep_governor::BACKGROUND_NICENESS);
            expression.run()
        });
        current.has_failed = thread.is_err();
        (current.running, current.is_handed_back) = (thread.ok(), false);
    }

    /// One thread is left for another tenant.
    fn has_thread_for(&self, lane: Lane) -> bool {
        let of_tenant = self
            .current
            .iter()
            .filter(|it| it.lane.of_tenant() == lane.of_tenant());
        of_tenant.count() + 1 < LONG_STEPS_RUNNING_MAX
            && self.current.iter().all(|it| it.lane != lane)
    }

    fn begin_turns(&mut self) {
        while self.current.len() < LONG_STEPS_RUNNING_MAX
            && let Some(place) = self.order.iter().position(|it| self.has_thread_for(*it))
            && let Some(lane) = self.order.remove(place)
        {
            let mut queue = self.waiting.remove(&lane).expect("it is in the order");
            self.current.push(Current {
                step: queue.pop_front().expect("no queue is empty"),
                lane,
                running: None,
                resumed: None,
                has_failed: false,
                is_handed_back: false,
            });
            if !queue.is_empty() {
                self.waiting.insert(lane, queue);
                self.order.push_back(lane);
            }
        }
    }

    /// A step that should be evaluated again: it has a result, or it is its turn.
    pub fn poll(&mut self) -> Option<Deferrable> {
        self.begin_turns();
        let is_ready = |it: &&mut Current| {
            !it.is_handed_back && it.running.as_ref().is_none_or(JoinHandle::is_finished)
        };
        let current = self.current.iter_mut().find(is_ready)?;
        if let Some(thread) = current.running.take() {
            current.resumed = thread.join().ok().map(Arc::new);
            current.has_failed = current.resumed.is_none();
        }
        current.is_handed_back = true;
        Some(current.step)
    }

    /// Forgets a step that has been evaluated or refused.
    pub fn forget(&mut self, step: Deferrable) {
        let Some(backlog) = self.backlogs.remove(&step) else {
            return;
        };
        let lane = backlog.process();
        if self.current(step).is_some() {
            self.current.retain(|it| it.step != step);
        } else if let Some(queue) = self.waiting.get_mut(&lane) {
            queue.retain(|it| *it != step);
            if queue.is_empty() {
                self.waiting.remove(&lane);
                self.order.retain(|it| *it != lane);
            }
        }
    }
}
