//! Wakes the archiver of a partition: for a change of role, a flush, or enough log for a segment.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// What the archiver has to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Told {
    /// Whether this node leads the partition.
    pub leads: bool,
    /// Whether the node stops.
    pub stops: bool,
    /// Number of changes of role, so that the archiver notices even a short one.
    pub role_changes: u64,
    /// Number of requests to archive immediately.
    pub flushes: u64,
}

/// Signals to the archiver of one partition.
#[derive(Default)]
pub struct Control {
    /// Bytes committed since the start.
    bytes: AtomicU64,
    /// The number of these at which the archiver is woken; 0 for never.
    wake_at: AtomicU64,
    enough: Notify,
    told: watch::Sender<Told>,
}

impl Control {
    /// Counts a committed entry.
    pub fn count(&self, length: usize) {
        let bytes = self.bytes.fetch_add(length as u64, Ordering::Relaxed) + length as u64;
        if (1..=bytes).contains(&self.wake_at.load(Ordering::Relaxed)) {
            self.wake_at.store(0, Ordering::Relaxed);
            self.enough.notify_one();
        }
    }

    /// Bytes committed since the start.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Notes whether this node leads the partition.
    pub fn set_leads(&self, leads: bool) {
        self.told.send_modify(|told| {
            told.leads = leads;
            told.role_changes += 1;
        });
    }

    /// Ends the current interval.
    pub fn flush(&self) {
        self.told.send_modify(|told| told.flushes += 1);
    }

    /// Notes that the node stops.
    pub fn stop(&self) {
        self.told.send_modify(|told| told.stops = true);
    }

    /// What the archiver has to do now.
    pub fn told(&self) -> Told {
        *self.told.borrow()
    }

    /// Waits until this is so.
    pub async fn until(&self, wanted: impl FnMut(&Told) -> bool) {
        // The sender lives as long as this.
        let _ = self.told.subscribe().wait_for(wanted).await;
    }

    /// Waits for the end of the interval, for a signal after `seen`, or until `bytes` are committed
    /// since the start.
    pub async fn rest(&self, interval: Duration, seen: Told, bytes: u64) {
        self.wake_at.store(bytes, Ordering::Relaxed);
        if self.bytes() >= bytes {
            return;
        }
        let ends = async {
            tokio::select! {
                () = self.enough.notified() => {}
                () = self.until(|told| *told != seen) => {}
            }
        };
        // The end of the interval is a reason like the others.
        let _ = timeout(interval, ends).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn enough_bytes_or_a_flush_end_the_interval_early() {
        let (control, hour) = (Control::default(), Duration::from_secs(3600));
        let (begun, seen) = (tokio::time::Instant::now(), control.told());
        let counted = async {
            control.count(60);
            tokio::task::yield_now().await;
            control.count(60);
        };
        tokio::join!(control.rest(hour, seen, 100), counted);
        control.flush();
        control.rest(hour, seen, 220).await;
        assert_eq!(begun.elapsed(), Duration::ZERO);
        control.rest(hour, control.told(), 220).await;
        assert_eq!(begun.elapsed(), hour);
    }
}
