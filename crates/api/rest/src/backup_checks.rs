//! Verifications and rehearsals of backups. They run on the broker that keeps the backups, so that
//! all gateways show the same ones.

use axum::http::StatusCode;
use skep_admin::checks::{Check, Kind};
use skep_admin::{ListBackupChecks, Operation, StartBackupCheck};
use skep_dispatch::Leader;
use skep_protocol::PartitionId;

use crate::admin::call_on;
use crate::asked::{Asked, Json};
use crate::backups::{Accepted, id};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// A verification or rehearsal of a backup.
    BackupCheck {
        backup_id: String,
        /// `VERIFICATION` or `REHEARSAL`.
        kind: &'static str,
        /// `RUNNING`, `PASSED` or `FAILED`.
        state: &'static str,
        started_ms: u64,
        /// The findings, or why it failed; null while it runs.
        detail: Option<String>,
    }
}

/// Starts a verification.
pub async fn verify(asked: Asked, (): ()) -> Result<Accepted<BackupCheck>, Problem> {
    start(&asked, Kind::Verification).await
}

/// Starts a rehearsal.
pub async fn rehearse(asked: Asked, (): ()) -> Result<Accepted<BackupCheck>, Problem> {
    start(&asked, Kind::Rehearsal).await
}

/// Lists the recent checks, newest first.
pub async fn list(asked: Asked, (): ()) -> Result<Json<Vec<BackupCheck>>, Problem> {
    let checks = call_keeper(&asked, ListBackupChecks {}).await?;
    Ok(Json(checks.into_iter().map(shown).collect()))
}

async fn start(asked: &Asked, kind: Kind) -> Result<Accepted<BackupCheck>, Problem> {
    let id = id(asked)?;
    let check = call_keeper(asked, StartBackupCheck { id, kind }).await?;
    Ok(Accepted(shown(check)))
}

async fn call_keeper<O: Operation>(asked: &Asked, operation: O) -> Result<O::Output, Problem> {
    let keeper = asked.gateway.brokers.topology().leader(PartitionId(1));
    let Some(Leader::Known(keeper)) = keeper else {
        let text = "Backups are checked by the leader of partition 1, and there is none. Try again, or use 'skep backup verify' or 'skep backup rehearse'";
        return Err(Problem::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "UNAVAILABLE",
            text,
        ));
    };
    call_on(asked, Some(keeper), operation).await
}

fn shown(check: Check) -> BackupCheck {
    let (state, detail) = match check.outcome {
        None => ("RUNNING", None),
        Some(Ok(findings)) => ("PASSED", Some(findings)),
        Some(Err(reason)) => ("FAILED", Some(reason)),
    };
    BackupCheck {
        backup_id: check.backup_id.to_string(),
        kind: match check.kind {
            Kind::Verification => "VERIFICATION",
            Kind::Rehearsal => "REHEARSAL",
        },
        state,
        started_ms: check.started_ms,
        detail,
    }
}
