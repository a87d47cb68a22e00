//! Named features, and the feature level at which each becomes available.
//!
//! **Invariant**: a released level never gains a feature.

use crate::FeatureLevel;

macro_rules! features {
    ($($(#[$doc:meta])* $name:ident = $level:ident,)*) => {
        /// Behaviour that every broker must support before any broker uses it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($(#[$doc])* $name,)*
        }

        impl Feature {
            /// The lowest level that supports this feature.
            pub const fn level(self) -> FeatureLevel {
                match self {
                    $(Feature::$name => FeatureLevel::$level,)*
                }
            }
        }
    };
}

features! {
    /// Base backups with ids of their own.
    BaseBackups = V6,
    /// The engine's settings in the partitions' state, and each definition's order of flows.
    RecordedSettings = V6,
    /// Erasures in the state, and facts that survive a restore.
    Facts = V6,
    /// Rewinds, and links between an ended instance and its successor.
    Rewinds = V6,
    /// Pauses of job types, and of all processing.
    Pauses = V6,
    /// Deployments that are undone, and migrations that renew jobs and timers.
    Rollbacks = V6,
}

impl FeatureLevel {
    /// Whether a cluster or partition at this level may use a feature.
    pub const fn supports(self, feature: Feature) -> bool {
        self.0 >= feature.level().0
    }
}
