//! The background work of a thread.

use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

use crate::awaited::{Awaited, Need};
use crate::felt::own_thread;
use crate::limits::SLICE;
use crate::turns::{Kind, TURNS};

thread_local! {
    static SLICE_OF_THREAD: Cell<Option<Slice>> = const { Cell::new(None) };
    /// Those who may wait for the thread's work.
    static AWAITED: RefCell<Option<Arc<Awaited>>> = const { RefCell::new(None) };
}

#[derive(Clone, Copy)]
struct Slice {
    kind: Kind,
    /// Decides the line in which it is paid for.
    need: Need,
    begun: Instant,
    /// Processor time of the thread when it began.
    used: Duration,
}

impl Slice {
    fn begin(kind: Kind, need: Need) -> Slice {
        Slice {
            kind,
            need,
            begun: Instant::now(),
            used: processor_time(),
        }
    }

    fn pay(self) {
        self.pay_with(Duration::ZERO);
    }

    /// Pays for the time of this thread, and for that of others.
    fn pay_with(self, others: Duration) {
        let used = processor_time().saturating_sub(self.used);
        TURNS.pay(self.kind, self.need, used + others);
    }
}

fn processor_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}

/// This thread works in the background until this is dropped.
#[must_use]
pub struct Work {
    /// Its number for the system, where that is known.
    thread: Option<String>,
    /// Work of another kind around this one goes on afterwards.
    around: Option<Kind>,
    awaited: Option<Arc<Awaited>>,
    of_this_thread: PhantomData<*const ()>,
}

/// Begins background work on this thread, when it is its turn.
pub fn work(kind: Kind) -> Work {
    begin(kind, None)
}

/// The same for work that others may have to wait for.
pub fn work_for(kind: Kind, awaited: &Arc<Awaited>) -> Work {
    begin(kind, Some(Arc::clone(awaited)))
}

/// The same for work that must not fall behind commands, although nobody waits for it yet.
pub fn work_due(kind: Kind) -> Work {
    begin(kind, Some(Arc::new(Awaited::for_a_while())))
}

/// Whether this thread works in the background.
pub fn is_at_work() -> bool {
    SLICE_OF_THREAD.get().is_some()
}

/// Waits for a turn on behalf of other threads, which may then work for so much processor time.
pub fn take_turn(kind: Kind, cost: Duration) {
    let _work = work(kind);
    if let Some(slice) = SLICE_OF_THREAD.take() {
        slice.pay_with(cost);
    }
}

fn begin(kind: Kind, awaited: Option<Arc<Awaited>>) -> Work {
    let around = SLICE_OF_THREAD.take().map(|slice| slice.kind);
    let thread = match around {
        Some(_) => None,
        None => own_thread(),
    };
    if around.is_none() {
        TURNS.enter(thread.as_ref());
    }
    let awaited = AWAITED.replace(awaited);
    SLICE_OF_THREAD.set(Some(Slice::begin(kind, TURNS.wait(&need))));
    Work {
        thread,
        around,
        awaited,
        of_this_thread: PhantomData,
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        if let Some(slice) = SLICE_OF_THREAD.take() {
            slice.pay();
        }
        AWAITED.set(self.awaited.take());
        if let Some(kind) = self.around {
            SLICE_OF_THREAD.set(Some(Slice::begin(kind, need())));
            return;
        }
        TURNS.leave(self.thread.as_ref());
    }
}

fn need() -> Need {
    AWAITED.with_borrow(|awaited| {
        let awaited = awaited.as_ref();
        awaited.map_or(Need::None, |awaited| awaited.need(Instant::now()))
    })
}

/// A place where background work may pause. Costs some nanoseconds, and does nothing on threads
/// that do not work in the background. No lock may be held here that a command needs.
pub fn give_way() {
    #[cfg(feature = "testkit")]
    crate::testkit::PLACES.with(|places| places.set(places.get() + 1));
    let Some(slice) = SLICE_OF_THREAD.get() else {
        return;
    };
    #[cfg(feature = "testkit")]
    crate::testkit::count_pause_point(slice.kind);
    if slice.begun.elapsed() < SLICE {
        return;
    }
    slice.pay();
    SLICE_OF_THREAD.set(Some(Slice::begin(slice.kind, TURNS.wait(&need))));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind() -> Option<Kind> {
        SLICE_OF_THREAD.get().map(|slice| slice.kind)
    }

    #[test]
    fn work_within_work_gives_the_outer_one_back() {
        assert_eq!(kind(), None);
        let outer = work(Kind::Backup);
        {
            let _inner = work_for(Kind::Compaction, &Arc::default());
            assert_eq!(kind(), Some(Kind::Compaction));
            assert!(AWAITED.with_borrow(Option::is_some));
        }
        assert_eq!(kind(), Some(Kind::Backup));
        assert!(AWAITED.with_borrow(Option::is_none));
        drop(outer);
        assert_eq!(kind(), None);
        give_way();
        assert_eq!(kind(), None);
    }
}
