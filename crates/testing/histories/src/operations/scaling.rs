//! Changes of a running cluster, under load and with faults. Each ends with one or three brokers
//! that keep every partition, as the other operations expect.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use serde_json::{Value, json};

use crate::checks::promises::backup;
use crate::operations::standby::RoleChange;
use crate::operations::volumes::erase;
use crate::settings::Shape;
use crate::site::Site;
use crate::violation::{Check, TIMEOUT, ensure, eventually};
use crate::world::World;

const CLUSTER: &str = "/actuator/cluster";
/// Long enough for removed brokers to elect a leader that they must not elect.
const RETURN: Duration = Duration::from_secs(6);
/// An undisturbed change must not refuse clients for longer.
const PAUSE_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Resize {
        brokers: u8,
        added_partitions: u8,
    },
    /// Two brokers are added, and broker 0 is removed; then both are reversed.
    Excursion,
    /// A broker dies and is replaced. It returns, and takes its place again.
    ReplaceDead(usize),
    /// All brokers but this one die, and are removed by force. They return, and are added again.
    Force {
        survivor: usize,
        lags: bool,
    },
}

/// What happens at a random step of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disturbance {
    None,
    KillOne,
    KillAll,
    /// A new broker loses its volume, if no replica depends on it alone.
    LoseVolume,
    /// The change is cancelled, and requested again.
    Cancel,
    Backup,
    /// A new broker dies at once, and the others must serve without it.
    DeadNewcomer,
    /// The new brokers cannot store replicas at first, and the others must serve without them.
    BrokenDisks,
    /// Broker 0 is killed before the first step. Only a scenario chooses this.
    KillFirst,
    /// The same for all brokers.
    KillAllFirst,
    /// The standby takes over, if there is one.
    Switchover,
}

impl Disturbance {
    pub const ALL: [Disturbance; 9] = [
        Disturbance::None,
        Disturbance::KillOne,
        Disturbance::KillAll,
        Disturbance::LoseVolume,
        Disturbance::Cancel,
        Disturbance::Backup,
        Disturbance::DeadNewcomer,
        Disturbance::Switchover,
        Disturbance::BrokenDisks,
    ];
}

fn resize(brokers: u8, partitions: u8) -> Value {
    let partitions = json!({"count": partitions, "replicationFactor": brokers.min(3)});
    json!({"brokers": {"count": brokers}, "partitions": partitions})
}

fn members(state: &Value) -> BTreeSet<usize> {
    let brokers = state["brokers"].as_array().into_iter().flatten();
    let ids = brokers
        .filter(|it| it["state"] != "JOINING")
        .filter_map(|it| it["id"].as_u64());
    ids.map(|id| id as usize).collect()
}

/// The latest state that a running broker reports.
fn state(site: &Site) -> Check<Value> {
    state_with(site, &Value::Null)
}

/// The same among those that know a change. A new broker may still have a former cluster's record.
fn state_with(site: &Site, change: &Value) -> Check<Value> {
    let knows = |it: &Value| it["id"] == *change && !change.is_null();
    let answers = site
        .running()
        .map(|at| site.management(at).get::<Value>(CLUSTER));
    let best = answers.max_by_key(|it| {
        it.as_ref().ok().map(|state| {
            (
                knows(&state["pendingChange"]) || knows(&state["lastChange"]),
                state["version"].as_u64(),
                state["lastChange"]["id"].as_u64(),
                state["pendingChange"]["id"].as_u64(),
            )
        })
    });
    best.unwrap_or(Ok(Value::Null))
}

impl World {
    pub fn change_layout(&mut self, change: Change, disturbance: Disturbance) -> Check {
        let shape = self.primary.settings.shape();
        // The configuration is left as it was, as after `kubectl scale`.
        for site in [Some(&mut self.primary), self.standby.as_mut()]
            .into_iter()
            .flatten()
        {
            site.configured.get_or_insert(site.settings.shape());
        }
        self.undo = None;
        self.await_safe_to_stop()?;
        match change {
            Change::Resize {
                brokers,
                added_partitions,
            } => {
                let partitions = shape.partitions + added_partitions;
                self.resize(
                    Shape {
                        brokers,
                        partitions,
                    },
                    disturbance,
                )?;
            }
            Change::Excursion => self.excursion(shape, disturbance)?,
            Change::ReplaceDead(broker) => self.replace_dead(broker, disturbance)?,
            Change::Force { survivor, lags } => self.force(shape, survivor, lags, disturbance)?,
        }
        self.check_promises()
    }

