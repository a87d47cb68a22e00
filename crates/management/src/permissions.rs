//! The permissions with which callers of the cluster may use protected routes. Operators need none.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use futures::future::BoxFuture;
use skep_protocol::access::{Permission, ResourceType};

use crate::routes::guard::refuse;

/// What a route requires.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Rule {
    Backups,
    Restore,
    /// As `Restore`, but never open with authorizations on, although it is below `/actuator`: it
    /// changes roles, or lists instances and users.
    Standby,
    Exporting,
    System,
}

impl Rule {
    pub fn required(self, method: &Method, from: SocketAddr) -> Required {
        use {Permission as P, ResourceType as R};
        let (resource_type, permission) = match self {
            Rule::Backups if method.is_safe() => (R::Backup, P::Read),
            Rule::Backups if method == Method::DELETE => (R::Backup, P::Delete),
            Rule::Backups => (R::Backup, P::Create),
            Rule::Restore | Rule::Standby => (R::Backup, P::Restore),
            Rule::Exporting => (R::Exporter, P::Pause),
            Rule::System if method.is_safe() => (R::System, P::Read),
            Rule::System => (R::System, P::Update),
        };
        Required {
            resource_type,
            permission,
            from,
        }
    }
}

/// The permission on `*` that the sender of a request must have.
#[derive(Debug, Clone, Copy)]
pub struct Required {
    /// What it applies to.
    pub resource_type: ResourceType,
    /// The permission.
    pub permission: Permission,
    /// The sender's address.
    pub from: SocketAddr,
}

/// The callers that the node's gateway admits.
pub trait Callers: Send + Sync + 'static {
    /// Checks credentials and permission. An error is an HTTP status with its reason.
    fn check<'a>(
        &'a self,
        headers: &'a HeaderMap,
        required: Required,
    ) -> BoxFuture<'a, Result<(), (u16, String)>>;
}

/// Set when the gateway starts, which is after the management API.
pub(crate) type LateCallers = Arc<OnceLock<Box<dyn Callers>>>;

/// Enforces what the port's guard has attached to a request; the guard itself cannot wait.
pub(crate) async fn enforce(
    State(callers): State<LateCallers>,
    request: Request,
    next: Next,
) -> Response {
    let (head, body) = request.into_parts();
    let checked = match (head.extensions.get::<Required>(), callers.get()) {
        (None, _) => Ok(()),
        (Some(required), Some(callers)) => callers.check(&head.headers, *required).await,
        (Some(_), None) => Err((503, "The node is starting".to_owned())),
    };
    let Err((status, mut text)) = checked else {
        return next.run(Request::from_parts(head, body)).await;
    };
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::FORBIDDEN);
    if status == StatusCode::SERVICE_UNAVAILABLE {
        text.push_str(". Users of management.server.authentication.basic.users are admitted during an outage too");
    }
    let mut response = refuse(&head, status, &text);
    if status == StatusCode::UNAUTHORIZED {
        let challenge = HeaderValue::from_static("Basic realm=\"skep\"");
        response
            .headers_mut()
            .insert(header::WWW_AUTHENTICATE, challenge);
    }
    response
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_auth::{Authenticator, User};

    use super::*;
    use crate::endpoints::ROUTES;
    use crate::{Api, Exposure, Protection};

    /// What a port makes of a request without credentials: a status, a permission, or nothing.
    fn verdict(has_operators: bool, has_authorizations: bool, method: &str, path: &str) -> String {
        let operator = User {
            name: "operator".to_owned(),
            password: "sesame".to_owned(),
        };
        let protection = Protection {
            operators: has_operators.then(|| Arc::new(Authenticator::basic(&[operator]))),
            has_authorizations,
            has_mtls: false,
            exposure: Exposure::of(|_| true),
            read_only: Vec::new(),
        };
        let request = Request::builder()
            .method(method)
            .uri(path.replace(['{', '}'], ""));
        let (mut head, ()) = request.body(()).unwrap().into_parts();
        let refusal = Api::guard(None, protection).refusal(&mut head, ([127, 0, 0, 1], 1).into());
        match (refusal, head.extensions.get::<Required>()) {
            (Some(refusal), _) => refusal.status().as_str().to_owned(),
            (None, Some(it)) => format!("{} `{}`", it.resource_type, it.permission),
            (None, None) => String::new(),
        }
    }

    #[test]
    fn every_protected_route_needs_a_documented_permission() {
        let page = skep_reference::read("management-api.md");
        for path in ROUTES
            .iter()
            .map(|route| route.path)
            .chain(["/actuator/loggers/ROOT"])
        {
            for method in ["GET", "POST", "PATCH", "DELETE"] {
                assert_eq!(verdict(false, false, method, path), "");
                assert_eq!(verdict(true, false, method, path), "401");
                let needed = verdict(true, true, method, path);
                assert!(
                    needed.contains('`') && page.contains(&needed),
                    "{method} {path}"
                );
                assert!(
                    method == "GET" || !needed.contains("READ"),
                    "{method} {path}"
                );
                let is_restore = (method != "GET" && path.starts_with("/v2/"))
                    || path.starts_with("/actuator/standby/");
                let expected = if is_restore { "BACKUP `RESTORE`" } else { "" };
                assert_eq!(
                    verdict(false, true, method, path),
                    expected,
                    "{method} {path}"
                );
            }
        }
        assert_eq!(
            verdict(true, true, "GET", "/actuator/without-a-rule"),
            "401"
        );
        assert_eq!(verdict(true, true, "GET", "/ready"), "");
    }
}
