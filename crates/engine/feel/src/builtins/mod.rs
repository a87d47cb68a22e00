//! The built-in functions: those of DMN 1.3 to 1.5, and Camunda's additions.
//!
//! While parsing, a function is found by its name and the signature by its arguments. A function
//! receives evaluated arguments and returns a value or a [`Refusal`], which becomes null with a
//! warning. Functions with a large result charge fuel first.

mod agents;
mod args;
mod boolean;
mod context;
mod conversion;
mod list;
mod list_math;
mod numeric;
mod pattern;
mod range;
#[cfg(test)]
mod reference;
mod sorting;
mod string;
mod temporal;
mod text;

use std::sync::Arc;

use crate::dialect::Dialect;
use crate::error::Failure;
use crate::eval::{Evaluator, Stop};
use crate::lexer::{is_name_part, is_space};
use crate::value::{Value, ValueLimit};

pub(crate) use agents::OF_FROM_AI;
pub(crate) use args::Args;

/// A function with its name and signatures.
#[derive(Debug)]
pub(crate) struct Builtin {
    pub(crate) name: &'static str,
    pub(crate) signatures: &'static [Signature],
}

/// A signature with its arguments in order; `None` stands for an omitted one.
type Resolved<T> = (&'static Signature, Vec<Option<T>>);

impl Builtin {
    /// Selects the signature for positional or named arguments.
    pub(crate) fn resolve<T: Clone>(
        &self,
        names: Option<&[Arc<str>]>,
        values: &[T],
    ) -> Option<Resolved<T>> {
        let mut signatures = self.signatures.iter();
        let Some(names) = names else {
            let signature = signatures.find(|signature| signature.takes(values.len()))?;
            return Some((signature, values.iter().cloned().map(Some).collect()));
        };
        signatures
            .filter(|signature| !signature.by_position)
            .find_map(|signature| Some((signature, signature.in_order(names, values)?)))
    }
}

type Run = fn(&mut Evaluator<'_>, Args<'_>) -> Answer;

/// A signature of a function.
#[derive(Debug)]
pub(crate) struct Signature {
    pub(crate) parameters: &'static [&'static str],
    pub(crate) required: usize,
    /// Whether the last parameter may be repeated.
    variadic: bool,
    /// Whether the signature does not accept named arguments.
    pub(crate) by_position: bool,
    pub(crate) run: Run,
}

impl Signature {
    fn in_order<T: Clone>(&self, names: &[Arc<str>], values: &[T]) -> Option<Vec<Option<T>>> {
        let mut arguments = vec![None; self.parameters.len()];
        for (name, value) in names.iter().zip(values) {
            let at = self.parameters.iter().position(|it| *it == &**name)?;
            if arguments[at].replace(value.clone()).is_some() {
                return None;
            }
        }
        if arguments.iter().take(self.required).any(Option::is_none) {
            return None;
        }
        while arguments.last().is_some_and(Option::is_none) {
            arguments.pop();
        }
        Some(arguments)
    }

    pub(crate) fn takes(&self, arguments: usize) -> bool {
        arguments >= self.required && (self.variadic || arguments <= self.parameters.len())
    }
}

/// Why a function has no result.
#[derive(Debug)]
pub(crate) enum Refusal {
    Stop(Stop),
    /// Null, for this reason.
    Null(String),
    /// Null without a warning, as the function defines it for null arguments.
    Silent,
}

impl From<Stop> for Refusal {
    fn from(stop: Stop) -> Refusal {
        Refusal::Stop(stop)
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Refusal {
        Refusal::Stop(Stop::new(failure))
    }
}

impl From<ValueLimit> for Refusal {
    fn from(limit: ValueLimit) -> Refusal {
        Refusal::Stop(limit.into())
    }
}

pub(crate) type Answer<T = Value> = Result<T, Refusal>;

/// The result of a function without a value: null in the standard's dialect; in Zeebe the
/// evaluation fails.
fn impossible(dialect: Dialect, reason: &str) -> Refusal {
    match dialect {
        Dialect::Zeebe => Refusal::Stop(Stop::no_result(reason)),
        Dialect::Standard => Refusal::Null(reason.to_owned()),
    }
}

/// All parameters are required.
const fn fixed(parameters: &'static [&'static str], run: Run) -> Signature {
    optional(parameters, parameters.len(), run)
}

const fn optional(parameters: &'static [&'static str], required: usize, run: Run) -> Signature {
    Signature {
        parameters,
        required,
        variadic: false,
        by_position: false,
        run,
    }
}

/// The last parameter may be repeated.
const fn variadic(parameters: &'static [&'static str], run: Run) -> Signature {
    Signature {
        parameters,
        required: parameters.len(),
        variadic: true,
        by_position: false,
        run,
    }
}

const fn function(name: &'static str, signatures: &'static [Signature]) -> Builtin {
    Builtin { name, signatures }
}

/// The meaning of `?` outside of a test: an error.
pub(crate) static NO_INPUT: Signature = fixed(&[], |evaluator, _| {
    Err(impossible(
        evaluator.dialect,
        "'?' stands for the input of a unary test, and there is none",
    ))
});

/// The body of a Java or PMML function.
pub(crate) static EXTERNAL: Signature = fixed(&[], |evaluator, _| match evaluator.dialect {
    Dialect::Zeebe => Err(Failure::ExternalFunction.into()),
    Dialect::Standard => Err(Refusal::Silent),
});

static TABLES: [&[Builtin]; 12] = [
    agents::FUNCTIONS,
    boolean::FUNCTIONS,
    context::FUNCTIONS,
    conversion::FUNCTIONS,
    list::FUNCTIONS,
    list_math::FUNCTIONS,
    numeric::FUNCTIONS,
    pattern::FUNCTIONS,
    range::FUNCTIONS,
    sorting::FUNCTIONS,
    string::FUNCTIONS,
    temporal::FUNCTIONS,
];

fn all() -> impl Iterator<Item = &'static Builtin> {
    TABLES.iter().flat_map(|table| table.iter())
}

pub(crate) fn find(name: &str) -> Option<&'static Builtin> {
    all().find(|builtin| builtin.name == name)
}

/// The multi-word function that is called at `start`, and the end of its name.
pub(crate) fn find_spaced(source: &str, start: usize) -> Option<(&'static Builtin, usize)> {
    // The first byte excludes nearly all functions.
    let first = source.as_bytes().get(start)?;
    all()
        .filter(|builtin| builtin.name.as_bytes().first() == Some(first))
        .filter(|builtin| builtin.name.contains(' '))
        .find_map(|builtin| {
            let end = match_words(source, start, builtin.name)?;
            source[end..]
                .trim_start_matches(is_space)
                .starts_with('(')
                .then_some((builtin, end))
        })
}

/// The end of `words` (separated by single spaces) in the source, if they are at `start` with any
/// white space between them.
pub(crate) fn match_words(source: &str, start: usize, words: &str) -> Option<usize> {
    let mut rest = source.get(start..)?;
    for (at, word) in words.split(' ').enumerate() {
        if at > 0 {
            rest = rest.trim_start_matches(is_space);
        }
        rest = rest.strip_prefix(word)?;
        if rest.starts_with(is_name_part) {
            return None;
        }
    }
    Some(source.len() - rest.len())
}
