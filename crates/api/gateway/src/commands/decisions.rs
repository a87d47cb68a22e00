//! Evaluation of decisions.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::DecisionEvaluation;
use skep_protocol::{Command, DecisionEvaluationIntent, Intent, Key, RecordValue};
use skep_protocol::{Rejection, RejectionType};

use super::{Gateway, Terms, check_name, dry_runs, variables_of};
use crate::failure::Failure;
use crate::retry;

/// An evaluated decision.
pub struct Evaluated {
    pub key: Key,
    /// Whether the evaluation failed, which is a regular answer and not an error.
    pub failed: bool,
    pub value: DecisionEvaluation,
}

fn command(mut asked: DecisionEvaluation, terms: &Terms) -> Result<Command, Failure> {
    check_name("decision id", &asked.decision_id)?;
    asked.variables = variables_of(asked.variables)?;
    let intent = DecisionEvaluationIntent::Evaluate;
    Ok(terms.sign(Command::new(Key::NONE, intent, asked)))
}

/// Evaluates a decision without recording it. The result has no key.
pub async fn dry_run(
    gateway: &Gateway,
    asked: DecisionEvaluation,
    terms: Terms,
) -> Result<Evaluated, Failure> {
    let (brokers, command) = (&*gateway.brokers, command(asked, &terms)?);
    let preview = dry_runs::on_partition(brokers, DEPLOYMENT_PARTITION, &command, terms.deadline);
    let Some(value) = preview.await?.decision else {
        return Err(Failure::unexpected_answer("a dry run", &command));
    };
    Ok(Evaluated {
        key: Key::NONE,
        failed: !value.evaluation_failure_message.is_empty(),
        value: *value,
    })
}

/// Evaluates a decision.
pub async fn evaluate(
    gateway: &Gateway,
    asked: DecisionEvaluation,
    terms: Terms,
) -> Result<Evaluated, Failure> {
    let command = command(asked, &terms)?;
    let intent = command.intent;
    let start = gateway.creations.next();
    let (brokers, deadline) = (&*gateway.brokers, terms.deadline);
    let event = retry::on_any_partition_that_knows(brokers, start, &command, deadline, is_unknown)
        .await?
        .map_err(|rejection| Failure::Rejected { intent, rejection })?;
    match event.value {
        RecordValue::DecisionEvaluation(value) => Ok(Evaluated {
            key: event.key,
            failed: event.intent == Intent::from(DecisionEvaluationIntent::Failed),
            value,
        }),
        _ => Err(Failure::unexpected_answer("EVALUATE", &event)),
    }
}

/// Zeebe reports an unknown decision as an invalid argument.
fn is_unknown(rejection: &Rejection) -> bool {
    matches!(
        rejection.rejection_type,
        RejectionType::NotFound | RejectionType::InvalidArgument
    )
}
