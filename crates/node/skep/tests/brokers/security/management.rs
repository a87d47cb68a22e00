//! Settings that fail closed, and the protection of the management API and of loopback listeners.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::common::{Place, Running, SKEP, free_port};

pub const LOCAL: &str = "host: localhost";
/// `admin:sesame`.
pub const OPERATOR: &str = "host: localhost|authorization: Basic YWRtaW46c2VzYW1l";

/// Sends requests, with headers separated by `|`, and compares their statuses.
#[track_caller]
pub fn expect(address: (&str, u16), requests: &[(&str, &str, u16)]) {
    for (request, headers, status) in requests {
        let mut stream = TcpStream::connect(address).unwrap();
        let lines = headers.replace('|', "\r\n");
        let text = format!("{request} HTTP/1.1\r\n{lines}\r\nconnection: close\r\n\r\n");
        stream.write_all(text.as_bytes()).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status}")),
            "{request} {headers}: {answer}"
        );
    }
}

pub fn management(place: &Place) -> (&'static str, u16) {
    (
        "127.0.0.1",
        place.variable("MANAGEMENT_SERVER_PORT").parse().unwrap(),
    )
}

fn require_credentials(place: &mut Place) {
    place.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "BASIC");
    place.set(
        "MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS",
        "admin:sesame",
    );
}

#[test]
fn unsupported_protection_exits_with_code_2() {
    let mut place = Place::without_store(1);
    place.set("SERVER_SSL_KEYSTORE", "keys.p12");
    for command in ["broker", "gateway", "dev"] {
        let (code, text) = place.fails(&[command]);
        assert!(
            code == 2 && text.contains("server.ssl.certificate"),
            "{text}"
        );
    }
}

#[test]
fn csrf_and_dns_rebinding_are_refused() {
    let mut place = Place::new(1);
    let rest = ("127.0.0.1", place.serve_rest());
    let broker = place.start();
    expect(
        management(&place),
        &[
            (
                "POST /v2/restore",
                "host: localhost|sec-fetch-site: cross-site",
                403,
            ),
            (
                "POST /actuator/backups/7",
                "host: localhost|origin: http://other.example",
                403,
            ),
            (
                "POST /actuator/loggers/ROOT",
                "host: localhost|origin: null",
                403,
            ),
            (
                "GET /actuator/backups",
                "host: localhost|origin: http://localhost",
                200,
            ),
        ],
    );
    let both = [
        (management(&place), "GET /actuator/cluster"),
        (rest, "GET /v2/topology"),
    ];
    for (address, request) in both {
        expect(
            address,
            &[
                (request, "host: skep.example:80", 403),
                (
                    request,
                    "host: localhost.example|x-forwarded-host: localhost",
                    403,
                ),
                (request, "host: broker-0|user-agent: Mozilla/5.0", 403),
                (request, "host: broker-0", 200),
                (request, "host: [::1]:80|user-agent: Mozilla/5.0", 200),
            ],
        );
    }
    broker.kill();
    place.set("SERVER_ALLOWEDHOSTS", "skep.example");
    let _broker = place.start();
    for (address, request) in both {
        expect(
            address,
            &[
                (request, "host: Skep.example:80", 200),
                (request, "host: otherskep.example", 403),
            ],
        );
    }
}

#[test]
fn management_credentials_spare_only_probes_and_metrics() {
    let mut place = Place::new(1);
    let rest = ("127.0.0.1", place.serve_rest());
    require_credentials(&mut place);
    let mut broker = place.start();
    assert!(
        broker
            .line("listening: management API")
            .contains("authentication=basic")
    );
    assert!(
        broker
            .line("listening: REST API")
            .contains(&format!(":{} tls=off authentication=none", rest.1))
    );
    expect(
        management(&place),
        &[
            ("GET /actuator/health/liveness", LOCAL, 200),
            ("GET /startup", LOCAL, 204),
            ("GET /metrics", LOCAL, 200),
            ("GET /actuator/prometheus", LOCAL, 200),
            ("POST /actuator/backupStore/takeOver", LOCAL, 401),
            ("POST /v2/restore", LOCAL, 401),
            ("PATCH /actuator/cluster", LOCAL, 401),
            ("POST /actuator/cluster/brokers", LOCAL, 401),
            ("DELETE /actuator/cluster/brokers/0", LOCAL, 401),
            (
                "DELETE /actuator/cluster/brokers/0/partitions/1",
                LOCAL,
                401,
            ),
            ("DELETE /actuator/cluster/changes/1", LOCAL, 401),
            ("GET /actuator/loggers", LOCAL, 401),
            ("GET /actuator/loggers", OPERATOR, 200),
        ],
    );
    // The console reads backups at the first path.
    expect(
        rest,
        &[
            ("GET /v2/backups/runtime", LOCAL, 200),
            ("DELETE /v2/backups/runtime/1", LOCAL, 401),
            ("POST /v2/backups/runtime", LOCAL, 401),
        ],
    );
}

