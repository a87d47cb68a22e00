//! Under continued load, a cluster serves despite a fault, reports it, and recovers once it ends.

mod faults;
mod load;

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rand::RngExt;
use serde_json::Value;
use skep_admin::conditions::{Condition, Kind};

use self::faults::Fault;
use self::load::Load;
use crate::platform::Host;
use crate::platform::simulated::Simulation;
use crate::violation::{Check, Violation, ensure, within};
use crate::world::World;

/// Time in which all partitions serve again.
const REACTION: Duration = Duration::from_secs(10);
/// With the reaction, longer than partitions take to follow a jump of the clock.
const OBSERVATION: Duration = Duration::from_secs(25);
const RECOVERY: Duration = Duration::from_secs(30);
/// Allows for the back-off after several faults of one broker.
const REBALANCING: Duration = Duration::from_secs(400);
/// Below the latency of any slow part.
const NORMAL_LATENCY: Duration = Duration::from_millis(100);
const SLOW_LATENCY: Duration = Duration::from_secs(5);
/// Backlogs in the metrics, and what they may be under this load.
const BACKLOGS: [(&str, f64); 6] = [
    ("skep_inbox_commands", 5.0),
    ("skep_outbox_commands", 5.0),
    ("atomix_non_replicated_entries", 10.0),
    ("skep_index_records_behind", 200.0),
    ("skep_backup_archive_lag_seconds", 8.0),
    ("skep_jobs_waiting", 10.0),
];

impl World {
    pub fn check_progress(&mut self, seed: u64, faults: u32) -> Check {
        let platform = self.platform.clone();
        let simulation = platform.simulation().ok_or_else(|| Violation {
            invariant: "operation",
            detail: "this scenario needs simulated nodes: omit --program".to_owned(),
        })?;
        let (load, mut next) = (
            Load::begin(self.primary.rest()),
            seed as usize % Fault::ALL.len(),
        );
        within(REBALANCING, || self.is_balanced())?;
        for _ in 0..faults {
            self.endure(Fault::ALL[next], simulation, &load)?;
            within(RECOVERY, || self.has_recovered(&load))?;
            let recovered = Instant::now();
            sleep(REACTION);
            within(REBALANCING, || self.is_balanced())?;
            let success = load.success(recovered, Duration::from_secs(1));
            ensure!(
                success >= 1.0,
                "balance",
                "only {success} succeed while leaderships return"
            );
            next = self.random.random_range(0..Fault::ALL.len());
        }
        Ok(())
    }

    fn endure(&mut self, fault: Fault, simulation: &Simulation, load: &Load) -> Check {
        let victim: usize = self.random.random_range(0..3);
        let hosts = [0, 1, 2].map(|at| Host {
            site: self.primary.id,
            broker: (victim as u8 + at) % 3,
        });
        // A gateway that is well has to serve, also beside a disk or a clock that is not.
        let is_remote =
            matches!(fault, Fault::SlowLinks | Fault::Stop | Fault::Kill) || self.random.random();
        let gateway = (victim + usize::from(is_remote)) % 3;
        *load.gateway.lock() = self.primary.rest_of(gateway);
        sleep(Duration::from_millis(
            self.random.random_range(2_000..3_000),
        ));
        println!(
            "{} {fault:?} of broker {victim}, with clients at {gateway}",
            skep_system::clock::now_ms()
        );
        let (begun, terms) = (Instant::now(), self.samples(gateway, "skep_raft_term")?);
        match fault {
            Fault::Stop => self.primary.stop(victim..victim + 1)?,
            Fault::Kill => self.primary.kill([victim]),
            _ => fault.set(simulation, hosts, true),
        }
        sleep(REACTION + OBSERVATION);
        let success = success_despite(fault, load, begun);
        ensure!(
            success >= 0.99,
            "serves",
            "only {success} of the requests succeed in time"
        );
        let runs = self.primary.running().any(|broker| broker == victim);
        fault.condition().map_or(Ok(()), |kind| {
            self.reports(if runs { victim } else { gateway }, kind)
        })?;
        ensure!(
            self.primary.is("liveness"),
            "condition",
            "a probe would restart a broker"
        );
        let next = self.primary.management(hosts[1].broker.into());
        ensure!(
            fault != Fault::StalledDisk
                || next.get::<Value>("/actuator/health/safeToStop").is_err(),
            "safe to stop",
            "a stalled disk counts for the quorum"
        );
        if fault.is_common() {
            let now = self.samples(gateway, "skep_raft_term")?;
            ensure!(
                now == terms,
                "leaders",
                "the terms went from {terms:?} to {now:?}"
            );
        } else if runs {
            let count = self.leaderships(victim)?;
            ensure!(count == 0, "leaders", "broker {victim} still leads");
        }
        if fault == Fault::Kill {
            self.check_dispute(simulation, hosts[2])?;
        }
        fault.set(simulation, hosts, false);
        if fault == Fault::AllClocksAhead {
            within(REACTION, || self.reports(victim, Kind::PartitionTimeAhead))?;
            self.primary
                .admin()
                .post("/actuator/clock/synchronize", &Value::Null)?;
        }
        self.primary.start([victim])
    }

