//! Lets a caller move a long evaluation to another thread.
//!
//! An evaluation that exceeds [`Environment::slice`] unwinds with a [`Deferred`], which has all that
//! it needs. The caller runs that elsewhere, and then repeats its own work with the result in
//! [`Environment::finished`].
//!
//! **Invariant**: a result stands in only for the same compiled expression, with the same seed and
//! limits, and identical values of all that it has read. The caller keeps the time the same.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::sync::Arc;

use crate::boxed::TableTrace;
use crate::error::EvaluationError;
use crate::eval::Evaluator;
use crate::expression::{Environment, Evaluation, Expression, Scope};
use crate::value::Value;

pub(crate) type Traced = (Result<Evaluation, EvaluationError>, Option<TableTrace>);

/// Answers of a scope.
#[derive(Debug, Default)]
struct Inputs {
    variables: BTreeMap<Box<str>, Option<Value>>,
    of_host: BTreeMap<Vec<Arc<str>>, Option<(Value, usize)>>,
}

impl Inputs {
    fn of(expression: &Expression, scope: &dyn Scope) -> Inputs {
        let names = expression.variables().iter();
        let paths = expression.host_paths().into_iter().map(|path| path.names);
        Inputs {
            variables: names
                .map(|name| (name.clone(), scope.variable(name)))
                .collect(),
            of_host: paths
                .map(|path| (path.clone(), scope.of_host(&path)))
                .collect(),
        }
    }

    fn are_those_of(&self, scope: &dyn Scope) -> bool {
        let mut variables = self.variables.iter();
        let is_host_same = |(path, found): (&Vec<Arc<str>>, &Option<(Value, usize)>)| {
            let ((value, names), now) = (found.clone().unzip(), scope.of_host(path).unzip());
            names == now.1 && are_identical(value.as_ref(), now.0.as_ref())
        };
        variables.all(|(name, value)| are_identical(value.as_ref(), scope.variable(name).as_ref()))
            && self.of_host.iter().all(is_host_same)
    }
}

/// Whether no expression can tell two values apart, which is more than equality.
pub(crate) fn are_identical(one: Option<&Value>, other: Option<&Value>) -> bool {
    let (Some(one), Some(other)) = (one, other) else {
        return one.is_none() && other.is_none();
    };
    let same = |one, other| are_identical(Some(one), Some(other));
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => one.is_identical(*other),
        (Value::String(one), Value::String(other)) => one == other,
        (Value::List(one), Value::List(other)) => {
            let (one, other) = (one.items(), other.items());
            one.len() == other.len() && one.iter().zip(other).all(|(a, b)| same(a, b))
        }
        (Value::Context(one), Value::Context(other)) => {
            let (one, other) = (one.entries(), other.entries());
            let mut pairs = one.iter().zip(other);
            one.len() == other.len() && pairs.all(|(a, b)| a.0 == b.0 && same(&a.1, &b.1))
        }
        (Value::Range(one), Value::Range(other)) => {
            [(&one.start, &other.start), (&one.end, &other.end)]
                .into_iter()
                .all(|(a, b)| a.included == b.included && same(&a.value, &b.value))
        }
        (Value::Function(one), Value::Function(other)) => one.is_identical(other),
        // The other kinds are small, and show all their fields.
        _ => one.type_name() == other.type_name() && format!("{one:?}") == format!("{other:?}"),
    }
}

/// An evaluation that has exceeded its slice.
#[derive(Debug)]
pub struct Deferred {
    expression: Expression,
    environment: Environment,
    is_traced: bool,
    inputs: Inputs,
}

/// The result of a [`Deferred`] evaluation.
#[derive(Debug)]
pub struct Finished {
    /// With only the inputs that it has read.
    deferred: Deferred,
    steps: u64,
    result: Traced,
}

impl Finished {
    /// The compiled expression for which it stands in.
    pub const fn expression(&self) -> &Expression {
        &self.deferred.expression
    }

    /// The steps that it has taken.
    pub const fn steps(&self) -> u64 {
        self.steps
    }
}

/// The scope of a deferred evaluation.
struct Copied<'a> {
    all: &'a Inputs,
    read: RefCell<Inputs>,
    steps: Cell<u64>,
}

