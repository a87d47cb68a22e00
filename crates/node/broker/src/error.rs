//! Why a broker, or one of its partitions, does not start.

use std::path::PathBuf;

use skep_log::LogError;
use skep_partition::ReplicaError;
use skep_protocol::PartitionId;
use skep_raft::RaftError;
use skep_store::StoreError;
use thiserror::Error;
use tokio::task::JoinError;

/// Why a broker cannot start, and what to do about it.
#[derive(Debug, Error)]
pub enum BrokerError {
    /// The data directory cannot be used.
    #[error("{0}")]
    DataDirectory(String),
    /// The settings do not permit connections to other nodes.
    #[error("{0}")]
    Membership(String),
    /// The settings lack an access check that the data requires.
    #[error("{0}")]
    Unprotected(String),
    /// The data directory cannot be opened.
    #[error(transparent)]
    Open(#[from] skep_data_dir::OpenError),
    /// The backup settings cannot be used.
    #[error(transparent)]
    Backups(#[from] skep_backup_service::SetupError),
    /// A standby cannot run.
    #[error(transparent)]
    Standby(#[from] crate::standby::checks::StandbyError),
    /// An exporter cannot start.
    #[error(transparent)]
    Exporter(#[from] skep_consumers::StartError),
    /// The log cannot be opened.
    #[error("open the log: {0}")]
    Log(#[from] LogError),
    /// The consensus of a partition cannot start.
    #[error("{0}")]
    Raft(#[from] RaftError),
    /// A port is in use, or an address does not belong to this machine.
    #[error("listen on {address} for the {what}: {source}. Choose another with {variable}")]
    Listen {
        /// The address.
        address: std::net::SocketAddr,
        /// The server: gateway or management API.
        what: &'static str,
        /// The system's error.
        source: std::io::Error,
        /// The environment variable to change.
        variable: &'static str,
    },
    /// A server cannot use TLS.
    #[error("TLS of the {what}: {source}")]
    Tls {
        /// The server: gateway, REST API or management API.
        what: &'static str,
        /// The file and the reason.
        source: skep_tls::TlsError,
    },
    /// The authentication of clients cannot be set up.
    #[error("{0}. Check zeebe.broker.gateway.security.authentication.oidc")]
    Authentication(#[from] skep_auth::AuthError),
    /// Another operation of the system has failed.
    #[error("{action}: {source}")]
    System {
        /// The operation.
        action: String,
        /// The system's error.
        source: std::io::Error,
    },
}

impl BrokerError {
    pub(crate) fn system(action: impl Into<String>) -> impl FnOnce(std::io::Error) -> BrokerError {
        let action = action.into();
        |source| BrokerError::System { action, source }
    }
}

/// Why a partition cannot start. The other partitions of the broker go on.
#[derive(Debug, Error)]
pub enum PartitionError {
    /// Content of the partition is missing, and no other broker has it.
    #[error(
        "partition {partition} has lost content: {lost}. Other partitions continue. Put it back as it was, or move the data directory aside (it may have work that no backup has) and restore a backup: skep restore. To accept that the whole partition is lost, remove {}, create the file {} and start the broker again: the partition starts empty", store.display(), accepted.display()
    )]
    Lost {
        /// The partition.
        partition: PartitionId,
        /// What is missing.
        lost: String,
        /// The directory of its store.
        store: PathBuf,
        /// The file with which an operator accepts the loss.
        accepted: PathBuf,
    },
    /// The store cannot be opened.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The log cannot be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The log has stopped, which stops all partitions.
    #[error("the log has stopped")]
    LogStopped,
    /// The consensus cannot start.
    #[error(transparent)]
    Raft(#[from] RaftError),
    /// The replica cannot continue from its state.
    #[error(transparent)]
    Replica(#[from] ReplicaError),
    /// An exporter cannot start.
    #[error(transparent)]
    Exporter(#[from] skep_consumers::StartError),
    /// A file or thread cannot be created or changed.
    #[error("{action}: {source}")]
    System {
        /// The operation.
        action: String,
        /// The system's error.
        source: std::io::Error,
    },
    /// The code that opens the partition has panicked.
    #[error(transparent)]
    Panicked(#[from] JoinError),
}

impl PartitionError {
    pub(crate) fn system(
        action: impl Into<String>,
    ) -> impl FnOnce(std::io::Error) -> PartitionError {
        let action = action.into();
        |source| PartitionError::System { action, source }
    }
}

impl From<skep_recovery::drill::DrillError> for BrokerError {
    fn from(error: skep_recovery::drill::DrillError) -> BrokerError {
        BrokerError::DataDirectory(error.to_string())
    }
}
