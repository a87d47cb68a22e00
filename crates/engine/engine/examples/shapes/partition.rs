//! A partition without disk, log and network.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_bpmn::shapes::JOB_TYPE;
use skep_engine::{Context, Engine, EngineConfig, Input, Outcome, Rules, TimeZone};
use skep_protocol::{
    Command, DeploymentIntent, Intent, JobBatchIntent, JobIntent, Key, MessageIntent, PartitionId,
    Position, ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue, RequestId,
    values::{self, BpmnElementType},
};
use skep_state::{LocalMeta, MemoryStore, Overlay, Transaction, Txn};

use crate::counted::{Counted, CountedStore, take_steps};

/// Counts of various events.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counts {
    /// Evaluated commands, from clients and from the partition itself.
    pub commands: u64,
    /// Written records.
    pub records: u64,
    /// Bytes of records and writes, which the log stores and the index reads.
    pub log_bytes: u64,
    /// Allocations during evaluation and application.
    pub allocations: u64,
    /// Bytes of these allocations, which is about the amount of copied data.
    pub bytes: u64,
    /// Reads and writes of the state.
    pub steps: u64,
    /// Number of records of the largest evaluation.
    pub most_records: u64,
    /// Number of reads and writes of the largest evaluation.
    pub most_steps: u64,
    /// Completed process instances, without called ones.
    pub completed: u64,
}

/// An engine with an in-memory state and a clock that stands still.
pub struct Partition {
    engine: Engine,
    store: Arc<CountedStore>,
    overlay: Overlay,
    position: i64,
    /// Follow-up commands that did not fit into earlier evaluations.
    continuations: VecDeque<Position>,
    /// Size at which a layer is written to the store.
    pub layer_bytes: usize,
    requests: u64,
    /// Counts so far.
    pub counts: Counts,
    /// Duration of the longest evaluation.
    pub longest: Duration,
}

/// About the same as in a replica.
const LAYER_BYTES: usize = 8 << 20;

const TIME: i64 = 1_700_000_000_000;

impl Partition {
    /// Creates an empty partition.
    pub fn new() -> Partition {
        let store = Arc::new(CountedStore(MemoryStore::default()));
        Partition {
            overlay: Overlay::new(store.clone()),
            store,
            engine: Engine::new(EngineConfig {
                partition: PartitionId(1),
                partition_count: 1,
                message_partitions: 1,
                time_zone: TimeZone::UTC,
                controls_clock: false,
                rules: Rules::default(),
                has_unique_business_ids: false,
            }),
            position: 1,
            continuations: VecDeque::new(),
            layer_bytes: LAYER_BYTES,
            requests: 0,
            counts: Counts::default(),
            longest: Duration::ZERO,
        }
    }

