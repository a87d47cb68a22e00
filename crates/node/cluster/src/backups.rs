//! Backups of a partition, coordinated by its leader: they start when the replica leads, and the
//! replica is notified when they have ended.
//!
//! [`skep_backup::Agreement`] decides which replica does what, and [`crate::backups::parts`] has the
//! tasks of each replica. The leader requests them in the same way from its own node and from others.

pub mod parts;
pub mod steps;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, join_all};
use skep_backup::{Agreement, Cancel, Replicas, list_as_failed, mark_failed};
use skep_backup_service::metrics::TAKE;
use skep_backup_service::settings::BackupSettings;
use skep_config::UploadFrom;
use skep_dispatch::Brokers as _;
use skep_partition::{Event, FrozenBackup, Inbox};
use skep_protocol::node_message::{BackupStep, NodeAnswer, NodeRequest};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{CheckpointId, CheckpointIntent, Command, Key, NodeId, PartitionId, values};
use skep_state::FlushTicket;
use skep_system::clock::now_ms;
use tokio::time::{sleep, timeout};
use tracing::{error, warn};

use crate::backups::parts::BackupParts;
use crate::router::Router;

/// How long recording a failed backup in the store may take.
const NOTE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long an added partition is asked for a checkpoint: far longer than an election takes.
const INVOLVE_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two such requests.
const INVOLVE_PAUSE: Duration = Duration::from_millis(500);

/// Backups of one partition.
pub struct PartitionBackups {
    settings: BackupSettings,
    router: Arc<Router>,
    parts: Arc<BackupParts>,
    begun: BTreeMap<CheckpointId, Begun>,
}

/// A backup that this replica coordinates.
struct Begun {
    cancel: Cancel,
    /// Whether the replica has been notified of the end.
    ended: Arc<AtomicBool>,
}

impl PartitionBackups {
    /// Without any backups. `parts` executes this replica's own tasks.
    pub fn new(
        settings: BackupSettings,
        router: Arc<Router>,
        parts: Arc<BackupParts>,
    ) -> PartitionBackups {
        PartitionBackups {
            settings,
            router,
            parts,
            begun: BTreeMap::new(),
        }
    }

    /// The present voters, and this replica, which may lead before the layout counts it.
    fn replicas(&self, partition: PartitionId) -> Vec<NodeId> {
        let (voters, own) = (self.settings.cluster.replicas(partition.0), self.router.own);
        let missing = (!voters.contains(&own.0)).then_some(own);
        voters.into_iter().map(NodeId).chain(missing).collect()
    }

    /// Records the keys of a flush.
    pub fn written(&self, ticket: &FlushTicket) {
        self.parts.written(ticket);
    }

    /// Keys were written without being recorded: the recorded ones are useless.
    pub fn forget(&self) {
        self.parts.forget();
    }

    /// Starts the backup of a frozen checkpoint, unless it is running. One that has ended is
    /// started again, because the replica may have been notified while it was not the leader;
    /// chunks that are already stored are not uploaded again.
    pub fn begin(&mut self, backup: FrozenBackup, inbox: Inbox) {
        let id = backup.checkpoint_id;
        self.begun
            .retain(|_, begun| !begun.ended.load(Ordering::Acquire));
        if self.begun.contains_key(&id) {
            return;
        }
        let ended = Arc::new(AtomicBool::new(false));
        let begun = Begun {
            cancel: Cancel::new(),
            ended: Arc::clone(&ended),
        };
        let upload = Arc::new(Upload {
            settings: self.settings.clone(),
            router: Arc::clone(&self.router),
            replicas: self.replicas(backup.partition),
            parts: Arc::clone(&self.parts),
            backup,
            cancel: begun.cancel.clone(),
        });
        self.begun.insert(id, begun);
        if upload.backup.partition == DEPLOYMENT_PARTITION {
            self.settings
                .runtime
                .spawn(Arc::clone(&upload).involve_added());
        }
        self.settings.runtime.spawn(async move {
            let result = Arc::clone(&upload).run().await;
            let failure = result.clone().err();
            ended.store(true, Ordering::Release);
            // The partition's state comes first: a store that has just failed may also take long to
            // reject the marker.
            inbox.push(Event::BackupEnded {
                checkpoint_id: id,
                result,
            });
            // Another leader may complete a backup that this one could not.
            if let Some(failure) = failure.filter(|_| upload.leads()) {
                upload.note_failure(&failure).await;
            }
        });
    }

    /// Cancels the backup of a checkpoint whose content was released.
    pub fn give_up(&mut self, id: CheckpointId) {
        if let Some(begun) = self.begun.remove(&id) {
            begun.cancel.cancel();
        }
        self.parts.give_up(id);
    }
}

/// A running backup of the partition.
struct Upload {
    settings: BackupSettings,
    router: Arc<Router>,
    replicas: Vec<NodeId>,
    parts: Arc<BackupParts>,
    backup: FrozenBackup,
    cancel: Cancel,
}

/// Why an upload ends whose frozen state the partition has released.
const CANCELLED: &str = "it was cancelled, because two newer backups have begun or the replica has received a snapshot. Take a new backup, and wait for it before you take the next";

