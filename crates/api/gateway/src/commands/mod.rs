//! What clients ask of the brokers: one implementation of each command for gRPC and REST.
//!
//! Owns the checks of requests, the choice of a partition, retries, and activation with long
//! polling. The functions take a command's value as the client wrote it, and return the engine's
//! answer or a [`Failure`].
//!
//! **Absent on purpose**: messages of gRPC, JSON of REST, statuses.

mod activation;
pub mod ad_hoc;
pub mod batches;
pub mod clock;
pub mod cluster_variables;
pub mod conditionals;
pub mod decisions;
pub mod distribution;
pub mod dry_runs;
pub mod expressions;
pub mod global_listeners;
pub mod growth;
pub mod incidents;
pub mod instances;
pub mod job_results;
pub mod jobs;
pub mod messages;
pub mod polls;
pub mod resources;
pub mod restoration;
pub mod signals;
pub mod user_tasks;
pub mod variables;
pub mod waits;

use std::convert::Infallible;
use std::fmt::Display;
use std::pin::Pin;
use std::sync::Arc;

use skep_dispatch::Brokers;
use skep_protocol::access::Rights;
use skep_protocol::{Actor, Command, OperationReference, PartitionId, Tenant, names};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

pub use self::activation::{Activated, NotActivated, activate_on};
use crate::access::{Admission, Caller};
use crate::config::GatewayConfig;
use crate::coverage::Coverage;
use crate::documents;
use crate::failure::Failure;
use crate::identity::DirectoryFeed;
use crate::job_scopes::JobScopes;
use crate::job_streams::JobStreams;
use crate::limits::SHUTDOWN_ANSWER_WAIT;
use crate::retry;
use crate::routing::{self, RoundRobin};

/// State shared by all requests of a server.
pub struct Gateway {
    pub brokers: Arc<dyn Brokers>,
    pub config: GatewayConfig,
    /// Users, roles, authorizations and tenants.
    pub directory: Arc<DirectoryFeed>,
    /// `None` if no credentials are required.
    pub admission: Option<Arc<Admission>>,
    /// Chooses the partition for the next new instance or signal.
    pub creations: RoundRobin,
    /// The same for the next request for jobs.
    pub polls: RoundRobin,
    pub coverage: Arc<Coverage>,
    pub kept_waits: Arc<polls::Kept>,
    pub streams: Arc<JobStreams>,
    pub scopes: JobScopes,
    /// The last status that a broker reported, with its time.
    pub standby_status: tokio::sync::Mutex<Option<(Instant, skep_admin::standby::StandbyStatus)>>,
    /// Becomes true when the server has to stop.
    pub stop: watch::Sender<bool>,
    /// Tells the waiting polls what the brokers announce. It ends with the gateway.
    _news: JoinSet<()>,
    /// Held as long as the gateway is in use, so that its server notices the end.
    _in_use: mpsc::Sender<Infallible>,
}

/// When the answer to a request is due, and what its commands say about it.
#[derive(Debug, Clone)]
pub struct Terms {
    pub deadline: Instant,
    /// How the client refers to the operation.
    pub reference: OperationReference,
    /// The client, if it had to say who it is.
    pub actor: Option<Arc<Actor>>,
    /// What the engine checks; `None` if checks are off.
    pub rights: Option<Arc<Rights>>,
    /// The tenant that the request names. Commands by key name none.
    pub tenant: Tenant,
}

impl Terms {
    /// The terms of a caller's request, without a reference or a tenant.
    pub fn of(caller: &Caller, deadline: Instant) -> Terms {
        Terms {
            deadline,
            reference: OperationReference::NONE,
            actor: caller.actor(),
            rights: caller.rights(),
            tenant: Tenant::default(),
        }
    }

    /// Sets the tenant.
    #[must_use]
    pub fn in_tenant(self, tenant: Tenant) -> Terms {
        Terms { tenant, ..self }
    }

    /// Says in a command whose it is.
    pub fn sign(&self, command: Command) -> Command {
        command
            .referred_to_as(self.reference)
            .given_by(self.actor.clone())
            .in_tenant(self.tenant.clone())
            .limited_to(self.rights.clone())
    }
}

