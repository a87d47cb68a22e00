//! Lets a compaction pause between two pairs: the engine calls a filter for each, which keeps all of
//! them. What the compaction has written until then gets to the disk meanwhile.

use lsm_tree::compaction::filter::Context;
use lsm_tree::compaction::{CompactionFilter, Factory, ItemAccessor, Verdict};
use skep_governor::give_way;

use crate::directory::Layout;
use crate::parts::Parts;

/// Makes the filter of each compaction.
pub(crate) struct Pauses(pub(crate) Layout);

struct Pause(Parts);

impl Factory for Pauses {
    fn name(&self) -> &str {
        "pauses"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(Pause(Parts::of(&self.0)))
    }
}

impl CompactionFilter for Pause {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> lsm_tree::Result<Verdict> {
        give_way();
        self.0.wrote(item.key().len() + item.value()?.len());
        Ok(Verdict::Keep)
    }
}
