//! The partitions' clock, which tests can stop and move. Paths and answers are those of Zeebe's
//! `/actuator/clock`, which Camunda's process test library uses.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::response::Response;
use jiff::Timestamp;
use serde_json::{Value, json};
use skep_admin::{Admin, ChangeClock, ClockChange, GetClock, Reply, RequestError};

use crate::responses::ok;

/// `GET /actuator/clock`: the time that the clock shows.
pub async fn show(State(admin): State<Arc<dyn Admin>>) -> Response {
    match admin.call(GetClock {}).await {
        // A clock that nobody may change shows the real time.
        Err(RequestError::Forbidden(_)) => answer(Ok(Timestamp::now().as_millisecond())),
        shown => answer(shown),
    }
}

/// `DELETE /actuator/clock`: lets the clock show the real time again.
pub async fn reset(State(admin): State<Arc<dyn Admin>>) -> Response {
    let change = ClockChange::Reset;
    answer(admin.call(ChangeClock { change }).await)
}

/// `POST /actuator/clock/pin` stops the clock at `epochMilli`, `POST /actuator/clock/add` moves it by
/// `offsetMilli`. `POST /actuator/clock/synchronize` sets it to the brokers' time.
pub async fn change(
    State(admin): State<Arc<dyn Admin>>,
    Path(change): Path<String>,
    body: Bytes,
) -> Response {
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    let number = |name: &str| {
        let wanted = format!("Expected a body such as {{\"{name}\": 60000}}, in milliseconds");
        body[name].as_i64().ok_or(RequestError::Invalid(wanted))
    };
    let change = match change.as_str() {
        "pin" => number("epochMilli").map(ClockChange::Pin),
        "add" => number("offsetMilli").map(ClockChange::Add),
        "synchronize" => Ok(ClockChange::Synchronize),
        other => {
            let text = format!("the clock has no change '{other}'; use pin, add or synchronize");
            Err(RequestError::NotFound(text))
        }
    };
    match change {
        Ok(change) => answer(admin.call(ChangeClock { change }).await),
        Err(refused) => answer(Err(refused)),
    }
}

fn answer(shown: Reply<i64>) -> Response {
    ok(shown.map(|time| {
        let instant = Timestamp::from_millisecond(time).unwrap_or_default();
        json!({"epochMilli": time, "instant": instant.to_string()})
    }))
}
