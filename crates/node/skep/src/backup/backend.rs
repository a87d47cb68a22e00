//! Backups through a broker or in the store, behind one interface.

use skep_admin::Relation;
use skep_backup::{BackupId, BackupState};

use crate::backup::api::Api;
use crate::backup::reference::{self, BackupReference};
use crate::backup::report::Report;
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::failure::{Code, Failure};

/// The source of information about backups.
pub enum Backend {
    /// A broker's management API.
    Api(Box<Api>),
    /// The configured store.
    Store(Store),
}

impl Backend {
    pub async fn open(source: &BackupSource<'_>) -> Result<Backend, Failure> {
        if source.store.is_some() {
            Store::open(source).await.map(Backend::Store)
        } else {
            Ok(Backend::Api(Box::new(Api::new(source.target).await?)))
        }
    }

    pub async fn list(&self) -> Result<Vec<Report>, Failure> {
        match self {
            Backend::Api(api) => api.list().await,
            Backend::Store(store) => store.list().await,
        }
    }

    /// The abandoned backups. A list is useful without them.
    pub async fn abandoned(&self) -> Vec<skep_admin::BackupOverview> {
        let history = match self {
            Backend::Api(api) => api.history(Some(u64::MAX)).await,
            Backend::Store(store) => store.history(u64::MAX).await,
        };
        let mut abandoned = history.unwrap_or_default().backups;
        abandoned.retain(|backup| backup.relation == Relation::Abandoned);
        abandoned
    }

    /// The id of the given backup. A base backup is the latest only if there is no other.
    pub async fn find(&self, named: BackupReference) -> Result<BackupId, Failure> {
        match named {
            BackupReference::Id(id) => Ok(id),
            BackupReference::Latest => {
                let all = self.list().await?;
                let asked_for = reference::highest(&all, |one| !one.backup_id.is_base());
                asked_for.or_else(|_| reference::highest(&all, |_| true))
            }
        }
    }

    /// The status of a backup, even if it does not exist.
    pub async fn status(&self, id: BackupId) -> Result<Report, Failure> {
        match self {
            Backend::Api(api) => api.show(id).await,
            Backend::Store(store) => store.show(id).await,
        }
    }

    pub async fn show(&self, id: BackupId) -> Result<Report, Failure> {
        let report = self.status(id).await?;
        match report.has_state(BackupState::DoesNotExist) {
            true => Err(not_found(id)),
            false => Ok(report),
        }
    }

    pub async fn delete(&self, id: BackupId) -> Result<(), Failure> {
        match self {
            Backend::Api(api) => api.delete(id).await,
            Backend::Store(store) => store.delete(id).await,
        }
    }
}

/// The failure for a backup that does not exist.
pub fn not_found(id: BackupId) -> Failure {
    let text = format!("there is no backup {id}. 'skep backup list' lists all backups");
    Failure::new(Code::NotFound, text)
}
