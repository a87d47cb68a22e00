//! Watches a node for parts that are slow, wrong or overloaded, reacts, and reports its conditions
//! (docs/internals/decisions/overload.md).
//!
//! **Invariant**: the watches run independently, and none touches the disk. So a stalled disk or
//! partition keeps nothing from being reported.

mod backlogs;
mod conditions;
mod cpu;
mod erasure;
pub mod history;
pub mod metrics;
mod pressure;
mod serial_parts;
mod stalls;
mod syncs;

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use skep_admin::conditions::{Condition, Kind, Severity};
use skep_cluster::drain::wire::Phase;
use skep_cluster::monitor::{exchange, leaders};
use skep_cluster::partition::Partition;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_log::LogStore;
use skep_management::Node;
use skep_store::WriteBack;
use tokio::time::sleep;

const TICK: Duration = Duration::from_millis(250);
/// A probe of the disk is a single sample, so it counts only if it takes this long.
const STALL: Duration = Duration::from_secs(1);

/// What a broker has beyond a gateway.
pub struct BrokerParts {
    /// Its configuration.
    pub config: Arc<BrokerConfig>,
    /// Its log.
    pub log: LogStore,
    /// Compacts its stores.
    pub write_back: Arc<WriteBack>,
    /// Its exporters.
    pub exporters: Arc<Exporters>,
    /// Reports all its conditions.
    pub node: Weak<dyn Node>,
}

/// Watches a node; never ends.
pub async fn run(router: Arc<Router>, broker: Option<BrokerParts>) {
    let (router, broker) = (&*router, broker.as_ref());
    let leading = async {
        if let Some(broker) = broker {
            let scans = router
                .local
                .partitions
                .for_each(|one| async move { backlogs::watch(&router.local, &one).await });
            tokio::join!(biased; scans, leaders::watch(router, &broker.config));
        }
    };
    tokio::join!(biased; observe(router, broker), exchange::run(router, broker.is_some()), leading);
}

async fn observe(router: &Router, broker: Option<&BrokerParts>) {
    let local = &*router.local;
    let (mut syncs, mut pressure) = (syncs::Syncs::default(), pressure::Pressure::default());
    let (mut cpu, mut admitted) = (cpu::Cpu::new(), 0);
    let mut stalls = stalls::Stalls::default();
    let (mut parts, mut cpu_of_parts) = (serial_parts::SerialParts::default(), cpu::Cpu::new());
    let (mut findings, mut erasure) =
        (conditions::Findings::default(), erasure::Erasure::default());
    loop {
        let now = Instant::now();
        if let Some(broker) = broker {
            let probe = local.observations.lock().probing_since.map(|at| now - at);
            let stall = probe.filter(|time| *time >= STALL).unwrap_or_default();
            let sync_time = syncs.observe(&broker.log.stats(), now).max(stall);
            let total = local
                .partitions
                .iter()
                .map(|one| one.inbox.admission.stats().new_work)
                .sum();
            // An idle broker saves the look.
            let is_saturated =
                std::mem::replace(&mut admitted, total) != total && cpu.is_saturated();
            let led = local.partitions.iter().filter(|one| one.leads()).count();
            local
                .partitions
                .iter()
                .for_each(|one| one.inbox.admission.observe_cpu(is_saturated, led));
            pressure.throttle(local, &broker.config, &mut findings, now);
            pressure.reclaim(local, broker, now);
            erasure.advance(local, broker, &mut findings, now);
            update_vitals(router, sync_time);
            findings.check_broker(router, &broker.config, &broker.exporters);
        }
        pressure.release_memory(local.node.budget.0);
        findings.check_node(router);
        if parts.sample(now, || cpu_of_parts.is_saturated()) {
            local.observations.lock().busy.clone_from(&parts.totals);
        }
        for cause in &parts.causes {
            findings.add(Kind::Bottleneck, cause.clone());
        }
        let found = findings.conclude(now);
        local.observations.lock().conditions.clone_from(&found);
        let all = broker
            .and_then(|it| it.node.upgrade())
            .map_or(found, |node| node.conditions());
        local.observations.lock().own.conditions = without_details(all);
        let of_cluster = local.observations.of_cluster(router.own).into_iter();
        // A partition without a leader is unhealthy by itself.
        let critical = of_cluster.filter(|(_, it)| {
            it.severity == Severity::Critical && it.code != Kind::NoLeader.code()
        });
        router
            .view
            .set_degraded(critical.map(|(node, _)| node).collect());
        let due = Instant::now() + TICK;
        sleep(TICK).await;
        router
            .nodes
            .set_short_of_cpu(stalls.observe(due, Instant::now()));
    }
}

fn update_vitals(router: &Router, sync_time: Duration) {
    let (local, topology) = (&router.local, router.view.topology());
    let partitions = &local.partitions;
    let is_running = local.gate.phase() == Phase::Running;
    let votes = |one: &Arc<Partition>| {
        one.failure().is_none() && one.raft.get().is_some_and(|raft| !raft.is_non_voting())
    };
    let eligible = partitions.iter().filter(|one| is_running && votes(one));
    let eligible = eligible.map(|one| one.id.0).collect();
    let is_catching_up = local.role.indexes().is_some_and(|indexes| {
        partitions
            .iter()
            .filter(|one| !one.is_joining())
            .any(|one| {
                indexes
                    .lag(one.id)
                    .is_none_or(|lag| pressure::is_index_late(&lag))
            })
    });
    let disk = partitions
        .iter()
        .next()
        .map(|one| one.inbox.admission.disk());
    let mut observed = local.observations.lock();
    let nearest = observed.fresh().map(|(_, heard)| heard.round_trip()).min();
    let own = &mut observed.own;
    (own.eligible, own.is_catching_up) = (eligible, is_catching_up);
    own.sync_ms = sync_time.as_millis() as u64;
    own.round_trip_ms = nearest.unwrap_or_default().as_millis() as u64;
    own.disk_level = disk.unwrap_or_default() as u8;
    let is_absent = |node: &&u32| topology.brokers().iter().all(|it| it.node.0 != **node);
    own.unreachable = topology.members().iter().filter(is_absent).count();
}

/// Every client may read the topology, so causes with paths, addresses or users' names are replaced.
fn without_details(mut conditions: Vec<Condition>) -> Vec<Condition> {
    let summaries = [
        (Kind::Backup, "Backups need attention"),
        (Kind::Membership, "A replica or a member needs attention"),
        (Kind::Site, "The site is not the active primary"),
        (Kind::AccessControl, "The nodes' access checks differ"),
        (
            Kind::IndexFailing,
            "An index fails; /actuator/health says why",
        ),
        (
            Kind::HistoryTruncated,
            "An instance has lost its earlier steps; /actuator/health names it",
        ),
        (
            Kind::HistoryMissing,
            "Some history cannot be restored; /actuator/health says why",
        ),
        (Kind::ExporterFailing, "An exporter fails"),
        (
            Kind::JobsWaiting,
            "No worker takes the jobs of some type; /actuator/health names it",
        ),
    ];
    for condition in &mut conditions {
        if let Some((_, summary)) = summaries
            .iter()
            .find(|(kind, _)| kind.code() == condition.code)
        {
            condition.cause = (*summary).to_owned();
        }
    }
    conditions.dedup();
    conditions
}
