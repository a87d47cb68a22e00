//! Merges switches. They can change without a quorum, so the order of merges must not matter.

use skep_admin::exporters::Directive;
use skep_admin::record::{ExportingPhase, ProcessingPhase, Switch};

use crate::Switches;
use crate::limits::ACKNOWLEDGED_GAPS_MAX;

/// The values of one switch.
pub trait Phase: Copy + Ord + Send + Sync + 'static {
    /// Whether a change without a quorum ends the exporters' wait for earlier changes.
    const RELEASES_EXPORTERS: bool;

    /// That switch.
    fn switch(switches: &mut Switches) -> &mut Switch<Self>;
}

impl Phase for ExportingPhase {
    const RELEASES_EXPORTERS: bool = true;

    fn switch(switches: &mut Switches) -> &mut Switch<Self> {
        &mut switches.exporting
    }
}

impl Phase for ProcessingPhase {
    const RELEASES_EXPORTERS: bool = false;

    fn switch(switches: &mut Switches) -> &mut Switch<Self> {
        &mut switches.processing
    }
}

/// Keeps the later value of each switch, and the acknowledged gaps of both.
pub fn merge(switches: &mut Switches, other: &Switches) {
    switches.exporting = switches.exporting.max(other.exporting);
    switches.processing = switches.processing.max(other.processing);
    switches.origin = switches.origin.into_iter().chain(other.origin).min();
    for (id, directive) in &other.exporters {
        merge_directive(switches.exporters.entry(id.clone()).or_default(), directive);
    }
}

/// Whether `switches` has every change of `other`, or a later one.
pub(crate) fn includes(switches: &Switches, other: &Switches) -> bool {
    let mut merged = switches.clone();
    merge(&mut merged, other);
    merged == *switches
}

fn merge_directive(own: &mut Directive, other: &Directive) {
    (own.change_id, own.state) = (own.change_id, own.state).max((other.change_id, other.state));
    own.replay = own.replay.max(other.replay);
    let gaps = Vec::from_iter(&own.acknowledged_gaps | &other.acknowledged_gaps);
    let partitions = gaps.chunk_by(|a, b| a.0 == b.0);
    let latest = partitions.flat_map(|gaps| gaps.iter().rev().take(ACKNOWLEDGED_GAPS_MAX));
    own.acknowledged_gaps = latest.copied().collect();
}
