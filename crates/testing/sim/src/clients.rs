//! The clients: they deploy, create instances, publish messages, complete jobs, resolve incidents
//! and cancel. They read the state to find out what is left to do.
//!
//! They need no answers to continue: a lost job is activated again after its timeout, and a message
//! is published again while an instance waits for it.

mod newer;
mod tenants;
mod waiters;

use std::collections::BTreeMap;

use skep_engine::tables::{incidents, jobs, prefix};
use skep_partition::Event;
use skep_protocol::routing::message_partition;
use skep_protocol::values::{BatchOperationType, JobKind};
use skep_protocol::{
    Command, DeploymentIntent, IncidentIntent, JobIntent, Key, MessageCorrelationIntent,
    MessageIntent, ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue, RequestId,
    Response, Tenant, VariableDocumentIntent, values,
};
use skep_state::{KeyReader, Read, TableKey, Visit};

use crate::processes::{self, CAUGHT_ERROR, CREATED, JOB_TYPES, START_MESSAGE, resources};
use crate::violation::{Check, Violation};
use crate::world::{Place, Step, World};

/// Milliseconds between two rounds of looking for work.
const ROUND_MS: i64 = 2_000;

/// Maximum number of entries to read from a table at once.
const FOUND_MAX: usize = 40;

/// Maximum number of commands that may wait at a replica, as its inbox would enforce.
const WAITING_MAX: usize = 1_024;

/// A client that would cancel an instance creates a batch operation instead, if this many instances
/// or one more were created since the last time.
const BATCH_EVERY: u64 = 8;

/// Of how many messages one is to be correlated at once, with an answer.
const CORRELATED_EVERY: u64 = 4;

/// Of how many instances one has tags.
const TAGGED_EVERY: u64 = 4;

/// An action of a client.
#[derive(Debug)]
pub enum Action {
    /// Create an instance or publish a message.
    Arrive,
    /// Activate jobs of a type on a partition.
    Poll(usize, String),
    /// Complete or fail a job that has this many retries, and perhaps a lease.
    Report(Key, i32, String, JobKind),
    /// Look for work.
    Round,
}

/// The kind of a waiting request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Asked {
    Deployment,
    Jobs,
    Other,
}

/// All clients.
#[derive(Debug)]
pub struct Clients {
    gateway: u64,
    requests: u64,
    waiting: BTreeMap<RequestId, Asked>,
    deployed: bool,
    version: u64,
    created: u64,
    recent: Vec<Key>,
    /// Whether new instances are created, and some actions fail on purpose.
    pub arriving: bool,
    /// Number of successful answers.
    pub successes: u64,
    /// Number of rejections.
    pub rejections: u64,
    /// Number of refused requests.
    pub refusals: u64,
}

impl Clients {
    /// Creates clients that have deployed nothing yet. After a restore, clients use another gateway
    /// id.
    pub const fn new(gateway: u64) -> Clients {
        Clients {
            gateway,
            requests: 0,
            waiting: BTreeMap::new(),
            deployed: false,
            version: 0,
            created: 0,
            recent: Vec::new(),
            arriving: true,
            successes: 0,
            rejections: 0,
            refusals: 0,
        }
    }

    /// Continues after a restore with what the former clients did.
    pub const fn go_on_after(&mut self, former: &Clients) {
        self.deployed = true;
        self.version = former.version;
        self.created = former.created;
    }

    /// Notes that a request was refused.
    pub fn refused(&mut self, request: RequestId) {
        self.refusals += 1;
        self.waiting.remove(&request);
    }
}

impl World {
    /// Schedules the first actions of all clients.
    pub fn begin_clients(&mut self) {
        self.schedule(500, Step::Client(Action::Round));
        self.schedule(3_000, Step::Client(Action::Arrive));
        self.schedule(self.settings.backup_ms, Step::AskForBackup);
    }

    /// From now on creates no new instances, and completes all work successfully.
    pub fn calm_clients(&mut self) {
        self.clients.arriving = false;
    }

