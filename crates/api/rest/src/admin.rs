//! Calls of the admin service, and its errors as problem documents.

use axum::http::StatusCode;
use skep_admin::{Operation, RequestError, audit};
use skep_auth::Operator;
use skep_protocol::NodeId;

use super::asked::Asked;
use super::problem::Problem;

/// Executes an operation on any broker.
pub async fn call<O: Operation>(asked: &Asked, operation: O) -> Result<O::Output, Problem> {
    call_on(asked, None, operation).await
}

/// Executes an operation on one broker, or on any.
pub async fn call_on<O: Operation>(
    asked: &Asked,
    broker: Option<NodeId>,
    operation: O,
) -> Result<O::Output, Problem> {
    let Some(operations) = &asked.gateway.config.operations else {
        return Err(Problem::forbidden("This gateway has no way to backups"));
    };
    let admin = operations.admin(broker);
    let Some(auditor) = operations.auditor() else {
        return admin.call(operation).await.map_err(problem);
    };
    let operator = || asked.operator.as_ref().map(Operator::actor);
    let sender = (auditor, asked.caller.actor().or_else(operator));
    let response = audit::execute(&*admin, operation.into(), sender).await;
    response.and_then(O::unpack).map_err(problem)
}

fn problem(error: RequestError) -> Problem {
    use RequestError as E;
    let (status, title) = match error {
        E::Transport(cause) => return problem(*cause),
        E::Disabled | E::NoStore | E::Forbidden(_) => return Problem::forbidden(error.message()),
        E::Invalid(_) => (StatusCode::BAD_REQUEST, "INVALID_ARGUMENT"),
        E::NotFound(_) => (StatusCode::NOT_FOUND, "NOT_FOUND"),
        E::Conflict(_) => (StatusCode::CONFLICT, "ALREADY_EXISTS"),
        E::RateLimited(_) => (StatusCode::TOO_MANY_REQUESTS, "RESOURCE_EXHAUSTED"),
        E::Unsupported | E::Unavailable(_) | E::NoLeader(_) | E::Exhausted(_) => {
            (StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE")
        }
        E::Lost(_) | E::Timeout(_) => (StatusCode::GATEWAY_TIMEOUT, "DEADLINE_EXCEEDED"),
        E::Failed(_) => (StatusCode::INTERNAL_SERVER_ERROR, "INTERNAL"),
    };
    Problem::new(status, title, error.message())
}
