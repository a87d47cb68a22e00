//! Limits for a process, in addition to those for its XML.

/// Flow nodes of a process. Even in Zeebe, a deployment of this size does not fit into a message.
pub(crate) const ELEMENTS_MAX: usize = 20_000;

/// Bytes of an id, and of a variable name in a model: both become part of keys.
pub(crate) const NAME_BYTES_MAX: usize = 4 * 1024;

/// Characters of a constant job type or message name, as in Zeebe.
pub(crate) const CONSTANT_CHARACTERS_MAX: usize = 32_768;
