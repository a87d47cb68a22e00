//! Configuration: turns files and the environment, with Zeebe's names, into a typed and
//! checked value.
//!
//! **Invariants**
//! - Every key is in [`properties::PROPERTIES`] with its default and meaning. A key or variable
//!   that is missing there, but would configure Zeebe, is reported and never silently ignored.
//!   `config/application.yaml` is generated from that list, and a test checks this.
//! - A setting that asks for protection takes effect or is an error.
//! - Where two sources set a key, the same one wins as in Spring Boot 3.5.
//! - Placeholders in values are resolved as Spring does it, or refused by name.
//! - A [`Secret`] is never printed.
//!
//! **Absent on purpose**: the use of the values, and other crates apart from the types of identity.

mod access_checks;
mod authentication;
mod backup;
mod backup_store;
mod broker;
mod cluster;
mod continuous;
mod documents;
mod endpoints;
mod error;
mod exporters;
mod expressions;
mod flow_control;
mod gateway;
mod global_listeners;
mod history_age;
mod http;
mod ignored;
mod index;
mod initialization;
mod keeper;
mod layout;
mod limits;
mod listen;
mod membership;
mod message_size;
mod names;
mod near_misses;
mod oidc;
mod partitioning;
mod patterns;
mod placeholders;
mod profiles;
pub mod properties;
mod protection;
mod retention_names;
mod secret;
mod secret_store;
mod security;
mod settings;
mod source;
mod standby;
mod tls;
mod units;
mod unquoted;
mod users;
mod warnings;

pub use access_checks::ChecksConfig;
pub use authentication::{AuthenticationConfig, ManagementMode};
pub use backup::{BackupConfig, OnEmptyStart, UploadFrom, UploadLimits};
pub use backup_store::{
    AzureKeys, AzureStoreConfig, BackupKeyConfig, BackupStoreConfig, GcsStoreConfig,
    ObjectLockConfig, S3StoreConfig, ServerSideEncryption,
};
pub use broker::{BrokerConfig, DataConfig, GatewayListenConfig, LongPolling};
pub use cluster::{ClusterConfig, ElectionConfig, InternalConfig, PARTITIONS_MAX};
pub use continuous::ContinuousConfig;
pub use endpoints::{Access, EndpointsConfig};
pub use error::ConfigError;
pub use exporters::*;
pub use flow_control::FlowControlConfig;
pub use gateway::GatewayConfig;
pub use global_listeners::GlobalListenerConfig;
pub use http::{HttpConfig, ManagementConfig, RestConfig, ServerPort};
pub use index::{IndexConfig, RetentionRule};
pub use keeper::{BackupRetention, KeeperConfig, Recurrence};
pub use layout::Layout;
pub use membership::MembershipConfig;
pub use names::variable_of;
pub use oidc::{OidcClientConfig, OidcConfig, OidcLogoutConfig};

pub use secret::Secret;
pub use secret_store::SecretStoreConfig;
pub use security::SecurityConfig;
pub use source::{Source, adds_sources};
pub use standby::StandbyConfig;
pub use tls::TlsConfig;
pub use units::{boolean, duration};
pub use users::UserConfig;
