//! Connects the recovery of identity (`skep_recovery::identity`) to this broker's router.

use std::sync::Arc;

use futures::future::BoxFuture;
use skep_cluster::identity_gate::IdentityGate;
use skep_cluster::router::Router;
use skep_config::{AuthenticationConfig, BrokerConfig};
use skep_data_dir::{AdminRequest, IdentityFile as _, KeptIdentity};
use skep_gateway::IdentityRecovery;
use skep_protocol::access::IdSet;
use skep_recovery::identity::{Identity, Keeper};
use skep_recovery::in_place::Participation;

use super::facts::OwnPartitions;
use crate::BrokerError;

/// Reads what the last restore has kept.
pub fn open(config: &BrokerConfig, router: &Arc<Router>) -> Result<Arc<Keeper>, BrokerError> {
    let clients = config
        .gateway
        .as_ref()
        .and_then(|it| it.authentication.as_ref());
    let identity = OwnCluster(IdentityRecovery {
        brokers: router.clone(),
        has_only_stored_users: matches!(clients, Some(AuthenticationConfig::Basic(users)) if users.is_empty()),
        external_users: match clients {
            Some(AuthenticationConfig::Basic(users)) => {
                IdSet::Only(users.iter().map(|user| user.name.clone()).collect())
            }
            Some(AuthenticationConfig::Oidc(_)) => IdSet::All,
            None => IdSet::NONE,
        },
    });
    let keeper = Keeper::open(
        config,
        Box::new(identity),
        Some(Box::new(OwnPartitions(router.clone()))),
    )
    .map(Arc::new);
    keeper.map_err(unreadable)
}

/// The gate of a broker whose part in restores is this.
pub fn gate(
    config: &BrokerConfig,
    participation: Participation,
) -> Result<IdentityGate, BrokerError> {
    let kept = KeptIdentity::read(&config.data.directory).map_err(unreadable)?;
    Ok(IdentityGate {
        restore_id: kept.map(|kept| kept.restore_id),
        has_promised: Box::new(move || participation.has_promised()),
    })
}

fn unreadable(error: impl std::fmt::Display) -> BrokerError {
    BrokerError::DataDirectory(format!(
        "{error}. Copy the file from another broker. If the cluster has served clients since its last in-place restore, you can delete it instead"
    ))
}

struct OwnCluster(IdentityRecovery);

impl Identity for OwnCluster {
    fn snapshot(&self, accepts_copy: bool) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        Box::pin(self.0.snapshot(accepts_copy))
    }

    fn replace<'a>(&'a self, snapshot: &'a [u8], id: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.0.replace(snapshot, id))
    }

    fn appoint<'a>(&'a self, request: &'a AdminRequest) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.0.appoint(
            &request.id,
            request.is_client,
            request.password_hash.as_deref(),
        ))
    }
}
