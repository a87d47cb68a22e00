//! Whether a member of a timeline may still seal. Its token does not decide that: a disk that was
//! rolled back has the token again, and would begin the log a second time.

use skep_backup::history::{History, Timeline};
use skep_backup::journal::JournalName;
use skep_backup::{PartitionId, RestoreError, RetryPolicy};

use super::follower::Follower;
use super::limits::{REFRESH_INTERVAL, WITNESS_MS};

impl Follower {
    /// The first timeline of the current log, if it names this broker.
    pub(super) fn membership<'a>(&self, history: &'a History) -> Option<&'a Timeline> {
        let first = history.first_of(&history.current()?.log)?;
        first
            .members
            .contains(&self.0.settings.token)
            .then_some(first)
    }

    /// Whether this broker is a member of the timeline, and not known to be too late for it.
    pub fn takes_part(&self, timeline: &Timeline) -> bool {
        timeline.members.contains(&self.0.settings.token)
            && self.control().has_run.get(&timeline.log) != Some(&true)
    }

    /// Records if this process has seen the timeline begin, and so cannot have run its log.
    pub(super) fn witness(&self, timeline: &Timeline) {
        let (polled_ms, now_ms) = (self.status().polled_ms, self.0.clock.now_ms());
        let before = self
            .recorded()
            .and_then(|it| Some(it.history.current()?.number));
        if before.is_some_and(|number| number + 1 == timeline.number)
            && polled_ms.is_some_and(|ms| ms.abs_diff(now_ms) < WITNESS_MS)
        {
            self.control()
                .has_run
                .entry(timeline.log.clone())
                .or_insert(false);
        }
    }

    /// Whether the log of a timeline has already run. A member's first answer stands, since
    /// anything later is the work of its peers.
    pub async fn has_run(&self, timeline: &Timeline) -> Result<bool, RestoreError> {
        if !timeline.members.contains(&self.0.settings.token) {
            return self.is_stored(timeline).await;
        }
        self.witness(timeline);
        if let Some(known) = self.control().has_run.get(&timeline.log) {
            return Ok(*known);
        }
        let found = self.is_stored(timeline).await?;
        Ok(*self
            .control()
            .has_run
            .entry(timeline.log.clone())
            .or_insert(found))
    }

    async fn is_stored(&self, timeline: &Timeline) -> Result<bool, RestoreError> {
        let (data, log) = (&self.0.data, &timeline.log);
        let view = Box::pin(self.view(REFRESH_INTERVAL)).await?;
        let cursor = data.cursor();
        if self.planner(&view, cursor.as_ref())?.has_backup_of(log)
            || cursor.is_some_and(|at| at.log == *log)
        {
            return Ok(true);
        }
        let (mut any, mut all, retry) = (false, true, RetryPolicy::never());
        for id in 1..=self.partition_count() {
            if data.has_partition(id) {
                let found = JournalName::all(&*self.0.store, log, PartitionId(id), &retry).await?;
                any |= !found.is_empty();
                all &= !found.is_empty();
            }
        }
        // A partition without an archive may be waiting for this very replica.
        Ok(any && (all || timeline.members.len() == 1))
    }
}
