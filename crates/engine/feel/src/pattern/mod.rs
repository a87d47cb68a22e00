//! Regular expressions with the syntax and meaning of Java 21's `java.util.regex`.
//!
//! A pattern is parsed here and translated for two libraries. `fancy-regex` backtracks as Java
//! does, and compiles quickly. If it is slow on a text, `regex` takes over, provided that the
//! pattern has an equivalent automaton.
//!
//! **Invariants**: all work costs steps; neither results nor steps depend on the cache.

mod cache;
mod class;
mod compiled;
mod escape;
mod meter;
mod parser;
mod property;
mod replacement;
mod search;
mod translate;
mod tree;

pub(crate) use cache::Patterns;
pub use cache::limit_pattern_cache;
pub(crate) use replacement::Replacement;
pub(crate) use search::Search;
pub(crate) use tree::Flags;

/// Why a pattern has no result.
#[derive(Clone, Debug)]
pub(crate) enum PatternError {
    /// Java refuses it too, so the result is null.
    Invalid(&'static str),
    /// Java has a result, so the evaluation must fail.
    Limit(PatternLimit),
    /// The evaluation has reached a limit of its own.
    Stopped(Box<crate::error::Failure>),
}

/// Why Skep cannot run a valid pattern.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PatternLimit {
    #[error("uses {0}, which Skep does not support; write the characters or their class instead")]
    Unsupported(&'static str),
    #[error("is too large or nested too deeply; divide it into several patterns")]
    Size,
    #[error("needs too much memory for backtracking; simplify it or match a shorter text")]
    Stack,
}

impl From<PatternLimit> for PatternError {
    fn from(limit: PatternLimit) -> PatternError {
        PatternError::Limit(limit)
    }
}

impl From<crate::eval::Stop> for PatternError {
    fn from(stop: crate::eval::Stop) -> PatternError {
        PatternError::Stopped(stop.0)
    }
}

type Result<T> = std::result::Result<T, PatternError>;
