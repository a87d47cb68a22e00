//! The permissions with which callers of the cluster may use protected routes. Operators need none.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use futures::future::BoxFuture;
use skep_auth::Operator;
use skep_protocol::Actor;
use skep_protocol::access::{Permission, ResourceType};

use crate::audit::ACTOR;
use crate::routes::guard::refuse;
use crate::scaling::is_forced;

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
    /// As `System`, but a change is never open with authorizations on: it decides which brokers
    /// receive the data.
    Scaling,
}

impl Rule {
    /// The rule for a request to a route with this rule.
    pub fn of_request(self, head: &Parts) -> Rule {
        match self {
            Rule::Scaling if head.method.is_safe() => Rule::System,
            // Like the recovery of a quorum, it can lose acknowledged work.
            Rule::Scaling if is_forced(head.uri.query()) => Rule::Standby,
            rule => rule,
        }
    }

    pub fn required(self, method: &Method, from: SocketAddr) -> Required {
        use {Permission as P, ResourceType as R};
        let (resource_type, permission) = match self {
            Rule::Backups if method.is_safe() => (R::Backup, P::Read),
            Rule::Backups if method == Method::DELETE => (R::Backup, P::Delete),
            Rule::Backups => (R::Backup, P::Create),
            Rule::Restore | Rule::Standby => (R::Backup, P::Restore),
            Rule::Exporting => (R::Exporter, P::Pause),
            Rule::System if method.is_safe() => (R::System, P::Read),
            Rule::System | Rule::Scaling => (R::System, P::Update),
        };
        Required {
            resource_type,
            permission,
            is_diagnostic: method.is_safe() && !matches!(self, Rule::Standby),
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
    /// Whether the request only reads the status, which must be possible during an outage too.
    pub is_diagnostic: bool,
    /// The sender's address.
    pub from: SocketAddr,
}

/// The sender of an admitted request, if it is known; or an HTTP status with its reason.
pub type Checked = Result<Option<Arc<Actor>>, (u16, String)>;

/// The callers that the node's gateway admits.
pub trait Callers: Send + Sync + 'static {
    /// Checks credentials and permission.
    fn check<'a>(&'a self, headers: &'a HeaderMap, required: Required) -> BoxFuture<'a, Checked>;
}

/// The requests that need the credentials of a client, and with authorizations its permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    /// None.
    Nothing,
    /// All that do more than read the status.
    Changes,
    /// All but probes and metrics.
    Everything,
}

/// What the cluster's recorded protection requires of this node's management port.
pub trait Policy: Send + Sync + 'static {
    /// Which requests need credentials. An error is the reason why the node must serve nothing.
    fn coverage(&self) -> BoxFuture<'_, Result<Coverage, String>>;

    /// Whether the node has a gateway, without which it cannot check permissions.
    fn has_gateway(&self) -> bool;
}

/// Marks a request that the node's settings would admit without credentials.
#[derive(Clone)]
pub(crate) struct Anonymous {
    pub policy: Arc<dyn Policy>,
    /// Applies if the policy covers the request.
    pub required: Required,
}

const NO_GATEWAY: &str = "This request needs credentials, which a broker without a gateway cannot check. Send it to a standalone gateway, or set management.server.authentication.mode to BASIC, or to NONE for an open port";