    /// Of two clocks that differ, neither may reset the partitions' time.
    fn check_dispute(&self, simulation: &Simulation, host: Host) -> Check {
        simulation.process(host).set_skew(-60_000);
        for broker in self.primary.running() {
            within(REACTION, || self.reports(broker, Kind::ClockOffset))?;
        }
        let reset = self
            .primary
            .admin()
            .post("/actuator/clock/synchronize", &Value::Null);
        ensure!(
            reset.is_err_and(|it| it.detail.contains("disagree")),
            "condition",
            "the time was reset without a majority"
        );
        simulation.process(host).set_skew(0);
        Ok(())
    }

    fn has_recovered(&self, load: &Load) -> Check {
        let late = load.older_than(Duration::from_secs(1));
        ensure!(late == 0, "progress", "{late} orders are late");
        for broker in self.primary.brokers() {
            for (name, limit) in BACKLOGS {
                let samples = self.samples(broker, name)?;
                ensure!(
                    samples.values().all(|value| *value <= limit),
                    "progress",
                    "{name} of broker {broker}: {samples:?}"
                );
            }
            let mut conditions = self.conditions(broker)?;
            // This stays true until the clock has passed them.
            conditions.retain(|it| !it.cause.starts_with("Restore points are dated"));
            ensure!(
                conditions.is_empty(),
                "condition",
                "broker {broker} still reports {conditions:?}"
            );
        }
        Ok(())
    }

    fn is_balanced(&self) -> Check {
        for broker in self.primary.brokers() {
            let count = self.leaderships(broker)?;
            ensure!(
                count == 1,
                "balance",
                "broker {broker} leads {count} partitions"
            );
        }
        Ok(())
    }

    fn reports(&self, broker: usize, kind: Kind) -> Check {
        let codes = BTreeSet::from_iter(self.conditions(broker)?.into_iter().map(|it| it.code));
        ensure!(
            codes.contains(kind.code()),
            "condition",
            "broker {broker} reports {codes:?}, not {kind:?}"
        );
        Ok(())
    }

    fn conditions(&self, broker: usize) -> Check<Vec<Condition>> {
        let health =
            self.primary
                .management(broker)
                .request("GET", "/actuator/health", &Value::Null)?;
        Ok(
            serde_json::from_value::<Option<_>>(health.body["details"]["conditions"].clone())?
                .unwrap_or_default(),
        )
    }

    fn leaderships(&self, broker: usize) -> Check<usize> {
        Ok(self
            .samples(broker, "skep_partition_leads")?
            .values()
            .sum::<f64>() as usize)
    }

    /// The values of a metric by their labels.
    fn samples(&self, broker: usize, name: &str) -> Check<BTreeMap<String, f64>> {
        let text: String = self.primary.management(broker).get("/metrics")?;
        let lines = text
            .lines()
            .filter_map(|line| line.strip_prefix(name)?.strip_prefix('{')?.split_once("} "));
        lines
            .map(|(labels, value)| Ok((labels.to_owned(), value.parse()?)))
            .collect()
    }
}

/// The share of the requests that succeed in time during a fault.
fn success_despite(fault: Fault, load: &Load, begun: Instant) -> f64 {
    match fault.is_common() {
        // Partitions have paused until they followed the jump.
        true if fault == Fault::AllClocksAhead => {
            let followed = Instant::now();
            sleep(REACTION);
            load.success(followed, SLOW_LATENCY)
        }
        true => load.success(begun, SLOW_LATENCY),
        false => load.success(begun + REACTION, NORMAL_LATENCY),
    }
}
