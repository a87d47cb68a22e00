//! The follower's loop: when it takes a step, when it waits, and when it rebases.

use std::time::Duration;

use skep_backup::RestoreError;
use skep_backup::history::{Goal, Next, Planner};
use skep_backup::journal::{Cursor, Stride};
use skep_system::backoff::Backoff;
use tokio::time::{Instant, timeout};

use super::follower::{Caller, Change, Follower, View};
use super::idle::Pulse;
use super::limits::{
    GAP_TIMEOUT, IDLE_AFTER, POLL_INTERVAL, REBASE_PAUSE_MAX, REFRESH_INTERVAL, REPAIR_PAUSE_MAX,
    SLOW_POLL_INTERVAL, STALL_INTERVAL,
};
use super::problems;
use super::status::Phase;

/// Spaces out attempts.
#[derive(Default)]
struct Attempts {
    failures: u32,
    until: Option<Instant>,
}

impl Attempts {
    fn is_due(&self) -> bool {
        self.until <= Some(Instant::now())
    }

    fn defer(&mut self, longest: Duration) {
        let pause = Backoff::new(POLL_INTERVAL, longest).after(self.failures);
        self.failures = self.failures.saturating_add(1);
        self.until = Some(Instant::now() + pause);
    }
}

/// The result of one poll.
enum Polled {
    Changed,
    Unchanged,
    /// Nothing has been archived for a while.
    Idle,
    Problem(String),
}

/// Why the state is replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    /// There is none, or the history has left it behind.
    Diverged,
    Gap,
    Repair,
}

struct Poller<'a> {
    follower: &'a Follower,
    stride: Stride,
    changed_at: Instant,
    gap_since: Option<Instant>,
    rebases: Attempts,
    /// Why the last rebase failed.
    failure: Option<String>,
    repairs: Attempts,
    heartbeats: Attempts,
    pulse: Pulse,
    /// The last progress or search for a stalled partition, and what that has found.
    stall: (Instant, Option<String>),
}

impl Follower {
    /// Checks that the store can be followed, and changes nothing. A store without a backup passes
    /// if there is no state yet: the primary may start later.
    pub async fn open(&self) -> Result<(), RestoreError> {
        let (view, cursor) = (self.view(Duration::ZERO).await?, self.0.data.cursor());
        let mut planner = self.planner(&view, cursor.as_ref())?;
        if let (None, Some(goal)) = (cursor, self.goal(&planner, None)) {
            planner.rebase(&goal, &self.0.recent).await?;
        }
        self.publish();
        Ok(())
    }

    /// Follows and verifies until the state is sealed.
    pub async fn run(&self) {
        let poller = Poller {
            follower: self,
            stride: Stride::Normal,
            changed_at: Instant::now(),
            gap_since: None,
            rebases: Attempts::default(),
            failure: None,
            repairs: Attempts::default(),
            heartbeats: Attempts::default(),
            pulse: Pulse::default(),
            stall: (Instant::now(), None),
        };
        let mut status = self.subscribe();
        tokio::select! {
            biased;
            _ = status.wait_for(|status| status.phase == Phase::Sealed) => {}
            () = Box::pin(poller.run()) => {}
            () = Box::pin(self.verify()) => {}
        }
    }

    fn goal(&self, planner: &Planner<'_>, cursor: Option<&Cursor>) -> Option<Goal> {
        let (history, settings) = (&planner.recorded().history, &self.0.settings);
        let first = history.first_of(&history.current()?.log)?;
        if self.takes_part(first) {
            return first.origin.clone().map(Goal::At);
        }
        let time_ms = match u64::try_from(settings.delay.as_millis()).unwrap_or(u64::MAX) {
            0 => u64::MAX,
            delay_ms => self.0.clock.now_ms().saturating_sub(delay_ms),
        };
        planner.goal(cursor, time_ms)
    }
}

/// Reports an archive that contradicts the state, unless a later timeline has settled which counts.
async fn fork(
    planner: &Planner<'_>,
    cursor: &Cursor,
    goal: &Goal,
) -> Result<Option<String>, RestoreError> {
    let own = planner.recorded().history.of(&cursor.log, cursor.time_ms);
    if !matches!(goal, Goal::Before(timeline, _) if own == Some(timeline)) {
        return Ok(None);
    }
    let forked = planner.forked(cursor).await?;
    Ok(forked.map(|id| problems::forked(id, cursor.time_ms)))
}

