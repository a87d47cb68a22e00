//! Health probes, status of partitions, and metrics.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::{Value, json};
use skep_admin::conditions::{Condition, Kind, Severity, problems};
use skep_admin::{Admin, GetPartitions};

use crate::responses::{json_response, ok};
use crate::{Health, Node};

fn up(health: &Health, probe: &str) -> Option<bool> {
    Some(match probe {
        "startup" => health.started || health.is_past_elections,
        "liveness" | "live" => health.alive,
        "readiness" | "ready" => health.ready && health.alive,
        "status" | "health" => health.started && health.alive,
        _ => return None,
    })
}

/// Marks requests whose response must not list problems.
#[derive(Clone, Copy)]
pub struct HideDetails;

type Hidden = Option<Extension<HideDetails>>;

fn report(up: bool, problems: &[String], hidden: Hidden) -> Response {
    let (status, body) = describe(up, problems, hidden);
    json_response(status, &body)
}

fn describe(up: bool, problems: &[String], hidden: Hidden) -> (StatusCode, Value) {
    let (status, word) = if up {
        (StatusCode::OK, "UP")
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, "DOWN")
    };
    let body = match problems.is_empty() || hidden.is_some() {
        true => json!({"status": word}),
        false => json!({"status": word, "details": {"problems": problems}}),
    };
    (status, body)
}

/// Returns the node's current health, and its conditions.
pub type HealthNow = Arc<dyn Fn() -> (Health, Vec<Condition>) + Send + Sync>;

/// `GET /actuator/health` and `/actuator/health/{probe}`. Also `GET /health`, `/ready` and
/// `/startup`, as in 8.1: they answer 204 or 503 without a body.
pub fn routes(now: &HealthNow, node: Arc<dyn Node>) -> Router {
    let mut router = Router::new();
    let health = Arc::clone(now);
    let about = Arc::clone(&node);
    let safe_to_stop = move |hidden: Hidden| async move {
        let obstacles = about.stop_obstacles();
        report(obstacles.is_empty(), &obstacles, hidden)
    };
    router = router.route("/actuator/health/safeToStop", get(safe_to_stop));
    let status = move |hidden: Hidden| async move {
        let (health, conditions) = health();
        let (status, mut body) = describe(
            up(&health, "health").unwrap_or(false),
            &problems(&conditions),
            hidden,
        );
        if status.is_success()
            && conditions
                .iter()
                .any(|it| it.severity == Severity::Critical)
        {
            body["status"] = "DEGRADED".into();
        }
        if !conditions.is_empty() && hidden.is_none() {
            body["details"]["conditions"] = json!(conditions);
        }
        body["safeToStop"] = node.stop_obstacles().is_empty().into();
        json_response(status, &body)
    };
    router = router.route("/actuator/health", get(status));
    let health = Arc::clone(now);
    let probe = move |Path(probe): Path<String>, hidden: Hidden| async move {
        let (health, conditions) = health();
        match up(&health, &probe) {
            Some(up) => report(up, &problems(&conditions), hidden),
            None => StatusCode::NOT_FOUND.into_response(),
        }
    };
    router = router.route("/actuator/health/{probe}", get(probe));
    for (path, probe) in [
        ("/health", "health"),
        ("/ready", "ready"),
        ("/startup", "startup"),
    ] {
        let health = Arc::clone(now);
        let plain = move || async move {
            match up(&health().0, probe) {
                Some(true) => StatusCode::NO_CONTENT,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            }
        };
        router = router.route(path, get(plain));
    }
    router
}

/// `GET /actuator/health/active`: tells a load balancer which site accepts commands.
pub fn active(node: Arc<dyn Node>) -> Router {
    let probe = move |hidden: Hidden| async move {
        report(node.is_active(), &problems(&node.conditions()), hidden)
    };
    Router::new().route("/actuator/health/active", get(probe))
}

/// `GET /actuator/partitions`.
pub async fn partitions(State(admin): State<Arc<dyn Admin>>) -> Response {
    let all = admin.call(GetPartitions {}).await;
    ok(all.map(BTreeMap::from_iter))
}

/// Returns the current metrics in Prometheus' text format.
pub type MetricsNow = Arc<dyn Fn() -> String + Send + Sync>;

/// The number of conditions of each kind, in Prometheus' text format.
pub fn condition_metric(conditions: &[Condition]) -> String {
    let name = "skep_condition";
    let head = format!("# HELP {name} Conditions that the node reports.\n# TYPE {name} gauge\n");
    Kind::ALL.iter().fold(head, |text, kind| {
        let (code, severity) = (kind.code(), kind.severity().name());
        let count = conditions.iter().filter(|it| it.code == code).count();
        text + &format!("{name}{{condition=\"{code}\",severity=\"{severity}\"}} {count}\n")
    })
}

/// `GET /actuator/prometheus` and `GET /metrics`.
pub fn metrics(now: &MetricsNow) -> Router {
    let mut router = Router::new();
    for path in ["/actuator/prometheus", "/metrics"] {
        let now = Arc::clone(now);
        let text = move || async move {
            let form = "text/plain; version=0.0.4";
            ([(header::CONTENT_TYPE, form)], now()).into_response()
        };
        router = router.route(path, get(text));
    }
    router
}
