//! Operators' requests on the REST port, and IPv6.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Instant;

use serde_json::{Value, json};

use crate::common::cluster::Cluster;
use crate::common::{PAUSE, Place, TIMEOUT, request};

#[track_caller]
fn call(port: u16, line: &str, body: &str, status: u16) -> Value {
    let (method, path) = line.split_once(' ').unwrap();
    let answer = request(port, method, path, body);
    assert_eq!(answer.0, status, "{line}: {}", answer.1);
    serde_json::from_str(&answer.1).unwrap_or_default()
}

#[test]
fn exporting_and_rebalancing_reach_all_brokers() {
    let mut cluster = Cluster::new(2, 2, 2);
    let port = cluster.places[1].serve_rest();
    let _brokers = cluster.start();
    for (line, status) in [
        ("POST /v2/exporting/pause", "PAUSED"),
        ("POST /cluster/v2/exporting/pause?soft=true", "SOFT_PAUSED"),
        ("POST /v2/exporting/resume", "EXPORTING"),
    ] {
        call(port, line, "", 204);
        assert_eq!(call(port, "GET /v2/exporting", "", 200)["status"], status);
    }
    for path in [
        "/cluster/v2/exporting/pause",
        "/cluster/v2/rebalance",
        "/v2/exporting/pause",
    ] {
        call(port, &format!("POST {path}?physicalTenantId=x"), "", 404);
    }
    let exporting = call(
        port,
        "GET /cluster/v2/exporting?physicalTenantId=default",
        "",
        200,
    );
    assert_eq!(exporting["status"], "EXPORTING");
    call(port, "POST /v2/exporting/pause?soft=yes", "", 400);
    for (query, status, exporting) in [
        ("soft=ture", 400, "EXPORTING"),
        ("Soft=true", 400, "EXPORTING"),
        ("soft=True", 204, "SOFT_PAUSED"),
    ] {
        let path = format!("/actuator/exporting/pause?{query}");
        assert_eq!(cluster.places[1].ask("POST", &path, "").0, status);
        assert_eq!(
            call(port, "GET /v2/exporting", "", 200)["status"],
            exporting
        );
    }
    call(
        port,
        "POST /cluster/v2/rebalance",
        r#"{"maxTransferAttempts": 1}"#,
        400,
    );
    let plan = call(port, "POST /cluster/v2/rebalance?dryRun=true", "", 202);
    assert_eq!(plan["runningRebalance"]["dryRun"], true);
    assert_eq!(plan["partitions"][1]["desiredLeader"], "1");
    let end = Instant::now() + TIMEOUT;
    while request(port, "POST", "/cluster/v2/rebalance", "").0 != 202
        || call(port, "GET /cluster/v2/rebalance", "", 200)["state"] != "BALANCED"
        || call(port, "GET /cluster/v2/status/upgrade", "", 200)["status"] != "MIGRATED"
    {
        assert!(Instant::now() < end, "the cluster does not settle");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn backups_and_clock_have_the_shapes_of_camundas_api() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let _broker = place.start();
    let taken = call(
        port,
        "POST /cluster/v2/backups/runtime",
        r#"{"backupId": 7}"#,
        202,
    );
    assert_eq!(taken["physicalTenants"][0]["outcome"], "TRIGGERED");
    place.skep(&["backup", "wait", "7"]);
    call(
        port,
        "DELETE /cluster/v2/backups/runtime/7?physicalTenantId=other",
        "",
        404,
    );
    let backup = call(port, "GET /cluster/v2/backups/runtime/7", "", 200);
    assert_eq!(backup["physicalTenants"][0]["state"], "COMPLETED");
    let state = call(port, "POST /cluster/v2/backups/runtime/state/sync", "", 200);
    assert_eq!(
        state["physicalTenants"][0]["state"]["backupStates"][0]["checkpointId"],
        7
    );
    call(port, "GET /cluster/v2/backups/runtime/8", "", 404);
    call(port, "DELETE /cluster/v2/backups/runtime/7", "", 204);
    call(port, "GET /v2/backups/history", "", 403);
    call(port, "POST /cluster/v2/restore?dryRun=true", "", 403);

    call(port, "PUT /v2/clock", r#"{"timestamp": 0}"#, 204);
    call(port, "POST /v2/clock/add", r#"{"offset": "P1D"}"#, 200);
    let moved = call(port, "POST /v2/clock/add", r#"{"offset": "-PT1H"}"#, 200);
    assert_eq!(moved["timestamp"], "1970-01-01T23:00:00.000Z");
    for offset in ["", "P1M", "-P2D", "P7000000D"] {
        call(
            port,
            "POST /v2/clock/add",
            &json!({"offset": offset}).to_string(),
            400,
        );
    }
    assert_eq!(call(port, "GET /v2/clock", "", 200), moved);
    let own = call(
        port,
        "POST /v2/authentication/me/authorizations/search",
        "{}",
        200,
    );
    assert_eq!(own["authorizationsEnabled"], false);
}

#[test]
fn rest_port_has_the_protection_of_the_management_api() {
    for (settings, status) in [
        (
            "SERVER_AUTHENTICATION_MODE=BASIC SERVER_AUTHENTICATION_BASIC_USERS=admin:sesame",
            401,
        ),
        ("SERVER_ADDRESS=127.0.0.2", 403),
        (
            "ENDPOINTS_WEB_EXPOSURE_EXCLUDE=backups,clock,exporting,rebalance",
            404,
        ),
        ("ENDPOINTS_ACCESS_DEFAULT=read-only", 405),
    ] {
        let mut place = Place::without_store(1);
        let port = place.serve_rest();
        for (name, value) in settings.split(' ').filter_map(|one| one.split_once('=')) {
            place.set(&format!("MANAGEMENT_{name}"), value);
        }
        let _broker = place.start();
        for path in [
            "/v2/exporting/pause",
            "/cluster/v2/exporting/pause",
            "/cluster/v2/rebalance",
        ] {
            call(port, &format!("POST {path}"), "", status);
        }
        if status != 403 {
            for line in [
                "DELETE /cluster/v2/backups/runtime/7",
                "DELETE /v2/backups/runtime/7",
                "PUT /v2/clock",
                "POST /v2/clock/add",
            ] {
                call(port, line, "", status);
            }
        }
        if status == 404 {
            call(port, "GET /v2/exporting", "", status);
        } else {
            assert_eq!(
                call(port, "GET /v2/exporting", "", 200)["status"],
                "EXPORTING"
            );
        }
    }
}

#[test]
fn list_of_included_endpoints_closes_rest_routes_too() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    place.set("MANAGEMENT_ENDPOINTS_WEB_EXPOSURE_INCLUDE", "health");
    let _broker = place.start();
    call(port, "POST /v2/backups/runtime", r#"{"backupId": 1}"#, 403);
    call(port, "POST /v2/exporting/pause", "", 404);
    assert_eq!(place.get("/actuator/backups").0, 404);
}

#[test]
fn backup_ids_are_generated_only_with_automatic_backups() {
    let mut place = Place::new(2);
    let port = place.serve_rest();
    let broker = place.start();
    let refused = call(port, "POST /v2/backups/runtime", "{}", 400);
    assert!(refused.to_string().contains("No backupId"));
    place.take_backup(7);
    broker.kill();
    place.set("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", "P300D");
    let _broker = place.start();
    let management = place.variable("MANAGEMENT_SERVER_PORT").parse().unwrap();
    for (port, line, body, id) in [
        (port, "POST /v2/backups/runtime", "", 8),
        (management, "POST /actuator/backupRuntime", "{}", 9),
    ] {
        assert_eq!(call(port, line, body, 202)["backupId"], id);
        place.skep(&["backup", "wait", &id.to_string()]);
    }
}

#[test]
fn all_ports_accept_ipv6_if_the_machine_has_it() {
    let mut place = Place::without_store(1);
    place.serve_rest();
    let _broker = place.start();
    let host = TcpListener::bind("[::1]:0").map_or("127.0.0.1", |_| "[::1]");
    let address = |name| format!("{host}:{}", place.variable(name));
    place.skep(&[
        "status",
        "--gateway",
        &address("ZEEBE_BROKER_GATEWAY_NETWORK_PORT"),
    ]);
    for (port, path) in [
        ("SERVER_PORT", "/v2/topology"),
        ("MANAGEMENT_SERVER_PORT", "/actuator/cluster"),
    ] {
        let mut connection = TcpStream::connect(address(port)).unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
        connection.write_all(request.as_bytes()).unwrap();
        let mut answer = String::new();
        connection.read_to_string(&mut answer).unwrap();
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    }
}
