//! The compiled form of an expression: nodes in one arena, with names resolved to slots.
//!
//! Invariants: the children of a node come before it in the arena, so the tree has no cycles; its
//! depth is at most `EXPRESSION_DEPTH_MAX`, checked when each node is added, so the evaluator may
//! recurse; dropping is a loop.

use std::sync::Arc;

use crate::boxed::{HitPolicy, Violation};
use crate::builtins::{Builtin, Signature};
use crate::dialect::Dialect;
use crate::error::ParseErrorCause;
use crate::limits::EXPRESSION_DEPTH_MAX;
use crate::rule_index::RuleIndex;
use crate::value::Value;

/// Index of a node in its program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NodeId(pub(crate) u32);

/// Left-associative arithmetic operators, stored as a chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// How to treat a value of the wrong type, for example a condition that is neither a boolean nor
/// null.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Judgement {
    /// In a FEEL text it counts as not true, with a warning.
    Lenient,
    /// In a boxed expression the whole result is null.
    Strict,
}

/// A call of the function that an expression evaluates to.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The candidates, innermost first. The first function that accepts the arguments is called.
    pub(crate) callees: Box<[NodeId]>,
    /// The last candidate: the built-in function with the same name.
    pub(crate) builtin: Option<&'static Builtin>,
    pub(crate) name: Arc<str>,
    pub(crate) arguments: Box<[NodeId]>,
    pub(crate) names: Option<Box<[Arc<str>]>>,
    /// How to treat arguments of a wrong type.
    pub(crate) judgement: Judgement,
}

/// An iterator of `for`, `some` or `every`; its value gets the next free slot.
#[derive(Clone, Debug)]
pub(crate) struct Iteration {
    pub(crate) list: NodeId,
    /// The end of `for x in a..b`; `list` is then the start.
    pub(crate) end: Option<NodeId>,
}

impl Iteration {
    fn children(&self) -> impl Iterator<Item = NodeId> {
        std::iter::once(self.list).chain(self.end)
    }
}

/// A test of `in` or of a unary test list.
#[derive(Clone, Debug)]
pub(crate) enum Test {
    /// `-`: every value passes.
    Any,
    /// `< 5`
    Compare(Comparison, NodeId),
    /// A value, list, range or boolean condition; how a boolean is interpreted depends on whether
    /// the test reads `?`.
    Expression { node: NodeId, reads_input: bool },
}

#[derive(Clone, Debug)]
pub(crate) struct Tests {
    pub(crate) tests: Box<[Test]>,
    pub(crate) negated: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct FunctionDefinition {
    pub(crate) parameters: Box<[Parameter]>,
    /// Nodes of the enclosing frame whose values the function captures.
    pub(crate) captures: Box<[NodeId]>,
    pub(crate) body: NodeId,
}

#[derive(Clone, Debug)]
pub(crate) struct Parameter {
    pub(crate) name: Arc<str>,
    pub(crate) kind: Option<Kind>,
}

/// The entries that a context type requires.
pub type EntryKinds = Arc<[(Arc<str>, Kind)]>;

/// A type as written after `instance of` or for a parameter. Cheap to clone. The creator limits its
/// nesting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    Any,
    Null,
    Boolean,
    Number,
    String,
    Date,
    Time,
    DateTime,
    DaysTimeDuration,
    YearsMonthsDuration,
    List(Option<Arc<Kind>>),
    Context(Option<EntryKinds>),
    Range(Option<Arc<Kind>>),
    Function(Option<usize>),
    /// A name that is not a built-in type; no value is an instance of it.
    Unknown(Arc<str>),
}

