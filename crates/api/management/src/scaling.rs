//! The routes that change the layout of a running cluster, and cancel such a change.
//!
//! **Invariant**: a request is executed only if all of it is understood.
//!
//! **Absent on purpose**: whether a goal can be reached, which the planner decides.

mod input;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use serde_json::json;
use skep_admin::scaling::Goal;
use skep_admin::{Admin, CancelClusterChange, ChangeCluster, GetClusterState, Reply, RequestError};

pub use input::is_forced;
use input::{Parameter, Query};

use crate::admission::read_body;
use crate::responses::{failed, json_response, message, ok};
use crate::{cluster, views};

/// `PATCH /actuator/cluster`.
pub async fn resize(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    change(&*admin, body, |body| {
        Query::parse(query.as_deref(), &[Parameter::Force])?.request(input::resize(body)?)
    })
    .await
}

/// `POST /actuator/cluster/brokers`.
pub async fn set_brokers(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    change(&*admin, body, |body| {
        let allowed = [Parameter::Force, Parameter::ReplicationFactor];
        let query = Query::parse(query.as_deref(), &allowed)?;
        query.request(Goal::Resize {
            brokers: input::members(body)?,
            partitions: None,
            replication_factor: query.replication_factor,
        })
    })
    .await
}

/// `POST` and `DELETE /actuator/cluster/brokers/{id}`.
pub async fn change_broker(
    State(admin): State<Arc<dyn Admin>>,
    method: Method,
    Path(broker): Path<String>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    change(&*admin, body, |body| {
        let broker = input::BROKER.parse(&broker)?;
        input::require_empty(body)?;
        Query::parse(query.as_deref(), &[])?.request(match method {
            Method::POST => Goal::AddBroker(broker),
            _ => Goal::RemoveBroker(broker),
        })
    })
    .await
}

/// `POST` and `DELETE /actuator/cluster/brokers/{id}/partitions/{partition}`.
pub async fn change_replica(
    State(admin): State<Arc<dyn Admin>>,
    method: Method,
    Path((broker, partition)): Path<(String, String)>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    change(&*admin, body, |body| {
        let broker = input::BROKER.parse(&broker)?;
        let partition = input::PARTITION.parse(&partition)?;
        let goal = match method {
            Method::POST => Goal::JoinPartition {
                broker,
                partition,
                priority: input::priority(body)?,
            },
            _ => input::require_empty(body).map(|()| Goal::LeavePartition { broker, partition })?,
        };
        Query::parse(query.as_deref(), &[])?.request(goal)
    })
    .await
}

/// Answers 202 with the plan for the request that `parse` makes of the body.
async fn change(
    admin: &dyn Admin,
    body: Body,
    parse: impl FnOnce(&[u8]) -> Reply<ChangeCluster>,
) -> Response {
    let body = match read_body(body).await {
        Ok(body) => body,
        Err(refusal) => return *refusal,
    };
    let planned = async {
        let request = parse(&body)?;
        // These only decorate the answer, so they must neither prevent the change nor follow it.
        let state = admin.call(GetClusterState {}).await.unwrap_or_default();
        let directives = cluster::directives(admin).await;
        let plan = admin.call(request).await?;
        Ok(views::plan(plan, &state.zones, &directives))
    };
    match planned.await {
        Ok(plan) => json_response(StatusCode::ACCEPTED, &json!(plan)),
        Err(error) => failed(&error),
    }
}

/// `DELETE /actuator/cluster/changes/{id}`: answers with the state of the cluster.
pub async fn cancel(
    State(admin): State<Arc<dyn Admin>>,
    Path(id): Path<String>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    let body = match read_body(body).await {
        Ok(body) => body,
        Err(refusal) => return *refusal,
    };
    let cancelled = async {
        let id = input::change_id(&id)?;
        input::require_empty(&body)?;
        let state = if Query::parse(query.as_deref(), &[])?.dry_run {
            let state = admin.call(GetClusterState {}).await?;
            let mut ids = state.finished.iter().map(|change| change.id);
            if state.pending.as_ref().is_none_or(|it| it.id != id) && ids.all(|it| it != id) {
                let text = format!("There is no change of the layout with the id {id}");
                return Err(RequestError::NotFound(text));
            }
            state
        } else {
            admin.call(CancelClusterChange { id }).await?
        };
        cluster::describe(&*admin, state).await
    };
    ok(cancelled.await)
}

/// `/actuator/cluster/routing-state`.
pub async fn refuse_routing() -> Response {
    let text = "Routing follows from the layout and cannot be set. To add partitions, send PATCH /actuator/cluster with partitions.count. Nothing was executed";
    message(StatusCode::BAD_REQUEST, text)
}

/// `/actuator/cluster/partitioning` and `/actuator/cluster/zones/{id}`.
pub async fn refuse_zones() -> Response {
    let text = "Zones are not set by requests. Give each broker its zeebe.broker.cluster.zone, and send PATCH /actuator/cluster: {} spreads the replicas over the zones, and brokers.add or brokers.remove adds or removes the brokers of a zone. Nothing was executed";
    message(StatusCode::BAD_REQUEST, text)
}
