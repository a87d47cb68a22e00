//! Random processes run while brokers and sinks fail, the cluster is restored, and a standby is
//! promoted. After each stage, both sinks must agree with the cluster.
//!
//! `SKEP_CAMPAIGN_SEED` chooses processes, work and faults; `SKEP_SINK_ROUNDS` repeats the faults
//! and the restore. A shared OpenSearch is only disconnected, whereas the test's own is killed.

#[path = "../../../../../../engine/engine/tests/conformance/random/blocks.rs"]
#[allow(dead_code, reason = "the engine's tests use the rest")]
mod blocks;
mod documents;
mod pushed;
mod rows;
mod work;

use serde_json::{Value, json};
use skep_protocol::ValueType;

use self::documents::Documents;
use self::work::Work;
use super::{OpenSearch, Postgres, eventually};
use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::fault_proxy::{FaultProxy, Mode};
use crate::common::{Place, Running};
use crate::standby::{await_active, await_caught_up, primary, standby_of, start_standby};

const PARTITIONS: u32 = 2;

/// What is killed.
#[derive(Debug, Clone, Copy)]
enum Fault {
    /// Another broker continues, and later hands the partition back.
    Leader,
    AllBrokers,
    Sinks,
    /// The new leader must export what the old one could not.
    SinksAndLeader,
}

struct Sinks {
    postgres: Postgres,
    search: OpenSearch,
    proxy: FaultProxy,
    documents: Documents,
}

impl Sinks {
    fn start() -> Sinks {
        let search = OpenSearch::start();
        Sinks {
            postgres: Postgres::start(),
            proxy: FaultProxy::plain(search.port),
            search,
            documents: Documents::default(),
        }
    }

    /// Exports everything to both sinks, and to files for comparison.
    fn configure(&mut self, place: &mut Place) {
        place.serve_rest();
        self.postgres.configure(place);
        self.search.configure(place);
        super::control::export_all_types(place);
        let files = place.directory.path().join("exports");
        let mut set =
            |name: &str, value: &str| place.set(&format!("ZEEBE_BROKER_EXPORTERS_{name}"), value);
        set("FILE_CLASSNAME", "JsonLinesExporter");
        set("FILE_ARGS_DIRECTORY", files.to_str().unwrap());
        set("OPENSEARCH_ARGS_URL", &self.proxy.endpoint());
        set("OPENSEARCH_ARGS_BULK_SIZE", "200");
        set("OPENSEARCH_ARGS_INCLUDEENABLEDRECORDS", "true");
        set("OPENSEARCH_ARGS_INDEX_OPTIMIZEMODEENABLED", "false");
        let types = ValueType::ALL.iter().map(|one| one.name());
        for name in types.chain(["COMMAND", "REJECTION"]) {
            set(
                &format!("OPENSEARCH_ARGS_INDEX_{}", name.replace('_', "")),
                "true",
            );
        }
        self.documents.directories.push(files);
    }

    fn kill(&mut self) {
        self.search.kill();
        self.proxy.set(Mode::Close);
        self.postgres.kill();
    }

    fn restart(&mut self) {
        self.postgres.restart();
        self.search.restart();
        self.proxy.set(Mode::Pass);
    }

    fn assert_agree(&mut self, place: &Place, timeline: u64, stage: &str) {
        println!("comparing after {stage}");
        let rows = eventually(|| {
            rows::compare(&self.postgres, place).inspect_err(|error| println!("not yet: {error}"))
        });
        let documents = self.documents.compare(&self.search, timeline);
        let reports: Vec<Value> =
            serde_json::from_str(&place.get("/actuator/exporters").1).unwrap();
        for progress in reports
            .iter()
            .flat_map(|one| one["partitions"].as_array().unwrap())
        {
            assert!(
                progress["gaps"] == json!([]) && progress["rejected"] == 0,
                "{reports:?}"
            );
        }
        println!("equal after {stage}: {rows} rows, {documents} documents");
    }
}

fn inject(
    fault: Fault,
    site: &Cluster,
    brokers: &mut Vec<Running>,
    sinks: &mut Sinks,
    work: &mut Work,
) {
    println!("fault: {fault:?}");
    work.run(&site.places[0]);
    match fault {
        Fault::Leader => {
            let partition = 1 + work.below(PARTITIONS as usize) as u32;
            let topology = site.await_topology(0, |now| now.leader(partition).is_some());
            let leader = topology.leader(partition).unwrap();
            brokers.remove(leader).kill();
            let other = (leader + 1) % site.places.len();
            site.await_topology(other, |now| {
                (1..=PARTITIONS).all(|one| now.leader(one).is_some_and(|new| new != leader))
            });
            work.run(&site.places[other]);
            brokers.insert(leader, begin(&site.places[leader]));
            await_ready(&site.places[leader]);
            site.rebalance(other);
        }
        Fault::AllBrokers => {
            brokers.drain(..).for_each(Running::kill);
            *brokers = site.start();
        }
        Fault::Sinks => {
            sinks.kill();
            work.run(&site.places[0]);
            sinks.restart();
        }
        Fault::SinksAndLeader => {
            sinks.kill();
            inject(Fault::Leader, site, brokers, sinks, work);
            sinks.restart();
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn sinks_agree_after_faults_a_restore_and_a_promotion() {
    let setting = |name| std::env::var(name).map_or(1, |text| text.parse::<u64>().unwrap());
    let (seed, rounds) = (setting("SKEP_CAMPAIGN_SEED"), setting("SKEP_SINK_ROUNDS"));
    println!("SKEP_CAMPAIGN_SEED={seed} SKEP_SINK_ROUNDS={rounds} repeats this run");
    let (mut sinks, mut work) = (Sinks::start(), Work::new(seed));
    let mut site = primary(3, PARTITIONS);
    let mut standby = standby_of(&site, 1, PARTITIONS);
    for place in site.places.iter_mut().chain(&mut standby.places) {
        sinks.configure(place);
    }
    let mut brokers = site.start();
    let place = &site.places[0];
    work.fill_every_table(place);
    sinks.assert_agree(place, 1, "the start");

    for round in 1..=rounds {
        let mut faults = vec![
            Fault::Leader,
            Fault::AllBrokers,
            Fault::Sinks,
            Fault::SinksAndLeader,
        ];
        let mut moment = String::new();
        while !faults.is_empty() {
            // The restore undoes the work around the last fault.
            moment = jiff::Timestamp::now().to_string();
            let fault = faults.swap_remove(work.below(faults.len()));
            inject(fault, &site, &mut brokers, &mut sinks, &mut work);
        }
        sinks.assert_agree(place, round, "the faults");
        place.skep(&["restore", "cluster", "--to", &moment, "--yes"]);
        site.places.iter().for_each(await_ready);
        work.run(place);
        sinks.assert_agree(place, round + 1, "the restore");
    }

    let _promoted = start_standby(&standby);
    // Either only the archive has the last work, or the sinks may have work that the archive lacks.
    if seed % 2 == 1 {
        sinks.kill();
    }
    work.run(place);
    await_caught_up(&standby);
    work.run(place);
    brokers.into_iter().for_each(Running::kill);
    standby.places[0].skep(&["standby", "promote", "--yes"]);
    await_active(&standby);
    work.run(&standby.places[0]);
    sinks.restart();
    sinks.assert_agree(&standby.places[0], rounds + 2, "the promotion");
    assert_eq!(sinks.documents.timelines() as u64, rounds + 2);
}