    /// Executes an action.
    pub fn client(&mut self, action: Action) -> Check {
        match action {
            Action::Arrive => self.arrive(),
            Action::Poll(partition, job_type) => {
                self.activate(partition, job_type);
                Ok(())
            }
            Action::Report(job, retries, lease_token, kind) => {
                self.report(job, retries, lease_token, kind);
                Ok(())
            }
            Action::Round => self.round(),
        }
    }

    fn ask(&mut self, partition: usize, command: Command, asked: Asked) {
        let lag = self.random.between(0, 3);
        self.ask_after(lag, partition, command, asked);
    }

    fn ask_after(&mut self, lag: i64, partition: usize, command: Command, asked: Asked) {
        let request = self.begin_request(asked);
        self.schedule(lag, Step::Command(partition, command, request));
    }

    fn begin_request(&mut self, asked: Asked) -> RequestId {
        self.clients.requests += 1;
        let request = RequestId {
            gateway: self.clients.gateway,
            request: self.clients.requests,
        };
        self.clients.waiting.insert(request, asked);
        request
    }

    /// Sends a client's command.
    pub fn submit(&mut self, partition: usize, command: Command) {
        self.ask(partition, command, Asked::Other);
    }

    /// Sends a client's command, which arrives after a delay.
    pub fn submit_after(&mut self, lag: i64, partition: usize, command: Command) {
        self.ask_after(lag, partition, command, Asked::Other);
    }

    /// Delivers a command to the presumed leader of its partition.
    pub fn command(&mut self, partition: usize, command: Command, request: RequestId) -> Check {
        let node = self.addressee(partition);
        let place = Place { partition, node };
        let Some(replica) = &self.host(place).replica else {
            return Ok(());
        };
        if replica.inspect().waiting >= WAITING_MAX {
            self.clients.refused(request);
            return Ok(());
        }
        let request = Some(request);
        let command = Event::Command {
            command,
            request,
            submitted: std::time::Instant::now(),
        };
        self.handle(place, command)
    }

    /// Handles a replica's answer.
    pub fn responded(&mut self, place: Place, response: Response) -> Check {
        let now = self.now;
        let partition = &mut self.partitions[place.partition];
        let expected = partition.reference.answers.remove(&response.request);
        partition
            .history
            .answer(partition.id, &response, expected, now)?;
        let asked = self.clients.waiting.remove(&response.request);
        let event = match response.result {
            Ok(event) => event,
            Err(rejection) => {
                self.clients.rejections += 1;
                if asked == Some(Asked::Deployment) {
                    return Err(Violation::new(
                        "clients",
                        format!("the deployment is rejected: {rejection}"),
                    ));
                }
                return Ok(());
            }
        };
        self.clients.successes += 1;
        match event.value {
            RecordValue::Deployment(_) => self.clients.deployed = true,
            RecordValue::JobBatch(batch) if asked == Some(Asked::Jobs) => {
                return self.take_jobs(&batch);
            }
            RecordValue::ProcessInstanceCreation(created) => {
                let key = Key(created.process_instance_key);
                self.clients.recent.push(key);
            }
            _ => {}
        }
        Ok(())
    }

    fn take_jobs(&mut self, batch: &values::JobBatch) -> Check {
        for activated in &batch.jobs {
            let think = self.random.wait(300);
            let Some(job) = &activated.job else {
                continue;
            };
            let (key, lease_token) = (Key(activated.key), job.lease_token.clone());
            tenants::check(key, job)?;
            if !self.finds_secrets(key, job)? {
                continue;
            }
            let report = Action::Report(key, job.retries, lease_token, job.kind());
            self.schedule(think, Step::Client(report));
        }
        Ok(())
    }

    /// Schedules the activation of jobs after a notification.
    pub fn jobs_available(&mut self, partition: usize, job_type: &str) {
        let soon = self.random.between(1, 60);
        let action = Action::Poll(partition, job_type.to_owned());
        self.schedule(soon, Step::Client(action));
    }

    fn activate(&mut self, partition: usize, job_type: String) {
        let mut batch = values::JobBatch {
            job_type,
            worker: "worker".to_owned(),
            timeout: self.random.between(2_000, 60_000),
            max_jobs_to_activate: self.random.between(1, 30) as i32,
            with_lease: self.wants_lease(partition),
            fills_secrets: self.settings.has_newer,
            ..values::JobBatch::default()
        };
        let command = self.some_worker(&mut batch).activate(batch);
        self.ask(partition, command, Asked::Jobs);
    }

