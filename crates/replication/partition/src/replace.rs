//! Snapshots: the state sent to another replica, and the state received from one.
//!
//! A leader never pauses its flushes: it could neither write its state back nor freeze a
//! checkpoint. A replica that is elected during the installation of a snapshot begins its epoch
//! when the last attempt has ended.

use std::collections::BTreeMap;

use skep_protocol::Epoch;
use skep_state::{Overlay, StateError, View};
use tracing::info;

use crate::feature_level::read_supported;
use crate::leader::Leadership;
use crate::replica::Replica;
use crate::{Consensus, Effects, LocalPosition, ReplicaError, Role};

/// A partition's state at exactly one log entry.
pub struct FrozenContent {
    /// The entry.
    pub log_id: LocalPosition,
    /// The state, including the replica's bookkeeping.
    pub view: View,
}

/// Whether flushing is paused for a snapshot, and the callbacks that wait until the store is idle.
#[derive(Default)]
pub(crate) struct HeldBack {
    /// Attempts to install a snapshot that have not ended, each with its callback until the
    /// callback is called. An earlier attempt may still be writing when the next begins.
    attempts: BTreeMap<u64, Option<Box<dyn FnOnce() + Send>>>,
}

impl HeldBack {
    pub fn is_on(&self) -> bool {
        !self.attempts.is_empty()
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Freezes the state as of the last applied entry.
    pub fn freeze_content(&mut self) -> Result<FrozenContent, StateError> {
        if self.held_back.is_on() {
            return Err(StateError::Io {
                action: "freeze the partition's content".to_owned(),
                reason: "it is about to be replaced".to_owned(),
            });
        }
        self.rotate();
        Ok(FrozenContent {
            log_id: self.local,
            view: self.overlay.view()?,
        })
    }

    /// Pauses flushing until the attempt has ended.
    pub(crate) fn hold_back(&mut self, attempt: u64, held: Box<dyn FnOnce() + Send>) {
        if self.leadership.term().is_some() {
            // Dropping the callback tells the caller that the replica refuses.
            return;
        }
        self.held_back.attempts.insert(attempt, Some(held));
        self.tell_held();
    }

    pub(crate) fn tell_held(&mut self) {
        if self.overlay.frozen_layers() > 0 {
            return;
        }
        let waiting = self.held_back.attempts.values_mut();
        waiting.filter_map(Option::take).for_each(|held| held());
    }

    /// Ends an attempt. After the last one, flushing continues.
    pub(crate) fn write_back_again(&mut self, attempt: u64) {
        let ended = self.held_back.attempts.remove(&attempt).is_some();
        if ended
            && !self.held_back.is_on()
            && let Leadership::Elected { term, .. } = self.leadership
        {
            self.became_leader(term);
        }
    }

    /// Restarts from the state that the store has now. Flushing stays paused until the attempt ends
    /// separately, since another attempt may have begun by then.
    pub(crate) fn content_replaced(&mut self, log_id: LocalPosition) -> Result<(), ReplicaError> {
        assert_eq!(
            self.overlay.frozen_layers(),
            0,
            "nothing older is on its way to a store that has been given another content"
        );
        assert!(
            !self.is_leading(),
            "a replica that leads has refused to be held back, and was held back until now"
        );
        self.overlay = Overlay::new(self.overlay.store());
        self.undelivered.clear();
        self.channels.is_published = false;
        self.applied = read_supported(&self.overlay)?;
        self.effects
            .feature_level_applied(self.applied.feature_level());
        self.apply_fence()?;
        self.local = log_id;
        self.log_bytes_since_rotation = 0;
        for backup in std::mem::take(&mut self.frozen) {
            self.effects.give_up_backup(backup.checkpoint_id);
        }
        self.forget_evaluations();
        self.effects.content_replaced(&self.applied, log_id);
        self.effects
            .role_changed(Role::Follower, Epoch(self.applied.epoch));
        info!(
            index = log_id.index,
            position = self.applied.position,
            "installed the snapshot of the leader"
        );
        self.tell_taken();
        Ok(())
    }
}
