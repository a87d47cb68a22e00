//! A container of Azure Blob Storage: its configuration.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use object_store::azure::{AzureConfigKey, AzureCredentialProvider, MicrosoftAzureBuilder};

use crate::azure_container::Container;
use crate::cloud::{Clients, Limits};
use crate::connect::{Checksum, Connector, retries};
use crate::credentials::Asked;
use crate::provider::Provider;
use crate::s3::server;
use crate::{BasePath, CloudBlobStore};

/// The source of the credentials.
#[derive(Clone, PartialEq, Eq)]
pub enum AzureCredentials {
    /// A key of the account, as Base64.
    Key(String),
    /// A shared access signature.
    Signature(String),
    /// From the environment: `AZURE_CLIENT_ID`, `AZURE_TENANT_ID` with `AZURE_CLIENT_SECRET` or
    /// `AZURE_FEDERATED_TOKEN_FILE`, or the machine's identity.
    Environment,
}

impl fmt::Debug for AzureCredentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(_) => f.write_str("Key(***)"),
            Self::Signature(_) => f.write_str("Signature(***)"),
            Self::Environment => f.write_str("Environment"),
        }
    }
}

/// How to access a container.
#[derive(Clone, Debug)]
pub struct AzureConfig {
    /// The container.
    pub container: String,
    /// Whether to create the container if it is missing.
    pub creates_container: bool,
    /// URL of the account's blob storage.
    pub endpoint: String,
    /// Name of the account.
    pub account: String,
    /// Credentials.
    pub credentials: AzureCredentials,
    /// Time limit for a call, including retries.
    pub api_call_timeout: Duration,
    /// Number of concurrent calls.
    pub connections_max: usize,
    /// Number of retries within the time limit of a call.
    pub retries_max: usize,
}

impl AzureConfig {
    /// Uses the default for everything else.
    pub fn new(endpoint: &str, account: &str, container: &str) -> Self {
        Self {
            container: container.to_owned(),
            creates_container: false,
            endpoint: endpoint.to_owned(),
            account: account.to_owned(),
            credentials: AzureCredentials::Environment,
            api_call_timeout: Duration::from_secs(180),
            connections_max: 16,
            retries_max: 10,
        }
    }
}

/// A configuration error that is detected without a request.
#[derive(Debug, thiserror::Error)]
#[error(
    "the client for the container {container} at {endpoint} cannot be set up: azure.endpoint must be a URL, azure.accountKey Base64, and azure.sasToken.value pairs joined with &"
)]
pub struct AzureConfigError {
    container: String,
    endpoint: String,
}

impl CloudBlobStore {
    /// Configures the client of a container of Azure Blob Storage. Sends no request; use
    /// [`crate::probe`] to check whether it works.
    pub fn azure(config: &AzureConfig) -> Result<Self, AzureConfigError> {
        Self::azure_with(config, MicrosoftAzureBuilder::from_env())
    }

    fn azure_with(
        config: &AzureConfig,
        environment: MicrosoftAzureBuilder,
    ) -> Result<Self, AzureConfigError> {
        // The client's own messages may quote keys.
        let refused = |_| AzureConfigError {
            container: config.container.clone(),
            endpoint: server(&config.endpoint)
                .trim_start_matches(" at ")
                .to_owned(),
        };
        let endpoint = config.endpoint.trim_end_matches('/');
        let connector = Connector::of_store(config.api_call_timeout, Checksum::None);
        let connector = connector.map_err(refused)?;
        let builder = match &config.credentials {
            AzureCredentials::Key(key) => MicrosoftAzureBuilder::new().with_access_key(key),
            AzureCredentials::Signature(signature) => {
                MicrosoftAzureBuilder::new().with_config(AzureConfigKey::SasKey, signature)
            }
            AzureCredentials::Environment => environment,
        };
        let builder = builder
            .with_account(&config.account)
            .with_endpoint(endpoint.to_owned())
            .with_container_name(&config.container)
            .with_allow_http(true)
            .with_retry(retries(config.api_call_timeout, config.retries_max))
            .with_http_connector(connector.clone());
        let asking = builder.clone().build().map_err(refused)?;
        let credentials: AzureCredentialProvider = Asked::new(asking.credentials());
        let client = builder.with_credentials(Arc::clone(&credentials)).build();
        let clients = Clients {
            client: Arc::new(client.map_err(refused)?),
            single: None,
            s3_writer: None,
        };
        let limits = Limits {
            call_timeout: config.api_call_timeout,
            connections_max: config.connections_max,
        };
        let place = format!("Azure container {}", config.container);
        let place = (&*place, &*server(endpoint));
        let store = Self::new(
            Provider::Azure,
            clients,
            BasePath::default(),
            place,
            &limits,
        );
        Ok(match config.creates_container {
            true => store.with_container(Container::new(
                format!("{endpoint}/{}", config.container),
                config.account.clone(),
                credentials,
                connector,
            )),
            false => store,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_key_is_refused_without_showing_it() {
        let config = AzureConfig {
            credentials: AzureCredentials::Key("hush, this is no Base64".to_owned()),
            ..AzureConfig::new("http://user:hush@127.0.0.1:9/one", "one", "backups")
        };
        let refused = CloudBlobStore::azure(&config).map(drop).unwrap_err();
        let shown = format!("{refused} {refused:?} {:?}", config.credentials);
        assert!(
            shown.contains("azure.accountKey") && !shown.contains("hush"),
            "{shown}"
        );
    }
}
