//! Lets the management API admit the callers of this gateway.

use std::sync::Arc;

use http::HeaderMap;
use skep_gateway::access::{Admission, Rule};
use skep_gateway::config::GatewayConfig;
use skep_gateway::incoming::Client;
use skep_protocol::Actor;
use skep_protocol::access::{IdSet, Permission, ResourceType};

use crate::problem::Problem;

/// Checks requests that another server has received.
pub struct PermissionCheck(Arc<Admission>);

impl PermissionCheck {
    /// `None` if the gateway does not authenticate its callers.
    pub fn of(config: &GatewayConfig) -> Option<PermissionCheck> {
        Admission::of(config, config.directory.as_ref()?).map(PermissionCheck)
    }

    /// Requires credentials with a permission on `*`. During an outage, the last known rights
    /// suffice if the request `is_diagnostic`. An error is a status with its reason.
    pub async fn require(
        &self,
        headers: &HeaderMap,
        client: Client,
        (on, permission): (ResourceType, Permission),
        is_diagnostic: bool,
    ) -> Result<Option<Arc<Actor>>, (u16, String)> {
        let check = async |rule| {
            let caller = self.0.admit(headers, &client.0, rule).await;
            let checked = caller.and_then(|caller| {
                caller
                    .require(on, permission, IdSet::WILDCARD)
                    .map(|()| caller.actor())
            });
            checked.map_err(|failure| {
                let (status, _, detail) = Problem::from(failure).parts();
                (status, detail)
            })
        };
        match check(Rule::All(on, permission)).await {
            // A refusal by outdated rights would look final.
            Err(outage @ (503, _)) if is_diagnostic => {
                check(Rule::Diagnostic).await.or(Err(outage))
            }
            checked => checked,
        }
    }
}
