//! Long polls that cannot wait at the brokers: which requests wait for jobs of which type, and which
//! of them may try again when.
//!
//! A *pass* asks all partitions once for jobs of a type. A request makes its first pass when it
//! arrives; if that finds no jobs, the request is *parked*. A parked request makes another pass (a
//! *repeat*) when there is news of its type: a broker announced jobs, or another request got as
//! many jobs as it wanted, so there may be more. If there is no news for the probe timeout, one
//! request of the type tries anyway.
//!
//! **Invariants**
//! - Between two pieces of news of a type, at most `min_empty_responses` repeats are running or
//!   have found nothing (not counting probes). So each piece of news costs the brokers a limited
//!   number of commands, however many requests are parked.
//! - No news is lost: if news arrives during a pass that finds nothing, the pass is repeated,
//!   unless as many repeats as allowed are running already. One lock orders parking and news.
//! - A woken request either makes its pass or passes its turn on to the next one.
//!
//! Requests with a lease or another scope wait in a line of their own, since they get jobs that others
//! don't: one that finds nothing must not take the turn of one that would.
//!
//! This is less eager than Zeebe on purpose. Zeebe lets every parked request try on each piece of
//! news; with many workers, that floods the brokers with commands that find nothing.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skep_protocol::access::JobScope;
use skep_protocol::{Name, Tenant};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, broadcast};
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::brokers::JobsAvailable;
use crate::config::LongPollingConfig;

/// Identifies a line: the requests that can get the same jobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineKey {
    pub job_type: Name,
    pub with_lease: bool,
    pub scope: JobScope,
}

impl LineKey {
    /// The lowest key of a job type.
    fn first(job_type: &str) -> LineKey {
        LineKey {
            job_type: job_type.into(),
            with_lease: false,
            scope: JobScope::default(),
        }
    }
}

impl Ord for LineKey {
    fn cmp(&self, other: &LineKey) -> Ordering {
        let [this, other] =
            [self, other].map(|key| (&key.job_type, key.with_lease, key.scope.id()));
        this.cmp(&other)
    }
}

impl PartialOrd for LineKey {
    fn partial_cmp(&self, other: &LineKey) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The lines that an announcement concerns.
pub fn lines_for<'a, T>(
    lines: &'a mut BTreeMap<LineKey, T>,
    job_type: &'a str,
    tenant: &'a Tenant,
) -> impl Iterator<Item = &'a mut T> {
    lines
        .range_mut(LineKey::first(job_type)..)
        .take_while(move |(key, _)| *key.job_type == *job_type)
        .filter_map(move |(key, line)| key.scope.has_tenant(tenant).then_some(line))
}

/// The waiting requests of all job types.
#[derive(Debug)]
pub struct LongPolling {
    config: LongPollingConfig,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// Types with at least one open request.
    types: BTreeMap<LineKey, Type>,
    /// Where the first pass of the next new type starts among the partitions.
    start: u32,
    last_id: u64,
}

#[derive(Debug)]
struct Type {
    /// Open requests of the type, parked or not.
    requests: usize,
    /// Number of pieces of news so far.
    news: u64,
    /// Passes that started after the latest news and found nothing.
    empty: u32,
    /// Repeats that have been allowed and have not ended.
    repeats: u32,
    /// Where the next pass starts among the partitions.
    start: u32,
    /// When a pass of the type last ended, or news last arrived.
    touched: Instant,
    /// Parked requests, the longest waiting one first.
    parked: BTreeMap<u64, Arc<Notify>>,
}

/// Permission to make one pass. Its holder must end it with [`LongPolling::end`].
#[derive(Debug)]
#[must_use = "a pass that is not ended blocks the passes of others"]
pub struct Pass {
    /// Where to start among the partitions.
    pub start: u32,
    news: u64,
    repeat: bool,
}

/// A parked request; it has to end with [`LongPolling::unpark`].
#[derive(Debug)]
#[must_use = "a parked request that is not taken out swallows the turns of others"]
pub struct Parked {
    /// Notified when the request may make a pass.
    pub wake: Arc<Notify>,
    id: u64,
}

/// Result of a pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Found {
    /// As many jobs as wanted: there may be more.
    AllWanted,
    /// Some jobs, but fewer than wanted.
    Some,
    /// No jobs.
    Nothing,
    /// The pass was not finished.
    Abandoned,
}

/// What a request does after a pass that found no jobs.
#[derive(Debug)]
pub enum Next {
    /// Make another pass, since there was news meanwhile.
    Repeat(Pass),
    /// Wait for news.
    Park(Parked),
}

