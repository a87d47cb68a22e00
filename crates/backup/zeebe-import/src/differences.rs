//! Where a process behaves differently in Skep than in a version of Zeebe.

use skep_protocol::values::Settings;

use crate::format::Version;

pub(crate) const PREVIEW: &str = "The import is a preview. Definitions, variables, jobs, incidents \
    and buffered messages of one partition were tried on real data. Timers, joins, multi-instance \
    activities, subscriptions, calls, user tasks, decisions, forms, tenants, further partitions and \
    upgrades were tried only on generated states.";

/// The last minor version and patch level that differ, and how.
const DIFFERENCES: &[((u32, u32), &str)] = &[
    (
        (2, u32::MAX),
        "A missing variable in an expression is null, not an incident. Resolving such an incident \
         without setting the variable continues with null.",
    ),
    (
        (5, 20),
        "New multi-instance activities evaluate their input collection once, not for each item.",
    ),
    (
        (5, u32::MAX),
        "If one resource of a deployment has changed, all its resources get a new version.",
    ),
    (
        (8, u32::MAX),
        "A timer cycle that was due several times during the cut-over fires once.",
    ),
    (
        (8, u32::MAX),
        "FEEL is that of Zeebe 8.10, apart from docs/reference/feel-differences.md. Zeebe stores no \
         time zone: set zeebe.broker.timeZone to that of its brokers.",
    ),
];

pub(crate) fn of(version: Version) -> Vec<&'static str> {
    let differing = DIFFERENCES
        .iter()
        .filter(|(last, _)| (version.minor, version.patch) <= *last);
    differing.map(|(_, text)| *text).collect()
}

/// The settings with which Skep behaves like every version that can be imported.
pub(crate) fn settings() -> Settings {
    Settings {
        zeebe_flow_order: Some(true),
        boundary_keys_in_activity_scope: Some(false),
        ..Settings::default()
    }
}
