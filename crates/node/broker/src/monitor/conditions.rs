//! Turns observations into conditions, one of each kind, and logs when they begin and end.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use skep_admin::conditions::{Condition, Kind};
use skep_cluster::monitor::SLOW_MS;
use skep_cluster::router::Router;
use skep_cluster::vitals::Waiting;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_consumers::index::Indexes;
use skep_protocol::PartitionId;
use skep_protocol::node_message::SiteRole;
use skep_system::cluster_clock::TOLERANCE_MS;
use tracing::{info, warn};

use super::history::{of_history, of_pending};

/// How long a refusal is reported, so that a scrape sees it.
const REFUSAL_REPORTED: Duration = Duration::from_secs(15);
/// How long an election, a restart or a commit may take without a report.
const ABSENCE_MAX: Duration = Duration::from_secs(5);
/// From this delay on, an index, a channel or a timer is behind.
const DELAY_MS_MAX: i64 = 10_000;
/// How long jobs may wait without any being taken.
const UNCLAIMED_MAX: Duration = Duration::from_secs(60);
/// These jobs wait for people.
const USER_TASK: &str = "io.camunda.zeebe:userTask";
/// Causes of one kind that are spelt out.
const CAUSES_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Findings {
    causes: BTreeMap<Kind, Vec<String>>,
    /// Since when each kind holds, and whether it was logged.
    since: BTreeMap<Kind, (Instant, bool)>,
    /// Counters by kind and partition, and when they last rose.
    counters: BTreeMap<(Kind, u32), (u64, Instant)>,
}

impl Findings {
    pub fn add(&mut self, kind: Kind, cause: String) {
        self.causes.entry(kind).or_default().push(cause);
    }

    fn has_risen(&mut self, kind: Kind, partition: u32, count: u64) -> bool {
        let last = self
            .counters
            .entry((kind, partition))
            .or_insert((0, Instant::now()));
        if count > last.0 {
            *last = (count, Instant::now());
        }
        count > 0 && last.1.elapsed() < REFUSAL_REPORTED
    }

    /// Checks what gateways and brokers have in common.
    pub fn check_node(&mut self, router: &Router) {
        let (local, topology) = (&router.local, router.view.topology());
        let unstable = router.nodes.unstable();
        for &node in topology.members() {
            if unstable.iter().any(|other| other.0 == node) {
                self.add(
                    Kind::BrokerUnreachable,
                    format!("The connection to broker {node} keeps breaking, as it does with a wrong MTU or heavy packet loss"),
                );
            } else if topology
                .brokers()
                .iter()
                .all(|broker| broker.node.0 != node)
            {
                self.add(
                    Kind::BrokerUnreachable,
                    format!("Broker {node} cannot be reached"),
                );
            }
        }
        for id in (1..=topology.partition_count()).map(PartitionId) {
            if topology.site() != SiteRole::Standby && !topology.has_leader(id) {
                self.add(
                    Kind::NoLeader,
                    format!("Partition {id} has no leader that this node can reach"),
                );
            }
        }
        let refusals = local.node.commands.refusals() + local.capacity.memory.refusals();
        if self.has_risen(Kind::MemoryExhausted, 0, refusals) {
            let megabytes = local.node.budget.0 >> 20;
            self.add(
                Kind::MemoryExhausted,
                format!("Requests are refused, because those in progress fill their share of the memory budget of {megabytes} MB"),
            );
        }
        if local.capacity.rest_polls.available_permits() == 0 {
            let limit = local.capacity.rest_connections;
            self.add(Kind::ConnectionsExhausted, format!("Long polls hold their whole share of the REST port's {limit} connections, so further ones cannot wait"));
        }
    }

