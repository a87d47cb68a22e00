//! Instances of `examples/order.bpmn`: created one after the other or under load, and later found
//! by their jobs. Leaders may fail meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{
    ActivateJobsRequest, ActivatedJob, CompleteJobRequest, CreateProcessInstanceRequest,
};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::{Place, TIMEOUT, repository};

/// Timeout of activated jobs.
const JOB_TIMEOUT: Duration = Duration::from_secs(30);
const JOBS_PER_CALL: usize = 500;
const COMPLETED_AT_ONCE: usize = 32;
/// Interval between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// Pause before a failed call is repeated.
const PAUSE: Duration = Duration::from_millis(20);

/// Created instances.
#[derive(Debug, Default)]
pub struct Created {
    /// The instances whose creation was acknowledged.
    pub keys: Vec<i64>,
    /// Creation requests without a response; they may have been executed.
    pub doubtful: usize,
}

impl Created {
    pub fn and(mut self, others: Created) -> Created {
        self.keys.extend(others.keys);
        self.doubtful += others.doubtful;
        self
    }

    /// The maximum number of instances.
    pub fn at_most(&self) -> usize {
        self.keys.len() + self.doubtful
    }
}

/// Deploys the order process.
#[track_caller]
pub fn deploy(place: &Place) {
    let order = repository().join("examples/order.bpmn");
    place.insist(&["deploy", order.to_str().unwrap()]);
}

fn client(place: &Place) -> GatewayClient<Channel> {
    let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
    GatewayClient::new(Endpoint::from_shared(address).unwrap().connect_lazy())
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap()
}

fn creation(variables: String) -> CreateProcessInstanceRequest {
    CreateProcessInstanceRequest {
        bpmn_process_id: "order".to_owned(),
        version: -1,
        variables,
        ..CreateProcessInstanceRequest::default()
    }
}

/// Waits before a call is repeated; only the failure of a leader may have caused the error.
async fn pause_after(status: &Status, end: Instant) {
    let lost = matches!(
        status.code(),
        Code::Unavailable | Code::ResourceExhausted | Code::Aborted | Code::DeadlineExceeded
    );
    assert!(lost && Instant::now() < end, "{status}");
    tokio::time::sleep(PAUSE).await;
}

/// The responses that the clients have received.
#[derive(Default)]
struct History {
    acknowledged: Mutex<Vec<i64>>,
    created: AtomicUsize,
    doubtful: AtomicUsize,
    stop: AtomicBool,
}

