//! Handles proposals that openraft does not append to the log.

use std::any::Any;
use std::sync::Arc;

use openraft::OptionalSend;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use openraft::raft::responder::Responder;
use skep_partition::consensus::{ConsensusEvent, ConsensusEvents, Unproposed};

use crate::types::TypeConfig;

/// Accompanies each proposal, and notifies the replica if it is refused. It is called before the
/// group can have a new leader, so the replica is notified before it can lead again.
pub struct TellRefusal(pub Arc<dyn ConsensusEvents>);

impl<T: OptionalSend + 'static> Responder<TypeConfig, T> for TellRefusal {
    fn on_complete(self, result: T) {
        let result = (&result as &dyn Any).downcast_ref::<ClientWriteResult<TypeConfig>>();
        // An entry that is removed from the log later is a different case: the leadership is lost
        // then, and reported as such.
        if let Some(Err(error @ ClientWriteError::ForwardToLeader(_))) = result {
            self.0.send(ConsensusEvent::ProposalRefused {
                why: Unproposed::NotLeader,
                reason: error.to_string(),
            });
        }
    }
}
