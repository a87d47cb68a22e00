//! With sign-in, nodes prove their membership by a secret, which rolling restarts can change.

use crate::common::cluster::{Cluster, await_ready, await_status, begin};
use crate::common::orders::deploy;
use crate::common::{Place, Running, SKEP};

const SECRET: &str = "ZEEBE_BROKER_CLUSTER_SECRET";
const TRUST: &str = "ZEEBE_BROKER_CLUSTER_TRUSTNETWORK";
const OLD: &str = "the secret of last year";
const NEW: &str = "the secret of this year";

fn sign_in(place: &mut Place, role: &str) {
    let below = format!("{role}_SECURITY_AUTHENTICATION");
    place.set(&format!("{below}_MODE"), "BASIC");
    place.set(&format!("{below}_BASIC_USERS"), "admin:sesame");
    for prefix in ["CAMUNDA_BASIC_AUTH", "SKEP_MANAGEMENT"] {
        place.set(&format!("{prefix}_USERNAME"), "admin");
        place.set(&format!("{prefix}_PASSWORD"), "sesame");
    }
}

fn signed_in(size: u32) -> Cluster {
    let mut cluster = Cluster::new(size, 1, size);
    for place in &mut cluster.places {
        sign_in(place, "ZEEBE_BROKER_GATEWAY");
    }
    cluster
}

fn gateway_of(place: &Place) -> Place {
    let mut front = Place::without_store(1);
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    let contacts = place.variable("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS");
    front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", contacts);
    sign_in(&mut front, "ZEEBE_GATEWAY");
    front
}

#[test]
fn nodes_with_sign_in_do_not_start_without_a_proof() {
    let place = signed_in(2).places.remove(0);
    for (place, role) in [(&place, "broker"), (&gateway_of(&place), "gateway")] {
        let (code, text) = place.fails(&[role]);
        assert!(code == 2 && text.contains("cluster.secret"), "{text}");
    }
    // A single broker that names only itself does without its internal port.
    let alone = signed_in(1).places.remove(0);
    alone.start().line("the internal port stays closed");
}

#[test]
fn only_a_gateway_with_the_secret_is_served() {
    let mut place = signed_in(1).places.remove(0);
    place.set(SECRET, OLD);
    let mut broker = place.start();
    for (name, value, reason) in [
        (TRUST, "true", "only one of the two nodes has"),
        (SECRET, NEW, "different values"),
    ] {
        let mut front = gateway_of(&place);
        front.set(name, value);
        let _gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), reason);
        assert!(!broker.line(reason).contains("the secret of"));
        assert_eq!(front.get("/ready").0, 503);
    }
    let mut front = gateway_of(&place);
    front.set("ZEEBE_GATEWAY_CLUSTER_SECRET", OLD);
    let _gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "gateway is running");
    deploy(&front);
    front.insist(&["backup", "take", "--wait"]);
}

/// Restarts one broker after the other. The others serve meanwhile, and it joins them again.
fn roll(cluster: &Cluster, brokers: &mut Vec<Running>) {
    for (node, place) in cluster.places.iter().enumerate() {
        assert_eq!(brokers.remove(0).stop(), Some(0));
        cluster.places[(node + 1) % 3].insist(&["start", "order"]);
        brokers.push(begin(place));
        await_ready(place);
        await_status(place, |seen| seen.count(", HEALTHY") == 3);
    }
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn previous_release_gets_a_secret_by_rolling_restarts() {
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap();
    let mut cluster = signed_in(3);
    let start = |place: &Place| {
        Running::spawn_until(place.command(&previous).arg("broker"), "joins its cluster")
    };
    let mut brokers = Vec::from_iter(cluster.places.iter().map(start));
    cluster.places.iter().for_each(await_ready);
    deploy(&cluster.places[0]);
    let both = format!("{OLD},{NEW}");
    for (secret, is_optional) in [(OLD, true), (OLD, false), (&both, false), (NEW, false)] {
        cluster.set(SECRET, secret);
        cluster.set(TRUST, &is_optional.to_string());
        roll(&cluster, &mut brokers);
        let (_, health) = cluster.places[0].get("/actuator/health");
        assert_eq!(health.contains("trustNetwork"), is_optional, "{health}");
    }
}
