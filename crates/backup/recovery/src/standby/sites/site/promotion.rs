//! Promotes a standby without the help of its primary.

use std::time::{Duration, UNIX_EPOCH};

use skep_admin::standby::{ChangeReport, Fencing, PromoteTo};
use skep_admin::standby_steps::{Point, Step};
use skep_admin::{Promote, Reply, RequestError};
use skep_backup::history::{Cause, History, Recorded, Wanted};
use skep_backup::journal::shown;
use skep_backup::testkit::Bug;
use tokio::time::{Instant, sleep, timeout};

use super::{Response, Site, joined, refused};
use crate::standby::sites::heartbeat::Heartbeat;
use crate::standby::sites::limits::{
    ALIVE_MS, HOLD, POLL_TIMEOUT, PROMOTION_QUIET_MS, STORE_TIMEOUT,
};
use crate::standby::sites::local::Planned;
use crate::standby::sites::quorum::{Quorum, is_at};
use crate::standby::sites::revisions::{Commit, bounded, random_id};

impl Site {
    pub(super) fn wanted(&self, request: &Promote) -> Reply<Wanted> {
        let invalid = |text: &str| RequestError::Invalid(text.to_owned());
        match request.to {
            _ if request.without_store && request.restore_erased => Err(invalid(
                "Without the store, later erasures are unknown and cannot be revoked: omit --restore-erased",
            )),
            Some(_) if request.without_store => Err(invalid(
                "Without the store, a standby can only be promoted with the data that it has: omit --to",
            )),
            None if !request.without_store && !self.options.delay.is_zero() => Err(invalid(
                "This standby is delayed. Give --to=newest for all archived work, or --to=TIME for the state before a mistake",
            )),
            None | Some(PromoteTo::Newest) => Ok(Wanted::Newest),
            Some(PromoteTo::At(ms)) => u64::try_from(ms)
                .ok()
                .and_then(|ms| UNIX_EPOCH.checked_add(Duration::from_millis(ms)))
                .map(Wanted::Before)
                .ok_or_else(|| invalid("The time of --to must be after 1970")),
        }
    }

    pub(super) async fn run_promotion(
        &self,
        request: &Promote,
        wanted: Wanted,
        response: &Response,
    ) -> Reply<()> {
        let first = if request.dry_run {
            Step::Report
        } else {
            Step::Hold
        };
        if request.without_store {
            return self
                .promote_without_store(request, self.gather(first).await, response)
                .await;
        }
        let (mut quorum, recorded, is_atomic) = tokio::join!(biased; self.gather(first), self.revisions.read(), self.revisions.is_atomic());
        let recorded = recorded.map_err(|error| {
            refused(format!(
                "{error}. If the store is lost too, use --without-store"
            ))
        })?;
        let history = &recorded.history;
        if let Some(own) = joined(history, &quorum.tokens())
            && !bounded(self.local.has_run(own)).await.map_err(refused)?
        {
            response.send_modify(|report| {
                report.timeline = Some(own.number);
                report.notes = vec!["This site is already becoming the primary".to_owned()];
            });
            return Ok(());
        }
        quorum.check(request.force).map_err(refused)?;
        let risks = self.risks(history, is_atomic.map_err(refused)?);
        if let Some(risk) = risks.first().filter(|_| !request.force) {
            return Err(RequestError::Conflict(format!(
                "{risk}. To promote this site regardless, use --force"
            )));
        }
        let planned = self.choose(wanted, &quorum).await?;
        let mut report = self.describe(history, &planned, wanted).await;
        report.brokers = quorum.brokers();
        report.notes.extend(risks.into_iter().chain(quorum.notes()));
        response.send_replace(report);
        if request.dry_run {
            return Ok(());
        }
        self.progress("moving to the restore point");
        self.read_ahead(&planned.point).await?;
        quorum
            .reach(&planned.point, request.force)
            .await
            .map_err(refused)?;
        response.send_modify(|report| report.brokers = quorum.brokers());
        let point = quorum.with_partitions(&planned.point);
        self.record(request, recorded, &point, quorum.tokens(), response)
            .await
    }

