//! Limits on configuration files. Exceeding one is an error.

/// Size of a file, and of a YAML file with its aliases expanded.
pub(crate) const CONFIG_BYTES_MAX: usize = 16 << 20;

/// Nesting of YAML collections and of imports, which are both read recursively.
pub(crate) const CONFIG_DEPTH_MAX: usize = 64;

/// Entries of a configuration tree, which may have circular links.
pub(crate) const TREE_ENTRIES_MAX: usize = 10_000;

/// Timeout of a request to a collector, during which no other spans are sent.
pub(crate) const OTLP_TIMEOUT_MAX: std::time::Duration = std::time::Duration::from_secs(600);

/// Counter of `zeebe.broker.data.keysAbove`: half of all counters. A restore skips a fraction of the
/// remaining ones, which must still cover the keys of lost work.
pub(crate) const FORMER_KEY_COUNTER_MAX: u64 = 1 << 50;
