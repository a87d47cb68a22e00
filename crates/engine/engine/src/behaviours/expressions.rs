//! Evaluates expressions in the scope of an element instance.
//!
//! Variables are read only when an expression uses them, with a point read for each scope that has
//! variables, innermost first.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use skep_bpmn::model::{Number, Text};
use skep_feel::{Environment, Evaluation, Expression, HOST, JsonError, Scope, Value};
use skep_protocol::{Key, Rejection, names};
use skep_state::{Read, StateError};

use crate::behaviours::host_names::{HostNames, Secrets};
use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::variables;
use crate::context::Context;
use crate::json::Document;
use crate::parsed_variables::ParsedVariables;
use crate::processing::Processing;
use crate::tables;

/// Values that hide variables with the same names.
pub(crate) type Locals = [(Arc<str>, Value)];

/// The variables that an expression can use.
struct Visible<'a> {
    state: &'a dyn Read,
    scopes: &'a [Key],
    locals: &'a Locals,
    /// What stands below `camunda`, if that is read.
    host: Option<HostNames>,
    parsed: RefCell<&'a mut ParsedVariables>,
    failed: RefCell<Option<Stop>>,
    steps: &'a Cell<u64>,
}

impl Visible<'_> {
    fn read(&self, name: &str) -> Step<Option<Value>> {
        for &scope in self.scopes {
            if let Some(variable) = tables::variables::get(self.state, scope, name)? {
                let value = self.parsed.borrow_mut().parse(variable.value);
                return value.map(Some).map_err(|error| unreadable(name, &error));
            }
        }
        Ok(None)
    }

    fn evaluate(self, expression: &Expression, environment: &Environment) -> Step<Evaluation> {
        let evaluated = expression.evaluate(&self, environment);
        if let Some(stop) = self.failed.into_inner() {
            return Err(stop);
        }
        evaluated.map_err(|error| Failure::extract_value(error.to_string()))
    }

    /// Keeps the first failure, with which the evaluation ends.
    fn or_fail<T>(&self, read: Step<Option<T>>) -> Option<T> {
        read.unwrap_or_else(|stop| {
            self.failed.borrow_mut().get_or_insert(stop);
            None
        })
    }
}

impl Scope for Visible<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        if let Some((_, value)) = self.locals.iter().rev().find(|(local, _)| **local == *name) {
            return Some(value.clone());
        }
        self.or_fail(self.read(name))
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        self.or_fail(self.host.as_ref()?.value(self.state, path))
    }

    fn count_steps(&self, steps: u64) {
        self.steps.set(self.steps.get() + steps);
    }
}

fn unreadable(name: &str, error: &JsonError) -> Stop {
    Failure::extract_value(format!(
        "Variable '{name}' cannot be read by expressions: {error}"
    ))
}

/// The variables of a client's request.
struct Requested<'a> {
    values: BTreeMap<&'a str, Result<Value, JsonError>>,
    host: &'a dyn Scope,
    failed: Cell<Option<Stop>>,
}

impl Scope for Requested<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        let value = self.values.get(name)?.clone();
        value
            .inspect_err(|error| self.failed.set(Some(unreadable(name, error))))
            .ok()
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        self.host.of_host(path)
    }

    fn count_steps(&self, steps: u64) {
        self.host.count_steps(steps);
    }
}

/// Provides the variables of a request, and cluster variables. The request is rejected if a
/// variable that is read exceeds a limit.
pub(crate) fn with_document<T>(
    p: &mut Processing,
    document: &Document,
    read: impl FnOnce(&dyn Scope, &Environment) -> T,
) -> Result<Result<T, Rejection>, StateError> {
    let entries = document.entries.iter();
    let values = entries.map(|(name, json)| (name.as_str(), Value::from_json(json)));
    let step = with_visible(p, Key::NONE, Secrets::Unknown, |host, environment| {
        let scope = Requested {
            values: values.collect(),
            host,
            failed: Cell::new(None),
        };
        let value = read(&scope, environment);
        scope.failed.into_inner().map_or(Ok(value), Err)
    });
    match step.flatten() {
        Ok(value) => Ok(Ok(value)),
        Err(Stop::Incident(failure)) => Ok(Err(Rejection::invalid_argument(failure.message))),
        Err(Stop::State(error)) => Err(error),
    }
}

