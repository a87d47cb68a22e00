//! The operations that the audit log records, and the admin service that reports them.

use std::sync::Arc;

use futures::future::BoxFuture;
use skep_protocol::Actor;

use crate::instances::Mode;
use crate::standby::{ChangeOutcome, PromoteTo};
use crate::{
    Admin, BackupState, GetBackup, Point, Reply, Request, RequestError, Response, RestoreTarget,
    timestamp,
};

/// An operator's request, and its outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    /// Its kind, such as `TAKE_BACKUP`.
    pub name: &'static str,
    /// The nearest of Zeebe's operation types, to which its clients are limited.
    pub operation: &'static str,
    /// Its arguments. They never contain values of variables.
    pub description: String,
    /// Its sender, if credentials were required.
    pub actor: Option<Arc<Actor>>,
    /// Whether it was accepted, and had something to do.
    pub is_accepted: bool,
}

/// The audit log.
pub trait Auditor: Send + Sync + 'static {
    /// Queues an entry.
    fn record(&self, action: Action);

    /// Tries to make the queued entries durable. It takes a short time at most, since an operator
    /// may be repairing a cluster that has no leader.
    fn flush(&self) -> BoxFuture<'_, ()>;
}

/// Executes a request, and records it if it is audited.
pub async fn execute(
    admin: &dyn Admin,
    request: Request,
    (auditor, actor): (&dyn Auditor, Option<Arc<Actor>>),
) -> Reply<Response> {
    let Some((name, operation, description)) = describe(&request) else {
        return admin.execute(request).await;
    };
    let action = Action {
        name,
        operation,
        description,
        actor,
        is_accepted: false,
    };
    let mut open = Unanswered(auditor, Some(action));
    let is_absent = deletes_absent_backup(admin, &request).await;
    let reply = admin.execute(request).await;
    if let Some(mut action) = open.1.take() {
        let futility = reply.as_ref().ok().and_then(|response| match is_absent {
            true => Some("; it does not exist"),
            false => is_unchanged(response).then_some("; nothing has changed"),
        });
        action.is_accepted = reply.is_ok() && futility.is_none();
        action.description.extend(futility);
        if let Ok(Response::TakeNextBackup(id)) = &reply {
            action.description = format!("Backup {id}");
        }
        auditor.record(action);
    }
    auditor.flush().await;
    reply
}

/// As in Zeebe, such a deletion succeeds, so its response does not tell.
async fn deletes_absent_backup(admin: &dyn Admin, request: &Request) -> bool {
    let Request::DeleteBackup(deletion) = request else {
        return false;
    };
    match admin.execute(GetBackup { id: deletion.id }.into()).await {
        Ok(Response::GetBackup(backup)) => backup.state == BackupState::DoesNotExist,
        other => matches!(other, Err(RequestError::NotFound(_))),
    }
}

fn is_unchanged(response: &Response) -> bool {
    match response {
        Response::Promote(it) | Response::Switchover(it) | Response::Rejoin(it) => {
            it.outcome == ChangeOutcome::Unchanged
        }
        Response::AcceptEmptyStart(was_open) => !was_open,
        _ => false,
    }
}

/// Records a request that is abandoned after a timeout or a disconnection. It may take effect.
struct Unanswered<'a>(&'a dyn Auditor, Option<Action>);

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(mut action) = self.1.take() {
            action.description += "; the outcome is unknown";
            self.0.record(action);
        }
    }
}

