//! Imports a generated Zeebe, and runs the result in engines that send each other their commands.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::tables::prefix;
use skep_engine::{Context, Engine, EngineConfig, Input, Inventory, Rules, TimeZone};
use skep_protocol::{
    CheckpointId, Command, CutId, Envelope, EnvelopeBody, FeatureLevel, IncidentIntent, Intent,
    JobBatchIntent, JobIntent, Key, MessageIntent, PartitionId, Position,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, Record, RecordType, RecordValue,
    RequestId, ResponseResult, SignalIntent, Tenant, VariableDocumentIntent, routing, values,
};
use skep_state::{KeyRange, MemoryStore, Op, Overlay, Read, Transaction, Visit};
use skep_zeebe_import::testkit::{Element, NOW, Zeebe, partition_of};
use skep_zeebe_import::{Converted, ImportError, Progress, Request, Totals};

/// With two partitions, correlation keys of partition 1 and 2.
pub const ON_1: &str = "b";
pub const ON_2: &str = "a";

/// What brings the instances of a scenario to their ends.
pub type Drive = Box<dyn FnOnce(&mut Skep)>;

/// A situation in a Zeebe with two partitions.
pub struct Scenario {
    pub name: &'static str,
    pub versions: RangeInclusive<u32>,
    pub build: fn(&mut Zeebe) -> Drive,
}

impl Scenario {
    pub fn run(&self) {
        for minor in self.versions.clone() {
            println!("Zeebe 8.{minor}");
            let mut zeebe = Zeebe::new(minor, 2);
            let drive = (self.build)(&mut zeebe);
            let mut skep = Skep::import(&zeebe);
            drive(&mut skep);
            skep.assert_ended();
        }
    }
}

/// A process `p` after its start event.
pub fn process() -> ProcessBuilder {
    ProcessBuilder::new("p").start_at("start")
}

/// A process `p` with a service task `task`, up to that task.
pub fn with_task() -> ProcessBuilder {
    process().service_task("task", "task")
}

/// Deploys a process `p`, and starts an instance on partition 2.
pub fn start(zeebe: &mut Zeebe, model: &ProcessBuilder) -> Element {
    let process = zeebe.deploy("p", &model.xml());
    zeebe.start(2, process)
}

/// Activates a service task, and returns it with its job.
pub fn task(zeebe: &mut Zeebe, scope: Element, id: &'static str) -> (Element, i64) {
    let task = zeebe.enter(scope, "SERVICE_TASK", id);
    (task, zeebe.job(task))
}

/// The id of the sequence flow between two elements.
pub fn flow(model: &ProcessBuilder, source: &str, target: &str) -> String {
    let xml = model.xml();
    let id = &xml[xml.find(&format!("flow_{source}_{target}_")).unwrap()..];
    id[..id.find('"').unwrap()].to_owned()
}

pub fn no_progress() -> Progress {
    Arc::new(|_, _, _| {})
}

/// Writes the data directories, and asks for their import.
pub fn request(zeebe: &Zeebe, directory: &Path) -> Request {
    Request {
        directories: zeebe.write(directory).unwrap(),
        partitions: (zeebe.minor < 4).then_some(zeebe.states.len() as u32),
        work_directory: directory.to_owned(),
        now_ms: NOW as u64,
        ..Request::default()
    }
}

pub fn convert(zeebe: &Zeebe) -> Result<Converted, ImportError> {
    let directory = tempfile::tempdir().unwrap();
    skep_zeebe_import::convert(&request(zeebe, directory.path()), &no_progress())
}

/// The converted rows of each partition.
pub fn rows(converted: &Converted) -> Vec<BTreeMap<Vec<u8>, Vec<u8>>> {
    Vec::from_iter(converted.report.partitions.iter().map(|partition| {
        let mut rows = BTreeMap::new();
        let visit = &mut |key: &[u8], value: &[u8]| drop(rows.insert(key.to_vec(), value.to_vec()));
        converted.visit(partition.id, visit).unwrap();
        rows
    }))
}