impl Gateway {
    /// Creates the state of a server. The receiver is closed once nothing uses it any more.
    pub fn new(
        config: GatewayConfig,
        brokers: Arc<dyn Brokers>,
    ) -> (Arc<Gateway>, mpsc::Receiver<Infallible>) {
        let streams = config.calls.streams.add();
        let (in_use, out_of_use) = mpsc::channel(1);

        let mut news = JoinSet::new();
        let coverage = Arc::<Coverage>::default();
        news.spawn(Arc::clone(&coverage).follow(Arc::clone(&brokers), brokers.jobs_available()));
        let kept_waits = Arc::<polls::Kept>::default();
        news.spawn(Arc::clone(&kept_waits).expire());
        let own = || DirectoryFeed::new(Arc::clone(&brokers), Default::default());
        let directory = config.directory.clone().unwrap_or_else(own);
        let gateway = Gateway {
            admission: Admission::of(&config, &directory),
            directory,
            brokers,
            config,
            creations: RoundRobin::default(),
            polls: RoundRobin::default(),
            coverage,
            kept_waits,
            streams,
            standby_status: tokio::sync::Mutex::default(),
            scopes: JobScopes::default(),
            stop: watch::Sender::new(false),
            _news: news,
            _in_use: in_use,
        };
        (Arc::new(gateway), out_of_use)
    }

    /// The tenant in which a request starts new work, if the caller is a member and the tenant is
    /// within its rate limit.
    pub fn enter_tenant(
        &self,
        caller: &Caller,
        request: impl Display,
        id: &str,
    ) -> Result<Tenant, Failure> {
        let tenant = caller.tenant(request, id)?;
        if let Some(limits) = &self.config.tenant_limits {
            let taken = limits.take(&tenant, std::time::Instant::now());
            taken.inspect_err(|_| self.config.calls.count_rate_limited(&tenant))?;
        }
        Ok(tenant)
    }

    /// Runs the handler of a request, unless the server has to stop before it ends.
    pub async fn unless_abandoned<T, E: From<Failure>>(
        &self,
        handler: Pin<&mut impl Future<Output = Result<T, E>>>,
    ) -> Result<T, E> {
        let abandoned = async {
            // `self` has the sender.
            let _ = self.stop.subscribe().wait_for(|stopped| *stopped).await;
            Box::pin(sleep(SHUTDOWN_ANSWER_WAIT)).await;
        };
        tokio::select! {
            biased;
            result = handler => result,
            () = abandoned => Err(Failure::Abandoned.into()),
        }
    }

    /// Sends a command to a partition. Returns the event.
    pub async fn on_partition(
        &self,
        partition: PartitionId,
        command: &Command,
        deadline: Instant,
    ) -> Result<Command, Failure> {
        let answer = retry::on_partition(&*self.brokers, partition, command, deadline).await?;
        let event = answer.map_err(|rejection| Failure::Rejected {
            intent: command.intent,
            rejection,
        })?;
        distribution::wait(&*self.brokers, &event, deadline).await;
        Ok(event)
    }

    /// Sends a command to the partition that created the entity with the command's key. Returns the
    /// event.
    pub async fn on_entity(
        &self,
        command: &Command,
        deadline: Instant,
    ) -> Result<Command, Failure> {
        let partition = routing::of_key(&self.brokers.topology(), command.key.0)?;
        self.on_partition(partition, command, deadline).await
    }

    /// The same for a command that a client refers to.
    pub async fn on_referred(&self, command: Command, terms: Terms) -> Result<Command, Failure> {
        let command = terms.sign(command);
        self.on_entity(&command, terms.deadline).await
    }
}

/// Checks the variables of a request.
fn variables_of(text: String) -> Result<String, Failure> {
    Ok(documents::document(text)?)
}

/// Refuses names that are too long.
pub fn check_name(what: &'static str, name: &str) -> Result<(), Failure> {
    names::check(what, name).map_err(|error| Failure::Invalid(error.to_string()))
}
