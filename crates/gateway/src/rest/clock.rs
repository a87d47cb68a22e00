//! The clock, which tests can stop.

use std::time::Duration;

use skep_admin::RequestError;
use tokio::time::Instant;
use tonic::Code;

use super::asked::Asked;
use super::problem::Problem;
use super::shape::requests;
use crate::brokers::Brokers;
use crate::commands::clock::{self, ClockChange};

requests! {
    /// Where the clock stands from now on.
    ClockTime {
        /// Epoch milliseconds.
        timestamp: Option<i64>,
    }
}

/// Stops the clock.
pub async fn pin(asked: Asked, sent: ClockTime) -> Result<(), Problem> {
    let Some(timestamp) = sent.timestamp else {
        return Err(Problem::invalid_argument("No timestamp provided."));
    };
    if timestamp < 0 {
        return Err(Problem::invalid_argument(format!(
            "The value for timestamp is '{timestamp}' but must not be negative."
        )));
    }
    set(&asked, ClockChange::Pin(timestamp)).await
}

/// Lets the clock go on with the real time.
pub async fn reset(asked: Asked, (): ()) -> Result<(), Problem> {
    set(&asked, ClockChange::Reset).await
}

async fn set(asked: &Asked, change: ClockChange) -> Result<(), Problem> {
    let brokers = &*asked.gateway.brokers;
    let changed = clock::change(brokers, change, asked.terms().deadline).await;
    Ok(changed.map(drop)?)
}

/// Changes the clock for the management API, which authenticates nobody. Returns the time that it
/// shows, `None` for the real time.
pub async fn change_clock(
    brokers: &dyn Brokers,
    change: ClockChange,
    time_limit: Duration,
) -> Result<Option<i64>, RequestError> {
    let changed = clock::change(brokers, change, Instant::now() + time_limit).await;
    changed.map_err(|failure| {
        let kind = match failure.code() {
            // The clock is not controllable.
            Code::FailedPrecondition | Code::AlreadyExists => RequestError::Forbidden,
            Code::InvalidArgument => RequestError::Invalid,
            Code::NotFound => RequestError::NotFound,
            Code::ResourceExhausted => RequestError::Exhausted,
            Code::Unavailable => RequestError::Unavailable,
            Code::DeadlineExceeded => RequestError::Timeout,
            _ => RequestError::Failed,
        };
        kind(failure.text())
    })
}