#[derive(Clone, Debug)]
pub(crate) enum Node {
    Literal(Value),
    /// A slot of the current frame.
    Local(u16),
    /// A captured value of the current function. `global` is the variable that is read from the
    /// scope if there was no value when the function was created.
    Captured {
        index: u16,
        global: Option<u16>,
    },
    Global(u16),
    /// A bare name in a filter: an entry of the item or, without one, the outer meaning of the
    /// name.
    ItemMember {
        item: NodeId,
        name: Arc<str>,
        otherwise: NodeId,
    },
    /// A name that a context defines as a function: the outer variable with that name or, without
    /// one, the function.
    VariableOrFunction {
        variable: NodeId,
        function: NodeId,
    },
    List(Box<[NodeId]>),
    /// The value of each entry gets the next free slot, which later entries can read.
    Context(Box<[(Arc<str>, NodeId)]>),
    Range {
        start: Option<NodeId>,
        end: Option<NodeId>,
        start_included: bool,
        end_included: bool,
    },
    Negate(NodeId),
    Chain {
        first: NodeId,
        rest: Box<[(Arithmetic, NodeId)]>,
    },
    Power(NodeId, NodeId),
    Compare(Comparison, NodeId, NodeId),
    And(Box<[NodeId]>),
    Or(Box<[NodeId]>),
    Between {
        value: NodeId,
        low: NodeId,
        high: NodeId,
    },
    /// The tested value gets the next free slot, which `?` reads.
    In {
        value: NodeId,
        tests: Tests,
    },
    InstanceOf(NodeId, Box<Kind>),
    If {
        condition: NodeId,
        then: NodeId,
        otherwise: NodeId,
        judgement: Judgement,
    },
    /// The results so far are in the slot before those of the iterators, which `partial` reads.
    For {
        iterations: Box<[Iteration]>,
        body: NodeId,
        reads_partial: bool,
    },
    Quantified {
        every: bool,
        iterations: Box<[Iteration]>,
        body: NodeId,
        judgement: Judgement,
    },
    /// The item gets the next free slot.
    Filter {
        list: NodeId,
        predicate: NodeId,
        judgement: Judgement,
    },
    Path {
        base: NodeId,
        names: Box<[Arc<str>]>,
    },
    /// A path below the name of the host, which has values of its own there unless a variable has
    /// that name.
    HostPath {
        base: NodeId,
        names: Box<[Arc<str>]>,
    },
    Call(Box<Call>),
    /// `None` stands for an argument that is missing in a call with named arguments.
    Builtin {
        signature: &'static Signature,
        arguments: Box<[Option<NodeId>]>,
    },
    /// A call of a built-in function that does not accept these arguments.
    NoFunction {
        name: Arc<str>,
        arguments: usize,
    },
    Function(Box<FunctionDefinition>),
    /// Converts a value to a type; null if it does not conform to it.
    Typed {
        value: NodeId,
        kind: Box<Kind>,
    },
    /// A value that must have a type or be null; otherwise the evaluation fails.
    Checked {
        value: NodeId,
        kind: Box<Kind>,
    },
    /// The value of each entry gets the next free slot, which later entries and the result can
    /// read.
    With {
        entries: Box<[NodeId]>,
        result: NodeId,
    },
    Table(Box<TableNode>),
}

/// A decision table. Tests read the tested value from the next free slot.
#[derive(Clone, Debug)]
pub(crate) struct TableNode {
    /// The tested values, each with the tests for its allowed values.
    pub(crate) inputs: Box<[(NodeId, Option<Tests>)]>,
    pub(crate) outputs: Box<[OutputNode]>,
    pub(crate) rules: Box<[RuleNode]>,
    pub(crate) index: Option<RuleIndex>,
    pub(crate) hit_policy: HitPolicy,
    pub(crate) on_violation: Violation,
}

#[derive(Clone, Debug)]
pub(crate) struct OutputNode {
    pub(crate) name: Arc<str>,
    /// In order of priority.
    pub(crate) allowed: Option<Tests>,
    pub(crate) default: Option<NodeId>,
    pub(crate) kind: Option<Kind>,
}

/// `None` stands for a test that every value passes.
#[derive(Clone, Debug)]
pub(crate) struct RuleNode {
    pub(crate) tests: Box<[Option<Tests>]>,
    pub(crate) outputs: Box<[NodeId]>,
}

/// A compiled expression.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) source: Box<str>,
    pub(crate) dialect: Dialect,
    pub(crate) nodes: Vec<Node>,
    pub(crate) root: NodeId,
    /// Names of the scope's variables, by slot.
    pub(crate) globals: Box<[Box<str>]>,
    /// For each slot, whether the variable may be read more than once, so that its value is worth
    /// keeping.
    pub(crate) repeated: Box<[bool]>,
    /// The same names in alphabetical order.
    pub(crate) variables: Box<[Box<str>]>,
    /// Number of comparisons of the source texts with multi-word names.
    pub(crate) names_tried: usize,
    /// Number of variables that are read by [`Node::VariableOrFunction`].
    pub(crate) optional_variables: usize,
}

impl Program {
    #[inline]
    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize]
    }
}

