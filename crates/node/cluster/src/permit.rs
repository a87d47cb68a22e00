//! Admits commands only as far as the permit of the backup store allows.

use std::time::Duration;

use skep_dispatch::BrokerError;
use skep_ownership::Admission;
use skep_protocol::{Command, IdentityIntent, Intent, PartitionId};
use tokio::time::timeout;

use crate::local_partitions::LocalPartitions;

/// How long a command waits for the decision. A refusal before the request's own timeout tells the
/// client that it was not executed.
const HOLD_MAX: Duration = Duration::from_secs(8);

impl LocalPartitions {
    /// Whether the permit lets commands pass at once.
    pub(crate) fn is_permitted(&self) -> bool {
        self.role
            .permit()
            .is_none_or(|it| it.borrow().commands == Admission::Accept)
    }

    /// Waits for the decision, and fails unless it admits the command.
    pub(crate) async fn await_permit(
        &self,
        partition: PartitionId,
        command: &Command,
    ) -> Result<(), BrokerError> {
        use IdentityIntent::{Initialize, Protect, Replace, SetUp};
        // Without these, an operator could not sign in to decide.
        let is_setup = matches!(
            command.intent,
            Intent::Identity(Initialize | Protect | Replace | SetUp)
        );
        let Some(mut permits) = self.role.permit().filter(|_| !is_setup).cloned() else {
            return Ok(());
        };
        if !self.partitions.view.leads(partition) {
            return Err(BrokerError::PartitionLeaderMismatch { partition });
        }
        drop(
            timeout(
                HOLD_MAX,
                permits.wait_for(|it| it.commands != Admission::Hold),
            )
            .await,
        );
        let permit = *permits.borrow();
        match permit.commands {
            Admission::Accept => self.fence.admit(),
            Admission::Hold | Admission::Refuse => Err(BrokerError::NotActive {
                message: format!("{}. The command was not executed", permit.state.reason()),
            }),
        }
    }
}
