//! Everything that a history acts on, and the course of a step.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rand::SeedableRng;
use rand::rngs::SmallRng;
use serde_json::{Value, json};
use skep_admin::Selection;
use skep_blob::{BlobRef, MemoryBlobStore};
use skep_system::clock::now_ms;
use tokio::runtime::Runtime;

use crate::checks::promises::Promise;
use crate::ledger::{Ledger, Orders, tags};
use crate::operations::choice::random_settings;
use crate::operations::volumes::Volume;
use crate::operations::{Operation, Step};
use crate::platform::Platform;
use crate::settings::Settings;
use crate::site::Site;
use crate::violation::{Check, ensure, eventually};

/// The instances that end in a step. More would only slow large clusters down.
const RECEIPTS_MAX: u8 = 3;

/// What has happened that entitles the product to a refusal.
#[derive(Default)]
pub struct Faults {
    pub skew: bool,
    /// Encryption was enabled or disabled.
    pub mixed: bool,
    pub damage: bool,
    pub history_damage: bool,
    pub index_damage: bool,
    /// An index on a broker's disk was damaged or removed.
    pub local_index: bool,
    /// The operator has given up history.
    pub has_discarded: bool,
}

/// What the current step may cause, and what was reported during it.
#[derive(Default)]
pub struct Incident {
    /// More has failed than replication covers.
    pub may_lose: bool,
    /// The operator has restored a quorum, and so asked for the loss.
    pub is_deliberate: bool,
    pub has_injection: bool,
    pub defers_history: bool,
    /// The number of timelines that must begin, if it is certain.
    pub timelines: Option<usize>,
    pub reports: BTreeSet<String>,
    pub earlier_reports: BTreeSet<String>,
}

pub struct World {
    pub random: SmallRng,
    pub platform: Platform,
    /// For offline commands.
    pub runtime: Runtime,
    pub directory: PathBuf,
    pub ledger: Ledger,
    pub primary: Site,
    pub standby: Option<Site>,
    /// Only its volume is used, for the restores of checks.
    pub scratch: Site,
    pub off_site: BlobRef,
    pub promises: Vec<Promise>,
    /// The promises before the first step that may have lost work.
    pub before_loss: Option<Vec<Promise>>,
    pub last_backup_id: u64,
    /// What an undo brings back.
    pub undo: Option<Orders>,
    /// The ids of the changes of the layout that the operator has seen end.
    pub ended_changes: Vec<u64>,
    /// What an init container would restore again.
    pub restored_from: Option<Selection>,
    /// The number of brokers and partitions in the volume snapshots.
    pub snapshot: Option<[u8; 2]>,
    /// Orders whose subscriptions may have been lost with another partition's data.
    pub exposed: Orders,
    pub faults: Faults,
    pub incident: Incident,
    /// Two seeds in five add forks, network partitions and exporters, and draw them often.
    pub stresses_ownership: bool,
    sites: u8,
}

impl World {
    /// A world whose cluster is not installed yet.
    pub fn new(
        seed: u64,
        platform: Platform,
        directory: &Path,
        settings: Option<Settings>,
    ) -> Check<World> {
        let mut random = SmallRng::seed_from_u64(seed);
        let stresses_ownership = seed % 5 >= 3;
        let settings = settings.unwrap_or_else(|| Settings {
            exports: stresses_ownership,
            ..random_settings(&mut random)
        });
        println!("seed {seed}: {settings:?}");
        Ok(World {
            runtime: tokio::runtime::Builder::new_multi_thread()
                .worker_threads(1)
                .enable_time()
                .build()?,
            directory: directory.to_owned(),
            ledger: Ledger::default(),
            scratch: Site::new(
                0,
                Settings {
                    brokers: 1,
                    partitions: 1,
                    ..Settings::default()
                },
                &platform,
                directory,
            )?,
            primary: Site::new(1, settings, &platform, directory)?,
            standby: None,
            off_site: std::sync::Arc::new(MemoryBlobStore::new()),
            promises: Vec::new(),
            before_loss: None,
            last_backup_id: 0,
            undo: None,
            ended_changes: Vec::new(),
            restored_from: None,
            snapshot: None,
            exposed: Orders::new(),
            faults: Faults::default(),
            incident: Incident::default(),
            sites: 1,
            stresses_ownership,
            random,
            platform,
        })
    }

