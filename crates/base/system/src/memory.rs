//! The memory budget of a node (docs/internals/decisions/overload.md).
//!
//! Caches and write buffers get fixed shares. Requests reserve their bytes from a [`Pool`], which
//! also watches the resident memory, because the allocator keeps memory that no share accounts for.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::process;

/// The smallest budget with which a node works.
pub const BUDGET_BYTES_MIN: u64 = 256 << 20;
/// More memory for commands would only make queues longer.
const COMMAND_BYTES_MAX: usize = 256 << 20;
/// What an expression may use however many partitions share the budget: enough for ordinary data.
const EXPRESSION_BYTES_MIN: u64 = 16 << 20;
/// A request exists about this often at once: as received, decoded, and as writes or records.
const COPIES: usize = 3;
/// Size from which a reservation is worth a look at the resident memory.
pub const LARGE_BYTES: usize = 64 << 10;

/// The bytes that a node may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget(pub u64);

impl Budget {
    /// The container's limit; without one, half of the machine's memory.
    pub fn detect() -> Budget {
        let half = || process::physical_bytes().map_or(4 << 30, |bytes| bytes / 2);
        Budget(
            process::container_bytes()
                .unwrap_or_else(half)
                .max(BUDGET_BYTES_MIN),
        )
    }

    const fn part(self, divisor: u64) -> usize {
        (self.0 / divisor) as usize
    }

    /// Applied writes of all partitions that are not in their stores.
    pub const fn write_buffers(self) -> usize {
        self.part(8)
    }

    /// Committed entries that all replicas have yet to apply.
    pub const fn replay(self) -> usize {
        self.part(32)
    }

    /// New rows of all indexes; their block caches get as much again.
    pub const fn index(self) -> usize {
        self.part(16)
    }

    /// The directories of all indexes' files, which grow with the history.
    pub const fn index_directories(self) -> usize {
        self.part(8)
    }

    /// Source text of all partitions' compiled processes; decisions get as much again.
    pub const fn models(self) -> usize {
        self.part(32)
    }

    /// The values of one expression. Each of the node's partitions evaluates one at a time.
    pub fn expression(self, partitions: usize) -> u64 {
        (self.0 / 4 / partitions.max(1) as u64).max(EXPRESSION_BYTES_MIN)
    }

    /// The compiled patterns that expressions share.
    pub const fn patterns(self) -> u64 {
        self.0 / 16
    }

    /// The connections of a port, if each takes 20 KiB.
    pub const fn connections(self) -> usize {
        self.part(2) / (20 << 10)
    }

    /// Memory for the commands at a node's partitions.
    pub fn command_pool(self) -> Arc<Pool> {
        self.pool(self.part(8).min(COMMAND_BYTES_MAX))
    }

    /// Memory for the requests at its gateway, and for large answers.
    pub fn client_pool(self) -> Arc<Pool> {
        self.pool(self.part(8))
    }

    fn pool(self, limit: usize) -> Arc<Pool> {
        Arc::new(Pool {
            limit,
            resident_max: self.0 / 4 * 3,
            used: AtomicUsize::new(0),
            unsent: AtomicUsize::new(0),
            refusals: AtomicU64::new(0),
        })
    }
}

impl Default for Budget {
    /// So large that every consumer has its own maximum.
    fn default() -> Budget {
        Budget(1 << 40)
    }
}

/// Memory for requests. Its last quarter is kept for those that finish work.
#[derive(Debug)]
pub struct Pool {
    limit: usize,
    resident_max: u64,
    used: AtomicUsize,
    /// Responses. They keep out new work, and not what finishes it, since their clients may stall.
    unsent: AtomicUsize,
    refusals: AtomicU64,
}

/// The bytes of one request, which return to the pool when this is dropped.
#[derive(Debug)]
pub struct Reservation {
    pool: Arc<Pool>,
    bytes: usize,
    is_urgent: bool,
}

/// An answer that counts against the budget until its connection has written and dropped it.
#[derive(Debug)]
pub struct Reserved(pub Vec<u8>, pub Vec<Reservation>);

impl AsRef<[u8]> for Reserved {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// A response that counts against the budget until its connection has written and dropped it.
#[derive(Debug)]
pub struct Unsent<B: AsRef<[u8]>>(B, Arc<Pool>);

impl<B: AsRef<[u8]>> AsRef<[u8]> for Unsent<B> {
    fn as_ref(&self) -> &[u8] {
        self.0.as_ref()
    }
}

impl<B: AsRef<[u8]>> Drop for Unsent<B> {
    fn drop(&mut self) {
        self.1
            .unsent
            .fetch_sub(self.0.as_ref().len(), Ordering::Relaxed);
    }
}

/// A pool has no room for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exhausted;

impl std::fmt::Display for Exhausted {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("The node has no memory left for requests. Try again later, send fewer large requests at once, or raise zeebe.memory.budget")
    }
}

impl Pool {
    /// An empty reservation. An urgent one may use the whole pool.
    pub fn reservation(self: &Arc<Pool>, is_urgent: bool) -> Reservation {
        Reservation {
            pool: Arc::clone(self),
            bytes: 0,
            is_urgent,
        }
    }

    /// Room for an answer with jobs. A small one needs none, so that it is never refused.
    pub fn for_answer(self: &Arc<Pool>, bytes: usize) -> Result<Option<Reservation>, Exhausted> {
        if bytes < LARGE_BYTES {
            return Ok(None);
        }
        let mut reservation = self.reservation(true);
        reservation.grow(bytes).map(|()| Some(reservation))
    }

