//! Errors and warnings, with their messages for users.

use std::fmt;

use crate::json::JsonError;
use crate::limits::{EVALUATION_DEPTH_MAX, EXPRESSION_DEPTH_MAX, SOURCE_BYTES_MAX};
use crate::pattern::PatternLimit;
use crate::value::ValueLimit;

/// An expression that cannot be compiled.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("failed to parse expression '{expression}': {cause}")]
pub struct ParseError {
    /// The source, shortened if it is long.
    pub expression: String,
    pub cause: ParseErrorCause,
}

/// Why an expression cannot be compiled.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParseErrorCause {
    #[error("expected {expected} at position {line}:{column}, found {found}")]
    Unexpected {
        expected: &'static str,
        found: String,
        line: usize,
        column: usize,
    },
    #[error("{problem} at position {line}:{column}")]
    Invalid {
        problem: String,
        line: usize,
        column: usize,
    },
    #[error("the expression is nested deeper than {EXPRESSION_DEPTH_MAX} levels")]
    TooDeep,
    #[error("the expression has {bytes} bytes, more than the {SOURCE_BYTES_MAX} allowed")]
    TooLong { bytes: usize },
}

impl ParseError {
    pub(crate) fn new(source: &str, cause: ParseErrorCause) -> ParseError {
        ParseError {
            expression: shortened(source),
            cause,
        }
    }
}

/// A failed evaluation.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("failed to evaluate expression '{expression}': {cause}")]
pub struct EvaluationError {
    /// The source, shortened if it is long.
    pub expression: String,
    pub cause: Failure,
    pub warnings: Vec<Warning>,
}

/// Why an evaluation failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Failure {
    #[error(
        "the evaluation took more than {fuel} steps; simplify the expression, give it less data, or raise the setting camunda.expression.maxSteps (and camunda.expression.timeout, if that is set)"
    )]
    OutOfFuel { fuel: u64 },
    #[error(
        "the evaluation needs more than {limit} bytes of memory; create fewer or smaller values{}",
        if *limit < crate::limits::MEMORY_BYTES_MAX { ", or raise the setting zeebe.memory.budget" } else { "" }
    )]
    OutOfMemory { limit: u64 },
    #[error(
        "a number is outside the supported range: 34 digits, below 1E+6145, at most 6176 decimal places"
    )]
    NumberRange,
    #[error(
        "a date or duration is outside the supported range: years up to 999999999, durations up to 2^63 seconds or months"
    )]
    TemporalRange,
    #[error("{0}")]
    JsonLimit(JsonError),
    #[error(
        "external functions (Java, PMML) are not supported; write the function in FEEL, or use a job worker"
    )]
    ExternalFunction,
    #[error("function calls are nested deeper than {EVALUATION_DEPTH_MAX} levels")]
    TooDeep,
    #[error("{0}")]
    ValueLimit(ValueLimit),
    #[error("the pattern '{pattern}' {limit}")]
    Pattern {
        pattern: Box<str>,
        limit: PatternLimit,
    },
    #[error("the hit policy of a decision table is violated: {violation}")]
    HitPolicy { violation: &'static str },
    #[error("expected a value of type '{expected}', but found a {found}")]
    Type {
        expected: &'static str,
        found: &'static str,
    },
    #[error("{message}")]
    Assertion { message: String },
    /// A function or operator has no result, and in Zeebe the whole evaluation then fails instead
    /// of returning null.
    #[error("{reason}")]
    NoResult { reason: String },
    /// `a.f(…)`, but `a` has no such function. Expressions that do not need the value continue
    /// without it.
    #[error(
        "No function found with name '{name}'; FEEL has count(list) and string length(text), for example, and no methods"
    )]
    NoMethod { name: String },
}

impl Failure {
    /// Whether the cause is a limit or a missing feature of Skep. The expression may have a value in
    /// Zeebe, so a caller must never treat such a failure as null or false.
    pub fn is_limit(&self) -> bool {
        !self.is_of_a_function()
            && !matches!(
                self,
                Failure::HitPolicy { .. } | Failure::Type { .. } | Failure::Assertion { .. }
            )
    }

    pub(crate) fn is_of_a_method(&self) -> bool {
        matches!(self, Failure::NoMethod { .. })
    }

    /// Whether a function or method had no result.
    pub(crate) fn is_of_a_function(&self) -> bool {
        matches!(self, Failure::NoResult { .. } | Failure::NoMethod { .. })
    }
}

/// The kind of a problem; the names are those that Zeebe shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WarningKind {
    NoVariableFound,
    NoContextEntryFound,
    NoPropertyFound,
    NotComparable,
    InvalidType,
    NoFunctionFound,
    FunctionInvocationFailure,
}

impl WarningKind {
    pub fn name(self) -> &'static str {
        match self {
            WarningKind::NoVariableFound => "NO_VARIABLE_FOUND",
            WarningKind::NoContextEntryFound => "NO_CONTEXT_ENTRY_FOUND",
            WarningKind::NoPropertyFound => "NO_PROPERTY_FOUND",
            WarningKind::NotComparable => "NOT_COMPARABLE",
            WarningKind::InvalidType => "INVALID_TYPE",
            WarningKind::NoFunctionFound => "NO_FUNCTION_FOUND",
            WarningKind::FunctionInvocationFailure => "FUNCTION_INVOCATION_FAILURE",
        }
    }
}

/// The reason why a part of an expression became null.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    pub kind: WarningKind,
    pub text: String,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}] {}", self.kind.name(), self.text)
    }
}

/// Number of characters of the source that messages contain.
const SHOWN_CHARS_MAX: usize = 500;

pub(crate) fn shortened(source: &str) -> String {
    match source.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((at, _)) => format!("{}…", &source[..at]),
        None => source.to_owned(),
    }
}

impl EvaluationError {
    pub(crate) fn new(source: &str, cause: Failure, warnings: Vec<Warning>) -> EvaluationError {
        EvaluationError {
            expression: shortened(source),
            cause,
            warnings,
        }
    }
}
