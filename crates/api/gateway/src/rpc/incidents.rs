//! Calls about incidents.

use skep_protocol::RejectionType;
use tonic::{Request, Status};

use super::terms;
use crate::access::Caller;
use crate::commands::{Gateway, incidents};
use crate::failure::Failure;
use crate::proto::{ResolveIncidentRequest, ResolveIncidentResponse};

pub async fn resolve(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<ResolveIncidentRequest>,
) -> Result<ResolveIncidentResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let resolved = incidents::resolve(gateway, request.get_ref().incident_key, terms).await;
    // That a job has no retries left.
    let known =
        |failure: Failure| failure.known_as(RejectionType::InvalidState, RejectionType::NotFound);
    resolved.map_err(known)?;
    Ok(ResolveIncidentResponse {})
}
