//! A bucket of Google Cloud Storage: its configuration.
//!
//! The XML interface is used, which emulators and private endpoints have at the same address.

use std::sync::Arc;
use std::time::Duration;

use object_store::StaticCredentialProvider;
use object_store::gcp::{GcpCredential, GcpCredentialProvider, GoogleCloudStorageBuilder};

use crate::cloud::{Clients, Limits};
use crate::connect::{Checksum, Connector, retries};
use crate::credentials::Asked;
use crate::provider::Provider;
use crate::s3::server;
use crate::{BasePath, CloudBlobStore, InvalidPath};

/// The variable with the file of the credentials, as in Google's own clients.
const CREDENTIALS_FILE: &str = "GOOGLE_APPLICATION_CREDENTIALS";

/// How to access a bucket of Google Cloud Storage.
#[derive(Clone, Debug)]
pub struct GcsConfig {
    /// The bucket, which must exist.
    pub bucket: String,
    /// URL of the server; `None` for Google's.
    pub host: Option<String>,
    /// Prefix of all objects.
    pub base_path: String,
    /// Whether there are credentials to send: those of `GOOGLE_APPLICATION_CREDENTIALS`, of the
    /// user, or of this machine. Emulators need none.
    pub authenticated: bool,
    /// Time limit for a call, including retries.
    pub api_call_timeout: Duration,
    /// Number of concurrent calls.
    pub connections_max: usize,
    /// Number of retries within the time limit of a call.
    pub retries_max: usize,
}

impl GcsConfig {
    /// Uses the default for everything except the bucket.
    pub fn new(bucket: &str) -> Self {
        Self {
            bucket: bucket.to_owned(),
            host: None,
            base_path: String::new(),
            authenticated: true,
            api_call_timeout: Duration::from_secs(180),
            connections_max: 16,
            retries_max: 10,
        }
    }
}

/// A configuration error that is detected without a request.
#[derive(Debug, thiserror::Error)]
pub enum GcsConfigError {
    /// The base path is invalid.
    #[error("gcs.basePath: {0}")]
    BasePath(#[from] InvalidPath),
    /// The file with the credentials is missing, or of a kind that is not supported. The client's
    /// own message may quote the file.
    #[error(
        "the credentials in {file} cannot be used: set {CREDENTIALS_FILE} to the JSON key of a service account, or to what 'gcloud auth application-default login' writes. Files of type external_account (workload identity federation) and impersonated_service_account are not supported"
    )]
    Credentials {
        /// The file.
        file: String,
    },
    /// The certificates of this machine cannot be used.
    #[error("{0}")]
    Connections(object_store::Error),
}

impl CloudBlobStore {
    /// Configures the client of a bucket of Google Cloud Storage. Sends no request; use
    /// [`crate::probe`] to check whether it works.
    pub fn gcs(config: &GcsConfig) -> Result<Self, GcsConfigError> {
        let file = std::env::var(CREDENTIALS_FILE).ok();
        Self::gcs_with(config, file.filter(|file| !file.is_empty()))
    }

    /// `file` has the credentials, unless they are those of the user or this machine.
    fn gcs_with(config: &GcsConfig, file: Option<String>) -> Result<Self, GcsConfigError> {
        let base = BasePath::of_cloud(&config.base_path)?;
        let connector = Connector::of_store(config.api_call_timeout, Checksum::Md5);
        let mut builder = GoogleCloudStorageBuilder::new()
            .with_bucket_name(&config.bucket)
            .with_retry(retries(config.api_call_timeout, config.retries_max))
            .with_http_connector(connector.map_err(GcsConfigError::Connections)?);
        if let Some(host) = &config.host {
            builder = builder.with_base_url(host.trim_end_matches('/'));
        }
        let credentials = match config.authenticated {
            true => {
                let mut asking = builder.clone();
                if let Some(file) = &file {
                    asking = asking.with_application_credentials(file);
                }
                let asking = asking.build().map_err(|_| GcsConfigError::Credentials {
                    file: file.unwrap_or_else(|| "~/.config/gcloud".to_owned()),
                })?;
                Asked::new(asking.credentials()) as GcpCredentialProvider
            }
            false => Arc::new(StaticCredentialProvider::new(GcpCredential {
                bearer: String::new(),
            })),
        };
        let client = builder.with_credentials(credentials).build();
        let client = client.map_err(GcsConfigError::Connections)?;
        let clients = Clients {
            client: Arc::new(client),
            single: None,
            s3_writer: None,
        };
        let place = format!("Google Cloud Storage bucket {}", config.bucket);
        let server = config.host.as_deref().map(server).unwrap_or_default();
        let limits = Limits {
            call_timeout: config.api_call_timeout,
            connections_max: config.connections_max,
        };
        Ok(Self::new(
            Provider::Gcs,
            clients,
            base,
            (&place, &server),
            &limits,
        ))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn credentials_of_another_kind_are_refused_without_quoting_them() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("key.json");
        std::fs::write(
            &file,
            r#"{"type": "external_account", "private_key": "hushhush"}"#,
        )
        .unwrap();
        let file = file.to_str().unwrap().to_owned();
        let config = GcsConfig {
            host: Some("http://127.0.0.1:9".to_owned()),
            ..GcsConfig::new("backups")
        };
        let refused = CloudBlobStore::gcs_with(&config, Some(file.clone())).unwrap_err();
        let shown = format!("{refused} {refused:?}");
        assert!(shown.contains(&file) && !shown.contains("hush"), "{shown}");
        assert!(shown.contains("workload identity federation"), "{shown}");
    }
}
