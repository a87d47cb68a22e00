//! Keeps users and rights over a restore, and lets a locked-out administrator back in.
//!
//! **Invariants**
//! - Every broker has saved the identity before the restore is committed, and no change of it is
//!   acknowledged after that (`skep_cluster::identity_gate`).
//! - The saved identity is applied once: the state remembers the restore. So every broker may send
//!   it, at every start.
//! - Write access to a data directory is the only proof that the way back in accepts.

pub(crate) mod stored;
pub(crate) mod tables;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures::future::BoxFuture;
use skep_admin::{Reply, RequestError};
use skep_backup::RestoreError;
use skep_config::BrokerConfig;
use skep_data_dir::{AdminRequest, AdminResponse, IdentityFile, KeptIdentity, Places};
use skep_system::clock::now_ms;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::facts::{FactSets, Partitions, Restoration, Unmerged};
use crate::in_place::places;

/// For reading the identity. It outlasts an election, and twice that is within the timeout of an order.
const READ_TIMEOUT: Duration = Duration::from_secs(4);
/// Pause before a failed read or replacement is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// One of so many failed replacements is logged; the first ones only wait for a leader.
const RETRIES_PER_WARNING: u64 = 40;
/// How often a broker looks for a request.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a request may wait for the broker, and then for its execution.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

const FROM_COPY: &str = "Partition 1 does not answer, so the users, roles, authorizations and tenants are kept as another partition has them. Changes from just before the outage may be missing.";

const NOT_UNDONE: &str = "that restore did not keep the users and rights, so after an undo of the data alone, earlier passwords and revoked rights stay valid. Add --restore-identity (restoreIdentity) to undo both";

/// The identity of the running cluster. Errors are texts for operators.
pub trait Identity: Send + Sync {
    /// All of it, with every change that was acknowledged before the call. With `accepts_copy`, a
    /// partition other than the first may answer, which can lack the latest changes. `None` if the
    /// cluster never had any.
    fn snapshot(&self, accepts_copy: bool) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>>;

    /// Replaces all of it, unless that was done for this restore before.
    fn replace<'a>(
        &'a self,
        snapshot: &'a [u8],
        restore_id: &'a str,
    ) -> BoxFuture<'a, Result<(), String>>;

    /// Makes a user or a client an administrator.
    fn appoint<'a>(&'a self, request: &'a AdminRequest) -> BoxFuture<'a, Result<(), String>>;
}

/// A broker's part in carrying identity and the other [facts](crate::facts) over a restore.
pub struct Keeper {
    identity: Box<dyn Identity>,
    /// `None` on a standby.
    partitions: Option<Box<dyn Partitions>>,
    places: Places,
    /// Whether the broker is known to serve clients without credentials.
    is_open: bool,
    /// The restore that this data comes from, and the identity from before it.
    kept: Option<(String, Vec<u8>)>,
}

impl Keeper {
    /// Reads what the last restore has kept. A broker must not start if this fails.
    pub fn open(
        config: &BrokerConfig,
        identity: Box<dyn Identity>,
        partitions: Option<Box<dyn Partitions>>,
    ) -> Result<Keeper, RestoreError> {
        let kept = KeptIdentity::read(&config.data.directory)?.map(|kept| {
            let snapshot = BASE64_STANDARD.decode(kept.snapshot);
            snapshot.map(|snapshot| (kept.restore_id, snapshot))
        });
        let damaged = |error| RestoreError::Internal(format!("{}: {error}", KeptIdentity::NAME));
        let gateway = config.gateway.as_ref();
        Ok(Keeper {
            identity,
            partitions,
            places: places(config),
            is_open: gateway.is_some_and(|gateway| gateway.authentication.is_none()),
            kept: kept.transpose().map_err(damaged)?,
        })
    }

    /// The restore whose kept identity a partition must have before its identity is used.
    fn restore_id(&self) -> Option<String> {
        self.kept.as_ref().map(|(id, _)| id.clone())
    }

    /// Whether a restore keeps the identity. Adds what the operator should know to `notes`.
    pub(crate) async fn decide(
        &self,
        restore_identity: bool,
        undone: Option<&str>,
        notes: &mut Vec<String>,
    ) -> Reply<bool> {
        let (keeps, note) = match restore_identity {
            true => (
                false,
                "Users, roles, authorizations and tenants go back too: earlier passwords and revoked rights become valid again.",
            ),
            false => match self.snapshot().await {
                Ok((None, _)) if self.is_open => return Ok(true),
                Ok((None, _)) => (
                    true,
                    "The cluster has never stored users or rights, so it takes those of the restored data.",
                ),
                // The current identity is not known to descend from the one before that restore.
                Ok(_)
                    if !self.is_open
                        && undone.is_some()
                        && undone != self.restore_id().as_deref() =>
                {
                    return Err(RequestError::Conflict(NOT_UNDONE.to_owned()));
                }
                Ok((_, false)) => (
                    true,
                    "The current users, roles, authorizations and tenants are kept; --restore-identity takes those of the restored data instead.",
                ),
                Ok((_, true)) => (true, FROM_COPY),
                // A cluster in which they decide nothing stays restorable without a further option.
                Err(_) if self.is_open => (
                    false,
                    "The current users, roles, authorizations and tenants cannot be read, so they go back too.",
                ),
                Err(error) => return Err(error),
            },
        };
        notes.push(note.to_owned());
        Ok(keeps)
    }