    /// Room for what waits for a client. That gets half of the pool at most, so that clients which
    /// do not read cannot keep others' requests out.
    pub fn for_buffer(self: &Arc<Pool>, bytes: usize) -> Result<Reservation, Exhausted> {
        if self.used() + bytes * COPIES > self.limit / 2 {
            self.refusals.fetch_add(1, Ordering::Relaxed);
            return Err(Exhausted);
        }
        let mut reservation = self.reservation(false);
        reservation.grow(bytes).map(|()| reservation)
    }

    /// Counts a response, whether there is room or not: its command may have been executed.
    pub fn count_unsent<B: AsRef<[u8]>>(self: &Arc<Pool>, response: B) -> Unsent<B> {
        self.unsent
            .fetch_add(response.as_ref().len(), Ordering::Relaxed);
        Unsent(response, Arc::clone(self))
    }

    /// Checks that there is room for the response to a read. These get half of the pool, but one
    /// alone may be larger.
    pub fn admit_read(&self, bytes: usize) -> Result<(), Exhausted> {
        self.admit_read_beside(self.unsent.load(Ordering::Relaxed), bytes)
    }

    /// Begins to count the rows that a read collects for its response.
    pub fn begin_read(self: &Arc<Pool>) -> Collected {
        Collected(AtomicUsize::new(0), Arc::clone(self))
    }

    fn admit_read_beside(&self, others: usize, bytes: usize) -> Result<(), Exhausted> {
        if others > self.limit / 16 && others + bytes > self.limit / 2 {
            self.refusals.fetch_add(1, Ordering::Relaxed);
            return Err(Exhausted);
        }
        Ok(())
    }

    /// Reserved bytes.
    pub fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed) + self.unsent.load(Ordering::Relaxed)
    }

    /// How many requests found no room.
    pub fn refusals(&self) -> u64 {
        self.refusals.load(Ordering::Relaxed)
    }
}

/// The bytes that a read has collected, which count as an unsent response until this is dropped.
#[derive(Debug)]
pub struct Collected(AtomicUsize, Arc<Pool>);

impl Collected {
    /// Adds rows. A read that has become large is refused as its response would be, unless it is
    /// ahead of all others: reads must not keep refusing each other.
    pub fn grow(&self, bytes: usize) -> Result<(), Exhausted> {
        let Collected(own, pool) = self;
        let before = own.fetch_add(bytes, Ordering::Relaxed);
        let others = pool.unsent.fetch_add(bytes, Ordering::Relaxed) - before;
        match before + bytes < LARGE_BYTES || before > others {
            true => Ok(()),
            false => pool.admit_read_beside(others, before + bytes),
        }
    }
}

impl Drop for Collected {
    fn drop(&mut self) {
        self.1
            .unsent
            .fetch_sub(*self.0.get_mut(), Ordering::Relaxed);
    }
}

impl Reservation {
    /// Its pool.
    pub const fn pool(&self) -> &Arc<Pool> {
        &self.pool
    }

    /// Adds room for more bytes of the request.
    pub fn grow(&mut self, bytes: usize) -> Result<(), Exhausted> {
        let (pool, before) = (&*self.pool, self.bytes);
        self.bytes += bytes * COPIES;
        let others = pool.used.fetch_add(bytes * COPIES, Ordering::Relaxed) - before;
        let is_large = self.bytes >= LARGE_BYTES;
        let limit = match (self.is_urgent, is_large) {
            (true, false) => pool.limit,
            (true, true) | (false, false) => pool.limit / 8 * 7,
            (false, true) => pool.limit / 4 * 3,
        };
        // Some requests always pass, since only progress frees memory.
        let is_over_budget = || {
            is_large
                && before < LARGE_BYTES
                && others > pool.limit / 16
                && process::resident_bytes().is_some_and(|bytes| bytes > pool.resident_max)
        };
        let unsent = if self.is_urgent {
            0
        } else {
            pool.unsent.load(Ordering::Relaxed)
        };
        if others + unsent + self.bytes > limit || is_over_budget() {
            pool.refusals.fetch_add(1, Ordering::Relaxed);
            return Err(Exhausted);
        }
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.pool.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsent_responses_keep_out_new_work_only() {
        let pool = Budget(BUDGET_BYTES_MIN).client_pool();
        let unsent = pool.count_unsent(vec![0; 40 << 20]);
        let admits =
            || [false, true].map(|is_urgent| pool.reservation(is_urgent).grow(100).is_ok());
        assert_eq!(admits(), [false, true]);
        drop(unsent);
        assert_eq!(admits(), [true, true]);
    }

    #[test]
    fn large_read_is_refused_while_another_one_collects_its_rows() {
        let pool = Budget(BUDGET_BYTES_MIN).client_pool();
        let (first, second) = (pool.begin_read(), pool.begin_read());
        assert!(first.grow(30 << 20).is_ok() && second.grow(100).is_ok());
        assert!(second.grow(4 << 20).is_err() && first.grow(1 << 20).is_ok());
        drop((first, second));
        assert_eq!(pool.used(), 0);
    }

    #[test]
    fn large_requests_leave_room_for_small_and_urgent_ones() {
        let pool = Budget(1 << 30).client_pool();
        let reserve = |bytes, is_urgent| {
            let mut reservation = pool.reservation(is_urgent);
            reservation.grow(bytes).ok().map(|()| reservation)
        };
        let held = Vec::from_iter(std::iter::from_fn(|| reserve(1 << 20, false)));
        assert_eq!((held.len(), pool.refusals()), (32, 1));
        assert!(reserve(100, false).is_some() && reserve(1 << 20, true).is_some());
        drop(held);
        assert_eq!(pool.used(), 0);
    }
}
