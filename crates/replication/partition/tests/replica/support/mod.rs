//! A single replica: consensus commits what the test lets it commit, and effects are recorded.

#![allow(dead_code, reason = "each test binary uses a part of it")]

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::{Rules, TimeZone};
use skep_partition::{
    Consensus, ConsensusEvent, Effects, Event, FrozenBackup, Reading, Refusal, Replica,
    ReplicaConfig, Role,
};
use skep_protocol::{
    CheckpointId, Command, DeploymentIntent, Envelope, Epoch, FeatureLevel, Index, JobIntent, Key,
    NodeId, PartitionId, ProcessInstanceCreationIntent, RecordValue, RequestId, Response,
    ResponseResult, values,
};
use skep_state::{FlushTicket, MemoryStore};

pub type Solo = Replica<Commits, Kept>;

/// Collects proposals, which the test commits.
#[derive(Default)]
pub struct Commits {
    pub proposed: Vec<Bytes>,
    /// Bytes that the replica has reported as taken in.
    pub taken: usize,
}

impl Consensus for Commits {
    fn propose(&mut self, entry: Bytes) {
        self.proposed.push(entry);
    }

    fn state_durable(&mut self, _: Index) {}

    fn taken(&mut self, bytes: usize) {
        self.taken += bytes;
    }
}

/// Records the replica's effects.
#[derive(Default, Clone)]
pub struct Kept {
    pub responses: Arc<Mutex<Vec<Response>>>,
    pub refusals: Arc<Mutex<Vec<(RequestId, Refusal)>>>,
    /// Layers that wait to be written to the store.
    pub flushes: Arc<Mutex<Vec<FlushTicket>>>,
    /// Uploads that have started.
    pub uploads: Arc<Mutex<Vec<CheckpointId>>>,
    /// What was sent to other partitions.
    pub sent: Arc<Mutex<Vec<(PartitionId, Envelope)>>>,
    /// The feature level that the node allows.
    pub target_level: Option<FeatureLevel>,
    /// The last reported feature level and role.
    pub level: Option<FeatureLevel>,
    pub role: Option<Role>,
    /// Number of announcements of jobs.
    pub announced: usize,
    pub undelivered: usize,
    pub refuses_waiters: bool,
}

impl Effects for Kept {
    fn respond(&mut self, response: Response) {
        self.responses.lock().unwrap().push(response);
    }

    fn refuse(&mut self, request: RequestId, refusal: Refusal) {
        self.refusals.lock().unwrap().push((request, refusal));
    }

    fn send(&mut self, target: PartitionId, envelope: Envelope) {
        self.sent.lock().unwrap().push((target, envelope));
    }

    fn jobs_available(&mut self, _: &str, _: &skep_protocol::Tenant) {
        self.announced += 1;
    }
    fn jobs_undelivered(
        &mut self,
        activated: skep_protocol::values::JobBatch,
        _: std::time::Instant,
    ) {
        self.undelivered += activated.jobs.len();
    }
    fn admits_waiters(&self) -> bool {
        !self.refuses_waiters
    }
    fn flush(&mut self, ticket: FlushTicket) {
        self.flushes.lock().unwrap().push(ticket);
    }
    fn back_up(&mut self, backup: FrozenBackup) {
        self.uploads.lock().unwrap().push(backup.checkpoint_id);
    }
    fn give_up_backup(&mut self, _: CheckpointId) {}
    fn role_changed(&mut self, role: Role, _: Epoch) {
        self.role = Some(role);
    }
    fn target_feature_level(&self) -> FeatureLevel {
        self.target_level.unwrap_or(FeatureLevel::UNRECORDED)
    }
    fn feature_level_applied(&mut self, level: FeatureLevel) {
        self.level = Some(level);
    }
}

/// A replica with its log.
pub struct Place {
    pub replica: Solo,
    pub store: Arc<MemoryStore>,
    pub log: Vec<Bytes>,
    pub now: i64,
    /// How far the wall clock was set ahead.
    pub set_by: i64,
    kept: Kept,
    requests: u64,
}

impl Place {
    /// Creates a follower that has applied these entries.
    pub fn new(log: &[Bytes]) -> Place {
        Place::among(1, log)
    }

    /// Creates the same for partition 1 of several.
    pub fn among(partition_count: u32, log: &[Bytes]) -> Place {
        Place::open(1, partition_count, false, None, (0, 0), log)
    }

