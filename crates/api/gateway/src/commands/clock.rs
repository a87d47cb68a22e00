//! The clock of all partitions, which tests can stop and move.

use skep_dispatch::Brokers;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Clock;
use skep_protocol::{ClockIntent, Command, Key};
use tokio::time::Instant;

use crate::failure::Failure;
use crate::retry;

/// What a client does to the clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClockChange {
    /// It stands at this time, in epoch milliseconds.
    Pin(i64),
    /// So many milliseconds are added to it. It goes on, unless it stands.
    Add(i64),
    /// It shows the real time again.
    Reset,
}

/// Changes the clock. Returns the time that it shows; `None` if that is the real time.
pub async fn change(
    brokers: &dyn Brokers,
    change: ClockChange,
    deadline: Instant,
) -> Result<Option<i64>, Failure> {
    let (intent, time, offset) = match change {
        ClockChange::Pin(time) => (ClockIntent::Pin, time, 0),
        ClockChange::Add(offset) => (ClockIntent::Add, 0, offset),
        ClockChange::Reset => (ClockIntent::Reset, 0, 0),
    };
    let command = Command::new(Key::NONE, intent, Clock { time, offset });
    let answer = retry::on_partition(brokers, DEPLOYMENT_PARTITION, &command, deadline).await?;
    let event = answer.map_err(|rejection| Failure::Rejected {
        intent: command.intent,
        rejection,
    })?;
    super::distribution::wait(brokers, &event, deadline).await;
    let is_real = event.intent == ClockIntent::Resetted.into();
    match event.value {
        skep_protocol::RecordValue::Clock(clock) => Ok((!is_real).then_some(clock.time)),
        _ => Err(Failure::unexpected_answer("a change of the clock", &event)),
    }
}