#[test]
fn backup_and_restore_work_through_a_gateway_with_credentials() {
    let internal = free_port().to_string();
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    place.set("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT", &internal);
    require_credentials(&mut place);
    let mut broker = place.start();
    assert!(broker.line("listening: internal API").contains(&internal));
    let mut front = Place::without_store(1);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &free_port().to_string());
    front.unset("ZEEBE_ADDRESS");
    front.set("ZEEBE_GATEWAY_CLUSTER_REQUESTTIMEOUT", "2m");
    front.set(
        "ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS",
        &format!("127.0.0.1:{internal}"),
    );
    require_credentials(&mut front);
    let _gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "gateway is running");
    for (problem, next) in [
        ("requires credentials", "wrong"),
        ("rejected the credentials", "sesame"),
    ] {
        let (code, text) = front.fails(&["backup", "list"]);
        assert!(code == 6 && text.contains(problem), "{text}");
        front.set("SKEP_MANAGEMENT_USERNAME", "admin");
        front.set("SKEP_MANAGEMENT_PASSWORD", next);
    }
    front.take_backup(1);
    let restored = front.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    assert!(restored.contains("backup 1"), "{restored}");
}

#[test]
fn a_shared_port_bypasses_no_exclusion_and_no_authentication() {
    // A separate address, so that the default ports are free.
    const HOST: &str = "127.0.0.78";
    let mut place = Place::new(1);
    let shared = (HOST, place.serve_rest());
    place.set("SERVER_ADDRESS", HOST);
    place.set("MANAGEMENT_SERVER_ADDRESS", HOST);
    place.set("MANAGEMENT_SERVER_PORT", "");
    place.set("MANAGEMENT_ENDPOINTS_WEB_EXPOSURE_EXCLUDE", "backups");
    place.set("MANAGEMENT_ENDPOINT_LOGGERS_ACCESS", "read-only");
    let mut broker = place.start();
    broker.line("unprotected on the clients' port");
    expect(
        shared,
        &[
            ("GET /v2/topology", LOCAL, 200),
            ("GET /actuator/backups", LOCAL, 404),
            ("GET /actuator/backupRuntime", LOCAL, 404),
            ("GET /v2/backups/runtime", LOCAL, 404),
            ("POST /v2/restore", LOCAL, 404),
            ("GET /actuator/loggers", LOCAL, 200),
            ("POST /actuator/loggers/ROOT", LOCAL, 405),
        ],
    );
    expect((HOST, 9600), &[("GET /v2/topology", LOCAL, 404)]);
    broker.kill();
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME", "admin");
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD", "sesame");
    let mut broker = place.start();
    broker.line("does not share server.port");
    expect(
        shared,
        &[
            ("GET /v2/topology", LOCAL, 401),
            ("GET /v2/topology", OPERATOR, 200),
            ("GET /actuator/loggers", OPERATOR, 404),
        ],
    );
    expect((HOST, 9600), &[("GET /actuator/loggers", LOCAL, 401)]);
}

#[test]
fn rest_port_tells_operators_from_clients() {
    /// `u:y`.
    const CLIENT: &str = "host: localhost|authorization: Basic dTp5";
    /// `admin:y`.
    const WRONG: &str = "host: localhost|authorization: Basic YWRtaW46eQ==";
    let mut place = Place::new(1);
    let rest = ("127.0.0.1", place.serve_rest());
    require_credentials(&mut place);
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME", "u");
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD", "y");
    place.set("CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED", "false");
    place.set("MANAGEMENT_ENDPOINT_BACKUPS_ACCESS", "read-only");
    let _broker = place.start();
    // More than the failed logins that are allowed.
    expect(rest, &[("GET /v2/exporting", CLIENT, 200); 15]);
    expect(
        rest,
        &[
            ("POST /v2/exporting/pause", CLIENT, 401),
            ("POST /v2/exporting/pause", OPERATOR, 204),
            ("POST /cluster/v2/rebalance", OPERATOR, 202),
            ("GET /v2/exporting", OPERATOR, 200),
            ("GET /v2/exporting", WRONG, 401),
            ("GET /v2/exporting", LOCAL, 401),
            ("GET /v2/topology", OPERATOR, 401),
            ("DELETE /v2/backups/runtime/1", CLIENT, 401),
            ("DELETE /cluster/v2/backups/runtime/1", OPERATOR, 405),
        ],
    );
}

#[test]
fn equal_http_ports_exit_with_code_2() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    place.set("MANAGEMENT_SERVER_PORT", &port.to_string());
    let (code, text) = place.fails(&["broker"]);
    assert!(code == 2 && text.contains("different ports"), "{text}");
}