    fn report(&mut self, key: Key, retries: i32, lease_token: String, kind: JobKind) {
        let Some(partition) = self.partition_of(key) else {
            return;
        };
        let mut job = values::Job {
            deadline: -1,
            recurring_time: -1,
            lease_token,
            ..values::Job::default()
        };
        let is_faulty = self.random.chance(self.rates.job_faults);
        let intent = if is_faulty { self.random.below(6) } else { 6 };
        let intent = match intent {
            0 => return,
            1 | 2 => {
                job.retries = retries - 1;
                job.error_message = "failed".to_owned();
                job.retry_back_off = if self.random.chance(500) { 1_500 } else { 0 };
                JobIntent::Fail
            }
            3 => {
                job.error_code = CAUGHT_ERROR.to_owned();
                JobIntent::ThrowError
            }
            4 => {
                job.error_code = "UNKNOWN".to_owned();
                JobIntent::ThrowError
            }
            number => {
                job.variables = format!("{{\"result\":{number}}}");
                self.decide(kind, &mut job);
                if number == 5 {
                    let again = Command::new(key, JobIntent::Complete, job.clone());
                    self.submit(partition, again);
                }
                JobIntent::Complete
            }
        };
        self.submit(partition, Command::new(key, intent, job));
    }

    fn partition_of(&self, key: Key) -> Option<usize> {
        let partition = usize::try_from(key.partition() - 1).ok()?;
        (partition < self.partitions.len()).then_some(partition)
    }

    fn arrive(&mut self) -> Check {
        if !self.clients.arriving {
            return Ok(());
        }
        let next = self.random.wait(self.settings.arrival_ms);
        self.schedule(next, Step::Client(Action::Arrive));
        let tenant = self.some_tenant();
        match self.random.below(20) {
            0 => self.publish(tenant, START_MESSAGE, "", 3_000),
            1 => {
                let customer = format!("customer-{}", self.random.below(3));
                self.publish(tenant, START_MESSAGE, &customer, 20_000);
            }
            2 => {
                let nobody = format!("nobody-{}", self.random.below(50));
                self.publish(tenant, "paid", &nobody, 5_000);
            }
            3 => self.cancel(),
            4 => self.set_variables(tenant),
            5 if self.settings.has_newer => self.suspend(),
            6 if self.settings.has_newer => self.change_cluster_variable(),
            _ => self.create(tenant),
        }
        Ok(())
    }

