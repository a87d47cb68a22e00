//! How a primary stops: by the fence or the lease, also without its store or its quorum.

use std::path::{Path, PathBuf};

use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{
    ActivateJobsRequest, ActivateJobsResponse, ActivatedJob, StreamActivatedJobsRequest,
};
use tokio::runtime::Runtime;
use tonic::{Code, Streaming};

use super::{
    STORE, await_active, await_caught_up, await_standby, is_active, launch, primary, standby_of,
    start_standby,
};
use crate::common::cluster::Cluster;
use crate::common::{Place, TIMEOUT, orders};

/// A site's own way to the store: a symbolic link, which points to itself during an outage.
struct Link {
    path: PathBuf,
    store: PathBuf,
}

impl Link {
    fn of(site: &mut Cluster) -> Link {
        let first = &site.places[0];
        let link = Link {
            path: first.directory.path().join("link"),
            store: first.variable(STORE).into(),
        };
        link.point_to(&link.store);
        site.set(STORE, link.path.to_str().unwrap());
        link
    }

    fn point_to(&self, target: &Path) {
        let next = self.path.with_extension("next");
        std::os::unix::fs::symlink(target, &next).unwrap();
        std::fs::rename(next, &self.path).unwrap();
    }
}

/// A long poll and a job stream for which no job ever comes.
struct Workers(
    Streaming<ActivateJobsResponse>,
    Streaming<ActivatedJob>,
    Runtime,
);

impl Workers {
    fn at(place: &Place) -> Workers {
        let runtime = Runtime::new().unwrap();
        let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
        let mut client = runtime.block_on(GatewayClient::connect(address)).unwrap();
        let poll = ActivateJobsRequest {
            r#type: "none".into(),
            worker: "poll".into(),
            timeout: 60_000,
            max_jobs_to_activate: 1,
            request_timeout: 600_000,
            ..Default::default()
        };
        let stream = StreamActivatedJobsRequest {
            r#type: "none".into(),
            worker: "stream".into(),
            timeout: 60_000,
            ..Default::default()
        };
        let poll = runtime.block_on(client.activate_jobs(poll)).unwrap();
        let stream = runtime
            .block_on(client.stream_activated_jobs(stream))
            .unwrap();
        Workers(poll.into_inner(), stream.into_inner(), runtime)
    }

    fn assert_ended(mut self) {
        let ends = async {
            [
                self.0.message().await.unwrap_err(),
                self.1.message().await.unwrap_err(),
            ]
        };
        let ends = self
            .2
            .block_on(async { tokio::time::timeout(TIMEOUT, ends).await });
        assert_eq!(ends.unwrap().map(|end| end.code()), [Code::Unavailable; 2]);
    }
}

#[track_caller]
fn assert_refuses(place: &Place, reason: &str) {
    assert!(!is_active(place));
    let (_, error) = place.fails(&["start", "order"]);
    assert!(error.contains(reason), "{error}");
}

#[test]
fn primary_with_a_lease_pauses_while_its_store_is_away() {
    let mut site = primary(1, 1);
    site.set("ZEEBE_BROKER_STANDBY_LEASE", "4s");
    let link = Link::of(&mut site);
    let (place, _brokers) = (&site.places[0], site.start());
    await_active(&site);
    orders::deploy(place);
    let (created, workers) = (orders::create(place, 2), Workers::at(place));
    link.point_to(&link.path);
    workers.assert_ended();
    assert_refuses(place, "lease");
    link.point_to(&link.store);
    await_active(&site);
    orders::each_once(&created, place);
}

#[test]
fn old_primary_stays_fenced_until_its_work_is_exported() {
    let mut old = primary(3, 2);
    let new = standby_of(&old, 1, 2);
    let link = Link::of(&mut old);
    let exported = old.places[0].directory.path().join("exported");
    for (node, place) in old.places.iter_mut().enumerate() {
        let directory = exported.join(node.to_string());
        place.set("ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME", "JsonLinesExporter");
        place.set(
            "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY",
            directory.to_str().unwrap(),
        );
    }
    let (first, mut brokers) = (&old.places[0], old.start());
    orders::deploy(first);
    let _standby = start_standby(&new);
    let exporting = |places: &[Place], change: &str| {
        for place in places {
            place.ask("POST", &format!("/actuator/exporting/{change}"), "");
        }
    };
    exporting(&old.places, "pause");
    let created = orders::create(first, 4);
    await_caught_up(&new);
    // This broker misses the fence.
    brokers.pop().unwrap().kill();
    let workers = Workers::at(first);
    new.places[0].skep(&["standby", "promote", "--yes"]);
    workers.assert_ended();
    await_standby(first, |status| {
        status["problems"].to_string().contains("PAUSED")
    });
    assert_refuses(first, "fenced");
    assert_eq!(
        first.ask("POST", "/actuator/backupStore/takeOver", "").0,
        409
    );
    let (_, error) = first.fails(&["restore", "undo", "--yes"]);
    assert!(error.contains("fenced"), "{error}");

    // Without the store, one broker remembers the fence and the other learns it.
    brokers.drain(..).for_each(|broker| broker.kill());
    link.point_to(&link.path);
    for place in [first, &old.places[2]] {
        brokers.push(launch(place));
        await_standby(place, |status| status["role"] == "FENCED");
        assert_refuses(place, "fenced");
    }
    link.point_to(&link.store);
    exporting(&old.places[..1], "resume");
    exporting(&old.places[2..], "resume");
    for place in [first, &old.places[2]] {
        await_standby(place, |status| status["role"] == "STANDBY");
    }
    // The last broker finds no quorum any more.
    brokers.push(launch(&old.places[1]));
    await_caught_up(&old);
    orders::each_once(&created, &new.places[0]);
}