impl LongPolling {
    pub fn new(config: LongPollingConfig) -> LongPolling {
        LongPolling {
            config,
            inner: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        // Every change leaves the state consistent, so a panic of another lock holder does no
        // damage.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a new request, which makes its first pass. The request has to end with
    /// [`LongPolling::leave`].
    pub fn arrive(&self, line: &LineKey) -> Pass {
        let inner = &mut *self.lock();
        if !inner.types.contains_key(line) {
            inner.start = inner.start.wrapping_add(1);
            let new = Type::new(inner.start);
            inner.types.insert(line.clone(), new);
        }
        let this = inner.types.get_mut(line).expect("it was just put in");
        this.requests += 1;
        this.pass(false)
    }

    /// Removes a request.
    pub fn leave(&self, line: &LineKey) {
        let inner = &mut *self.lock();
        let this = inner.of(line);
        this.requests -= 1;
        if this.requests == 0 {
            assert!(this.parked.is_empty(), "only requests are parked");
            inner.types.remove(line);
        }
    }

    /// Ends the pass of a request that does not wait afterwards.
    pub fn end(&self, line: &LineKey, pass: Pass, found: Found) {
        let min_empty = self.min_empty();
        self.lock().of(line).end(&pass, found, min_empty);
    }

    /// Ends a pass that found no jobs, and parks its request until there is news.
    pub fn wait(&self, line: &LineKey, pass: Pass) -> Next {
        let min_empty = self.min_empty();
        let inner = &mut *self.lock();
        inner.last_id += 1;
        let id = inner.last_id;
        let this = inner.of(line);
        let missed_news = pass.news != this.news;
        this.end(&pass, Found::Nothing, min_empty);
        if missed_news && this.may_repeat(min_empty) {
            this.repeats += 1;
            return Next::Repeat(this.pass(true));
        }
        let wake = Arc::new(Notify::new());
        this.parked.insert(id, wake.clone());
        Next::Park(Parked { wake, id })
    }

    /// Ends a request's wait, for any reason. Returns the pass for which the request was woken, if
    /// it was.
    pub fn unpark(&self, line: &LineKey, parked: Parked) -> Option<Pass> {
        let inner = &mut *self.lock();
        let this = inner.of(line);
        let woken = this.parked.remove(&parked.id).is_none();
        woken.then(|| this.pass(true))
    }

    /// Notes that a broker has announced jobs of a type.
    pub fn announce(&self, job_type: &str, tenant: &Tenant) {
        let min_empty = self.min_empty();
        for this in lines_for(&mut self.lock().types, job_type, tenant) {
            this.news();
            this.wake(1, min_empty);
        }
    }

    /// Notes that announcements were missed, so there may be jobs of any type.
    pub fn announce_all(&self) {
        let min_empty = self.min_empty();
        for this in self.lock().types.values_mut() {
            this.news();
            this.wake(1, min_empty);
        }
    }

    /// Lets one request of each type try if there was no news for the probe timeout.
    pub fn probe(&self) {
        let now = Instant::now();
        for this in self.lock().types.values_mut() {
            if now.duration_since(this.touched) >= self.config.probe_timeout {
                this.touched = now;
                this.wake_first();
            }
        }
    }

    /// Forwards the brokers' announcements to the parked requests, and lets them probe if there are
    /// none. Never ends.
    pub async fn follow(self: Arc<Self>, mut announcements: broadcast::Receiver<JobsAvailable>) {
        // Twice per probe timeout, so that a type is probed after at most one and a half timeouts.
        let period = self.config.probe_timeout / 2;
        let mut probe = interval(period.max(Duration::from_millis(1)));
        probe.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut listening = true;
        loop {
            tokio::select! {
                announcement = announcements.recv(), if listening => match announcement {
                    Ok(JobsAvailable { job_type: Some(one), tenant, .. }) => self.announce(&one, &tenant),
                    Ok(_) | Err(RecvError::Lagged(_)) => self.announce_all(),
                    // The brokers are gone; clients notice when their calls fail.
                    Err(RecvError::Closed) => listening = false,
                },
                _ = probe.tick() => self.probe(),
            }
        }
    }

    /// At least one pass must be allowed, or news would have no effect.
    fn min_empty(&self) -> u32 {
        self.config.min_empty_responses.max(1)
    }
}

impl Inner {
    fn of(&mut self, line: &LineKey) -> &mut Type {
        self.types
            .get_mut(line)
            .expect("a type stays as long as it has requests")
    }
}

impl Type {
    fn new(start: u32) -> Type {
        Type {
            requests: 0,
            news: 0,
            empty: 0,
            repeats: 0,
            start,
            touched: Instant::now(),
            parked: BTreeMap::new(),
        }
    }

    fn pass(&mut self, repeat: bool) -> Pass {
        let start = self.start;
        self.start = self.start.wrapping_add(1);
        Pass {
            start,
            news: self.news,
            repeat,
        }
    }

    fn news(&mut self) {
        self.news += 1;
        self.empty = 0;
        self.touched = Instant::now();
    }

    fn may_repeat(&self, min_empty: u32) -> bool {
        self.empty + self.repeats < min_empty
    }

    fn end(&mut self, pass: &Pass, found: Found, min_empty: u32) {
        self.touched = Instant::now();
        if pass.repeat {
            self.repeats -= 1;
        }
        match found {
            Found::AllWanted => {
                self.news();
                self.wake(min_empty, min_empty);
            }
            Found::Some => self.empty = 0,
            Found::Nothing => {
                if pass.news == self.news {
                    self.empty = self.empty.saturating_add(1);
                }
                // This pass may have met a partition without a leader; the next one may be more
                // successful.
                if pass.repeat {
                    self.wake(1, min_empty);
                }
            }
            Found::Abandoned => {
                if pass.repeat {
                    self.wake(1, min_empty);
                }
            }
        }
    }

    /// Wakes up to `count` requests, as far as repeats are allowed.
    fn wake(&mut self, count: u32, min_empty: u32) {
        for _ in 0..count {
            if !self.may_repeat(min_empty) || !self.wake_first() {
                return;
            }
        }
    }

    /// Wakes the request that has waited longest, if there is one.
    fn wake_first(&mut self) -> bool {
        match self.parked.pop_first() {
            Some((_, wake)) => {
                self.repeats += 1;
                wake.notify_one();
                true
            }
            None => false,
        }
    }
}

#[cfg(test)]
mod tests;
