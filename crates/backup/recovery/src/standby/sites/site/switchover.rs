//! The standby's end of a switchover. It only asks and reports; the primary decides.
//!
//! **Invariant**: once it may have sent `Ready`, only the primary's refusal or the history proves
//! that the switchover has failed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use skep_admin::standby::ChangeReport;
use skep_admin::standby_steps::Step;
use skep_admin::{Reply, RequestError, Switchover};
use skep_backup::history::{Cause, Head, Wanted};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::{Response, Site, joined, refused};
use crate::standby::follow::problems;
use crate::standby::sites::limits::{
    CAUGHT_UP, FAST_POLL, POLL, POLL_TIMEOUT, RELIST_INTERVAL, SWITCHOVER_TIMEOUT,
    SWITCHOVER_TIMEOUT_MAX,
};
use crate::standby::sites::messages::{
    Confirmation, Drained, Offer, Ready, Refusal, Request, Withdrawal, peek, receive, send,
};
use crate::standby::sites::quorum::Quorum;
use crate::standby::sites::revisions::{active, bounded, random_id};

impl Site {
    pub(super) async fn run_switchover(
        &self,
        request: &Switchover,
        response: &Response,
    ) -> Reply<()> {
        let limit = request
            .timeout_ms
            .map_or(SWITCHOVER_TIMEOUT, Duration::from_millis);
        if !(POLL..=SWITCHOVER_TIMEOUT_MAX).contains(&limit) {
            let [least, most] = [POLL, SWITCHOVER_TIMEOUT_MAX].map(|limit| limit.as_secs());
            return Err(RequestError::Invalid(format!(
                "The timeout must be between {least} and {most} seconds"
            )));
        }
        if !self.options.delay.is_zero() {
            return Err(refused(
                "a switchover needs a standby that has caught up. Restart it without zeebe.broker.standby.delay",
            ));
        }
        let (quorum, recorded, is_atomic) = tokio::join!(biased; self.gather(Step::Report), self.revisions.read(), self.revisions.is_atomic());
        let head = recorded.map_err(refused)?.head();
        if let Some(own) = joined(&head.history, &quorum.tokens()) {
            return match bounded(self.local.has_run(own)).await.map_err(refused)? {
                true => Err(RequestError::Conflict(problems::has_run(own))),
                false => Ok(()),
            };
        }
        quorum.check(false).map_err(refused)?;
        if !is_atomic.map_err(refused)? {
            return Err(refused(
                "a switchover needs a backup store that supports conditional writes",
            ));
        }
        let planned = self.plan(Wanted::Newest).await.map_err(refused)?;
        let history = &head.history;
        let followed = history.current().filter(|one| {
            history
                .ancestry(one)
                .any(|one| one.log == planned.point.log)
        });
        let current = followed
            .ok_or_else(|| refused("it does not follow the cluster that owns the backup store"))?;
        response.send_replace(ChangeReport {
            timeline: Some(current.number + 1),
            brokers: quorum.brokers(),
            notes: [quorum.notes(), self.consequences(history, &planned)].concat(),
            ..ChangeReport::default()
        });
        if request.dry_run {
            let note = "The primary has not been asked yet".to_owned();
            response.send_modify(|report| report.notes.push(note));
            return Ok(());
        }
        let exchange = Exchange {
            site: self,
            id: random_id(),
            log: current.log.clone(),
            deadline: Instant::now() + limit,
            is_ready: AtomicBool::new(false),
        };
        let mut preempted = self.preempted.subscribe();
        let result = tokio::select! {
            biased;
            result = exchange.run(quorum, head, limit) => result,
            _ = preempted.wait_for(|is_preempted| *is_preempted) => {
                // No withdrawal: work that the primary accepted now would be left out.
                return Err(RequestError::Lost("A promotion has interrupted the switchover".to_owned()));
            }
        };
        if result.is_err() {
            exchange.withdraw().await;
        }
        result
    }
}

/// One request to the primary.
struct Exchange<'a> {
    site: &'a Site,
    /// Also the key of the new log.
    id: String,
    /// The primary's log.
    log: String,
    deadline: Instant,
    is_ready: AtomicBool,
}

fn declined(refusal: &Refusal) -> RequestError {
    refused(format!(
        "the primary has refused the switchover: {}",
        refusal.reason
    ))
}

