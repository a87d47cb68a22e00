//! Follows the identity of partition 1 ahead of the state: `docs/internals/standby.md#identity`.
//!
//! **Invariants**
//! - Within a log, the served identity never goes back, also not over a restart.
//! - That of restored data is not served before the kept identity has replaced it.
//! - A broker with authentication never falls back to the identity in its state.

mod grant;

use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use skep_backup::history::{Goal, Planner, Recorded, Search, Tail, Timeline};
use skep_backup::journal::RecentSegments;
use skep_backup::{RestoreError, RetryPolicy};
use skep_data_dir::{IdentityFile, KeptIdentity};
use skep_engine::tables::identity;
use skep_protocol::preview::Preview;
use skep_protocol::values::Identity;
use skep_state::StateError;
use skep_system::clock::now_ms;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use crate::identity::tables::Tables;
use crate::standby::data::StandbyData;
use crate::standby::follow::{Data as _, Follower, Status};
use crate::standby::limits::{
    IDENTITY_AGE_MAX, IDENTITY_POLL, IDENTITY_RETRY, IDENTITY_TIMEOUT, SALVAGE_TIMEOUT, STALL_MS,
};
use crate::standby::newest_identity::{Followed, Reader};

fn internal(error: impl std::fmt::Display) -> RestoreError {
    RestoreError::Internal(error.to_string())
}

fn snapshot(tables: &Tables) -> Result<Vec<u8>, StateError> {
    Ok(identity::load(tables)?.encode())
}

impl StandbyData {
    /// False if this broker is known to serve clients without credentials.
    pub fn follows_identity(&self) -> bool {
        let gateway = self.config.gateway.as_ref();
        gateway.is_none_or(|gateway| gateway.authentication.is_some())
    }

    /// Reads what the last run has saved. Blocks.
    pub(super) fn open_identity(&self) -> Result<(), RestoreError> {
        if !self.follows_identity() {
            return Followed::remove(&self.places.data);
        }
        let saved = Followed::read(&self.places.data).unwrap_or_else(|error| {
            warn!(%error, "the users and rights are read from the backup store again");
            None
        });
        if let Some(at) = &saved {
            self.identity.served.lock().set(at.clone());
        }
        self.identity.reader.try_lock().map_err(internal)?.at = saved;
        Ok(())
    }

    fn newest_tables(&self) -> Option<Arc<Tables>> {
        self.identity.served.lock().tables.clone()
    }

    /// Whether it has an identity to serve, or needs none.
    pub fn knows_identity(&self) -> bool {
        !self.follows_identity() || self.newest_tables().is_some()
    }

    /// Why the store may have a newer identity than this broker.
    pub fn identity_problem(&self) -> Option<String> {
        let reason = self.identity.served.lock().problem.clone()?;
        Some(format!(
            "The newest users and rights cannot be read, so revocations may be missing: {reason}"
        ))
    }

    /// Answers a gateway's query; `None` until the identity is known.
    pub fn fetch_identity(&self, query: &Identity) -> Option<Result<Preview, StateError>> {
        let grant = self.identity.served.lock().grant.clone();
        let answer = match grant.filter(|grant| now_ms() < grant.until_ms) {
            Some(grant) => (self.newest_tables().unwrap_or_default())
                .with(&grant.entries, grant.until_ms)
                .and_then(|tables| identity::fetch(&tables, query)),
            None => identity::fetch(&*self.newest_tables()?, query),
        };
        Some(answer.map(|answer| Preview {
            identity: Some(Box::new(answer)),
            ..Preview::default()
        }))
    }

