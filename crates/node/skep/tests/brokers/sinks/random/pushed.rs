//! Kafka and a webhook have every record of the file exporters, after random kills and outages, a
//! restore and an added partition.

use super::work::Work;
use crate::common::Running;
use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::deploy;
use crate::sinks::pushed::Expected;
use crate::sinks::pushed::export_files;
use crate::sinks::pushed::kafka::Kafka;
use crate::sinks::pushed::receiver::{ACCEPT, Mode, Receiver};
use crate::standby::primary;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Leader,
    AllBrokers,
    Restore,
    AddedPartition,
}

struct Run {
    brokers: Vec<Running>,
    site: Cluster,
    partitions: u32,
    work: Work,
}

impl Run {
    fn inject(&mut self, fault: Fault) {
        let (site, work) = (&self.site, &mut self.work);
        let place = &site.places[0];
        work.run(place);
        match fault {
            Fault::Leader => {
                let partition = 1 + work.below(self.partitions as usize) as u32;
                let topology = site.await_topology(0, |now| now.leader(partition).is_some());
                let leader = topology.leader(partition).unwrap();
                self.brokers.remove(leader).kill();
                let other = (leader + 1) % site.places.len();
                site.await_topology(other, |now| {
                    let mut leaders = (1..=self.partitions).map(|one| now.leader(one));
                    leaders.all(|new| new.is_some_and(|new| new != leader))
                });
                work.run(&site.places[other]);
                self.brokers.insert(leader, begin(&site.places[leader]));
            }
            Fault::AllBrokers => {
                self.brokers.drain(..).for_each(Running::kill);
                self.brokers = site.start();
            }
            Fault::Restore => {
                place.insist(&["backup", "take", "--wait"]);
                work.run(place);
                place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
            }
            Fault::AddedPartition => {
                self.partitions += 1;
                let count = self.partitions.to_string();
                place.skep(&["cluster", "scale", "--partitions", &count, "--yes"]);
            }
        }
        site.places.iter().for_each(await_ready);
    }
}

#[test]
#[ignore = "needs Kafka"]
fn kafka_and_webhook_agree_with_files_after_faults() {
    let setting = |name| std::env::var(name).map_or(1, |text| text.parse::<u64>().unwrap());
    let (seed, rounds) = (setting("SKEP_CAMPAIGN_SEED"), setting("SKEP_SINK_ROUNDS"));
    println!("SKEP_CAMPAIGN_SEED={seed} SKEP_SINK_ROUNDS={rounds} repeats this run");
    let (mut kafka, hook) = (Kafka::start(|_| Vec::new()), Receiver::start(ACCEPT, None));
    let mut site = primary(3, 2);
    for place in &mut site.places {
        place.serve_rest();
        export_files(place);
        kafka.configure(place, "kafka", &[]);
        hook.configure(place, "hook", &[]);
    }
    let mut run = Run {
        brokers: site.start(),
        site,
        partitions: 2,
        work: Work::new(seed),
    };
    deploy(&run.site.places[0]);
    run.work.fill_every_table(&run.site.places[0]);
    for round in 1..=rounds {
        let mut faults = vec![
            Fault::Leader,
            Fault::AllBrokers,
            Fault::Restore,
            Fault::AddedPartition,
        ];
        while !faults.is_empty() {
            let fault = faults.swap_remove(run.work.below(faults.len()));
            // During each fault, one of the sinks is down.
            let is_kafka_down = run.work.below(2) == 0;
            println!("fault: {fault:?}, Kafka is down: {is_kafka_down}");
            match is_kafka_down {
                true => kafka.kill(),
                false => hook.set([Mode::Refuse(503), Mode::LoseAnswer][run.work.below(2)]),
            }
            run.inject(fault);
            let orders = 2 * u64::from(run.partitions);
            let expected = Expected::after_orders(&run.site.places, orders);
            match is_kafka_down {
                true => kafka.restart(),
                false => hook.set(ACCEPT),
            }
            assert_eq!(expected.await_in(|| hook.records()), 0);
            assert_eq!(expected.await_in(|| kafka.records("kafka")), 0);
            let (records, partitions, timelines) = expected.extent();
            println!("equal: {records} records, {partitions} partitions, {timelines} timelines");
            assert!(!faults.is_empty() || [partitions - 2, timelines - 1] == [round as i64; 2]);
        }
    }
}
