//! EXPRESSION: evaluates an expression for a client, perhaps with the variables of a running
//! element instance.

use std::sync::Arc;

use skep_feel::{Expression, Value};
use skep_protocol::{Command, ExpressionIntent, Key, RecordValue, Rejection, values};

use crate::behaviours::expressions;
use crate::behaviours::host_names::Secrets;
use crate::behaviours::incidents::Stop;
use crate::json::{Document, string};
use crate::processing::{Processing, Result};

/// Evaluates an EXPRESSION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Expression(asked) = &command.value else {
        unreachable!("an EXPRESSION command carries an expression");
    };
    match evaluate(p, asked)? {
        Ok(evaluated) => {
            let key = p.next_key()?;
            p.event(key, ExpressionIntent::Evaluated, evaluated.clone());
            p.respond(key, ExpressionIntent::Evaluated, evaluated);
        }
        Err(rejection) => p.reject(command, rejection),
    }
    Ok(())
}

fn evaluate(
    p: &mut Processing,
    asked: &values::Expression,
) -> Result<std::result::Result<values::Expression, Rejection>> {
    let scope = match asked.scope_key {
        0 => Key::NONE,
        key if p.instance(Key(key))?.is_some() => Key(key),
        key => {
            let reason = format!(
                "Expected to evaluate an expression with the variables of element instance '{key}', but there is none"
            );
            return Ok(Err(Rejection::not_found(reason)));
        }
    };
    let Some(source) = asked.expression.strip_prefix('=') else {
        let result = match Value::from_json(&asked.expression) {
            Ok(value @ (Value::Null | Value::Boolean(_) | Value::Number(_))) => value.to_json(),
            _ => string(&asked.expression),
        };
        return Ok(Ok(values::Expression {
            result,
            ..asked.clone()
        }));
    };
    let invalid = |reason: String| Ok(Err(Rejection::invalid_argument(reason)));
    let expression = match Expression::parse(source) {
        Ok(expression) => expression,
        Err(error) => return invalid(error.to_string()),
    };
    let document = match Document::from_client(&asked.variables) {
        Ok(document) => document,
        Err(rejection) => return Ok(Err(rejection)),
    };
    let mut locals: Vec<(Arc<str>, Value)> = Vec::new();
    for (name, value) in document.entries {
        match Value::from_json(&value) {
            Ok(value) => locals.push((name.into(), value)),
            Err(error) => return invalid(format!("Variable '{name}' cannot be read: {error}")),
        }
    }
    let evaluated = expressions::evaluate_as(p, scope, &expression, &locals, Secrets::Named);
    let evaluation = match evaluated {
        Ok(evaluation) => evaluation,
        Err(Stop::State(error)) => return Err(error),
        Err(Stop::Incident(failure)) => return invalid(failure.message),
    };
    let warnings = evaluation.warnings.iter().map(ToString::to_string);
    Ok(Ok(values::Expression {
        result: evaluation.value.to_json(),
        warnings: warnings.collect(),
        referenced_secrets: secrets_of(&expression),
        ..asked.clone()
    }))
}

/// The secrets that an expression names, each once.
fn secrets_of(expression: &Expression) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for path in expression.host_paths() {
        if let [first, name] = &path.names[..]
            && **first == *"secrets"
            && !names.iter().any(|known| **known == **name)
        {
            names.push(name.to_string());
        }
    }
    names
}
