//! A gateway with a real socket in front of scripted brokers.

#![allow(dead_code, reason = "each test binary uses a part of it")]
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

pub mod rest;

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use skep_dispatch::{
    BrokerError, BrokerInfo, Brokers, GATEWAY_VERSION, Health, JobWaits, JobsAvailable,
    PartitionInfo, Queries, QueryError, Role, Topology,
};
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::{GatewayConfig, serve};
use skep_protocol::preview::Preview;
use skep_protocol::values::{ActivatedJob, Job, JobBatch};
use skep_protocol::{
    Command, FeatureLevel, Intent, JobBatchIntent, Key, NodeId, PartitionId, RecordValue,
    Rejection, ResponseResult,
};
use skep_query::{Changes, Found, Group, Item, Question, Reached, Value};
use skep_tls::{Listener, Protocol};
use tokio::net::TcpListener;
use tokio::sync::{broadcast, oneshot, watch};
use tokio::task::JoinHandle;
use tonic::transport::{Channel, Endpoint};

pub type Answer = Result<ResponseResult, BrokerError>;
type Script = dyn Fn(PartitionId, &Command) -> BoxFuture<'static, Answer> + Send + Sync;

/// Brokers that answer by a script and record the commands.
pub struct Fake {
    script: Box<Script>,
    topology: Mutex<Arc<Topology>>,
    pub announce: broadcast::Sender<JobsAvailable>,
    /// Set if activations can wait at these brokers.
    pub waits: OnceLock<Box<dyn JobWaits + Send>>,
    seen: Mutex<Vec<(PartitionId, Command)>>,
    /// Commands that were only tried.
    tried: Mutex<Vec<(PartitionId, Command)>>,
    /// The answer to every dry run.
    preview: Mutex<Result<Preview, Rejection>>,
    /// Rows with which the index answers every search; `None` if there is no index.
    rows: Mutex<Option<Vec<String>>>,
    /// How far the index is, or why nobody can say.
    pub indexed: watch::Sender<Result<i64, QueryError>>,
}

impl Fake {
    pub fn new(
        partition_count: u32,
        script: impl Fn(PartitionId, &Command) -> Answer + Send + Sync + 'static,
    ) -> Arc<Fake> {
        Fake::slow(partition_count, move |partition, command| {
            std::future::ready(script(partition, command)).boxed()
        })
    }

    /// Brokers whose answers may take time.
    pub fn slow(
        partition_count: u32,
        script: impl Fn(PartitionId, &Command) -> BoxFuture<'static, Answer> + Send + Sync + 'static,
    ) -> Arc<Fake> {
        let led: Vec<u32> = (1..=partition_count).collect();
        Arc::new(Fake {
            script: Box::new(script),
            topology: Mutex::new(Arc::new(topology(partition_count, &led, Role::Leader))),
            announce: broadcast::channel(16).0,
            waits: OnceLock::new(),
            seen: Mutex::default(),
            tried: Mutex::default(),
            preview: Mutex::new(Ok(Preview::default())),
            rows: Mutex::default(),
            indexed: watch::Sender::new(Ok(1)),
        })
    }

    pub fn set_rows(&self, rows: impl IntoIterator<Item = String>) {
        *self.rows.lock().unwrap() = Some(rows.into_iter().collect());
    }

    pub fn set_indexed(&self, indexed: Result<i64, QueryError>) {
        self.indexed.send_modify(|known| *known = indexed);
    }

    pub fn set_preview(&self, preview: Result<Preview, Rejection>) {
        *self.preview.lock().unwrap() = preview;
    }

    pub fn tried(&self) -> Vec<(PartitionId, Command)> {
        self.tried.lock().unwrap().clone()
    }

    pub fn set_topology(&self, topology: Topology) {
        *self.topology.lock().unwrap() = Arc::new(topology);
    }

    pub fn announce(&self, job_type: &str) {
        self.announce_on(PartitionId(1), Some(job_type.to_owned()));
    }

    /// Announces jobs of a type, or of any type.
    pub fn announce_on(&self, partition: PartitionId, job_type: Option<String>) {
        let news = JobsAvailable {
            tenant: Default::default(),
            partition,
            job_type,
        };
        self.announce.send(news).unwrap();
    }

    pub fn seen(&self) -> Vec<(PartitionId, Command)> {
        self.seen.lock().unwrap().clone()
    }

    pub fn seen_of(&self, intent: impl Into<Intent>) -> Vec<(PartitionId, Command)> {
        let intent = intent.into();
        self.seen()
            .into_iter()
            .filter(|(_, command)| command.intent == intent)
            .collect()
    }

    /// Waits until `count` commands of that intent have arrived.
    pub async fn until_seen(&self, intent: impl Into<Intent>, count: usize) -> Vec<Command> {
        let intent = intent.into();
        let all = async {
            loop {
                let commands = self.seen_of(intent);
                if commands.len() >= count {
                    return commands.into_iter().map(|(_, command)| command).collect();
                }
                tokio::task::yield_now().await;
            }
        };
        let time_limit = Duration::from_secs(30);
        tokio::time::timeout(time_limit, all)
            .await
            .expect("the command never came")
    }
}

impl Brokers for Fake {
    fn feature_level(&self) -> FeatureLevel {
        FeatureLevel::LATEST
    }

    fn execute<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Answer> {
        self.seen.lock().unwrap().push((partition, command.clone()));
        (self.script)(partition, command)
    }

