//! The evaluation of conditional start events.

use skep_protocol::values::ConditionalEvaluation;
use tonic::{Request, Status};

use super::{enter_tenant, terms};
use crate::access::Caller;
use crate::commands::{Gateway, conditionals};
use crate::proto::{
    EvaluateConditionalRequest, EvaluateConditionalResponse, ProcessInstanceReference,
};

/// Starts the processes whose conditions are true with the client's variables.
pub async fn evaluate(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<EvaluateConditionalRequest>,
) -> Result<EvaluateConditionalResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "EvaluateConditional", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    let asked = ConditionalEvaluation {
        process_definition_key: request.process_definition_key.unwrap_or(-1),
        variables: request.variables,
        started: Vec::new(),
    };
    let (key, evaluated) = conditionals::evaluate(gateway, asked, terms).await?;
    let started = evaluated.started.into_iter();
    let started = started.map(|started| ProcessInstanceReference {
        process_definition_key: started.process_definition_key,
        process_instance_key: started.process_instance_key,
    });
    Ok(EvaluateConditionalResponse {
        process_instances: started.collect(),
        conditional_evaluation_key: key.0,
        tenant_id: tenant.id().to_owned(),
    })
}
