//! A second cluster with the settings of production, beside the running primary.

use std::thread::sleep;
use std::time::Duration;

use serde_json::json;
use skep_admin::Selection;
use skep_backup::RestoreError;
use skep_backup::history::Planner;
use skep_system::clock::now_ms;

use super::standby::RoleChange;
use super::volumes::copy;
use crate::checks::restorer::{NEWEST, at, search, summary};
use crate::settings::Settings;
use crate::site::Site;
use crate::violation::{Check, ensure, eventually};
use crate::world::World;

/// Longer than a cluster waits for a sign of the store's owner.
const COEXISTENCE: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    Clone,
    Backup,
    Empty,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Accident,
    Drill,
    /// The operator gives it the store, and retires the original.
    Successor,
}

#[derive(Clone, Copy, Debug)]
pub struct SecondCluster {
    pub origin: Origin,
    pub purpose: Purpose,
}

impl World {
    pub fn run_second_cluster(
        &mut self,
        SecondCluster { origin, purpose }: SecondCluster,
    ) -> Check {
        let settings = Settings {
            drill: purpose == Purpose::Drill,
            standby: false,
            lease: false,
            ..self.primary.settings
        };
        let mut second = self.new_site(settings)?;
        self.fill(&mut second, origin)?;
        second.start(second.brokers())?;
        if purpose == Purpose::Drill {
            std::mem::swap(&mut self.primary, &mut second);
            self.check_present()?;
            self.burst()?;
            std::mem::swap(&mut self.primary, &mut second);
        } else {
            self.check_refusal(&mut second)?;
        }
        sleep(COEXISTENCE);
        let newest = self.restore_current(&self.store())?;
        let is_unharmed = newest
            .as_ref()
            .is_ok_and(|it| it.orders == self.primary.orders);
        ensure!(
            is_unharmed,
            "one owner",
            "a restore gives {}",
            summary(&newest)
        );
        eventually(|| {
            ensure!(
                self.primary.is("active"),
                "one owner",
                "the original is not active"
            );

            ensure!(!second.is("active"), "one owner", "the copy is active");
            ensure!(
                !second.problems().is_empty(),
                "reported",
                "the copy does not say what it is"
            );
            Ok(())
        })?;
        if purpose == Purpose::Successor {
            eventually(|| {
                second
                    .admin()
                    .post("/actuator/backupStore/takeOver", &json!({}))
            })?;
            let mut original = std::mem::replace(&mut self.primary, second);
            // Whether it is acknowledged or not, it must not reach the successor's timeline.
            original.order(&mut self.ledger)?.ok();
            self.await_protection()?;
            (self.undo, self.incident.timelines) = (None, Some(1));
        }
        Ok(())
    }

    /// A cluster that cannot archive its work acknowledges none, and says what to do.
    fn check_refusal(&mut self, site: &mut Site) -> Check {
        let before = site.orders.clone();
        eventually(|| {
            site.order(&mut self.ledger)?.ok();
            let problems = Vec::from_iter(site.problems()).concat();
            ensure!(
                problems.contains("refuses commands") || site.orders != before,
                "reported",
                "the copy says: {problems}"
            );
            Ok(())
        })?;
        site.order(&mut self.ledger)?.ok();
        ensure!(site.orders == before, "one owner", "the copy serves");
        Ok(())
    }

    /// A copy serves while production is stopped. The work of both stays restorable, and a restore
    /// asks until the operator has chosen.
    pub fn test_during_maintenance(&mut self, origin: Origin, keeps_running: bool) -> Check {
        self.primary.stop(self.primary.brokers())?;
        let mut second = self.new_site(Settings {
            standby: false,
            ..self.primary.settings
        })?;
        self.fill(&mut second, origin)?;
        second.start(second.brokers())?;
        let mut production = std::mem::replace(&mut self.primary, second);
        self.promise_backups()?;
        self.check_present()?;
        self.await_protection()?;
        self.check_store()?;

        let (tested, during_ms) = (&self.primary.orders - &production.orders, now_ms());
        if !keeps_running {
            self.primary.kill(self.primary.brokers());
        }
        production.start(production.brokers())?;
        if keeps_running {
            self.check_refusal(&mut production)?;
        }
        let mut second = std::mem::replace(&mut self.primary, production);
        if !keeps_running {
            self.check_present()?;
            self.await_protection()?;
        }

        self.check_open_fork()?;
        self.follow_all_advice()?;
        second.start(second.brokers())?;
        sleep(COEXISTENCE);
        self.check_refusal(&mut second)?;
        self.await_protection()?;
        let attempt = self.try_restore(&self.store(), NEWEST)?;
        ensure!(
            attempt
                .as_ref()
                .is_ok_and(|it| it.orders == self.primary.orders),
            "fork",
            "after the choice, a restore gives {}",
            summary(&attempt)
        );
        let past = self.try_restore(
            &self.store(),
            Selection {
                timeline: None,
                ..at(during_ms, 0)
            },
        )?;
        ensure!(
            self.faults.skew || past.iter().all(|it| it.orders.is_disjoint(&tested)),
            "fork",
            "a time during the test gives {}",
            summary(&past)
        );
        self.incident.timelines = None;
        self.check_promises()
    }

