//! CPU-intensive backup work runs on its own threads, with low priority and as the governor allows,
//! so that client commands do not wait for a backup.
//!
//! Each piece of work has its own thread instead of one of tokio's blocking pool, because a thread
//! may lower its priority but not raise it again. A piece is a chunk of a megabyte or a whole
//! content, so the cost of a thread does not matter; the caller limits how many run at once.
//! Meanwhile, a thread of the pool waits for the result, so that tokio knows that work is under
//! way: otherwise the paused clock of tests and of the simulator would jump to the next deadline.

use std::future::poll_fn;
use std::io;
use std::task::Poll;
use std::thread;

use skep_blob::due;
use skep_governor::{BACKGROUND_NICENESS, Kind, Work, has_commands, is_governed, work, work_due};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, spawn_blocking};

/// Why a piece of work has no result.
#[derive(Debug, thiserror::Error)]
pub enum BackgroundError {
    /// The thread could not be started.
    #[error("no thread could be started: {0}")]
    Spawn(#[from] io::Error),
    /// The work panicked; the log has the reason.
    #[error("it panicked")]
    Panicked,
    /// The process is shutting down.
    #[error("it was not started, because the process is stopping")]
    Stopping,
}

/// A piece of work that is running.
pub(crate) struct Background<T>(JoinHandle<Result<T, BackgroundError>>);

impl<T: Send + 'static> Background<T> {
    /// Starts the work. It continues even if nobody waits for it.
    pub(crate) fn begin(run: impl FnOnce() -> T + Send + 'static) -> Self {
        Self::begin_as(Kind::Backup, run)
    }

    fn begin_as(kind: Kind, run: impl FnOnce() -> T + Send + 'static) -> Self {
        Self(spawn_blocking(move || {
            let thread = thread::Builder::new().name("backup".to_owned());
            let thread = thread.spawn(move || {
                lower_priority();
                let _work = work(kind);
                run()
            })?;
            thread.join().map_err(|_| BackgroundError::Panicked)
        }))
    }

    /// Waits for the result.
    pub(crate) async fn wait(self) -> Result<T, BackgroundError> {
        self.0.await.unwrap_or(Err(BackgroundError::Stopping))
    }
}

/// Runs a piece of background work of some kind, and waits for its result.
pub async fn run_as<T: Send + 'static>(
    kind: Kind,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, BackgroundError> {
    Background::begin_as(kind, work).wait().await
}

/// Runs a short piece of work for a backup, and waits for its result.
pub(crate) async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, BackgroundError> {
    if crate::testkit::runs_inline() {
        return Ok(work());
    }
    run_as(Kind::Backup, work).await
}

/// Runs a task that deals with a whole backup or store, and not on the threads that serve commands:
/// its manifests and listings grow with the data.
pub async fn apart<T: Send + 'static>(
    task: impl Future<Output = T> + Send + 'static,
) -> Result<T, BackgroundError> {
    match is_governed() {
        true => on_own_thread(work, task).await,
        false => Ok(task.await),
    }
}

/// The same for a task that somebody waits for, so that it must not wait behind a backup's chunks.
pub async fn apart_and_due<T: Send + 'static>(
    task: impl Future<Output = T> + Send + 'static,
) -> Result<T, BackgroundError> {
    match is_governed() {
        true => on_own_thread(work_due, due(task)).await,
        false => Ok(task.await),
    }
}

/// Runs a call of a store that moves a chunk. While there are commands, it has a thread of its own: a
/// store encrypts, signs and checksums for milliseconds, and pauses meanwhile.
pub(crate) async fn transfer<T: Send + 'static>(
    call: impl Future<Output = T> + Send + 'static,
) -> Result<T, BackgroundError> {
    match has_commands() {
        true => on_own_thread(work, call).await,
        false => Ok(call.await),
    }
}

/// Polls a task on a new thread, each time as background work that `begin` begins. If this future is
/// dropped, so is the task.
///
/// The thread keeps its priority, since threads that the task starts for tokio would inherit a lower
/// one. It is none of tokio's, since the task may wait for one of those.
async fn on_own_thread<T: Send + 'static>(
    begin: fn(Kind) -> Work,
    task: impl Future<Output = T> + Send + 'static,
) -> Result<T, BackgroundError> {
    let (mut answer, answered) = oneshot::channel();
    let (runtime, mut task) = (Handle::current(), Box::pin(task));
    let thread = thread::Builder::new().name("backup-task".to_owned());
    thread.spawn(move || {
        let result = runtime.block_on(poll_fn(|context| {
            let _work = begin(Kind::Backup);
            match answer.poll_closed(context) {
                Poll::Ready(()) => Poll::Ready(None),
                Poll::Pending => task.as_mut().poll(context).map(Some),
            }
        }));
        // What it holds is free before the caller goes on.
        drop(task);
        if let Some(result) = result {
            // The caller may have gone meanwhile.
            let _ = answer.send(result);
        }
    })?;
    answered.await.map_err(|_| BackgroundError::Panicked)
}

fn lower_priority() {
    skep_governor::lower_thread_priority(BACKGROUND_NICENESS);
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    fn niceness() -> i32 {
        rustix::process::nice(0).unwrap()
    }

    #[tokio::test]
    async fn work_has_low_priority_and_its_caller_keeps_its_own() {
        let before = niceness();
        let lowered = match cfg!(target_os = "linux") {
            true => (before + BACKGROUND_NICENESS).min(19),
            false => before,
        };
        assert_eq!(run(niceness).await.unwrap(), lowered);
        assert_eq!(niceness(), before);
    }

    #[tokio::test]
    async fn a_panic_is_an_error() {
        let died = run(|| panic!("on purpose")).await;
        assert!(matches!(died, Err(BackgroundError::Panicked)));
    }

    #[tokio::test(start_paused = true)]
    async fn paused_clock_does_not_advance_during_background_work() {
        let work = run(|| blake3::hash(&vec![0; 1 << 20]));
        let limit = std::time::Duration::from_secs(1);
        assert!(tokio::time::timeout(limit, work).await.is_ok());
    }
}
