//! A standby site: following, switchover, promotion and failback.

use std::thread::{self, JoinHandle, sleep};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use skep_admin::Selection;
use skep_admin::standby::{SiteRole, StandbyStatus};
use skep_system::clock::now_ms;

use super::volumes::erase;
use crate::checks::restorer::{NEWEST, summary};
use crate::client::Response;
use crate::ledger::Orders;
use crate::settings::{ARCHIVE_INTERVAL, Settings};
use crate::site::Site;
use crate::violation::{Check, TIMEOUT, ensure, eventually, within};
use crate::world::World;

const SWITCHOVER_TIMEOUT: Duration = Duration::from_secs(8);
/// How long a lost primary stays down.
const DOWNTIME: Duration = Duration::from_secs(5);
/// An idle standby polls less often than this.
const POLL_MAX: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleChange {
    Switchover,
    /// The primary is running.
    Promote,
    /// Another standby site is promoted at the same time.
    PromoteBoth,
    PromoteAfterKill,
    /// The primary serves clients, but does not reach the store.
    PromoteAfterDisconnection,
}

type Request = JoinHandle<Check<Response>>;

fn status(site: &Site, broker: usize) -> Check<StandbyStatus> {
    site.management(broker).get("/actuator/standby")
}

fn is_standby(site: &Site) -> bool {
    site.brokers()
        .all(|broker| status(site, broker).is_ok_and(|it| it.role == SiteRole::Standby))
}

fn await_promotable(site: &mut Site, expected: bool) -> Check {
    eventually(|| {
        site.supervise()?;
        let problems = status(site, 0)?.problems;
        let is_refused = problems.iter().any(|it| it.contains("cannot be promoted"));
        ensure!(
            is_refused != expected,
            "reported",
            "the standby's problems are {problems:?}"
        );
        Ok(())
    })
}

pub fn request(site: &Site, change: RoleChange) -> Request {
    let (path, body) = match change {
        RoleChange::Switchover => (
            "switchover",
            json!({"timeoutMs": SWITCHOVER_TIMEOUT.as_millis() as u64}),
        ),
        RoleChange::PromoteBoth => ("promote", json!({"to": "newest"})),
        // It may follow another promotion within a minute.
        _ => ("promote", json!({"to": "newest", "force": true})),
    };
    let admin = site.admin();
    thread::spawn(move || admin.request("POST", &format!("/actuator/standby/{path}"), &body))
}

impl World {
    pub fn add_standby(&mut self, brokers: u8, delay_ms: u64) -> Check {
        self.primary.settings.standby = true;
        let mut standby = self.new_site(Settings {
            brokers,
            delay_ms,
            ..self.primary.settings
        })?;
        standby.start(standby.brokers())?;
        self.standby = Some(standby);
        Ok(())
    }

    pub fn kill_standby(&mut self, loses_volume: bool) -> Check {
        self.burst()?;
        let Some(standby) = &mut self.standby else {
            return Ok(());
        };
        standby.kill([0]);
        if loses_volume {
            erase(&standby.volume(0))?;
            standby.orders.clear();
            // Only the volume of a former primary may have said that it is a standby.
            standby.settings.standby = true;
        }
        standby.start([0])?;
        let has_shrunk = standby.configured.is_some_and(|it| it.brokers > 1);
        if loses_volume && has_shrunk && standby.settings.brokers == 1 {
            // Only that volume had the site's size.
            await_promotable(standby, false)?;
            standby.kill([0]);
            erase(&standby.volume(0))?;
            standby.configured = None;
            standby.start([0])?;
        }
        await_promotable(standby, true)
    }

