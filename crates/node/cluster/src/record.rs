//! Connects the cluster record (`skep_record`) to a broker: proposes the facts that the broker
//! observes, and makes it act on the recorded ones.
//!
//! **Invariant**: no partition waits for the record.

pub(crate) mod handshake;
mod host;
pub mod wire;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use skep_admin::record::ProcessingPhase;
use skep_admin::{ChangeProcessing, Ownership, Reply, RequestError};
use skep_config::{BrokerConfig, Layout};
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_partition::admission::NodeResources;
use skep_protocol::{Feature, FeatureLevel, NodeId, PartitionId};
use skep_record::limits::RETRY_PAUSE;
use skep_record::switches::Phase;
use skep_record::{ClusterRecord, Identity, RecordStatus, Register, Timeline};
use skep_system::clock::{now_ms, process_nonce};
use skep_system::shutdown::unless;
use skep_transport::STANDBY_INCARNATION;
use tokio::time::sleep;
use tracing::debug;

use self::host::{BrokerHost, Storage};
use crate::peers::Peers;
use crate::roll_call::Standing;
use crate::router::Router;

/// How often the facts that send no notification are compared, in memory.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

const NO_RECORD: &str = "This broker has no cluster record. It is created once a partition has a leader, and a broker with a new data directory gets it when a majority has admitted it";
const NO_PAUSES: &str = "Processing can be paused from feature level 6. Finish the upgrade, or wait until a partition has a leader. Nothing was executed";
const EXPORT_WAITS: &str = "exporters wait until this broker reaches a majority of the brokers, because exporting may have been paused while it was down. Start the others, or send POST /actuator/exporting/resume to this broker";

/// A broker's use of the cluster record.
pub struct RecordService {
    /// Its replica.
    pub register: Arc<Register>,
    router: Arc<Router>,
    exporters: Arc<Exporters>,
    config: BrokerConfig,
    /// The number of partitions with messages, if the data comes from a restore.
    restored_routing: Option<u32>,
}

/// Reads the stored copy and applies its switches. Call it before the partitions start.
pub fn open_register(
    config: &BrokerConfig,
    data: &DataDir,
    standing: &Standing,
    nodes: &Arc<Peers>,
    (exporters, resources): (&Arc<Exporters>, &Arc<NodeResources>),
) -> io::Result<Arc<Register>> {
    let ownership = standing.ownership().cloned();
    let own = Identity {
        node: config.node_id,
        directory: ownership.as_ref().map(|it| it.directories().0),
        first_members: config.cluster.layout().brokers.clone(),
    };
    let storage = Storage {
        directory: data.path().to_owned(),
        ownership,
    };
    let stored = storage.load()?;
    let host = Arc::new(BrokerHost::new(storage, nodes, exporters, resources));
    let register = Arc::new(Register::new(own, stored, host, process_nonce()));
    if let Some(record) = register.record() {
        exporters.set_cluster_id(&record.cluster_id);
    }
    Ok(register)
}

/// Sets a switch of the cluster, from the broker with this register and id.
pub async fn set_switch(
    (register, node): (&Register, u32),
    phase: impl Phase,
    time_limit: Duration,
) -> Reply<()> {
    let changed = register.set_switch(phase, now_ms(), time_limit);
    changed.await.map_err(|error| RequestError::Failed(format!(
        "The change is in effect on broker {node} and spreads from there, but {error}. Then repeat the request"
    )))
}

impl RecordService {
    /// For a primary with this register.
    pub fn new(
        config: &BrokerConfig,
        data: &DataDir,
        register: Arc<Register>,
        router: &Arc<Router>,
        exporters: &Arc<Exporters>,
    ) -> RecordService {
        RecordService {
            register,
            router: Arc::clone(router),
            exporters: Arc::clone(exporters),
            config: config.clone(),
            restored_routing: data
                .restored()
                .map(|it| it.message_partitions.unwrap_or(it.partition_count)),
        }
    }

    /// This broker's copy, for operators.
    pub fn status(&self) -> Reply<RecordStatus> {
        let status = self.register.status();
        status.ok_or_else(|| RequestError::NotFound(NO_RECORD.to_owned()))
    }

    /// Pauses or resumes processing on all brokers.
    pub async fn change_processing(
        &self,
        request: ChangeProcessing,
        time_limit: Duration,
    ) -> Reply<()> {
        let phase = match request.is_paused {
            true => ProcessingPhase::Paused,
            false => ProcessingPhase::Processing,
        };
        if self.router.view.feature_level().supports(Feature::Pauses)
            || self.register.switches().processing.phase == ProcessingPhase::Paused
        {
            return set_switch((&self.register, self.config.node_id), phase, time_limit).await;
        }
        match request.is_paused {
            true => Err(RequestError::Conflict(NO_PAUSES.to_owned())),
            false => Ok(()),
        }
    }

