//! Mappings of sources to dotted targets, evaluated as one nested context.
//!
//! `x` to `a.b` and `b + 1` to `a.c` mean `{a: {b: x, c: b + 1}}`. If that context has nothing at a
//! path that a source reads, the source gets the earlier target with that full path, because models
//! that were deployed before release 0.2.0 rely on it.
//!
//! **Invariant**: nothing here recurses, however long a target is.

mod evaluation;
mod ordered;
mod plan;

use std::sync::Arc;

use crate::dialect::Dialect;
use crate::error::EvaluationError;
use crate::expression::{Environment, Expression, Scope};
use crate::value::{Value, ValueLimit};

/// One source and its target.
#[derive(Clone, Debug)]
pub struct Mapping {
    /// The value.
    pub source: MappingSource,
    /// The names in a target such as `a.b.c`; at least one.
    pub target: Vec<Arc<str>>,
}

/// The source of a mapping.
#[derive(Clone, Debug)]
pub enum MappingSource {
    /// A value that needs no evaluation.
    Constant(Value),
    /// An expression.
    Expression(Expression),
}

impl MappingSource {
    /// A source without `=`: the content of a string literal whose quotes need no escape. A text
    /// that cannot be one, such as `C:\temp\`, is taken verbatim.
    pub fn from_static(text: &str) -> MappingSource {
        let escapes_quote = |part: &str| (part.len() - part.trim_end_matches('\\').len()) % 2 == 1;
        if text.split('"').any(escapes_quote) {
            return MappingSource::Constant(text.into());
        }
        let literal = format!("\"{}\"", text.replace('"', "\\\""));
        MappingSource::Constant(crate::lexer::unescape(&literal, Dialect::Zeebe).into())
    }
}

/// What a dotted target does with an existing variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MappingKind {
    /// It creates a new context.
    Input,
    /// It keeps the other entries of the existing context.
    Output,
}

/// Why mappings have no result.
#[derive(Debug, thiserror::Error)]
pub enum MappingError {
    /// A source failed.
    #[error(transparent)]
    Source(#[from] EvaluationError),
    /// A target is too deep or too large.
    #[error(transparent)]
    Target(#[from] ValueLimit),
    /// There are too many to evaluate them in order.
    #[error(
        "an element may have at most {} inputs or outputs in the mode ORDERED; map a context instead",
        ordered::ORDERED_MAPPINGS_MAX
    )]
    TooMany,
}

/// The mappings of one kind on one element.
#[derive(Clone, Debug, Default)]
pub struct Mappings {
    mappings: Vec<Mapping>,
    plan: plan::Plan,
}

impl Mappings {
    /// Compiles mappings, which are given in model order.
    pub fn new(mappings: Vec<Mapping>) -> Mappings {
        Mappings {
            plan: plan::Plan::new(&mappings),
            mappings,
        }
    }

    /// The mappings in model order.
    pub fn as_slice(&self) -> &[Mapping] {
        &self.mappings
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.mappings.is_empty()
    }

    /// The entries of the outermost context. The step limit applies to each source.
    pub fn evaluate(
        &self,
        kind: MappingKind,
        scope: &dyn Scope,
        environment: &Environment,
    ) -> Result<Vec<(Arc<str>, Value)>, MappingError> {
        evaluation::Evaluation::new(self, scope, environment).run(kind)
    }
}
