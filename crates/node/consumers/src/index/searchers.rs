//! The threads that answer questions.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_dispatch::QueryError;
use skep_index::{Index, IndexError};
use skep_query::{Answer, Question};
use skep_system::histogram::{Bounds, Histogram};
use tokio::sync::oneshot;

/// Questions that wait for a thread. Further ones are refused at once, so that clients slow down.
const WAITING_MAX: usize = 256;
/// How long an index may work on a question.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The same in the express lane: a little longer than a search counts its matches.
const EXPRESS_TIMEOUT: Duration = Duration::from_millis(40);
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

/// Threads with a common queue. They end when this is dropped.
struct Lane {
    work: SyncSender<Work>,
}

impl Lane {
    fn spawn(name: &str, threads: usize) -> std::io::Result<Lane> {
        let (work, waiting) = sync_channel(WAITING_MAX);
        let waiting = Arc::new(Mutex::new(waiting));
        for number in 0..threads {
            let waiting = Arc::clone(&waiting);
            let thread = std::thread::Builder::new().name(format!("{name}-{number}"));
            thread.spawn(move || {
                skep_governor::lower_thread_priority(NICENESS);
                while let Some(work) = next(&waiting) {
                    // The client is told, and the hook for panics has logged it.
                    let _ = catch_unwind(AssertUnwindSafe(work));
                }
            })?;
        }
        Ok(Lane { work })
    }

    /// Runs a search, unless its client goes away before.
    async fn run<T: Send + 'static>(
        &self,
        search: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, QueryError> {
        let (tell, told) = oneshot::channel();
        let work = move || {
            if !tell.is_closed() {
                // The client may have gone.
                let _ = tell.send(search());
            }
        };
        if self.work.try_send(Box::new(work)).is_err() {
            let reason = format!("more than {WAITING_MAX} searches wait; try again later");
            return Err(QueryError::Unavailable(reason));
        }
        let reason = "the search has ended in a fault, which the log of the broker shows";
        told.await
            .map_err(|_| QueryError::Unavailable(reason.to_owned()))
    }
}

/// Threads that answer questions.
pub struct Searchers {
    main: Lane,
    threads: usize,
    /// Each question in the main lane holds a clone.
    occupancy: Arc<()>,
    /// While the main lane is busy, a question gets a short try here, so that a light one does not wait
    /// behind heavy ones.
    express: Lane,
    /// What is known about the questions.
    pub seen: Arc<Searches>,
}

impl Searchers {
    /// Starts the threads. They end when this is dropped.
    pub fn spawn() -> std::io::Result<Searchers> {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = (processors / 2).clamp(2, THREADS_MAX);
        Ok(Searchers {
            main: Lane::spawn("search", threads)?,
            threads,
            occupancy: Arc::default(),
            express: Lane::spawn("search-short", 1)?,
            seen: Arc::new(Searches {
                times: Histogram::new(TIMES),
                failed: AtomicU64::new(0),
            }),
        })
    }

    /// Has an index answer a question, unless its client goes away before.
    pub async fn answer(&self, index: Index, question: Question) -> Result<Answer, QueryError> {
        let (question, seen) = (Arc::new(question), Arc::clone(&self.seen));
        let search = move |time_limit| {
            let begun = Instant::now();
            let answer = index.answer(&question, begun + time_limit);
            if answer.is_ok() || time_limit == ANSWER_TIMEOUT {
                seen.times.observe(begun.elapsed());
                seen.failed
                    .fetch_add(u64::from(answer.is_err()), Ordering::Relaxed);
            }
            answer
        };
        if Arc::strong_count(&self.occupancy) > self.threads {
            let search = search.clone();
            if let Ok(answer) = self.express.run(move || search(EXPRESS_TIMEOUT)).await? {
                return Ok(answer);
            }
        }
        let place = Arc::clone(&self.occupancy);
        self.main
            .run(move || (search(ANSWER_TIMEOUT), place).0)
            .await?
            .map_err(refused)
    }
}

fn next(waiting: &Mutex<Receiver<Work>>) -> Option<Work> {
    let waiting = waiting.lock();
    waiting.recv().ok()
}

fn refused(error: IndexError) -> QueryError {
    match error {
        IndexError::Refused(_) => QueryError::Refused(error.to_string()),
        error => QueryError::Unavailable(error.to_string()),
    }
}
