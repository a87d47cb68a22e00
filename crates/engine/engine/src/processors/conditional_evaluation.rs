//! CONDITIONAL_EVALUATION: starts the processes whose conditions are true with a client's
//! variables.

use skep_protocol::{
    Command, ConditionalEvaluationIntent as Intent, Key, RecordValue, Rejection, values,
};

use crate::behaviours::condition_starts;
use crate::json::Document;
use crate::processing::{Processing, Result};

/// Evaluates a CONDITIONAL_EVALUATION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ConditionalEvaluation(asked) = &command.value else {
        unreachable!("a CONDITIONAL_EVALUATION command carries a conditional evaluation");
    };
    match evaluate(p, asked)? {
        Ok(started) => {
            let key = p.next_key()?;
            let evaluated = values::ConditionalEvaluation {
                started,
                ..asked.clone()
            };
            p.event(key, Intent::Evaluated, evaluated.clone());
            p.respond(key, Intent::Evaluated, evaluated);
        }
        Err(rejection) => p.reject(command, rejection),
    }
    Ok(())
}

type Started = std::result::Result<Vec<values::StartedInstance>, Rejection>;

fn evaluate(p: &mut Processing, asked: &values::ConditionalEvaluation) -> Result<Started> {
    let key = Key(asked.process_definition_key);
    let definition = match key.is_some() {
        true => {
            let found = p.definitions.process(p.txn, key)?;
            let found = found.filter(|definition| !definition.is_deleting);
            let Some(found) = found else {
                return Ok(Err(Rejection::not_found(format!(
                    "Expected to evaluate the conditional start events of process definition '{key}', \
                     but no process definition was found with this key"
                ))));
            };
            Some(found)
        }
        false => None,
    };
    match Document::from_client(&asked.variables) {
        Ok(document) => condition_starts::evaluate(p, definition, &asked.variables, &document),
        Err(rejection) => Ok(Err(rejection)),
    }
}
