//! Decides which HTTP requests reach the management API: host, origin, credentials and access.
//!
//! **Invariant**: if credentials are required, every path needs them unless it is a probe, the
//! metrics or the introduction, so a new route is protected without being listed here.
//!
//! **Absent on purpose**: requests forwarded by other nodes, which the receiving node has checked.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use serde_json::json;
use skep_admin::introduction::{self, ApiKind, Introduction};
use skep_auth::{AllowedHosts, Authenticator, Denied, Operator, Peer, is_cross_site};
use skep_tls::RequestFilter;

use crate::endpoints::{Endpoint, Exposure, ROUTES};
use crate::permissions::{Anonymous, Policy, Rule};
use crate::responses::json_response;
use crate::routes::Api;

/// Paths that every node answers itself.
const OF_PROCESS: [(&str, Endpoint); 8] = [
    ("/actuator/health", Endpoint::Health),
    ("/health", Endpoint::Health),
    ("/ready", Endpoint::Health),
    ("/startup", Endpoint::Health),
    ("/actuator/prometheus", Endpoint::Prometheus),
    ("/metrics", Endpoint::Prometheus),
    ("/actuator/loggers", Endpoint::Loggers),
    ("/actuator/jobstreams", Endpoint::JobStreams),
];

/// Paths of the REST API that offer the operations of an endpoint.
const OF_REST: [(&str, Endpoint); 7] = [
    ("/cluster/v2/backups", Endpoint::Backups),
    ("/cluster/v2/exporting", Endpoint::Exporting),
    ("/cluster/v2/rebalance", Endpoint::Rebalance),
    ("/v2/backups", Endpoint::Backups),
    ("/v2/clock", Endpoint::Clock),
    ("/v2/exporters", Endpoint::Exporters),
    ("/v2/exporting", Endpoint::Exporting),
];

/// The protection of the management API.
pub struct Protection {
    /// Checks the credentials of operators; `None` if none are required.
    pub operators: Option<Arc<Authenticator>>,
    /// Whether callers of the cluster may do what their permissions allow.
    pub has_authorizations: bool,
    /// Whether the port admits only clients with a certificate.
    pub has_mtls: bool,
    /// Decides for a port without operators and client certificates.
    pub policy: Arc<dyn Policy>,
    /// The exposed endpoints.
    pub exposure: Exposure,
    /// Endpoints that accept only requests that change nothing.
    pub read_only: Vec<Endpoint>,
    /// What the port of an API tells without credentials.
    pub introduction: Arc<dyn Fn(ApiKind) -> Option<Introduction> + Send + Sync>,
}

/// The checks of one HTTP port.
struct Guard {
    /// Accepted host names; `None` for all.
    hosts: Option<AllowedHosts>,
    protection: Protection,
    /// `None` for a port that serves the management API.
    rest: Option<RestPort>,
}

/// How the REST API's own port compares with the management port.
pub struct RestPort {
    /// Whether it admits clients without the certificate that operators need.
    pub bypasses_mtls: bool,
    /// Whether it listens on an address on which the management API does not.
    pub bypasses_address: bool,
    /// Whether the management port does not serve backups.
    pub hides_backups: bool,
    /// Whether its clients need neither credentials nor a certificate.
    pub is_open: bool,
}

impl Api {
    /// The filter for a port that serves the management API.
    pub fn guard(hosts: Option<AllowedHosts>, protection: Protection) -> Arc<dyn RequestFilter> {
        Arc::new(Guard {
            hosts,
            protection,
            rest: None,
        })
    }

    /// The filter for the REST API's own port.
    pub fn guard_of_rest(
        hosts: Option<AllowedHosts>,
        protection: Protection,
        port: RestPort,
    ) -> Arc<dyn RequestFilter> {
        Arc::new(Guard {
            hosts,
            protection,
            rest: Some(port),
        })
    }
}

