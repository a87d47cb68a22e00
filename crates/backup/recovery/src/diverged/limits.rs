//! Limits for listing the work of a side timeline.

use std::time::Duration;

/// Instances in a page, which must fit into a node message.
pub(super) const PAGE_MAX: u32 = 1_000;
/// Instances that one pass over the archive keeps, at about 1 KiB each. More need another pass.
pub(super) const INSTANCES_MAX: usize = 20_000;
/// Other changes of each value type, so that many messages do not hide a deployment.
pub(super) const CHANGES_MAX: usize = 100;
/// Completed elements that are named for an instance.
pub(super) const ELEMENTS_MAX: usize = 10;
/// Bytes of a name. Longer ones are cut, so that a page stays small.
pub(super) const NAME_BYTES_MAX: usize = 200;
/// How long a pass is kept for its further pages.
pub(super) const PASS_KEPT: Duration = Duration::from_secs(5 * 60);
/// How long a finished pass waits for the request that began it. Later, the archive may have more.
pub(super) const PASS_FRESH: Duration = Duration::from_secs(30);
/// How long a request waits for a pass, and again for the index: well below the request timeout.
pub(super) const WAIT: Duration = Duration::from_secs(2);
/// Pairs of a tenant and a process whose dropped work is counted.
pub(super) const COUNTED_ROWS_MAX: usize = 1_000;
/// Bytes of the dropped instances and messages that are listed, which must fit into a node message.
pub(super) const LISTED_BYTES_MAX: usize = 1 << 20;
/// What each of them takes beside its texts.
pub(super) const ENTRY_BYTES: usize = 200;
/// Partitions whose archives are read in parallel for that; each holds one segment in memory.
pub(super) const PARTITIONS_COUNTED_AT_ONCE: usize = 8;
/// Keys of erased messages that are kept to leave those out of the list. With more, none is listed.
pub(super) const ERASED_MESSAGES_MAX: usize = 1_000_000;