    pub fn check_broker(&mut self, router: &Router, config: &BrokerConfig, exporters: &Exporters) {
        let local = &router.local;
        for partition in local.partitions.iter() {
            let id = partition.id;
            if self.has_risen(
                Kind::Overloaded,
                id.0,
                partition.inbox.admission.stats().shed,
            ) {
                self.add(
                    Kind::Overloaded,
                    format!("Partition {id} refuses commands, because too many are waiting or its write limit is reached"),
                );
            }
            let lag = local.role.indexes().and_then(|indexes| indexes.lag(id));
            if let Some(lag) = lag.filter(|lag| lag.delay.as_millis() as i64 > DELAY_MS_MAX) {
                self.add(
                    Kind::IndexBehind,
                    format!(
                        "The index of partition {id} is {} s behind",
                        lag.delay.as_secs()
                    ),
                );
            }
        }
        if let Some(indexes) = local.role.indexes() {
            self.check_indexes(indexes);
        }
        self.check_exporters(router, exporters);
        self.check_archives(router, config);
        self.check_protection(config);
        if local.node.is_processing_paused() {
            let cause = "Processing is paused, so commands are refused and timers wait";
            self.add(Kind::ProcessingPaused, cause.to_owned());
        }
        let (clock, observed) = (&local.node.clock, local.observations.lock());
        let own = &observed.own;
        if own.sync_ms >= 2 * SLOW_MS {
            self.add(
                Kind::DiskSlow,
                format!("Syncs of the log's disk take {} ms or longer", own.sync_ms),
            );
        }
        if own.round_trip_ms >= 2 * SLOW_MS {
            self.add(
                Kind::NetworkSlow,
                format!(
                    "The nearest broker takes {} ms to answer",
                    own.round_trip_ms
                ),
            );
        }
        if own.disk_level > 0 {
            let (free, limit) = (
                observed.space.map_or(0, |it| it.free >> 20),
                config.data.free_space_bytes >> 20,
            );
            self.add(Kind::DiskFull, format!("The broker is out of disk space and refuses new work: {free} MB are free, of {limit} MB required (zeebe.broker.data.disk.freeSpace.processing)"));
        }
        if observed.is_time_disputed {
            let cause = "The brokers' clocks disagree, and no majority tells which one is right";
            self.add(Kind::ClockOffset, cause.to_owned());
        } else if own.is_clock_wrong && clock.is_wrong() {
            self.add(Kind::ClockOffset, format!("The system clock differs from the other brokers' by {:+} s. This broker uses their time, avoids leading, and deletes nothing by age", clock.offset_ms() / 1_000));
        }
        if clock.is_on_probation() && !clock.is_pending() {
            self.add(Kind::ClockUnconfirmed, "The system clock is more than a week later than the work before, after a pause, a restore or a leap of the clock. No other broker confirms the date, so nothing is deleted by age".to_owned());
        }
        for (id, waiting) in &observed.waiting {
            self.check_partition(*id, waiting, config.controls_clock);
        }
    }

    fn check_protection(&mut self, config: &BrokerConfig) {
        if let Some(reason) = config
            .backup
            .why_unprotected()
            .filter(|_| !config.is_drill && !config.controls_clock)
        {
            self.add(
                Kind::NotBackedUp,
                format!("Nothing is backed up, because {reason}"),
            );
        }
    }

    fn check_indexes(&mut self, indexes: &Indexes) {
        for (id, index) in indexes.all() {
            if let Some((kind, cause)) = of_pending(id, &index) {
                self.add(kind, cause);
            }
            if let Some(failure) = index.unresolved_failure() {
                self.add(
                    Kind::IndexFailing,
                    format!("The index of partition {id} fails: {failure}"),
                );
            }
        }
        for (kind, cause) in of_history(&indexes.usage()) {
            self.add(kind, cause);
        }
    }

    fn check_exporters(&mut self, router: &Router, exporters: &Exporters) {
        for id in router.local.partitions.iter().map(|one| one.id) {
            if let Some(failure) = exporters.of(id).failure {
                self.add(Kind::ExporterFailing, format!("Partition {id}: {failure}"));
            }
        }
        if let Some(warning) = exporters.warning() {
            self.add(Kind::ExporterFailing, warning);
        }
    }

