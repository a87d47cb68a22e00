//! The partition's feature level (docs/internals/decisions/feature-level.md).
//!
//! **Invariants**
//! - The level is raised by a barrier: a batch without records that writes [`FEATURE_LEVEL_KEY`].
//! - The engine evaluates nothing below [`FeatureLevel::MINIMUM`]: a leader raises an older state
//!   first. A fenced leader must not change the state, and evaluates its dry runs at that level.
//! - The barrier precedes every command that arrives after the node has allowed the level.
//! - A leader whose epoch begins with a barrier reports its role only when that is applied, so
//!   every node that knows the leader also knows the level.

use skep_protocol::{FEATURE_LEVEL_KEY, FeatureLevel};
use skep_state::Read;
use tracing::info;

use crate::leader::Leadership;
use crate::replica::Replica;
use crate::{Bookkeeping, Consensus, Effects, ReplicaError};

/// Reads the bookkeeping of a state, unless the state is too new for this release.
pub(crate) fn read_supported(state: &dyn Read) -> Result<Bookkeeping, ReplicaError> {
    let read = Bookkeeping::read(state)?;
    if read.state_version > Bookkeeping::VERSION {
        return Err(ReplicaError::StateVersion {
            found: read.state_version,
            known: Bookkeeping::VERSION,
        });
    }
    Ok(read)
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Proposes a barrier if the node allows a higher level. Returns whether it did.
    pub(crate) fn raise_feature_level(&mut self) -> bool {
        let target = self
            .effects
            .target_feature_level()
            .clamp(FeatureLevel::MINIMUM, FeatureLevel::LATEST);
        if target <= self.leading().feature_level || self.fences.known.is_on() {
            return false;
        }
        self.leading().feature_level = target;
        self.propose_barrier(Some((&FEATURE_LEVEL_KEY, target.encode())));
        true
    }

    /// Adopts the level that the batch just applied has written, if any.
    pub(crate) fn apply_feature_level(&mut self) -> Result<(), ReplicaError> {
        let before = self.applied.feature_level();
        let value = self.overlay.applied().get(&FEATURE_LEVEL_KEY)?;
        self.applied.adopt_level(value.as_ref())?;
        let level = self.applied.feature_level();
        if level == before {
            return Ok(());
        }
        info!(
            partition = self.config.partition.0,
            feature_level = level.0,
            "raised the feature level"
        );
        self.applied.apply(&mut self.overlay);
        // Flushes at once, so that a restarted broker knows the level even without a quorum.
        self.rotated_at = 0;
        self.effects.feature_level_applied(level);
        match &self.leadership {
            Leadership::Leading(leading) if !leading.is_serving => self.start_serving(),
            _ => Ok(()),
        }
    }
}
