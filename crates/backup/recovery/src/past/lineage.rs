//! The base backups that the current state descends from, with the log archive between them.

use std::time::{Duration, Instant, UNIX_EPOCH};

use skep_backup::history::{Planner, Search, Target, Wanted};
use skep_backup::journal::Moment;
use skep_backup::{RestoreError, RetryPolicy};
use skep_system::clock::now_ms;

use super::{PastError, Point, Reader};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Reader {
    /// One point for each base backup, oldest first, whose archive leads to the next one. They begin
    /// with the last base before a time, or with the oldest one that leads to the present.
    ///
    /// After a restore, only the new log's archive leads from its origin to its first base backup.
    /// That may be stored later than the backup, so it is awaited until the deadline.
    pub fn lineage_since(&self, time_ms: u64, deadline: Instant) -> Result<Vec<Point>, PastError> {
        let moments = loop {
            match self.runtime.block_on(self.moments_back_to(time_ms))? {
                (_, true) if Instant::now() < deadline => std::thread::sleep(POLL_INTERVAL),
                (moments, _) => break moments,
            }
            self.pace()?;
        };
        let points = moments.into_iter().rev().map(|moment| Point {
            base: moment.base.clone(),
            moment: moment.cut.is_some().then_some(moment),
            is_open_ended: false,
        });
        Ok(points.collect())
    }

    /// Also says whether the archive of a log that a restore has begun is missing.
    async fn moments_back_to(&self, time_ms: u64) -> Result<(Vec<Moment>, bool), RestoreError> {
        let search = Search::any(now_ms(), RetryPolicy::default());
        let mut planner = Planner::open(&*self.store, search).await?;
        let current = planner.recorded().history.current().cloned();
        let (wanted, timeline) = (Wanted::Newest, current.as_ref().map(|it| it.number));
        let newest = planner.find(Target { wanted, timeline }).await?;
        if current.is_some_and(|it| newest.timeline != Some(it.log)) {
            return Ok((vec![newest], true));
        }
        let mut found = vec![newest];
        while let Some(base) = found.last().map(|last| &last.base)
            && base.time_ms() >= time_ms
            && let Some(log) = base.partitions.first().and_then(|it| it.log.as_ref())
        {
            let before = Duration::from_millis(base.time_ms().saturating_sub(1));
            let wanted = Wanted::Before(UNIX_EPOCH + before);
            // A timeline that was restored from this backup may seem to begin just before it.
            let own = planner.recorded().history.last_of(&log.timeline);
            let timeline = own.map(|it| it.number);
            let is_on_log = |moment: &Moment| moment.timeline.as_ref() == Some(&log.timeline);
            let earlier = match planner.find(Target { wanted, timeline }).await {
                Ok(moment) if is_on_log(&moment) => Some(moment),
                // The archive of the log before a restore goes on with abandoned work.
                Ok(_) => planner.through_origin(&log.timeline).await?,
                Err(
                    RestoreError::NothingBefore { .. }
                    | RestoreError::NotFound { .. }
                    | RestoreError::Ambiguous { .. },
                ) => None,
                Err(error) => return Err(error),
            };
            match earlier {
                Some(earlier) if !is_on_log(&earlier) => return Ok((found, true)),
                Some(earlier) if earlier.base.time_ms() < base.time_ms() => found.push(earlier),
                _ => break,
            }
        }
        Ok((found, false))
    }
}
