//! Limits for a resource. A resource that exceeds one of them is rejected with the place where it
//! happens.
//!
//! Zeebe has only one limit, the 4 MiB of a whole deployment; its XML parser protects itself.

/// Zeebe's largest message, and so its largest deployment.
pub const XML_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The shapes of a diagram lie seven levels deep and each sub-process adds one, so real models stay
/// far below this.
pub const XML_DEPTH_MAX: usize = 100;

/// More than a decision table of [`XML_BYTES_MAX`] has: its cells take at least 16 bytes for each
/// element.
pub const XML_ELEMENTS_MAX: usize = 270_000;

/// Elements plus the texts and comments between them.
pub const XML_NODES_MAX: u32 = 600_000;

/// The parser compares each attribute with all others of its element.
pub const XML_ATTRIBUTES_PER_ELEMENT_MAX: usize = 128;

/// An attribute takes about twenty times the memory of its shortest text.
pub const XML_ATTRIBUTES_MAX: usize = 400_000;

/// Namespace declarations in scope at one place: each element with a declaration copies them all.
pub const XML_NAMESPACES_IN_SCOPE_MAX: usize = 128;

/// Namespace declarations in total; some tools repeat one on every extension element.
pub const XML_NAMESPACES_MAX: usize = 10_000;

/// Problems listed at most: more would not help the user, and a rejection has to fit into a
/// message.
pub const PROBLEMS_MAX: usize = 100;

/// Longest piece of the user's own text that is repeated in a problem.
pub const QUOTE_CHARS_MAX: usize = 200;
