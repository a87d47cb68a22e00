//! Brokers with many CPUs replicate over several connections, and report how busy each part is.

use crate::common::cluster::{Cluster, await_status};
use crate::common::orders::{create, deploy, each_once};
use crate::sinks::servers::eventually;

#[test]
fn brokers_with_eight_cpus_replicate_in_lanes_and_survive_the_loss_of_one() {
    let mut cluster = Cluster::new(3, 3, 3).failing_over_early();
    cluster.set("TOKIO_WORKER_THREADS", "8");
    let mut brokers = cluster.start();
    let place = &cluster.places[0];
    deploy(place);
    let created = create(place, 30);
    eventually(|| {
        let metrics = place.get("/metrics").1;
        let parts = [
            "partition-1",
            "log-writer",
            "index-3",
            "node-1",
            "lane-1",
            "lane-2",
        ];
        let has = |part| metrics.contains(&format!("skep_busy_seconds_total{{part=\"{part}\"}}"));
        let missing = parts.into_iter().find(|part| !has(*part));
        missing.map_or(Ok(()), |part| Err(format!("no metric of {part}")))
    });
    brokers.remove(2).kill();
    await_status(place, |seen| {
        (1..=3).all(|partition| seen.leader(partition).is_some_and(|it| it < 2))
    });
    let created = created.and(create(place, 30));
    each_once(&created, place);
}
