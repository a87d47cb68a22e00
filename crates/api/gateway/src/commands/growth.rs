//! The command that adds partitions.

use skep_admin::Reply;
use skep_dispatch::Brokers;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Scale;
use skep_protocol::{Command, Key, ScaleIntent};
use tokio::time::Instant;

use crate::failure::Failure;
use crate::limits::SCALE_UP_TIMEOUT;
use crate::operations::request_error;
use crate::retry;

/// Asks partition 1 for `count` partitions. Returns whether all of them have confirmed.
pub async fn scale_up(brokers: &dyn Brokers, count: u32) -> Reply<bool> {
    let value = Scale {
        desired_partition_count: count,
        ..Scale::default()
    };
    let command = Command::new(Key::NONE, ScaleIntent::ScaleUp, value);
    let (intent, deadline) = (command.intent, Instant::now() + SCALE_UP_TIMEOUT);
    let event = retry::on_partition(brokers, DEPLOYMENT_PARTITION, &command, deadline)
        .await
        .and_then(|answer| answer.map_err(|rejection| Failure::Rejected { intent, rejection }))
        .map_err(request_error)?;
    Ok(event.intent == ScaleIntent::ScaledUp.into())
}
