//! Follows an idle primary by its heartbeats, because a read costs a twelfth of a listing.
//!
//! **Invariant**: the follower lists the archive unless a current heartbeat names exactly its cut.
//! So a primary that fails to announce new work delays it by one heartbeat interval at most.

use std::time::Duration;

use skep_backup::RestoreError;
use skep_backup::journal::Cursor;
use tokio::time::{Instant, timeout};

use super::follower::Follower;
use super::limits::{
    HEARTBEAT_GRACE, HEARTBEAT_INTERVAL, IDLE_REFRESH_INTERVAL, IDLE_REVISION_INTERVAL,
    SLOW_POLL_INTERVAL,
};
use crate::standby::sites::{Heartbeat, UNSOLICITED_HEARTBEATS};

/// The last heartbeat, and when the next one is overdue by this broker's clock.
#[derive(Default)]
pub(super) struct Pulse(Option<(Heartbeat, Instant)>);

impl Pulse {
    /// Reads the heartbeat. Returns up to when it shows a state at this cursor to be complete.
    pub(super) async fn read(
        &mut self,
        follower: &Follower,
        cursor: &Cursor,
    ) -> Result<Option<u64>, RestoreError> {
        let before = self.0.take();
        let read = Heartbeat::read(&*follower.0.store).await?;
        self.0 = read.filter(|one| one.log == cursor.log).map(|new| {
            let interval = match before {
                Some((old, due)) if old == new => return (new, due),
                Some((old, _)) if old.cut == new.cut => {
                    Duration::from_millis(new.time_ms.saturating_sub(old.time_ms))
                }
                Some(_) | None => Duration::ZERO,
            };
            let interval = interval.clamp(HEARTBEAT_INTERVAL, UNSOLICITED_HEARTBEATS / 2);
            (new, Instant::now() + interval + HEARTBEAT_GRACE)
        });
        let applied = self.0.as_ref().filter(|(one, _)| one.cut <= cursor.cut);
        let is_missed = applied.is_some_and(|(one, due)| {
            let idle = Duration::from_millis(one.time_ms.saturating_sub(cursor.time_ms));
            *due <= Instant::now() && idle > UNSOLICITED_HEARTBEATS / 2
        });
        follower
            .0
            .status
            .send_modify(|status| status.misses_heartbeats = is_missed);
        Ok(applied.map(|(one, _)| one.time_ms))
    }

    fn is_idle_at(&self, cursor: &Cursor) -> bool {
        self.0.as_ref().is_some_and(|(one, due)| {
            (&one.log, one.cut) == (&cursor.log, cursor.cut) && Instant::now() < *due
        })
    }

    /// Waits while the primary is idle. Returns false at once if it is not.
    pub(super) async fn await_news(&mut self, follower: &Follower) -> bool {
        let shared = &follower.0;
        let Some(cursor) = shared
            .data
            .cursor()
            .filter(|at| self.is_idle_at(at) && !follower.is_held())
        else {
            return false;
        };
        let show = |is_idle| shared.status.send_modify(|status| status.is_idle = is_idle);
        show(true);
        tokio::select! {
            biased;
            () = shared.woken.notified() => {}
            // The next poll reports a failure.
            _ = timeout(IDLE_REFRESH_INTERVAL, self.watch(follower, &cursor)) => {}
        }
        show(false);
        true
    }

    async fn watch(&mut self, follower: &Follower, cursor: &Cursor) -> Result<(), RestoreError> {
        let (shared, mut checked) = (&follower.0, Instant::now());
        let head = follower
            .recorded()
            .map(|one| one.head())
            .unwrap_or_default();
        loop {
            tokio::time::sleep(SLOW_POLL_INTERVAL).await;
            let complete_ms = self.read(follower, cursor).await?;
            let data = &shared.data;
            let needs_repair = data.mismatch().is_some() || data.index_failure().is_some();
            if !self.is_idle_at(cursor)
                || needs_repair
                || follower.is_held()
                || data.cursor().as_ref() != Some(cursor)
            {
                return Ok(());
            }
            if checked.elapsed() >= IDLE_REVISION_INTERVAL {
                checked = Instant::now();
                if head.is_outdated(&*shared.store).await? {
                    return Ok(());
                }
                shared
                    .status
                    .send_modify(|status| status.polled_ms = Some(shared.clock.now_ms()));
            }
            shared
                .status
                .send_modify(|status| status.confirm(complete_ms, shared.clock.now_ms()));
        }
    }
}