    fn dry_run<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>> {
        if command.identity_query().is_some() {
            let unchanged = Preview {
                identity: Some(Box::default()),
                ..Preview::default()
            };
            return async { Ok(Ok(unchanged)) }.boxed();
        }
        let tried = (partition, command.clone());
        self.tried.lock().unwrap().push(tried);
        let preview = self.preview.lock().unwrap().clone();
        async { Ok(preview) }.boxed()
    }

    fn topology(&self) -> Arc<Topology> {
        self.topology.lock().unwrap().clone()
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        self.announce.subscribe()
    }

    fn job_waits(&self) -> Option<&dyn JobWaits> {
        Some(&**self.waits.get()?)
    }
}

impl Queries for Fake {
    fn ask<'a>(
        &'a self,
        _: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<skep_query::Answer, QueryError>> {
        if let Question::Changes(asked) = question {
            return reached(self.indexed.subscribe(), *asked).boxed();
        }
        let rows = self.rows.lock().unwrap().clone();
        let answer = rows.ok_or(QueryError::Disabled).map(|rows| match question {
            Question::Search(_) => skep_query::Answer::Found(Found {
                total: rows.len() as u64,
                items: rows.into_iter().map(item).collect(),
                ..Found::default()
            }),
            Question::Count(_) if rows.is_empty() => skep_query::Answer::Counted(Vec::new()),
            Question::Count(count) => skep_query::Answer::Counted(vec![Group {
                values: count.by.iter().map(|_| Value::from("one")).collect(),
                count: rows.len() as u64,
                highest: Value::Null,
            }]),
            Question::Changes(_) => unreachable!(),
            Question::Histogram(_) => skep_query::Answer::Histograms(Vec::new()),
            Question::Summarize(_) => skep_query::Answer::Summarized(Vec::new()),
        });
        async { answer }.boxed()
    }
}

async fn reached(
    mut indexed: watch::Receiver<Result<i64, QueryError>>,
    asked: Changes,
) -> Result<skep_query::Answer, QueryError> {
    let moved = indexed.wait_for(|indexed| *indexed != Ok(asked.since.unwrap_or_default()));
    let indexed = moved.await.unwrap().clone()?;
    let committed = indexed;
    Ok(skep_query::Answer::Reached(Reached { indexed, committed }))
}

fn item(json: String) -> Item {
    let place = vec![Value::from(1)];
    Item { place, json }
}

/// One broker that has `replicas` in the given role, in a cluster of `partition_count` partitions.
pub fn topology(partition_count: u32, replicas: &[u32], role: Role) -> Topology {
    let partitions = replicas
        .iter()
        .map(|partition| PartitionInfo {
            partition: PartitionId(*partition),
            role,
            health: Health::Healthy,
        })
        .collect();
    let broker = BrokerInfo {
        node: NodeId(0),
        host: "broker-0".to_owned(),
        port: 26501,
        version: GATEWAY_VERSION.to_owned(),
        partitions,
    };
    Topology::new(vec![broker], 1, partition_count, 1)
}

pub struct Served {
    pub address: String,
    pub client: GatewayClient<Channel>,
    pub stop: oneshot::Sender<()>,
    pub ended: JoinHandle<()>,
}

pub async fn start(brokers: Arc<Fake>) -> Served {
    start_with(brokers, GatewayConfig::default()).await
}

pub async fn start_with(brokers: Arc<Fake>, config: GatewayConfig) -> Served {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let (stop, stopped) = oneshot::channel();
    // Dropping the sender must not stop the gateway.
    let shutdown = async move {
        if stopped.await.is_err() {
            std::future::pending().await
        }
    };
    let ended = tokio::spawn(serve(
        Listener::new(listener, Protocol::Http2, None, 1000).unwrap(),
        config,
        brokers,
        shutdown,
    ));
    let channel = Endpoint::from_shared(address.clone())
        .unwrap()
        .connect()
        .await
        .unwrap();
    let client = GatewayClient::new(channel)
        .max_decoding_message_size(usize::MAX)
        .max_encoding_message_size(usize::MAX);
    Served {
        address,
        client,
        stop,
        ended,
    }
}

/// A valid key of a partition.
pub fn key(partition: u32, counter: u64) -> i64 {
    Key::new(PartitionId(partition), counter).0
}

pub fn event(key: i64, intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Answer {
    Ok(Ok(Command::new(Key(key), intent, value)))
}

/// The answer to an activation, with these jobs.
pub fn batch(jobs: Vec<ActivatedJob>) -> Answer {
    let batch = JobBatch {
        jobs,
        ..JobBatch::default()
    };
    event(key(1, 1), JobBatchIntent::Activated, batch)
}

pub fn job(key: i64, retries: i32, variables: &str) -> ActivatedJob {
    ActivatedJob {
        key,
        job: Some(Job {
            job_type: "pay".into(),
            retries,
            variables: variables.to_owned(),
            ..Job::default()
        }),
        ..ActivatedJob::default()
    }
}

/// Answers any command except activations with an event of the same value.
pub fn echo(command: &Command) -> Answer {
    Ok(Ok(command.clone()))
}

pub fn wanted(command: &Command) -> Option<&JobBatch> {
    match &command.value {
        RecordValue::JobBatch(batch) => Some(batch),
        _ => None,
    }
}
