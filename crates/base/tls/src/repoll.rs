//! Keeps the wake-ups between the parts of a connection's task away from the scheduler.
//!
//! tokio treats a task that is woken while it runs as one that yields, and unparks another worker
//! for it. That costs more than a request, and happens whenever an answer wakes the writer.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use antidote::{Mutex, MutexGuard};
use skep_system::busy::Meter;

/// Polls in a row, after which other tasks get their turn. A request and its answer need three.
const POLLS_MAX: usize = 8;

enum State {
    Running,
    Woken,
    Waiting(Waker),
}

struct Relay(Mutex<State>);

impl Relay {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}

impl Wake for Relay {
    fn wake(self: Arc<Relay>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Relay>) {
        let before = std::mem::replace(&mut *self.state(), State::Woken);
        if let State::Waiting(task) = before {
            task.wake();
        }
    }
}

/// Runs a future, and polls it again at once if it is woken during a poll. Its busy time is metered
/// under this name.
pub async fn repolling<F: Future>(name: String, future: F) -> F::Output {
    let (mut future, meter) = (pin!(future), Meter::new(name));
    let relay = Arc::new(Relay(Mutex::new(State::Woken)));
    let waker = Waker::from(Arc::clone(&relay));
    let mut poll = |task: &mut Context<'_>| {
        for _ in 0..POLLS_MAX {
            *relay.state() = State::Running;
            if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return Poll::Ready(output);
            }
            let mut state = relay.state();
            if let State::Running = *state {
                *state = State::Waiting(task.waker().clone());
                return Poll::Pending;
            }
        }
        task.waker().wake_by_ref();
        Poll::Pending
    };
    poll_fn(|task| meter.measure(|| poll(task))).await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls a future that wakes itself so often. Returns its polls, and whether its task is woken
    /// before and after a wake-up from outside.
    fn run(wake_ups: usize) -> (usize, bool, bool) {
        let task = Arc::new(Relay(Mutex::new(State::Running)));
        let is_woken = || matches!(*task.state(), State::Woken);
        let mut wakers = Vec::new();
        let future = poll_fn(|context| {
            if wakers.len() < wake_ups {
                context.waker().wake_by_ref();
            }
            wakers.push(context.waker().clone());
            Poll::<()>::Pending
        });
        let waker = Waker::from(Arc::clone(&task));
        let _ = pin!(repolling(String::new(), future)).poll(&mut Context::from_waker(&waker));
        let before = is_woken();
        wakers[0].wake_by_ref();
        (wakers.len(), before, is_woken())
    }

    #[test]
    fn only_wake_ups_between_polls_reach_the_task() {
        assert_eq!(run(2), (3, false, true));
    }

    #[test]
    fn busy_future_yields() {
        assert_eq!(run(usize::MAX), (POLLS_MAX, true, true));
    }
}
