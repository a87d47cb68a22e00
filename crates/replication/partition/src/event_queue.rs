//! A queue for many senders and one receiver, which can sleep through items that are not urgent.
//! Unlike the standard channel, it does not spin before it sleeps.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How soon an item needs the receiver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    Deferrable,
    Urgent,
}

pub(crate) struct EventQueue<T> {
    state: Mutex<State<T>>,
    filled: Condvar,
}

struct State<T> {
    items: VecDeque<T>,
    /// While the receiver sleeps, the least urgency that wakes it.
    wakes_for: Option<Urgency>,
    is_closed: bool,
}

impl<T> EventQueue<T> {
    pub fn new() -> EventQueue<T> {
        let state = State {
            items: VecDeque::new(),
            wakes_for: None,
            is_closed: false,
        };
        EventQueue {
            state: Mutex::new(state),
            filled: Condvar::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<T>> {
        // No code that can panic runs under the lock.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues an item; returns false and drops it if the queue is closed.
    pub fn push(&self, item: T, urgency: Urgency) -> bool {
        let mut state = self.lock();
        if state.is_closed {
            return false;
        }
        state.items.push_back(item);
        let wakes = state.wakes_for.take_if(|least| urgency >= *least).is_some();
        drop(state);
        if wakes {
            self.filled.notify_one();
        }
        true
    }

    pub fn pop(&self) -> Option<T> {
        self.lock().items.pop_front()
    }

    /// Takes the oldest item. If there is none, first sleeps for `wait`, or until an item of at
    /// least this urgency arrives.
    pub fn pop_within(&self, wait: Duration, least: Urgency) -> Option<T> {
        let mut state = self.lock();
        if state.items.is_empty() && !wait.is_zero() {
            state.wakes_for = Some(least);
            let sleeps = |state: &mut State<T>| state.wakes_for.is_some();
            let woken = self.filled.wait_timeout_while(state, wait, sleeps);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
            state.wakes_for = None;
        }
        state.items.pop_front()
    }

    /// Drops the items, and all later ones.
    pub fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        let items = std::mem::take(&mut state.items);
        // The destructor of an item may use the queue.
        drop(state);
        drop(items);
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn only_an_urgent_item_wakes_a_deferring_receiver_and_the_order_stays() {
        let queue = EventQueue::new();
        thread::scope(|scope| {
            let hour = Duration::from_secs(3_600);
            let queue = &queue;
            let receiver = scope.spawn(move || queue.pop_within(hour, Urgency::Urgent));
            while queue.lock().wakes_for.is_none() {
                thread::yield_now();
            }
            queue.push(1, Urgency::Deferrable);
            assert!(queue.lock().wakes_for.is_some());
            queue.push(2, Urgency::Urgent);
            assert_eq!(receiver.join().unwrap(), Some(1));
        });
        assert_eq!(queue.pop(), Some(2));
    }

    #[test]
    fn closed_queue_keeps_nothing() {
        let queue = EventQueue::new();
        assert!(queue.push(1, Urgency::Urgent));
        queue.close();
        assert!(!queue.push(2, Urgency::Urgent));
        assert_eq!(queue.pop(), None);
    }
}
