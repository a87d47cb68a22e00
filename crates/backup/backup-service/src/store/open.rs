//! From the settings of a backup store to the store.

use std::sync::Arc;

use skep_blob::{
    AppendOnlyStore, AzureConfig, AzureCredentials, BlobRef, CloudBlobStore, Credentials,
    EncryptionGuard, GcsConfig, GuardedStore, LocalBlobStore, LockMode, MasterKey, ObjectLock,
    ReadOnlyStore, S3Config, S3Encryption, SealedStore, StoreCheck, UnusableStore,
};
use skep_config::{
    AzureKeys, AzureStoreConfig, BackupConfig, BackupStoreConfig, GcsStoreConfig, S3StoreConfig,
    ServerSideEncryption,
};

use crate::error::SetupError;
use crate::store::key::read_key;

/// What a store is opened for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To put backups there: what is to be created when it is missing is created.
    Write,
    /// To delete, verify or repair existing backups: no container or key ring is created.
    Maintain,
    /// To look for backups: nothing can be written, and a mistyped name is an error.
    Read,
    /// To ask once, without retries, whether the configuration can be right.
    Ask,
}

/// Opens the store read-only, without sending any request.
pub fn open_blob_store(config: &BackupStoreConfig) -> Result<BlobRef, SetupError> {
    open_store(config, Purpose::Read)
}

/// Opens the store without sending any request.
pub fn open_store(config: &BackupStoreConfig, purpose: Purpose) -> Result<BlobRef, SetupError> {
    let Layers { store, key, .. } = open_layers(config, purpose)?;
    let store: BlobRef = match purpose {
        Purpose::Write => return Ok(for_writing(store, key, false)),
        Purpose::Maintain => store,
        Purpose::Read | Purpose::Ask => Arc::new(ReadOnlyStore::new(store)),
    };
    Ok(match key {
        Some(key) => Arc::new(SealedStore::existing(store, key)),
        None => store,
    })
}

fn for_writing(store: BlobRef, key: Option<MasterKey>, allow_unencrypted: bool) -> BlobRef {
    let view: BlobRef = match key {
        Some(key) => Arc::new(SealedStore::new(store, key)),
        None => store,
    };
    let guard = EncryptionGuard::new(Arc::clone(&view), allow_unencrypted);
    Arc::new(GuardedStore::new(view, Arc::new(guard)))
}

fn for_broker(store: BlobRef, key: Option<MasterKey>, backup: &BackupConfig) -> BlobRef {
    // Below the encryption, so that it also applies to key rings.
    let store: BlobRef = match backup.append_only {
        true => Arc::new(AppendOnlyStore::new(store)),
        false => store,
    };
    for_writing(store, key, backup.allow_unencrypted)
}

/// Opens the store as a broker would, for a check.
pub(super) fn open_for_check(
    config: &BackupStoreConfig,
    backup: Option<&BackupConfig>,
) -> Result<StoreCheck, SetupError> {
    let Layers { store, cloud, key } = open_layers(config, Purpose::Write)?;
    Ok(StoreCheck {
        store,
        cloud,
        key,
        append_only: backup.is_some_and(|backup| backup.append_only),
        allow_unencrypted: backup.is_some_and(|backup| backup.allow_unencrypted),
    })
}

/// The bucket of a store in a cloud, without retries. It is below the encryption, so that a write
/// creates no key ring.
pub(super) fn open_bucket(config: &BackupStoreConfig, backup: &BackupConfig) -> Option<BlobRef> {
    let bucket = Arc::new(open_layers(config, Purpose::Ask).ok()?.cloud?);
    Some(match backup.append_only {
        true => Arc::new(AppendOnlyStore::new(bucket)),
        false => bucket,
    })
}

/// A store without client-side encryption, and the key for that.
struct Layers {
    store: BlobRef,
    cloud: Option<CloudBlobStore>,
    key: Option<MasterKey>,
}

