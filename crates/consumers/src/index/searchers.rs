//! The threads that answer questions.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use skep_gateway::QueryError;
use skep_histogram::{Bounds, Histogram};
use skep_index::{Index, IndexError};
use skep_query::{Answer, Question};
use tokio::sync::oneshot;

/// Questions that wait for a thread. Further ones are refused at once, so that clients slow down.
const WAITING_MAX: usize = 256;
/// How long an index may work on a question.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Most threads: the remaining processors are for the partitions.
const THREADS_MAX: usize = 4;
/// Lower than that of the partitions, but higher than that of uploads and merges.
const NICENESS: i32 = 5;

/// From a quick look at one instance to a search through everything.
const TIMES: Bounds = Bounds::of_micros(&[
    100, 250, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 1_000_000, 10_000_000,
]);

type Work = Box<dyn FnOnce() + Send>;

/// What is known about the questions since the start.
pub struct Searches {
    /// How long the index worked on each.
    pub times: Histogram,
    /// Those that it did not answer.
    pub failed: AtomicU64,
}

/// Threads that answer questions.
pub struct Searchers {
    work: SyncSender<Work>,
    /// What is known about the questions.
    pub seen: Arc<Searches>,
}

impl Searchers {
    /// Starts the threads. They end when this is dropped.
    pub fn spawn() -> std::io::Result<Searchers> {
        let (work, waiting) = sync_channel(WAITING_MAX);
        let waiting = Arc::new(Mutex::new(waiting));
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        for number in 0..(processors / 2).clamp(2, THREADS_MAX) {
            let waiting = Arc::clone(&waiting);
            let thread = std::thread::Builder::new().name(format!("search-{number}"));
            thread.spawn(move || {
                skep_governor::lower_thread_priority(NICENESS);
                while let Some(work) = next(&waiting) {
                    // The client is told, and the hook for panics has logged it.
                    let _ = catch_unwind(AssertUnwindSafe(work));
                }
            })?;
        }
        let seen = Searches {
            times: Histogram::new(TIMES),
            failed: AtomicU64::new(0),
        };
        Ok(Searchers {
            work,
            seen: Arc::new(seen),
        })
    }

    /// Has an index answer a question, unless its client goes away before.
    pub async fn answer(&self, index: Index, question: Question) -> Result<Answer, QueryError> {
        let (tell, told) = oneshot::channel();
        let seen = Arc::clone(&self.seen);
        let work = move || {
            if !tell.is_closed() {
                let begun = Instant::now();
                let answer = index.answer(&question, begun + ANSWER_TIMEOUT);
                seen.times.observe(begun.elapsed());
                seen.failed
                    .fetch_add(u64::from(answer.is_err()), Ordering::Relaxed);
                // The client may have gone.
                let _ = tell.send(answer);
            }
        };
        if self.work.try_send(Box::new(work)).is_err() {
            let reason = format!("more than {WAITING_MAX} searches wait; try again later");
            return Err(QueryError::Unavailable(reason));
        }
        match told.await {
            Ok(answer) => answer.map_err(refused),
            Err(_) => {
                let reason = "the search has ended in a fault, which the log of the broker shows";
                Err(QueryError::Unavailable(reason.to_owned()))
            }
        }
    }
}

fn next(waiting: &Mutex<Receiver<Work>>) -> Option<Work> {
    let waiting = waiting.lock().unwrap_or_else(PoisonError::into_inner);
    waiting.recv().ok()
}

fn refused(error: IndexError) -> QueryError {
    match error {
        IndexError::Refused(_) => QueryError::Refused(error.to_string()),
        error => QueryError::Unavailable(error.to_string()),
    }
}