    fn evaluate(&mut self, input: Input) -> Outcome {
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time: TIME,
            seed: 1,
            first_position: Position(self.position),
            key_floor: 0,
            feature_level: skep_protocol::FeatureLevel::LATEST,
        };
        let mut outcome = None;
        let begun = Instant::now();
        let allocated = allocation_counter::measure(|| {
            let mut txn = Counted(Transaction::new(&self.overlay));
            let evaluated = self.engine.process(input, &mut txn, &context);
            outcome = Some(evaluated.expect("a state in memory does not fail"));
            self.counts.log_bytes += txn.written_bytes() as u64;
            let writes = txn.0.into_writes();
            self.overlay.begin_batch();
            self.overlay.absorb(writes);
            self.overlay.apply_pending();
        });
        self.longest = self.longest.max(begun.elapsed());
        self.write_back();
        let outcome = outcome.expect("it was just set");
        self.position += outcome.records.len() as i64;
        self.counts.commands += 1;
        self.counts.log_bytes += outcome.record_bytes as u64;
        self.continuations.extend(&outcome.continuations);
        self.counts.allocations += allocated.count_total;
        self.counts.bytes += allocated.bytes_total;
        let steps = take_steps();
        self.counts.steps += steps;
        self.counts.most_steps = self.counts.most_steps.max(steps);
        let records = outcome.records.len() as u64;
        self.counts.most_records = self.counts.most_records.max(records);
        self.counts.records += records;
        let completed = outcome.records.iter().filter(|record| {
            record.intent == Intent::ProcessInstance(ProcessInstanceIntent::ElementCompleted)
                && matches!(&record.value, RecordValue::ProcessInstance(value)
                    if value.element_type() == BpmnElementType::Process
                    && value.parent_process_instance_key < 0)
        });
        self.counts.completed += completed.count() as u64;
        // A replica returns the records themselves.
        self.engine
            .recycle(Vec::with_capacity(outcome.records.capacity()));
        outcome
    }

    /// Writes a layer of a certain size to the store, which a replica leaves to another thread.
    fn write_back(&mut self) {
        if self.overlay.unflushed_bytes() < self.layer_bytes {
            return;
        }
        let ticket = self.overlay.rotate(LocalMeta::default());
        let written = ticket.write_to(&*self.store);
        written.expect("a store in memory does not fail");
        self.overlay.flushed(&ticket);
    }

    /// Evaluates a client's command, and all commands that follow from it or become due.
    pub fn send(&mut self, command: Command) -> Outcome {
        self.requests += 1;
        let request = Some(RequestId {
            gateway: 1,
            request: self.requests,
        });
        let outcome = self.evaluate(Input::Client { command, request });
        loop {
            let next = match self.continuations.pop_front() {
                Some(position) => Engine::continuation(&self.overlay, position),
                None => self.engine.next(&self.overlay, TIME),
            };
            let Some(input) = next.expect("a state in memory does not fail") else {
                return outcome;
            };
            self.evaluate(input);
        }
    }

    /// Deploys resources together, and returns the deployment.
    pub fn deploy(&mut self, resources: &[(&str, &str)]) -> values::Deployment {
        let resources = resources
            .iter()
            .map(|(name, content)| values::DeploymentResource {
                resource_name: (*name).to_owned(),
                resource: content.as_bytes().to_vec(),
            });
        let deployment = values::Deployment {
            resources: resources.collect(),
            is_readable: true,
            ..Default::default()
        };
        let create = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
        let outcome = self.send(create);
        let answer = outcome.responses.into_iter().next().expect("an answer");
        match answer.result.expect("it is deployed").value {
            RecordValue::Deployment(deployed) => deployed,
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Creates an instance, and returns its key.
    pub fn create(&mut self, process: &str, variables: &str) -> Key {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: process.to_owned(),
            version: -1,
            variables: variables.to_owned(),
            ..Default::default()
        };
        let create = ProcessInstanceCreationIntent::Create;
        let outcome = self.send(Command::new(Key::NONE, create, creation));
        let answer = outcome.responses.into_iter().next().expect("an answer");
        match answer.result.expect("it is created").value {
            RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Cancels an instance.
    pub fn cancel(&mut self, instance: Key) {
        let value = values::ProcessInstance::default();
        let cancel = ProcessInstanceIntent::Cancel;
        self.send(Command::new(instance, cancel, value));
    }

    /// Publishes a message without buffering it.
    pub fn publish(&mut self, name: &str, correlation_key: &str) {
        self.publish_for(0, name, correlation_key);
    }

    /// Publishes a message that is buffered for `time_to_live` milliseconds.
    pub fn publish_for(&mut self, time_to_live: i64, name: &str, correlation_key: &str) {
        let message = values::Message {
            name: name.to_owned(),
            correlation_key: correlation_key.to_owned(),
            time_to_live,
            ..Default::default()
        };
        self.send(Command::new(Key::NONE, MessageIntent::Publish, message));
    }

    /// Activates jobs and completes them. Returns false if there are none.
    pub fn work(&mut self, at_once: i32) -> bool {
        self.work_with(at_once, &[])
    }

    /// The same for a worker that fetches these variables, or all if there are none.
    pub fn work_with(&mut self, at_once: i32, variables: &[&str]) -> bool {
        let batch = values::JobBatch {
            fetch_variables: variables.iter().map(ToString::to_string).collect(),
            job_type: JOB_TYPE.to_owned(),
            worker: "shapes".to_owned(),
            timeout: 60_000,
            max_jobs_to_activate: at_once,
            ..Default::default()
        };
        let outcome = self.send(Command::new(Key::NONE, JobBatchIntent::Activate, batch));
        let answer = outcome.responses.into_iter().next().expect("an answer");
        let RecordValue::JobBatch(batch) = answer.result.expect("jobs or none").value else {
            return false;
        };
        for job in &batch.jobs {
            let value = values::Job {
                variables: r#"{"approved":true}"#.to_owned(),
                ..Default::default()
            };
            self.send(Command::new(Key(job.key), JobIntent::Complete, value));
        }
        !batch.jobs.is_empty()
    }
}