/// A cluster that was restored from an import.
pub struct Skep {
    partitions: Vec<(Engine, Overlay)>,
    message_partitions: u32,
    /// Zeebe's last key of each partition.
    old_keys: Vec<i64>,
    time: i64,
    records: Vec<Record>,
    /// The tenant of the next commands.
    pub tenant: Tenant,
}

impl Skep {
    /// Imports a state of which nothing is refused.
    pub fn import(zeebe: &Zeebe) -> Skep {
        let converted = convert(zeebe).unwrap();
        assert_eq!(converted.report.refusals, []);
        assert_eq!(converted.report.orphans, []);
        Skep::load(zeebe, &converted)
    }

    pub fn load(zeebe: &Zeebe, converted: &Converted) -> Skep {
        let partitions = (1..).zip(rows(converted)).map(|(id, rows)| {
            let mut overlay = Overlay::new(Arc::new(MemoryStore::default()));
            let rows = rows.into_iter();
            overlay.apply(rows.map(|(key, value)| (Bytes::from(key), Op::Insert(value.into()))));
            let config = EngineConfig {
                partition: PartitionId(id),
                partition_count: zeebe.states.len() as u32,
                message_partitions: zeebe.message_partitions,
                time_zone: TimeZone::UTC,
                controls_clock: false,
                rules: Rules::default(),
                has_unique_business_ids: false,
            };
            (Engine::new(config), overlay)
        });
        let skep = Skep {
            partitions: partitions.collect(),
            message_partitions: zeebe.message_partitions,
            old_keys: zeebe.last_keys.clone(),
            time: NOW,
            records: Vec::new(),
            tenant: Tenant::default(),
        };
        skep.assert_inventory(&converted.report.totals);
        skep
    }

    /// The records from which the indexes of all partitions begin.
    pub fn inventory(&self) -> Vec<Record> {
        let mut records = Vec::new();
        for (_, state) in &self.partitions {
            let mut inventory = Inventory::default();
            while let Some(piece) = inventory.next(state).unwrap() {
                records.extend(piece);
            }
        }
        records
    }

    fn assert_inventory(&self, totals: &Totals) {
        let records = self.inventory();
        let count = |value_type: &str| {
            let of_type = records.iter().filter(|it| match &it.value {
                RecordValue::ProcessInstance(value) if value.process_instance_key != it.key.0 => {
                    false
                }
                _ => it.intent.value_type().name() == value_type,
            });
            std::collections::BTreeSet::from_iter(of_type.map(|it| it.key)).len() as u64
        };
        for (value_type, total) in [
            ("PROCESS", totals.processes),
            ("DECISION", totals.decisions),
            ("FORM", totals.forms),
            ("PROCESS_INSTANCE", totals.process_instances),
            ("VARIABLE", totals.variables),
            ("JOB", totals.jobs),
            ("USER_TASK", totals.user_tasks),
            ("INCIDENT", totals.incidents),
        ] {
            assert_eq!(count(value_type), total, "{value_type} in the inventory");
        }
    }

    /// Evaluates an input, and everything that follows from it on any partition.
    fn process(&mut self, first: Option<(u32, Input)>) -> Option<ResponseResult> {
        let (mut inputs, mut answer) = (VecDeque::from_iter(first), None);
        while let Some((id, input)) = inputs.pop_front().or_else(|| self.next_due()) {
            assert!(self.records.len() < 100_000, "something is always due");
            let context = Context {
                runaway: None,
                is_long_chain: false,
                time: self.time,
                seed: 7,
                first_position: Position(self.records.len() as i64 + 1),
                key_floor: 0,
                feature_level: FeatureLevel::LATEST,
            };
            let (engine, state) = &mut self.partitions[id as usize - 1];
            let mut txn = Transaction::new(state);
            let outcome = engine.process(input, &mut txn, &context).unwrap();
            let writes = txn.into_writes();
            state.begin_batch();
            state.absorb(writes);
            state.apply_pending();
            assert_eq!(outcome.banned, None);
            for send in outcome.sends {
                let (number, command) = (send.number, send.command);
                let body = EnvelopeBody::Command { number, command };
                inputs.push_back((send.target.0, envelope(id, body)));
            }
            for (sender, number) in outcome.acknowledgements {
                let body = EnvelopeBody::Acknowledgement { number };
                inputs.push_back((sender.0, envelope(id, body)));
            }
            answer = answer.or(outcome.responses.into_iter().next().map(|it| it.result));
            self.records.extend(outcome.records);
        }
        answer
    }