/// The name, operation type and description of an audited request.
#[rustfmt::skip]
fn describe(request: &Request) -> Option<(&'static str, &'static str, String)> {
    use Request as R;
    let text = str::to_owned;
    Some(match request {
        R::TakeBackup(it) => ("TAKE_BACKUP", "CREATE", format!("Backup {}", it.id)),
        R::TakeNextBackup(_) => ("TAKE_BACKUP", "CREATE", text("The next backup")),
        R::DeleteBackup(it) => ("DELETE_BACKUP", "DELETE", format!("Backup {}", it.id)),
        R::ResetBackupState(_) => ("RESET_BACKUP_STATE", "UPDATE", text("A new generation of backup ids")),
        R::TakeStoreOver(_) => ("TAKE_OVER_STORE", "UPDATE", text("The backup store")),
        R::StartRestore(it) => {
            let options = [(it.restore_identity, "identity"), (it.restore_erased, "erased data")];
            ("RESTORE", "UPDATE", with(target(&it.target), &options))
        }
        R::ChangeProcessing(it) if it.is_paused => ("PAUSE_PROCESSING", "SUSPEND", text("All partitions")),
        R::ChangeProcessing(_) => ("RESUME_PROCESSING", "RESUME", text("All partitions")),
        R::CancelRestore(_) => ("CANCEL_RESTORE", "CANCEL", text("The running restore")),
        R::DiscardPrevious(it) => ("DISCARD_PREVIOUS", "DELETE", format!("The data from before the restore {}", it.restore_id)),
        R::StartInstanceRestoration(it) if it.selection.mode == Mode::Restore => {
            let selected = match &it.selection.preview_id {
                Some(id) => format!("The instances of the preview {id}"),
                None => text("The selected instances"),
            };
            ("RESTORE_INSTANCES", "CREATE", with(selected, &[(it.selection.restore_erased, "erased data")]))
        }
        R::Promote(it) if !it.dry_run => {
            let point = match it.to {
                Some(PromoteTo::At(ms)) => time(ms),
                _ => text("the newest restore point"),
            };
            let options = [(it.restore_identity, "identity"), (it.restore_erased, "erased data"), (it.force, "force")];
            ("PROMOTE", "UPDATE", with(format!("To {point}"), &options))
        }
        R::Switchover(it) if !it.dry_run => ("SWITCH_OVER", "UPDATE", text("To this site")),
        R::Rejoin(it) => ("REJOIN", "UPDATE", with(text("As a standby"), &[(it.force, "force")])),
        R::ChangeCluster(it) if !it.dry_run => {
            let goal = serde_json::to_string(&it.goal).unwrap_or_default();
            ("SCALE", "UPDATE", with(goal, &[(it.force, "force")]))
        }
        R::CancelClusterChange(it) => ("CANCEL_SCALING", "CANCEL", format!("Change {}", it.id)),
        R::RecoverCluster(it) if !it.dry_run => ("RECOVER_QUORUM", "UPDATE", with(text("From the best replicas"), &[(it.force, "force")])),
        R::AcceptEmptyStart(it) if !it.dry_run => ("ACCEPT_EMPTY_START", "UPDATE", text("Without the data in the backup store")),
        _ => return None,
    })
}

fn with(text: String, options: &[(bool, &str)]) -> String {
    let given = options.iter().filter(|(is_given, _)| *is_given);
    given.fold(text, |text, (_, name)| format!("{text}, with {name}"))
}

fn time(ms: i64) -> String {
    timestamp(ms.try_into().ok()).unwrap_or_default()
}

fn target(target: &RestoreTarget) -> String {
    let selection = match target {
        RestoreTarget::Undo(Some(id)) => return format!("Undo of the restore {id}"),
        RestoreTarget::Undo(None) => return "Undo of the latest restore".to_owned(),
        RestoreTarget::Stored(selection) => selection,
    };
    let point = match selection.point {
        Point::Backup(id) => format!("backup {id}"),
        Point::At(ms) => time(ms),
        Point::Newest => "the newest restore point".to_owned(),
        Point::LatestBackup => "the latest backup".to_owned(),
    };
    match selection.timeline {
        Some(number) => format!("To {point} of timeline {number}"),
        None => format!("To {point}"),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Sender, channel};

    use futures::FutureExt;

    use super::*;
    use crate::{AcceptEmptyStart, TakeBackup};

    struct Log(Sender<Action>);

    impl Auditor for Log {
        fn record(&self, action: Action) {
            self.0.send(action).unwrap();
        }

        fn flush(&self) -> BoxFuture<'_, ()> {
            Box::pin(async {})
        }
    }

    struct ByBackupId;

    impl Admin for ByBackupId {
        fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
            match request {
                Request::TakeBackup(TakeBackup { id: 1 }) => {
                    Box::pin(async { Ok(Response::TakeBackup(())) })
                }
                Request::TakeBackup(TakeBackup { id: 2 }) => Box::pin(std::future::pending()),
                Request::AcceptEmptyStart(_) => {
                    Box::pin(async { Ok(Response::AcceptEmptyStart(false)) })
                }
                _ => Box::pin(async { Err(RequestError::Unsupported) }),
            }
        }
    }

    #[test]
    fn every_outcome_is_recorded_but_no_dry_run() {
        let (sender, recorded) = channel();
        let log = Log(sender);
        let backups = [1, 2, 3].map(|id| Request::from(TakeBackup { id }));
        for request in backups
            .into_iter()
            .chain([true, false].map(|dry_run| AcceptEmptyStart { dry_run }.into()))
        {
            let _ = execute(&ByBackupId, request, (&log, None)).now_or_never();
        }
        let outcomes = Vec::from_iter(
            recorded
                .try_iter()
                .map(|it| (it.description, it.is_accepted)),
        );
        let expected = [
            ("Backup 1", true),
            ("Backup 2; the outcome is unknown", false),
            ("Backup 3", false),
            (
                "Without the data in the backup store; nothing has changed",
                false,
            ),
        ];
        assert_eq!(
            outcomes,
            expected.map(|(text, is_accepted)| (text.to_owned(), is_accepted))
        );
    }
}
