//! Where backups go: the settings of each kind of store.

mod azure;
mod key;

use std::path::PathBuf;
use std::time::Duration;

use crate::{ConfigError, Secret, Source};

pub use azure::{AzureKeys, AzureStoreConfig};
pub use key::BackupKeyConfig;

/// A backup store.
#[derive(Debug, Clone)]
pub enum BackupStoreConfig {
    /// A directory, which must exist.
    Filesystem(PathBuf),
    /// A bucket of an S3-compatible server.
    S3(S3StoreConfig),
    /// A bucket of Google Cloud Storage.
    Gcs(GcsStoreConfig),
    /// A container of Azure Blob Storage.
    Azure(AzureStoreConfig),
    /// A store that the caller has opened, such as a simulated one.
    Provided(skep_blob::BlobRef),
    /// One of the others, in which everything is encrypted with this key.
    Sealed(Box<BackupStoreConfig>, BackupKeyConfig),
}

/// A bucket of Google Cloud Storage.
#[derive(Debug, Clone)]
pub struct GcsStoreConfig {
    /// Name of the bucket.
    pub bucket_name: String,
    /// Address of the server; `None` for Google's.
    pub host: Option<String>,
    /// Prefix of all names.
    pub base_path: Option<String>,
    /// Whether credentials are sent; an emulator needs none.
    pub authenticated: bool,
}

/// A bucket of an S3-compatible server.
#[derive(Debug, Clone)]
pub struct S3StoreConfig {
    /// Name of the bucket.
    pub bucket_name: String,
    /// Address of the server; `None` for the region's AWS endpoint.
    pub endpoint: Option<String>,
    /// Region.
    pub region: Option<String>,
    /// Access key and secret key; `None` to take them from the environment.
    pub keys: Option<(Secret, Secret)>,
    /// Timeout of a call, including retries.
    pub api_call_timeout: Duration,
    /// Whether the bucket's name is part of the path instead of the host name.
    pub force_path_style_access: bool,
    /// Prefix of all keys.
    pub base_path: Option<String>,
    /// Maximum number of concurrent calls.
    pub max_concurrent_connections: usize,
    /// How the server encrypts objects; `None` for the bucket's own rule.
    pub encryption: Option<ServerSideEncryption>,
    /// Storage class of new objects; `None` for the bucket's own.
    pub storage_class: Option<String>,
    /// Retention of new objects; `None` for the bucket's own.
    pub object_lock: Option<ObjectLockConfig>,
}

/// How an S3 server encrypts objects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServerSideEncryption {
    /// With keys of the store.
    Store,
    /// With a key of a key management service.
    Kms {
        /// Id of the key; `None` for the account's own.
        key_id: Option<String>,
        /// Whether objects are encrypted twice.
        dual: bool,
    },
    /// With a key that every request brings along, as Base64.
    Customer(Secret),
}

/// A retention of new objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObjectLockConfig {
    /// Whether nobody may end it early, instead of only those with a special permission.
    pub compliance: bool,
    /// How long objects are kept from when they are written.
    pub days: u32,
}

/// The storage classes whose objects can be read at once.
const STORAGE_CLASSES: [&str; 7] = [
    "STANDARD",
    "STANDARD_IA",
    "ONEZONE_IA",
    "INTELLIGENT_TIERING",
    "GLACIER_IR",
    "REDUCED_REDUNDANCY",
    "EXPRESS_ONEZONE",
];

/// The longest retention: whoever types more has mistaken the unit.
const LOCK_DAYS_MAX: u64 = 36_500;

impl BackupStoreConfig {
    /// Where it is, in words for the operator.
    pub fn place(&self) -> String {
        match self {
            BackupStoreConfig::Filesystem(path) => {
                let whole = std::path::absolute(path);
                whole.as_deref().unwrap_or(path).display().to_string()
            }
            BackupStoreConfig::S3(s3) => format!("S3 bucket {}", s3.bucket_name),
            BackupStoreConfig::Gcs(gcs) => {
                format!("Google Cloud Storage bucket {}", gcs.bucket_name)
            }
            BackupStoreConfig::Azure(azure) => format!("Azure container {}", azure.container),
            BackupStoreConfig::Provided(store) => store.location(),
            BackupStoreConfig::Sealed(store, _) => store.place(),
        }
    }

    /// Replaces the bucket or directory, and keeps the encryption.
    pub fn replace_backend(&mut self, backend: skep_blob::BlobRef) {
        match self {
            BackupStoreConfig::Sealed(store, _) => store.replace_backend(backend),
            _ => *self = BackupStoreConfig::Provided(backend),
        }
    }

    /// Reads and checks the settings; `None` if no store is configured.
    pub fn from_source(source: &Source) -> Result<Option<BackupStoreConfig>, ConfigError> {
        let (store, key) = (Self::plain(source)?, BackupKeyConfig::from_source(source)?);
        Ok(match (store, key) {
            (Some(store), Some(key)) => Some(BackupStoreConfig::Sealed(Box::new(store), key)),
            (store, _) => store,
        })
    }

