//! Runtime backups below `/cluster/v2`: those of `/v2`, as the backups of one physical tenant.

use crate::asked::{Asked, Json};
use crate::backups::{self, Accepted, BackupsState, PartitionBackup, RuntimeBackup, TakeBackup};
use crate::problem::Problem;
use crate::shape::answers;
use crate::whole_cluster::PHYSICAL_TENANT;

/// The query parameter that selects a physical tenant.
pub const TENANT: &str = "physicalTenantId";

answers! {
    /// A backup that is being taken.
    ClusterTakenBackup { physical_tenants: Vec<TenantTakenBackup> }
    /// The same for one physical tenant.
    TenantTakenBackup {
        physical_tenant_id: &'static str,
        backup_id: i64,
        outcome: &'static str,
        reason: Option<String>,
    }
    /// A backup of the cluster.
    ClusterBackup {
        backup_id: i64,
        state: String,
        failure_reason: Option<String>,
        physical_tenants: Vec<TenantBackup>,
    }
    /// A physical tenant's part of a backup.
    TenantBackup {
        physical_tenant_id: &'static str,
        state: String,
        failure_reason: Option<String>,
        details: Vec<PartitionBackup>,
    }
    /// The latest checkpoints and backups.
    ClusterBackupsState { physical_tenants: Vec<TenantBackupsState> }
    /// The same for one physical tenant.
    TenantBackupsState { physical_tenant_id: &'static str, state: BackupsState }
}

fn wrap(backup: RuntimeBackup) -> ClusterBackup {
    ClusterBackup {
        backup_id: backup.backup_id,
        state: backup.state.clone(),
        failure_reason: backup.failure_reason.clone(),
        physical_tenants: vec![TenantBackup {
            physical_tenant_id: PHYSICAL_TENANT,
            state: backup.state,
            failure_reason: backup.failure_reason,
            details: backup.details,
        }],
    }
}

/// Takes a backup.
pub async fn take(asked: Asked, sent: TakeBackup) -> Result<Accepted<ClusterTakenBackup>, Problem> {
    let Accepted(taken) = backups::take(asked, sent).await?;
    let physical_tenants = vec![TenantTakenBackup {
        physical_tenant_id: PHYSICAL_TENANT,
        backup_id: taken.backup_id,
        outcome: "TRIGGERED",
        reason: None,
    }];
    Ok(Accepted(ClusterTakenBackup { physical_tenants }))
}

/// Lists backups, the newest first.
pub async fn list(asked: Asked, (): ()) -> Result<Json<Vec<ClusterBackup>>, Problem> {
    let Json(all) = backups::list(asked, ()).await?;
    Ok(Json(all.into_iter().map(wrap).collect()))
}

/// Gets a backup.
pub async fn get(asked: Asked, (): ()) -> Result<Json<ClusterBackup>, Problem> {
    Ok(Json(wrap(backups::get(asked, ()).await?.0)))
}

/// Deletes a backup.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    backups::delete(asked, ()).await
}

/// Gets the backup state.
pub async fn state(asked: Asked, (): ()) -> Result<Json<ClusterBackupsState>, Problem> {
    let Json(state) = backups::state(asked, ()).await?;
    let physical_tenants = vec![TenantBackupsState {
        physical_tenant_id: PHYSICAL_TENANT,
        state,
    }];
    Ok(Json(ClusterBackupsState { physical_tenants }))
}

/// Resets the backup state.
pub async fn reset_state(asked: Asked, (): ()) -> Result<(), Problem> {
    backups::reset_state(asked, ()).await
}