    /// A store that hangs is no failure until its requests time out.
    fn check_archives(&mut self, router: &Router, config: &BrokerConfig) {
        let Some(continuous) = config.backup.continuous else {
            return;
        };
        let limit_ms = (continuous.interval + continuous.cut_interval).as_millis() as u64
            + DELAY_MS_MAX as u64;
        // The lag is measured by the system clock.
        let is_measured = !router.local.node.clock.is_wrong();
        for archive in router.local.journals.stats() {
            let works = is_measured && archive.progress.failure.is_none();
            if works && archive.progress.lag_ms > limit_ms {
                self.add(
                    Kind::ArchiveBehind,
                    format!(
                        "The log archive of partition {} is {} s behind",
                        archive.partition,
                        archive.progress.lag_ms / 1_000
                    ),
                );
            }
        }
    }

    fn check_partition(&mut self, id: PartitionId, waiting: &Waiting, controls_clock: bool) {
        let backlog = &waiting.backlog;
        if waiting.uncommitted > ABSENCE_MAX {
            let seconds = waiting.uncommitted.as_secs();
            self.add(
                Kind::CommitsStalled,
                format!("The leader of partition {id} has waited {seconds} s for a commit"),
            );
        }
        if waiting.ahead_ms > 5 * TOLERANCE_MS && !controls_clock {
            self.add(Kind::PartitionTimeAhead, format!("The time of partition {id} is {} s ahead of the clock, so timers fire, and jobs and messages expire, at wrong times", waiting.ahead_ms / 1_000));
        }
        for outbox in waiting
            .outboxes
            .iter()
            .filter(|it| it.age_ms > DELAY_MS_MAX)
        {
            self.add(
                Kind::ChannelBehind,
                format!(
                    "{} commands of partition {id} wait for partition {}, the oldest for {} s",
                    outbox.length,
                    outbox.target,
                    outbox.age_ms / 1_000
                ),
            );
        }
        if backlog.overdue_ms > DELAY_MS_MAX {
            self.add(
                Kind::TimersOverdue,
                format!(
                    "{} timers of partition {id} are overdue, the oldest by {} s",
                    backlog.overdue_timers,
                    backlog.overdue_ms / 1_000
                ),
            );
        }
        if backlog.endless_loops > 0 {
            self.add(
                Kind::EndlessLoop,
                format!(
                    "Incidents have stopped {} endless loops in partition {id}",
                    backlog.endless_loops
                ),
            );
        }
        for (name, (_, since)) in &waiting.jobs_since {
            if since.elapsed() > UNCLAIMED_MAX && name != USER_TASK {
                self.add(
                    Kind::JobsWaiting,
                    format!(
                        "No worker has taken the jobs of type {name:?} in partition {id} for {} s",
                        since.elapsed().as_secs()
                    ),
                );
            }
        }
    }

    /// Ends a round of checks.
    pub fn conclude(&mut self, now: Instant) -> Vec<Condition> {
        let causes = std::mem::take(&mut self.causes);
        for (kind, (_, was_logged)) in self
            .since
            .extract_if(.., |kind, _| !causes.contains_key(kind))
        {
            if was_logged {
                info!(condition = kind.code(), "the condition has ended");
            }
        }
        let mut conditions = Vec::new();
        for (kind, mut causes) in causes {
            let (since, was_logged) = self.since.entry(kind).or_insert((now, false));
            if matches!(
                kind,
                Kind::BrokerUnreachable | Kind::NoLeader | Kind::TimersOverdue
            ) && now - *since < ABSENCE_MAX
            {
                continue;
            }
            if let more @ 1.. = causes.len().saturating_sub(CAUSES_MAX) {
                causes.truncate(CAUSES_MAX);
                causes.push(format!("There are {more} more cases"));
            }
            let condition = kind.because(causes.join(". "));
            if !std::mem::replace(was_logged, true) {
                warn!(
                    condition = kind.code(),
                    "{}. {}", condition.cause, condition.remedy
                );
            }
            conditions.push(condition);
        }
        conditions
    }
}
