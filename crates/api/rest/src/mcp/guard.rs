//! What MCP requires beyond REST's authentication: the check of `Origin`, and the metadata from
//! which a client learns where to get a token (RFC 9728).

use axum::Router;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::json;
use skep_auth::{AllowedHosts, is_cross_site};
use skep_gateway::config::{GatewayConfig, McpConfig};

use super::Server;
use crate::Served;
use crate::problem::Problem;

const METADATA: &str = "/.well-known/oauth-protected-resource";

/// Refuses requests from pages of other sites.
pub fn check_origin(config: &GatewayConfig, headers: &HeaderMap) -> Result<(), Problem> {
    if is_cross_site(headers) {
        return Err(Problem::forbidden(
            "The Origin of the request is another site. Connect from outside a browser, without an Origin header",
        ));
    }
    // After DNS rebinding a page has this server's origin, but no credentials.
    let local = AllowedHosts {
        names: Vec::new(),
        is_authenticated: false,
    };
    let is_open = config.authenticator.is_none();
    if is_open && headers.contains_key(header::ORIGIN) && !local.admit(headers) {
        return Err(Problem::forbidden(
            "Without authentication, the Origin of a request must be localhost or an IP address (DNS rebinding protection). Use one of these, or enable authentication",
        ));
    }
    Ok(())
}

/// The settings and the issuer of tokens, if MCP and OIDC are enabled.
fn oidc(config: &GatewayConfig) -> Option<(McpConfig, &str)> {
    Some((config.mcp?, config.authenticator.as_ref()?.issuer()?))
}

/// The public metadata of the whole port, and of each server for clients that derive its address.
pub fn metadata_routes(config: &GatewayConfig) -> Router<Served> {
    let mut router = Router::new();
    let Some((mcp, issuer)) = oidc(config) else {
        return router;
    };
    let scopes = config.authenticator.iter().flat_map(|it| it.scopes());
    let scopes = Vec::from_iter(scopes.map(str::to_owned));
    for path in Server::ALL.map(Server::path).into_iter().chain([""]) {
        let (issuer, scopes) = (issuer.to_owned(), scopes.clone());
        let handler = move |headers: HeaderMap| async move {
            let Some(base) = base_url(mcp, &headers) else {
                let detail = "Expected a host name or address in Host and X-Forwarded-Host";
                return Problem::of_http(StatusCode::BAD_REQUEST, detail).into_response();
            };
            let mut document = json!({
                "resource": format!("{base}{path}"),
                "authorization_servers": [issuer],
                "bearer_methods_supported": ["header"],
            });
            // Without them a client requests no scope, which Entra ID refuses.
            if !scopes.is_empty() {
                document["scopes_supported"] = json!(scopes);
            }
            let headers = [
                (header::CONTENT_TYPE, "application/json"),
                // It depends on headers that the client chooses.
                (header::CACHE_CONTROL, "no-store"),
            ];
            (headers, document.to_string()).into_response()
        };
        router = router.route(&format!("{METADATA}{path}"), get(handler));
    }
    router
}

/// Points a client without a valid token to the metadata.
pub fn add_challenge(config: &GatewayConfig, request: &HeaderMap, response: &mut Response) {
    if response.status() == StatusCode::UNAUTHORIZED
        && let Some((mcp, _)) = oidc(config)
        && let Some(base) = base_url(mcp, request)
        && let Ok(challenge) =
            HeaderValue::try_from(format!("Bearer resource_metadata=\"{base}{METADATA}\""))
    {
        let headers = response.headers_mut();
        headers.insert(header::WWW_AUTHENTICATE, challenge);
    }
}

/// Scheme, host and port as the client has used them, possibly through proxies.
fn base_url(mcp: McpConfig, headers: &HeaderMap) -> Option<String> {
    let first = |name: &str| Some(headers.get(name)?.to_str().ok()?.split(',').next()?.trim());
    let host = first("x-forwarded-host").or_else(|| first("host"))?;
    // An authority has no quotes or backslashes, so it cannot end the challenge's string.
    let host = Authority::try_from(host).ok()?;
    let is_tls = first("x-forwarded-proto").map_or(mcp.is_tls, |scheme| scheme == "https");
    let scheme = if is_tls { "https" } else { "http" };
    Some(format!("{scheme}://{host}"))
}
