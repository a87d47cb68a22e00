//! The clock, which tests can stop.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo, Timestamp};
use skep_admin::{GetClock, RequestError};
use skep_dispatch::Brokers;
use skep_gateway::commands::clock::{self, ClockChange};
use skep_gateway::operations::request_error;
use skep_query::shown_instant;
use tokio::time::Instant;

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{answers, requests};

requests! {
    /// Where the clock stands from now on.
    ClockTime {
        /// Epoch milliseconds.
        timestamp: Option<i64>,
    }
    /// The time to add to the clock.
    ClockOffset {
        /// An ISO 8601 duration without months and years, such as `PT1H` or `-P2D`.
        offset: String,
    }
}

answers! {
    /// The time of the clock.
    ClockResult { timestamp: String }
}

/// Gets the time of the clock.
pub async fn get(asked: Asked, (): ()) -> Result<Json<ClockResult>, Problem> {
    let timestamp = shown_instant(call(&asked, GetClock {}).await?);
    Ok(Json(ClockResult { timestamp }))
}

/// Moves the clock without stopping it.
pub async fn add(asked: Asked, sent: ClockOffset) -> Result<Json<ClockResult>, Problem> {
    let span = sent.offset.parse::<Span>();
    let duration = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    let Some(offset) = duration
        .ok()
        .and_then(|it| i64::try_from(it.as_millis()).ok())
    else {
        return Err(Problem::invalid_argument(format!(
            "The value for offset is '{}' but must be a duration without months and years, such as PT1H or P2D.",
            sent.offset
        )));
    };
    let brokers = &*asked.gateway.brokers;
    let time = clock::change(brokers, ClockChange::Add(offset), asked.terms().deadline).await?;
    let timestamp = shown_instant(time.unwrap_or_else(|| Timestamp::now().as_millisecond()));
    Ok(Json(ClockResult { timestamp }))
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
    changed.map_err(request_error)
}
