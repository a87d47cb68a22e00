//! Holds identity, erasures and versions still during an in-place restore: `docs/internals/in-place-restore.md`.
//!
//! **Invariants**
//! - No change is acknowledged after this broker has promised to switch, so the identity that is
//!   saved afterwards has all acknowledged ones.
//! - The identity in restored data is neither read nor changed before the saved one has replaced it.

use skep_dispatch::BrokerError;
use skep_engine::tables::identity;
use skep_protocol::preview::Preview;
use skep_protocol::{Command, DocumentIntent, IdentityIntent, Intent};

use crate::partition::Partition;

/// What a broker knows of in-place restores.
pub struct IdentityGate {
    /// The restore that its data comes from, if that has kept the identity.
    pub restore_id: Option<String>,
    /// Whether it has promised to switch to other data.
    pub has_promised: Box<dyn Fn() -> bool + Send + Sync>,
}

fn closed() -> BrokerError {
    let message = "An in-place restore is carrying users, authorizations, erasures and versions over. Try again in a moment";
    BrokerError::ResourceExhausted {
        message: message.to_owned(),
    }
}

impl IdentityGate {
    /// Whether a command changes a fact that survives a restore.
    pub(crate) fn concerns(command: &Command) -> bool {
        match command.intent {
            Intent::Identity(intent) => intent != IdentityIntent::Replace,
            Intent::Deployment(_)
            | Intent::HistoryDeletion(_)
            | Intent::JobPause(_)
            | Intent::Document(DocumentIntent::Delete) => true,
            _ => false,
        }
    }

    pub(crate) async fn admit_change(
        &self,
        partition: &Partition,
        intent: Intent,
    ) -> Result<(), BrokerError> {
        if let (Some(wanted), Intent::Identity(_)) = (&self.restore_id, intent) {
            let found = partition
                .inspect(|replica| identity::restore_id(&replica.state))
                .await;
            if !matches!(found, Some(Ok(id)) if id == *wanted) {
                return Err(closed());
            }
        }
        match (self.has_promised)() {
            true => Err(closed()),
            false => Ok(()),
        }
    }

    /// Checks the answer to a read. A rejection must not pass either: it shows no restore id.
    pub(crate) fn admit_answer(&self, answer: Option<&Preview>) -> Result<(), BrokerError> {
        let found = answer.and_then(|answer| Some(&answer.identity.as_ref()?.head.restore_id));
        match self.restore_id.is_none() || self.restore_id.as_ref() == found {
            true => Ok(()),
            false => Err(closed()),
        }
    }
}
