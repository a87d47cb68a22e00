//! Calls about variables.

use skep_protocol::values::VariableDocument;
use tonic::{Request, Status};

use super::terms;
use crate::access::Caller;
use crate::commands::{Gateway, variables};
use crate::proto::{SetVariablesRequest, SetVariablesResponse};

pub async fn set(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<SetVariablesRequest>,
) -> Result<SetVariablesResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let document = VariableDocument {
        scope_key: request.element_instance_key,
        local: request.local,
        variables: request.variables,
    };
    let key = variables::set(gateway, document, terms).await?.0;
    Ok(SetVariablesResponse { key })
}