    /// Creates the same with a clock that clients may set.
    pub fn with_clock(log: &[Bytes]) -> Place {
        Place::open(1, 1, true, None, (0, 0), log)
    }

    /// Creates the same for partition 1 of three, with a cut each second.
    pub fn with_cuts(controls_clock: bool, log: &[Bytes]) -> Place {
        Place::open(
            1,
            3,
            controls_clock,
            Some(Duration::from_secs(1)),
            (0, 0),
            log,
        )
    }

    /// Creates the same with a key floor.
    pub fn with_key_floor(key_floor: u64, log: &[Bytes]) -> Place {
        Place::open(1, 1, false, None, (key_floor, 0), log)
    }

    /// Creates the same with the key counter of a former cluster.
    pub fn with_keys_above(counter: u64, log: &[Bytes]) -> Place {
        Place::open(1, 1, false, None, (0, counter), log)
    }

    /// Creates the same for one of two partitions.
    pub fn of_pair(partition: u32, log: &[Bytes]) -> Place {
        Place::open(partition, 2, false, None, (0, 0), log)
    }

    /// Creates the same, with cuts, for a cluster in which only partition 1 is active.
    pub fn growing(partition: u32, log: &[Bytes]) -> Place {
        Place::open(
            partition,
            1,
            false,
            Some(Duration::from_secs(1)),
            (0, 0),
            log,
        )
    }

    fn open(
        partition: u32,
        partition_count: u32,
        controls_clock: bool,
        cuts: Option<Duration>,
        (key_floor, keys_above): (u64, u64),
        log: &[Bytes],
    ) -> Place {
        let config = ReplicaConfig {
            limits: skep_partition::limits::ReplicaLimits::NONE,
            partition: PartitionId(partition),
            partition_count,
            message_partitions: partition_count,
            node: NodeId(0),
            seed: 1,
            time_zone: TimeZone::UTC,
            controls_clock,
            rules: Rules {
                keys_above,
                ..Rules::default()
            },
            has_unique_business_ids: false,
            cuts,
            key_floor,
        };
        let kept = Kept::default();
        let store = Arc::new(MemoryStore::default());
        let below: Arc<MemoryStore> = Arc::clone(&store);
        let replica = Replica::open(config, below, Commits::default(), kept.clone()).unwrap();
        let mut place = Place {
            replica,
            store,
            log: Vec::new(),
            now: 1_700_000_000_000,
            set_by: 0,
            kept,
            requests: 0,
        };
        log.iter().for_each(|entry| place.commit(entry.clone()));
        place
    }

    fn commit(&mut self, entry: Bytes) {
        self.log.push(entry.clone());
        let committed = ConsensusEvent::Committed {
            index: Index(self.log.len() as u64),
            term: 1,
            entry,
        };
        self.handle(Event::Consensus(committed));
    }

    pub fn handle(&mut self, event: Event) {
        self.replica.handle(event, self.clocks()).unwrap();
    }

    pub fn clocks(&self) -> Reading {
        Reading {
            wall: self.now + self.set_by,
            monotonic: self.now,
        }
    }

    pub fn lead(&mut self) {
        let term = 1;
        self.handle(Event::Consensus(ConsensusEvent::BecameLeader { term }));
        self.settle();
        assert!(self.replica.is_leading());
    }

    /// Runs and commits until nothing more is proposed.
    pub fn settle(&mut self) {
        loop {
            self.replica.run(self.clocks()).unwrap();
            let proposed = std::mem::take(&mut self.replica.consensus().proposed);
            if proposed.is_empty() {
                return;
            }
            proposed.into_iter().for_each(|entry| self.commit(entry));
        }
    }

    /// Runs once without committing; returns the proposals.
    pub fn run(&mut self) -> Vec<Bytes> {
        self.replica.run(self.clocks()).unwrap();
        std::mem::take(&mut self.replica.consensus().proposed)
    }

    /// Appends proposed entries to the log and commits them.
    pub fn commit_all(&mut self, proposed: Vec<Bytes>) {
        proposed.into_iter().for_each(|entry| self.commit(entry));
    }

    /// Submits a command without running the replica.
    pub fn submit(&mut self, command: Command) -> RequestId {
        self.requests += 1;
        let request = RequestId {
            gateway: 1,
            request: self.requests,
        };
        self.handle(Event::Command {
            command,
            request: Some(request),
            submitted: std::time::Instant::now(),
        });
        request
    }

