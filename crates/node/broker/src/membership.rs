//! Connects `skep_cluster::membership` to the backup store of a primary.

use std::sync::Arc;

use skep_backup_service::store::{Continuity, OwnedStore, StoreOfBroker};
use skep_cluster::membership::{Host, Membership};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_data_dir::DataDir;

struct Primary {
    continuity: Arc<Continuity>,
    store: Option<Arc<OwnedStore>>,
}

impl Host for Primary {
    fn store(&self) -> Option<&OwnedStore> {
        self.store.as_deref()
    }

    fn branch(&self, has_all_work: bool) {
        self.continuity.branch(has_all_work);
    }
}

/// For a broker that has not started its replicas yet.
pub fn open(
    config: &BrokerConfig,
    router: &Arc<Router>,
    data: &DataDir,
    store: Option<&StoreOfBroker>,
    continuity: &Arc<Continuity>,
) -> Arc<Membership> {
    let host = Primary {
        continuity: Arc::clone(continuity),
        store: store.map(|store| Arc::clone(&store.owned)),
    };
    Membership::new(
        &Arc::new(config.clone()),
        router,
        data.restored().cloned(),
        Box::new(host),
    )
}
