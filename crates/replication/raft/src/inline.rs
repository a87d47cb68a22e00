//! Tasks that run on the thread that wakes them.
//!
//! A proposal passes several of openraft's tasks on its way to the log, and again after the sync.
//! Each step takes less time than waking a thread for it. So a task that is woken within
//! [`run_woken`] is polled by that thread. Otherwise its *host*, an ordinary tokio task, polls it.
//!
//! **Invariants**
//! - Every wake-up is followed by a poll, and one thread at a time polls a task.
//! - No thread waits for a task that another one is polling.
//! - A panic ends the task and its host, not the thread.
//! - A task is dropped with its host.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use antidote::{Mutex, MutexGuard};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::BoxFuture;
use futures::task::AtomicWaker;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// Polls after which a thread returns to its own work. A commit needs fewer than ten.
const POLLS_MAX: usize = 32;

const WOKEN: u8 = 1;
const RUNNING: u8 = 2;

thread_local! {
    static IS_INLINE: Cell<bool> = const { Cell::new(false) };
    static QUEUE: RefCell<VecDeque<Arc<Task>>> = const { RefCell::new(VecDeque::new()) };
}

struct Task {
    state: AtomicU8,
    future: Mutex<Option<BoxFuture<'static, ()>>>,
    host: AtomicWaker,
    runtime: Handle,
}

impl Task {
    fn future(&self) -> MutexGuard<'_, Option<BoxFuture<'static, ()>>> {
        self.future.lock()
    }

    fn schedule(self: &Arc<Task>) {
        match IS_INLINE.get() {
            true => QUEUE.with_borrow_mut(|queue| queue.push_back(Arc::clone(self))),
            false => self.host.wake(),
        }
    }

    fn poll_if_woken(self: &Arc<Task>) {
        let state = &self.state;
        let claimed = state.compare_exchange(WOKEN, RUNNING, Ordering::AcqRel, Ordering::Acquire);
        if claimed.is_err() {
            return;
        }
        let waker = Waker::from(Arc::clone(self));
        let context = &mut Context::from_waker(&waker);
        drop((self.future()).take_if(|future| future.poll_unpin(context).is_ready()));
        if state.fetch_and(!RUNNING, Ordering::AcqRel) & WOKEN != 0 {
            self.schedule();
        }
    }
}

impl Wake for Task {
    fn wake(self: Arc<Task>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Task>) {
        // A task that waits for a busy runtime is scheduled again, so that this thread can take it.
        if self.state.fetch_or(WOKEN, Ordering::AcqRel) & RUNNING == 0 {
            self.schedule();
        }
    }
}

struct Host(Arc<Task>);

impl Drop for Host {
    fn drop(&mut self) {
        // Dropped without the lock: it may join a thread that is about to poll the task.
        let future = self.0.future().take();
        drop(future);
    }
}

/// Starts a task with a host on the current runtime.
pub(crate) fn spawn<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    let (finish, mut finished) = oneshot::channel();
    let future = AssertUnwindSafe(future).catch_unwind();
    let future = future.map(|result| drop(finish.send(result)));
    let host = Host(Arc::new(Task {
        state: AtomicU8::new(WOKEN),
        future: Mutex::new(Some(future.boxed())),
        host: AtomicWaker::new(),
        runtime: Handle::current(),
    }));
    tokio::spawn(poll_fn(move |context| {
        let Host(task) = &host;
        task.host.register(context.waker());
        task.poll_if_woken();
        finished.poll_unpin(context).map(|result| {
            let result = result.expect("only its host drops an unfinished task");
            result.unwrap_or_else(|panic| resume_unwind(panic))
        })
    }))
}

/// Calls `wake`, and then polls the tasks that it has woken, and those that they wake. The caller
/// must hold no lock that they need.
pub(crate) fn run_woken<T>(wake: impl FnOnce() -> T) -> T {
    if IS_INLINE.replace(true) {
        return wake();
    }
    let _end = EndOfInline;
    let result = wake();
    let queued = std::iter::from_fn(|| IS_INLINE.get().then(next_queued)?);
    for task in queued.take(POLLS_MAX) {
        let _context = task.runtime.enter();
        task.poll_if_woken();
    }
    result
}

