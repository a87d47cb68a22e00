//! Limits for a model, in addition to those for its XML and for FEEL. Zeebe has none of these; they
//! are far above what people model.

/// Decisions, input data, knowledge models and services of a resource. Each may be compared with
/// every other one.
pub const NODES_MAX: usize = 2_000;

/// Requirements of all nodes together, which determine the cost of one traversal of the graph.
pub const REQUIREMENTS_MAX: usize = 20_000;

/// Item definitions of a resource: each is tried wherever an expression names a type.
pub const TYPES_MAX: usize = 2_000;

/// Nesting of a type, including references. Types are traversed recursively.
pub const TYPE_DEPTH_MAX: usize = 60;

/// Decision services of a resource: each contains a copy of its decisions.
pub const SERVICES_MAX: usize = 50;

/// Multi-word names that the expressions of a model may use without declaring them.
pub const MEMBER_NAMES_MAX: usize = 500;

/// Comparisons of expressions with multi-word names, for a whole model: about 200 ms.
pub const NAMES_TRIED_MAX: usize = 16_000_000;

/// Models that one model imports, directly or indirectly.
pub const IMPORTS_MAX: usize = 20;