/// The arena during compilation.
#[derive(Default, Debug)]
pub(crate) struct Arena {
    pub(crate) nodes: Vec<Node>,
    depths: Vec<u16>,
}

impl Arena {
    pub(crate) fn add(&mut self, node: Node) -> Result<NodeId, ParseErrorCause> {
        let mut deepest = 0;
        node.for_each_child(&mut |child: NodeId| {
            deepest = deepest.max(self.depths[child.0 as usize]);
        });
        let depth = deepest + 1;
        if usize::from(depth) > EXPRESSION_DEPTH_MAX {
            return Err(ParseErrorCause::TooDeep);
        }
        // The source has at most 256 KiB, and every node takes at least one byte of it, or a few
        // nodes for abbreviations.
        let id = NodeId(self.nodes.len() as u32);
        self.nodes.push(node);
        self.depths.push(depth);
        Ok(id)
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize]
    }
}

impl Node {
    pub(crate) fn for_each_child(&self, visit: &mut dyn FnMut(NodeId)) {
        match self {
            Node::Literal(_) | Node::Local(_) | Node::Captured { .. } | Node::Global(_) => {}
            Node::NoFunction { .. } => {}
            Node::ItemMember {
                item, otherwise, ..
            } => {
                visit(*item);
                visit(*otherwise);
            }
            Node::List(items) | Node::And(items) | Node::Or(items) => {
                items.iter().copied().for_each(visit);
            }
            Node::Context(entries) => entries.iter().for_each(|(_, value)| visit(*value)),
            Node::Range { start, end, .. } => start.iter().chain(end).copied().for_each(visit),
            Node::Negate(child) | Node::InstanceOf(child, _) => visit(*child),
            Node::Chain { first, rest } => {
                visit(*first);
                rest.iter().for_each(|(_, operand)| visit(*operand));
            }
            Node::Power(left, right)
            | Node::VariableOrFunction {
                variable: left,
                function: right,
            }
            | Node::Compare(_, left, right)
            | Node::Filter {
                list: left,
                predicate: right,
                ..
            } => {
                visit(*left);
                visit(*right);
            }
            Node::Between { value, low, high } => [*value, *low, *high].into_iter().for_each(visit),
            Node::In { value, tests } => {
                visit(*value);
                tests.for_each_child(visit);
            }
            Node::If {
                condition,
                then,
                otherwise,
                ..
            } => {
                [*condition, *then, *otherwise].into_iter().for_each(visit);
            }
            Node::For {
                iterations, body, ..
            }
            | Node::Quantified {
                iterations, body, ..
            } => {
                let lists = iterations.iter().flat_map(Iteration::children);
                lists.for_each(&mut *visit);
                visit(*body);
            }
            Node::Path { base, .. } | Node::HostPath { base, .. } => visit(*base),
            Node::Call(call) => {
                call.callees.iter().copied().for_each(&mut *visit);
                call.arguments.iter().copied().for_each(visit);
            }
            Node::Builtin { arguments, .. } => arguments.iter().flatten().copied().for_each(visit),
            Node::Function(definition) => {
                definition.captures.iter().copied().for_each(&mut *visit);
                visit(definition.body);
            }
            Node::Typed { value, .. } | Node::Checked { value, .. } => visit(*value),
            Node::With { entries, result } => {
                entries.iter().chain([result]).copied().for_each(visit);
            }
            Node::Table(table) => table.for_each_child(visit),
        }
    }
}

impl TableNode {
    fn for_each_child(&self, visit: &mut dyn FnMut(NodeId)) {
        for (value, allowed) in &self.inputs {
            visit(*value);
            allowed.iter().for_each(|tests| tests.for_each_child(visit));
        }
        for output in &self.outputs {
            output.default.into_iter().for_each(&mut *visit);
            let allowed = output.allowed.iter();
            allowed.for_each(|tests| tests.for_each_child(visit));
        }
        for rule in &self.rules {
            let tests = rule.tests.iter().flatten();
            tests.for_each(|tests| tests.for_each_child(visit));
            rule.outputs.iter().copied().for_each(&mut *visit);
        }
    }
}

impl Tests {
    fn for_each_child(&self, visit: &mut dyn FnMut(NodeId)) {
        for test in &self.tests {
            match test {
                Test::Any => {}
                Test::Compare(_, node) | Test::Expression { node, .. } => visit(*node),
            }
        }
    }
}