/// Continues the current task on the runtime, before work that may take long.
pub(crate) async fn leave() {
    poll_fn(|context| {
        if !IS_INLINE.replace(false) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

fn next_queued() -> Option<Arc<Task>> {
    QUEUE.with_borrow_mut(VecDeque::pop_front)
}

/// Passes the remaining tasks to their hosts, also after a panic.
struct EndOfInline;

impl Drop for EndOfInline {
    fn drop(&mut self) {
        IS_INLINE.set(false);
        while let Some(task) = next_queued() {
            task.host.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::thread::{self, ThreadId};

    use tokio::sync::mpsc;

    use super::*;

    /// Starts a task, and wakes it on a thread of its own once it waits.
    async fn woken_elsewhere<T: Send + 'static>(
        rest: impl Future<Output = T> + Send + 'static,
    ) -> (JoinHandle<T>, ThreadId) {
        let (start, started) = oneshot::channel();
        let (wake, woken) = oneshot::channel();
        let task = spawn(async {
            start.send(()).unwrap();
            woken.await.unwrap();
            rest.await
        });
        started.await.unwrap();
        let other = thread::spawn(|| {
            run_woken(|| wake.send(())).unwrap();
            thread::current().id()
        });
        (task, other.join().unwrap())
    }

    #[tokio::test]
    async fn task_runs_on_the_waking_thread_until_it_leaves() {
        let (task, other) = woken_elsewhere(async {
            let first = (thread::current().id(), Handle::try_current().is_ok());
            leave().await;
            (first, thread::current().id())
        })
        .await;
        assert_eq!(task.await.unwrap(), ((other, true), thread::current().id()));
    }

    #[tokio::test]
    async fn panic_reaches_the_host_and_spares_the_thread() {
        let (task, _) = woken_elsewhere::<()>(async { panic!("on purpose") }).await;
        assert!(task.await.unwrap_err().is_panic());
    }

    #[tokio::test]
    async fn busy_task_releases_the_thread() {
        let (home, mut polls) = (thread::current().id(), 0);
        let busy = poll_fn(move |context| {
            if thread::current().id() == home {
                return Poll::Ready(polls);
            }
            polls += 1;
            context.waker().wake_by_ref();
            Poll::Pending
        });
        assert_eq!(woken_elsewhere(busy).await.0.await.unwrap(), POLLS_MAX);
    }

    #[tokio::test]
    async fn task_is_dropped_with_its_host() {
        let (sender, receiver) = oneshot::channel::<()>();
        let (task, _) = woken_elsewhere(receiver).await;
        task.abort();
        assert!(task.await.unwrap_err().is_cancelled());
        assert!(sender.is_canceled());
    }

    #[tokio::test]
    async fn dropped_task_may_wait_for_a_thread_that_wakes_it() {
        /// Like the last handle of the log, which joins the writer.
        struct Joins(Waker);
        impl Drop for Joins {
            fn drop(&mut self) {
                let (waker, (finish, finished)) = (self.0.clone(), std::sync::mpsc::channel());
                thread::spawn(move || {
                    run_woken(|| waker.wake());
                    finish.send(())
                });
                let limit = std::time::Duration::from_secs(60);
                assert_eq!(finished.recv_timeout(limit), Ok(()));
            }
        }
        let (task, _) = woken_elsewhere(async {
            let _joins = poll_fn(|context| Poll::Ready(Joins(context.waker().clone()))).await;
            std::future::pending::<()>().await;
        })
        .await;
        task.abort();
        assert!(task.await.unwrap_err().is_cancelled());
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_wake_up_is_lost_between_threads() {
        let (sender, mut receiver) = mpsc::unbounded_channel::<std::sync::mpsc::Sender<()>>();
        for is_inline in [true, true, false] {
            let sender = sender.clone();
            thread::spawn(move || {
                let (answer, answered) = std::sync::mpsc::channel();
                for _ in 0..2_000 {
                    let ask = || sender.send(answer.clone()).unwrap();
                    if is_inline {
                        run_woken(ask)
                    } else {
                        ask()
                    }
                    answered.recv().unwrap();
                }
            });
        }
        drop(sender);
        let task = spawn(async move {
            let mut count = 0;
            while let Some(answer) = receiver.recv().await {
                answer.send(()).unwrap();
                count += 1;
            }
            count
        });
        assert_eq!(task.await.unwrap(), 6_000);
    }
}