    /// Follows the identity for ever, if this broker needs it.
    pub async fn follow_identity(&self, follower: &Follower) {
        // The follower's status at the last complete read, if the primary was idle then.
        let mut idle: Option<Status> = None;
        while self.follows_identity() {
            let (mut pause, status) = (IDENTITY_POLL, follower.status());
            idle.take_if(|then| !status.is_idle || then.cursor != status.cursor);
            if let Some(then) = &mut idle {
                if std::mem::replace(&mut then.polled_ms, status.polled_ms) != status.polled_ms {
                    self.identity.served.lock().confirmed = Some(Instant::now());
                }
            } else if let Some((recorded, cursor)) = follower.recorded().zip(self.cursor()) {
                let is_fresh = self.config.standby.delay.is_zero()
                    && now_ms().abs_diff(cursor.time_ms) < STALL_MS;
                let read = Box::pin(self.read_identity(&recorded, is_fresh)).await;
                if let Err(error) = read {
                    self.identity.served.lock().problem = Some(error.to_string());
                    pause = IDENTITY_RETRY;
                }
                idle = Some(status)
                    .filter(|status| status.is_idle && self.identity_problem().is_none());
            }
            sleep(pause).await;
        }
    }

    /// Reads the identity to the end of the archive, as far as that is possible within a moment.
    /// Fails if it was not confirmed shortly before the call either.
    pub async fn refresh_identity(&self) -> Result<(), String> {
        let begun = Instant::now();
        let read = Box::pin(async {
            let recorded = Recorded::read(&*self.store, now_ms(), &RetryPolicy::never()).await?;
            self.read_identity(&recorded, false).await
        });
        let reason = match timeout(IDENTITY_TIMEOUT, read).await {
            Ok(Ok(())) => "they are not in the backup store yet".to_owned(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "reading them takes longer".to_owned(),
        };
        let served = self.identity.served.lock();
        match served.tables.is_some()
            && served
                .confirmed
                .is_some_and(|at| at + IDENTITY_AGE_MAX >= begun)
        {
            true => Ok(()),
            false => Err(format!(
                "the newest users and rights are not known: {reason}"
            )),
        }
    }

    /// The newest timeline of the primary. One that this broker is about to begin does not count.
    fn identity_timeline(&self, planner: &Planner<'_>) -> Option<Timeline> {
        let history = &planner.recorded().history;
        let Goal::Before(newest, _) = planner.goal(self.cursor().as_ref(), u64::MAX)? else {
            return None;
        };
        let has_run = planner.has_backup_of(&newest.log)
            || self.cursor().is_some_and(|at| at.log == newest.log);
        if has_run || !newest.members.contains(&self.token()) {
            return Some(newest);
        }
        let root = history.ancestry(&newest).last();
        let mut all = history.all().iter();
        all.rfind(|one| one.number < newest.number && history.ancestry(one).last() == root)
            .cloned()
    }

    /// With `is_fresh`, a state that has partition 1 saves the requests to the store.
    pub(super) async fn read_identity(
        &self,
        recorded: &Recorded,
        is_fresh: bool,
    ) -> Result<(), RestoreError> {
        let reader = &mut *self.identity.reader.lock().await;
        // The state does not show a gap, and a promotion relies on one that it has just found.
        let is_fresh = is_fresh && !self.identity.served.lock().is_at_gap;
        let search = Search::any(now_ms(), RetryPolicy::never());
        let mut planner = Planner::new(&*self.store, recorded.clone(), search);
        let timeline = self.identity_timeline(&planner);
        let timeline = timeline.ok_or_else(|| internal("the backup store has no timeline"))?;
        let first = recorded
            .history
            .first_of(&timeline.log)
            .unwrap_or(&timeline);
        let (mut problem, mut is_at_gap) = (None, false);
        if !(self.copy_identity(reader, first, is_fresh).await? && is_fresh) {
            let is_needed = reader
                .tail_in(&first.log)
                .is_none_or(|tail| tail.has_base_ahead(recorded));
            if is_needed
                && reader
                    .loaded
                    .is_none_or(|at| at.elapsed() >= IDENTITY_RETRY)
            {
                let loaded =
                    Box::pin(self.load_identity(reader, &mut planner, (first, &timeline))).await;
                problem = loaded.err().map(|error| error.to_string());
                reader.loaded = Some(Instant::now());
            }
            match &mut reader.at {
                Some(Followed {
                    tail: Some(tail),
                    tables,
                }) if tail.log == first.log => {
                    let mut apply = |batch: &[u8]| tables.apply(batch);
                    let gap = tail.read(&*self.store, &mut apply).await?;
                    is_at_gap = gap.is_some();
                    problem = gap.or(problem);
                }
                Some(Followed { tail: None, .. }) => {}
                _ => {
                    let missing = format!("timeline {} has no restore point yet", timeline.number);
                    return Err(internal(problem.unwrap_or(missing)));
                }
            }
        }
        self.publish_identity(reader, &timeline).await?;
        let mut served = self.identity.served.lock();
        (served.confirmed, served.problem) = (Some(Instant::now()), problem);
        served.is_at_gap = is_at_gap;
        Ok(())
    }

    /// Takes the identity from the state if that is further. Returns whether the state has this log
    /// of partition 1.
    async fn copy_identity(
        &self,
        reader: &mut Reader,
        first: &Timeline,
        is_fresh: bool,
    ) -> Result<bool, RestoreError> {
        let Some(tail) = self
            .inspect(1, |head, _| Tail::at(&head.cursor, first))
            .flatten()
        else {
            return Ok(false);
        };
        if !reader.is_before(&tail) {
            return Ok(true);
        }
        let known = reader
            .at
            .as_ref()
            .filter(|_| is_fresh && reader.tail_in(&first.log).is_some());
        let (known, first) = (
            known.and_then(|at| identity::head(&at.tables).ok()),
            first.clone(),
        );
        let copied = self.blocking(move |data| {
            let copied = data.inspect(1, |head, one| {
                let tail =
                    Tail::at(&head.cursor, &first).filter(|now| now.position() >= tail.position());
                if tail.is_none() || Some(identity::head(&one.overlay)?) == known {
                    return Ok(None);
                }
                Tables::of_state(&one.overlay).map(|tables| Some(Followed { tail, tables }))
            });
            copied.unwrap_or(Ok(None)).map_err(internal)
        });
        if let Some(copied) = copied.await? {
            reader.at = Some(copied);
        }
        Ok(true)
    }

    /// Takes the identity from the newest backup if that is further.
    async fn load_identity(
        &self,
        reader: &mut Reader,
        planner: &mut Planner<'_>,
        (first, timeline): (&Timeline, &Timeline),
    ) -> Result<(), RestoreError> {
        let goal = Goal::Before(timeline.clone(), u64::MAX);
        let Some(whole) = planner.rebase(&goal, &RecentSegments::default()).await? else {
            return Ok(());
        };
        let base = planner.base_only(&whole, &goal);
        let start = if base.cursor.log == first.log {
            base
        } else {
            whole
        };
        let tail = Tail::at(&start.cursor, first);
        let is_further = match &tail {
            Some(tail) => reader.is_before(tail),
            None => start.cursor.log == first.log && reader.tail_in(&first.log).is_none(),
        };
        if is_further {
            let tables =
                Tables::of_moment(&self.store, &start.moment, RetryPolicy::never()).await?;
            reader.at = Some(Followed { tail, tables });
        }
        Ok(())
    }

    /// Saves and serves what was read, unless a kept identity has yet to replace it.
    async fn publish_identity(
        &self,
        reader: &mut Reader,
        timeline: &Timeline,
    ) -> Result<(), RestoreError> {
        let Some(at) = &reader.at else { return Ok(()) };
        let head = identity::head(&at.tables).map_err(internal)?;
        let served = self
            .newest_tables()
            .and_then(|tables| identity::head(&*tables).ok());
        let awaits_kept = timeline
            .kept_identity
            .as_ref()
            .is_some_and(|id| *id != head.restore_id);
        if head.is_replacing || awaits_kept || reader.is_saved && served == Some(head) {
            return Ok(());
        }
        let at = at.clone();
        reader.is_saved = false;
        self.blocking(move |data| {
            let saved = at.write(&data.places.data);
            data.identity.served.lock().set(at);
            // A full disk must neither delay a revocation, nor let a restart undo it.
            saved.or_else(|error| Followed::remove(&data.places.data).and(Err(error)))
        })
        .await?;
        reader.is_saved = true;
        Ok(())
    }

    pub(super) fn has_other_identity(&self) -> bool {
        if self.identity.served.lock().is_at_gap {
            return true;
        }
        let newest = self
            .newest_tables()
            .and_then(|tables| identity::head(&*tables).ok());
        let own = self
            .partitions()
            .first()
            .and_then(|id| self.inspect(*id, |_, one| identity::head(&one.overlay).ok())?);
        let log = self.cursor().map(|cursor| cursor.log);
        let is_same_log = log == self.identity.served.lock().log;
        newest.is_some_and(|newest| match own {
            // The state may just have overtaken it.
            Some(own) if is_same_log => newest.version > own.version,
            own => newest.version > 0 && Some(newest) != own,
        })
    }

    fn identity_snapshot(&self) -> Result<Option<Vec<u8>>, StateError> {
        self.newest_tables().map(|it| snapshot(&it)).transpose()
    }

    /// The identity with the changes behind a gap in the archive, if there is a gap and the store
    /// answers in time. Following stops there, since the gap may close.
    async fn salvage_identity(&self) -> Option<Tables> {
        if !self.identity.served.lock().is_at_gap {
            return None;
        }
        let served = identity::head(&*self.newest_tables()?).ok()?;
        let Followed { tail, mut tables } = self.identity.reader.lock().await.at.clone()?;
        // Otherwise the gap may have the replacement by a kept identity.
        let mut tail = tail.filter(|_| identity::head(&tables).ok() == Some(served))?;
        let mut apply = |batch: &[u8]| tables.apply(batch);
        let salvage = async {
            while tail.salvage(&*self.store, &mut apply).await.is_err() {
                sleep(IDENTITY_POLL).await;
            }
        };
        if timeout(SALVAGE_TIMEOUT, salvage).await.is_err() {
            warn!(
                "the changes of users and rights behind a gap in the log archive cannot be read in time; repeat recent revocations"
            );
        }
        Some(tables)
    }

    /// Leaves the newest identity to the primary of a timeline that keeps it.
    pub(super) async fn keep_identity(&self, timeline: &Timeline) -> Result<(), RestoreError> {
        let id = timeline.kept_identity.clone();
        let mut salvaged = None;
        if id.is_some() && timeline.number > 0 {
            // The copy of any member may be the one that is applied.
            self.refresh_identity().await.map_err(internal)?;
            salvaged = Box::pin(self.salvage_identity()).await.map(Arc::new);
        }
        let tables = salvaged.or_else(|| self.newest_tables());
        self.blocking(move |data| match id.zip(tables) {
            Some((restore_id, tables)) => {
                let snapshot = snapshot(&tables).map_err(internal)?;
                KeptIdentity {
                    restore_id,
                    snapshot: BASE64_STANDARD.encode(snapshot),
                }
                .write(&data.places.data)
            }
            None => KeptIdentity::remove(&data.places.data),
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn identity_of_version_1_is_read() {
        let body = r#"{"tail":{"log":"a1","mark":{"segment":[0,2],"index":5,"epoch":1,"position":9,"time":1000}},"tables":[["jA==","CAc="]]}"#;
        let read: Followed = serde_json::from_str(body).unwrap();
        assert_eq!(identity::head(&read.tables).unwrap().version, 7);
        assert_eq!(serde_json::to_string(&read).unwrap(), body);
    }
}
