//! Values that a modeller writes either literally or as a FEEL expression after `=`.

use std::sync::Arc;

use skep_feel::Expression;

/// A text that is constant or computed on each use.
#[derive(Debug, Clone)]
pub enum Text {
    /// The text itself.
    Static(Arc<str>),
    /// Evaluated in the scope of the element.
    Expression(Expression),
}

impl Text {
    /// The text, if it is constant.
    #[must_use]
    pub fn as_static(&self) -> Option<&Arc<str>> {
        match self {
            Text::Static(text) => Some(text),
            Text::Expression(_) => None,
        }
    }
}

/// A whole number that is constant or computed on each use.
#[derive(Debug, Clone)]
pub enum Number {
    /// The number itself.
    Static(i64),
    /// Evaluated in the scope of the element.
    Expression(Expression),
    /// A constant text that is not a whole number. Zeebe accepts it at deployment and raises an
    /// incident when the element is activated, so it is kept here.
    NotANumber(Arc<str>),
}
