//! `skep backup`: through the management API of a broker, or directly with the store.

pub mod api;
mod arguments;
mod backend;
mod check_store;
mod choose;
mod copy;
pub mod find;
mod keys;
mod progress;
pub mod reference;
mod rehearse;
mod report;
mod same_cluster;
pub mod schedule;
pub mod source;
pub mod store;
mod stranger;
pub mod timeline;
mod verify;
mod wait;

use jiff::Timestamp;
use skep_backup::{BackupId, BackupState};
use skep_backup_service::scheduler::retention::Decided;

pub use self::arguments::BackupArguments;
use self::arguments::BackupCommand;
use self::backend::{Backend, not_found};
use self::reference::BackupReference;
use self::schedule::recovery_line;
use self::source::BackupSource;
use self::store::Store;
use self::verify::Verification;
use crate::addressing::Target;
use crate::consent::GuardArguments;
use crate::failure::{Code, Failure};
use crate::output;

/// Runs a subcommand.
pub async fn run(target: &Target, arguments: BackupArguments) -> Result<(), Failure> {
    let source = BackupSource {
        target,
        store: arguments.source.store,
        config: arguments.source.config,
        json: arguments.source.json,
    };
    match arguments.command.unwrap_or(BackupCommand::List) {
        BackupCommand::Take { id, wait, timeout } => {
            let id = take(&source, id).await?;
            if wait {
                wait::until_ended(&Backend::open(&source).await?, id, timeout, source.json).await?;
            } else if source.json {
                output::print_line(format_args!("{}", serde_json::json!({"backupId": id})))?;
            } else {
                output::print_line(format_args!(
                    "Backup {id} has started. 'skep backup wait {id}' waits until it is completed."
                ))?;
            }
        }
        BackupCommand::Choose {
            timeline,
            confirmation,
        } => choose::run(&source, timeline, confirmation).await?,
        BackupCommand::List => list(&source).await?,
        BackupCommand::Timeline { since } => timeline::run(&source, since).await?,
        BackupCommand::Show { id } => {
            let backend = Backend::open(&source).await?;
            let report = backend.show(backend.find(id).await?).await?;
            output::print(format_args!("{}", report::show(&report, source.json)?))?;
        }
        BackupCommand::Verify { id, sample, repair } => {
            let store = Store::open_writable(&source).await?;
            let verification = Verification {
                id: store.find_completed(id).await?,
                sample,
                repair,
                json: source.json,
            };
            let cluster = source.store.is_none().then_some(target);
            verification.run(&store, cluster).await?;
        }
        BackupCommand::CheckStore => check_store::run(&source).await?,
        BackupCommand::Copy { id, to } => copy::run(&source, id, &to).await?,
        BackupCommand::Rehearse { id, directory } => {
            rehearse::run(&source, id, directory).await?;
        }
        BackupCommand::Keys(arguments) => keys::run(&source, arguments).await?,
        BackupCommand::Find(arguments) => find::find(&source, arguments).await?,
        BackupCommand::Clean(guard) => clean(&source, &guard).await?,
        BackupCommand::Delete { id, guard } => delete(&source, id, &guard).await?,
        BackupCommand::ResetState(guard) => reset_state(&source, &guard).await?,
        BackupCommand::Wait { id, timeout } => {
            let backend = Backend::open(&source).await?;
            let id = backend.find(id).await?;
            wait::until_ended(&backend, id, timeout, source.json).await?;
        }
    }
    Ok(())
}

/// Lists the backups. A broker adds the recovery status, even if it cannot read the store.
async fn list(source: &BackupSource<'_>) -> Result<(), Failure> {
    let backend = Backend::open(source).await?;
    let api = match &backend {
        Backend::Api(api) if !source.json => Some(api),
        _ => None,
    };
    // All requests wait for the same store.
    let (mut listed, abandoned, recovery, schedule) = tokio::join!(
        backend.list(),
        backend.abandoned(),
        async { Some(api?.recovery().await) },
        async { Some(api?.schedule().await) },
    );
    if let Ok(reports) = &mut listed {
        for report in reports.iter_mut() {
            report.abandoned = abandoned
                .iter()
                .any(|one| one.backup_id == report.backup_id);
        }
        output::print(format_args!("{}", report::list(reports, source.json)?))?;
        if let Some(schedule) = &schedule {
            let next = schedule::next(schedule, Timestamp::now());
            output::print(format_args!("{next}{}", schedule::rehearsed(schedule)))?;
        }
    }
    let recovery = recovery.filter(|recovery| recovery.is_ok() || listed.is_ok());
    if let Some(line) = recovery.as_ref().and_then(recovery_line) {
        output::print_line(format_args!("\n{line}"))?;
    }
    listed.map(drop)
}

