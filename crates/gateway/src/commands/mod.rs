//! What clients ask of the brokers: one implementation of each command for gRPC and REST.
//!
//! Owns the checks of requests, the choice of a partition, retries, and activation with long
//! polling. The functions take a command's value as the client wrote it, and return the engine's
//! answer or a [`Failure`].
//!
//! **Absent on purpose**: messages of gRPC, JSON of REST, statuses.

mod activation;
pub mod ad_hoc;
pub mod batch_items;
pub mod batches;
pub mod clock;
pub mod cluster_variables;
pub mod conditionals;
pub mod decisions;
mod distribution;
pub mod dry_runs;
pub mod expressions;
pub mod feature_gate;
pub mod global_listeners;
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
use std::sync::Arc;

use skep_protocol::{Actor, Command, OperationReference, PartitionId, names};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

pub use self::activation::{Activated, NotActivated, activate_on};
use crate::actor;
use crate::brokers::Brokers;
use crate::config::GatewayConfig;
use crate::coverage::Coverage;
use crate::documents;
use crate::failure::Failure;
use crate::job_streams::JobStreams;
use crate::long_polling::LongPolling;
use crate::retry;
use crate::routing::{self, RoundRobin};

/// The only tenant.
pub const DEFAULT_TENANT: &str = "<default>";

/// State shared by all requests of a server.
pub struct Gateway {
    pub brokers: Arc<dyn Brokers>,
    pub config: GatewayConfig,
    /// Chooses the partition for the next new instance or signal.
    pub creations: RoundRobin,
    pub polls: Arc<LongPolling>,
    pub coverage: Arc<Coverage>,
    pub streams: JobStreams,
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
}

impl Terms {
    /// Says in a command whose it is.
    pub fn sign(&self, command: Command) -> Command {
        let command = command.referred_to_as(self.reference);
        command.given_by(self.actor.clone())
    }
}

impl Gateway {
    /// Creates the state of a server. The receiver is closed once nothing uses it any more.
    pub fn new(
        config: GatewayConfig,
        brokers: Arc<dyn Brokers>,
    ) -> (Arc<Gateway>, mpsc::Receiver<Infallible>) {
        let (in_use, out_of_use) = mpsc::channel(1);
        let polls = Arc::new(LongPolling::new(config.long_polling.clone()));
        let mut news = JoinSet::new();
        news.spawn(Arc::clone(&polls).follow(brokers.jobs_available()));
        let coverage = Arc::<Coverage>::default();
        news.spawn(Arc::clone(&coverage).follow(Arc::clone(&brokers), brokers.jobs_available()));
        let gateway = Gateway {
            brokers,
            config,
            creations: RoundRobin::default(),
            polls,
            coverage,
            streams: JobStreams::default(),
            stop: watch::Sender::new(false),
            _news: news,
            _in_use: in_use,
        };
        (Arc::new(gateway), out_of_use)
    }

    /// The client that has sent this valid `authorization` header; `None` if everybody is let in.
    pub fn actor(&self, header: &[u8]) -> Option<Arc<Actor>> {
        self.config.authenticator.as_ref()?;
        actor::named_in(header)
    }

    /// Sends a command to a partition. Returns the event.
    async fn on_partition(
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

/// Refuses unknown tenants. `request` names the request in the error.
pub fn check_tenant(request: impl Display, tenant_id: &str) -> Result<(), Failure> {
    if tenant_id.is_empty() || tenant_id == DEFAULT_TENANT {
        return Ok(());
    }
    Err(Failure::Invalid(format!(
        "Expected to handle {request} with tenant identifier '{tenant_id}', but multi-tenancy is disabled"
    )))
}
