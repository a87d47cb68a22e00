//! Chooses the layout of a restored cluster. Pure.
//!
//! **Invariant**: brokers that keep their configurations, or all get the same new numbers, choose
//! the same layout.

use std::collections::{BTreeMap, BTreeSet};

use skep_backup::RestoreError;
use skep_backup::history::layouts::StoredLayout;
use skep_config::Layout;

/// Where the layout of a restored cluster comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LayoutSource {
    /// The backup store, unless the configuration has new numbers.
    #[default]
    Automatic,
    /// The same, if its layout has no other broker: nobody restores those.
    SingleBroker,
    /// The configuration.
    Configuration,
    /// The caller, which has put it into effect. It is not compared with the store.
    InEffect,
}

/// What the decision depends on.
pub(super) struct Facts<'a> {
    pub node: u32,
    pub configured: &'a Layout,
    /// The layouts of the restore point's log.
    pub stored: &'a [StoredLayout],
    /// The brokers that uploaded the base backup.
    pub uploaders: BTreeSet<u32>,
    /// The partitions of the restore point.
    pub partitions: u32,
    pub time_ms: u64,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Chosen {
    /// The layout from the store, if it replaces the configured one.
    pub layout: Option<Layout>,
    /// How the result differs from the restore point.
    pub difference: Option<String>,
}

impl Facts<'_> {
    pub fn choose(&self, source: LayoutSource) -> Result<Chosen, RestoreError> {
        if source == LayoutSource::InEffect {
            return Ok(Chosen::default());
        }
        // As in a restore in place: the machines of an earlier layout may be gone.
        let last = self
            .stored
            .iter()
            .map(|it| &it.layout)
            .max_by_key(|it| it.version);
        let may_keep = |it: &Layout| {
            source == LayoutSource::Automatic
                || source == LayoutSource::SingleBroker && it.brokers == [self.node].into()
        };
        let kept = last.filter(|it| may_keep(it) && self.continues(it));
        let layout = kept.map(|it| it.clone().with_partitions(self.partitions));
        let result = layout.as_ref().unwrap_or(self.configured);
        let was_member = last.map_or_else(
            || !self.uploaders.is_subset(&self.configured.brokers),
            |it| it.brokers.contains(&self.node),
        );
        if !result.brokers.contains(&self.node)
            && (was_member || self.configured.brokers.contains(&self.node))
        {
            return Err(RestoreError::NotAMember {
                node: self.node,
                members: result.brokers.iter().copied().collect(),
                advice: match kept {
                    Some(_) => {
                        "Give it one of these node ids, or restore all brokers with --configured-layout"
                    }
                    None => {
                        "Give it one of these node ids, or leave it out. If it is to join later, start it without a restore"
                    }
                },
            });
        }
        let earlier = self.stored.iter().filter(|it| it.time_ms <= self.time_ms);
        let then = earlier
            .map(|it| &it.layout)
            .max_by_key(|it| it.version)
            .or(last);
        let differs = |it: &&Layout| {
            (&it.brokers, it.replication_factor) != (&result.brokers, result.replication_factor)
        };
        let difference = then.filter(differs).map(|then| {
            format!(
                "At the restore point, the cluster had {}. The restored cluster has {}, as {}",
                describe(then),
                describe(result),
                kept.map_or("configured", |_| "it had last")
            )
        });
        Ok(Chosen { layout, difference })
    }

    /// Whether the configuration is one of the scaled cluster, and not that of another size or of
    /// other brokers.
    fn continues(&self, last: &Layout) -> bool {
        let mut own = Vec::from_iter(
            self.stored
                .iter()
                .filter(|it| it.layout.version == last.version),
        );
        own.sort_by_key(|it| it.time_ms);
        let by_node = BTreeMap::from_iter(own.iter().map(|it| (it.node, it.configured)));
        let (numbers, brokers) = (self.configured.numbers(), &self.configured.brokers);
        let is_unchanged = numbers == last.numbers() || by_node.values().any(|it| *it == numbers);
        let is_renumbered = brokers.contains(&self.node) && brokers.is_disjoint(&last.brokers);
        last.version > 0 && is_unchanged && !is_renumbered
    }
}

/// The members and the replicas of a layout, for operators.
pub fn describe(layout: &Layout) -> String {
    format!(
        "the brokers {:?} and the replication factor {}",
        Vec::from_iter(&layout.brokers),
        layout.replication_factor
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chooses for a cluster that began as one broker, and has had these members since time 10.
    fn choose(
        members: &[u32],
        node: u32,
        size: u32,
        source: LayoutSource,
        time_ms: u64,
    ) -> Option<(bool, bool)> {
        let first = Layout::round_robin(1, 1, 1);
        let last = Layout {
            version: 4,
            brokers: members.iter().copied().collect(),
            replication_factor: 3,
            placement: [(1, members.to_vec())].into(),
            ..first.clone()
        };
        let stored =
            [(first, 0, 0), (last, members[0], 10)].map(|(layout, node, time_ms)| StoredLayout {
                layout,
                node,
                configured: [1, 1, 1],
                time_ms,
            });
        let facts = Facts {
            node,
            configured: &Layout::round_robin(1, size, size),
            stored: &stored,
            uploaders: BTreeSet::new(),
            partitions: 1,
            time_ms,
        };
        facts
            .choose(source)
            .ok()
            .map(|it| (it.layout.is_some(), it.difference.is_some()))
    }

    #[test]
    fn a_layout_is_kept_or_its_difference_is_named() {
        use LayoutSource::{Automatic, Configuration};
        let (kept, configured) = (Some((true, false)), Some((false, true)));
        for (members, node, size, source, expected) in [
            ([0, 1, 2], 2, 1, Automatic, kept),
            ([0, 1, 2], 2, 3, Automatic, kept),
            ([0, 1, 2], 7, 3, Automatic, kept),
            ([0, 1, 2], 0, 2, Automatic, configured),
            ([0, 1, 2], 2, 2, Automatic, None),
            ([0, 1, 2], 0, 1, Configuration, configured),
            ([0, 1, 2], 0, 1, LayoutSource::SingleBroker, configured),
            ([0, 1, 3], 3, 3, Automatic, kept),
            ([0, 1, 3], 2, 3, Automatic, None),
            ([3, 4, 5], 4, 3, Automatic, kept),
            ([3, 4, 5], 1, 3, Automatic, configured),
            ([3, 4, 5], 4, 3, Configuration, None),
        ] {
            assert_eq!(
                choose(&members, node, size, source, 20),
                expected,
                "{members:?} at {node} of {size}"
            );
        }
        assert_eq!(choose(&[3, 4, 5], 4, 1, Automatic, 5), Some((true, true)));
    }

    #[test]
    fn without_stored_layouts_the_uploaders_show_that_other_brokers_had_the_data() {
        for (uploader, is_refused) in [(0, false), (3, true)] {
            let facts = Facts {
                node: 4,
                configured: &Layout::round_robin(1, 3, 3),
                stored: &[],
                uploaders: [uploader].into(),
                partitions: 1,
                time_ms: 0,
            };
            assert_eq!(facts.choose(LayoutSource::Automatic).is_err(), is_refused);
        }
    }
}