    pub fn new_site(&mut self, settings: Settings) -> Check<Site> {
        self.sites += 1;
        Site::new(self.sites, settings, &self.platform, &self.directory)
    }

    pub fn step(&mut self, step: Step) -> Check {
        let earlier_reports = self.check_advice(false)?;
        self.step_after(step, earlier_reports)
    }

    /// Runs a step, before which health has reported this.
    pub fn step_after(&mut self, step: Step, earlier_reports: BTreeSet<String>) -> Check {
        let (operation, injection) = (step.operation, step.injection);
        println!("{} {operation:?} {injection:?}", now_ms());
        let before = self.recorded()?.history.all().len();
        self.incident = Incident {
            has_injection: injection.is_some(),
            timelines: Some(0),
            earlier_reports,
            ..Incident::default()
        };
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.inject(injection));
        let (promises, stored) = (self.promises.clone(), self.primary.orders.clone());
        self.apply(operation)?;
        if self.incident.may_lose {
            self.before_loss.get_or_insert(promises);
        }
        self.primary.start(self.primary.brokers())?;
        let lost = self.check_present()?;
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.inject(None));
        self.check_lag()?;
        self.await_protection()?;
        self.check_empty_start(operation)?;
        self.check_loss(&lost)?;
        let begun = self.recorded()?.history.all().len().saturating_sub(before);
        let expected = self.incident.timelines.unwrap_or(begun);
        ensure!(
            begun == expected,
            "timeline",
            "{begun} timelines have begun, not {expected}"
        );
        if matches!(operation, Operation::Restore { .. }) && begun > 0 {
            let current = self.recorded()?.history.current().cloned();
            let has_origin = current.as_ref().is_some_and(|it| it.origin.is_some());
            ensure!(
                has_origin,
                "timeline",
                "a restore is recorded as {current:?}"
            );
        }
        self.check_store()?;
        self.note_abandoned(operation, &stored);
        self.check_history()?;
        self.primary.settings.discards_history = false;
        self.check_exports()?;
        self.check_standby()
    }

    /// Has the primary acknowledge an order on each partition.
    pub fn work(&mut self) -> Check<Orders> {
        self.work_after(0, "")
    }

    /// The same after some receipts with a text.
    pub fn work_after(&mut self, receipts: u8, text: &str) -> Check<Orders> {
        let (mut created, mut partitions) = (Orders::new(), BTreeSet::new());
        self.attend(
            |World {
                 primary, ledger, ..
             }| {
                let before = primary.orders.clone();
                // The outcome of a failed one is unknown, so the ledger does without it.
                let keys = Vec::from_iter((0..receipts).flat_map(|_| primary.issue_receipt(text)));
                for _ in 0..primary.settings.partitions {
                    let number = match primary.order(ledger) {
                        Err(violation) => return Ok(Err(violation)),
                        Ok(Err(refusal)) if refusal.detail.contains(": 404 ") => {
                            return primary.rest().deploy().and(Err(refusal));
                        }
                        Ok(number) => number?,
                    };
                    created.insert(number);
                    partitions.insert(ledger.orders[&number].partition());
                }
                for key in keys {
                    ledger.acknowledge_receipt(key, &before, &primary.orders);
                }
                ensure!(
                    partitions.len() >= usize::from(primary.settings.partitions),
                    "liveness",
                    "only {partitions:?} serve"
                );
                Ok(Ok(()))
            },
        )??;
        Ok(created)
    }

    pub fn await_ready(&mut self) -> Check {
        self.attend(|world| {
            ensure!(
                world.primary.is("readiness"),
                "liveness",
                "not all brokers become ready"
            );
            Ok(())
        })
    }

    /// Compares the primary's orders with the ledger, and returns those that it has lost.
    pub fn check_present(&mut self) -> Check<Orders> {
        self.await_ready()?;
        // Before the search, it is not known which orders precede a receipt.
        let receipts = match self.incident.may_lose {
            true => 0,
            false => self.primary.settings.partitions.min(RECEIPTS_MAX),
        };
        let created = self.work_after(receipts, "")?;
        let found = self.attend(
            |World {
                 primary,
                 ledger,
                 incident,
                 ..
             }| {
                let found = primary.search(ledger)?;
                let is_right = match incident.may_lose {
                    true => created.is_subset(&found),
                    false => found == primary.orders,
                };
                ensure!(
                    is_right,
                    "acknowledged",
                    "the cluster has {found:?}, not {:?}",
                    primary.orders
                );
                Ok(found)
            },
        )?;
        self.ledger.record(&found);
        let lost = &self.primary.orders - &found;
        if !lost.is_empty() {
            println!("    lost {lost:?}; left {found:?}");
        }
        if self.incident.may_lose && self.primary.settings.partitions > 1 {
            self.exposed.extend(&found - &created);
        }
        self.primary.orders = found;
        Ok(lost)
    }

    /// The advice to restore must not be given to a cluster that has kept its volumes.
    fn check_empty_start(&self, operation: Operation) -> Check {
        // A restore that is refused leaves its volume empty.
        let may_be_empty = |one: &Volume| matches!(one, Volume::Empty | Volume::RestoredAgain);
        let has_data = match operation {
            Operation::Replace(volumes) => !volumes.iter().any(may_be_empty),
            Operation::Scale(..) => true,
            _ => false,
        };
        if has_data {
            let reports = self.primary.problems();
            let mut new = reports.difference(&self.incident.earlier_reports);
            ensure!(
                !new.any(|report| report.contains("accept-empty")),
                "reported",
                "no volume was emptied; health: {reports:?}"
            );
        }
        Ok(())
    }

    /// A loss must be reported if the store proves it.
    fn check_loss(&mut self, lost: &Orders) -> Check {
        let is_provable = self
            .promised()
            .any(|promise| !promise.orders.is_disjoint(lost));
        if is_provable && !self.incident.is_deliberate {
            let Incident {
                reports,
                earlier_reports,
                ..
            } = &mut self.incident;
            eventually(|| {
                reports.extend(self.primary.problems());
                let mut new = reports.difference(earlier_reports);
                ensure!(
                    new.any(|report| report.contains("skep ")),
                    "reported",
                    "{lost:?} are lost; health: {reports:?}"
                );
                Ok(())
            })?;
        }
        if self.incident.may_lose {
            self.follow_all_advice()?;
            self.check_promises()?;
        }
        let history = self.recorded()?.history;
        // Damage may remove the revision with a choice.
        if self.faults.mixed || self.faults.history_damage {
            return self.follow_all_advice();
        }
        ensure!(
            history.open_branches().next().is_none(),
            "fork",
            "a fork is open: {history:?}"
        );
        Ok(())
    }

    /// Whatever has happened, the exporters continue with the newest order.
    fn check_exports(&mut self) -> Check {
        self.attend(|World { primary, .. }| {
            let newest = primary.orders.last().filter(|_| primary.settings.exports);
            let exported = primary.exported()?;
            ensure!(
                newest.is_none_or(|it| exported.contains(it)),
                "exported",
                "{exported:?} lacks {newest:?}"
            );
            Ok(())
        })
    }

    /// In the end, all promises hold, and every instance continues exactly once.
    pub fn finish(&mut self) -> Check {
        self.check_promises()?;
        self.check_advice(true)?;
        let (rest, mut shipped) = (self.primary.rest(), Vec::new());
        for number in &self.primary.orders {
            let message = json!({"name": "paid", "correlationKey": number.to_string(), "timeToLive": 600_000});
            eventually(|| rest.post("/v2/messages/publication", &message))?;
        }
        let request = json!({"type": "ship", "maxJobsToActivate": 10_000, "timeout": 60_000, "requestTimeout": -1});
        eventually(|| {
            let jobs: Value = rest.post("/v2/jobs/activation", &request)?;
            shipped.extend(tags(jobs.to_string().as_bytes()));
            let mut waiting = &self.primary.orders - &self.exposed;
            waiting.retain(|number| shipped.iter().filter(|one| *one == number).count() != 1);
            ensure!(
                waiting.is_empty(),
                "continues",
                "{waiting:?} do not continue once"
            );
            Ok(())
        })
    }
}
