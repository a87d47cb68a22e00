//! Clients of the gateway: connections, workers that complete jobs, and the measured calls.

use std::sync::Arc;
use std::time::Duration;

use skep_gateway::proto;
use skep_gateway::proto::gateway_client::GatewayClient;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};

use crate::access::Credentials;
use crate::content::{Flow, JOB_TYPE, TASK, process};
use crate::failure::Failure;
use crate::rest::{Job, Rest};

/// A client; cheap to clone.
pub type Gateway = GatewayClient<InterceptedService<Channel, Credentials>>;

/// Connections that start instances, and as many for workers.
const CONNECTIONS: usize = 2;
/// Concurrent calls that wait for jobs.
const POLLS: usize = 4;
const JOBS_PER_POLL: i32 = 64;
/// Longer than any run.
const JOB_TIMEOUT: Duration = Duration::from_secs(3600);
/// Longer than any instance takes, including its wait.
const RUN_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause before a call is repeated while a leader changes.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_secs(10);
/// The first partition answers a deployment; the others receive it a moment later.
const DISTRIBUTION_ATTEMPTS: usize = 500;
const DISTRIBUTION_INTERVAL: Duration = Duration::from_millis(10);

/// Connections to one gateway, used in turn.
#[derive(Clone)]
pub struct Clients {
    gateways: Arc<Vec<Gateway>>,
    tenant: &'static str,
    /// Starts instances and does their jobs, if that goes over REST.
    rest: Option<Arc<Rest>>,
    flow: Flow,
}

impl Clients {
    /// Connects to a gateway.
    pub async fn connect(address: &str) -> Result<Clients, Failure> {
        Clients::connect_as(address, Credentials::default()).await
    }

    /// The same with credentials. Deployments, new instances and workers use their tenant.
    pub async fn connect_as(address: &str, credentials: Credentials) -> Result<Clients, Failure> {
        let mut gateways = Vec::new();
        for _ in 0..CONNECTIONS {
            let endpoint = Endpoint::from_shared(address.to_owned())
                .map_err(|error| Failure::Program(format!("the address {address}: {error}")))?;
            let channel = endpoint
                .connect()
                .await
                .map_err(|error| Failure::Program(format!("connect to {address}: {error}")))?;
            gateways.push(GatewayClient::with_interceptor(
                channel,
                credentials.clone(),
            ));
        }
        Ok(Clients {
            gateways: Arc::new(gateways),
            tenant: credentials.tenant,
            rest: None,
            flow: Flow::Starts,
        })
    }

    /// Starts instances and does their jobs over the REST API at this address from now on.
    pub fn over_rest(self, address: String) -> Clients {
        let rest = Some(Arc::new(Rest::new(address)));
        Clients { rest, ..self }
    }

    /// Deploys and begins instances with this flow from now on.
    pub fn with_flow(self, flow: Flow) -> Clients {
        Clients { flow, ..self }
    }

