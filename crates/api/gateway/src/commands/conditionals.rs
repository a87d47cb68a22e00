//! Evaluation of the conditions with which processes start.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::ConditionalEvaluation;
use skep_protocol::{
    Command, ConditionalEvaluationIntent, Intent, Key, RecordValue, Rejection, RejectionType,
    ResponseResult,
};

use super::{Gateway, Terms, variables_of};
use crate::failure::Failure;
use crate::retry;

/// Evaluates conditional start events, and returns the key of the evaluation with the instances that
/// it has started.
pub async fn evaluate(
    gateway: &Gateway,
    mut asked: ConditionalEvaluation,
    terms: Terms,
) -> Result<(Key, ConditionalEvaluation), Failure> {
    asked.variables = variables_of(asked.variables)?;
    let intent = Intent::from(ConditionalEvaluationIntent::Evaluate);
    let command = terms.sign(Command::new(Key::NONE, intent, asked));
    let start = gateway.creations.next();
    let (brokers, deadline) = (&*gateway.brokers, terms.deadline);
    let found =
        retry::on_any_partition_that_knows(brokers, start, &command, deadline, is_unknown).await?;
    let (key, evaluated) = answer(intent, found)?;
    let is_first = key.partition() == i64::from(DEPLOYMENT_PARTITION.0);
    if is_first || !evaluated.started.is_empty() {
        return Ok((key, evaluated));
    }
    // A new process may not have reached the other partitions yet.
    let found = retry::on_partition(brokers, DEPLOYMENT_PARTITION, &command, deadline).await?;
    answer(intent, found)
}

fn is_unknown(rejection: &Rejection) -> bool {
    rejection.rejection_type == RejectionType::NotFound
}

fn answer(intent: Intent, found: ResponseResult) -> Result<(Key, ConditionalEvaluation), Failure> {
    let event = found.map_err(|rejection| Failure::Rejected { intent, rejection })?;
    match event.value {
        RecordValue::ConditionalEvaluation(evaluated) => Ok((event.key, evaluated)),
        _ => Err(Failure::unexpected_answer("EVALUATE", &event)),
    }
}