    fn plain(source: &Source) -> Result<Option<BackupStoreConfig>, ConfigError> {
        let key = "zeebe.broker.data.backup.store";
        let kind = source.text(key)?;
        match kind.trim().to_ascii_uppercase().as_str() {
            "NONE" => Ok(None),
            "S3" => s3(source).map(|s3| Some(BackupStoreConfig::S3(s3))),
            "GCS" => gcs(source).map(|gcs| Some(BackupStoreConfig::Gcs(gcs))),
            "AZURE" => AzureStoreConfig::from_source(source)
                .map(|azure| Some(BackupStoreConfig::Azure(azure))),
            "FILESYSTEM" => {
                let path = source.optional_text("zeebe.broker.data.backup.filesystem.basePath")?.ok_or_else(|| {
                ConfigError::Incomplete(
                    "Configuration for FILESYSTEM backup store is incomplete. basePath must not be empty: set \
                     zeebe.broker.data.backup.filesystem.basePath (ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH) to an existing directory."
                        .to_owned(),
                )
            })?;
                Ok(Some(BackupStoreConfig::Filesystem(path.into())))
            }
            _ => Err(source.wrong(key, &kind, "NONE, S3, GCS, AZURE or FILESYSTEM")),
        }
    }
}

fn s3(source: &Source) -> Result<S3StoreConfig, ConfigError> {
    let bucket_name = source
        .optional_text("zeebe.broker.data.backup.s3.bucketName")?
        .ok_or_else(|| {
            ConfigError::Incomplete(
            "Configuration for S3 backup store is incomplete. bucketName must not be empty: set \
             zeebe.broker.data.backup.s3.bucketName (ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME)."
                .to_owned(),
        )
        })?;
    let access = source.optional_text("zeebe.broker.data.backup.s3.accessKey")?;
    let secret = source.optional_text("zeebe.broker.data.backup.s3.secretKey")?;
    let base_path = source.optional_text("zeebe.broker.data.backup.s3.basePath")?;
    if let Some(path) = &base_path
        && (path.starts_with('/') || path.ends_with('/'))
    {
        return Err(source.wrong(
            "zeebe.broker.data.backup.s3.basePath",
            path,
            "a prefix without slash at its ends",
        ));
    }
    let endpoint = source.optional_text("zeebe.broker.data.backup.s3.endpoint")?;
    let region = source
        .optional_text("zeebe.broker.data.backup.s3.region")?
        .or_else(|| source.variable("AWS_REGION").map(str::to_owned))
        .or_else(|| source.variable("AWS_DEFAULT_REGION").map(str::to_owned));
    // A profile may have a region, too.
    let of_profile = source.variable("AWS_PROFILE").is_some();
    if endpoint.is_none() && region.is_none() && !of_profile {
        return Err(ConfigError::Incomplete(
            "Configuration for S3 backup store is incomplete. Set zeebe.broker.data.backup.s3.endpoint \
             (ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT), or zeebe.broker.data.backup.s3.region or AWS_REGION from which it follows."
                .to_owned(),
        ));
    }
    Ok(S3StoreConfig {
        bucket_name,
        endpoint,
        region,
        keys: access
            .zip(secret)
            .map(|(access, secret)| (Secret::new(&access), Secret::new(&secret))),
        api_call_timeout: source.duration("zeebe.broker.data.backup.s3.apiCallTimeout")?,
        force_path_style_access: source
            .boolean("zeebe.broker.data.backup.s3.forcePathStyleAccess")?,
        base_path,
        max_concurrent_connections: source.number(
            "zeebe.broker.data.backup.s3.maxConcurrentConnections",
            1,
            1024,
        )? as usize,
        encryption: encryption(source)?,
        storage_class: storage_class(source)?,
        object_lock: object_lock(source)?,
    })
}