impl Upload {
    async fn run(self: Arc<Self>) -> Result<(), String> {
        let partition = self.backup.partition.0;
        let running = self.settings.metrics.begin(partition, TAKE);
        let result = tokio::select! {
            biased;
            () = self.cancel.cancelled() => Err(CANCELLED.to_owned()),
            result = self.agree() => result,
        };
        running.end(result.is_ok());
        if let Err(failure) = &result {
            warn!(
                partition,
                backup = %self.backup.checkpoint_id,
                failure,
                "the backup failed"
            );
        }
        result
    }

    async fn agree(self: &Arc<Self>) -> Result<(), String> {
        let reach = async |storers| {
            let agreement = Agreement::new(
                Arc::clone(self) as Arc<dyn Replicas>,
                self.router.own,
                self.replicas.clone(),
                storers,
                self.settings.limits.timeout + NOTE_TIMEOUT,
            );
            agreement.reach().await
        };
        let first = self.storers();
        let Err(failure) = reach(first.clone()).await else {
            return Ok(());
        };
        // The leader's upload may have found that its index is damaged.
        let mut others = self.storers();
        others.retain(|node| !first.contains(node));
        if others.is_empty() || !self.leads() {
            return Err(failure);
        }
        let reached = reach(others).await;
        reached.map_err(|other| format!("{failure}. The other replicas have failed too: {other}"))
    }

    /// Asks the added partitions for the checkpoint. The broker that was asked for the backup may
    /// not have known them, and no envelope has to follow.
    async fn involve_added(self: Arc<Self>) {
        let spread = self.settings.cluster.layout().routing.message_partitions;
        // The upload reports an error.
        let count = self.parts.partition_count(&self.backup).unwrap_or(0);
        let value = values::Checkpoint {
            generation: self.backup.generation,
            ..values::Checkpoint::of(self.backup.checkpoint_id)
        };
        let command = &Command::new(Key::NONE, CheckpointIntent::Create, value);
        let router = &Arc::clone(&self.router);
        // The frozen view must not outlive its upload.
        drop(self);
        let ask = |id| async move {
            while router.execute(PartitionId(id), command).await.is_err() {
                sleep(INVOLVE_PAUSE).await;
            }
        };
        // The status of the backup names a partition that has not begun.
        let _ = timeout(INVOLVE_TIMEOUT, join_all((spread + 1..=count).map(ask))).await;
    }

    /// The replicas that may upload, in the order in which they are asked.
    fn storers(&self) -> Vec<NodeId> {
        let own = self.router.own;
        let followers = self.replicas.iter().filter(|node| **node != own);
        match self.settings.upload_from {
            UploadFrom::Leader if !self.parts.lacks_index(&self.backup) => vec![own],
            UploadFrom::Leader | UploadFrom::Follower => followers.chain([&own]).copied().collect(),
        }
    }

    /// Records the failure in the store, if possible, for everyone who reads the backup's status.
    async fn note_failure(&self, failure: &str) {
        // The marker has no partition count.
        let (options, identity) = (self.parts.options(), self.parts.identity(&self.backup, 0));
        let noted = mark_failed(
            &*self.settings.store,
            &identity,
            failure,
            now_ms(),
            &options.retry,
        );
        let problem = match timeout(NOTE_TIMEOUT, noted).await {
            Ok(Ok(())) => {
                return list_as_failed(&*self.settings.store, identity.backup_id, now_ms()).await;
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no answer within {NOTE_TIMEOUT:?}"),
        };
        let partition = self.backup.partition.0;
        warn!(
            partition,
            problem,
            "the failure could not be recorded in the backup store, only in the partition's state"
        );
    }
}

impl Replicas for Upload {
    fn leads(&self) -> bool {
        let here = self.router.local.partitions.get(self.backup.partition);
        here.is_some_and(|here| here.leads())
    }

    fn has_left(&self, node: NodeId) -> bool {
        let voters = self.settings.cluster.replicas(self.backup.partition.0);
        node != self.router.own && !voters.contains(&node.0)
    }

    fn ask(
        &self,
        node: NodeId,
        step: BackupStep,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<NodeAnswer, String>> {
        let request = NodeRequest::Backup {
            partition: self.backup.partition,
            checkpoint: self.backup.checkpoint_id,
            generation: self.backup.generation,
            step,
        };
        let router = Arc::clone(&self.router);
        async move {
            if node == router.own {
                return Ok(router.local.answer(request).await);
            }
            let request = request.encode().into();
            let answer = router.nodes.ask(node, request, time_limit).await;
            let answer = answer.map_err(|error| error.to_string())?;
            NodeAnswer::decode(&answer).map_err(|error| error.to_string())
        }
        .boxed()
    }

    fn differs(&self, node: NodeId) {
        self.settings.metrics.differs(self.backup.partition.0);
        error!(
            partition = self.backup.partition.0,
            backup = %self.backup.checkpoint_id,
            broker = node.0,
            "this replica's content differs from that of the others, which is a bug. Stop the broker, delete the partition's directory and start the broker again: it gets a snapshot from the others. Please report this"
        );
    }
}
