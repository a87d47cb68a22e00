//! FEEL: the expression language of BPMN and DMN, as Zeebe evaluates it. DMN models can also be
//! evaluated according to the standard; see [`Dialect`].
//!
//! An [`Expression`] is compiled once, at deployment, and evaluated with a [`Scope`], which
//! provides variables by name. Evaluation is a pure function: the [`Environment`] contains the time
//! and the seed, and fuel limits the cost. Nothing in this crate recurses deeper than [`limits`]
//! allow, reads a clock or accesses a file.
//!
//! An expression without a result (because of a missing variable, or operands of the wrong type) is
//! null, with a [`Warning`] that contains the reason. An error means that the whole evaluation
//! failed.
//!
//! DMN's [`Boxed`] expressions are compiled to the same programs, so decision tables are evaluated
//! here, too. So are BPMN's [`Mappings`].
//!
//! Deliberately absent: external (Java, PMML) functions, and all other parts of BPMN and DMN.

mod ast;
mod boxed;
mod builtins;
mod canonical;
mod dialect;
mod error;
mod eval;
mod expression;
mod function;
mod host;
mod json;
mod lexer;
pub mod limits;
mod mappings;
mod number;
mod parser;
mod pattern;
mod range;
mod rule_index;
mod tagged;
mod temporal;
mod value;

pub use ast::Kind;
pub use boxed::{
    Aggregation, Boxed, HitPolicy, MatchedRule, Table, TableInput, TableOutput, TableRule,
    TableTrace, Violation,
};
pub use canonical::{canonical_json, json_eq};
pub use dialect::Dialect;
pub use error::{EvaluationError, Failure, ParseError, ParseErrorCause, Warning, WarningKind};
pub use expression::{Environment, Evaluation, Expression, HOST, NoVariables, Scope};
pub use function::Function;
pub use host::HostPath;
pub use json::JsonError;
pub use mappings::{Mapping, MappingError, MappingKind, MappingSource, Mappings};
pub use number::{Number, NumberError, Rounding};
pub use parser::Types;
pub use pattern::{PatternLimit, limit_pattern_cache};
pub use range::{End, Range};
pub use tagged::{Tagged, TaggedError};
pub use temporal::{Date, DateTime, DaysTimeDuration, Time, YearsMonthsDuration, Zone};
pub use value::{Context, List, Value, ValueLimit};