/// Takes a backup. This needs the partitions, so the store alone is not enough. Without an id, the
/// next free one is used.
async fn take(source: &BackupSource<'_>, id: Option<BackupId>) -> Result<BackupId, Failure> {
    match (Backend::open(source).await?, id) {
        (Backend::Api(api), Some(id)) => api.take(id).await.map(|()| id),
        (Backend::Api(api), None) => api.take_next().await,
        (Backend::Store(_), _) => Err(Failure::new(
            Code::Usage,
            "only a running broker can take a backup; leave out --store",
        )),
    }
}

/// Deletes a backup. This also removes the remains of an interrupted deletion if the backup no
/// longer exists. A backup with an unknown status is considered existing.
async fn delete(
    source: &BackupSource<'_>,
    id: BackupReference,
    guard: &GuardArguments,
) -> Result<(), Failure> {
    let backend = match source.store {
        Some(_) => Backend::Store(Store::open_writable(source).await?),
        None => Backend::open(source).await?,
    };
    if let Backend::Store(store) = &backend {
        store.announce();
    }
    let id = match id {
        BackupReference::Id(id) => id,
        // A repeated cleanup must not reach the base backups, on which restore points depend.
        BackupReference::Latest => {
            reference::highest(&backend.list().await?, |one| !one.backup_id.is_base())?
        }
    };
    let before = backend.status(id).await;
    let is_missing = before.is_ok_and(|report| report.has_state(BackupState::DoesNotExist));
    let is_allowed = match is_missing {
        true => !guard.dry_run,
        false => guard.allow(&format!("Delete backup {id}"))?,
    };
    if is_allowed {
        backend.delete(id).await?;
    }
    if is_missing {
        return Err(not_found(id));
    }
    if source.json {
        output::print_line(format_args!(
            "{}",
            serde_json::json!({"backupId": id, "deleted": is_allowed})
        ))?;
    } else if is_allowed {
        output::print_line(format_args!(
            "Backup {id} is deleted. Its space is freed {}, except for what other backups use.",
            match backend {
                Backend::Api(_) => "at once, or within a day if a backup is being taken",
                Backend::Store(_) =>
                    "at once, or by a deletion on another day if a backup is being taken",
            }
        ))?;
    }
    Ok(())
}

/// Resets the backup state, and names the backup that still restricts new ids.
async fn reset_state(source: &BackupSource<'_>, guard: &GuardArguments) -> Result<(), Failure> {
    let Backend::Api(api) = Backend::open(source).await? else {
        let text = "only a running cluster can reset its backup state; leave out --store";
        return Err(Failure::new(Code::Usage, text));
    };
    // A cluster that cannot be reached fails before the question.
    api.list().await?;
    if !guard.allow("Forget the ids of deleted backups")? {
        return match source.json {
            true => output::print_line(format_args!("{}", serde_json::json!({"reset": false}))),
            false => Ok(()),
        };
    }
    api.reset_state().await?;
    let highest = api
        .list()
        .await?
        .iter()
        .filter_map(|one| one.backup_id.of_api())
        .max();
    let line = match highest {
        _ if source.json => serde_json::json!({"highestBackupId": highest}).to_string(),
        Some(id) => format!(
            "The backup state is reset. While backup {id} exists, new backups need a higher id."
        ),
        None => "The backup state is reset. There are no backups; take one now.".to_owned(),
    };
    output::print_line(format_args!("{line}"))
}

/// Applies the rules for retention where the brokers may not delete.
async fn clean(source: &BackupSource<'_>, guard: &GuardArguments) -> Result<(), Failure> {
    let dry_run = guard.dry_run;
    let store = match dry_run {
        true => Store::open(source).await?,
        false => Store::open_writable(source).await?,
    };
    store.announce();
    if !dry_run && !guard.allow("Delete the backups that no rule keeps")? {
        return Ok(());
    }
    let Decided {
        superfluous,
        foreign,
    } = store.clean(dry_run).await?;
    if source.json {
        let cleaned = serde_json::json!({
            "backupIds": superfluous,
            "ofAnotherCluster": foreign,
            "deleted": !dry_run,
        });
        return output::print_line(format_args!("{cleaned}"));
    }
    if !foreign.is_empty() {
        eprintln!(
            "note: these backups stay, because they may lead to work that the current timeline does not contain: {}. Delete them if it is not needed ('skep backup timeline')",
            joined(&foreign)
        );
    }
    match (&*superfluous, dry_run) {
        ([], _) => output::print_line(format_args!("Every backup is kept by some rule")),
        (ids, true) => output::print_line(format_args!("No rule keeps {}", joined(ids))),
        (ids, false) => output::print_line(format_args!("Deleted {}", joined(ids))),
    }
}

fn joined(ids: &[BackupId]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(", ")
}
