//! The feature level of a cluster.

/// The commands and formats that all members of a cluster support. It never decreases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FeatureLevel(pub u32);

impl FeatureLevel {
    /// Release fd00b61.
    pub const INITIAL: FeatureLevel = FeatureLevel(1);
    /// Release 6db3a4c5: the commands of Zeebe 8.10.
    pub const ZEEBE_8_10: FeatureLevel = FeatureLevel(2);
    /// Timeline history, replicated documents and random data keys.
    pub const TIMELINES: FeatureLevel = FeatureLevel(3);
    /// The highest level that this program supports.
    pub const LATEST: FeatureLevel = FeatureLevel::TIMELINES;
}