    /// Commits the promotion, unless a timeline has begun since the history was read.
    async fn record(
        &self,
        request: &Promote,
        recorded: Recorded,
        point: &Point,
        members: Vec<String>,
        response: &Response,
    ) -> Reply<()> {
        self.progress("recording the promotion");
        let (mut timeline, owner) = self.timeline(Cause::Promotion, random_id(), point, members);
        timeline.kept_identity = self.keeps_identity(request).then(|| timeline.log.clone());
        timeline.restores_erased = request.restore_erased;
        let known = recorded.history.all().len();
        let is_first =
            |now: &mut History| now.all().len() == known || Bug::LostPromotionRepeated.is_planted();
        let deadline = Instant::now() + STORE_TIMEOUT;
        let unknown = |error| {
            RequestError::Lost(format!(
                "It is unknown whether the promotion is recorded: {error}. It is safe to repeat it"
            ))
        };
        match self
            .revisions
            .commit(recorded, (&timeline, &owner), deadline, is_first)
            .await
        {
            Commit::Won => Ok(()),
            Commit::Unknown(error) => Err(unknown(error)),
            // The winner may be another broker of this site.
            Commit::Lost => {
                let head = self.revisions.head().await.map_err(unknown)?;
                let same = joined(&head.history, &timeline.members)
                    .ok_or_else(|| refused("another site has begun a timeline at the same time"))?;
                if same.origin != timeline.origin {
                    response.send_modify(|report| {
                        report.data_until_ms = None;
                        report.notes = vec!["Another request has promoted this site first, to another restore point: see 'skep backup timeline'".to_owned()];
                    });
                }
                Ok(())
            }
        }
    }

    /// For a state at the restore point.
    fn keeps_identity(&self, request: &Promote) -> bool {
        !request.restore_identity && self.local.lacks_newest_identity()
    }

    /// What could leave two promoted sites.
    fn risks(&self, history: &History, is_atomic: bool) -> Vec<String> {
        let now_ms = self.revisions.clock.now_ms();
        let recent = history.current().filter(|one| {
            one.cause == Cause::Promotion && one.began_ms.abs_diff(now_ms) < PROMOTION_QUIET_MS
        });
        let recent = recent.map(|one| {
            format!(
                "Another site was promoted less than a minute ago (timeline {})",
                one.number
            )
        });
        let unconditional = "The backup store does not support conditional writes, so two simultaneous promotions could both succeed";
        recent
            .into_iter()
            .chain((!is_atomic).then(|| unconditional.to_owned()))
            .collect()
    }

    /// Plans the restore point, which must not discard what a broker has already applied.
    async fn choose(&self, wanted: Wanted, quorum: &Quorum<'_>) -> Reply<Planned> {
        let applied_ms = quorum.points().map(|at| at.time_ms).max().unwrap_or(0);
        if matches!(wanted, Wanted::Before(time) if time < UNIX_EPOCH + Duration::from_millis(applied_ms))
        {
            return Err(refused(format!(
                "it has already applied the work up to {}. Give that time or a later one, or use 'skep restore'",
                shown(applied_ms)
            )));
        }
        let planned = self.plan(wanted).await.map_err(refused)?;
        let is_past =
            |at: &Point| at.log == planned.point.log && at.time_ms > planned.point.time_ms;
        if quorum.points().any(is_past) {
            return Err(refused(
                "a broker has later work than the backup store shows. Try again, or keep that work with --without-store --force",
            ));
        }
        Ok(planned)
    }

    /// A delayed standby gives up its earlier state only for a point that can be read.
    async fn read_ahead(&self, point: &Point) -> Reply<()> {
        if self.options.delay.is_zero() {
            return Ok(());
        }
        let origin = self.origin(point);
        let holding = async {
            loop {
                sleep(HOLD / 4).await;
                self.gather(Step::Hold).await;
            }
        };
        tokio::select! {
            biased;
            checked = self.local.check(&origin) => checked.map_err(refused),
            never = holding => never,
        }
    }