    /// Does what a measured instance needs to reach its tasks. `planned` identifies it.
    pub async fn begin(
        &self,
        turn: u64,
        planned: u128,
        variables: String,
    ) -> Result<(), tonic::Status> {
        if self.flow == Flow::Messages {
            let request = proto::PublishMessageRequest {
                name: TASK.to_owned(),
                correlation_key: planned.to_string(),
                variables,
                ..Default::default()
            };
            return self
                .gateway(turn)
                .publish_message(request)
                .await
                .map(|_| ());
        }
        self.start(turn, TASK, variables).await?;
        while self.flow == Flow::Mixed
            && self
                .publish(turn, TASK, &planned.to_string())
                .await
                .is_err()
        {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    }

    /// The connection for the `turn`th call.
    pub fn gateway(&self, turn: u64) -> Gateway {
        self.gateways[turn as usize % self.gateways.len()].clone()
    }

    /// Deploys a process with one service task, and waits until every partition has it.
    pub async fn deploy(&self, id: &str, partitions: u32) -> Result<(), Failure> {
        self.deploy_chain(id, 1, partitions).await
    }

    /// The same with several service tasks in a row.
    pub async fn deploy_chain(&self, id: &str, tasks: u32, partitions: u32) -> Result<(), Failure> {
        let resource = proto::Resource {
            name: format!("{id}.bpmn"),
            content: process(id, self.flow, tasks),
        };
        self.deploy_all(id, vec![resource], partitions).await
    }

    /// Deploys resources, including a process with this id, and waits until every partition has
    /// them.
    pub async fn deploy_all(
        &self,
        id: &str,
        resources: Vec<proto::Resource>,
        partitions: u32,
    ) -> Result<(), Failure> {
        self.deploy_resources(resources).await?;
        // New instances are created on the partitions in turn.
        for turn in 0..u64::from(partitions) {
            self.cancel_at_once(id, turn).await?;
        }
        Ok(())
    }

    /// Deploys resources; all partitions but the first have them a moment later.
    pub async fn deploy_resources(&self, resources: Vec<proto::Resource>) -> Result<(), Failure> {
        let request = proto::DeployResourceRequest {
            resources,
            tenant_id: self.tenant.to_owned(),
        };
        let deployed = self.gateway(0).deploy_resource(request).await;
        deployed
            .map(|_| ())
            .map_err(Failure::call("DeployResource"))
    }

    async fn cancel_at_once(&self, id: &str, turn: u64) -> Result<(), Failure> {
        let mut attempt = 0;
        let key = loop {
            match self.start(turn, id, String::new()).await {
                Ok(key) => break key,
                Err(_) if attempt < DISTRIBUTION_ATTEMPTS => attempt += 1,
                Err(status) => return Err(Failure::call("CreateProcessInstance")(status)),
            }
            tokio::time::sleep(DISTRIBUTION_INTERVAL).await;
        };
        let request = proto::CancelProcessInstanceRequest {
            process_instance_key: key,
            ..Default::default()
        };
        match self.gateway(turn).cancel_process_instance(request).await {
            // It was completed at once.
            Err(status) if status.code() == tonic::Code::NotFound => Ok(()),
            cancelled => cancelled
                .map(|_| ())
                .map_err(Failure::call("CancelProcessInstance")),
        }
    }

    /// Starts an instance.
    pub async fn start(
        &self,
        turn: u64,
        process: &str,
        variables: String,
    ) -> Result<i64, tonic::Status> {
        if let Some(rest) = &self.rest {
            return rest.start(process, &variables).await;
        }
        let request = proto::CreateProcessInstanceRequest {
            bpmn_process_id: process.to_owned(),
            version: -1,
            tenant_id: self.tenant.to_owned(),
            variables,
            ..Default::default()
        };
        let answer = self.gateway(turn).create_process_instance(request).await?;
        Ok(answer.into_inner().process_instance_key)
    }

    /// Runs an instance and waits for its end.
    pub async fn run(
        &self,
        turn: u64,
        process: &str,
        variables: String,
    ) -> Result<(), tonic::Status> {
        let request = proto::CreateProcessInstanceWithResultRequest {
            request: Some(proto::CreateProcessInstanceRequest {
                bpmn_process_id: process.to_owned(),
                version: -1,
                variables,
                ..Default::default()
            }),
            request_timeout: RUN_TIMEOUT.as_millis() as i64,
            // Fetch only one variable, since the size of the result is not to be measured.
            fetch_variables: vec!["order".to_owned()],
        };
        let mut gateway = self.gateway(turn);
        let answer = gateway.create_process_instance_with_result(request).await;
        answer.map(|_| ())
    }

    /// Publishes a message that is kept until it is correlated.
    pub async fn publish(
        &self,
        turn: u64,
        name: &str,
        correlation_key: &str,
    ) -> Result<(), tonic::Status> {
        self.publish_for(turn, RUN_TIMEOUT, name, correlation_key)
            .await
    }

    /// Publishes a message with a time to live.
    pub async fn publish_for(
        &self,
        turn: u64,
        time_to_live: Duration,
        name: &str,
        correlation_key: &str,
    ) -> Result<(), tonic::Status> {
        let request = proto::PublishMessageRequest {
            name: name.to_owned(),
            correlation_key: correlation_key.to_owned(),
            time_to_live: time_to_live.as_millis() as i64,
            ..Default::default()
        };
        self.gateway(turn)
            .publish_message(request)
            .await
            .map(|_| ())
    }

    /// Sets variables of an instance.
    pub async fn set_variables(&self, instance: i64, variables: String) -> Result<(), Failure> {
        let request = proto::SetVariablesRequest {
            element_instance_key: instance,
            variables,
            ..Default::default()
        };
        let set = self.gateway(instance as u64).set_variables(request).await;
        set.map(|_| ()).map_err(Failure::call("SetVariables"))
    }
}

/// A completed job: the variables that its instance was started with.
pub struct Completed {
    /// The id of its task.
    pub element: String,
    /// The variables, as JSON.
    pub variables: String,
}

/// Workers for the measured jobs; they stop when this is dropped.
pub struct Workers {
    polls: Vec<JoinHandle<()>>,
}

impl Workers {
    /// Starts the workers. Each completed job is sent to `completed` once its completion is
    /// acknowledged.
    pub fn start(clients: &Clients, completed: &mpsc::UnboundedSender<Completed>) -> Workers {
        Workers::fetching(clients, &[], completed)
    }