    /// The answer to a request, once its batch is applied.
    pub fn answer(&self, request: RequestId) -> Option<ResponseResult> {
        let responses = self.kept.responses.lock().unwrap();
        let mut answers = responses.iter().filter(|answer| answer.request == request);
        answers.next().map(|answer| answer.result.clone())
    }

    /// The reason why a request was refused, if it was.
    pub fn refusal(&self, request: RequestId) -> Option<Refusal> {
        let refusals = self.kept.refusals.lock().unwrap();
        let mut found = refusals.iter().filter(|(refused, _)| *refused == request);
        found.next().map(|(_, refusal)| refusal.clone())
    }

    /// What was sent to other partitions since the last call.
    pub fn take_sent(&mut self) -> Vec<(PartitionId, Envelope)> {
        std::mem::take(&mut *self.kept.sent.lock().unwrap())
    }

    /// Number of layers that wait to be written to the store.
    pub fn flushes(&self) -> usize {
        self.kept.flushes.lock().unwrap().len()
    }

    /// Writes all waiting layers.
    pub fn flush_all(&mut self) {
        let tickets = std::mem::take(&mut *self.kept.flushes.lock().unwrap());
        for ticket in tickets {
            ticket.write_to(&*self.store).unwrap();
            self.handle(Event::Flushed(ticket));
        }
    }

    /// The uploads started so far.
    pub fn uploads(&self) -> Vec<CheckpointId> {
        self.kept.uploads.lock().unwrap().clone()
    }

    pub fn ask(&mut self, command: Command) -> ResponseResult {
        self.try_ask(command).expect("an answer")
    }

    /// As [`Place::ask`], for a command whose answer may wait for listeners.
    pub fn try_ask(&mut self, command: Command) -> Option<ResponseResult> {
        let request = self.submit(command);
        self.settle();
        self.answer(request)
    }

    /// Deploys process `p` with one task, of job type `work`.
    pub fn deploy_task(&mut self) {
        let builder = ProcessBuilder::new("p").start();
        self.deploy(&builder.service_task("task", "work").end().xml());
    }

    pub fn deploy(&mut self, xml: &str) {
        let resource = values::DeploymentResource {
            resource_name: "p.bpmn".to_owned(),
            resource: xml.as_bytes().to_vec(),
        };
        let deployment = values::Deployment {
            resources: vec![resource],
            is_readable: true,
            ..Default::default()
        };
        let create = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
        self.ask(create).unwrap();
    }

    /// Creates an instance of process `p`.
    pub fn try_create(&mut self, variables: &str) -> ResponseResult {
        self.ask(Place::creation(variables))
    }

    /// The command that creates an instance of process `p`.
    pub fn creation(variables: &str) -> Command {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: "p".to_owned(),
            version: -1,
            variables: variables.to_owned(),
            ..Default::default()
        };
        let intent = ProcessInstanceCreationIntent::Create;
        Command::new(Key::NONE, intent, creation)
    }

    /// Like [`Place::try_create`], but returns the key of the instance.
    pub fn create(&mut self) -> Key {
        match self.try_create("").unwrap().value {
            RecordValue::ProcessInstanceCreation(created) => Key(created.process_instance_key),
            other => panic!("unexpected answer {other:?}"),
        }
    }

    /// Activates all available jobs.
    pub fn activate(&mut self) -> Vec<Key> {
        let jobs = self.activate_jobs().into_iter();
        jobs.map(|job| Key(job.key)).collect()
    }

    /// The command that activates the jobs for a minute.
    pub fn activation() -> Command {
        let batch = values::JobBatch {
            job_type: "work".to_owned(),
            worker: "worker".to_owned(),
            timeout: 60_000,
            max_jobs_to_activate: 10,
            ..Default::default()
        };
        Command::new(Key::NONE, skep_protocol::JobBatchIntent::Activate, batch)
    }

    /// Activates the jobs for a minute.
    pub fn activate_jobs(&mut self) -> Vec<values::ActivatedJob> {
        match self.ask(Place::activation()).unwrap().value {
            RecordValue::JobBatch(batch) => batch.jobs,
            other => panic!("unexpected answer {other:?}"),
        }
    }

    pub fn complete(&mut self, job: Key, variables: &str) -> ResponseResult {
        let value = values::Job {
            variables: variables.to_owned(),
            ..Default::default()
        };
        self.ask(Command::new(job, JobIntent::Complete, value))
    }
}