    async fn describe(&self, history: &History, planned: &Planned, wanted: Wanted) -> ChangeReport {
        let (point, current) = (&planned.point, history.current());
        let heartbeat = timeout(POLL_TIMEOUT, Heartbeat::read(&*self.revisions.store)).await;
        let heartbeat = heartbeat.ok().and_then(Result::ok).flatten();
        let idle = heartbeat.as_ref().filter(|beat| {
            wanted == Wanted::Newest && beat.log == point.log && beat.cut <= point.cut
        });
        let last_ms = planned
            .newest_ms
            .max(heartbeat.as_ref().map_or(0, |beat| beat.time_ms));
        // Releases without the fence record no members and write no heartbeat.
        let fencing = match current {
            Some(one) if one.lease_ms > 0 => Fencing::Lease,
            Some(one) if !one.members.is_empty() => Fencing::Store,
            Some(one) if heartbeat.as_ref().is_some_and(|beat| beat.log == one.log) => {
                Fencing::Store
            }
            _ => Fencing::None,
        };
        let mut notes = planned.notes.clone();
        notes.extend(self.lease_problem(history));
        notes.extend(self.consequences(history, planned));
        // The last signs of life are then those of its predecessor.
        let silent = current.filter(|one| {
            let has_beaten = heartbeat.as_ref().is_some_and(|beat| beat.log == one.log);
            one.cause == Cause::Switchover
                && wanted == Wanted::Newest
                && one.log != point.log
                && !has_beaten
        });
        notes.extend(silent.map(|one| format!("The site of timeline {} has archived nothing since the switchover: it is down, still starting, or cut off from the store", one.number)));
        let unrelated = current.filter(|one| history.ancestry(one).all(|one| one.log != point.log));
        notes.extend(unrelated.map(|one| {
            format!("The cluster of timeline {} has other data. It is fenced too, and becomes a standby of this site", one.number)
        }));
        ChangeReport {
            timeline: Some(history.all().len() as u32 + 1),
            data_until_ms: Some(point.time_ms.max(idle.map_or(0, |beat| beat.time_ms))),
            left_out_until_ms: Some(planned.newest_ms).filter(|newest| *newest > point.time_ms),
            primary_seems_alive: silent.is_none()
                && self.revisions.clock.now_ms().saturating_sub(last_ms) < ALIVE_MS,
            fencing: Some(fencing),
            notes,
            ..ChangeReport::default()
        }
    }

    /// Each broker seals for at most one log, so two such promotions cannot both have a quorum.
    async fn promote_without_store(
        &self,
        request: &Promote,
        mut quorum: Quorum<'_>,
        response: &Response,
    ) -> Reply<()> {
        let reason = "has applied nothing since it was a primary, so it needs the backup store";
        quorum.exclude(|one| one.needs_store.then(|| reason.to_owned()));
        quorum.check(request.force).map_err(refused)?;
        let shared = quorum
            .points()
            .filter(|point| quorum.short_of(|one| is_at(one, point)).is_none());
        let point = shared
            .max_by_key(|point| (point.time_ms, point.backup_id))
            .map(|point| quorum.with_partitions(point));
        let point = point.ok_or_else(|| refused("no quorum of its brokers is at the same restore point, and they cannot move without the store"))?;
        if !request.force
            && let Ok(Ok(head)) = timeout(POLL_TIMEOUT, self.revisions.head()).await
            && head.history.first_of(&point.log).is_some()
        {
            return Err(refused(
                "the backup store responds. Omit --without-store, or add --force",
            ));
        }
        let newest_ms = quorum.points().map(|at| at.time_ms).max();
        quorum
            .exclude(|one| (!is_at(one, &point)).then(|| "is at another restore point".to_owned()));
        // The only copy of some history may be at another point.
        quorum.check(request.force).map_err(refused)?;
        let mut notes = quorum.notes();
        notes.push("Until the store responds again, nothing stops the old primary or another promotion, even with a lease".to_owned());
        response.send_replace(ChangeReport {
            brokers: quorum.brokers(),
            data_until_ms: Some(point.time_ms),
            left_out_until_ms: newest_ms.filter(|newest| *newest > point.time_ms),
            fencing: Some(Fencing::None),
            notes,
            ..ChangeReport::default()
        });
        if !request.dry_run {
            let (log, members) = (random_id(), quorum.tokens());
            quorum
                .ask(Step::Seal {
                    point,
                    log,
                    members,
                    keeps_identity: self.keeps_identity(request),
                })
                .await;
        }
        quorum.check(true).map_err(|reason| {
            RequestError::Lost(format!(
                "Only some brokers may have been promoted: {reason}"
            ))
        })
    }
}
