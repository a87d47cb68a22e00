//! Why a resource is rejected, in the words that the user reads.
//!
//! The format is the same as Zeebe's: clients and people search for the id of the element and for
//! key phrases. So a phrase never changes once it is released.

use std::fmt;

use crate::problems::{one_line, quote};

/// A problem of an element.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The id of the element or, if it has none, the path to it from the nearest ancestor with an
    /// id: `work > extensionElements > taskDefinition`.
    pub element: String,
    /// The problem, and what is expected instead.
    pub message: String,
}

/// Why a resource cannot be deployed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Rejection {
    /// The name of the resource at deployment.
    pub resource_name: String,
    /// The reason.
    pub reason: Reason,
}

/// What is wrong with a resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    /// The resource cannot be parsed.
    Unreadable(String),
    /// The resource can be parsed but violates rules. Never empty; in document order.
    Invalid(Vec<Problem>),
}

impl Rejection {
    /// # Panics
    /// If there is no problem.
    #[must_use]
    pub fn invalid(resource_name: &str, problems: Vec<Problem>) -> Self {
        assert!(
            !problems.is_empty(),
            "a rejection of '{resource_name}' without a problem"
        );
        Rejection {
            resource_name: resource_name.to_owned(),
            reason: Reason::Invalid(problems),
        }
    }

    /// A rejection of a resource that cannot be parsed.
    #[must_use]
    pub fn unreadable(resource_name: &str, text: impl fmt::Display) -> Self {
        Rejection {
            resource_name: resource_name.to_owned(),
            reason: Reason::Unreadable(text.to_string()),
        }
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "'{}': ", quote(&self.resource_name))?;
        match &self.reason {
            Reason::Unreadable(text) => formatter.write_str(&one_line(text)),
            Reason::Invalid(problems) => write_problems(problems, formatter),
        }
    }
}

/// The problems of an element are listed together, at the position of the first one.
fn write_problems(problems: &[Problem], formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
    let mut written: Vec<&str> = Vec::new();
    for problem in problems {
        if written.contains(&problem.element.as_str()) {
            continue;
        }
        written.push(&problem.element);
        write!(formatter, "\n- Element: {}", problem.element)?;
        for same in problems
            .iter()
            .filter(|other| other.element == problem.element)
        {
            write!(formatter, "\n    - ERROR: {}", same.message)?;
        }
    }
    Ok(())
}
