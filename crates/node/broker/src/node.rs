//! The constructor of a node, which the program and the simulator share.

use skep_backup::RestoreError;
use skep_config::BrokerConfig;
use skep_data_dir::starting_layout;
use skep_recovery::standby::{Role, settle as settle_role};
use tracing::info;

use crate::FinalArchiving;
use crate::in_place::startup::settle as settle_data;
use crate::standby::checks::check_primary;
use crate::{Broker, BrokerError, Environment, Listening, StandbyBroker};

/// A data directory without a pending change, just before its node opens it.
#[derive(Clone, Copy, Debug)]
pub struct SettledData {
    /// Whether the node starts as a standby.
    pub is_standby: bool,
    /// Whether this start has completed an in-place restore.
    pub has_switched: bool,
}

/// Why a node must stop.
#[derive(Debug)]
pub enum NodeExit {
    /// To start again, with other content or in another role.
    Restart,
    /// It does not fit its cluster, or its log has failed.
    Unfit(String),
    /// A standby cannot continue.
    Failed(BrokerError),
}

/// A running broker, in the role that its data directory prescribes.
pub enum Node {
    /// It processes commands.
    Primary(Broker),
    /// It follows the log archive.
    Standby(StandbyBroker),
}

impl Node {
    /// Starts a node on the current tokio runtime. `prepare` may fill its data directory.
    pub async fn start<E: From<BrokerError> + From<RestoreError>>(
        mut config: BrokerConfig,
        environment: &Environment,
        prepare: impl AsyncFnOnce(SettledData) -> Result<(), E>,
    ) -> Result<Node, E> {
        if let Some((configured, store)) =
            config.backup.store.as_mut().zip(environment.store.clone())
        {
            configured.replace_backend(store);
        }
        // An unreadable directory is reported when it is opened.
        let layout = starting_layout(&config).unwrap_or_else(|_| config.cluster.configured.clone());
        config.cluster.detach_layout(layout);
        crate::cluster::check_port(&mut config)?;
        crate::file_modes::close_directories(&config);
        skep_recovery::drill::prepare(&config)
            .await
            .map_err(BrokerError::from)?;
        let is_standby = settle_role(&config, config.standby.enabled)? == Role::Standby;
        let has_switched = !is_standby && settle_data(&config).await?;
        prepare(SettledData {
            is_standby,
            has_switched,
        })
        .await?;
        // The directory may have other content now.
        if let Ok(layout) = starting_layout(&config) {
            config.cluster.detach_layout(layout);
        }
        if is_standby {
            return Ok(Node::Standby(
                Box::pin(StandbyBroker::start(&config, environment)).await?,
            ));
        }
        check_primary(&config).await.map_err(BrokerError::from)?;
        let checks = crate::rehearsal::checks(&config);
        Ok(Node::Primary(
            Box::pin(Broker::start(config, environment, checks)).await?,
        ))
    }

    /// The addresses that it listens on.
    pub fn listening(&self) -> Listening {
        match self {
            Node::Primary(broker) => broker.listening(),
            Node::Standby(broker) => broker.listening(),
        }
    }

    /// Runs until the node must stop.
    pub async fn run(&self) -> NodeExit {
        match self {
            Node::Primary(broker) => tokio::select! {
                () = broker.switched() => {
                    info!("the cluster goes back: stopping, to start again with other content or as a standby");
                    NodeExit::Restart
                }
                reason = broker.unfit() => NodeExit::Unfit(reason),
            },
            Node::Standby(broker) => match broker.follow().await {
                Ok(()) => {
                    info!("starting again as a primary");
                    NodeExit::Restart
                }
                Err(error) => NodeExit::Failed(error),
            },
        }
    }

    /// Stops in order.
    pub async fn stop(self) -> FinalArchiving {
        match self {
            Node::Primary(broker) => broker.stop().await,
            Node::Standby(broker) => {
                broker.stop().await;
                FinalArchiving::Complete
            }
        }
    }
}
