//! Variables that all processes can read.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::ClusterVariable;
use skep_protocol::{ClusterVariableIntent, Command, Key, RecordValue};

use super::{Gateway, Terms};
use crate::failure::Failure;

/// Creates, changes or deletes a variable. Returns it as it is then, or was before.
pub async fn change(
    gateway: &Gateway,
    intent: ClusterVariableIntent,
    variable: ClusterVariable,
    terms: Terms,
) -> Result<ClusterVariable, Failure> {
    let command = terms.sign(Command::new(Key::NONE, intent, variable));
    let event = gateway.on_partition(DEPLOYMENT_PARTITION, &command, terms.deadline);
    let event = event.await?;
    match event.value {
        RecordValue::ClusterVariable(variable) => Ok(variable),
        _ => Err(Failure::unexpected_answer(
            "a change of a cluster variable",
            &event,
        )),
    }
}
