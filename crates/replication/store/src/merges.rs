//! Chooses what the next step of compaction merges.
//!
//! Every run has keys from all over the state, so merging runs into the level below rewrites all of
//! that level. If little changes in a large state, that is far more than was written. So small runs
//! are merged with each other, until there is enough to make it worthwhile.

use std::sync::Arc;

use lsm_tree::compaction::{CompactionStrategy, Leveled, PullDown};
use lsm_tree::{AbstractTree, AnyTree};

/// Target size of tables in a compaction, so that a step takes about a second.
pub(crate) const TABLE_BYTES: u64 = 32 << 20;
/// Number of unmerged runs at which a compaction is due.
const RUNS_DUE: u8 = 4;
/// Bytes of runs that are only merged with each other. Deleted keys stay in them, and scans have to
/// skip these, so it must not be much.
const SMALL_BYTES: u64 = 256 << 10;
/// How many times larger than the runs the store has to be for that.
const LARGER: u64 = 16;

/// The strategy for the tree as it is now. Nobody else may change it until the step has ended.
pub(crate) fn strategy(tree: &AnyTree) -> Arc<dyn CompactionStrategy> {
    let version = tree.current_version();
    let runs = version.l0();
    let is_due = runs.table_count() >= usize::from(RUNS_DUE);
    if is_due && runs.size() <= SMALL_BYTES.min(tree.disk_space() / LARGER) {
        return Arc::new(PullDown(0, 0));
    }
    let leveled = Leveled::default().with_l0_threshold(RUNS_DUE);
    Arc::new(leveled.with_table_target_size(TABLE_BYTES))
}