/// What was not copied is taken to be missing. If it is not, the result is never used.
impl Scope for Copied<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        let value = self.all.variables.get(name).cloned().flatten();
        let read = &mut self.read.borrow_mut().variables;
        if !read.contains_key(name) {
            read.insert(name.into(), value.clone());
        }
        value
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        let found = self.all.of_host.get(path).cloned().flatten();
        let read = &mut self.read.borrow_mut().of_host;
        if !read.contains_key(path) {
            read.insert(path.into(), found.clone());
        }
        found
    }

    fn count_steps(&self, steps: u64) {
        self.steps.set(steps);
    }
}

impl Deferred {
    /// Evaluates the expression to its end.
    pub fn run(self) -> Finished {
        let scope = Copied {
            all: &self.inputs,
            read: RefCell::default(),
            steps: Cell::new(0),
        };
        let result = evaluate(&self.expression, &scope, &self.environment, self.is_traced);
        let (inputs, steps) = (scope.read.into_inner(), scope.steps.get());
        Finished {
            deferred: Deferred { inputs, ..self },
            steps,
            result,
        }
    }

    fn is_of(&self, expression: &Expression, env: &Environment, is_traced: bool) -> bool {
        let limits = |env: &Environment| (env.seed, env.fuel, env.spent_steps, env.held_bytes);
        std::ptr::eq(self.expression.program(), expression.program())
            && (limits(&self.environment), self.is_traced) == (limits(env), is_traced)
    }
}

/// Evaluates an expression, takes its finished result, or unwinds.
pub(crate) fn evaluate(
    expression: &Expression,
    scope: &dyn Scope,
    env: &Environment,
    is_traced: bool,
) -> Traced {
    for finished in &env.finished {
        let deferred = &finished.deferred;
        if deferred.is_of(expression, env, is_traced) && deferred.inputs.are_those_of(scope) {
            scope.count_steps(finished.steps);
            return finished.result.clone();
        }
    }
    let evaluator = Evaluator::new(expression.shared_program(), scope, env);
    evaluator.run_slice(is_traced).unwrap_or_else(|| {
        resume_unwind(Box::new(Deferred {
            expression: expression.clone(),
            environment: Environment {
                slice: u64::MAX,
                finished: Vec::new(),
                ..env.clone()
            },
            is_traced,
            inputs: Inputs::of(expression, scope),
        }))
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    const SOURCE: &str = "if false then unread else [sum(for i in 1..1000 return i), x, uuid()]";

    fn attempt(
        expression: &Expression,
        x: &str,
        env: &Environment,
    ) -> Result<String, Box<Deferred>> {
        let scope = |name: &str| (name == "x").then(|| Value::from_json(x).unwrap());
        let evaluate = || format!("{:?}", expression.evaluate(&scope, env));
        catch_unwind(AssertUnwindSafe(evaluate)).map_err(|panic| panic.downcast().unwrap())
    }

    /// An environment with the finished result for this variable.
    fn finished(expression: &Expression, x: &str, whole: &Environment) -> Environment {
        let mut sliced = Environment {
            slice: 100,
            ..whole.clone()
        };
        let deferred = attempt(expression, x, &sliced).unwrap_err();
        sliced.finished.push(Arc::new(deferred.run()));
        sliced
    }

    #[test]
    fn deferred_evaluation_has_the_result_or_the_error_of_a_whole_one() {
        let expression = Expression::parse(SOURCE).unwrap();
        for (fuel, part) in [(1_000_000, "500500"), (500, "OutOfFuel { fuel: 500 }")] {
            let whole = Environment {
                fuel,
                ..Environment::at_epoch_millis(0, 7)
            };
            let expected = attempt(&expression, "1", &whole).unwrap();
            let resumed = finished(&expression, "1", &whole);
            assert_eq!(attempt(&expression, "1", &resumed).unwrap(), expected);
            assert!(expected.contains(part), "{expected}");
        }
    }

    #[test]
    fn result_is_not_used_for_other_values_seeds_or_programs() {
        let expression = Expression::parse(SOURCE).unwrap();
        let x = r#"{"a":[1],"b":true}"#;
        let resumed = finished(&expression, x, &Environment::at_epoch_millis(0, 7));
        assert!(attempt(&expression, x, &resumed).is_ok());
        for other in [
            r#"{"a":[2],"b":true}"#,
            r#"{"b":true,"a":[1]}"#,
            r#"{"a":[1],"b":false}"#,
        ] {
            assert!(attempt(&expression, other, &resumed).is_err(), "{other}");
        }
        assert!(attempt(&expression, x, &resumed.fork(1)).is_err());
        assert!(attempt(&Expression::parse(SOURCE).unwrap(), x, &resumed).is_err());
    }
}
