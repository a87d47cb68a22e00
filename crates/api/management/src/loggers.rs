//! Log levels, in the JSON format of Spring Boot's actuator.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde::Serialize;
use serde_json::{Value, json};

use crate::responses::json_response;

/// Log levels, from the fewest messages to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Level {
    /// No messages.
    Off,
    /// Failures.
    Error,
    /// Problems that need attention.
    Warn,
    /// Normal events.
    Info,
    /// Details for developers.
    Debug,
    /// All messages.
    Trace,
}

impl Level {
    const ALL: [Level; 6] = [
        Level::Off,
        Level::Error,
        Level::Warn,
        Level::Info,
        Level::Debug,
        Level::Trace,
    ];

    /// The level with this name, in upper or lower case.
    pub fn of_name(name: &str) -> Option<Level> {
        let name = name.to_ascii_uppercase();
        match name.as_str() {
            "FATAL" => Some(Level::Error),
            "ALL" => Some(Level::Trace),
            _ => Level::ALL.into_iter().find(|level| level.name() == name),
        }
    }

    /// Its name in upper case.
    pub fn name(self) -> &'static str {
        match self {
            Level::Off => "OFF",
            Level::Error => "ERROR",
            Level::Warn => "WARN",
            Level::Info => "INFO",
            Level::Debug => "DEBUG",
            Level::Trace => "TRACE",
        }
    }
}

/// The levels of a logger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LoggerLevels {
    /// The level that was set; `None` if it is inherited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configured_level: Option<Level>,
    /// The level in effect.
    pub effective_level: Level,
}

/// The loggers of this process.
pub trait Loggers: Send + Sync + 'static {
    /// All loggers with a known name, and those whose level was set.
    fn all(&self) -> BTreeMap<String, LoggerLevels>;

    /// The levels of a logger; `None` if no logger can have this name.
    fn levels(&self, name: &str) -> Option<LoggerLevels>;

    /// Sets the level of a logger; `None` resets it.
    fn set(&self, name: &str, level: Option<Level>) -> Result<(), NotSet>;
}

/// Why a level was not set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotSet {
    /// No logger can have this name.
    Unknown,
    /// The levels of this many loggers are set, which is the maximum.
    TooMany(usize),
}

/// `GET /actuator/loggers`, `GET` and `POST /actuator/loggers/{name}`.
pub fn routes(loggers: Arc<dyn Loggers>) -> Router {
    Router::new()
        .route("/actuator/loggers", get(all))
        .route("/actuator/loggers/{name}", get(show).post(change))
        .with_state(loggers)
}

async fn all(State(loggers): State<Arc<dyn Loggers>>) -> Response {
    // Spring lists the levels from the fewest messages to the most, and groups of loggers, of which
    // there are none here.
    let body = json!({"levels": Level::ALL, "loggers": loggers.all(), "groups": {}});
    json_response(StatusCode::OK, &body)
}

fn unknown(name: &str) -> Response {
    let text = format!("There is no logger '{name}'; GET /actuator/loggers lists them");
    json_response(StatusCode::NOT_FOUND, &json!({"message": text}))
}

async fn show(State(loggers): State<Arc<dyn Loggers>>, Path(name): Path<String>) -> Response {
    match loggers.levels(&name) {
        Some(levels) => json_response(StatusCode::OK, &json!(levels)),
        None => unknown(&name),
    }
}

/// Answers 204. A level of `null`, or none, resets the logger.
async fn change(
    State(loggers): State<Arc<dyn Loggers>>,
    Path(name): Path<String>,
    body: Bytes,
) -> Response {
    let level = match serde_json::from_slice::<Value>(&body) {
        Ok(Value::Object(fields)) => match fields.get("configuredLevel") {
            None | Some(Value::Null) => Some(None),
            Some(Value::String(name)) => Level::of_name(name).map(Some),
            Some(_) => None,
        },
        _ => None,
    };
    let Some(level) = level else {
        let levels = Level::ALL.map(Level::name).join(", ");
        let text = format!("A configuredLevel must be one of {levels}, or null");
        return json_response(StatusCode::BAD_REQUEST, &json!({"message": text}));
    };
    match loggers.set(&name, level) {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(NotSet::Unknown) => unknown(&name),
        Err(NotSet::TooMany(max)) => {
            let text = format!(
                "{max} loggers have a level, which is the maximum. Set the level of a common parent instead (GET /actuator/loggers lists them), or reset one with the configuredLevel null"
            );
            json_response(StatusCode::BAD_REQUEST, &json!({"message": text}))
        }
    }
}
