//! The protocol of the MCP servers, their refusals, and what tools send to scripted brokers.

use std::sync::Arc;

use serde_json::{Value, json};
use skep_auth::{Authenticator, OidcOptions, User};
use skep_dispatch::Role;
use skep_gateway::{GatewayConfig, McpConfig};
use skep_protocol::RecordValue;

use crate::provider::Provider;
use crate::support::rest::{Answer, Rest};
use crate::support::{Fake, echo, key, topology};

const CLUSTER: &str = "/mcp/cluster";
const PROCESSES: &str = "/mcp/processes";
const METADATA: &str = "/.well-known/oauth-protected-resource";
const JSON: &str = "content-type: application/json";
const PING: &str = r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#;

async fn start_with(config: GatewayConfig) -> Rest {
    let mcp = config.mcp.or(Some(McpConfig::default()));
    let brokers = Fake::new(5, |_, command| echo(command));
    Rest::start_with(brokers, GatewayConfig { mcp, ..config }).await
}

async fn start() -> Rest {
    start_with(GatewayConfig::default()).await
}

/// The response to a request whose `params` are JSON text.
async fn request(rest: &Rest, path: &str, method: &str, params: &str) -> Value {
    let body = format!(r#"{{"jsonrpc":"2.0","id":"a","method":"{method}","params":{params}}}"#);
    let answer = rest.call("POST", path, &body).await;
    assert_eq!((answer.status, &answer.body["id"]), (200, &json!("a")));
    answer.body
}

async fn call_at(rest: &Rest, path: &str, tool: &str, arguments: &str) -> Value {
    let params = format!(r#"{{"name":"{tool}","arguments":{arguments}}}"#);
    request(rest, path, "tools/call", &params).await["result"].take()
}

async fn call(rest: &Rest, tool: &str, arguments: &str) -> Value {
    call_at(rest, CLUSTER, tool, arguments).await
}

#[track_caller]
fn assert_fails(result: &Value, part: &str) {
    let detail = result["structuredContent"]["detail"].as_str();
    assert_eq!(result["isError"], true, "{result}");
    assert!(detail.unwrap().contains(part), "{result}");
}

#[track_caller]
fn assert_refused(answer: &Answer, status: u16, part: &str) {
    let (body, kind) = (&answer.body, answer.kind.as_str());
    assert_eq!(
        (answer.status, kind),
        (status, "application/json"),
        "{body}"
    );
    let message = body["error"]["message"].as_str().unwrap();
    assert!(message.contains(part), "{body}");
}

#[tokio::test]
async fn disabled_mcp_names_its_setting() {
    let rest = Rest::echoing().await;
    for path in [CLUSTER, PROCESSES] {
        let answer = rest.call("POST", path, PING).await;
        assert_refused(&answer, 404, "camunda.mcp.enabled");
    }
    let answer = rest.call("POST", "/mcp", PING).await;
    assert!(answer.detail().contains(CLUSTER), "{}", answer.body);
}

#[tokio::test]
async fn handshake_agrees_on_a_supported_revision() {
    let rest = start().await;
    for (wanted, agreed) in [("2025-06-18", "2025-06-18"), ("2031-01-01", "2025-11-25")] {
        let params = json!({"protocolVersion": wanted}).to_string();
        let response = request(&rest, CLUSTER, "initialize", &params).await;
        assert_eq!(response["result"]["protocolVersion"], agreed);
    }
    let initialized = r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#;
    assert_eq!(rest.call("POST", CLUSTER, initialized).await.status, 202);
    let newer = format!("{JSON}\r\nmcp-protocol-version: 2031-01-01");
    let answer = rest.call_with(&newer, "POST", CLUSTER, PING).await;
    assert_refused(&answer, 400, "2025-11-25");
    let probe = PING.replace("ping", "server/discover");
    let answer = rest.call_with(&newer, "POST", CLUSTER, &probe).await;
    assert_eq!(answer.body["error"]["code"], -32601);
}

#[tokio::test]
async fn malformed_messages_get_json_rpc_errors() {
    let rest = start().await;
    let deep = "[".repeat(100_000) + &"]".repeat(100_000);
    for (body, code) in [
        ("", -32700),
        ("{", -32700),
        (&format!("[{PING}]"), -32600),
        (&deep, -32600),
        (r#"{"id":1,"method":"ping"}"#, -32600),
        (r#"{"jsonrpc":"2.0","id":1}"#, -32600),
        (r#"{"jsonrpc":"2.0","id":{},"method":"ping"}"#, -32600),
        (r#"{"jsonrpc":"2.0","method":"tools/call"}"#, -32600),
        (&PING.replace('}', r#","params":[]}"#), -32600),
    ] {
        let answer = rest.call("POST", CLUSTER, body).await;
        let found = (answer.status, &answer.body["error"]["code"]);
        assert_eq!(found, (400, &json!(code)), "{body:.80}");
    }
    for (path, method, params) in [
        (CLUSTER, "initialize", "{}"),
        (CLUSTER, "tools/list", r#"{"cursor":"x"}"#),
        (CLUSTER, "tools/call", "{}"),
        (CLUSTER, "tools/call", r#"{"name":"deleteEverything"}"#),
        (PROCESSES, "tools/call", r#"{"name":"resolveIncident"}"#),
        (PROCESSES, "tools/list", r#"{"cursor":"x"}"#),
    ] {
        let response = request(&rest, path, method, params).await;
        assert_eq!(response["error"]["code"], -32602, "{response}");
    }
    for method in ["GET", "DELETE"] {
        assert_refused(&rest.call(method, CLUSTER, "").await, 405, "POST");
    }
    let answer = rest.call_as("text/plain", "POST", CLUSTER, PING).await;
    assert_refused(&answer, 415, "application/json");
}

#[tokio::test]
async fn foreign_origin_is_forbidden() {
    let rest = start().await;
    // The second one matches `Host`, as after DNS rebinding.
    for origin in ["https://other.example", "http://x", "null"] {
        let headers = format!("{JSON}\r\norigin: {origin}");
        let answer = rest.call_with(&headers, "POST", CLUSTER, PING).await;
        assert_refused(&answer, 403, "Origin");
    }
}

#[tokio::test]
async fn every_message_needs_credentials() {
    let (name, password) = ("demo".to_owned(), "secret".to_owned());
    let rest = start_with(GatewayConfig {
        authenticator: Some(Arc::new(Authenticator::basic(&[User { name, password }]))),
        ..GatewayConfig::default()
    })
    .await;
    let (head, _) = rest.text_with(JSON, "POST", CLUSTER, PING).await;
    assert!(head.contains(" 401 "), "{head}");
    assert!(head.contains("www-authenticate: Basic"), "{head}");
    let demo = format!("{JSON}\r\nauthorization: Basic ZGVtbzpzZWNyZXQ=");
    for (origin, status) in [("http://x", 200), ("https://other.example", 403)] {
        let headers = format!("{demo}\r\norigin: {origin}");
        let answer = rest.call_with(&headers, "POST", CLUSTER, PING).await;
        assert_eq!(answer.status, status, "{origin}");
    }
    assert_eq!(rest.call_with(&demo, "GET", METADATA, "").await.status, 404);
}

#[tokio::test]
async fn client_without_a_token_learns_the_issuer() {
    let provider = Provider::start(None).await;
    let options = OidcOptions {
        issuer: provider.issuer.clone(),
        audience: "zeebe-api".to_owned(),
        client: Some(skep_auth::ClientOptions {
            scope: "openid app/.default".to_owned(),
            ..Default::default()
        }),
        ..OidcOptions::default()
    };
    let rest = start_with(GatewayConfig {
        authenticator: Some(Arc::new(Authenticator::oidc(options).await.unwrap())),
        ..GatewayConfig::default()
    })
    .await;
    let proxied = "x-forwarded-proto: https\r\nx-forwarded-host: skep.example:8443";
    for (headers, base) in [(JSON, "http://x"), (proxied, "https://skep.example:8443")] {
        let (head, _) = rest.text_with(headers, "POST", PROCESSES, PING).await;
        let challenge = format!("www-authenticate: Bearer resource_metadata=\"{base}{METADATA}\"");
        assert!(
            head.contains(" 401 ") && head.contains(&challenge),
            "{head}"
        );
        for path in ["", CLUSTER] {
            let address = format!("{METADATA}{path}");
            let document = rest.call_with(headers, "GET", &address, "").await.body;
            assert_eq!(document["resource"], format!("{base}{path}"));
            assert_eq!(document["authorization_servers"], json!([provider.issuer]));
            assert_eq!(
                document["scopes_supported"],
                json!(["openid", "app/.default"])
            );
        }
    }
    let quoted = "x-forwarded-host: a\", b=\"c";
    let (head, _) = rest.text_with(quoted, "POST", CLUSTER, PING).await;
    assert!(head.contains("Bearer realm=\"skep\"\r\n"), "{head}");
}

#[tokio::test]
async fn schemas_are_closed_and_have_no_references() {
    let listed = request(&start().await, CLUSTER, "tools/list", "{}").await;
    let tools = listed["result"]["tools"].as_array().unwrap();
    assert_eq!(tools.len(), 18);
    for tool in tools {
        let (name, schema) = (tool["name"].as_str().unwrap(), &tool["inputSchema"]);
        let text = schema.to_string();
        assert!(!text.contains("$ref") && !text.contains("anyOf"), "{text}");
        let closed = text.matches(r#""additionalProperties":false"#).count();
        assert_eq!(text.matches(r#""properties":"#).count(), closed, "{text}");
        let reads = name.starts_with("get") || name.starts_with("search");
        assert_eq!(tool["annotations"]["readOnlyHint"], reads, "{name}");
    }
}

#[tokio::test]
async fn wrong_arguments_are_refused_by_name() {
    let rest = start().await;
    #[rustfmt::skip]
    let cases = [
        ("getTopology", r#"{"all":null}"#, "'all' is unknown"),
        ("getTopology", "[]", "'arguments' is not an object"),
        ("getIncident", "{}", "'incidentKey' is required"),
        ("getIncident", r#"{"incidentKey":2.251799813685249e15}"#, "must be a key"),
        ("getIncident", r#"{"incidentKey":"1/resolution"}"#, "must be a key"),
        ("resolveIncident", r#"{"incidentKey":1,"incidentKey":2}"#, "'incidentKey' twice"),
        ("resolveIncident", r#"{"incidentKey":1,"dryRun":true}"#, "'dryRun' is unknown"),
        ("searchIncidents", r#"{"filter":{"status":"ACTIVE"}}"#, "'filter.status' is unknown"),
        ("searchIncidents", r#"{"filter":{"state":"OPEN"}}"#, "one of ACTIVE"),
        ("searchIncidents", r#"{"filter":{"creationTime":{"since":1}}}"#, "Expected: from, to"),
        ("searchIncidents", r#"{"filter":{"creationTime":{"to":"now"}}}"#, "'filter.creationTime.to'"),
        ("searchIncidents", r#"{"truncateValues":true}"#, "'truncateValues' is unknown"),
        ("searchIncidents", r#"{"page":{"limit":10001}}"#, "page.limit"),
        ("createProcessInstance", r#"{"processDefinitionId":"a","tags":[1]}"#, "'tags'"),
        ("createProcessInstance", r#"{"startInstructions":[{"id":"a"}]}"#, "'startInstructions.id'"),
        ("completeUserTask", r#"{"userTaskKey":1,"variables":{}}"#, "completionOptions"),
        ("assignUserTask", r#"{"userTaskKey":1,"assignmentOptions":{"allowOverride":false}}"#, "give an assignee"),
    ];
    for (tool, arguments, part) in cases {
        assert_fails(&call(&rest, tool, arguments).await, part);
    }
    assert_eq!(rest.brokers.seen(), []);
}

#[tokio::test]
async fn keys_and_variables_are_not_rounded() {
    let task = key(5, 1);
    let variables = r#"{"a":123456789012345678901234567890,"b":0.10000000000000000001}"#;
    for written in [task.to_string(), format!("\"{task}\"")] {
        let rest = start().await;
        let options = format!(r#""completionOptions":{{"variables":{variables}}}"#);
        let arguments = format!(r#"{{"userTaskKey":{written},{options}}}"#);
        let result = call(&rest, "completeUserTask", &arguments).await;
        assert_eq!(result["isError"], false, "{result}");
        let (_, command) = rest.command();
        assert_eq!(command.key.0, task);
        assert!(matches!(command.value, RecordValue::UserTask(it) if it.variables == variables));
    }
}

#[tokio::test]
async fn requests_and_results_have_a_size_limit() {
    let rest = start_with(GatewayConfig {
        max_message_size: 1000,
        ..GatewayConfig::default()
    })
    .await;
    let answer = rest.call("POST", CLUSTER, &format!("{PING:1001}")).await;
    assert_refused(&answer, 413, "maxMessageSize");
    let row = json!({"errorMessage": "x".repeat(1000)});
    rest.brokers.set_rows([row.to_string()]);
    assert_fails(&call(&rest, "searchIncidents", "{}").await, "page.limit");
    let arguments = json!({"incidentKey": key(1, 1)}).to_string();
    let result = call(&rest, "getIncident", &arguments).await;
    assert_fails(&result, "GET /v2/incidents/");
}

#[tokio::test]
async fn cluster_without_a_leader_is_unhealthy() {
    let rest = start().await;
    rest.brokers.set_topology(topology(1, &[1], Role::Follower));
    let result = call(&rest, "getClusterStatus", "null").await;
    assert_eq!(result["content"][0]["text"], "UNHEALTHY");
}

#[tokio::test]
async fn any_tool_name_of_a_model_gives_a_valid_tool() {
    let rest = start().await;
    rest.brokers.set_topology(topology(1, &[1], Role::Leader));
    let row = json!({
        "messageSubscriptionKey": "2251799813685251",
        "messageName": "asked",
        "tenantId": "<default>",
        "toolName": "zurück geben".repeat(9),
        "toolProperties": {"io.camunda.tool:purpose": "ü".repeat(9000)},
    });
    rest.brokers.set_rows([row.to_string()]);
    let listed = request(&rest, PROCESSES, "tools/list", "{}").await;
    let tool = &listed["result"]["tools"][3];
    let name = "zur_ck_gebenzur_ck_gebenzur_ck_gebenzur_ck_gebe_2251799813685251";
    assert_eq!(tool["name"], name);
    assert_eq!(tool["description"], "ü".repeat(8192) + " [truncated]");
    let result = call_at(&rest, PROCESSES, name, r#"{"businessId":7}"#).await;
    assert_fails(&result, "'businessId' must be a string");
    let arguments = r#"{"businessId":"b","sum":0.10000000000000000001}"#;
    call_at(&rest, PROCESSES, name, arguments).await;
    let RecordValue::MessageCorrelation(sent) = rest.command().1.value else {
        panic!("{:?}", rest.command());
    };
    assert_eq!((&*sent.name, &*sent.business_id), ("asked", "b"));
    assert_eq!(sent.variables, r#"{"sum":0.10000000000000000001}"#);
}
