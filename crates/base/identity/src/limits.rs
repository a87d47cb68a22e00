//! Limits of the directory.

/// Longest id, name, email address, claim and claim value, in characters, as in Camunda.
pub const IDENTITY_NAME_CHARS_MAX: usize = 256;

/// Longest description and resource id, in characters. An entry stays much smaller than a page.
pub const IDENTITY_TEXT_CHARS_MAX: usize = 4_096;

/// Most entities, memberships and authorizations together. Every node holds all in memory.
pub const DIRECTORY_ENTRIES_MAX: usize = 200_000;

/// Their largest encoded size, for the same reason.
pub const DIRECTORY_BYTES_MAX: usize = 32 << 20;

/// Size at which a page of entries ends. The outbox has a copy for every partition.
pub const PAGE_BYTES: usize = 64 << 10;

/// Largest size of the paths that one deletion removes. They travel in one message.
pub const CASCADE_BYTES_MAX: usize = 1 << 20;

/// Changes that a partition keeps. A node that is further behind reads all entries.
pub const DELTAS_KEPT: u64 = 1_024;

/// Most owners that an explanation suggests. A person reads them.
pub const SUGGESTIONS_MAX: usize = 20;