async fn create_until_stopped(mut client: GatewayClient<Channel>, history: Arc<History>) {
    while !history.stop.load(Ordering::Relaxed) {
        match client
            .create_process_instance(creation(String::new()))
            .await
        {
            Ok(response) => {
                let key = response.into_inner().process_instance_key;
                history.acknowledged.lock().unwrap().push(key);
                history.created.fetch_add(1, Ordering::Relaxed);
            }
            // It is unknown whether a creation without a response was executed.
            Err(_) => {
                history.doubtful.fetch_add(1, Ordering::Relaxed);
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// Clients that create instances continuously.
pub struct Load {
    runtime: Runtime,
    history: Arc<History>,
    clients: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts `clients` clients for each of these brokers.
    pub fn begin(places: &[&Place], clients: usize) -> Load {
        let (runtime, history) = (runtime(), Arc::new(History::default()));
        let clients = places
            .iter()
            .flat_map(|place| std::iter::repeat_n(place, clients))
            .map(|place| {
                let _entered = runtime.enter();
                runtime.spawn(create_until_stopped(client(place), Arc::clone(&history)))
            })
            .collect();
        Load {
            runtime,
            history,
            clients,
        }
    }

    /// Waits until `count` more instances have been acknowledged.
    #[track_caller]
    pub fn await_more(&self, count: usize) {
        let created = || self.history.created.load(Ordering::Relaxed);
        let (goal, end) = (created() + count, Instant::now() + TIMEOUT);
        while created() < goal {
            assert!(Instant::now() < end, "{} of {goal} instances", created());
            std::thread::sleep(LOOK_EVERY);
        }
    }

    /// The instances that have been acknowledged so far.
    pub fn acknowledged(&self) -> Vec<i64> {
        self.history.acknowledged.lock().unwrap().clone()
    }

    /// Stops the clients.
    pub fn end(self) -> Created {
        self.history.stop.store(true, Ordering::Relaxed);
        self.runtime.block_on(async {
            for client in self.clients {
                client.await.unwrap();
            }
        });
        Created {
            keys: std::mem::take(&mut *self.history.acknowledged.lock().unwrap()),
            doubtful: self.history.doubtful.load(Ordering::Relaxed),
        }
    }
}

/// Creates this many instances.
#[track_caller]
pub fn create(place: &Place, instances: u64) -> Created {
    create_each(place, instances, |_| String::new())
}

/// Creates this many instances, each with an incompressible variable of `bytes` bytes.
#[track_caller]
pub fn fill(place: &Place, instances: u64, bytes: u64) -> Created {
    create_each(place, instances, |instance| {
        let text = incompressible(instance * bytes, bytes);
        format!("{{\"text\": \"{text}\"}}")
    })
}

#[track_caller]
fn create_each(place: &Place, instances: u64, variables: impl Fn(u64) -> String) -> Created {
    runtime().block_on(async {
        let (mut client, mut created) = (client(place), Created::default());
        for instance in 0..instances {
            let request = creation(variables(instance));
            let end = Instant::now() + TIMEOUT;
            loop {
                match client.create_process_instance(request.clone()).await {
                    Ok(response) => {
                        created
                            .keys
                            .push(response.into_inner().process_instance_key);
                        break;
                    }
                    // The definition has not reached that partition yet.
                    Err(status) if status.code() == Code::NotFound && Instant::now() < end => {
                        tokio::time::sleep(PAUSE).await;
                    }
                    Err(status) => {
                        created.doubtful += 1;
                        pause_after(&status, end).await;
                    }
                }
            }
        }
        created
    })
}

/// Completed jobs, by instance.
type Jobs = BTreeMap<i64, BTreeSet<i64>>;

/// When a worker stops.
#[derive(Clone, Copy)]
enum Until<'a> {
    /// When each of these instances has had a job and no jobs are left.
    AllHave(&'a [i64]),
    /// When this many instances have had a job.
    Count(usize),
}

impl Until<'_> {
    /// How many more jobs to activate.
    fn wanted(self, jobs: &Jobs) -> usize {
        match self {
            Until::AllHave(_) => JOBS_PER_CALL,
            Until::Count(count) => count.saturating_sub(jobs.len()),
        }
    }

    fn is_reached(self, jobs: &Jobs) -> bool {
        match self {
            Until::AllHave(instances) => instances.iter().all(|one| jobs.contains_key(one)),
            Until::Count(count) => jobs.len() >= count,
        }
    }
}

/// Completes jobs. A partition without a leader has no jobs for a while, and jobs whose activation
/// response was lost become available again only after their timeout. So the worker waits longer
/// than that before it concludes that jobs are missing.
async fn work(place: &Place, job_type: &str, until: Until<'_>) -> Jobs {
    let (mut client, mut jobs) = (client(place), Jobs::new());
    let mut last = Instant::now();
    loop {
        let wanted = until.wanted(&jobs);
        if wanted == 0 {
            return jobs;
        }
        match activate(&mut client, job_type, wanted).await {
            Ok(found) if found.is_empty() && until.is_reached(&jobs) => return jobs,
            Ok(found) if !found.is_empty() => {
                last = Instant::now();
                let keys: Vec<i64> = found.iter().map(|job| job.key).collect();
                for job in found {
                    let of_instance = jobs.entry(job.process_instance_key).or_default();
                    of_instance.insert(job.key);
                }
                stream::iter(keys)
                    .for_each_concurrent(COMPLETED_AT_ONCE, |job| complete(client.clone(), job))
                    .await;
            }
            Ok(_) => {}
            Err(status) => pause_after(&status, last + TIMEOUT).await,
        }
        if last.elapsed() > 2 * JOB_TIMEOUT {
            return jobs;
        }
    }
}

async fn activate(
    client: &mut GatewayClient<Channel>,
    job_type: &str,
    wanted: usize,
) -> Result<Vec<ActivatedJob>, Status> {
    let request = ActivateJobsRequest {
        r#type: job_type.to_owned(),
        worker: "orders".to_owned(),
        timeout: JOB_TIMEOUT.as_millis() as i64,
        max_jobs_to_activate: wanted as i32,
        fetch_variable: vec!["none".to_owned()],
        request_timeout: 1_000,
        ..ActivateJobsRequest::default()
    };
    let mut batches = client.activate_jobs(request).await?.into_inner();
    let mut found = Vec::new();
    loop {
        match batches.message().await {
            Ok(Some(batch)) => found.extend(batch.jobs),
            Ok(None) => return Ok(found),
            // The jobs received so far belong to this worker nevertheless.
            Err(_) if !found.is_empty() => return Ok(found),
            Err(status) => return Err(status),
        }
    }
}

async fn complete(mut client: GatewayClient<Channel>, job_key: i64) {
    let request = CompleteJobRequest {
        job_key,
        ..CompleteJobRequest::default()
    };
    let end = Instant::now() + TIMEOUT;
    let mut tried = false;
    while let Err(status) = client.complete_job(request.clone()).await {
        // The response to the first attempt was lost.
        if tried && status.code() == Code::NotFound {
            return;
        }
        pause_after(&status, end).await;
        tried = true;
    }
}

/// Completes all jobs of the first task and returns how many. Each acknowledged instance must have
/// exactly one; any other job must belong to a creation without a response.
#[track_caller]
pub fn each_once(created: &Created, place: &Place) -> usize {
    each_once_at(created, place, "payment")
}

/// Like [`each_once`], for another job type.
#[track_caller]
pub fn each_once_at(created: &Created, place: &Place, job_type: &str) -> usize {
    let until = Until::AllHave(&created.keys);
    let jobs = runtime().block_on(work(place, job_type, until));
    let missing: Vec<_> = created
        .keys
        .iter()
        .filter(|key| !jobs.contains_key(key))
        .collect();
    assert!(
        missing.is_empty(),
        "{} of {} acknowledged instances are missing: {missing:?}",
        missing.len(),
        created.keys.len()
    );
    let doubled: Vec<_> = jobs.iter().filter(|(_, keys)| keys.len() != 1).collect();
    assert!(
        doubled.is_empty(),
        "instances with more than one job: {doubled:?}"
    );
    assert!(
        jobs.len() <= created.at_most(),
        "{} instances of at most {}",
        jobs.len(),
        created.at_most()
    );
    jobs.len()
}

/// Completes `count` jobs of the first task and returns their instances.
#[track_caller]
pub fn pay(place: &Place, count: usize) -> BTreeSet<i64> {
    let until = Until::Count(count);
    let jobs = runtime().block_on(work(place, "payment", until));
    assert_eq!(jobs.len(), count, "too few jobs");
    jobs.into_keys().collect()
}

/// The instances at the first task on a single broker. Their jobs stay activated.
pub fn unpaid(place: &Place) -> BTreeSet<i64> {
    let jobs = runtime()
        .block_on(async { activate(&mut client(place), "payment", JOBS_PER_CALL).await })
        .unwrap();
    let instances: BTreeSet<i64> = jobs.iter().map(|job| job.process_instance_key).collect();
    assert_eq!(instances.len(), jobs.len(), "an instance has two jobs");
    instances
}

/// A text of incompressible letters; a different `start` gives different letters.
pub fn incompressible(start: u64, letters: u64) -> String {
    // SplitMix64, so that no letter can be predicted from the previous ones.
    let letter = |at: u64| {
        let mut z = (start + at).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        char::from(b'@' + ((z >> 32) % 27) as u8)
    };
    (0..letters).map(letter).collect()
}