impl RequestFilter for Guard {
    fn refusal(&self, head: &mut Parts, from: SocketAddr) -> Option<Response> {
        if self
            .hosts
            .as_ref()
            .is_some_and(|hosts| hosts.apply_to(from.ip()) && !hosts.admit(&head.headers))
        {
            let text = "The Host header is not allowed (DNS rebinding protection). Use localhost or an IP address, or add the name to server.allowedHosts";
            return Some(refuse(head, StatusCode::FORBIDDEN, text));
        }
        let query = match skep_text::Query::parse(head.uri.query().unwrap_or_default()) {
            Ok(query) => query,
            Err(error) => return Some(refuse(head, StatusCode::BAD_REQUEST, &error.to_string())),
        };
        if let Some(id) = other_tenant(&query) {
            let text = format!("There is no physical tenant '{id}', only 'default'");
            return Some(refuse(head, StatusCode::NOT_FOUND, &text));
        }
        let path = head.uri.path();
        if path == introduction::PATH && head.method == Method::GET {
            let api = (self.rest.as_ref()).map_or(ApiKind::Management, |_| ApiKind::Rest);
            let own = (self.protection.introduction)(api);
            return Some(json_response(StatusCode::OK, &json!(own)));
        }
        let of_rest = find(&OF_REST, path);
        if let Some(port) = &self.rest {
            return self.of_rest(port, of_rest?, head, from);
        }
        let route = ROUTES.iter().find(|route| route.matches(path));
        let own = route
            .map(|route| route.endpoint)
            .or_else(|| find(&OF_PROCESS, path));
        if (own.is_some() || path.starts_with("/actuator")) && is_forged(head) {
            let text = "The management API refuses cross-site browser requests (CSRF protection)";
            return Some(refuse(head, StatusCode::FORBIDDEN, text));
        }
        if matches!(own, Some(Endpoint::Health | Endpoint::Prometheus)) {
            return None;
        }
        let of_process =
            matches!(own, Some(Endpoint::Loggers | Endpoint::JobStreams)).then_some(Rule::System);
        let rule = route.map(|route| route.rule.of_request(head));
        self.unauthorized(rule.or(of_process), head, from)
            .or_else(|| self.restricted(own.or(of_rest)?, head))
    }
}

impl Guard {
    /// Admits operators, and leaves other callers to the check of their permissions.
    fn unauthorized(
        &self,
        rule: Option<Rule>,
        head: &mut Parts,
        from: SocketAddr,
    ) -> Option<Response> {
        let protection = &self.protection;
        if let Some(rule) = rule
            && protection.operators.is_none()
            && !protection.has_mtls
        {
            head.extensions.insert(Anonymous {
                policy: Arc::clone(&protection.policy),
                required: rule.required(&head.method, from),
            });
        }
        let Some(rule) = rule.filter(|_| protection.has_authorizations) else {
            return self.unauthenticated(head, from);
        };
        let is_admitted = match &protection.operators {
            Some(operators) => {
                credentials(head).is_some_and(|given| operators.has_user(given))
                    && self.unauthenticated(head, from).is_none()
            }
            None if matches!(rule, Rule::Standby | Rule::Scaling) => protection.has_mtls,
            // The policy may leave `/actuator` open, but not a restore: it can bring back old rights.
            None => {
                protection.has_mtls
                    || head.method.is_safe()
                    || head.uri.path().starts_with("/actuator/")
            }
        };
        if !is_admitted {
            head.extensions.insert(rule.required(&head.method, from));
        }
        None
    }

    fn of_rest(
        &self,
        port: &RestPort,
        endpoint: Endpoint,
        head: &mut Parts,
        from: SocketAddr,
    ) -> Option<Response> {
        let changes = !head.method.is_safe();
        let is_restricted = port.bypasses_mtls || port.bypasses_address;
        let is_bypass = match endpoint {
            // Only a test cluster lets its clients set the clock.
            Endpoint::Clock => port.bypasses_mtls && port.is_open,
            // A permission is granted on purpose.
            Endpoint::Backups if self.protection.has_authorizations => false,
            Endpoint::Backups => is_restricted || port.hides_backups,
            _ => is_restricted,
        };
        if changes && is_bypass && self.protection.exposure.has(endpoint) {
            let text = format!(
                "The management API is restricted by its address, its list of endpoints or client certificates. Use /actuator/{} on the management port",
                endpoint.name()
            );
            return Some(refuse(head, StatusCode::FORBIDDEN, &text));
        }
        let needs_operator = changes && !self.protection.has_authorizations;
        // Clients may read, which must not count as a failed login of an operator.
        if let Some(operators) = &self.protection.operators
            && (needs_operator || credentials(head).is_some_and(|given| operators.has_user(given)))
        {
            let refusal = self.unauthenticated(head, from);
            if needs_operator && refusal.is_some() {
                return refusal;
            }
        }
        self.restricted(endpoint, head)
    }

