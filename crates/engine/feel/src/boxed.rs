//! Boxed expressions: DMN's boxes around FEEL texts, as data for the compiler.
//!
//! Invariant: the creator limits the nesting (an XML document does so), so that an expression can
//! be traversed and dropped recursively. Texts inside a box can use the names that the box
//! introduces, as in FEEL itself.

use std::sync::Arc;

use crate::ast::Kind;

/// A boxed expression.
#[derive(Clone, Debug)]
pub enum Boxed<'s> {
    /// An empty expression: null.
    Nothing,
    /// The body of a Java or PMML function, which is never executed.
    External,
    /// A FEEL expression.
    Text(&'s str),
    /// The value of a name.
    Name(Arc<str>),
    /// Entries; each one can use the previous ones.
    Context(Vec<(Arc<str>, Boxed<'s>)>),
    /// A value computed from entries; each entry can use the previous ones.
    With {
        entries: Vec<(Arc<str>, Boxed<'s>)>,
        result: Box<Boxed<'s>>,
    },
    /// Entries that cannot use each other.
    Record(Vec<(Arc<str>, Boxed<'s>)>),
    List(Vec<Boxed<'s>>),
    Function {
        parameters: Vec<(Arc<str>, Option<Kind>)>,
        body: Box<Boxed<'s>>,
    },
    /// A call with named arguments.
    Invocation {
        function: Box<Boxed<'s>>,
        arguments: Vec<(Arc<str>, Boxed<'s>)>,
    },
    Conditional {
        condition: Box<Boxed<'s>>,
        then: Box<Boxed<'s>>,
        otherwise: Box<Boxed<'s>>,
    },
    /// The items for which `condition` is true; it can use `item` and the item's entries.
    Filter {
        list: Box<Boxed<'s>>,
        condition: Box<Boxed<'s>>,
    },
    For {
        variable: Arc<str>,
        list: Box<Boxed<'s>>,
        body: Box<Boxed<'s>>,
    },
    Quantified {
        every: bool,
        variable: Arc<str>,
        list: Box<Boxed<'s>>,
        condition: Box<Boxed<'s>>,
    },
    Table(Box<Table<'s>>),
    /// A value that is converted to a type, or null if it does not conform to it.
    Typed(Box<Boxed<'s>>, Kind),
    /// A value that must have this type or be null; otherwise the evaluation fails.
    Checked(Box<Boxed<'s>>, Kind),
}

impl<'s> Boxed<'s> {
    /// Converts the value to a type, if one is given.
    #[must_use]
    pub fn typed(self, kind: Option<Kind>) -> Boxed<'s> {
        match kind {
            Some(kind) => Boxed::Typed(Box::new(self), kind),
            None => self,
        }
    }
}

/// A decision table.
#[derive(Clone, Debug)]
pub struct Table<'s> {
    pub inputs: Vec<TableInput<'s>>,
    pub outputs: Vec<TableOutput<'s>>,
    pub rules: Vec<TableRule<'s>>,
    pub hit_policy: HitPolicy,
    pub on_violation: Violation,
}

/// An input column.
#[derive(Clone, Debug)]
pub struct TableInput<'s> {
    /// The value to test.
    pub value: Boxed<'s>,
    /// Unary tests for the allowed values; any other value is a violation.
    pub allowed: Option<&'s str>,
}

/// An output column.
#[derive(Clone, Debug)]
pub struct TableOutput<'s> {
    /// The key of the column if there are several.
    pub name: Arc<str>,
    /// Unary tests in the order of their priority, highest first.
    pub allowed: Option<&'s str>,
    /// The value if no rule matches.
    pub default: Option<&'s str>,
    pub kind: Option<Kind>,
}

/// A rule: unary tests for each input, and an expression for each output.
#[derive(Clone, Debug)]
pub struct TableRule<'s> {
    pub tests: Vec<&'s str>,
    pub outputs: Vec<&'s str>,
}

/// How the results of the matching rules are combined.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HitPolicy {
    /// At most one may match.
    Unique,
    /// All matching rules must have the same outputs.
    Any,
    First,
    /// The matching rule whose outputs come first among the allowed ones.
    Priority,
    /// All matching rules, in the order of the rules.
    RuleOrder,
    /// All matching rules, in the order of the allowed outputs.
    OutputOrder,
    /// All matching rules, or an aggregate of their outputs.
    Collect(Option<Aggregation>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Aggregation {
    Sum,
    Min,
    Max,
    Count,
}

/// The behaviour of a table whose rules violate its hit policy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Violation {
    /// The whole evaluation fails.
    Fails,
    /// The table evaluates to null, with a warning.
    IsNull,
}

/// The inputs and matched rules of an evaluated table.
#[derive(Clone, Default, Debug)]
pub struct TableTrace {
    /// Values of the inputs.
    pub inputs: Vec<crate::Value>,
    /// The rules that matched.
    pub matched: Vec<MatchedRule>,
}

/// A rule that matched.
#[derive(Clone, Debug)]
pub struct MatchedRule {
    /// Its index in the table, from 0.
    pub rule: usize,
    pub outputs: Vec<crate::Value>,
}
