//! An S3 bucket: its configuration.

use std::fmt;
use std::time::Duration;

use crate::cloud::Limits;
use crate::object_lock::ObjectLock;
use crate::profile::{ProfileError, Profiles};
use crate::provider::Provider;
use crate::s3_client::clients;
use crate::{BasePath, CloudBlobStore, InvalidPath};

/// The source of the credentials.
#[derive(Clone, PartialEq, Eq)]
pub enum Credentials {
    /// From the configuration.
    Given {
        /// Access key id.
        access_key: String,
        /// Secret access key.
        secret_key: String,
    },
    /// From the environment: `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`, `AWS_SESSION_TOKEN`, a
    /// web identity, a profile, or the machine's role.
    Environment,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Given { .. } => f.write_str("Given(***)"),
            Self::Environment => f.write_str("Environment"),
        }
    }
}

/// How the server encrypts objects.
#[derive(Clone, PartialEq, Eq)]
pub enum S3Encryption {
    /// With keys of the store (SSE-S3).
    Store,
    /// With a key of a key management service (SSE-KMS); without an id, the account's own.
    Kms {
        /// Id or ARN of the key.
        key_id: Option<String>,
        /// Whether objects are encrypted twice (DSSE-KMS).
        dual: bool,
    },
    /// With a key that every request brings along (SSE-C): 256 bits, as Base64.
    Customer(String),
}

impl fmt::Debug for S3Encryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store => f.write_str("Store"),
            Self::Kms { key_id, dual } => write!(f, "Kms({key_id:?}, {dual})"),
            Self::Customer(_) => f.write_str("Customer(***)"),
        }
    }
}

/// How to access a bucket.
#[derive(Clone, Debug)]
pub struct S3Config {
    /// The bucket, which must exist.
    pub bucket: String,
    /// URL of the store; `None` for AWS itself, or for the value of `AWS_ENDPOINT_URL`.
    pub endpoint: Option<String>,
    /// The region; if missing, `AWS_REGION` or `AWS_DEFAULT_REGION`, otherwise `us-east-1`, which
    /// most other stores accept.
    pub region: Option<String>,
    /// Credentials.
    pub credentials: Credentials,
    /// Whether the bucket is part of the path instead of the host name (where it is added if
    /// missing). True works with every store except the newest AWS regions; for an endpoint with an
    /// IP address, the bucket is always in the path.
    pub path_style: bool,
    /// Prefix of all objects.
    pub base_path: String,
    /// Time limit for a call, including retries.
    pub api_call_timeout: Duration,
    /// Number of concurrent calls.
    pub connections_max: usize,
    /// Number of retries within the time limit of a call.
    pub retries_max: usize,
    /// How the server encrypts what it stores; `None` for the bucket's own rule.
    pub encryption: Option<S3Encryption>,
    /// The storage class of new chunks; `None` for the bucket's own.
    pub storage_class: Option<String>,
    /// The retention of new objects; `None` for the bucket's own.
    pub lock: Option<ObjectLock>,
}

impl S3Config {
    /// Uses the default for everything except the bucket.
    pub fn new(bucket: &str) -> Self {
        Self {
            bucket: bucket.to_owned(),
            endpoint: None,
            region: None,
            credentials: Credentials::Environment,
            path_style: true,
            base_path: String::new(),
            api_call_timeout: Duration::from_secs(180),
            connections_max: 50,
            retries_max: 10,
            encryption: None,
            storage_class: None,
            lock: None,
        }
    }
}

/// A configuration error that is detected without a request.
#[derive(Debug, thiserror::Error)]
pub enum S3ConfigError {
    /// The bucket is missing.
    #[error("Configuration for S3 backup store is incomplete. bucketName must not be empty.")]
    BucketMissing,
    /// The base path begins or ends with a slash, or is otherwise invalid.
    #[error("s3.basePath: {0}")]
    BasePath(#[from] InvalidPath),
    /// The number of connections or the time limit is zero.
    #[error("s3.{0} must be greater than zero")]
    Zero(&'static str),
    /// The keys of the selected profile cannot be used.
    #[error("{0}")]
    Profile(#[from] ProfileError),
    /// The client rejects the combination of settings.
    #[error("S3 client cannot be set up for endpoint {endpoint}, region {region}: {detail}")]
    Client {
        /// The configured endpoint.
        endpoint: String,
        /// The configured region.
        region: String,
        /// The client's message.
        detail: String,
    },
}

impl CloudBlobStore {
    /// Configures the client of an S3 bucket. Sends no request; use [`crate::probe`] to check
    /// whether it works.
    pub fn s3(config: &S3Config) -> Result<Self, S3ConfigError> {
        if config.bucket.is_empty() {
            return Err(S3ConfigError::BucketMissing);
        }
        if config.connections_max == 0 {
            return Err(S3ConfigError::Zero("maxConcurrentConnections"));
        }
        if config.api_call_timeout.is_zero() {
            return Err(S3ConfigError::Zero("apiCallTimeout"));
        }
        let base = BasePath::of_cloud(&config.base_path)?;
        let profile = Profiles::of_environment();
        let default = || "(default)".to_owned();
        let clients = clients(config, &profile)?.map_err(|e| S3ConfigError::Client {
            endpoint: config.endpoint.clone().unwrap_or_else(default),
            region: config.region.clone().unwrap_or_else(default),
            detail: e.to_string(),
        })?;
        let server = config.endpoint.as_deref().map(server).unwrap_or_default();
        let place = format!("S3 bucket {}", config.bucket);
        let limits = Limits {
            call_timeout: config.api_call_timeout,
            connections_max: config.connections_max,
        };
        Ok(Self::new(
            Provider::S3,
            clients,
            base,
            (&place, &server),
            &limits,
        ))
    }
}

/// The server in the words for a location. An endpoint with a password is wrong, but the password
/// must not appear in a log.
pub(crate) fn server(endpoint: &str) -> String {
    match (endpoint.split_once("://"), endpoint.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, host))) => format!(" at {scheme}://{host}"),
        _ => format!(" at {endpoint}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::BlobStore;

    #[test]
    fn a_configuration_that_cannot_work_is_refused() {
        assert!(matches!(
            CloudBlobStore::s3(&S3Config::new("")),
            Err(S3ConfigError::BucketMissing)
        ));
        let slash = S3Config {
            base_path: "/a".into(),
            ..S3Config::new("b")
        };
        assert!(matches!(
            CloudBlobStore::s3(&slash),
            Err(S3ConfigError::BasePath(_))
        ));
        let zero = S3Config {
            connections_max: 0,
            ..S3Config::new("b")
        };
        assert!(matches!(
            CloudBlobStore::s3(&zero),
            Err(S3ConfigError::Zero(_))
        ));
    }

    #[test]
    fn no_secret_is_printed() {
        let credentials = Credentials::Given {
            access_key: "AKIA".into(),
            secret_key: "hush".into(),
        };
        let endpoint = Some("http://user:hush@localhost:1".to_owned());
        let config = S3Config {
            credentials,
            endpoint,
            ..S3Config::new("b")
        };
        let store = CloudBlobStore::s3(&config).unwrap();
        let shown = format!("{:?} {store:?} {}", config.credentials, store.location());
        assert!(
            !shown.contains("hush") && !shown.contains("AKIA"),
            "{shown}"
        );
    }
}