fn encryption(source: &Source) -> Result<Option<ServerSideEncryption>, ConfigError> {
    let key = "zeebe.broker.data.backup.s3.serverSideEncryption";
    let kind = source.optional_text(key)?;
    let customer = source.optional_text("zeebe.broker.data.backup.s3.ssecKey")?;
    let key_id = source.optional_text("zeebe.broker.data.backup.s3.kmsKeyId")?;
    if let Some(customer) = customer {
        if kind.is_some() || key_id.is_some() {
            return Err(ConfigError::Incomplete(format!(
                "s3.ssecKey is a kind of encryption of its own: remove {key} and s3.kmsKeyId, or s3.ssecKey."
            )));
        }
        if !is_key(&customer) {
            let expected = "a key of 256 bits as Base64, such as 'openssl rand -base64 32' prints";
            return Err(source.wrong("zeebe.broker.data.backup.s3.ssecKey", &customer, expected));
        }
        let endpoint = source.optional_text("zeebe.broker.data.backup.s3.endpoint")?;
        if endpoint.is_some_and(|endpoint| is_overheard(&endpoint)) {
            return Err(ConfigError::Incomplete(
                "s3.ssecKey goes with every request, which zeebe.broker.data.backup.s3.endpoint would send unencrypted: \
                 use an address with https://."
                    .to_owned(),
            ));
        }
        return Ok(Some(ServerSideEncryption::Customer(Secret::new(&customer))));
    }
    let (kind, key_id) = match (kind, key_id) {
        (None, None) => return Ok(None),
        (None, key_id) => ("aws:kms".to_owned(), key_id),
        (Some(kind), key_id) => (kind, key_id),
    };
    match kind.trim().to_ascii_lowercase().as_str() {
        "aes256" if key_id.is_none() => Ok(Some(ServerSideEncryption::Store)),
        "aws:kms" => Ok(Some(ServerSideEncryption::Kms {
            key_id,
            dual: false,
        })),
        "aws:kms:dsse" => Ok(Some(ServerSideEncryption::Kms { key_id, dual: true })),
        _ => {
            let expected = "AES256 (without s3.kmsKeyId), aws:kms or aws:kms:dsse";
            Err(source.wrong(key, &kind, expected))
        }
    }
}

/// Whether requests to this address leave the machine without encryption.
fn is_overheard(endpoint: &str) -> bool {
    let Some(rest) = endpoint.strip_prefix("http://") else {
        return false;
    };
    let is_near = ["127.", "localhost", "[::1]"];
    !is_near.iter().any(|near| rest.starts_with(near))
}

/// Whether this is Base64 of 32 bytes.
fn is_key(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_alphanumeric() || c == '+' || c == '/';
    let digits = text.strip_suffix('=').unwrap_or_default();
    digits.len() == 43 && digits.chars().all(is_digit)
}

fn storage_class(source: &Source) -> Result<Option<String>, ConfigError> {
    let key = "zeebe.broker.data.backup.s3.storageClass";
    let Some(class) = source.optional_text(key)? else {
        return Ok(None);
    };
    let class = class.trim().to_ascii_uppercase();
    match STORAGE_CLASSES.contains(&&*class) {
        true => Ok(Some(class)),
        false => {
            let classes = STORAGE_CLASSES.join(", ");
            let expected = format!(
                "one of {classes}: a restore can read no archive, and new backups need old objects"
            );
            Err(source.wrong(key, &class, &expected))
        }
    }
}

fn object_lock(source: &Source) -> Result<Option<ObjectLockConfig>, ConfigError> {
    let key = "zeebe.broker.data.backup.s3.objectLockMode";
    let days = source.number(
        "zeebe.broker.data.backup.s3.objectLockDays",
        0,
        LOCK_DAYS_MAX,
    )?;
    let mode = source.text(key)?;
    let compliance = match mode.trim().to_ascii_uppercase().as_str() {
        "COMPLIANCE" => true,
        "GOVERNANCE" => false,
        _ => return Err(source.wrong(key, &mode, "GOVERNANCE or COMPLIANCE")),
    };
    Ok((days > 0).then_some(ObjectLockConfig {
        compliance,
        days: days as u32,
    }))
}

fn gcs(source: &Source) -> Result<GcsStoreConfig, ConfigError> {
    let bucket_name = source.optional_text("zeebe.broker.data.backup.gcs.bucketName")?;
    let bucket_name = bucket_name.ok_or_else(|| {
        ConfigError::Incomplete(
            "Configuration for GCS backup store is incomplete. bucketName must not be empty: set \
             zeebe.broker.data.backup.gcs.bucketName (ZEEBE_BROKER_DATA_BACKUP_GCS_BUCKETNAME)."
                .to_owned(),
        )
    })?;
    // Zeebe does not mind slashes at the ends, and takes a single one for none.
    let key = "zeebe.broker.data.backup.gcs.basePath";
    let base_path = source.optional_text(key)?.filter(|path| path != "/");
    let trimmed = base_path.as_deref().map(|path| path.trim_matches('/'));
    if let (Some(path), Some("")) = (&base_path, trimmed) {
        return Err(source.wrong(key, path, "a prefix that is more than slashes"));
    }
    let key = "zeebe.broker.data.backup.gcs.auth";
    let auth = source.text(key)?;
    let authenticated = match auth.trim().to_ascii_uppercase().as_str() {
        "AUTO" => true,
        "NONE" => false,
        _ => return Err(source.wrong(key, &auth, "AUTO or NONE")),
    };
    Ok(GcsStoreConfig {
        bucket_name,
        host: source.optional_text("zeebe.broker.data.backup.gcs.host")?,
        base_path: trimmed.map(str::to_owned),
        authenticated,
    })
}
