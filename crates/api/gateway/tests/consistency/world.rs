//! One partition behind the REST API. Every request sees all that happened before it.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::{Value as Json, json};
use skep_dispatch::batch_items::{item_field, items_of, timer_owner};
use skep_dispatch::{
    BrokerError, BrokerInfo, Brokers, GATEWAY_VERSION, Health, JobsAvailable, PartitionInfo,
    Queries, QueryError, Role, Topology,
};
use skep_engine::tables::batch_operations::uncollected;
use skep_exporter::Exported;
use skep_index::{Folder, Settings, Storage};
use skep_protocol::values::{self, BatchOperationChunk, BatchOperationItem};
use skep_protocol::{
    BatchOperationChunkIntent, Command, FeatureLevel, JobIntent, Need, NodeId, PartitionId,
    Position, ResponseResult,
};
use skep_query::{Answer, Question, Search};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::broadcast;

use crate::harness::Harness;
use crate::rest::Rest;

const PARTITION: PartitionId = PartitionId(1);

struct Partition {
    engine: Mutex<Harness>,
    /// The index, and the number of records that it has.
    index: Mutex<(Storage, Folder, usize)>,
}

impl Partition {
    fn answer(&self, question: &Question) -> Answer {
        let engine = self.engine.lock().unwrap();
        let (storage, folder, folded) = &mut *self.index.lock().unwrap();
        for record in &engine.records[*folded..] {
            *folded += 1;
            let exported = Exported {
                partition: PARTITION,
                position: Position(*folded as i64),
                timestamp: engine.time,
                record,
                hidden: None,
            };
            if Folder::needs(record.record_type, record.intent) != Need::Nothing {
                storage
                    .change(|rows| folder.apply(rows, &exported))
                    .unwrap();
            }
        }
        let until = Instant::now() + Duration::from_secs(600);
        storage.index().answer(question, until).unwrap()
    }
}

impl Queries for Partition {
    fn ask<'a>(
        &'a self,
        _: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<Answer, QueryError>> {
        async { Ok(self.answer(question)) }.boxed()
    }
}

impl Brokers for Partition {
    fn feature_level(&self) -> FeatureLevel {
        FeatureLevel::LATEST
    }

    fn execute<'a>(
        &'a self,
        _: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<ResponseResult, BrokerError>> {
        async { Ok(self.engine.lock().unwrap().ask(command.clone())) }.boxed()
    }

    fn dry_run<'a>(
        &'a self,
        _: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<skep_engine::Tried, BrokerError>> {
        async { Ok(self.engine.lock().unwrap().dry_run(command.clone())) }.boxed()
    }

    fn topology(&self) -> Arc<Topology> {
        let broker = BrokerInfo {
            node: NodeId(0),
            host: "broker-0".to_owned(),
            port: 26501,
            version: GATEWAY_VERSION.to_owned(),
            partitions: vec![PartitionInfo {
                partition: PARTITION,
                role: Role::Leader,
                health: Health::Healthy,
            }],
        };
        Arc::new(Topology::new(vec![broker], 1, 1, 1))
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        broadcast::channel(1).1
    }
}

pub struct World {
    runtime: Runtime,
    rest: Rest,
    partition: Arc<Partition>,
    _directory: tempfile::TempDir,
}

impl World {
    /// Deploys the processes. The variable `iban` is hidden.
    pub fn new(processes: &[String]) -> World {
        let directory = tempfile::tempdir().unwrap();
        let mut storage = Storage::new(directory.path(), Settings::default()).unwrap();
        storage.open(None).unwrap();
        let mut engine = Harness::new();
        processes.iter().for_each(|xml| engine.deploy(xml));
        let partition = Arc::new(Partition {
            engine: Mutex::new(engine),
            index: Mutex::new((storage, Folder::new(&["iban".to_owned()]), 0)),
        });
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        World {
            rest: runtime.block_on(Rest::start(Arc::clone(&partition))),
            runtime,
            partition,
            _directory: directory,
        }
    }

