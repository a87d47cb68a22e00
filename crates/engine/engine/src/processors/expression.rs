//! EXPRESSION: evaluates an expression for a client, perhaps with the variables of a running
//! element instance.

use std::cell::RefCell;
use std::sync::Arc;

use skep_feel::{Expression, Scope, Value};
use skep_protocol::{Command, ExpressionIntent, Key, RecordValue, Rejection, values};

use crate::behaviours::host_names::Secrets;
use crate::behaviours::incidents::Stop;
use crate::behaviours::{expressions, secrets};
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
    let paths = RefCell::default();
    let evaluated = expressions::with_visible(p, scope, Secrets::Named, |visible, environment| {
        expression.evaluate(
            &Recording {
                locals: &locals,
                visible,
                paths: &paths,
            },
            environment,
        )
    });
    let evaluation = match evaluated {
        Ok(Ok(evaluation)) => evaluation,
        Ok(Err(error)) => return invalid(error.to_string()),
        Err(Stop::State(error)) => return Err(error),
        Err(Stop::Incident(failure)) => return invalid(failure.message),
    };
    let warnings = evaluation.warnings.iter().map(ToString::to_string);
    Ok(Ok(values::Expression {
        result: evaluation.value.to_json(),
        warnings: warnings.collect(),
        referenced_secrets: secrets::on_paths(p, &paths.take())?,
        ..asked.clone()
    }))
}

/// The variables of the request before those of its scope. Notes what is read below `camunda`.
struct Recording<'a> {
    locals: &'a expressions::Locals,
    visible: &'a dyn Scope,
    paths: &'a RefCell<Vec<Vec<Arc<str>>>>,
}

impl Scope for Recording<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        let local = self.locals.iter().rfind(|(local, _)| **local == *name);
        local
            .map(|(_, value)| value.clone())
            .or_else(|| self.visible.variable(name))
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        let (value, length) = self.visible.of_host(path)?;
        let mut paths = self.paths.borrow_mut();
        if paths.iter().all(|known| *known != path[..length]) {
            paths.push(path[..length].to_vec());
        }
        Some((value, length))
    }

    fn count_steps(&self, steps: u64) {
        self.visible.count_steps(steps);
    }
}