    fn next_due(&self) -> Option<(u32, Input)> {
        let mut partitions = (1..).zip(&self.partitions);
        partitions.find_map(|(id, it)| Some((id, it.0.next(&it.1, self.time).unwrap()?)))
    }

    /// Sends a client's command to a partition.
    pub fn ask(&mut self, partition: u32, command: Command) -> ResponseResult {
        let request = Some(RequestId {
            gateway: 1,
            request: self.records.len() as u64,
        });
        let command = command.in_tenant(self.tenant.clone());
        let input = Input::Client { command, request };
        self.process(Some((partition, input))).expect("an answer")
    }

    /// Sends a command that must succeed to the partition of its key.
    pub fn tell(&mut self, key: i64, intent: impl Into<Intent>, value: impl Into<RecordValue>) {
        let command = Command::new(Key(key), intent, value);
        self.ask(partition_of(key), command).unwrap();
    }

    pub fn advance(&mut self, millis: i64) {
        self.time += millis;
        self.process(None);
    }

    pub fn complete(&mut self, job: i64, variables: &str) {
        let value = values::Job {
            variables: variables.to_owned(),
            ..Default::default()
        };
        self.tell(job, JobIntent::Complete, value);
    }

    /// Activates the jobs of a type on all partitions.
    pub fn activate(&mut self, job_type: &str) -> Vec<(i64, values::Job)> {
        let batch = values::JobBatch {
            job_type: job_type.to_owned(),
            worker: "new".to_owned(),
            timeout: 1 << 40,
            max_jobs_to_activate: 100,
            ..Default::default()
        };
        let mut jobs = Vec::new();
        for id in 1..=self.partitions.len() as u32 {
            let command = Command::new(Key::NONE, JobBatchIntent::Activate, batch.clone());
            if let RecordValue::JobBatch(batch) = self.ask(id, command).unwrap().value {
                jobs.extend(batch.jobs.into_iter().map(|it| (it.key, it.job.unwrap())));
            }
        }
        jobs
    }

    /// Activates and completes the only job of a type, and returns it.
    pub fn work(&mut self, job_type: &str, variables: &str) -> (i64, values::Job) {
        let mut jobs = self.activate(job_type);
        assert_eq!(jobs.len(), 1, "jobs of the type '{job_type}'");
        self.complete(jobs[0].0, variables);
        jobs.remove(0)
    }

    pub fn resolve(&mut self, incident: i64) {
        let value = values::Incident::default();
        self.tell(incident, IncidentIntent::Resolve, value);
    }

    pub fn cancel(&mut self, instance: Element) {
        let value = values::ProcessInstance::default();
        self.tell(instance.key, ProcessInstanceIntent::Cancel, value);
    }

    pub fn set_variables(&mut self, scope: Element, variables: &str) {
        let value = values::VariableDocument {
            scope_key: scope.key,
            local: false,
            variables: variables.to_owned(),
        };
        let command = Command::new(Key::NONE, VariableDocumentIntent::Update, value);
        self.ask(scope.partition(), command).unwrap();
    }

