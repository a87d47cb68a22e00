//! All limits of the language, with their reasons. Zeebe 8.6 has none of them (an expression there
//! can block a partition); they are far above what models use.

/// Bytes of source text. Expressions are compiled once at deployment; a megabyte of BPMN contains
/// many of them.
pub const SOURCE_BYTES_MAX: usize = 256 * 1024;

/// Nesting of an expression. One level costs the parser and the evaluator a few stack frames each, and both must
/// fit a 512 KiB stack.
pub const EXPRESSION_DEPTH_MAX: usize = 100;

/// Nodes of a compiled expression, in addition to one for every two bytes of its texts. A name in
/// nested filters becomes several nodes, hence the limit.
pub const NODES_MAX: usize = 400_000;

/// Comparisons of an expression's text with multi-word names that begin with the current word:
/// about 50 ms.
pub const NAMES_TRIED_MAX: usize = 4_000_000;

/// Nested evaluations, including function calls. A recursive function may nest deeper than its
/// text.
pub const EVALUATION_DEPTH_MAX: u32 = 320;

/// Nesting of a value: lists in contexts in lists. Limits every traversal of a value, including its
/// drop.
pub const VALUE_DEPTH_MAX: u16 = 200;

/// Bytes of a value when written out; shared parts count each time they occur. For example, a list
/// that contains another list twice, which contains a third one twice, and so on, is small in
/// memory but huge when written out. Every JSON text within its own limit stays below this one.
pub const VALUE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Bytes of a JSON text that is converted to a value. Zeebe's largest message is 4 MiB by default.
pub const JSON_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Steps of one evaluation unless the caller sets another limit, as a broker does: about a tenth
/// of a second.
pub const FUEL_DEFAULT: u64 = 4_000_000;

/// Estimated memory for the values that one evaluation creates and holds at the same time. A broker
/// with a small memory budget sets a lower limit.
pub const MEMORY_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Fuel for adding one element to a list or context.
pub const FUEL_PER_ELEMENT: u64 = 2;

/// Bytes of produced text that cost one unit of fuel.
pub const BYTES_PER_FUEL: usize = 8;

/// Warnings kept per evaluation; a loop can produce one per step.
pub const WARNINGS_MAX: usize = 32;

/// Fuel for a logarithm, an exponential or a general power, which take some tens of microseconds.
pub const STEPS_OF_A_SERIES: u64 = 300;

/// Fuel for a root or a power with an integer exponent.
pub const STEPS_OF_A_PRODUCT_SERIES: u64 = 50;

/// Bytes of a pattern's text. Its syntax tree and translations are many times as large.
pub const PATTERN_SOURCE_BYTES_MAX: usize = 256 * 1024;

/// Nesting of groups and classes in a pattern. `fancy-regex` allows 64 levels, and the translation
/// adds some.
pub const PATTERN_DEPTH_MAX: usize = 50;

/// Characters in the ranges of a pattern that ignores case; each is looked up in a table.
pub const PATTERN_FOLDED_MAX: u64 = 4_000_000;

/// Estimated bytes of a compiled pattern. Compiling cannot be interrupted.
pub const PATTERN_BYTES_MAX: u64 = 32 * 1024 * 1024;

/// Estimated bytes of the patterns that a process keeps between evaluations, unless it sets a lower
/// limit: 25 KiB each for a table of 5,000 rules.
pub const PATTERN_CACHE_BYTES_MAX: u64 = 128 * 1024 * 1024;

/// Bytes of a compiled pattern that cost one step.
pub const PATTERN_BYTES_PER_STEP: u64 = 64;

/// Reads of the text by the backtracking engine that cost one step.
pub const PATTERN_READS_PER_STEP: u64 = 2;

/// Fuel for compiling a pattern to an automaton, which can take milliseconds.
pub const STEPS_OF_AN_AUTOMATON: u64 = 20_000;

/// Bytes of such an automaton. A larger pattern is matched by backtracking alone.
pub const AUTOMATON_BYTES_MAX: usize = 1 << 20;

const _: () = assert!(EXPRESSION_DEPTH_MAX as u32 <= EVALUATION_DEPTH_MAX);
