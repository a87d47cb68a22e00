//! Metrics, under Zeebe's names if the meaning is the same.

pub mod background;
pub mod certificates;
pub mod exporters;
pub mod exposition;
pub mod flow_control;
pub mod gateway;
pub mod histogram;
pub mod index;
pub mod journal;
pub mod keeper;
pub mod labels;
pub mod log;
pub mod partitions;
pub mod raft;
pub mod replication;
pub mod requests;
pub mod timing;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use antidote::Mutex;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_backup_service::metrics::BackupMetrics;
use skep_backup_service::scheduler::figures::Shown;
use skep_cluster::metrics::transfers::TransferMetrics;
use skep_cluster::router::Router;
use skep_consumers::exporters::Exporters;
use skep_gateway::CallStats;
use skep_log::LogStats;

use crate::certificates::Certificates;
use crate::metrics::background::BackgroundMetrics;
use crate::metrics::exporters::ExporterMetrics;
use crate::metrics::gateway::{TopologyMetrics, register_calls};
use crate::metrics::index::IndexMetrics;
use crate::metrics::journal::JournalMetrics;
use crate::metrics::labels::{OfPartition, register};
use crate::metrics::log::LogMetrics;
use crate::metrics::partitions::PartitionMetrics;
use crate::metrics::requests::RequestMetrics;

/// All metrics of a node.
pub struct Metrics {
    registry: Mutex<Registry>,
    /// The partitions that have had a replica here since the start.
    shown_partitions: Mutex<BTreeSet<u32>>,
    /// Backup operations.
    pub backups: BackupMetrics,
    /// What the keeper of the backups knows.
    pub kept: Arc<Shown>,
    /// Content transferred between brokers.
    pub transfers: TransferMetrics,
    checkpoint_id: Family<OfPartition, Gauge>,
    checkpoint_position: Family<OfPartition, Gauge>,
    leads: Family<OfPartition, Gauge>,
    waiting: Family<OfPartition, Gauge>,
    feature_level: Gauge,
    log: LogMetrics,
    background: BackgroundMetrics,
    exporters: ExporterMetrics,
    index: IndexMetrics,
    journal: JournalMetrics,
    partitions: PartitionMetrics,
    topology: TopologyMetrics,
    requests: RequestMetrics,
    /// The calls of the gateway.
    pub calls: Arc<CallStats>,
}

impl Metrics {
    /// Registers all metrics, without any values yet.
    pub fn new(certificates: &Arc<Certificates>) -> Arc<Metrics> {
        let mut registry = Registry::default();
        let backups = BackupMetrics::register(&mut registry);
        let checkpoint_id = register(
            &mut registry,
            "zeebe_checkpoint_id",
            "Id of the latest checkpoint",
        );
        let checkpoint_position = register(
            &mut registry,
            "zeebe_checkpoint_position",
            "Position of the latest checkpoint",
        );
        let leads = register(
            &mut registry,
            "skep_partition_leads",
            "Whether the replica leads its partition",
        );
        let waiting = register(
            &mut registry,
            "skep_inbox_commands",
            "Client commands that wait for the processor",
        );
        let transfers = TransferMetrics::register(&mut registry);
        let log = LogMetrics::register(&mut registry);
        let background = BackgroundMetrics::register(&mut registry);
        let exporters = ExporterMetrics::register(&mut registry);
        let index = IndexMetrics::register(&mut registry);
        let journal = JournalMetrics::register(&mut registry);
        let partitions = PartitionMetrics::register(&mut registry);
        let topology = TopologyMetrics::register(&mut registry);
        let requests = RequestMetrics::register(&mut registry);
        certificates::register(&mut registry, certificates);
        let kept = Arc::<Shown>::default();
        keeper::register(&mut registry, &kept);
        let calls = register_calls(&mut registry);
        Arc::new(Metrics {
            feature_level: register(&mut registry, "skep_feature_level", "Feature level"),
            registry: Mutex::new(registry),
            shown_partitions: Mutex::default(),
            backups,
            kept,
            transfers,
            checkpoint_id,
            checkpoint_position,
            leads,
            waiting,
            log,
            background,
            exporters,
            index,
            journal,
            partitions,
            topology,
            requests,
            calls,
        })
    }

    /// The text that Prometheus scrapes.
    pub fn render(&self, router: &Router, log: &LogStats, exporters: &Exporters) -> String {
        let local = &router.local;
        // The lock is held meanwhile, because some values are cleared and set again.
        let registry = self.registry.lock();
        self.partitions.set(local);
        self.topology.set(&router.view.topology());
        self.feature_level.set(router.view.feature_level().0.into());
        self.requests.set(&router.stats);
        self.log.set(log);
        self.background.set();
        self.exporters.set(exporters);
        self.index.set(local);
        self.journal.set(local, self.kept.recovery());
        for partition in local.partitions.iter() {
            self.backups.show(partition.id.0);
            let label = OfPartition {
                partition: partition.id.0,
            };
            self.checkpoint_id
                .get_or_create(&label)
                .set(partition.checkpoint_id.load(Ordering::Relaxed));
            self.checkpoint_position
                .get_or_create(&label)
                .set(partition.checkpoint_position.load(Ordering::Relaxed));
            self.leads
                .get_or_create(&label)
                .set(partition.leads().into());
            self.waiting
                .get_or_create(&label)
                .set(partition.inbox.admission.waiting() as i64);
        }
        let (text, current) = (exposition::text(&registry), local.partitions.iter());
        let current = BTreeSet::from_iter(current.map(|one| one.id.0));
        let mut shown = self.shown_partitions.lock();
        shown.extend(&current);
        match *shown == current {
            true => text,
            false => exposition::without_partitions(&text, &(&*shown - &current)),
        }
    }
}
