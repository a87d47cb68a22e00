//! A partition without disk, log and network: an engine with an in-memory overlay, and a clock that
//! the test sets.
//!
//! Two independent engines evaluate every input and must have the same results. Before that, one of
//! them says what each command that repairs an instance would do, and must keep nothing of it. After
//! every input, the state is checked for consistency.

// Other crates include this file by its path.
#[path = "invariants.rs"]
mod invariants;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use bytes::Bytes;
use skep_engine::tables::element_instances::StoredElementInstance;
use skep_engine::tables::{jobs, prefix, variables};
use skep_engine::{Context, Engine, EngineConfig, Failure, Input, Outcome, Rules, TimeZone, Tried};
use skep_protocol::{
    Command, DeploymentIntent, Intent, JobBatchIntent, JobIntent, Key, PartitionId, Position,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, Record, RecordType, RecordValue,
    Rejection, RequestId, ResponseResult, values,
};
use skep_state::{
    KeyRange, KeyReader, LimitExceeded, MemoryStore, Op, Overlay, Read, Transaction, Visit,
};

pub const START: i64 = 1_700_000_000_000;

pub struct Harness {
    overlay: Overlay,
    engine: Engine,
    pub time: i64,
    /// Whether to check the state after every input, which takes long if there is much data.
    pub checks: bool,
    requests: u64,
    damaged: bool,
    pub config: EngineConfig,
    pub records: Vec<Record>,
    pub responses: BTreeMap<u64, ResponseResult>,
}

impl Harness {
    pub fn new() -> Harness {
        Harness::configured(config(TimeZone::UTC))
    }

    fn configured(config: EngineConfig) -> Harness {
        Harness {
            overlay: Overlay::new(Arc::new(MemoryStore::default())),
            engine: Engine::new(config.clone()),
            config,
            time: START,
            checks: true,
            requests: 0,
            damaged: false,
            records: Vec::new(),
            responses: BTreeMap::new(),
        }
    }

    /// Creates a partition with a time zone.
    pub fn in_zone(name: &str) -> Harness {
        Harness::configured(config(TimeZone::get(name).unwrap()))
    }

    /// Creates a partition with other rules.
    pub fn by_rules(rules: Rules) -> Harness {
        Harness::configured(EngineConfig {
            rules,
            ..config(TimeZone::UTC)
        })
    }

    /// Creates a partition where active instances of a process have different business ids.
    pub fn with_unique_business_ids() -> Harness {
        Harness::configured(EngineConfig {
            has_unique_business_ids: true,
            ..config(TimeZone::UTC)
        })
    }

    /// Creates a partition with this process deployed.
    pub fn with(xml: &str) -> Harness {
        let mut harness = Harness::new();
        harness.deploy(xml);
        harness
    }

    pub fn deploy(&mut self, xml: &str) {
        self.try_deploy(xml).unwrap();
    }

    pub fn try_deploy(&mut self, xml: &str) -> ResponseResult {
        self.deploy_resources(&[("process.bpmn", xml)])
    }

    /// Deploys resources together, each with its name.
    pub fn deploy_resources(&mut self, resources: &[(&str, &str)]) -> ResponseResult {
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
        let command = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
        self.ask(command)
    }

    fn context(&self) -> Context {
        Context {
            runaway: None,
            is_long_chain: false,
            time: self.time,
            seed: 7,
            first_position: Position(self.records.len() as i64 + 1),
            key_floor: 0,
            feature_level: skep_protocol::FeatureLevel::LATEST,
        }
    }

    /// What a command would do, or why it would be rejected.
    pub fn dry_run(&mut self, command: Command) -> Tried {
        let context = self.context();
        let mut txn = Transaction::new(&self.overlay);
        self.engine.dry_run(command, &mut txn, &context).unwrap()
    }

    /// Whether a client's command would be rejected, and why; `None` if it cannot be tried.
    fn rejection_expected(&mut self, input: &Input) -> Option<Option<Rejection>> {
        let Input::Client {
            command,
            request: Some(_),
        } = input
        else {
            return None;
        };
        match self.dry_run(command.clone()) {
            Err(rejection) if rejection.reason.ends_with("has no dry run") => None,
            // The dry run of a signal only checks permissions.
            Ok(_) if matches!(command.value, RecordValue::Signal(_)) => None,
            tried => Some(tried.err()),
        }
    }

