//! Opens the store and the data of a standby.

use std::sync::Arc;

use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_backup_service::store::{line, open_for_standby, place};
use skep_blob::ReadOnlyStore;
use skep_cluster::membership::Membership;
use skep_cluster::router::Router;
use skep_cluster::standby_reads::Reads;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::{DataDirState, inspect_data_dir};
use skep_partition::Bookkeeping;
use skep_protocol::node_message::SiteRole;
use skep_recovery::standby::StandbyData;
use skep_standby::follow::{Follower, Settings};
use skep_standby::sites::{Peers, Site, SiteOptions};
use skep_system::clock::{SystemClock, now_ms};

use super::checks::{StandbyError, check_store, first_look};
use super::node::{Standby, StandbyHost};

impl Standby {
    /// Opens a standby, and lets the router read from it. Writes nothing to the store.
    pub async fn open(
        config: &BrokerConfig,
        keeper: &KeeperSettings,
        router: &Arc<Router>,
        peers: Arc<dyn Peers>,
    ) -> Result<Arc<Standby>, StandbyError> {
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
        let clock = Arc::new(SystemClock);
        let follower = Follower::new(store.clone(), data.clone(), clock.clone(), settings);
        first_look(async { Ok(follower.open().await?) }, has_data).await?;
        let options = SiteOptions {
            cluster: line(&config.cluster_name),
            place: place(&config.data.directory),
            token: data.token(),
            layout: Layout::clone(&config.cluster.layout()).settled(),
            delay: config.standby.delay,
            lease: config.standby.lease,
        };
        let config = Arc::new(config.clone());
        let reads = || Arc::new(Reads::new(config.clone(), data.clone(), follower.clone()));
        let reads = Arc::clone(router.local.standby.get_or_init(reads));
        router
            .view
            .allow_feature_level(config.cluster.max_feature_level, false);
        router.view.set_site(SiteRole::Standby);
        reads.publish(&router.view);
        let pollers = options.layout.brokers.range(..config.node_id);
        follower.share_polls(peers.clone(), pollers.copied().collect());
        let host = StandbyHost {
            data: data.clone(),
            follower: follower.clone(),
        };
        Ok(Arc::new(Standby {
            membership: Membership::new(&config, router, None, Box::new(host)),
            site: Site::new(writable, follower.clone(), peers, clock, options),
            router: Arc::clone(router),
            started_at_ms: now_ms(),
            config,
            store,
            data,
            follower,
            reads,
        }))
    }
}
