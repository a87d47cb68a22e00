//! The web console's page on the port of the REST API.

use crate::support::rest::Rest;
use crate::support::{Fake, echo};
use skep_gateway::GatewayConfig;

async fn console(config: GatewayConfig) -> Rest {
    Rest::start_with(Fake::new(1, |_, command| echo(command)), config).await
}

#[tokio::test]
async fn page_is_served_with_headers_that_protect_it() {
    let rest = console(GatewayConfig::default()).await;
    for path in [
        "/",
        "/instances/2251799813685249",
        "/incidents?state=ACTIVE",
    ] {
        let (head, body) = rest.text("GET", path, "").await;
        assert!(head.starts_with("HTTP/1.1 200"), "{path}: {head}");
        assert!(body.contains("<title>"), "{path}: {body}");
        for line in [
            "content-type: text/html; charset=utf-8",
            "content-security-policy: default-src 'none'; script-src 'self';",
            "x-frame-options: DENY",
            "x-content-type-options: nosniff",
            "referrer-policy: same-origin",
            "cross-origin-opener-policy: same-origin",
            "cache-control: no-cache",
        ] {
            assert!(head.contains(line), "{path} has no '{line}': {head}");
        }
    }
}

#[tokio::test]
async fn without_the_console_its_paths_are_problems() {
    let rest = console(GatewayConfig {
        console: false,
        ..GatewayConfig::default()
    })
    .await;
    for path in ["/", "/instances"] {
        let answer = rest.call("GET", path, "").await;
        let found = (answer.status, &*answer.kind);
        assert_eq!(found, (404, "application/problem+json"), "{path}");
    }
}

#[tokio::test]
async fn only_the_consoles_own_paths_give_the_page() {
    let rest = console(GatewayConfig::default()).await;
    for (method, path, status) in [
        ("GET", "/nothing", 404),
        ("GET", "/v2", 404),
        ("GET", "/cluster/v2", 404),
        ("GET", "/cluster/v2/nothing", 404),
        ("GET", "/cluster/v1/status", 404),
        ("GET", "/backups/runtime/7", 404),
        ("GET", "/operate/v1/process-instances/1", 404),
        ("GET", "/tasklist/v1/tasks/1", 404),
        ("GET", "/v2/nothing", 404),
        ("GET", "/actuator/health", 404),
        ("POST", "/instances", 404),
        ("GET", "/v2/jobs/activation", 405),
    ] {
        let answer = rest.call(method, path, "").await;
        let found = (answer.status, &*answer.kind);
        assert_eq!(found, (status, "application/problem+json"), "{path}");
    }
}

#[tokio::test]
async fn client_that_accepts_only_json_does_not_get_the_page() {
    let rest = console(GatewayConfig::default()).await;
    let (head, _) = rest
        .text_with("accept: application/json", "GET", "/incidents/7", "")
        .await;
    assert!(head.starts_with("HTTP/1.1 404"), "{head}");
}

#[tokio::test]
async fn links_of_desktop_modeler_lead_to_the_console() {
    let rest = console(GatewayConfig::default()).await;
    for (link, view) in [
        ("/operate/", "/"),
        ("/operate/processes/7", "/instances/7"),
        (
            "/operate/processes?process=a%C3%A4&version=2&active=true",
            "/processes/a%C3%A4?version=2",
        ),
        ("/operate/processes?process=a&version=all", "/processes/a"),
        ("/operate/processes?process=..//b", "/processes/..%2F%2Fb"),
        (
            "/operate/decisions?name=price&version=3",
            "/decisions/price?version=3",
        ),
        ("/tasklist/9", "/tasks/9"),
    ] {
        let (head, _) = rest.text("GET", link, "").await;
        assert!(head.starts_with("HTTP/1.1 307"), "{head}");
        assert!(head.contains(&format!("location: {view}\r\n")), "{head}");
    }
}