    pub fn process(&mut self, input: Input) -> Outcome {
        let expected = self.rejection_expected(&input);
        let context = self.context();
        let mut txn = Transaction::new(&self.overlay);
        let outcome = self
            .engine
            .process(input.clone(), &mut txn, &context)
            .unwrap();
        let writes = txn.into_writes();
        let mut shadow = Transaction::new(&self.overlay);
        let again = Engine::new(self.config.clone())
            .process(input, &mut shadow, &context)
            .unwrap();
        assert_eq!(outcome, again, "two engines on the same state disagree");
        assert!(
            writes.iter().eq(shadow.into_writes().iter()),
            "two engines on the same state write differently"
        );
        if let Some(expected) = expected {
            // The answer may wait for listeners.
            let answer = (outcome.responses.iter()).find(|it| it.request.request == self.requests);
            let rejection = answer.and_then(|answer| answer.result.clone().err());
            assert_eq!(rejection, expected, "a dry run has said something else");
        }
        self.take(outcome, writes)
    }

    /// Handles an input as if its evaluation had panicked.
    pub fn fail(&mut self, input: Input, message: &str) -> Outcome {
        self.engine = Engine::new(self.config.clone());
        self.failed(input, &Failure::Panic(message.to_owned()))
    }

    /// Evaluates an input and handles panics, as a partition does.
    pub fn process_safely(&mut self, input: Input) -> Outcome {
        let context = self.context();
        let mut txn = Transaction::new(&self.overlay);
        let engine = &mut self.engine;
        let caught = catch_unwind(AssertUnwindSafe(|| {
            engine.process(input.clone(), &mut txn, &context).unwrap()
        }));
        match caught {
            Ok(outcome) => {
                let writes = txn.into_writes();
                self.take(outcome, writes)
            }
            Err(panic) => {
                let failure = match LimitExceeded::from_panic(&*panic) {
                    Some(limit) => Failure::Limit(limit),
                    None => Failure::Panic("boom".to_owned()),
                };
                self.failed(input, &failure)
            }
        }
    }

    pub fn failed(&mut self, input: Input, failure: &Failure) -> Outcome {
        let context = self.context();
        let mut txn = Transaction::new(&self.overlay);
        let failed = self
            .engine
            .failed(input, &mut txn, &context, failure)
            .unwrap();
        let writes = txn.into_writes();
        let outcome = self.take(failed.outcome, writes);
        match failed.again {
            Some(input) => self.process_safely(input),
            None => outcome,
        }
    }

    /// Deletes entries of the state, as only a bug could do, and resets the engine's memory.
    pub fn damage(&mut self, keys: &[&[u8]]) {
        let deletions = keys
            .iter()
            .map(|key| (Bytes::copy_from_slice(key), Op::Delete));
        self.overlay.apply(deletions);
        self.engine = Engine::new(self.config.clone());
        self.damaged = true;
    }

    fn take(&mut self, outcome: Outcome, writes: skep_state::Layer) -> Outcome {
        self.overlay.begin_batch();
        self.overlay.absorb(writes);
        self.overlay.apply_pending();
        self.records.extend(outcome.records.iter().cloned());
        for response in &outcome.responses {
            let before = self
                .responses
                .insert(response.request.request, response.result.clone());
            assert!(
                before.is_none(),
                "request {} is answered twice",
                response.request.request
            );
        }
        if self.checks && !self.damaged {
            self.check();
        }
        outcome
    }

    /// Sends a client's command, and returns the number of its request.
    pub fn request(&mut self, command: Command) -> u64 {
        self.requests += 1;
        let request = RequestId {
            gateway: 1,
            request: self.requests,
        };
        self.process(Input::Client {
            command,
            request: Some(request),
        });
        self.settle();
        self.requests
    }

    /// Sends a client's command that is answered at once.
    pub fn ask(&mut self, command: Command) -> ResponseResult {
        let request = self.request(command);
        self.responses.get(&request).cloned().expect("an answer")
    }

    /// Evaluates due commands until there are none.
    pub fn settle(&mut self) {
        for _ in 0..10_000 {
            let Some(input) = self.next() else {
                return;
            };
            self.process(input);
        }
        panic!("there is always something due");
    }

    /// The next input without a client's command.
    pub fn next(&self) -> Option<Input> {
        self.engine.next(&self.overlay, self.time).unwrap()
    }

    /// The due commands, without evaluating them.
    pub fn due(&self) -> skep_engine::Due {
        self.engine.due(&self.overlay, self.time).unwrap()
    }

    /// Lets time pass, and evaluates due commands.
    pub fn advance(&mut self, millis: i64) {
        self.time += millis;
        self.settle();
    }