    /// The same for workers that fetch only these variables, or all if there are none.
    pub fn fetching(
        clients: &Clients,
        variables: &'static [&str],
        completed: &mpsc::UnboundedSender<Completed>,
    ) -> Workers {
        let polls = (0..POLLS).map(|turn| match &clients.rest {
            Some(rest) => tokio::spawn(poll_over_rest(
                Arc::clone(rest),
                variables,
                completed.clone(),
            )),
            None => tokio::spawn(poll(
                clients.gateway(turn as u64),
                clients.tenant,
                variables,
                completed.clone(),
            )),
        });
        Workers {
            polls: polls.collect(),
        }
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        for poll in &self.polls {
            poll.abort();
        }
    }
}

async fn poll(
    mut gateway: Gateway,
    tenant: &str,
    variables: &[&str],
    completed: mpsc::UnboundedSender<Completed>,
) {
    loop {
        let request = proto::ActivateJobsRequest {
            r#type: JOB_TYPE.to_owned(),
            worker: "load".to_owned(),
            tenant_ids: Vec::from_iter((!tenant.is_empty()).then(|| tenant.to_owned())),
            timeout: JOB_TIMEOUT.as_millis() as i64,
            max_jobs_to_activate: JOBS_PER_POLL,
            fetch_variable: variables.iter().map(|&name| name.into()).collect(),
            request_timeout: POLL_TIMEOUT.as_millis() as i64,
            ..Default::default()
        };
        // After a refusal (backpressure), try again at once, but let other tasks run first.
        let Ok(answer) = gateway.activate_jobs(request).await else {
            tokio::task::yield_now().await;
            continue;
        };
        let mut batches = answer.into_inner();
        while let Ok(Some(batch)) = batches.message().await {
            for job in batch.jobs {
                tokio::spawn(complete(gateway.clone(), job, completed.clone()));
            }
        }
    }
}

async fn complete(
    mut gateway: Gateway,
    job: proto::ActivatedJob,
    completed: mpsc::UnboundedSender<Completed>,
) {
    let request = proto::CompleteJobRequest {
        job_key: job.key,
        ..Default::default()
    };
    let mut retries = 0;
    while let Err(status) = gateway.complete_job(request.clone()).await {
        match status.code() {
            tonic::Code::Unavailable | tonic::Code::Aborted
                if RETRY_INTERVAL * retries < POLL_TIMEOUT =>
            {
                retries += 1;
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            // An earlier attempt has succeeded.
            tonic::Code::NotFound if retries > 0 => break,

            tonic::Code::ResourceExhausted => tokio::task::yield_now().await,
            // The broker is gone, so the run has ended.
            _ => return,
        }
    }
    // The receiver is gone when the run has ended.
    let _ = completed.send(Completed {
        element: job.element_id,
        variables: job.variables,
    });
}

async fn poll_over_rest(
    rest: Arc<Rest>,
    variables: &[&str],
    completed: mpsc::UnboundedSender<Completed>,
) {
    let times = (
        JOB_TIMEOUT.as_millis() as i64,
        POLL_TIMEOUT.as_millis() as i64,
    );
    loop {
        // As over gRPC.
        let Ok(jobs) = rest
            .activate(JOB_TYPE, JOBS_PER_POLL, variables, times)
            .await
        else {
            tokio::task::yield_now().await;
            continue;
        };
        for job in jobs {
            tokio::spawn(complete_over_rest(
                Arc::clone(&rest),
                job,
                completed.clone(),
            ));
        }
    }
}

async fn complete_over_rest(
    rest: Arc<Rest>,
    job: Job,
    completed: mpsc::UnboundedSender<Completed>,
) {
    while let Err(status) = rest.complete(&job.key).await {
        match status.code() {
            tonic::Code::ResourceExhausted => tokio::task::yield_now().await,
            // The broker is gone, so the run has ended.
            _ => return,
        }
    }
    // The receiver is gone when the run has ended.
    let _ = completed.send(Completed {
        element: job.element_id,
        variables: job.variables,
    });
}