impl Poller<'_> {
    async fn run(mut self) {
        let follower = self.follower;
        loop {
            let polled = Box::pin(self.poll()).await;
            let is_idle = matches!(polled, Ok(Polled::Idle));
            let is_unchanged = is_idle || matches!(polled, Ok(Polled::Unchanged));
            let (problem, pause) = match polled {
                Ok(Polled::Changed) => {
                    (self.changed_at, self.gap_since) = (Instant::now(), None);
                    self.stall = (Instant::now(), None);
                    (None, Duration::ZERO)
                }
                Ok(Polled::Unchanged | Polled::Idle) => (None, POLL_INTERVAL),
                Ok(Polled::Problem(problem)) => (Some(problem), POLL_INTERVAL * 2),
                Err(error) => (Some(problems::of_error(&error)), SLOW_POLL_INTERVAL),
            };
            if problem.is_some() || !follower.is_held() {
                follower.set_problem(problem.or_else(|| follower.0.data.index_failure()));
            }
            if is_idle && Box::pin(self.pulse.await_news(follower)).await {
                self.stall.0 = Instant::now();
            } else if is_unchanged {
                tokio::select! {
                    biased;
                    () = follower.0.woken.notified() => {}
                    () = follower.await_next_poll() => {}
                }
            } else {
                let _ = timeout(pause, follower.0.woken.notified()).await;
            }
        }
    }

    async fn poll(&mut self) -> Result<Polled, RestoreError> {
        let (follower, shared) = (self.follower, &self.follower.0);
        // Read first: a hold that ends after a commit must not let an older history move the state.
        let is_held = follower.is_held();
        let view = follower.view(REFRESH_INTERVAL).await?;
        (shared.status).send_modify(|status| status.polled_ms = Some(shared.clock.now_ms()));
        follower.publish();
        let cursor = shared.data.cursor();
        let planner = follower.planner(&view, cursor.as_ref())?;
        if let Some(own) = follower.membership(&view.recorded.history) {
            follower.has_run(own).await?;
        }
        if is_held {
            return Ok(Polled::Unchanged);
        }
        let Some((cursor, goal)) = cursor
            .as_ref()
            .zip(follower.goal(&planner, cursor.as_ref()))
        else {
            let waiting = problems::no_backup(&shared.store.location());
            return self
                .rebase(Reason::Diverged, (cursor.as_ref(), &view), waiting)
                .await;
        };
        let at = (Some(cursor), &view);
        let needs_repair =
            shared.data.mismatch().is_some() || shared.data.index_failure().is_some();
        if needs_repair && self.repairs.is_due() {
            let repaired = self
                .rebase(Reason::Repair, at, problems::UNREPAIRED.to_owned())
                .await;
            self.repairs.defer(REPAIR_PAUSE_MAX);
            return repaired;
        }
        let gap = match planner
            .next((cursor, &goal), self.stride, &shared.recent)
            .await?
        {
            Next::Step(step) => match follower.apply(Change::Step(&step), Caller::Follower).await {
                Err(RestoreError::JournalDamaged { detail, .. }) => {
                    self.stride = Stride::Short;
                    detail
                }
                applied => return applied.map(|is_applied| self.stepped(is_applied)),
            },
            Next::Gap(reason) => reason,
            Next::Diverged => {
                return self
                    .rebase(Reason::Diverged, at, problems::DIVERGED.to_owned())
                    .await;
            }
            next @ (Next::Arrived | Next::End) => {
                return self.rest(&view, (cursor, &goal), &next).await;
            }
        };
        follower.set_phase(Phase::CatchingUp);
        match self.gap_since.get_or_insert_with(Instant::now).elapsed() < GAP_TIMEOUT {
            true => Ok(Polled::Unchanged),
            false => match fork(&planner, cursor, &goal).await? {
                Some(problem) => Ok(Polled::Problem(problem)),
                None => self.rebase(Reason::Gap, at, problems::gap(&gap)).await,
            },
        }
    }

    fn stepped(&self, is_applied: bool) -> Polled {
        if self.follower.status().phase == Phase::Starting {
            self.follower.set_phase(Phase::CatchingUp);
        }
        match is_applied {
            true => Polled::Changed,
            false => Polled::Unchanged,
        }
    }

    /// There is nothing to apply. Finds out up to which time the state is complete.
    async fn rest(
        &mut self,
        view: &View,
        (cursor, goal): (&Cursor, &Goal),
        next: &Next,
    ) -> Result<Polled, RestoreError> {
        let shared = &self.follower.0;
        (self.stride, self.gap_since, self.failure) = (Stride::Normal, None, None);
        self.follower.set_phase(Phase::Following);
        let Goal::Before(timeline, time_ms) = goal else {
            return Ok(Polled::Unchanged);
        };
        let mut complete_ms =
            Some(*time_ms).filter(|time| *time < u64::MAX && matches!(next, Next::Arrived));
        if complete_ms.is_none() && self.heartbeats.is_due() {
            self.heartbeats.defer(SLOW_POLL_INTERVAL);
            complete_ms = self.pulse.read(self.follower, cursor).await?;
        }
        if complete_ms > self.follower.status().complete_ms || timeline.log != cursor.log {
            self.stall = (Instant::now(), None);
        } else if self.stall.0.elapsed() > STALL_INTERVAL {
            let planner = self.follower.planner(view, Some(cursor))?;
            let stalled = planner.stalled(cursor).await?;
            let forked = fork(&planner, cursor, goal).await?;
            self.stall = (
                Instant::now(),
                forked.or(stalled.as_ref().map(problems::stalled)),
            );
        }
        shared.status.send_modify(|status| {
            if status.cursor.as_ref() == Some(cursor) {
                status.confirm(complete_ms, shared.clock.now_ms());
            }
        });
        let unrelated = problems::unrelated(&view.recorded.history, timeline);
        let lacks_archive =
            cursor.cut == 0 && matches!(next, Next::End) && self.changed_at.elapsed() > GAP_TIMEOUT;
        let age = Duration::from_millis(shared.clock.now_ms().saturating_sub(timeline.began_ms));
        let is_overdue = timeline.fences()
            && timeline.log != cursor.log
            && matches!(next, Next::End)
            && age > STALL_INTERVAL + view.recorded.history.lease_to_await(timeline);
        let own = self.follower.membership(&view.recorded.history);
        let problem = view
            .hidden
            .as_deref()
            .map(problems::hidden)
            .or(unrelated)
            .or(own.map(problems::has_run))
            .or_else(|| is_overdue.then(|| problems::not_begun(timeline)))
            .or(self.stall.1.clone());
        let problem = problem.or_else(|| lacks_archive.then(|| problems::no_archive(cursor.base)));
        let is_idle = matches!(next, Next::End)
            && view
                .recorded
                .history
                .current()
                .is_some_and(|one| one.log == cursor.log)
            && self.changed_at.elapsed() >= IDLE_AFTER;
        let polled = if is_idle {
            Polled::Idle
        } else {
            Polled::Unchanged
        };
        Ok(problem.map_or(polled, Polled::Problem))
    }

    /// Replaces the state if the store has a suitable one; otherwise reports `waiting`.
    async fn rebase(
        &mut self,
        reason: Reason,
        (cursor, seen): (Option<&Cursor>, &View),
        waiting: String,
    ) -> Result<Polled, RestoreError> {
        if !self.rebases.is_due() {
            return Ok(Polled::Problem(self.failure.clone().unwrap_or(waiting)));
        }
        // For the newest backups. The reason may not hold under another history.
        let view = self.follower.view(Duration::ZERO).await?;
        if cursor.is_some() && view.recorded.history != seen.recorded.history {
            return Ok(Polled::Unchanged);
        }
        let loaded = Box::pin(self.load(reason, cursor, &view)).await;
        self.failure = loaded.as_ref().err().map(problems::of_error);
        match loaded {
            Ok(Some(is_applied)) => {
                (self.rebases, self.stride) = (Attempts::default(), Stride::Normal);
                return Ok(self.stepped(is_applied));
            }
            Ok(None) => self.rebases.defer(SLOW_POLL_INTERVAL),
            Err(_) => self.rebases.defer(REBASE_PAUSE_MAX),
        }
        Ok(Polled::Problem(self.failure.clone().unwrap_or(waiting)))
    }

    /// `None` if the store has no suitable restore point.
    async fn load(
        &self,
        reason: Reason,
        cursor: Option<&Cursor>,
        view: &View,
    ) -> Result<Option<bool>, RestoreError> {
        let (follower, shared) = (self.follower, &self.follower.0);
        let mut planner = follower.planner(view, cursor)?;
        let Some(goal) = follower.goal(&planner, cursor) else {
            return Ok(None);
        };
        let Some(whole) = planner.rebase(&goal, &shared.recent).await? else {
            return Ok(None);
        };
        let new = &whole.cursor;
        let suits = cursor.is_none_or(|old| match reason {
            Reason::Diverged => new != old,
            Reason::Gap => planner.crosses(&whole, (old, &goal)),
            Reason::Repair => {
                (old.log != new.log && planner.is_ahead(new, (old, &goal))
                    || old.log == new.log && old.time_ms <= new.time_ms)
                    && shared
                        .data
                        .mismatch()
                        .is_none_or(|(backup, _)| backup <= new.base)
            }
        });
        if !suits {
            return Ok(None);
        }
        let base = planner.base_only(&whole, &goal);
        match follower
            .apply(Change::Rebase(&whole, cursor), Caller::Follower)
            .await
        {
            Err(RestoreError::JournalDamaged { .. })
                if cursor.is_none_or(|old| {
                    reason == Reason::Gap && planner.crosses(&base, (old, &goal))
                }) =>
            {
                follower
                    .apply(Change::Rebase(&base, cursor), Caller::Follower)
                    .await
                    .map(Some)
            }
            applied => applied.map(Some),
        }
    }
}