fn open_layers(config: &BackupStoreConfig, purpose: Purpose) -> Result<Layers, SetupError> {
    let refused = |reason: String| SetupError::BackupStore {
        kind: kind(config),
        reason,
    };
    let cloud = match config {
        BackupStoreConfig::Filesystem(path) => {
            let opened = match purpose {
                Purpose::Write | Purpose::Maintain => LocalBlobStore::open(path),
                Purpose::Read | Purpose::Ask => LocalBlobStore::existing(path),
            };
            let opened = opened.map_err(SetupError::blob("FILESYSTEM"))?;
            return Ok(Layers {
                store: Arc::new(opened),
                cloud: None,
                key: None,
            });
        }
        BackupStoreConfig::Provided(store) => {
            return Ok(Layers {
                store: Arc::clone(store),
                cloud: None,
                key: None,
            });
        }
        BackupStoreConfig::S3(s3) => {
            let config = s3_config(s3, purpose);
            CloudBlobStore::s3(&config).map_err(|error| refused(error.to_string()))?
        }
        BackupStoreConfig::Gcs(gcs) => {
            let config = gcs_config(gcs, purpose);
            CloudBlobStore::gcs(&config).map_err(|error| refused(error.to_string()))?
        }
        BackupStoreConfig::Azure(azure) => {
            let config = azure_config(azure, purpose);
            CloudBlobStore::azure(&config).map_err(|error| refused(error.to_string()))?
        }
        BackupStoreConfig::Sealed(store, key) => {
            let key = Some(read_key(key).map_err(refused)?);
            return Ok(Layers {
                key,
                ..open_layers(store, purpose)?
            });
        }
    };
    Ok(Layers {
        store: Arc::new(cloud.clone()),
        cloud: Some(cloud),
        key: None,
    })
}

/// The store of a broker, with the restrictions of its settings.
pub(super) fn open_for_broker(
    config: &BackupStoreConfig,
    backup: &BackupConfig,
) -> Result<BlobRef, SetupError> {
    let Layers { store, key, .. } = open_layers(config, Purpose::Write)?;
    Ok(for_broker(store, key, backup))
}

/// The store of a standby. Opening it creates nothing, and no write creates a container or a key
/// ring. For a standby that `has_data`, a directory may be missing.
pub fn open_for_standby(
    config: &BackupStoreConfig,
    backup: &BackupConfig,
    has_data: bool,
) -> Result<BlobRef, SetupError> {
    let store: BlobRef = match config {
        BackupStoreConfig::Sealed(store, key) => {
            let kind = kind(store);
            let key = read_key(key).map_err(|reason| SetupError::BackupStore { kind, reason })?;
            let store = open_for_standby(store, backup, has_data)?;
            return Ok(Arc::new(SealedStore::existing(store, key)));
        }
        BackupStoreConfig::Filesystem(path) if has_data => Arc::new(LocalBlobStore::at(path)),
        config => open_layers(config, Purpose::Read)?.store,
    };
    Ok(match backup.append_only {
        true => Arc::new(AppendOnlyStore::new(store)),
        false => store,
    })
}

/// The store of encrypted backups as it is, and its key; `None` if backups are not encrypted.
pub fn open_keys(
    config: &BackupStoreConfig,
    purpose: Purpose,
) -> Result<Option<(BlobRef, MasterKey)>, SetupError> {
    let BackupStoreConfig::Sealed(store, key) = config else {
        return Ok(None);
    };
    let master = read_key(key).map_err(|reason| SetupError::BackupStore {
        kind: kind(store),
        reason,
    })?;
    Ok(Some((open_store(store, purpose)?, master)))
}

