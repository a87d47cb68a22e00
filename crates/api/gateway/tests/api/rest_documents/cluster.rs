//! Two partitions with the real engine and a state in memory.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_dispatch::{BrokerError, Brokers, JobsAvailable, Queries, QueryError, Topology};
use skep_engine::tables::prefix;
use skep_engine::{Context, Engine, EngineConfig, Input, Outcome, Rules, TimeZone};
use skep_gateway::GatewayConfig;
use skep_protocol::preview::Preview;
use skep_protocol::{Command, FeatureLevel, PartitionId, Position, Record, Rejection, RequestId};
use skep_query::Question;
use skep_rest::serve_rest;
use skep_state::{KeyRange, MemoryStore, Overlay, Read, Transaction, Visit};
use skep_tls::{Listener, Protocol};
use tokio::net::TcpListener;
use tokio::sync::broadcast;

use crate::support::rest::Rest;
use crate::support::{Answer, Fake};

/// Stands between the gateway and the partitions.
type Network = Box<dyn FnMut(&mut Partitions, PartitionId, &Command) -> Answer + Send>;

pub struct Partitions {
    pub states: Vec<(Engine, Overlay)>,
    pub time: i64,
    pub records: Vec<Record>,
    pub network: Option<Network>,
}

impl Partitions {
    fn evaluate(&mut self, index: usize, input: Input) -> Outcome {
        let (engine, state) = &mut self.states[index];
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time: self.time,
            seed: 1,
            key_floor: 0,
            feature_level: FeatureLevel::LATEST,
            first_position: Position(1),
        };
        let mut txn = Transaction::new(state);
        let outcome = engine.process(input, &mut txn, &context).unwrap();
        let writes = txn.into_writes();
        assert_eq!(writes.is_empty(), outcome.records.is_empty());
        assert!(writes.len() < 200 && outcome.record_bytes < 1000);
        state.apply(writes);
        self.records.extend(outcome.records.clone());
        outcome
    }

    pub fn execute(&mut self, partition: PartitionId, command: &Command) -> Answer {
        let input = Input::Client {
            command: command.clone(),
            request: Some(RequestId {
                gateway: 1,
                request: 1,
            }),
        };
        Ok(self
            .evaluate(partition.0 as usize - 1, input)
            .responses
            .remove(0)
            .result)
    }

    /// Evaluates what is due, and counts the entries that remain in the tables of documents.
    pub fn entries(&mut self) -> usize {
        let mut count = 0;
        for index in 0..self.states.len() {
            while let Some(input) = self.states[index]
                .0
                .next(&self.states[index].1, self.time)
                .unwrap()
            {
                self.evaluate(index, input);
            }
            let range = KeyRange {
                from: &[prefix::DOCUMENTS],
                to: Some(&[prefix::DOCUMENT_PIECES + 1]),
            };
            let scanned = self.states[index].1.scan(range, &mut |_, _| {
                count += 1;
                Visit::Next
            });
            scanned.unwrap();
        }
        count
    }
}

#[derive(Clone)]
pub struct Cluster {
    pub fake: Arc<Fake>,
    partitions: Arc<Mutex<Partitions>>,
}

impl Cluster {
    pub fn new() -> Cluster {
        let state = |partition| {
            let engine = Engine::new(EngineConfig {
                partition: PartitionId(partition),
                partition_count: 2,
                message_partitions: 2,
                time_zone: TimeZone::UTC,
                controls_clock: false,
                rules: Rules::default(),
                has_unique_business_ids: false,
            });
            (engine, Overlay::new(Arc::new(MemoryStore::default())))
        };
        let partitions = Arc::new(Mutex::new(Partitions {
            states: vec![state(1), state(2)],
            time: 1,
            records: Vec::new(),
            network: None,
        }));
        let shared = Arc::clone(&partitions);
        let fake = Fake::new(2, move |partition, command| {
            let mut partitions = shared.lock().unwrap();
            let Some(mut network) = partitions.network.take() else {
                return partitions.execute(partition, command);
            };
            let answer = network(&mut partitions, partition, command);
            partitions.network = Some(network);
            answer
        });
        Cluster { fake, partitions }
    }

    pub fn lock(&self) -> MutexGuard<'_, Partitions> {
        self.partitions.lock().unwrap()
    }

    pub async fn serve(&self, config: GatewayConfig) -> Rest {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let listener = Listener::new(listener, Protocol::Http1, None, 1000).unwrap();
        tokio::spawn(serve_rest(
            listener,
            config,
            Arc::new(self.clone()),
            std::future::pending(),
        ));
        Rest {
            address,
            brokers: Arc::clone(&self.fake),
        }
    }
}

/// A gateway that does not wait long for an answer.
pub fn with_directory(directory: Option<&Path>) -> GatewayConfig {
    GatewayConfig {
        documents: directory.map(Path::to_owned),
        request_timeout: Duration::from_millis(500),
        ..GatewayConfig::default()
    }
}

impl Brokers for Cluster {
    fn feature_level(&self) -> FeatureLevel {
        FeatureLevel::LATEST
    }

    fn execute<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Answer> {
        self.fake.execute(partition, command)
    }

    fn dry_run<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>> {
        self.fake.dry_run(partition, command)
    }

    fn topology(&self) -> Arc<Topology> {
        self.fake.topology()
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        self.fake.jobs_available()
    }
}

impl Queries for Cluster {
    fn ask<'a>(
        &'a self,
        partition: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<skep_query::Answer, QueryError>> {
        self.fake.ask(partition, question)
    }
}
