//! Evaluated decisions, and the XML of decisions.

use axum::http::StatusCode;
use skep_query::{Condition, Entity};

use super::ask::not_found;
use super::definitions::xml;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// Gets an evaluated decision with its inputs and matched rules.
pub async fn get_decision_instance(call: Call) -> Answered {
    let entity = Entity::DecisionInstance;
    let key = call.asked.parameter(0);
    let parts = key.split_once('-');
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let evaluation = parts
        .filter(|(_, index)| is_number(index))
        .and_then(|(evaluation, _)| evaluation.parse().ok().filter(|_| is_number(evaluation)));
    let Some(evaluation) = evaluation else {
        let detail = format!(
            "Expected the key of an evaluated decision, such as 2251799813685249-1, but the path has '{key}'"
        );
        return Err(Problem::new(
            StatusCode::BAD_REQUEST,
            "INVALID_ARGUMENT",
            detail,
        ));
    };
    let Some(partition) = call.indexes.partition_of(entity, evaluation)? else {
        return Err(not_found(entity, key));
    };
    let condition = Condition::is("decisionEvaluationInstanceKey", key);
    let also = ["evaluatedInputs", "matchedRules"];
    let row = call
        .indexes
        .first(partition, entity, condition, &also)
        .await?;
    row.map(Reply::Json).ok_or_else(|| not_found(entity, key))
}

/// Gets the XML of the file that contains a decision.
pub async fn get_decision_definition_xml(call: Call) -> Answered {
    let decision = call
        .indexes
        .known(Entity::DecisionDefinition, call.key()?, &[]);
    let requirements = decision.await?.key("decisionRequirementsKey").unwrap_or(-1);
    xml(
        &call.of_tenants(),
        Entity::DecisionRequirements,
        requirements,
    )
    .await
}

/// Gets the XML of a decision requirements graph.
pub async fn get_decision_requirements_xml(call: Call) -> Answered {
    xml(&call, Entity::DecisionRequirements, call.key()?).await
}
