//! Calls about decisions.

use skep_protocol::{RejectionType, Tenant, values};
use tonic::{Request, Status};

use super::{enter_tenant, terms};
use crate::access::Caller;
use crate::commands::Gateway;
use crate::commands::decisions::{self, Evaluated};
use crate::failure::Failure;
use crate::proto::{
    EvaluateDecisionRequest, EvaluateDecisionResponse, EvaluatedDecision, EvaluatedDecisionInput,
    EvaluatedDecisionOutput, MatchedDecisionRule,
};

/// Evaluates a decision. A failed evaluation is a regular answer, not an error.
pub async fn evaluate(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<EvaluateDecisionRequest>,
) -> Result<EvaluateDecisionResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "EvaluateDecision", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    let asked = values::DecisionEvaluation {
        decision_key: request.decision_key,
        decision_id: request.decision_id,
        variables: request.variables,
        ..Default::default()
    };
    let evaluated = decisions::evaluate(gateway, asked, terms).await;
    // That there is no such decision.
    let known = |failure: Failure| {
        failure.known_as(RejectionType::NotFound, RejectionType::InvalidArgument)
    };
    Ok(response(evaluated.map_err(known)?, &tenant))
}

fn response(answer: Evaluated, tenant: &Tenant) -> EvaluateDecisionResponse {
    let Evaluated {
        key,
        failed,
        value: evaluated,
    } = answer;
    EvaluateDecisionResponse {
        decision_key: evaluated.decision_key,
        decision_id: evaluated.decision_id,
        decision_name: evaluated.decision_name,
        decision_version: evaluated.decision_version,
        decision_requirements_id: evaluated.decision_requirements_id,
        decision_requirements_key: evaluated.decision_requirements_key,
        decision_output: if failed {
            String::new()
        } else {
            evaluated.decision_output
        },
        evaluated_decisions: evaluated
            .evaluated_decisions
            .into_iter()
            .map(|it| decision(it, tenant))
            .collect(),
        failed_decision_id: evaluated.failed_decision_id,
        failure_message: evaluated.evaluation_failure_message,
        tenant_id: tenant.id().to_owned(),
        decision_instance_key: key.0,
        decision_evaluation_key: key.0,
    }
}

fn decision(evaluated: values::EvaluatedDecision, tenant: &Tenant) -> EvaluatedDecision {
    let inputs = evaluated.evaluated_inputs.into_iter();
    EvaluatedDecision {
        decision_key: evaluated.decision_key,
        decision_id: evaluated.decision_id,
        decision_name: evaluated.decision_name,
        decision_version: evaluated.decision_version,
        decision_type: evaluated.decision_type,
        decision_output: evaluated.decision_output,
        matched_rules: evaluated.matched_rules.into_iter().map(rule).collect(),
        evaluated_inputs: inputs
            .map(|input| EvaluatedDecisionInput {
                input_id: input.input_id,
                input_name: input.input_name,
                input_value: input.input_value,
            })
            .collect(),
        tenant_id: tenant.id().to_owned(),
        decision_evaluation_instance_key: String::new(),
    }
}

fn rule(matched: values::MatchedRule) -> MatchedDecisionRule {
    let outputs = matched.evaluated_outputs.into_iter();
    MatchedDecisionRule {
        rule_id: matched.rule_id,
        rule_index: matched.rule_index,
        evaluated_outputs: outputs
            .map(|output| EvaluatedDecisionOutput {
                output_id: output.output_id,
                output_name: output.output_name,
                output_value: output.output_value,
            })
            .collect(),
    }
}
