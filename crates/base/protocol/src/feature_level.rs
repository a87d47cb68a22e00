//! The feature level of a cluster (docs/internals/decisions/feature-level.md).

use std::fmt;

use bytes::Bytes;

use crate::DecodeError;

/// The key that a batch writes to raise its partition's feature level. It sorts before all tables.
pub const FEATURE_LEVEL_KEY: [u8; 2] = [1, 1];

/// The commands and formats that all members of a cluster support. It never decreases.
/// Code asks for a named [`Feature`](crate::Feature), not for a level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FeatureLevel(pub u32);

impl FeatureLevel {
    /// Release 0.1.0.
    pub const V1: FeatureLevel = FeatureLevel(1);
    /// Release 0.1.1.
    pub const V2: FeatureLevel = FeatureLevel(2);
    /// Release 0.1.2.
    pub const V3: FeatureLevel = FeatureLevel(3);
    /// Release 0.2.0.
    pub const V4: FeatureLevel = FeatureLevel(4);
    /// Release 0.3.0.
    pub const V5: FeatureLevel = FeatureLevel(5);
    /// Release 0.4.0.
    pub const V6: FeatureLevel = FeatureLevel(6);
    /// The lowest level at which this program evaluates and writes, and that a peer must allow.
    pub const MINIMUM: FeatureLevel = FeatureLevel::V5;
    /// The level of the last release. Nothing may be added to it or to a lower one.
    pub const RELEASED: FeatureLevel = FeatureLevel::V5;
    /// The highest level that this program supports.
    pub const LATEST: FeatureLevel = FeatureLevel::V6;
    /// The level of a partition that has recorded none: it is new, or release 0.1.1 or an earlier
    /// one wrote it.
    pub const UNRECORDED: FeatureLevel = FeatureLevel::V2;

    /// The value of [`FEATURE_LEVEL_KEY`].
    pub fn encode(self) -> Bytes {
        Bytes::copy_from_slice(&self.0.to_le_bytes())
    }

    /// Decodes the value of [`FEATURE_LEVEL_KEY`].
    pub fn decode(bytes: &[u8]) -> Result<FeatureLevel, DecodeError> {
        let bytes = bytes.try_into();
        let bytes = bytes.map_err(|error| DecodeError::invalid("feature level", error))?;
        Ok(FeatureLevel(u32::from_le_bytes(bytes)))
    }
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

/// The feature levels that a broker reports to other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureStatus {
    /// The highest level that its program supports.
    pub supported: FeatureLevel,
    /// The highest level that its program supports and its configuration allows.
    pub allowed: FeatureLevel,
    /// The highest level that it knows to be committed on any partition.
    pub committed: FeatureLevel,
    /// Whether, when it started, it knew of no partition that ever had a leader.
    pub is_new: bool,
}