    fn create(&mut self, tenant: Tenant) {
        self.clients.created += 1;
        let number = self.clients.created;
        let mut variables = vec![format!("\"wait\":\"PT{}S\"", self.random.wait(20))];
        // A missing variable causes an incident.
        if !self.random.chance(50) {
            variables.push(format!("\"key\":\"k-{number}\""));
        }
        if !self.random.chance(100) {
            variables.push(format!("\"go\":{}", self.random.below(4)));
        }
        if self.settings.padding > 0 {
            let letter = char::from(b'a' + self.random.below(26) as u8);
            let padding: String = std::iter::repeat_n(letter, self.settings.padding).collect();
            variables.push(format!("\"padding\":\"{padding}\""));
        }
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: self.wanted_process().to_owned(),
            version: -1,
            process_definition_key: -1,
            process_instance_key: -1,
            variables: format!("{{{}}}", variables.join(",")),
            tags: match number % TAGGED_EVERY {
                0 => vec!["tagged".to_owned()],
                _ => Vec::new(),
            },
            ..values::ProcessInstanceCreation::default()
        };
        let intent = match self.random.below(8) {
            0 => ProcessInstanceCreationIntent::CreateWithAwaitingResult,
            _ => ProcessInstanceCreationIntent::Create,
        };
        let partition = self.random.below(self.partitions.len() as u64) as usize;
        self.submit_in(tenant, partition, Command::new(Key::NONE, intent, creation));
    }

    fn wanted_process(&mut self) -> &'static str {
        let wanted: &[&'static str] = match self.settings.has_newer && self.random.chance(600) {
            true => &processes::newer::CREATED,
            false => &CREATED,
        };
        let chosen: &&'static str = self.random.pick(wanted);
        chosen
    }

    fn publish(&mut self, tenant: Tenant, name: &str, correlation_key: &str, ttl_mean_ms: i64) {
        let target = message_partition(correlation_key, self.partitions.len() as u32);
        let target = target.0 as usize - 1;
        if self.clients.requests.is_multiple_of(CORRELATED_EVERY) {
            let message = values::MessageCorrelation {
                name: name.to_owned(),
                correlation_key: correlation_key.to_owned(),
                ..values::MessageCorrelation::default()
            };
            let intent = MessageCorrelationIntent::Correlate;
            return self.submit_in(tenant, target, Command::new(Key::NONE, intent, message));
        }
        let message_id = match self.random.below(4) {
            0 => format!("id-{}", self.random.below(20)),
            _ => String::new(),
        };
        let message = values::Message {
            trace_parent: None,
            name: name.to_owned(),
            correlation_key: correlation_key.to_owned(),
            message_id,
            time_to_live: if self.random.chance(200) {
                0
            } else {
                self.random.wait(ttl_mean_ms)
            },
            deadline: -1,
            variables: "{\"from\":\"message\"}".to_owned(),
            business_id: String::new(),
            is_queued: false,
            is_consumed: false,
        };
        let command = Command::new(Key::NONE, MessageIntent::Publish, message);
        self.submit_in(tenant, target, command);
    }

    fn recent(&mut self) -> Option<(usize, Key)> {
        let recent = &mut self.clients.recent;
        let surplus = recent.len().saturating_sub(30);
        recent.drain(..surplus);
        if recent.is_empty() {
            return None;
        }
        let key = *self.random.pick(recent);
        Some((self.partition_of(key)?, key))
    }

    fn cancel(&mut self) {
        let Some((partition, key)) = self.recent() else {
            return;
        };
        let kind = match self.clients.created % BATCH_EVERY {
            0 => Some(BatchOperationType::CancelProcessInstance),
            1 => Some(BatchOperationType::ResolveIncident),
            _ => None,
        };
        if let Some(kind) = kind {
            return self.create_batch_operation(partition, kind);
        }
        self.submit_about(partition, key, ProcessInstanceIntent::Cancel);
    }

    /// Sends a command about a process instance.
    fn submit_about(&mut self, partition: usize, key: Key, intent: ProcessInstanceIntent) {
        let instance = values::ProcessInstance {
            process_instance_key: key.0,
            flow_scope_key: -1,
            parent_process_instance_key: -1,
            parent_element_instance_key: -1,
            ..values::ProcessInstance::default()
        };
        self.submit(partition, Command::new(key, intent, instance));
    }

    fn set_variables(&mut self, tenant: Tenant) {
        if let Some((partition, key)) = self.recent() {
            let set = self.random.below(4);
            // The instance may belong to another tenant.
            self.submit_in(tenant, partition, update(key, format!("{{\"go\":{set}}}")));
        }
    }

    fn set(&mut self, partition: usize, scope: Key, variables: String) {
        self.submit(partition, update(scope, variables));
    }

    fn round(&mut self) -> Check {
        self.schedule(ROUND_MS, Step::Client(Action::Round));
        self.park_waiters();
        let redeploys = self.clients.arriving && self.random.chance(3);
        if !self.clients.deployed && self.clients.arriving || redeploys {
            self.deploy();
        }
        for partition in 0..self.partitions.len() {
            let agent = self.settings.has_newer.then_some(processes::newer::AGENT);
            let state = self.partitions[partition].reference.state();
            let waiting = jobs::activatable_types(state, FOUND_MAX)
                .map_err(|error| Violation::new("state", error.to_string()))?;
            for job_type in JOB_TYPES.into_iter().chain(agent) {
                if waiting.iter().any(|(waiting, _)| waiting == job_type) {
                    skep_protocol::marks::hit_if("only-prioritised-jobs", || {
                        let plain = TableKey::new(prefix::ACTIVATABLE_JOBS).text(job_type);
                        self.found(partition, &plain, 1)
                            .is_ok_and(|jobs| jobs.is_empty())
                    });
                    self.activate(partition, job_type.to_owned());
                }
            }
            let mut recent = self.clients.recent.clone();
            recent.retain(|key| self.partition_of(*key) == Some(partition));
            let is_calm = !self.clients.arriving;
            self.attend_to_batch_operations(partition, recent, is_calm)?;
            self.mend(partition)?;
            self.publish_awaited(partition)?;
            if self.settings.has_newer {
                self.attend_to_newer(partition)?;
            }
        }
        Ok(())
    }

    fn deploy(&mut self) {
        self.clients.version += 1;
        let resources = resources(self.clients.version, self.settings.has_newer)
            .into_iter()
            .map(|(resource_name, xml)| values::DeploymentResource {
                resource_name,
                resource: xml.into_bytes(),
            });
        let deployment = values::Deployment {
            resources: resources.collect(),
            is_readable: true,
            ..Default::default()
        };
        let command = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
        for tenant in self.tenants() {
            self.ask(0, command.clone().in_tenant(tenant), Asked::Deployment);
        }
    }

    /// Keys of a table in the reference's state, up to a limit.
    pub fn found(&self, partition: usize, table: &TableKey, limit: usize) -> Check<Vec<Vec<u8>>> {
        let mut found = Vec::new();
        let end = table.end();
        let range = skep_state::KeyRange {
            from: table.as_bytes(),
            to: Some(&end),
        };
        let state = self.partitions[partition].reference.state();
        state
            .scan(range, &mut |key, _| {
                found.push(key.to_vec());
                if found.len() < limit {
                    Visit::Next
                } else {
                    Visit::Stop
                }
            })
            .map_err(|error| Violation::new("state", error.to_string()))?;
        Ok(found)
    }

    /// Whether a client does this piece of work in this round.
    fn does(&mut self) -> bool {
        !self.clients.arriving || self.random.chance(300)
    }

    /// Resolves incidents, after setting the missing variables.
    fn mend(&mut self, partition: usize) -> Check {
        let table = TableKey::new(prefix::INCIDENTS);
        for found in self.found(partition, &table, FOUND_MAX)? {
            let key = Key(KeyReader::new(&found).i64());
            let state = self.partitions[partition].reference.state();
            let incident = incidents::get(state, key)
                .map_err(|error| Violation::new("state", error.to_string()))?;
            let Some(incident) = incident.filter(|_| self.does()) else {
                continue;
            };
            if incident.job_key > 0 {
                let job = values::Job {
                    retries: 2,
                    deadline: -1,
                    recurring_time: -1,
                    ..values::Job::default()
                };
                let update = Command::new(Key(incident.job_key), JobIntent::UpdateRetries, job);
                self.submit(partition, update);
            }
            let missing = format!(
                "{{\"go\":3,\"key\":\"mended-{0}\",\"inner_key\":\"mended-{0}\"}}",
                key.counter()
            );
            self.set(partition, Key(incident.element_instance_key), missing);
            let value = values::Incident {
                job_key: -1,
                ..values::Incident::default()
            };
            self.submit(partition, Command::new(key, IncidentIntent::Resolve, value));
        }
        Ok(())
    }

    /// Publishes the messages that instances wait for.
    fn publish_awaited(&mut self, partition: usize) -> Check {
        let table = TableKey::new(prefix::WAITING_MESSAGE_SUBSCRIPTIONS);
        for found in self.found(partition, &table, FOUND_MAX)? {
            let has_tenant = found[1] == u8::MAX;
            let mut reader = KeyReader::new(&found[usize::from(has_tenant)..]);
            let tenant = match has_tenant {
                true => Tenant::from_stored(&reader.text()),
                false => Tenant::default(),
            };
            let (name, correlation_key) = (reader.text(), reader.text());
            if self.does() {
                self.publish(tenant, &name, &correlation_key, 4_000);
            }
        }
        Ok(())
    }
}

fn update(scope: Key, variables: String) -> Command {
    let document = values::VariableDocument {
        scope_key: scope.0,
        local: false,
        variables,
    };
    Command::new(scope, VariableDocumentIntent::Update, document)
}
