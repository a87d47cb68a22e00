//! Evaluation of expressions.

use skep_protocol::values::Expression;
use skep_protocol::{Command, ExpressionIntent, Intent, Key, RecordValue};

use super::{Gateway, Terms, variables_of};
use crate::failure::Failure;
use crate::{retry, routing};

/// Evaluates an expression on the partition of its scope; any partition can do it without one.
pub async fn evaluate(
    gateway: &Gateway,
    mut asked: Expression,
    terms: Terms,
) -> Result<Expression, Failure> {
    asked.variables = variables_of(asked.variables)?;
    let scope = asked.scope_key;
    let intent = Intent::from(ExpressionIntent::Evaluate);
    let command = terms.sign(Command::new(Key::NONE, intent, asked));
    let event = if scope == 0 {
        let start = gateway.creations.next();
        let event = retry::on_any_partition(&*gateway.brokers, start, &command, terms.deadline);
        let event = event.await?;
        event.map_err(|rejection| Failure::Rejected { intent, rejection })?
    } else {
        let partition = routing::of_key(&gateway.brokers.topology(), scope)?;
        let event = gateway.on_partition(partition, &command, terms.deadline);
        event.await?
    };
    match event.value {
        RecordValue::Expression(evaluated) => Ok(evaluated),
        _ => Err(Failure::unexpected_answer("EVALUATE", &event)),
    }
}