/// Evaluates an expression in a scope.
pub(crate) fn evaluate(
    p: &mut Processing,
    scope: Key,
    expression: &Expression,
) -> Step<Evaluation> {
    evaluate_with(p, scope, expression, &[])
}

/// Provides the variables that are visible in a scope; each is read when it is used.
pub(crate) fn with_visible<T>(
    p: &mut Processing,
    scope: Key,
    secrets: Secrets,
    read: impl FnOnce(&dyn Scope, &Environment) -> T,
) -> Step<T> {
    let scopes = variables::scopes(p, scope)?;
    let host = HostNames::of(p, scope, secrets)?;
    let environment = p.next_environment();
    let visible = Visible {
        state: &*p.txn,
        scopes: &scopes,
        locals: &[],
        host: Some(host),
        parsed: RefCell::new(&mut p.remembered.parsed_variables),
        failed: RefCell::new(None),
        steps: Cell::from_mut(&mut p.expression_steps),
    };
    let value = read(&visible, &environment);
    match visible.failed.into_inner() {
        Some(stop) => Err(stop),
        None => Ok(value),
    }
}

/// Evaluates an expression in a scope, with additional values that hide variables.
pub(crate) fn evaluate_with(
    p: &mut Processing,
    scope: Key,
    expression: &Expression,
    locals: &Locals,
) -> Step<Evaluation> {
    let scopes = if expression.is_constant() {
        Default::default()
    } else {
        variables::scopes(p, scope)?
    };
    let host = match expression.variables().iter().any(|name| **name == *HOST) {
        true => Some(HostNames::of(p, scope, Secrets::Unknown)?),
        false => None,
    };
    let environment = p.next_environment();
    let visible = Visible {
        state: &*p.txn,
        scopes: &scopes,
        locals,
        host,
        parsed: RefCell::new(&mut p.remembered.parsed_variables),
        failed: RefCell::new(None),
        steps: Cell::from_mut(&mut p.expression_steps),
    };
    visible.evaluate(expression, &environment)
}

/// Evaluates the expression of a process's start event, which sees only cluster variables.
pub(crate) fn evaluate_without_instance(
    p: &Processing,
    expression: &Expression,
    time: i64,
) -> Step<Evaluation> {
    let mut parsed = ParsedVariables::default();
    let visible = Visible {
        state: &*p.txn,
        scopes: &[],
        locals: &[],
        host: Some(HostNames::without_instance(&p.tenant)),
        parsed: RefCell::new(&mut parsed),
        failed: RefCell::new(None),
        steps: &Cell::new(0),
    };
    visible.evaluate(
        expression,
        &p.config.environment(&Context { time, ..p.context }),
    )
}

/// The incident for a value of the wrong type.
pub(crate) fn wrong_type(expression: &Expression, expected: &str, evaluation: &Evaluation) -> Stop {
    let message = format!(
        "Expected result of the expression '{}' to be {expected}, but was '{}'.",
        expression.source(),
        evaluation.value.type_name()
    );
    invalid(message, Some(evaluation))
}

/// The incident for an invalid value, with the warnings of the evaluation that gave it.
pub(crate) fn invalid(mut message: String, evaluation: Option<&Evaluation>) -> Stop {
    if let Some(evaluation) = evaluation.filter(|it| !it.warnings.is_empty()) {
        message.push_str(" The evaluation reported the following warnings:");
        for warning in &evaluation.warnings {
            message.push_str(&format!("\n{warning}"));
        }
    }
    Failure::extract_value(message)
}

