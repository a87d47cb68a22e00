//! Evaluation of decisions.

use skep_gateway::commands::decisions::{self, Evaluated};
use skep_protocol::{Tenant, values};

use super::asked::{Asked, Json};
use super::dry_runs::{DRY_RUN, is_wanted};
use super::problem::Problem;
use super::shape::{Document, Key, answers, requests};

requests! {
    /// Which decision to evaluate. Either a key or an id is needed.
    DecisionToEvaluate {
        decision_definition_key: Option<Key>,
        /// The decision's id in its model; its latest version is evaluated.
        decision_definition_id: Option<String>,
        variables: Document,
        tenant_id: Option<String>,
    }
}

answers! {
    /// The result of an evaluation. Values are JSON text.
    DecisionEvaluation {
        decision_definition_id: String,
        decision_definition_key: Key,
        decision_definition_name: String,
        decision_definition_version: i32,
        decision_evaluation_key: Key,
        decision_instance_key: Key,
        decision_requirements_id: String,
        decision_requirements_key: Key,
        evaluated_decisions: Vec<EvaluatedDecision>,
        /// The decision that failed, if one did.
        failed_decision_definition_id: Option<String>,
        failure_message: Option<String>,
        output: String,
        tenant_id: String,
    }
    /// A decision that was evaluated: the one that was asked for, or one that it requires.
    EvaluatedDecision {
        decision_definition_id: String,
        decision_definition_name: String,
        decision_definition_version: i32,
        decision_definition_type: String,
        decision_definition_key: Key,
        decision_evaluation_instance_key: String,
        output: String,
        tenant_id: String,
        matched_rules: Vec<MatchedRule>,
        evaluated_inputs: Vec<EvaluatedInput>,
    }
    /// A rule whose conditions held.
    MatchedRule {
        rule_id: String,
        /// Its place in the table, from 1.
        rule_index: i32,
        evaluated_outputs: Vec<EvaluatedOutput>,
    }
    /// An input of a table.
    EvaluatedInput { input_id: String, input_name: String, input_value: String }
    /// An output of a rule.
    EvaluatedOutput {
        output_id: String,
        output_name: String,
        output_value: String,
        rule_id: String,
        rule_index: i32,
    }
}

/// Evaluates a decision. A failed evaluation is a regular answer.
pub async fn evaluate(
    asked: Asked,
    sent: DecisionToEvaluate,
) -> Result<Json<DecisionEvaluation>, Problem> {
    let tenant = asked.enter_tenant(sent.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    let id = sent.decision_definition_id.filter(|id| !id.is_empty());
    let names = "[decisionDefinitionId, decisionDefinitionKey]";
    let (decision_id, decision_key) = match (id, sent.decision_definition_key) {
        (Some(id), None) => (id, -1),
        (None, Some(Key(key))) => (String::new(), key),
        (Some(_), Some(_)) => {
            let detail = format!("Only one of {names} is allowed.");
            return Err(Problem::invalid_argument(detail));
        }
        (None, None) => {
            let detail = format!("At least one of {names} is required.");
            return Err(Problem::invalid_argument(detail));
        }
    };
    let decision = values::DecisionEvaluation {
        decision_id,
        decision_key,
        variables: sent.variables.text(),
        ..Default::default()
    };
    let evaluated = match is_wanted(&asked.query, &[DRY_RUN])? {
        true => decisions::dry_run(&asked.gateway, decision, terms).await?,
        false => decisions::evaluate(&asked.gateway, decision, terms).await?,
    };
    Ok(Json(evaluation(evaluated, &tenant)))
}

fn evaluation(answer: Evaluated, tenant: &Tenant) -> DecisionEvaluation {
    let Evaluated { key, failed, value } = answer;
    let decisions = value.evaluated_decisions.into_iter().enumerate();
    let present = |text: String| Some(text).filter(|text| !text.is_empty());
    DecisionEvaluation {
        decision_definition_id: value.decision_id,
        decision_definition_key: Key(value.decision_key),
        decision_definition_name: value.decision_name,
        decision_definition_version: value.decision_version,
        decision_evaluation_key: Key(key.0),
        decision_instance_key: Key(key.0),
        decision_requirements_id: value.decision_requirements_id,
        decision_requirements_key: Key(value.decision_requirements_key),
        evaluated_decisions: decisions
            .map(|(index, decision)| {
                evaluated(format!("{}-{}", key.0, index + 1), decision, tenant)
            })
            .collect(),
        failed_decision_definition_id: present(value.failed_decision_id),
        failure_message: present(value.evaluation_failure_message),
        output: if failed {
            "null".to_owned()
        } else {
            value.decision_output
        },
        tenant_id: tenant.id().to_owned(),
    }
}

fn evaluated(
    instance: String,
    decision: values::EvaluatedDecision,
    tenant: &Tenant,
) -> EvaluatedDecision {
    let inputs = decision.evaluated_inputs.into_iter();
    EvaluatedDecision {
        decision_definition_id: decision.decision_id,
        decision_definition_name: decision.decision_name,
        decision_definition_version: decision.decision_version,
        decision_definition_type: decision.decision_type,
        decision_definition_key: Key(decision.decision_key),
        decision_evaluation_instance_key: instance,
        output: decision.decision_output,
        tenant_id: tenant.id().to_owned(),
        matched_rules: decision.matched_rules.into_iter().map(matched).collect(),
        evaluated_inputs: inputs
            .map(|input| EvaluatedInput {
                input_id: input.input_id,
                input_name: input.input_name,
                input_value: input.input_value,
            })
            .collect(),
    }
}

fn matched(rule: values::MatchedRule) -> MatchedRule {
    let outputs = rule.evaluated_outputs.into_iter();
    MatchedRule {
        evaluated_outputs: outputs
            .map(|output| EvaluatedOutput {
                output_id: output.output_id,
                output_name: output.output_name,
                output_value: output.output_value,
                rule_id: rule.rule_id.clone(),
                rule_index: rule.rule_index,
            })
            .collect(),
        rule_id: rule.rule_id,
        rule_index: rule.rule_index,
    }
}