    /// Starts the latest version of a process, and returns its definition's key.
    pub fn create(&mut self, partition: u32, process: &str, variables: &str) -> i64 {
        let value = values::ProcessInstanceCreation {
            bpmn_process_id: process.to_owned(),
            version: -1,
            variables: variables.to_owned(),
            ..Default::default()
        };
        let command = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, value);
        match self.ask(partition, command).unwrap().value {
            RecordValue::ProcessInstanceCreation(created) => created.process_definition_key,
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Publishes a message that is buffered for a millisecond.
    pub fn try_publish(&mut self, name: &str, key: &str, id: &str, json: &str) -> ResponseResult {
        let value = values::Message {
            name: name.to_owned(),
            correlation_key: key.to_owned(),
            message_id: id.to_owned(),
            variables: json.to_owned(),
            time_to_live: 1,
            ..Default::default()
        };
        let partition = routing::message_partition(key, self.message_partitions).0;
        let command = Command::new(Key::NONE, MessageIntent::Publish, value);
        self.ask(partition, command)
    }

    pub fn publish(&mut self, name: &str, correlation_key: &str, variables: &str) {
        self.try_publish(name, correlation_key, "", variables)
            .unwrap();
    }

    pub fn broadcast(&mut self, partition: u32, name: &str) {
        let value = values::Signal {
            signal_name: name.to_owned(),
            variables: "{}".to_owned(),
            ..Default::default()
        };
        let command = Command::new(Key::NONE, SignalIntent::Broadcast, value);
        self.ask(partition, command).unwrap();
    }

    fn events(&self) -> impl DoubleEndedIterator<Item = &Record> {
        let records = self.records.iter();
        records.filter(|it| it.record_type == RecordType::Event)
    }

    /// How often an element has completed since the import.
    pub fn completed(&self, id: &str) -> usize {
        let completed = Intent::from(ProcessInstanceIntent::ElementCompleted);
        let events = self.events().filter(|it| it.intent == completed);
        events
            .filter(
                |it| matches!(&it.value, RecordValue::ProcessInstance(of) if of.element_id == id),
            )
            .count()
    }

    /// The last value that a variable of a scope has got since the import.
    pub fn variable(&self, scope: Element, name: &str) -> &str {
        let found = self.events().rev().find_map(|it| match &it.value {
            RecordValue::Variable(it) if it.name == name && it.scope_key == scope.key => {
                Some(&*it.value)
            }
            _ => None,
        });
        found.unwrap_or("unchanged")
    }

    /// Checks that no rows of instances remain, and that new elements have got new keys.
    pub fn assert_ended(&self) {
        let of_instances = [
            prefix::ELEMENT_INSTANCES..=prefix::AWAITED_CORRELATIONS,
            prefix::TASK_TRANSITIONS..=prefix::TASK_TRANSITIONS,
            prefix::CONDITIONAL_SUBSCRIPTIONS..=prefix::PROCESS_INSTANCES_BY_DEFINITION,
            prefix::MESSAGE_SUBSCRIPTIONS..=prefix::PROCESS_MESSAGE_SUBSCRIPTIONS,
            prefix::MESSAGE_STARTED_INSTANCES..=prefix::MESSAGE_STARTED_BY_INSTANCE,
            prefix::RANKED_JOBS..=prefix::RANKED_JOBS,
            prefix::PROCESS_JOBS..=prefix::PROCESS_JOBS,
        ];
        let mut left = Vec::new();
        for (_, state) in &self.partitions {
            let visit = &mut |key: &[u8], value: &[u8]| {
                if of_instances.iter().any(|it| it.contains(&key[0])) {
                    left.push(format!("{}: {}", key[0], value.escape_ascii()));
                }
                Visit::Next
            };
            state.scan(KeyRange::ALL, visit).unwrap();
        }
        assert!(left.is_empty(), "left in the state: {left:#?}");
        let activating = Intent::from(ProcessInstanceIntent::ElementActivating);
        for event in self.events().filter(|it| it.intent == activating) {
            assert!(event.key.0 > self.old_keys[partition_of(event.key.0) as usize - 1]);
        }
    }
}

fn envelope(source: u32, body: EnvelopeBody) -> Input {
    Input::Envelope(Envelope {
        source: PartitionId(source),
        checkpoint_id: CheckpointId::NONE,
        generation: 0,
        body,
        cut: CutId::NONE,
        channel: None,
    })
}
