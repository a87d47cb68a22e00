//! The settings of an Azure container, which may also come as a connection string.

use crate::{ConfigError, Secret, Source};

/// A container of Azure Blob Storage.
#[derive(Debug, Clone)]
pub struct AzureStoreConfig {
    /// Name of the container.
    pub container: String,
    /// Whether brokers create the container if it is missing.
    pub create_container: bool,
    /// URL of the account's blob storage.
    pub endpoint: String,
    /// Name of the account.
    pub account: String,
    /// Credentials.
    pub credentials: AzureKeys,
}

/// The credentials for Azure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AzureKeys {
    /// A key of the account.
    Key(Secret),
    /// A shared access signature.
    Signature(Secret),
    /// Those of the environment.
    Environment,
}

/// The well-known account of the emulator on this machine, which `UseDevelopmentStorage` means.
const EMULATOR: &str = "DefaultEndpointsProtocol=http;AccountName=devstoreaccount1;\
     AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==;\
     BlobEndpoint=http://127.0.0.1:10000/devstoreaccount1";

/// What is wrong, and what to set.
fn incomplete(what: &str) -> ConfigError {
    ConfigError::Incomplete(format!(
        "Configuration for AZURE backup store is incomplete. {what}"
    ))
}

impl AzureStoreConfig {
    pub(super) fn from_source(source: &Source) -> Result<AzureStoreConfig, ConfigError> {
        let text =
            |key: &str| source.optional_text(&format!("zeebe.broker.data.backup.azure.{key}"));
        let container = text("basePath")?.ok_or_else(|| {
            incomplete(
                "basePath must not be empty: set zeebe.broker.data.backup.azure.basePath \
                 (ZEEBE_BROKER_DATA_BACKUP_AZURE_BASEPATH) to the name of the container.",
            )
        })?;
        let create_container = source.boolean("zeebe.broker.data.backup.azure.createContainer")?;
        let place = match text("connectionString")? {
            Some(connection) => of_connection(&connection)?,
            None => {
                let key = text("accountKey")?;
                let signature = text("sasToken.value")?;
                let (name, endpoint) = (text("accountName")?, text("endpoint")?);
                if key.is_some() && name.is_none() {
                    return Err(incomplete(
                        "accountKey and accountName belong together: set zeebe.broker.data.backup.azure.accountName, too.",
                    ));
                }
                let endpoint = endpoint.or_else(|| name.as_deref().map(endpoint_of));
                let Some(endpoint) = endpoint else {
                    return Err(incomplete(
                        "Set zeebe.broker.data.backup.azure.connectionString, or azure.endpoint with the address of the account's blob storage.",
                    ));
                };
                Place {
                    account: name.or_else(|| account_of(&endpoint)),
                    endpoint,
                    credentials: credentials(key, signature),
                }
            }
        };
        let account = place.account.ok_or_else(|| {
            incomplete("The account is unknown: set zeebe.broker.data.backup.azure.accountName.")
        })?;
        Ok(AzureStoreConfig {
            container,
            create_container,
            endpoint: place.endpoint,
            account,
            credentials: place.credentials,
        })
    }
}

/// An account and how to access it.
struct Place {
    endpoint: String,
    account: Option<String>,
    credentials: AzureKeys,
}

fn credentials(key: Option<String>, signature: Option<String>) -> AzureKeys {
    match (key, signature) {
        (Some(key), _) => AzureKeys::Key(Secret::new(&key)),
        (None, Some(signature)) => AzureKeys::Signature(Secret::new(&signature)),
        (None, None) => AzureKeys::Environment,
    }
}

fn endpoint_of(account: &str) -> String {
    format!("https://{account}.blob.core.windows.net")
}

/// The account is the first part of the host's name or, if that has no name, of the path.
fn account_of(endpoint: &str) -> Option<String> {
    let url = url::Url::parse(endpoint).ok()?;
    let account = match url.domain().filter(|name| *name != "localhost") {
        Some(name) => name.split('.').next(),
        None => url.path_segments()?.next(),
    };
    account
        .filter(|account| !account.is_empty())
        .map(str::to_owned)
}

/// Reads a connection string: names and values, joined with `;`.
fn of_connection(text: &str) -> Result<Place, ConfigError> {
    let pairs = text.split(';').filter_map(|pair| pair.split_once('='));
    let pairs: Vec<(&str, &str)> = pairs.collect();
    let value = |name: &str| {
        let mut pairs = pairs.iter();
        let found = pairs.find(|(found, _)| found.trim().eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.trim().to_owned())
    };
    if value("UseDevelopmentStorage").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return of_connection(EMULATOR);
    }
    let account = value("AccountName");
    let of_suffix = || {
        let protocol = value("DefaultEndpointsProtocol").unwrap_or_else(|| "https".to_owned());
        let suffix = value("EndpointSuffix").unwrap_or_else(|| "core.windows.net".to_owned());
        let account = account.as_deref()?;
        Some(format!("{protocol}://{account}.blob.{suffix}"))
    };
    let endpoint = value("BlobEndpoint").or_else(of_suffix).ok_or_else(|| {
        incomplete(
            "azure.connectionString has neither AccountName nor BlobEndpoint: copy it whole from the account's page 'Access keys'.",
        )
    })?;
    Ok(Place {
        account: account.or_else(|| account_of(&endpoint)),
        endpoint,
        credentials: credentials(value("AccountKey"), value("SharedAccessSignature")),
    })
}