    fn resize(&mut self, shape: Shape, disturbance: Disturbance) -> Check {
        let request = resize(shape.brokers, shape.partitions);
        let new = Vec::from_iter(usize::from(self.primary.settings.brokers)..shape.brokers.into());
        let site = self.primary.id;
        if disturbance == Disturbance::Switchover
            && self.standby.iter().any(|it| it.settings.delay_ms == 0)
        {
            return self.switch_over_during(shape);
        }
        self.execute(&request, &new, disturbance)?;
        ensure!(self.primary.id == site, "operation", "the site has changed");
        self.retire_beyond(shape.brokers)?;
        self.set_partitions(shape.partitions);
        Ok(())
    }

    fn set_partitions(&mut self, partitions: u8) {
        for site in [Some(&mut self.primary), self.standby.as_mut()]
            .into_iter()
            .flatten()
        {
            site.settings.partitions = partitions;
        }
    }

    /// The brokers of the old primary stay, because nobody continues its change.
    fn switch_over_during(&mut self, shape: Shape) -> Check {
        let request = json!({"partitions": {"count": shape.partitions}});
        self.request(&request, "")?;
        sleep(Duration::from_millis(self.random.random_range(0..1_500)));

        self.change_roles(RoleChange::Switchover)?;
        eventually(|| {
            let state = state(&self.primary)?;
            ensure!(state["pendingChange"].is_null(), "change ends", "{state}");
            Ok(())
        })?;
        self.execute(&request, &[], Disturbance::None)?;

        self.set_partitions(shape.partitions);
        Ok(())
    }

    /// Stops the brokers that were removed. Their volumes may be kept, as Kubernetes does.
    fn retire_beyond(&mut self, brokers: u8) -> Check {
        self.primary.settings.brokers = brokers;
        let removed = Vec::from_iter(self.primary.running().filter(|at| *at >= brokers.into()));
        self.primary.kill(removed.clone());
        for broker in removed {
            if self.random.random() {
                erase(&self.primary.volume(broker))?;
            }
        }
        Ok(())
    }

    fn excursion(&mut self, shape: Shape, disturbance: Disturbance) -> Check {
        let size = usize::from(shape.brokers);
        let new = [size, size + 1];
        self.execute(
            &json!({"brokers": {"add": new, "remove": [0]}}),
            &new,
            disturbance,
        )?;
        self.check_present()?;
        self.execute(
            &json!({"brokers": {"add": [0], "remove": new}}),
            &[0],
            disturbance,
        )?;
        self.retire_beyond(shape.brokers)
    }

    fn replace_dead(&mut self, broker: usize, disturbance: Disturbance) -> Check {
        self.primary.kill([broker]);
        // One more fault would leave no quorum.
        let mild = matches!(disturbance, Disturbance::Cancel | Disturbance::KillAll);
        let first = if mild {
            disturbance
        } else {
            Disturbance::KillOne
        };
        self.execute(
            &json!({"brokers": {"add": [3], "remove": [broker]}}),
            &[3],
            first,
        )?;
        self.return_removed(&[broker])?;
        self.execute(
            &json!({"brokers": {"add": [broker], "remove": [3]}}),
            &[broker],
            disturbance,
        )?;
        self.retire_beyond(3)
    }