    /// The engine. Drop it before the next request.
    pub fn engine(&self) -> MutexGuard<'_, Harness> {
        self.partition.engine.lock().unwrap()
    }

    /// Moves the rows from memory into a file.
    pub fn flush(&self) {
        self.partition.index.lock().unwrap().0.flush().unwrap();
    }

    /// Fails a job of type `work` without retries.
    pub fn fail_job(&self, message: &str) {
        let mut engine = self.engine();
        let job = engine.activate("work", 1)[0].0;
        let failure = values::Job {
            error_message: message.to_owned(),
            retries: 0,
            ..Default::default()
        };
        engine.report(job, JobIntent::Fail, failure).unwrap();
    }

    /// Asserts that a request is refused with this status and text.
    #[track_caller]
    pub fn refuses(&self, request: &str, body: &str, status: u16, text: &str) {
        let (method, path) = request.split_once(' ').unwrap();
        let answer = self.runtime.block_on(self.rest.call(method, path, body));
        assert!(
            answer.0 == status && answer.1.contains(text),
            "{request} {body}: {answer:?}"
        );
    }

    pub fn call(&self, method: &str, path: &str, body: &str) -> Json {
        let (status, answer) = self.runtime.block_on(self.rest.call(method, path, body));
        assert!(status < 300, "{path} {body}: {answer}");
        serde_json::from_str(&answer).unwrap_or_default()
    }

    pub fn get(&self, path: &str) -> Json {
        self.call("GET", path, "")
    }

    pub fn post(&self, path: &str, body: &Json) -> Json {
        self.call("POST", path, &body.to_string())
    }

    /// All items of a search or statistic.
    pub fn list(&self, path: &str, filter: &Json) -> Vec<Json> {
        items(&self.post(path, &json!({"filter": filter, "page": {"limit": 10_000}})))
    }

    /// Finds the items of the newest batch operation, as a broker does.
    pub fn collect(&self) -> Command {
        let waiting = uncollected(self.engine().state(), 1).unwrap().remove(0);
        let kind = waiting.creation.batch_operation_type();
        let filter: Search = serde_json::from_str(&waiting.creation.entity_filter).unwrap();
        let (entity, condition) = items_of(kind, filter.condition).unwrap();
        let search = Search {
            entity: entity.schema().name.to_owned(),
            condition,
            limit: 10_000,
            ..filter
        };
        let Answer::Found(found) = self.partition.answer(&Question::Search(search)) else {
            panic!("a search finds rows");
        };
        let items = found.items.iter().map(|item| {
            let row: Json = serde_json::from_str(&item.json).unwrap();
            let optional = |field: &str| row[field].as_str()?.parse().ok();
            BatchOperationItem {
                dependents: None,
                owner_key: timer_owner(optional).unwrap_or_default(),
                item_key: key(&row[item_field(kind)]),
                process_instance_key: optional("processInstanceKey").unwrap_or_default(),
                root_process_instance_key: optional("rootProcessInstanceKey").unwrap_or_default(),
                ..Default::default()
            }
        });
        let chunk = BatchOperationChunk {
            batch_operation_key: waiting.operation.0,
            items: items.collect(),
            is_last: true,
            ..Default::default()
        };
        Command::new(waiting.operation, BatchOperationChunkIntent::Create, chunk)
    }

    /// Runs a batch operation to its end, and returns it with its items.
    pub fn batch(&self, path: &str, body: &Json) -> (Json, Vec<Json>) {
        let operation = key(&self.post(path, body)["batchOperationKey"]);
        let chunk = self.collect();
        self.engine().ask(chunk).unwrap();
        let items = self.list(
            "/batch-operation-items/search",
            &json!({"batchOperationKey": operation}),
        );
        (self.get(&format!("/batch-operations/{operation}")), items)
    }
}

pub fn items(page: &Json) -> Vec<Json> {
    page["items"].as_array().unwrap().clone()
}

pub fn key(json: &Json) -> i64 {
    json.as_str().unwrap().parse().unwrap()
}

/// Asserts that the items have exactly these values in the named fields, in any order. Keys may be
/// given as numbers.
#[track_caller]
pub fn assert_rows(found: &[Json], fields: &str, expected: impl IntoIterator<Item = Json>) {
    let value = |item: &Json, field: &str| match item.pointer(&format!("/{field}")) {
        Some(text @ Json::String(_)) if field.ends_with("Key") => key(text).into(),
        value => value.cloned().unwrap_or_default(),
    };
    let row = |item| {
        fields
            .split(' ')
            .map(|field| value(item, field))
            .collect::<Json>()
    };
    let mut found: Vec<String> = found.iter().map(|item| row(item).to_string()).collect();
    let mut expected: Vec<String> = expected.into_iter().map(|row| row.to_string()).collect();
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected, "{fields}");
}