/// Evaluates a condition.
pub(crate) fn boolean(p: &mut Processing, scope: Key, expression: &Expression) -> Step<bool> {
    boolean_with(p, scope, expression, &[])
}

/// Evaluates a condition with additional values that hide variables.
pub(crate) fn boolean_with(
    p: &mut Processing,
    scope: Key,
    expression: &Expression,
    locals: &Locals,
) -> Step<bool> {
    let evaluation = evaluate_with(p, scope, expression, locals)?;
    evaluation
        .value
        .as_bool()
        .ok_or_else(|| wrong_type(expression, "'BOOLEAN'", &evaluation))
}

/// Evaluates a text.
pub(crate) fn text(p: &mut Processing, scope: Key, text: &Text) -> Step<Arc<str>> {
    let expression = match text {
        Text::Static(text) => return Ok(Arc::clone(text)),
        Text::Expression(expression) => expression,
    };
    let evaluation = evaluate(p, scope, expression)?;
    match &evaluation.value {
        Value::String(text) => Ok(Arc::clone(text)),
        _ => Err(wrong_type(expression, "'STRING'", &evaluation)),
    }
}

/// Evaluates a text that becomes part of a key, such as a name or type. The incident calls it
/// `what`.
pub(crate) fn name(
    p: &mut Processing,
    scope: Key,
    what: &'static str,
    name: &Text,
) -> Step<Arc<str>> {
    let name = text(p, scope, name)?;
    fitting(what, &name)?;
    Ok(name)
}

fn fitting(what: &'static str, name: &str) -> Step<()> {
    names::check(what, name).map_err(|error| Failure::extract_value(error.to_string()))
}

/// Evaluates a whole number, such as the number of retries.
pub(crate) fn number(p: &mut Processing, scope: Key, number: &Number) -> Step<i32> {
    whole_number(p, scope, number, true)
}

/// The same where a fraction is an error.
pub(crate) fn integer(p: &mut Processing, scope: Key, number: &Number) -> Step<i32> {
    whole_number(p, scope, number, false)
}

fn whole_number(p: &mut Processing, scope: Key, number: &Number, truncates: bool) -> Step<i32> {
    let source;
    let (number, shown): (_, &dyn Display) = match number {
        Number::Static(number) => (Some(*number), number),
        Number::NotANumber(text) => {
            return Err(Failure::extract_value(format!(
                "Expected a number, but found '{text}'."
            )));
        }
        Number::Expression(expression) => {
            let evaluation = evaluate(p, scope, expression)?;
            let number = evaluation
                .value
                .as_number()
                .ok_or_else(|| wrong_type(expression, "'NUMBER'", &evaluation))?;
            if !truncates && number.floor() != number.ceiling() {
                return Err(wrong_type(expression, "an integer", &evaluation));
            }
            // Cut off fractions, as Zeebe does.
            let whole = if number.is_negative() {
                number.ceiling()
            } else {
                number.floor()
            };
            source = expression.source();
            (whole.to_i64(), &source)
        }
    };
    number
        .and_then(|number| i32::try_from(number).ok())
        .ok_or_else(|| {
            Failure::extract_value(format!(
                "Expected a number of 32 bits, but '{shown}' is none."
            ))
        })
}

/// Evaluates a correlation key: a text, or a number in decimal notation.
pub(crate) fn correlation_key(
    p: &mut Processing,
    scope: Key,
    expression: &Expression,
) -> Step<String> {
    let evaluation = evaluate(p, scope, expression)?;
    match &evaluation.value {
        Value::String(text) => fitting("correlation key", text).map(|()| text.to_string()),
        Value::Number(number) => Ok(number.to_string()),
        value => Err(Failure::extract_value(format!(
            "Failed to extract the correlation key for '{}': The value must be either a string or a number, but was '{}'.",
            expression.source(),
            value.type_name()
        ))),
    }
}