    fn force(
        &mut self,
        shape: Shape,
        survivor: usize,
        lags: bool,
        disturbance: Disturbance,
    ) -> Check {
        let dead = Vec::from_iter((0..3).filter(|at| *at != survivor));
        self.work()?;
        if lags {
            self.primary.kill([survivor]);
            self.work()?;
        }
        let partitions = shape.partitions + u8::from(!lags && shape.partitions < 3);
        if partitions > shape.partitions {
            // The brokers die while a partition is being added.
            self.request(&json!({"partitions": {"count": partitions}}), "")?;
            sleep(Duration::from_millis(self.random.random_range(0..12) * 10));
        }
        self.primary.kill(dead.clone());
        self.primary.start([survivor])?;
        let request = json!({"brokers": {"remove": dead}});
        let plan = self.request(&request, "?force=true")?;
        let is_warned = plan.is_null() || plan["warnings"].to_string().contains("is lost");
        ensure!(is_warned, "reported", "the loss is not announced: {plan}");
        (self.incident.may_lose, self.incident.is_deliberate) = (true, true);
        self.incident.timelines = None;
        self.check_present()?;
        self.return_removed(&dead)?;
        self.execute(&resize(3, partitions), &dead, disturbance)?;
        self.set_partitions(partitions);
        Ok(())
    }

    /// Removed brokers come back with their old data. Whatever they acknowledge must last.
    fn return_removed(&mut self, brokers: &[usize]) -> Check {
        self.primary.start(brokers.iter().copied())?;
        let start = Instant::now();
        while start.elapsed() < RETURN {
            self.primary.supervise()?;
            let broker = *brokers.choose(&mut self.random).unwrap_or(&0);
            self.primary.order_at(broker, &mut self.ledger)?.ok();
            sleep(Duration::from_millis(50) + start.elapsed() / 2);
        }
        self.check_exactly()
    }

    fn check_exactly(&mut self) -> Check {
        let may_lose = std::mem::take(&mut self.incident.may_lose);
        let checked = self.check_present();
        self.incident.may_lose = may_lose;
        checked.map(drop)
    }

    /// Starts a change, and returns its plan; null if an earlier attempt may have started it.
    fn request(&mut self, request: &Value, query: &str) -> Check<Value> {
        let before = self.attend(|world| state(&world.primary))?;
        let id_of = |state: &Value| {
            state["pendingChange"]["id"]
                .as_u64()
                .max(state["lastChange"]["id"].as_u64())
        };
        let mut has_tried = false;
        self.attend(|world| {
            if std::mem::replace(&mut has_tried, true) {
                // Right after a restore, `before` may lack the changes that have ended.
                let id = id_of(&state(&world.primary)?);
                if id > id_of(&before) && id.is_some_and(|id| !world.ended_changes.contains(&id)) {
                    return Ok(Value::Null);
                }
            }
            let running = Vec::from_iter(world.primary.running());
            let admin = world
                .primary
                .management(*running.choose(&mut world.random).unwrap_or(&0));
            let plan = admin.call("PATCH", &format!("{CLUSTER}{query}"), request)?;
            println!(
                "    change {request}: {} steps",
                plan["plannedChanges"].as_array().map_or(0, Vec::len)
            );
            Ok(plan)
        })
    }

    /// Runs a change to its end, while clients work and the store is restored.
    fn execute(&mut self, request: &Value, new: &[usize], disturbance: Disturbance) -> Check {
        self.primary.start(new.iter().copied())?;
        let plan = match disturbance {
            Disturbance::BrokenDisks => self.begin_with_broken_disks(request, new)?,
            _ => self.request(request, "")?,
        };
        let steps = plan["plannedChanges"].as_array().map_or(0, Vec::len);
        let mut due = Some(match disturbance {
            Disturbance::KillFirst | Disturbance::KillAllFirst => 0,
            _ => self.random.random_range(0..steps.max(1)),
        });
        let is_calm = matches!(disturbance, Disturbance::None | Disturbance::Backup)
            && !self.incident.has_injection;
        let (start, mut served) = (Instant::now(), Instant::now());
        loop {
            self.primary.supervise()?;
            let state = state_with(&self.primary, &plan["changeId"]).unwrap_or_default();
            let pending = &state["pendingChange"];
            if pending.is_null()
                && state["lastChange"]["id"].as_u64() >= plan["changeId"].as_u64().or(Some(0))
            {
                self.ended_changes
                    .extend(state["lastChange"]["id"].as_u64());
                let is_complete = state["lastChange"]["status"] == "COMPLETED";
                ensure!(
                    is_complete || disturbance == Disturbance::Cancel,
                    "change ends",
                    "{state}"
                );
                return match is_complete {
                    true => self.check_layout(&plan),
                    false => self.repeat(request, &state, new),
                };
            }
            ensure!(
                start.elapsed() < TIMEOUT * 2,
                "change ends",
                "{pending}; health: {:?}",
                self.primary.problems()
            );
            if self.offer_work(&state)? {
                served = Instant::now();
            }
            ensure!(
                !is_calm || served.elapsed() < PAUSE_MAX,
                "serves",
                "clients are refused during {pending}"
            );
            let completed = pending["completed"].as_array().map(Vec::len);
            if due.take_if(|due| completed >= Some(*due)).is_some() {
                sleep(Duration::from_millis(self.random.random_range(0..30)));
                self.disturb(disturbance, &state, new)?;
                served = Instant::now();
            }
            sleep(Duration::from_millis(10) + start.elapsed() / 20);
        }
    }

