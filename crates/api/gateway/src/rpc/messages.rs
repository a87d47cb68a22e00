//! Calls about messages.

use skep_protocol::values::Message;
use tonic::{Request, Status};

use super::{enter_tenant, terms};
use crate::access::Caller;
use crate::commands::{Gateway, messages};
use crate::proto::{PublishMessageRequest, PublishMessageResponse};
use crate::trace_context;

pub async fn publish(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<PublishMessageRequest>,
) -> Result<PublishMessageResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let trace_parent = trace_context::read(request.metadata().as_ref());
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "PublishMessage", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    let message = Message {
        name: request.name,
        correlation_key: request.correlation_key,
        message_id: request.message_id,
        time_to_live: request.time_to_live,
        variables: request.variables,
        business_id: request.business_id.unwrap_or_default(),
        trace_parent,
        ..Message::default()
    };
    let key = messages::publish(gateway, message, terms).await?.0;
    Ok(PublishMessageResponse {
        key,
        tenant_id: tenant.id().to_owned(),
    })
}