    pub fn create(&mut self, process: &str, variables: &str) -> Key {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: process.to_owned(),
            version: -1,
            variables: variables.to_owned(),
            ..Default::default()
        };
        let answer = self
            .ask(Command::new(
                Key::NONE,
                ProcessInstanceCreationIntent::Create,
                creation,
            ))
            .unwrap();
        match answer.value {
            RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Publishes a message that is buffered for a second.
    pub fn publish(&mut self, name: &str, correlation_key: &str, variables: &str) {
        let message = values::Message {
            name: name.to_owned(),
            correlation_key: correlation_key.to_owned(),
            variables: variables.to_owned(),
            time_to_live: 1_000,
            ..Default::default()
        };
        self.ask(Command::new(
            Key::NONE,
            skep_protocol::MessageIntent::Publish,
            message,
        ))
        .unwrap();
    }

    pub fn cancel(&mut self, instance: Key) -> ResponseResult {
        let value = values::ProcessInstance::default();
        self.ask(Command::new(instance, ProcessInstanceIntent::Cancel, value))
    }

    pub fn activate(&mut self, job_type: &str, max: i32) -> Vec<(Key, values::Job)> {
        self.activate_batch(job_type, max, &[]).0
    }

    /// Activates jobs. Also returns whether some were left out because of their size.
    pub fn activate_batch(
        &mut self,
        job_type: &str,
        max: i32,
        names: &[&str],
    ) -> (Vec<(Key, values::Job)>, bool) {
        let batch = values::JobBatch {
            job_type: job_type.to_owned(),
            worker: "worker".to_owned(),
            timeout: 60_000,
            max_jobs_to_activate: max,
            fetch_variables: names.iter().map(|name| (*name).to_owned()).collect(),
            ..Default::default()
        };
        match self
            .ask(Command::new(Key::NONE, JobBatchIntent::Activate, batch))
            .unwrap()
            .value
        {
            RecordValue::JobBatch(batch) => {
                let jobs = batch
                    .jobs
                    .into_iter()
                    .map(|job| (Key(job.key), job.job.unwrap()));
                (jobs.collect(), batch.truncated)
            }
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Activates the only job of a type.
    pub fn job(&mut self, job_type: &str) -> Key {
        let jobs = self.activate(job_type, 10);
        assert_eq!(jobs.len(), 1, "jobs of type '{job_type}'");
        jobs[0].0
    }

    pub fn report(&mut self, job: Key, intent: JobIntent, value: values::Job) -> ResponseResult {
        self.ask(Command::new(job, intent, value))
    }

    pub fn complete(&mut self, job: Key, variables: &str) -> ResponseResult {
        let value = values::Job {
            variables: variables.to_owned(),
            ..Default::default()
        };
        self.report(job, JobIntent::Complete, value)
    }

    /// Activates and completes the only job of a type.
    pub fn work(&mut self, job_type: &str, variables: &str) {
        let job = self.job(job_type);
        self.complete(job, variables).unwrap();
    }

    /// The events of elements, in order: `id INTENT`.
    pub fn trace(&self) -> Vec<String> {
        let events = self
            .records
            .iter()
            .filter(|record| record.record_type == RecordType::Event);
        let traced = events.filter_map(|record| match &record.value {
            RecordValue::ProcessInstance(value) => Some(format!(
                "{} {}",
                value.element_id,
                record.intent.name().replace("ELEMENT_", "")
            )),
            _ => None,
        });
        traced.collect()
    }

    /// Number of these events.
    pub fn count(&self, event: &str) -> usize {
        self.trace()
            .iter()
            .filter(|traced| *traced == event)
            .count()
    }

    pub fn happened(&self, event: &str) -> bool {
        self.count(event) > 0
    }

    /// The events with this intent.
    pub fn events(&self, intent: impl Into<Intent>) -> Vec<&Record> {
        let intent = intent.into();
        let events = self
            .records
            .iter()
            .filter(|record| record.record_type == RecordType::Event);
        events.filter(|record| record.intent == intent).collect()
    }

    pub fn rejections(&self) -> Vec<&Record> {
        self.records
            .iter()
            .filter(|record| record.record_type == RecordType::CommandRejection)
            .collect()
    }

    /// The created incidents with their keys.
    pub fn incidents(&self) -> Vec<(Key, values::Incident)> {
        let raised = self
            .events(skep_protocol::IncidentIntent::Created)
            .into_iter();
        let incidents = raised.map(|record| match &record.value {
            RecordValue::Incident(incident) => (record.key, incident.clone()),
            other => panic!("unexpected value {other:?}"),
        });
        incidents.collect()
    }

    pub fn resolve(&mut self, incident: Key) -> ResponseResult {
        let value = values::Incident::default();
        self.ask(Command::new(
            incident,
            skep_protocol::IncidentIntent::Resolve,
            value,
        ))
    }

    pub fn set_variables(&mut self, scope: Key, variables: &str, local: bool) -> ResponseResult {
        let value = values::VariableDocument {
            scope_key: scope.0,
            local,
            variables: variables.to_owned(),
        };
        self.ask(Command::new(
            Key::NONE,
            skep_protocol::VariableDocumentIntent::Update,
            value,
        ))
    }

    /// The variables of exactly this scope: `name=value`.
    pub fn variables(&self, scope: Key) -> Vec<String> {
        let found = variables::of_scope(&self.overlay, scope).unwrap();
        found
            .into_iter()
            .map(|(name, variable)| format!("{name}={}", variable.value))
            .collect()
    }

    /// Key of the last activated instance of an element.
    pub fn key_of(&self, element: &str) -> Key {
        let activating = self
            .events(ProcessInstanceIntent::ElementActivating)
            .into_iter()
            .rev();
        let mut found = activating.filter(|record| match &record.value {
            RecordValue::ProcessInstance(value) => value.element_id == element,
            _ => false,
        });
        found
            .next()
            .unwrap_or_else(|| panic!("'{element}' was not activated"))
            .key
    }

    /// Key of the first multi-instance body of an element.
    pub fn key_of_body(&self, element: &str) -> Key {
        let activating = self.events(ProcessInstanceIntent::ElementActivating);
        let mut found = activating.into_iter().filter(|record| {
            matches!(&record.value, RecordValue::ProcessInstance(value) if value.element_id == element)
        });
        found.next().expect("it was activated").key
    }

    pub fn job_state(&self, job: Key) -> Option<jobs::JobState> {
        jobs::get(&self.overlay, job)
            .unwrap()
            .map(|stored| stored.state())
    }

    /// The state.
    pub const fn state(&self) -> &Overlay {
        &self.overlay
    }

    /// Checks that only data remains that outlives process instances.
    pub fn assert_clean(&self) {
        crate::hierarchy::check(&self.records);
        let lasting = [
            prefix::KEYS,
            prefix::SETTINGS,
            prefix::PROCESSES,
            prefix::LATEST_PROCESSES,
            prefix::PROCESS_VERSIONS,
            prefix::RESOURCES,
            prefix::FORMS,
            prefix::LATEST_FORMS,
            prefix::FORM_VERSIONS,
            prefix::PROCESSES_BY_DEPLOYMENT,
            prefix::PROCESSES_BY_TAG,
            prefix::DECISIONS_BY_DEPLOYMENT,
            prefix::DECISIONS_BY_TAG,
            prefix::FORMS_BY_DEPLOYMENT,
            prefix::FORMS_BY_TAG,
            prefix::MESSAGE_START_EVENTS,
            prefix::MESSAGE_START_EVENTS_BY_PROCESS,
            prefix::SIGNAL_SUBSCRIPTIONS,
            prefix::SIGNAL_SUBSCRIPTIONS_BY_OWNER,
            prefix::CONDITIONAL_START_EVENTS,
            prefix::RETURNED_INSTANCES,
            prefix::ERASURES,
            prefix::ERASED_INSTANCES,
        ];
        let ranges = [
            prefix::DECISIONS..=prefix::DECISION_REQUIREMENTS_VERSIONS,
            prefix::PLAIN_RESOURCES..=prefix::PLAIN_RESOURCES_BY_TAG,
        ];
        let mut left = Vec::new();
        self.overlay
            .scan(KeyRange::ALL, &mut |key, _| {
                if !lasting.contains(&key[0]) && !ranges.iter().any(|of| of.contains(&key[0])) {
                    left.push(key.to_vec());
                }
                Visit::Next
            })
            .unwrap();
        assert!(left.is_empty(), "left in the state: {left:?}");
    }

    /// All entries of the tables with these numbers.
    pub fn content(&self, tables: std::ops::RangeInclusive<u8>) -> Vec<(Vec<u8>, Vec<u8>)> {
        let mut found = Vec::new();
        self.overlay
            .scan(KeyRange::ALL, &mut |key, value| {
                if tables.contains(&key[0]) {
                    found.push((key.to_vec(), value.to_vec()));
                }
                Visit::Next
            })
            .unwrap();
        found
    }

    /// The existing element instances, by key.
    pub fn element_instances(&self) -> BTreeMap<i64, StoredElementInstance> {
        let mut found = BTreeMap::new();
        let (from, to) = ([prefix::ELEMENT_INSTANCES], [prefix::ELEMENT_INSTANCES + 1]);
        self.overlay
            .scan(
                KeyRange {
                    from: &from,
                    to: Some(&to),
                },
                &mut |key, value| {
                    let instance =
                        <StoredElementInstance as prost::Message>::decode(value).unwrap();
                    found.insert(KeyReader::new(key).i64(), instance);
                    Visit::Next
                },
            )
            .unwrap();
        found
    }

    /// Ids of the existing element instances.
    pub fn active(&self) -> Vec<String> {
        self.element_instances()
            .into_values()
            .map(|instance| instance.element_id.to_string())
            .collect()
    }
}

fn config(time_zone: TimeZone) -> EngineConfig {
    EngineConfig {
        partition: PartitionId(1),
        partition_count: 1,
        message_partitions: 1,
        time_zone,
        controls_clock: false,
        rules: Rules::default(),
        has_unique_business_ids: false,
    }
}