    /// Starts a change whose learners cannot catch up, and repairs their disks after a while.
    fn begin_with_broken_disks(&mut self, request: &Value, new: &[usize]) -> Check<Value> {
        self.request(request, "?dryRun=true")?;
        let folders = new
            .iter()
            .map(|at| self.primary.volume(*at).join("partitions"));
        let broken = Vec::from_iter(folders.filter(|folder| {
            let _ = std::fs::remove_dir(folder);
            std::fs::write(folder, "").is_ok()
        }));
        let plan = self.request(request, "")?;
        let (start, mut served) = (Instant::now(), Instant::now());
        while start.elapsed() < 2 * PAUSE_MAX {
            if self.offer_work(&state(&self.primary).unwrap_or_default())? {
                served = Instant::now();
            }
            ensure!(
                self.incident.has_injection || served.elapsed() < PAUSE_MAX,
                "serves",
                "clients are refused because of a replica that has no data"
            );
            sleep(Duration::from_millis(300));
        }
        self.primary.kill(new.iter().copied());
        // A broker that has changed its role has set the file aside.
        broken
            .iter()
            .filter(|it| it.is_file())
            .try_for_each(std::fs::remove_file)?;
        self.primary.start(new.iter().copied())?;
        Ok(plan)
    }

    /// Requests what a cancelled change has left undone.
    fn repeat(&mut self, request: &Value, state: &Value, new: &[usize]) -> Check {
        let (mut request, members) = (request.clone(), members(state));
        if let Some(Value::Array(removed)) = request["brokers"].get_mut("remove") {
            removed.retain(|id| members.iter().any(|member| id == member));
        }
        self.execute(&request, new, Disturbance::KillOne)
    }

    /// Creates an order through any member, and takes note of a restore point now and then.
    fn offer_work(&mut self, state: &Value) -> Check<bool> {
        let members = members(state);
        let running = Vec::from_iter(self.primary.running().filter(|at| members.contains(at)));
        let Some(&broker) = running.choose(&mut self.random) else {
            return Ok(false);
        };
        let order = self.primary.order_at(broker, &mut self.ledger)?;
        if let Err(refusal) = &order {
            ensure!(
                !refusal.detail.contains(": 404 "),
                "routing",
                "a partition lacks the process: {refusal:?}"
            );
        }
        if self.random.random_bool(0.15)
            && self.primary.settings.continuous
            && let Ok(restored) = self.restore_current(&self.store())?
        {
            self.promise(&restored);
        }
        Ok(order.is_ok())
    }

