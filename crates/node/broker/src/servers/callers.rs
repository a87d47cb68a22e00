//! Connects the management API to the gateway's check of permissions.

use futures::future::BoxFuture;
use skep_gateway::{Client, GatewayConfig};
use skep_management::{Api, Callers, Checked, HeaderMap, Required};
use skep_rest::PermissionCheck;

/// Lets the management API admit the callers of a gateway.
pub fn admit(api: &Api, gateway: &GatewayConfig) {
    if let Some(check) = PermissionCheck::of(gateway) {
        api.admit(Box::new(OfGateway(check)));
    }
}

struct OfGateway(PermissionCheck);

impl Callers for OfGateway {
    fn check<'a>(&'a self, headers: &'a HeaderMap, required: Required) -> BoxFuture<'a, Checked> {
        let Required {
            resource_type,
            permission,
            is_diagnostic,
            from,
        } = required;
        Box::pin(self.0.require(
            headers,
            Client::at(from),
            (resource_type, permission),
            is_diagnostic,
        ))
    }
}
