//! Changes of the history, each by one conditional write.

use std::fmt::Display;
use std::sync::Arc;

use skep_backup::history::{Head, History, Recorded, Timeline};
use skep_backup::{RetryPolicy, StoreOwner};
use skep_blob::{BlobRef, probe};
use skep_system::clock::{Clock, process_nonce};
use tokio::time::{Instant, sleep, timeout};

use crate::standby::sites::limits::{AMEND_ATTEMPTS, POLL, PROBE_ATTEMPTS, STORE_TIMEOUT};

/// 32 random hexadecimal digits.
pub(super) fn random_id() -> String {
    format!("{:016x}{:016x}", process_nonce(), process_nonce())
}

/// Limits the time of a call to the store, and describes its failure for the operator.
pub(super) async fn bounded<T, E: Display>(
    call: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    match timeout(STORE_TIMEOUT, Box::pin(call)).await {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err("the backup store does not respond".to_owned()),
    }
}

/// The timeline of a log, if it is the current one and may accept commands.
pub(super) fn active<'a>(history: &'a History, log: &str) -> Option<&'a Timeline> {
    let current = history.current().filter(|current| current.log == log);
    current.filter(|_| history.successor_of(log).is_none())
}

/// The result of an attempt to begin a timeline.
#[derive(Debug)]
pub(super) enum Commit {
    Won,
    /// Another change came first, so the timeline will never begin.
    Lost,
    /// The write may have reached the store, or may still reach it.
    Unknown(String),
}

/// The history in a store.
#[derive(Debug)]
pub(super) struct Revisions {
    pub(super) store: BlobRef,
    pub(super) clock: Arc<dyn Clock>,
}

impl Revisions {
    pub(super) async fn head(&self) -> Result<Head, String> {
        bounded(Head::read(&*self.store, &RetryPolicy::never())).await
    }

    pub(super) async fn read(&self) -> Result<Recorded, String> {
        let now_ms = self.clock.now_ms();
        bounded(Recorded::read(&*self.store, now_ms, &RetryPolicy::never())).await
    }

    /// Whether concurrent changes have one winner. Fails if the store cannot be written.
    pub(super) async fn is_atomic(&self) -> Result<bool, String> {
        // The client repeats no conditional write whose answer was lost.
        let retry = RetryPolicy {
            attempts_max: PROBE_ATTEMPTS,
            ..RetryPolicy::default()
        };
        let probing = retry.run(|| async { probe(&*self.store, &random_id()).await });
        match bounded(probing).await {
            Ok(capabilities) => Ok(capabilities.conditional_put),
            Err(error) => Err(format!("the backup store cannot be written: {error}")),
        }
    }

    /// Changes the last timeline of a log. Nothing is written if it stays the same.
    pub(super) async fn amend(
        &self,
        log: &str,
        change: impl Fn(&Head, &mut Timeline),
    ) -> Result<Recorded, String> {
        for _ in 0..AMEND_ATTEMPTS {
            let mut recorded = self.read().await?;
            let before = recorded.head();
            let timeline = recorded.history.last_of_mut(log);
            change(
                &before,
                timeline.ok_or("the backup store has no timeline of this cluster")?,
            );
            if recorded.history == before.history
                || bounded(recorded.amend(&*self.store, &RetryPolicy::never())).await?
            {
                return Ok(recorded);
            }
        }
        Err("other brokers keep changing the history of the backup store".to_owned())
    }

    /// Begins a timeline on the newest revision, as long as `admit` accepts it. No write starts
    /// after the deadline.
    pub(super) async fn commit(
        &self,
        recorded: Recorded,
        (timeline, owner): (&Timeline, &StoreOwner),
        deadline: Instant,
        admit: impl Fn(&mut History) -> bool,
    ) -> Commit {
        let (store, retry) = (&*self.store, RetryPolicy::never());
        let mut read = Ok(recorded);
        let mut failure = "the time limit has passed".to_owned();
        loop {
            if let Ok(recorded) = &mut read {
                if recorded.history.first_of(&timeline.log).is_some() {
                    // The response was lost. The new owner completes the records if this fails.
                    let _ = bounded(recorded.complete_origin(store, &retry)).await;
                    return Commit::Won;
                }
                if !admit(&mut recorded.history) {
                    return Commit::Lost;
                }
            }
            if Instant::now() >= deadline {
                return Commit::Unknown(failure);
            }
            let begun = match read {
                Ok(on) => bounded(on.begin(store, timeline.clone(), owner.clone(), &retry)).await,
                Err(error) => Err(error),
            };
            match begun {
                Ok(Some(_)) => return Commit::Won,
                Ok(None) => {}
                Err(error) => failure = error,
            }
            sleep(POLL / 4).await;
            read = self.read().await;
        }
    }
}
