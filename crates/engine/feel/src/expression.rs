//! The public interface: compiles and evaluates expressions.

use std::sync::{Arc, LazyLock};

use jiff::tz::TimeZone;

use crate::ast::Program;
use crate::boxed::{Boxed, TableTrace};
use crate::dialect::Dialect;
use crate::error::{EvaluationError, ParseError, Warning};
use crate::eval::Evaluator;
use crate::limits::{FUEL_DEFAULT, MEMORY_BYTES_MAX};
use crate::parser::{self, Types};
use crate::value::Value;

/// UTC as a region, whose name `now()` shows.
static UTC: LazyLock<TimeZone> =
    LazyLock::new(|| TimeZone::get("Etc/UTC").unwrap_or(TimeZone::UTC));

/// A compiled expression. Clones share it.
#[derive(Clone, Debug)]
pub struct Expression {
    program: Arc<Program>,
}

/// The name below which the host of an evaluation has values of its own, as in
/// `camunda.vars.env.town`. A variable with this name hides them.
pub const HOST: &str = "camunda";

/// Provides the variables of an expression.
pub trait Scope {
    /// The value of a variable, or `None` if it does not exist. Only called for names that the
    /// evaluation really reads, and once per name.
    fn variable(&self, name: &str) -> Option<Value>;

    /// The host's own value at the beginning of a path below [`HOST`], and how many names of the
    /// path lead to it. Only called if there is no variable with the name [`HOST`].
    fn of_host(&self, _path: &[Arc<str>]) -> Option<(Value, usize)> {
        None
    }

    /// Reports the steps of an evaluation that has ended, with or without a result.
    fn count_steps(&self, _steps: u64) {}
}

/// A scope without variables.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoVariables;

impl Scope for NoVariables {
    fn variable(&self, _name: &str) -> Option<Value> {
        None
    }
}

impl<F: Fn(&str) -> Option<Value>> Scope for F {
    fn variable(&self, name: &str) -> Option<Value> {
        self(name)
    }
}

/// The inputs of an evaluation besides the variables.
#[derive(Clone, Debug)]
pub struct Environment {
    /// The result of `now()` and `today()`; its zone also applies to local times.
    pub now: jiff::ZonedDateTime,
    /// The seed for `random number()` and `uuid()`. The same seed gives the same values.
    pub seed: u64,
    /// Maximum number of steps.
    pub fuel: u64,
    /// Maximum estimated memory.
    pub memory_bytes: u64,
    /// Steps of earlier evaluations that share the limits; see [`Environment::spend`].
    pub spent_steps: u64,
    /// Estimated memory of their results.
    pub held_bytes: u64,
}

impl Environment {
    /// With the default fuel.
    pub fn new(now: jiff::ZonedDateTime, seed: u64) -> Environment {
        Environment {
            now,
            seed,
            fuel: FUEL_DEFAULT,
            memory_bytes: MEMORY_BYTES_MAX,
            spent_steps: 0,
            held_bytes: 0,
        }
    }

    /// Counts an evaluation and its result against the limits of the following evaluations.
    pub fn spend(&mut self, evaluation: &Evaluation) {
        self.spent_steps += evaluation.steps;
        self.held_bytes = evaluation.held_bytes;
    }

    /// With the default fuel, at a time in milliseconds since the epoch, in the zone `Etc/UTC`, as
    /// in Zeebe's containers.
    pub fn at_epoch_millis(epoch_millis: i64, seed: u64) -> Environment {
        let range = jiff::Timestamp::MIN.as_millisecond()..=jiff::Timestamp::MAX.as_millisecond();
        let millis = epoch_millis.clamp(*range.start(), *range.end());
        let now = jiff::Timestamp::from_millisecond(millis).unwrap_or_default();
        Environment::new(now.to_zoned_datetime(UTC.clone()), seed)
    }

