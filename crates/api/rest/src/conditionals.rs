//! The evaluation of conditional start events.

use skep_gateway::commands::conditionals;
use skep_protocol::values::ConditionalEvaluation;

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, Key, answers, requests};

requests! {
    /// Variables for the conditions of start events.
    ConditionsToEvaluate {
        /// Each new instance gets them.
        variables: Document,
        /// The definition whose start events are evaluated; if not given, those of the latest
        /// versions of all processes.
        process_definition_key: Option<Key>,
        tenant_id: Option<String>,
    }
}

answers! {
    /// The instances that were started.
    EvaluatedConditions {
        conditional_evaluation_key: Key,
        tenant_id: String,
        process_instances: Vec<StartedProcessInstance>,
    }
    /// An instance whose condition was true.
    StartedProcessInstance { process_definition_key: Key, process_instance_key: Key }
}

/// Starts the processes whose conditions are true with the client's variables.
pub async fn evaluate(
    asked: Asked,
    sent: ConditionsToEvaluate,
) -> Result<Json<EvaluatedConditions>, Problem> {
    let tenant = asked.enter_tenant(sent.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    if sent.variables.0.is_none() {
        return Err(Problem::invalid_argument("No variables provided."));
    }
    let evaluation = ConditionalEvaluation {
        process_definition_key: sent.process_definition_key.map_or(-1, |key| key.0),
        variables: sent.variables.text(),
        started: Vec::new(),
    };
    let (key, evaluated) = conditionals::evaluate(&asked.gateway, evaluation, terms).await?;
    let started = evaluated.started.into_iter();
    let started = started.map(|started| StartedProcessInstance {
        process_definition_key: Key(started.process_definition_key),
        process_instance_key: Key(started.process_instance_key),
    });
    Ok(Json(EvaluatedConditions {
        conditional_evaluation_key: Key(key.0),
        tenant_id: tenant.id().to_owned(),
        process_instances: started.collect(),
    }))
}
