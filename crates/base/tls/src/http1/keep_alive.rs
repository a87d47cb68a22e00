//! Separates the timeout of an idle connection from that of a request's head; hyper has one timer
//! for both. While a listener is full, idle connections get only the shorter one.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use hyper::rt::{Sleep, Timer};
use tokio::sync::Semaphore;

use crate::listener::Accepted;

/// The timer of one connection.
#[derive(Clone)]
pub(super) struct KeepAlive {
    head: Duration,
    has_received: Arc<AtomicBool>,
    places: Arc<Semaphore>,
}

impl KeepAlive {
    pub fn of(connection: &Accepted, head: Duration) -> KeepAlive {
        KeepAlive {
            head,
            has_received: Arc::clone(&connection.has_received),
            places: Arc::clone(connection.place.semaphore()),
        }
    }
}

impl Timer for KeepAlive {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(Instant::now() + duration)
    }

    fn sleep_until(&self, idle_until: Instant) -> Pin<Box<dyn Sleep>> {
        self.has_received.store(false, Ordering::Relaxed);
        Box::pin(NextRequest {
            connection: self.clone(),
            idle_until,
            has_begun: false,
            sleep: None,
        })
    }
}

/// Completes when the next request is overdue. hyper polls it after each read.
struct NextRequest {
    connection: KeepAlive,
    idle_until: Instant,
    has_begun: bool,
    sleep: Option<Pin<Box<tokio::time::Sleep>>>,
}

impl Sleep for NextRequest {}

impl Future for NextRequest {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if !self.has_begun && self.connection.has_received.load(Ordering::Relaxed) {
            self.has_begun = true;
            self.sleep = None;
        }
        let head = self.connection.head;
        loop {
            let sleep = self
                .sleep
                .get_or_insert_with(|| Box::pin(tokio::time::sleep(head)));
            ready!(sleep.as_mut().poll(context));
            let is_full = self.connection.places.available_permits() == 0;
            if self.has_begun || is_full || Instant::now() >= self.idle_until {
                return Poll::Ready(());
            }
            self.sleep = None;
        }
    }
}
