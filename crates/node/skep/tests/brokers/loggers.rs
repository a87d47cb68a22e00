//! Changing log levels while a broker runs.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::net::TcpStream;

use crate::common::{Place, free_port};

#[test]
fn log_level_takes_effect_at_once() {
    let mut place = Place::without_store(1);
    // With this setting, the broker listens for other nodes.
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let internal = free_port();
    place.set(
        "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT",
        &internal.to_string(),
    );
    let mut broker = place.start();
    let set = |logger: &str, level: &str| {
        let body = format!(r#"{{"configuredLevel": {level}}}"#);
        let path = format!("/actuator/loggers/{logger}");
        assert_eq!(place.ask("POST", &path, &body).0, 204);
    };
    // Zeebe's name for skep_transport, which logs closed connections at this level.
    set("io.atomix.cluster", r#""DEBUG""#);
    drop(TcpStream::connect(("127.0.0.1", internal)).unwrap());
    broker.await_line("a connection failed during its handshake");
    let (status, shown) = place.get("/actuator/loggers/skep_transport.node");
    assert_eq!((status, &*shown), (200, r#"{"effectiveLevel":"DEBUG"}"#));

    // Level changes are logged at INFO, so only the last of these three appears.
    broker.line("the log levels have changed");
    set("io.atomix.cluster", "null");
    broker.await_line("the log levels have changed");
    set("ROOT", r#""WARN""#);
    set("skep", r#""INFO""#);
    let said = broker.await_line("the log levels have changed");
    assert!(said.contains("logger=\"skep\" to=\"INFO\""), "{said}");
    assert_eq!(place.ask("POST", "/actuator/loggers/nobody", "{}").0, 404);
    assert_eq!(broker.stop(), Some(0));
}
