//! Handshake slots: silent connections cannot block others.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use antidote::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

/// How long a connection keeps its slot while another one waits: longer than the handshake of a
/// working client takes, even over a slow network. The number of slots is higher than the number of
/// connections that one address can open in that time.
pub const HANDSHAKE_TURN: Duration = Duration::from_secs(1);

/// A fixed number of slots. When all are taken, a new connection gets the slot that was taken
/// first, once its turn is over.
pub struct HandshakeSlots {
    free: Arc<Semaphore>,
    count: usize,
    turn: Duration,
    /// Taken slots in order of time. Some may be free again.
    taken: VecDeque<(Instant, Weak<Held>)>,
}

/// The slot of one connection.
pub struct HandshakeSlot(Arc<Held>);

struct Held {
    /// The task that removes the permit from here owns the slot.
    permit: Mutex<Option<OwnedSemaphorePermit>>,
    taken_back: Notify,
}

impl Held {
    fn take(&self) -> Option<OwnedSemaphorePermit> {
        let mut permit = self.permit.lock();
        permit.take()
    }
}

impl HandshakeSlots {
    /// Creates `count` free slots.
    pub fn new(count: usize, turn: Duration) -> HandshakeSlots {
        HandshakeSlots {
            free: Arc::new(Semaphore::new(count)),
            count,
            turn,
            taken: VecDeque::new(),
        }
    }

    /// Takes a slot for a new connection. Dropping the slot frees it.
    pub async fn take(&mut self) -> HandshakeSlot {
        let permit = self.permit().await;
        if self.taken.len() >= 2 * self.count {
            self.taken.retain(|(_, held)| held.strong_count() > 0);
        }
        let held = Arc::new(Held {
            permit: Mutex::new(Some(permit)),
            taken_back: Notify::new(),
        });
        let entry = (Instant::now(), Arc::downgrade(&held));
        self.taken.push_back(entry);
        HandshakeSlot(held)
    }

    async fn permit(&mut self) -> OwnedSemaphorePermit {
        loop {
            let free = Arc::clone(&self.free).acquire_owned();
            let permit = match self.taken.front() {
                Some((since, _)) => timeout_at(*since + self.turn, free).await,
                // All holders have finished their handshakes and keep their slots until the
                // connection is handed over.
                None => Ok(free.await),
            };
            if let Ok(permit) = permit {
                return permit.expect("the semaphore is never closed");
            }
            let first = self.taken.pop_front();
            let Some(held) = first.and_then(|(_, held)| held.upgrade()) else {
                continue;
            };
            if let Some(permit) = held.take() {
                held.taken_back.notify_one();
                return permit;
            }
        }
    }
}

impl HandshakeSlot {
    /// Runs the handshake. Returns `None` if the slot is taken away meanwhile. After the handshake,
    /// the slot stays taken until the returned permit is dropped.
    pub async fn during<T>(
        self,
        handshake: impl Future<Output = T>,
    ) -> Option<(T, OwnedSemaphorePermit)> {
        tokio::select! {
            done = handshake => Some((done, self.0.take()?)),
            () = self.0.taken_back.notified() => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn oldest_unfinished_handshake_makes_room_for_a_new_one() {
        let mut slots = HandshakeSlots::new(2, HANDSHAKE_TURN);
        let first = tokio::spawn(slots.take().await.during(pending::<()>()));
        let second = slots.take().await;
        let _third = slots.take().await;
        assert!(first.await.expect("it does not panic").is_none());
        assert!(second.during(ready(())).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn finished_handshake_keeps_its_slot_until_released() {
        let mut slots = HandshakeSlots::new(1, HANDSHAKE_TURN);
        let first = slots.take().await.during(ready(7)).await;
        let (done, kept) = first.expect("nobody wants its slot");
        assert_eq!(done, 7);
        let early = tokio::time::timeout(10 * HANDSHAKE_TURN, slots.take());
        assert!(early.await.is_err(), "there is one slot");
        drop(kept);
        let _second = slots.take().await;
    }

    #[tokio::test(start_paused = true)]
    async fn handshake_keeps_its_slot_for_its_minimum_time() {
        let mut slots = HandshakeSlots::new(1, HANDSHAKE_TURN);
        let begun = Instant::now();
        let _first = slots.take().await;
        let _second = slots.take().await;
        assert!(Instant::now() - begun >= HANDSHAKE_TURN);
    }

    #[tokio::test(start_paused = true)]
    async fn record_of_handshake_slots_is_bounded() {
        let mut slots = HandshakeSlots::new(2, HANDSHAKE_TURN);
        let _long = slots.take().await;
        for _ in 0..100 {
            drop(slots.take().await);
        }
        assert!(slots.taken.len() <= 2 * 2);
    }
}
