//! Opens the store and the data of a standby.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::standby_steps::{Report, Step};
use skep_admin::{Admin, Reply, RequestError, StandbyStep};
use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_backup_service::store::{line, open_for_standby, place};
use skep_blob::{BlobRef, ReadOnlyStore};
use skep_cluster::membership::Membership;
use skep_cluster::role::{NodeRole, StandbyParts};
use skep_cluster::router::Router;
use skep_cluster::standby_reads::Reads;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::{DataDirState, inspect_data_dir};
use skep_partition::Bookkeeping;
use skep_partition::admission::NodeResources;
use skep_protocol::NodeId;
use skep_protocol::node_message::SiteRole;
use skep_recovery::standby::StandbyData;
use skep_recovery::standby::follow::{Follower, Settings};
use skep_recovery::standby::sites::{Peers, Site, SiteOptions};
use skep_system::clock::{SystemClock, now_ms};

use super::checks::{StandbyError, check_store, first_look};
use super::node::{Standby, StandbyHost};
use crate::BrokerError;
use crate::cluster::{make_router, open_indexes};
use crate::operations::admin_of;

/// The backup store, and what has been loaded from it.
struct Followed {
    writable: BlobRef,
    /// The same store, read-only.
    store: BlobRef,
    data: Arc<StandbyData>,
    follower: Follower,
}

impl Followed {
    async fn open(
        config: &BrokerConfig,
        keeper: &KeeperSettings,
    ) -> Result<Followed, StandbyError> {
        let backup = &config.backup;
        let store = backup
            .store
            .as_ref()
            .filter(|_| backup.enabled && backup.continuous.is_some());
        let has_data = matches!(
            inspect_data_dir(&config.data.directory)?,
            DataDirState::Standby(_)
        );
        let writable = open_for_standby(store.ok_or(StandbyError::NoStore)?, backup, has_data)?;
        let store = Arc::new(ReadOnlyStore::new(Arc::clone(&writable)));
        first_look(check_store(&*store, config), has_data).await?;
        let data = tokio::task::block_in_place(|| {
            StandbyData::open(config, store.clone(), keeper.zone.clone())
        })?;
        let settings = Settings {
            partition_count: config.partitions_count(),
            state_version_max: Bookkeeping::VERSION,
            delay: config.standby.delay,
            token: data.token(),
        };
        let follower = Follower::new(store.clone(), data.clone(), Arc::new(SystemClock), settings);
        first_look(async { Ok(follower.open().await?) }, has_data).await?;
        Ok(Followed {
            writable,
            store,
            data,
            follower,
        })
    }
}

impl Standby {
    /// Opens a standby, with a router that reads from it. Writes nothing to the store.
    pub async fn open(
        config: &BrokerConfig,
        keeper: &KeeperSettings,
        time_limit: Duration,
    ) -> Result<Arc<Standby>, BrokerError> {
        let Followed {
            writable,
            store,
            data,
            follower,
        } = Followed::open(config, keeper).await?;
        let options = SiteOptions {
            cluster: line(&config.cluster_name),
            place: place(&config.data.directory),
            token: data.token(),
            layout: Layout::clone(&config.cluster.layout()).settled(),
            delay: config.standby.delay,
            lease: config.standby.lease,
        };
        let config = Arc::new(config.clone());
        let reads = Arc::new(Reads::new(config.clone(), data.clone(), follower.clone()));
        let resources = NodeResources::new(config.memory);
        let role = NodeRole::Standby(StandbyParts {
            reads: Arc::clone(&reads),
            indexes: open_indexes(&config, &resources)?,
        });
        let (router, _) = make_router(&config, role, resources, Arc::default());
        skep_cluster::layout::open(&config, &router);
        router
            .view
            .allow_feature_level(config.cluster.max_feature_level, false);
        router.view.set_site(SiteRole::Standby);
        reads.publish(&router.view);
        let host = StandbyHost {
            data: data.clone(),
            follower: follower.clone(),
        };
        Ok(Arc::new_cyclic(|own| {
            let peers = Arc::new(StandbyPeers {
                router: Arc::clone(&router),
                own: Weak::clone(own),
                time_limit,
            });
            let pollers = options.layout.brokers.range(..config.node_id);
            follower.share_polls(peers.clone(), pollers.copied().collect());
            let clock = Arc::new(SystemClock);
            Standby {
                membership: Membership::new(&config, &router, None, Box::new(host)),
                site: Site::new(writable, follower.clone(), peers, clock, options),
                started_at_ms: now_ms(),
                router,
                config,
                store,
                data,
                follower,
                reads,
            }
        }))
    }
}

struct StandbyPeers {
    router: Arc<Router>,
    /// It owns these peers, hence the weak reference.
    own: Weak<Standby>,
    time_limit: Duration,
}

impl Peers for StandbyPeers {
    fn step(&self, broker: u32, step: Step) -> BoxFuture<'_, Reply<Report>> {
        Box::pin(async move {
            let stopping = || RequestError::Unavailable("The broker is stopping".to_owned());
            let admin: Arc<dyn Admin> = match NodeId(broker) {
                other if other != self.router.own => admin_of(&self.router, other, self.time_limit),
                _ => self.own.upgrade().ok_or_else(stopping)?,
            };
            admin.call(StandbyStep { step }).await
        })
    }
}
