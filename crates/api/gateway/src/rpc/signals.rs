//! Calls about signals.

use skep_protocol::values::Signal;
use tonic::{Request, Status};

use super::{enter_tenant, terms};
use crate::access::Caller;
use crate::commands::{Gateway, signals};
use crate::proto::{BroadcastSignalRequest, BroadcastSignalResponse};

pub async fn broadcast(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<BroadcastSignalRequest>,
) -> Result<BroadcastSignalResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "BroadcastSignal", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    let signal = Signal {
        signal_name: request.signal_name,
        variables: request.variables,
        ..Signal::default()
    };
    let key = signals::broadcast(gateway, signal, terms).await?.0;
    Ok(BroadcastSignalResponse {
        key,
        tenant_id: tenant.id().to_owned(),
    })
}