    fn disturb(&mut self, disturbance: Disturbance, state: &Value, new: &[usize]) -> Check {
        let (running, pending) = (
            Vec::from_iter(self.primary.running()),
            &state["pendingChange"],
        );
        println!("    {disturbance:?} before {}", pending["pending"][0]);
        let victims = match disturbance {
            Disturbance::None | Disturbance::Switchover | Disturbance::BrokenDisks => return Ok(()),
            Disturbance::Backup => return self.back_up_meanwhile(),
            Disturbance::Cancel => {
                let path = format!("{CLUSTER}/changes/{}", pending["id"]);
                return self.attend(|world| {
                    world
                        .primary
                        .admin()
                        .call("DELETE", &path, &Value::Null)
                        .map(drop)
                });
            }
            Disturbance::KillOne => Vec::from_iter(running.choose(&mut self.random).copied()),
            Disturbance::KillFirst => vec![0],
            Disturbance::KillAll | Disturbance::KillAllFirst => running,
            Disturbance::LoseVolume | Disturbance::DeadNewcomer => {
                Vec::from_iter(new.last().copied())
            }
        };
        self.primary.kill(victims.clone());
        sleep(Duration::from_millis(self.random.random_range(0..3_000)));
        // The volume tells what no answer may show yet.
        let is_spare =
            |world: &World, at: usize| !world.primary.volume(at).join("partitions").exists();
        let is_replicated = self.primary.settings.brokers == 3
            && self.primary.running().count() >= 3
            && !self.incident.may_lose;
        for &broker in &victims {
            match disturbance {
                Disturbance::LoseVolume if is_replicated || is_spare(self, broker) => {
                    erase(&self.primary.volume(broker))?
                }
                Disturbance::DeadNewcomer if is_replicated || is_spare(self, broker) => {
                    drop(self.work()?)
                }
                _ => {}
            }
        }
        self.primary.start(victims)
    }

    /// A backup that is requested during a change completes, and has all earlier work.
    fn back_up_meanwhile(&mut self) -> Check {
        let (id, before) = (self.next_backup_id()?, self.primary.orders.clone());
        let path = "/actuator/backupRuntime";
        let body = json!({"backupId": id});
        let post = || self.primary.admin().request("POST", path, &body);
        let response = match self.incident.has_injection {
            true => post(),
            // A broker that has just been removed closes its ports, and starts again as a spare.
            false => eventually(post),
        };
        let taken = response.and_then(|response| {
            ensure!(response.status < 300, "operation", "{response:?}");
            eventually(|| {
                let backup: Value = self.primary.admin().get(&format!("{path}/{id}"))?;
                ensure!(backup["state"] == "COMPLETED", "protected", "{backup}");
                Ok(())
            })
        });
        if taken.is_err() && self.incident.has_injection {
            return Ok(());
        }
        taken?;
        let restored = self.try_restore(&self.store(), backup(id))??;
        ensure!(
            restored.orders == before,
            "exact",
            "backup {id} has {:?}",
            restored.orders
        );
        self.promise(&restored);
        Ok(())
    }

    /// The cluster has the layout that its plan announced, and only those replicas have data.
    fn check_layout(&mut self, plan: &Value) -> Check {
        let placement = |brokers: &Value| {
            let all = brokers.as_array().into_iter().flatten();
            let replicas = all.flat_map(|broker| {
                let partitions = broker["partitions"].as_array().into_iter().flatten();
                partitions.filter_map(|it| broker["id"].as_u64().zip(it["id"].as_u64()))
            });
            BTreeSet::from_iter(replicas)
        };
        self.attend(|World { primary, .. }| {
            let placed = placement(&state(primary)?["brokers"]);
            let expected = placement(&plan["expectedTopology"]);
            ensure!(
                plan.is_null() || placed == expected,
                "layout",
                "{placed:?} instead of {expected:?}"
            );
            for broker in primary.running() {
                let has_store = |id: &u32| {
                    skep_data_dir::partition_directory(&primary.volume(broker), *id).exists()
                };
                let stored = BTreeSet::from_iter(
                    (1..=128)
                        .filter(has_store)
                        .map(|id| (broker as u64, u64::from(id))),
                );
                let own =
                    BTreeSet::from_iter(placed.iter().copied().filter(|it| it.0 == broker as u64));
                ensure!(
                    stored == own,
                    "layout",
                    "broker {broker} stores {stored:?}, not {own:?}"
                );
            }
            Ok(())
        })?;
        self.await_ready()
    }
}