async fn check(callers: &LateCallers, head: &Parts) -> Checked {
    let mut required = head.extensions.get::<Required>().copied();
    if let Some(anonymous) = head.extensions.get::<Anonymous>() {
        let policy = &anonymous.policy;
        let is_covered = match policy.coverage().await.map_err(|reason| (503, reason))? {
            Coverage::Nothing => false,
            Coverage::Changes => !anonymous.required.is_diagnostic,
            Coverage::Everything => true,
        };
        required = required.or(is_covered.then_some(anonymous.required));
        if required.is_some() && !policy.has_gateway() {
            return Err((403, NO_GATEWAY.to_owned()));
        }
    }
    match (required, callers.get()) {
        (None, _) => Ok(head.extensions.get().map(Operator::actor)),
        (Some(required), Some(callers)) => callers.check(&head.headers, required).await,
        (Some(_), None) => Err((503, "The node is starting".to_owned())),
    }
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
    let (status, mut text) = match check(&callers, &head).await {
        Ok(actor) => {
            return ACTOR
                .scope(actor, next.run(Request::from_parts(head, body)))
                .await;
        }
        Err(refusal) => refusal,
    };
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::FORBIDDEN);
    if status == StatusCode::SERVICE_UNAVAILABLE {
        text.push_str(". Users of management.server.authentication.basic.users are admitted during an outage too, if every node has management.server.authentication.mode=BASIC");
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

    impl Policy for Coverage {
        fn coverage(&self) -> BoxFuture<'_, Result<Coverage, String>> {
            Box::pin(async { Ok(*self) })
        }

        fn has_gateway(&self) -> bool {
            false
        }
    }

    fn guard(
        has_operators: bool,
        has_authorizations: bool,
        method: &str,
        path: &str,
    ) -> (Option<Response>, Parts) {
        let operator = User {
            name: "operator".to_owned(),
            password: "sesame".to_owned(),
        };
        let protection = Protection {
            operators: has_operators.then(|| Arc::new(Authenticator::basic(&[operator]))),
            has_authorizations,
            has_mtls: false,
            policy: Arc::new(Coverage::Everything),
            exposure: Exposure::of(|_| true),
            read_only: Vec::new(),
            introduction: Arc::new(|_| None),
        };
        let request = Request::builder()
            .method(method)
            .uri(path.replace(['{', '}'], ""));
        let (mut head, ()) = request.body(()).unwrap().into_parts();
        let refusal = Api::guard(None, protection).refusal(&mut head, ([127, 0, 0, 1], 1).into());
        (refusal, head)
    }

    fn is_always_checked(path: &str) -> bool {
        path.starts_with("/actuator/standby/")
            || [
                "/actuator/cluster/recover",
                "/actuator/cluster/acceptEmptyStart",
            ]
            .contains(&path)
    }

    fn is_scaling(path: &str) -> bool {
        let below = [
            "/brokers",
            "/changes/",
            "/routing-state",
            "/partitioning",
            "/zones",
        ];
        let rest = path.strip_prefix("/actuator/cluster");
        rest.is_some_and(|rest| rest.is_empty() || below.iter().any(|it| rest.starts_with(it)))
    }

    #[test]
    fn a_forced_removal_needs_the_permission_of_a_recovery() {
        for (method, path) in [
            ("PATCH", "/actuator/cluster"),
            ("POST", "/actuator/cluster/brokers"),
        ] {
            for has_operators in [false, true] {
                let needed =
                    |query| verdict(has_operators, true, method, &format!("{path}?{query}"));
                assert_eq!(needed("dryRun=false&force=true"), "BACKUP `RESTORE`");
                assert_eq!(needed("force=false"), "SYSTEM `UPDATE`");
            }
        }
    }

    #[tokio::test]
    async fn sign_in_covers_every_route() {
        for path in ROUTES
            .iter()
            .map(|route| route.path)
            .chain(["/actuator/loggers/ROOT"])
        {
            for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
                let (_, mut head) = guard(false, false, method, path);
                assert!(check(&LateCallers::default(), &head).await.is_err());
                let anonymous = head.extensions.get_mut::<Anonymous>().unwrap();
                anonymous.policy = Arc::new(Coverage::Changes);
                let is_open = method == "GET" && !is_always_checked(path);
                let checked = check(&LateCallers::default(), &head).await;
                assert_eq!(checked.is_ok(), is_open, "{method} {path}");
            }
        }
    }

    /// What the settings make of a request without credentials: a status, a permission, or nothing.
    fn verdict(has_operators: bool, has_authorizations: bool, method: &str, path: &str) -> String {
        let (refusal, head) = guard(has_operators, has_authorizations, method, path);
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
                let is_restore =
                    (method != "GET" && path.starts_with("/v2/")) || is_always_checked(path);
                let expected = match is_restore {
                    true => "BACKUP `RESTORE`",
                    false if method != "GET" && is_scaling(path) => "SYSTEM `UPDATE`",
                    false => "",
                };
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
