//! Two sites of real brokers, whose only link is a backup store.
//!
//! A site is a [`Cluster`]. A broker keeps its process across a role change, so its [`Running`]
//! stays valid.

mod data;
mod diverged;
mod drills;
mod failback;
mod operators;
mod searches;
mod serving;

mod fence;
mod following;
mod identity;
mod keys;
mod returns;
mod runbook;
mod sites;
mod switchovers;

use std::time::Instant;

use serde_json::Value;

use crate::common::cluster::{Cluster, await_ready};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT};

const STORE: &str = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";

/// A primary with the continuous backup, in which every broker has every partition.
pub fn primary(brokers: u32, partitions: u32) -> Cluster {
    continuous(Cluster::new(brokers, partitions, brokers))
}

fn continuous(mut site: Cluster) -> Cluster {
    site.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    site.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", "200ms");
    site.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "500ms");
    site.set("ZEEBE_BROKER_STANDBY_HEARTBEATINTERVAL", "500ms");
    site
}

/// A standby that uses the store of another site.
pub fn standby_of(other: &Cluster, brokers: u32, partitions: u32) -> Cluster {
    let mut site = primary(brokers, partitions);
    site.set(STORE, other.places[0].variable(STORE));
    site.set("ZEEBE_BROKER_STANDBY_ENABLED", "true");
    site
}

/// Starts a broker of any role, and waits only for its first log line.
pub fn launch(place: &Place) -> Running {
    Running::spawn_until(place.command(SKEP).arg("broker"), "")
}

/// Starts the brokers of a standby, and waits until they have caught up. Not for a delayed one.
#[track_caller]
pub fn start_standby(site: &Cluster) -> Vec<Running> {
    let brokers = site.places.iter().map(launch).collect();
    await_caught_up(site);
    brokers
}

/// Polls `GET /actuator/standby`, also across restarts, until the response meets the condition.
#[track_caller]
pub fn await_standby(place: &Place, wanted: impl Fn(&Value) -> bool) -> Value {
    let end = Instant::now() + TIMEOUT;
    loop {
        let response = place.try_get("/actuator/standby");
        if let Ok((200, body)) = &response {
            let status = serde_json::from_str(body).unwrap();
            if wanted(&status) {
                return status;
            }
        }
        assert!(Instant::now() < end, "{response:?}");
        std::thread::sleep(PAUSE);
    }
}

/// Waits until every broker is a standby that has all work acknowledged before this call. The
/// primary must be running.
#[track_caller]
pub fn await_caught_up(site: &Cluster) {
    let now = jiff::Timestamp::now().as_millisecond();
    for place in &site.places {
        await_standby(place, |status| {
            status["following"]["dataUntilMs"].as_i64() > Some(now)
        });
        await_ready(place);
    }
}

/// Waits until every broker accepts commands.
#[track_caller]
pub fn await_active(site: &Cluster) {
    for place in &site.places {
        await_standby(place, |status| status["active"] == true);
        await_ready(place);
    }
}

/// Whether a load balancer would send clients to this broker.
pub fn is_active(place: &Place) -> bool {
    let response = place.try_get("/actuator/health/active");
    response.is_ok_and(|(status, _)| status == 200)
}

/// Makes a standby the primary by a switchover; returns the command's output.
#[track_caller]
pub fn switch_to(site: &Cluster) -> String {
    await_caught_up(site);
    let output = site.places[0].skep(&["standby", "switchover", "--yes"]);
    await_active(site);
    output
}