    /// The identity, and whether it is a copy. A lost partition 1 may be the reason for the restore.
    async fn snapshot(&self) -> Reply<(Option<Vec<u8>>, bool)> {
        match self.read(false).await {
            Ok(snapshot) => Ok((snapshot, false)),
            Err(_) => Ok((self.read(true).await?, true)),
        }
    }

    async fn read(&self, accepts_copy: bool) -> Reply<Option<Vec<u8>>> {
        let mut reason = "no partition answers".to_owned();
        let read = async {
            loop {
                match self.identity.snapshot(accepts_copy).await {
                    Ok(snapshot) => return snapshot,
                    Err(error) => reason = error,
                }
                sleep(RETRY_PAUSE).await;
            }
        };
        let read = timeout(READ_TIMEOUT, read).await;
        read.map_err(|_| RequestError::Conflict(format!(
            "the current users and rights cannot be read, so they cannot be kept ({reason}). To accept those of the restored data, add --restore-identity (restoreIdentity)"
        )))
    }

    /// Saves the current facts beside the data that a restore has prepared, with those that it has
    /// found in the store.
    pub(crate) async fn save(&self, restoration: Restoration, keeps_identity: bool) -> Reply<()> {
        if keeps_identity {
            self.save_identity(restoration.id.clone()).await?;
        }
        let read = match &self.partitions {
            Some(partitions) => partitions.facts().await,
            None => Ok(FactSets::new()),
        };
        let mut facts = read.map_err(RequestError::Failed)?;
        let saved = self.on_disk(move |places| {
            Unmerged::read(&places.next())?.add_to(&mut facts);
            places.keep(&restoration.keep(facts))
        });
        saved.await.map_err(RequestError::Failed)
    }

    async fn save_identity(&self, restore_id: String) -> Reply<()> {
        let (Some(snapshot), is_copy) = self.snapshot().await? else {
            return Ok(());
        };
        if is_copy {
            warn!("{FROM_COPY}");
        }
        let snapshot = BASE64_STANDARD.encode(snapshot);
        let kept = KeptIdentity {
            restore_id,
            snapshot,
        };
        let saved = self.on_disk(move |places| places.keep(&kept)).await;
        saved.map_err(RequestError::Failed)
    }

    /// Applies the kept identity, and then serves the requests in the data directory for ever.
    pub async fn run(self: Arc<Self>) {
        let mut failures = 0_u64;
        while let Some((id, snapshot)) = &self.kept
            && let Err(reason) = self.identity.replace(snapshot, id).await
        {
            failures += 1;
            if failures.is_multiple_of(RETRIES_PER_WARNING) {
                warn!(
                    id,
                    reason,
                    "the users and rights from before the restore cannot be confirmed yet; retrying"
                );
            }
            sleep(RETRY_PAUSE).await;
        }
        let mut logged = None;
        loop {
            let error = self.serve_request().await.err();
            if error.is_some() && error != logged {
                warn!(
                    error,
                    "a request of 'skep identity recover-admin' cannot be served"
                );
            }
            logged = error;
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn serve_request(&self) -> Result<(), String> {
        let Some(request) = self
            .on_disk(|places| AdminRequest::read(&places.data))
            .await?
        else {
            return Ok(());
        };
        // Removed first, so that it is never executed again after a revocation.
        self.on_disk(|places| AdminRequest::remove(&places.data))
            .await?;
        let expires_at_ms = request.expires_at_ms;
        if expires_at_ms < now_ms() {
            return Err("it has expired".to_owned());
        }
        let failure = match timeout(REQUEST_TIMEOUT, self.identity.appoint(&request)).await {
            Ok(appointed) => appointed.err(),
            Err(_) => Some("partition 1 does not answer".to_owned()),
        };
        warn!(
            id = request.id,
            failure, "the role admin was requested through the data directory"
        );
        let response = AdminResponse {
            expires_at_ms,
            failure,
        };
        self.on_disk(move |places| response.write(&places.data))
            .await
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Places) -> Result<T, RestoreError> + Send + 'static,
    ) -> Result<T, String> {
        let places = self.places.clone();
        let worked = spawn_blocking(move || work(&places)).await;
        worked
            .map_err(|error| error.to_string())?
            .map_err(|error| error.to_string())
    }
}

/// Asks the broker that runs in a data directory for the role `admin`; `None` if it does not answer.
pub async fn request_admin(
    directory: &Path,
    (id, is_client): (&str, bool),
    password_hash: Option<String>,
) -> Result<Option<AdminResponse>, RestoreError> {
    let expires_at_ms = now_ms() + REQUEST_TIMEOUT.as_secs() * 1_000;
    let id = id.to_owned();
    AdminRequest {
        id,
        is_client,
        password_hash,
        expires_at_ms,
    }
    .write(directory)?;
    for _ in 0..2 * REQUEST_TIMEOUT.as_millis() / RETRY_PAUSE.as_millis() {
        sleep(RETRY_PAUSE).await;
        let response = AdminResponse::read(directory)?;
        if response
            .as_ref()
            .is_some_and(|it| it.expires_at_ms == expires_at_ms)
        {
            AdminResponse::remove(directory)?;
            return Ok(response);
        }
    }
    AdminRequest::remove(directory).map(|()| None)
}