    /// The same with a seed of its own for each `stream`, so that expressions that are evaluated
    /// together get different random numbers.
    #[must_use]
    pub fn fork(&self, stream: u64) -> Environment {
        Environment {
            seed: mix(mix(self.seed) ^ stream),
            ..self.clone()
        }
    }
}

/// The output function of SplitMix64.
pub(crate) fn mix(mut z: u64) -> u64 {
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// The result of an evaluation, with its warnings.
#[derive(Clone, Debug)]
pub struct Evaluation {
    pub value: Value,
    pub warnings: Vec<Warning>,
    /// Number of steps.
    pub steps: u64,
    /// Estimated memory of this result and of the earlier ones that share its limits.
    pub(crate) held_bytes: u64,
}

impl Expression {
    /// Compiles a FEEL expression (without Zeebe's leading `=`). Names must be single words, names
    /// in backticks, or names of built-in functions.
    pub fn parse(source: &str) -> Result<Expression, ParseError> {
        Expression::parse_with_names(source, &[])
    }

    /// Compiles the input entry of a decision table. The tested value is the variable `?`.
    pub fn parse_unary_tests(source: &str) -> Result<Expression, ParseError> {
        Expression::parse_unary_tests_with_names(source, &[])
    }

    /// Like [`Expression::parse`], but `names` may contain spaces and operators, as in DMN. If
    /// several names match, the longest one is used.
    pub fn parse_with_names(source: &str, names: &[&str]) -> Result<Expression, ParseError> {
        Expression::parse_in(Dialect::Zeebe, source, names)
    }

    /// Like [`Expression::parse_with_names`], for a dialect.
    pub fn parse_in(
        dialect: Dialect,
        source: &str,
        names: &[&str],
    ) -> Result<Expression, ParseError> {
        parser::parse_expression(source, names, dialect).map(Expression::from_program)
    }

    /// Like [`Expression::parse_unary_tests`] with names as in [`Expression::parse_with_names`].
    pub fn parse_unary_tests_with_names(
        source: &str,
        names: &[&str],
    ) -> Result<Expression, ParseError> {
        parser::parse_unary_tests(source, names, Dialect::Zeebe).map(Expression::from_program)
    }

    /// Compiles a boxed expression, with names as in [`Expression::parse_with_names`]. Messages
    /// call it `label`.
    pub fn compile(
        label: &str,
        boxed: &Boxed<'_>,
        names: &[&str],
        types: &Types,
        dialect: Dialect,
    ) -> Result<Expression, ParseError> {
        parser::parse_boxed(label, boxed, names, types, dialect).map(Expression::from_program)
    }

    fn from_program(program: Program) -> Expression {
        Expression {
            program: Arc::new(program),
        }
    }

    pub(crate) fn program(&self) -> &Program {
        &self.program
    }

    /// Number of comparisons of its texts with multi-word names: the cost of compiling besides the
    /// length.
    pub fn names_tried(&self) -> usize {
        self.program.names_tried
    }

    /// Whether it reads a name that it does not define itself.
    pub fn needs_variables(&self) -> bool {
        self.program.variables.len() > self.program.optional_variables
    }

    pub fn source(&self) -> &str {
        &self.program.source
    }

    /// The variables that may be read from the scope, sorted and without duplicates.
    pub fn variables(&self) -> &[Box<str>] {
        &self.program.variables
    }

    /// Whether the expression reads no variables. Its value may still depend on the clock and on
    /// random numbers.
    pub fn is_constant(&self) -> bool {
        self.program.variables.is_empty()
    }

    pub fn evaluate(
        &self,
        scope: &dyn Scope,
        env: &Environment,
    ) -> Result<Evaluation, EvaluationError> {
        Evaluator::new(&self.program, scope, env).run()
    }

    /// Evaluates the expression. If it is a decision table, also returns its inputs and matched
    /// rules.
    pub fn evaluate_traced(
        &self,
        scope: &dyn Scope,
        env: &Environment,
    ) -> (Result<Evaluation, EvaluationError>, Option<TableTrace>) {
        Evaluator::new(&self.program, scope, env).run_traced()
    }
}