    pub fn follow_late_objects(&mut self) -> Check {
        let site = self.standby.as_ref().map(|standby| standby.id);
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.replicate_to(site));
        self.burst()?;
        self.check_standby()?;
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.replicate_to(None));
        Ok(())
    }

    /// The standby reaches the primary's state, through states that the primary had.
    pub fn check_standby(&mut self) -> Check {
        let Some(mut standby) = self.standby.take() else {
            return Ok(());
        };
        // A restore can also lead to the data of an empty start, or away from it.
        let history = self.recorded()?.history;
        let root = |timeline| history.descent(timeline).last().map(|root| root.number);
        let is_unrelated = self.incident.timelines == Some(1)
            && matches!(history.all(), [.., before, current] if root(before) != root(current));
        if self.incident.may_lose || is_unrelated {
            return self.check_kept_data(&mut standby);
        }
        let start = Instant::now();
        while standby.orders != self.primary.orders {
            sleep(Duration::from_millis(250));
            standby.supervise()?;
            self.primary.supervise()?;
            self.check_standby_lag(&standby)?;
            let found = standby.search(&self.ledger);
            ensure!(
                start.elapsed() < TIMEOUT,
                "follows",
                "the standby has {found:?}: {:?}",
                status(&standby, 0)
            );
            let Ok(found) = found else { continue };
            self.ledger.check_exact(&found)?;
            // A base backup may be younger than the delay.
            let is_following = self.incident.timelines == Some(0) && !standby.orders.is_empty();
            for number in found.difference(&standby.orders).filter(|_| is_following) {
                let age_ms = now_ms() - self.ledger.orders[number].sent_ms;
                ensure!(
                    age_ms >= standby.settings.delay_ms,
                    "delay",
                    "order {number} is applied after {age_ms} ms"
                );
            }
            standby.orders = found;
        }
        let following = status(&standby, 0).ok().and_then(|status| status.following);
        ensure!(
            following
                .as_ref()
                .is_none_or(|it| it.verification.mismatched == 0),
            "verification",
            "{following:?}"
        );
        self.standby = Some(standby);
        Ok(())
    }

    /// A standby has all work up to the time that it reports.
    pub fn check_standby_lag(&self, standby: &Site) -> Check {
        let following = status(standby, standby.brokers().end - 1)
            .ok()
            .and_then(|it| it.following);
        let until_ms = following.and_then(|it| it.data_until_ms).unwrap_or(0);
        let mut claimed = &self.primary.orders - &standby.orders;
        claimed.retain(|number| self.ledger.orders[number].acknowledged_ms < until_ms);
        // With a delay, the time is a recovery target: it has the last restore point before that.
        if claimed.is_empty()
            || standby.settings.delay_ms > 0
            || self.incident.timelines != Some(0)
            || standby.orders.is_empty()
        {
            return Ok(());
        }
        // Its index follows its state.
        within(ARCHIVE_INTERVAL, || {
            let Ok(found) = standby.search(&self.ledger) else {
                return Ok(());
            };
            ensure!(
                claimed.is_subset(&found),
                "standby lag",
                "it claims all work until {until_ms}, but has {found:?}"
            );
            Ok(())
        })
    }

    /// A standby does not follow a primary that began again without data. It is retired then.
    fn check_kept_data(&self, standby: &mut Site) -> Check {
        if self
            .recorded()?
            .history
            .current()
            .is_some_and(|it| it.cause == skep_admin::Cause::EmptyStart)
        {
            // One that was killed first repeats the archive since its last flush.
            standby.supervise()?;
            sleep(POLL_MAX);
            standby.supervise()?;
            let found = eventually(|| standby.search(&self.ledger))?;
            ensure!(
                standby.orders.is_subset(&found),
                "kept data",
                "the standby has only {found:?}"
            );
        }
        Ok(())
    }

    pub fn change_roles(&mut self, change: RoleChange) -> Check {
        let Some(mut new) = self.standby.take() else {
            return Ok(());
        };
        if change == RoleChange::PromoteBoth {
            self.add_standby(1, 0)?;
            self.check_standby()?;
        }
        let timelines = self.recorded()?.history.all().len();
        self.work()?;
        match (change, self.platform.simulation()) {
            (RoleChange::PromoteAfterKill, _) => self.primary.kill(self.primary.brokers()),
            (RoleChange::PromoteAfterDisconnection, Some(it)) => {
                it.bucket.disconnect(self.primary.id)
            }
            _ => {}
        }
        let mut asked = request(&new, change);
        if let Some(rival) = self.standby.take() {
            let responses =
                [request(&rival, change), asked].map(|it| it.join().expect("it does not panic"));
            let [has_won, has_lost] = responses
                .each_ref()
                .map(|it| it.as_ref().is_ok_and(|it| it.status < 300));
            ensure!(
                !(has_won && has_lost),
                "one winner",
                "both sites are promoted: {responses:?}"
            );
            let [theirs, ours] = responses;
            asked = thread::spawn(move || if has_won { theirs } else { ours });
            new = if has_won { rival } else { new };
        }
        let has_changed = self.settle(change, &mut new, &asked)?;
        let response = asked.join().expect("it does not panic").ok();
        println!("    {response:?}");
        if !has_changed {
            ensure!(
                self.incident.has_injection,
                "role change",
                "it has failed without a fault"
            );
            self.standby = Some(new);
            return Ok(());
        }
        let mut old = std::mem::replace(&mut self.primary, new);
        (self.undo, self.snapshot, self.incident.timelines) = (None, None, Some(1));
        self.check_handover(
            change,
            &old.orders,
            &response.map_or(Value::Null, |it| it.body),
        )?;
        if !old.orders.is_subset(&self.primary.orders) {
            let side = self.try_restore(
                &self.store(),
                Selection {
                    timeline: Some(timelines as u32),
                    ..NEWEST
                },
            )?;
            ensure!(
                side.as_ref().is_ok_and(|it| it.orders == old.orders),
                "side timeline",
                "of {:?}, a restore gives {}",
                old.orders,
                summary(&side)
            );
            self.promise(&side?);
        }
        old.orders.clear();
        self.standby = Some(old);
        Ok(())
    }

    /// Clients try both sites until one is the primary and the other a standby. Returns whether the
    /// roles have changed.
    fn settle(&mut self, change: RoleChange, new: &mut Site, request: &Request) -> Check<bool> {
        let World {
            primary: old,
            ledger,
            platform,
            ..
        } = self;
        let (start, mut disturbed, mut has_served) = (Instant::now(), Instant::now(), false);
        loop {
            sleep(Duration::from_millis(20) + start.elapsed() / 10);
            if start.elapsed() > DOWNTIME {
                old.start(old.brokers())?;
            }
            old.supervise()?;
            new.supervise()?;
            has_served = has_served || new.order(ledger)?.is_ok();
            let old_serves = old.order(ledger)?.is_ok();
            let may_overlap = change != RoleChange::Switchover && !old.settings.lease;
            ensure!(
                may_overlap || !(has_served && old_serves),
                "one active",
                "both sites acknowledge commands"
            );
            if has_served && is_standby(old) {
                return Ok(true);
            }
            let is_connected = platform
                .simulation()
                .is_none_or(|it| it.bucket.is_connected());
            if !(old_serves && is_connected && request.is_finished() && is_standby(new)) {
                disturbed = Instant::now();
            }
            // A primary may still act on the request of a standby that was killed.
            if disturbed.elapsed() > SWITCHOVER_TIMEOUT {
                return Ok(false);
            }
            ensure!(
                start.elapsed() < TIMEOUT,
                "settled",
                "old: {:?}; new: {:?}",
                old.problems(),
                new.problems()
            );
        }
    }

    /// The new primary has what it had as a standby, and what its response states.
    fn check_handover(&mut self, change: RoleChange, old: &Orders, report: &Value) -> Check {
        self.await_ready()?;
        let created = self.work()?;
        let found = self.attend(|world| {
            let found = world.primary.search(&world.ledger)?;
            ensure!(
                created.is_subset(&found) && world.primary.orders.is_subset(&found),
                "promotion",
                "only {found:?} are left"
            );
            Ok(found)
        })?;
        for number in old.difference(&found) {
            ensure!(
                change != RoleChange::Switchover,
                "switchover",
                "order {number} is lost"
            );
            let is_later =
                Some(self.ledger.orders[number].acknowledged_ms) >= report["dataUntilMs"].as_u64();
            ensure!(
                is_later,
                "promotion",
                "order {number} is lost, despite {report}"
            );
        }
        self.ledger.record(&found);
        self.primary.orders = found;
        Ok(())
    }
}