impl Exchange<'_> {
    async fn run(&self, mut quorum: Quorum<'_>, head: Head, limit: Duration) -> Reply<()> {
        let silent = "the primary has not answered in time. It must run a release that has the switchover, with the continuous backup and the same store. If it is lost, use 'skep standby promote'";
        let offered = timeout_at(self.deadline, self.ask(limit)).await;
        let attempt = offered.map_err(|_| refused(silent))??;
        let acting = async {
            let prepared = timeout_at(self.deadline, self.get_ready(&mut quorum, &attempt)).await;
            if !self.is_ready.load(Ordering::Relaxed) {
                let step = self.site.change().unwrap_or_default().step;
                let late = format!("the time limit passed while it was {step}");
                return refused(prepared.ok().and_then(Result::err).unwrap_or(late));
            }
            sleep_until(self.deadline).await;
            self.withdraw().await;
            self.site.progress("waiting for the primary's overdue decision. If the primary is lost, 'skep standby promote' takes over");
            std::future::pending().await
        };
        tokio::select! {
            biased;
            decision = self.decision(head, &attempt) => decision,
            failure = acting => Err(failure),
        }
    }

    /// Returns the primary's attempt.
    async fn ask(&self, limit: Duration) -> Reply<String> {
        let store = &*self.site.revisions.store;
        self.site.progress("waiting for the primary");
        let (id, timeout_ms) = (self.id.clone(), limit.as_millis() as u64);
        send(store, &self.log, Request { id, timeout_ms })
            .await
            .map_err(refused)?;
        tokio::select! {
            biased;
            refusal = receive(store, &self.id, |_: &Refusal| true) => Err(declined(&refusal)),
            offer = receive(store, &self.id, |_: &Offer| true) => Ok(offer.attempt),
        }
    }

    async fn get_ready(&self, quorum: &mut Quorum<'_>, attempt: &str) -> Result<(), String> {
        let (site, store) = (self.site, &*self.site.revisions.store);
        // The primary still works, so whatever takes long happens before the pause.
        site.progress("catching up");
        let mut point = loop {
            let started = Instant::now();
            quorum.ask(Step::Hold).await;
            let planned = site.plan(Wanted::Newest).await?;
            // A new backup would have to be loaded, but the archive passes it soon.
            if planned.point.cut != 0 {
                // In a distant store, the round trips alone can take longer than the limit.
                let planning = started.elapsed();
                quorum.reach(&planned.point, false).await?;
                if planned.point.log == self.log
                    && started.elapsed() < planning + CAUGHT_UP.max(planning)
                {
                    break planned.point;
                }
            }
            sleep(FAST_POLL).await;
        };
        send(store, attempt, Confirmation {}).await?;
        site.progress("waiting for the primary's final cut");
        let cut = receive(store, &self.id, |one: &Drained| one.attempt == attempt)
            .await
            .cut;
        site.progress("applying the primary's last work");
        // A plan takes some twenty round trips, and the last one's base backup leads here too.
        point.cut = point.cut.max(cut);
        point.time_ms = point.time_ms.max(cut.unsigned_abs());
        if !quorum.try_reach(&point).await {
            point = loop {
                let point = site.plan(Wanted::Newest).await?.point;
                if point.log == self.log && point.cut >= cut {
                    break point;
                }
                sleep(FAST_POLL).await;
            };
            quorum.reach(&point, false).await?;
        }
        let point = quorum.with_partitions(&point);
        let (timeline, owner) =
            site.timeline(Cause::Switchover, self.id.clone(), &point, quorum.tokens());
        site.progress("waiting for the primary's decision");
        self.is_ready.store(true, Ordering::Relaxed);
        send(store, attempt, Ready { timeline, owner }).await
    }

    /// Waits until the attempt is committed, or certainly never will be.
    async fn decision(&self, mut head: Head, attempt: &str) -> Reply<()> {
        let store = &*self.site.revisions.store;
        let mut listed = Instant::now();
        loop {
            // A later attempt replaces this one in the history.
            let was_opened = head
                .history
                .last_of(&self.log)
                .and_then(|own| own.handover.as_ref())
                .is_some_and(|one| one.attempt == attempt);
            let (outdated, refusal) = tokio::join!(biased; timeout(POLL_TIMEOUT, head.is_outdated(store)), peek::<Refusal>(store, &self.id));
            let is_outdated = matches!(outdated, Ok(Ok(true)));
            if (is_outdated || listed.elapsed() > RELIST_INTERVAL)
                && let Ok(read) = self.site.revisions.head().await
                && read.history.current().is_some()
            {
                (head, listed) = (read, Instant::now());
            }
            if head.history.first_of(&self.id).is_some() {
                return Ok(());
            }
            if let Some(refusal) = refusal.filter(|one| one.attempt == attempt) {
                return Err(declined(&refusal));
            }
            if joined(
                &head.history,
                std::slice::from_ref(&self.site.options.token),
            )
            .is_some()
            {
                return Err(RequestError::Lost(
                    "Another request has made this site the primary".to_owned(),
                ));
            }
            let own = active(&head.history, &self.log)
                .ok_or_else(|| refused("another cluster has begun a timeline meanwhile"))?;
            let handover = own.handover.as_ref().filter(|one| one.attempt == attempt);
            if handover.map_or(was_opened, |one| one.aborted) {
                return Err(refused("the primary has aborted the switchover"));
            }
            sleep(if Instant::now() < self.deadline {
                FAST_POLL
            } else {
                POLL
            })
            .await;
        }
    }

    /// Ends the primary's pause before its time limit does.
    async fn withdraw(&self) {
        let _ = timeout(
            POLL_TIMEOUT,
            send(&*self.site.revisions.store, &self.id, Withdrawal {}),
        )
        .await;
    }
}
