//! What a gateway must know of the cluster's recorded protection.

use std::fmt::Debug;

use futures::future::BoxFuture;
use skep_dispatch::BrokerError;

use super::Rule;
use crate::config::GatewayConfig;
use crate::failure::Failure;

/// Holds requests back until the node is known to make all checks that the data requires.
pub trait ProtectionGate: Debug + Send + Sync {
    /// Whether that is known. It never becomes false again.
    fn is_verified(&self) -> bool;

    /// Why a request must be refused until then, if it must. It may wait for a few seconds.
    fn client_refusal(&self, needs_data: bool) -> BoxFuture<'_, Option<String>>;
}

impl GatewayConfig {
    /// The check that a request must pass before its admission; `None` once the node is verified.
    pub fn gate(&self, rule: impl FnOnce() -> Rule) -> Option<BoxFuture<'_, Result<(), Failure>>> {
        let gate = self.protection.as_ref().filter(|it| !it.is_verified())?;
        let rule = Some(rule()).filter(|rule| *rule != Rule::Open)?;
        Some(Box::pin(async move {
            match gate.client_refusal(rule != Rule::Diagnostic).await {
                Some(message) => Err(BrokerError::NotActive { message }.into()),
                None => Ok(()),
            }
        }))
    }
}