    /// The layout for the backup store, unless it is changing, and a future for the next change.
    pub fn layout_to_store(&self) -> (Option<Layout>, impl Future<Output = ()> + use<>) {
        let changed = self.register.changed();
        let record = self.register.record().filter(|it| it.change.is_none());
        (record.map(|it| it.layout()), changed)
    }

    /// Why exporters do not run, if the record is the reason.
    pub fn problem(&self) -> Option<String> {
        let is_due = || self.exporters.all().iter().any(|it| it.feed.orders().leads);
        (!self.register.is_current() && is_due()).then(|| EXPORT_WAITS.to_owned())
    }

    /// Replicates the record until `stop`.
    pub async fn run(self: Arc<Self>, stop: impl Future<Output = ()>) {
        let running = async {
            tokio::join!(self.register.run(), self.maintain());
        };
        unless(stop, running).await;
        self.register.close().await;
    }

    async fn maintain(&self) {
        loop {
            // Registered before the checks, so that no change in between is missed.
            let record_changed = self.register.changed();
            let mut view_changed = std::pin::pin!(self.router.view.changed.notified());
            view_changed.as_mut().enable();
            self.enforce();
            if let Err(error) = self.propose().await {
                debug!(%error, "the cluster record cannot be updated yet");
                if self.register.has_quorum() {
                    sleep(RETRY_PAUSE).await;
                }
            }
            tokio::select! {
                () = record_changed => {}
                () = view_changed => {}
                () = sleep(CHECK_INTERVAL) => {}
            }
        }
    }

    fn enforce(&self) {
        let Router {
            nodes, view, local, ..
        } = &*self.router;
        // The rest of a superseded site never forms a majority again, and has to finish exporting.
        if nodes.has_refused(STANDBY_INCARNATION) && local.fence.get().is_on() {
            self.register.assume_current();
        }
        // They connected before both had a record. The next handshake refuses them.
        for node in self.register.foreign_brokers() {
            nodes.disconnect(NodeId(node));
        }
        let Some(record) = self.register.record() else {
            return;
        };
        view.set_recorded_level(FeatureLevel(record.feature_level));
        self.exporters.set_cluster_id(&record.cluster_id);
        if let Some(reason) = conflict(&record, self.restored_routing)
            && local.partitions.iter().any(|one| one.failure().is_none())
        {
            local.partitions.stop_all(&reason);
        }
    }

    async fn propose(&self) -> Result<(), skep_record::ChangeError> {
        let (view, Some(ownership)) = (&self.router.view, self.router.local.role.ownership())
        else {
            return Ok(());
        };
        let (layout, node) = (self.config.cluster.layout(), self.config.node_id);
        if !layout.brokers.contains(&node) {
            return Ok(());
        }
        let (mut led, level) = (view.led(), view.allowed_level());
        // A leader shows that these brokers run a cluster, and do not wait for lost data.
        let may_create = !led.is_empty();
        led.extend(ownership.led());
        // Only one broker names the timeline, since the others may learn of a new one later.
        let timeline = view
            .leads(PartitionId(1))
            .then(|| self.exporters.timeline());
        let claim = self.exporters.store().and_then(|it| it.ownership());
        let claim = claim.filter(|it| timeline.is_some() && it.revision > 0);
        let edit = |record: &mut ClusterRecord| {
            // A later revision alone is worth a version only during a change. A broker that returns
            // then would take the sessions that it has missed for those of a clone.
            let is_recorded = |new: &Ownership| {
                record.ownership.iter().any(|it| {
                    (&it.store, it.verdict) == (&new.store, new.verdict)
                        && (record.change.is_none() || it.revision >= new.revision)
                })
            };
            if !claim.iter().all(is_recorded) {
                record.ownership.clone_from(&claim);
            }
            record.led_partitions.extend(&led);
            if let Some(member) = record.members.get_mut(&node) {
                member.zone.clone_from(&self.config.cluster.zone);
            }
            record.feature_level = record.feature_level.max(level.0);
            if let Some(name) = timeline {
                record.timeline = Some(Timeline {
                    number: name.number,
                    id: format!("{:016x}", name.id),
                });
            }
        };
        let first =
            (may_create && self.register.record().is_none()).then(|| first_version(&layout));
        self.register.reconcile(first.as_ref(), edit).await
    }
}

fn first_version(layout: &Layout) -> ClusterRecord {
    let mut record = ClusterRecord {
        feature_level: FeatureLevel::MINIMUM.0,
        ..ClusterRecord::default()
    };
    record.set_layout(layout.clone());
    record
}

/// Why a broker with restored data must not run its partitions.
fn conflict(record: &ClusterRecord, restored_routing: Option<u32>) -> Option<String> {
    let recorded = record.routing.message_partitions;
    let own = restored_routing.filter(|own| *own != recorded)?;
    Some(format!(
        "the cluster record routes messages to {recorded} partitions, but this broker's data to {own}. Move its data directory aside, and restore it like those of the others"
    ))
}
