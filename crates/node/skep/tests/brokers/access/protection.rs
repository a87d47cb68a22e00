//! Access checks outlast their settings, and sign-in covers the management port.

use super::{ANONYMOUS, Api, PASSWORD, eventually, gateway_of, secured};
use crate::common::cluster::{Cluster, begin};
use crate::common::{Place, Running, SKEP};
use crate::identity_recovery::User;

const MODE: &str = "MANAGEMENT_SERVER_AUTHENTICATION_MODE";
const OPERATORS: &str = "MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS";
const TENANTS: &str = "CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED";
const REFUSAL: &str = "lacks access checks";
const SEARCH: &str = "POST /v2/variables/search";

/// The status of a change on the management port.
fn change(place: &Place, user: &str) -> u16 {
    let api = Api(place.variable("MANAGEMENT_SERVER_PORT").parse().unwrap());
    api.send(
        user,
        "POST /actuator/loggers/skep_log",
        r#"{"configuredLevel": "INFO"}"#,
    )
    .0
}

/// Starts a node without the variables that have a prefix, and waits for its refusal.
fn refused_without(place: &Place, role: &str, prefix: &str) -> Running {
    let mut command = place.command(SKEP);
    let names: Vec<_> = command
        .get_envs()
        .map(|(name, _)| name.to_string_lossy().into_owned())
        .collect();
    for name in names.iter().filter(|name| name.starts_with(prefix)) {
        command.env_remove(name);
    }
    Running::spawn_until(command.arg(role), REFUSAL)
}

#[track_caller]
fn assert_exits_without(place: &Place, prefix: &str, named: &str) {
    let mut broker = refused_without(place, "broker", prefix);
    assert!(broker.line(REFUSAL).contains(named));
    assert!(broker.ended().is_some_and(|code| code != 0));
}

#[test]
fn broker_drops_a_check_only_by_an_explicit_setting() {
    let (mut place, _) = secured(Place::without_store(1));
    place.set(MODE, "BASIC");
    place.set(OPERATORS, "operator:sesame");
    place.start().kill();
    assert_exits_without(&place, "CAMUNDA_SECURITY", "authentication.method");
    assert_exits_without(&place, TENANTS, "checksEnabled");
    assert_exits_without(&place, "MANAGEMENT_SERVER_AUTH", MODE);

    place.unset(OPERATORS);
    place.set(MODE, "NONE");
    place.set(TENANTS, "false");
    let broker = place.start();
    assert_eq!(change(&place, ANONYMOUS), 204);
    broker.stop();
    place.unset(MODE);
    place.unset(TENANTS);
    let _broker = place.start();
    assert_eq!(change(&place, ANONYMOUS), 401);
}

#[test]
fn restored_cluster_keeps_its_checks_and_closed_port() {
    let (place, api) = secured(Place::new(1));
    let broker = place.start();
    api.create_south();
    api.create_user("ann", "north");
    User(&place, "admin", PASSWORD).does(&["backup take 1 --wait"]);
    broker.stop();
    place.lose_data();
    place.skep(&["restore", "offline"]);
    assert_exits_without(&place, "CAMUNDA_SECURITY", "authorizations.enabled");
    let _broker = place.start();
    assert_eq!(
        [ANONYMOUS, "ann", "admin"].map(|user| change(&place, user)),
        [401, 403, 204]
    );
    assert_eq!(place.get("/actuator/backups").0, 401);
}

#[test]
fn cluster_opens_its_port_only_by_a_choice() {
    let (mut place, api) = secured(Place::without_store(1));
    let broker = place.start();
    api.create_south();
    broker.stop();
    assert_exits_without(&place, "CAMUNDA_SECURITY", "authentication.method");
    for (mode, changing, reading) in [
        (None, 401, 401),
        (Some("NONE"), 204, 200),
        (Some("PERMISSIONS"), 401, 200),
        (None, 401, 401),
    ] {
        match mode {
            Some(mode) => place.set(MODE, mode),
            None => place.unset(MODE),
        }
        let _broker = place.start();
        assert_eq!(change(&place, ANONYMOUS), changing, "{mode:?}");
        assert_eq!(place.get("/actuator/partitions").0, reading, "{mode:?}");
        for path in ["/actuator/health/readiness", "/actuator/prometheus"] {
            assert_eq!(place.get(path).0, 200, "{mode:?} {path}");
        }
    }
}

#[test]
fn gateway_that_lost_its_settings_serves_nothing() {
    let mut place = Cluster::new(1, 1, 1).places.remove(0);
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let _broker = place.start();
    let (front, api) = gateway_of(&place);
    let gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "gateway is running");
    api.create_south();
    assert_eq!(change(&front, ANONYMOUS), 401);
    eventually("closed port", || {
        (change(&place, ANONYMOUS) == 403).then_some(())
    });
    gateway.stop();
    let _gateway = refused_without(&front, "gateway", "CAMUNDA_SECURITY");
    assert_eq!(api.send(ANONYMOUS, SEARCH, "{}").0, 503);
    assert!(front.fails(&["status"]).1.contains(REFUSAL));
    assert_eq!([change(&front, ANONYMOUS), front.get("/ready").0], [503; 2]);
}

#[test]
fn checks_hold_without_a_disk_and_without_a_quorum() {
    let mut cluster = Cluster::new(3, 1, 3);
    let apis: Vec<Api>;
    (cluster.places, apis) = cluster.places.drain(..).map(secured).unzip();
    for place in &mut cluster.places {
        place.unset("ZEEBE_BROKER_DATA_BACKUP_STORE");
        place.unset("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    }
    let mut brokers = cluster.start();
    apis[0].create_south();
    brokers.pop().unwrap().stop();
    cluster.places[2].lose_data();
    assert_exits_without(&cluster.places[2], "CAMUNDA_SECURITY", "checksEnabled");
    for broker in brokers {
        broker.stop();
    }

    let place = &mut cluster.places[0];
    let alone = refused_without(place, "broker", "CAMUNDA_SECURITY");
    assert_eq!(apis[0].send(ANONYMOUS, SEARCH, "{}").0, 503);
    assert_eq!(change(place, ANONYMOUS), 503);
    alone.kill();
    place.set(MODE, "BASIC");
    place.set(OPERATORS, &format!("operator:{PASSWORD}"));
    let _alone = begin(place);
    eventually("port", || place.try_get("/ready").ok());
    assert_eq!(change(place, "operator"), 204);
}