    fn check_open_fork(&self) -> Check {
        let attempt = self.try_restore(&self.store(), NEWEST)?;
        ensure!(
            matches!(attempt, Err(RestoreError::Ambiguous { .. })),
            "fork",
            "a restore gives {}",
            summary(&attempt)
        );
        let store = self.store();
        let expiry = self.runtime.block_on(async {
            let mut planner = Planner::open(&*store, search()).await?;
            planner
                .expiry(&|all| all.iter().map(|it| it.backup_id).collect())
                .await
        })?;
        ensure!(
            expiry.superfluous.is_empty(),
            "retention",
            "at a fork: {expiry:?}"
        );
        Ok(())
    }

    /// A copy that has also kept the contact points of production never mixes with it.
    pub fn run_twins(&mut self, origin: Origin) -> Check {
        let mut second = self.new_site(Settings {
            standby: false,
            lease: false,
            ..self.primary.settings
        })?;
        second.foreign_contacts = Some(self.primary.contacts());
        self.fill(&mut second, origin)?;
        second.start(second.brokers())?;
        self.burst()?;
        eventually(|| {
            let problems = second.problems_of(2).concat();
            ensure!(
                problems.contains("two nodes"),
                "reported",
                "the copy says: {problems}"
            );
            Ok(())
        })?;
        self.fail_over(2)?;
        sleep(COEXISTENCE);
        second.order(&mut self.ledger)?.ok();
        self.primary.start([2])?;
        self.check_present().map(drop)
    }

    /// A switchover neither takes an isolated clone's data nor lets a twin in.
    pub fn switch_over_beside_copies(&mut self) -> Check {
        let mut clone = self.new_site(self.primary.settings)?;
        let mut twin = self.new_site(self.primary.settings)?;
        twin.foreign_contacts = self.standby.as_ref().map(Site::contacts);
        self.fill(&mut clone, Origin::Clone)?;
        clone.start(clone.brokers())?;
        twin.start(twin.brokers())?;
        sleep(COEXISTENCE);
        self.work()?;
        self.change_roles(RoleChange::Switchover)?;
        sleep(COEXISTENCE * 4);
        let found = clone.search(&self.ledger)?;
        ensure!(
            found == clone.orders,
            "kept data",
            "the clone has only {found:?}"
        );
        self.check_present().map(drop)
    }

    /// Clones stand in for two brokers that are down. The originals form no second quorum.
    pub fn run_substitutes(&mut self) -> Check {
        let mut second = self.new_site(self.primary.settings)?;
        second.foreign_contacts = Some(self.primary.contacts());
        self.primary.kill([1, 2]);
        self.fill(&mut second, Origin::Clone)?;
        second.start([1, 2])?;
        self.check_present()?;
        self.primary.start([1, 2])?;
        sleep(COEXISTENCE);
        let order = self.primary.order(&mut self.ledger)?;
        ensure!(order.is_err(), "one owner", "there are two quorums");
        Ok(())
    }

    fn fill(&self, second: &mut Site, origin: Origin) -> Check {
        match origin {
            Origin::Empty => return Ok(()),
            Origin::Clone => {
                let clone = |broker| copy(&self.primary.volume(broker), &second.volume(broker));
                self.platform
                    .exclusively(|| second.brokers().try_for_each(clone))?;
            }
            Origin::Backup => {
                let plan = self.restore_current(&self.store())??.plan;
                for broker in second.brokers() {
                    self.restore_offline(
                        second.variables(broker),
                        &self.store(),
                        at(plan.moment.time_ms, plan.timeline),
                    )??;
                }
            }
        }
        second.orders = self.primary.orders.clone();
        Ok(())
    }
}
