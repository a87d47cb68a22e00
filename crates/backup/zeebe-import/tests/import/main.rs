//! Imports of generated states of Zeebe, whose instances then run to their ends in Skep's engine.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

/// Defines a test for each scenario, which runs with the minor versions of Zeebe in its range, and
/// lists them as `SCENARIOS`.
macro_rules! scenarios {
    ($($name:ident in $versions:expr, |$zeebe:ident| $build:block)*) => {
        pub const SCENARIOS: &[crate::harness::Scenario] = &[$(crate::harness::Scenario {
            name: stringify!($name),
            versions: $versions,
            build: |$zeebe| Box::new($build),
        }),*];
        $(#[test]
        fn $name() {
            SCENARIOS.iter().find(|it| it.name == stringify!($name)).unwrap().run();
        })*
    };
}

mod definitions;
mod events;
mod harness;
mod leftovers;
mod mutations;
mod refusals;
mod rocksdb;
mod scopes;
mod sources;
mod tasks;
mod upgrades;
mod upload;