/// The value of `zeebe.broker.data.backup.store`.
pub(super) fn kind(config: &BackupStoreConfig) -> &'static str {
    match config {
        BackupStoreConfig::Filesystem(_) => "FILESYSTEM",
        BackupStoreConfig::S3(_) => "S3",
        BackupStoreConfig::Gcs(_) => "GCS",
        BackupStoreConfig::Azure(_) => "AZURE",
        BackupStoreConfig::Provided(_) => "PROVIDED",
        BackupStoreConfig::Sealed(store, _) => kind(store),
    }
}

/// Replaces a store that could not be opened: a missing directory may still appear, but another
/// configuration needs a restart.
pub(super) fn unopened(
    config: &BackupStoreConfig,
    backup: &BackupConfig,
    error: &SetupError,
) -> BlobRef {
    let (config, key) = match config {
        BackupStoreConfig::Sealed(store, key) if let Ok(key) = read_key(key) => {
            (&**store, Some(key))
        }
        other => (other, None),
    };
    match config {
        BackupStoreConfig::Filesystem(path) => {
            for_broker(Arc::new(LocalBlobStore::at(path)), key, backup)
        }
        other => Arc::new(UnusableStore::new(other.place(), error.to_string())),
    }
}

fn s3_config(s3: &S3StoreConfig, purpose: Purpose) -> S3Config {
    let credentials = match &s3.keys {
        Some((access, secret)) => Credentials::Given {
            access_key: access.reveal().to_owned(),
            secret_key: secret.reveal().to_owned(),
        },
        None => Credentials::Environment,
    };
    let encryption = s3.encryption.as_ref().map(|encryption| match encryption {
        ServerSideEncryption::Store => S3Encryption::Store,
        ServerSideEncryption::Kms { key_id, dual } => S3Encryption::Kms {
            key_id: key_id.clone(),
            dual: *dual,
        },
        ServerSideEncryption::Customer(key) => S3Encryption::Customer(key.reveal().to_owned()),
    });
    let lock = s3.object_lock.map(|lock| ObjectLock {
        mode: match lock.compliance {
            true => LockMode::Compliance,
            false => LockMode::Governance,
        },
        days: lock.days,
    });
    let defaults = S3Config::new(&s3.bucket_name);
    S3Config {
        endpoint: s3.endpoint.clone(),
        region: s3.region.clone(),
        credentials,
        path_style: s3.force_path_style_access,
        base_path: s3.base_path.clone().unwrap_or_default(),
        api_call_timeout: s3.api_call_timeout,
        connections_max: s3.max_concurrent_connections,
        retries_max: retries(purpose, defaults.retries_max),
        encryption,
        storage_class: s3.storage_class.clone(),
        lock,
        ..defaults
    }
}

fn gcs_config(gcs: &GcsStoreConfig, purpose: Purpose) -> GcsConfig {
    let defaults = GcsConfig::new(&gcs.bucket_name);
    GcsConfig {
        host: gcs.host.clone(),
        base_path: gcs.base_path.clone().unwrap_or_default(),
        authenticated: gcs.authenticated,
        retries_max: retries(purpose, defaults.retries_max),
        ..defaults
    }
}

fn azure_config(azure: &AzureStoreConfig, purpose: Purpose) -> AzureConfig {
    let defaults = AzureConfig::new(&azure.endpoint, &azure.account, &azure.container);
    AzureConfig {
        creates_container: azure.create_container
            && matches!(purpose, Purpose::Write | Purpose::Ask),
        credentials: match &azure.credentials {
            AzureKeys::Key(key) => AzureCredentials::Key(key.reveal().to_owned()),
            AzureKeys::Signature(token) => AzureCredentials::Signature(token.reveal().to_owned()),
            AzureKeys::Environment => AzureCredentials::Environment,
        },
        retries_max: retries(purpose, defaults.retries_max),
        ..defaults
    }
}

fn retries(purpose: Purpose, default: usize) -> usize {
    match purpose {
        Purpose::Ask => 0,
        Purpose::Write | Purpose::Maintain | Purpose::Read => default,
    }
}