    /// Refuses a request, or marks it with its operator.
    fn unauthenticated(&self, head: &mut Parts, from: SocketAddr) -> Option<Response> {
        let operators = self.protection.operators.as_ref()?;
        let denied = match operators.check_configured(&head.headers, &Peer::new(from.ip())) {
            Ok(verified) => {
                let operator = Operator {
                    name: verified.principal.id.clone(),
                    replaces_client: self.rest.is_some(),
                };
                head.extensions.insert(operator);
                return None;
            }
            Err(denied) => denied,
        };
        if denied == Denied::TooOften {
            return Some(refuse(
                head,
                StatusCode::TOO_MANY_REQUESTS,
                &denied.to_string(),
            ));
        }
        let text = format!(
            "{denied}. This request needs a user of management.server.authentication.basic.users"
        );
        let mut response = refuse(head, StatusCode::UNAUTHORIZED, &text);
        let challenge = HeaderValue::from_static(operators.challenge());
        response
            .headers_mut()
            .insert(header::WWW_AUTHENTICATE, challenge);
        Some(response)
    }

    fn restricted(&self, endpoint: Endpoint, head: &Parts) -> Option<Response> {
        let name = endpoint.name();
        if !self.protection.exposure.has(endpoint) {
            let text = match self.rest {
                Some(_) => &format!(
                    "The endpoint is disabled; see management.endpoints.web.exposure and management.endpoint.{name}"
                ),
                None => "There is nothing at this path",
            };
            return Some(refuse(head, StatusCode::NOT_FOUND, text));
        }
        (self.protection.read_only.contains(&endpoint) && !head.method.is_safe()).then(|| {
            let text = format!("The endpoint is read-only; see management.endpoint.{name}.access");
            refuse(head, StatusCode::METHOD_NOT_ALLOWED, &text)
        })
    }
}

fn credentials(head: &Parts) -> Option<&[u8]> {
    head.headers
        .get(header::AUTHORIZATION)
        .map(HeaderValue::as_bytes)
}

/// Following a link, say from a dashboard, changes nothing and shows the other site nothing.
fn is_forged(head: &Parts) -> bool {
    let destination = head.headers.get("sec-fetch-dest");
    let is_link = head.method == Method::GET && destination.is_some_and(|it| it == "document");
    is_cross_site(&head.headers) && !is_link
}

/// The physical tenant that a request selects, unless it is the only one.
fn other_tenant(query: &skep_text::Query) -> Option<&str> {
    let mut pairs = query.pairs();
    let other = pairs.find(|(name, id)| *name == crate::query::PHYSICAL_TENANT && *id != "default");
    other.map(|(_, id)| id)
}

fn find(paths: &[(&str, Endpoint)], path: &str) -> Option<Endpoint> {
    paths.iter().find_map(|(prefix, endpoint)| {
        let rest = path.strip_prefix(prefix)?;
        (rest.is_empty() || rest.starts_with('/')).then_some(*endpoint)
    })
}

/// Clients of the management API read `message`; those of the REST API expect a problem document.
pub(crate) fn refuse(head: &Parts, status: StatusCode, text: &str) -> Response {
    let (title, path) = (status.canonical_reason(), head.uri.path());
    let body = json!({
        "message": text, "type": "about:blank", "status": status.as_u16(), "title": title,
        "detail": text, "instance": path,
    });
    let mut response = json_response(status, &body);
    if path.contains("/v2/") {
        let problem = HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(header::CONTENT_TYPE, problem);
    }
    response
}
