//! `skep restore`.

pub mod arguments;
pub mod choice;
pub mod cluster;
mod dropped;
pub mod instances;
mod report;

use std::io::IsTerminal;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use skep_admin::Dropped;
use skep_backup::{Cancel, PartitionId, Progress, RestoreError};
use skep_backup_service::store::open_blob_store;
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_data_dir::{DataDirState, inspect_data_dir, is_drill_data, set_drill_data};
use skep_recovery::diverged::archived_after;
use skep_recovery::restore::{
    Erased, LayoutSource, Outcome, RestoreRequest, Restored, WantedPoint, restore,
};
use tracing::{info, warn};

use self::arguments::{OfflineArguments, Verb};
use self::choice::RestoreChoice;
use self::cluster::Cluster;
use crate::addressing::Target;
use crate::configuration::Configuration;
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::noun::Noun;
use crate::{configuration, dev_folder, logging};

/// How long a dry run reads the log archive to count the dropped work.
const PREVIEW_COUNT_LIMIT: Duration = Duration::from_secs(60);
/// The same for a restore, whose broker waits meanwhile.
const COUNT_LIMIT: Duration = Duration::from_secs(5);

/// Runs the selected operation.
pub async fn run(target: &Target, noun: Noun<Verb, OfflineArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::Offline) {
        Verb::Offline(arguments) => {
            target.refuse_options("this restores a data directory. Use 'skep restore cluster', or leave out the option")?;
            let configuration = own_or_of_developer(arguments.config.config.as_deref())?;
            restore_directory(arguments, configuration, logging::begin_plain).await
        }
        Verb::Cluster {
            point,
            facts,
            cluster,
        } => Cluster::new(target, cluster)
            .await?
            .restore(&point, facts)
            .await
            .map(drop),
        Verb::Undo {
            restore,
            facts,
            cluster,
        } => {
            Cluster::new(target, cluster)
                .await?
                .undo(&restore, facts)
                .await
        }
        Verb::DiscardPrevious { restore, cluster } => {
            Cluster::new(target, cluster)
                .await?
                .discard_previous(&restore)
                .await
        }
        Verb::Instances(arguments) => instances::run(target, &arguments).await,
    }
}

/// Restores the data directory in place of running a broker, with a broker's log format.
pub async fn offline(arguments: OfflineArguments) -> Result<(), Failure> {
    let configuration = configuration::of_broker(arguments.config.config.as_deref())?;
    restore_directory(arguments, configuration, |_| _ = logging::begin()).await
}

/// The configuration of `skep dev` if no store is configured, and nothing points to another broker.
fn own_or_of_developer(
    file: Option<&std::path::Path>,
) -> Result<Configuration<BrokerConfig>, Failure> {
    let own = dev_folder::configuration_here(file)?;
    if own.read.backup.store.is_some() || dev_folder::backups_here().is_none() {
        return Ok(own);
    }
    let folder = dev_folder::FOLDER;
    let of_dev = configuration::of_developer(file, &dev_folder::storage_presets(folder.as_ref()))?;
    if of_dev.read.data.directory != dev_folder::data_directory() || of_dev.read.cluster.size() > 1
    {
        return Ok(own);
    }
    eprintln!("note: no backup store is configured; using the folder of 'skep dev', {folder}");
    Ok(of_dev)
}

/// Restores the data directory, or prints what would be done.
async fn restore_directory(
    arguments: OfflineArguments,
    configuration: Configuration<BrokerConfig>,
    begin_logging: fn(bool),
) -> Result<(), Failure> {
    let (choice, timeline) = (arguments.point.choice()?, arguments.point.timeline);
    let configuration = configuration.with_drill(arguments.drill);
    begin_logging(arguments.output.json);
    for warning in &configuration.warnings {
        warn!("{warning}");
    }
    let options = Options {
        timeline,
        nonce: &arguments.nonce,
        dry_run: arguments.dry_run,
        layout: layout_source(match arguments.configured_layout {
            true => LayoutSource::Configuration,
            false => LayoutSource::Automatic,
        })?,
        defers_history: arguments.defer_history,
        restores_identity: arguments.restore_identity,
        restores_erased: arguments.restore_erased,
    };
    let config = &configuration.read;
    let (restored, store) = restore_configured(config, choice, options).await?;
    let limit = match restored.outcome {
        Outcome::WouldDo { .. } => Some(PREVIEW_COUNT_LIMIT),
        // Production goes on beside a drill, so nothing is dropped.
        Outcome::Done if !config.is_drill => Some(COUNT_LIMIT),
        _ => None,
    };
    let mut dropped = None;
    if let Some(limit) = limit {
        dropped = count_dropped(&store, (choice.wanted(), timeline), limit).await?;
    }
    match &dropped {
        Some(dropped) if dropped.work.is_empty() && !dropped::has_gap(dropped) => {
            info!("{}", dropped::NOTHING_ARCHIVED)
        }
        Some(dropped) => {
            let remedy = (!arguments.dry_run).then(|| dropped::remedy(dropped));
            let text = dropped::text(dropped) + &remedy.unwrap_or_default();
            arguments.output.print(format_args!("{text}"))?;
        }
        None => {}
    }
    arguments.output.result(&serde_json::json!({
        "dryRun": arguments.dry_run,
        "directory": config.data.directory.display().to_string(),
        "backupId": restored.point.backup,
        "notes": restored.notes,
        "dropped": dropped,
    }))
}

/// Counts the archived work after a restore point. The restore does not depend on it.
async fn count_dropped(
    store: &BlobRef,
    point: (WantedPoint, Option<u32>),
    limit: Duration,
) -> Result<Option<Dropped>, Failure> {
    let mut interrupts = Interrupts::listen()?;
    let counted = tokio::select! {
        counted = Box::pin(archived_after(store, point, limit)) => counted,
        _ = interrupts.next() => return Ok(None),
    };
    let counted = counted.inspect_err(|error| {
        let reason = crate::text::line(&error.to_string());
        warn!("The work after the restore point cannot be counted: {reason}");
    });
    Ok(counted.ok())
}

/// The given source, unless the variable of `--configured-layout` is set.
pub fn layout_source(given: LayoutSource) -> Result<LayoutSource, Failure> {
    Ok(match is_set("ZEEBE_RESTORE_CONFIGURED_LAYOUT")? {
        true => LayoutSource::Configuration,
        false => given,
    })
}

/// Whether `--defer-history` or its variable is set.
fn deferral(is_given: bool, config: &BrokerConfig) -> Result<bool, Failure> {
    let defers = is_given || is_set("ZEEBE_RESTORE_DEFER_HISTORY")?;
    if defers && config.index.as_ref().is_some_and(|it| !it.backup) {
        let text = "--defer-history needs zeebe.broker.index.backup, or retention could delete the history before it is restored. Enable that, or restore without the option";
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(defers)
}

fn is_set(variable: &str) -> Result<bool, Failure> {
    let value = std::env::var(variable).unwrap_or_default();
    match &*value.trim().to_ascii_lowercase() {
        "" | "false" => Ok(false),
        "true" => Ok(true),
        _ => Err(Failure::new(
            Code::Usage,
            format!("{variable} is '{value}'; expected true or false"),
        )),
    }
}

/// How a data directory is restored.
pub struct Options<'a> {
    pub timeline: Option<u32>,
    pub nonce: &'a str,
    pub dry_run: bool,
    pub layout: LayoutSource,
    pub defers_history: bool,
    pub restores_identity: bool,
    pub restores_erased: bool,
}

impl Options<'_> {
    /// Adds what the environment asks for.
    fn request(
        self,
        config: &BrokerConfig,
        choice: RestoreChoice,
    ) -> Result<RestoreRequest, Failure> {
        Ok(RestoreRequest {
            layout: self.layout,
            defers_history: deferral(self.defers_history, config)?,
            keeps_identity: !(self.restores_identity || is_set("ZEEBE_RESTORE_IDENTITY")?),
            erased: match self.restores_erased || is_set("ZEEBE_RESTORE_ERASED")? {
                true => Erased::Returns,
                false => Erased::StaysErased,
            },
            patience: skep_recovery::restore::OUTAGE_PATIENCE,
            timeline: self.timeline,
            point: choice.wanted(),
            nonce: self.nonce.to_owned(),
            dry_run: self.dry_run,
        })
    }
}

/// The same with a configuration that has been read, after logging has started. Also returns the
/// store that it has read.
pub async fn restore_configured(
    config: &BrokerConfig,
    choice: RestoreChoice,
    options: Options<'_>,
) -> Result<(Restored, BlobRef), Failure> {
    let Some(store) = &config.backup.store else {
        return Err(Failure::new(
            Code::Usage,
            "No backup store configured, cannot restore from backup. Use the configuration of the broker that took it \
             (zeebe.broker.data.backup.store and the keys below it)",
        ));
    };
    // The store is opened but not probed: probing writes, and read permission must be enough for a
    // restore.
    let store = open_blob_store(store)?;
    let request = options.request(config, choice)?;
    let dry_run = request.dry_run;
    info!(
        store = %store.location(),
        directory = %config.data.directory.display(),
        "Starting to restore from {}", report::wanted(choice, request.point)
    );
    let mut interrupts = Interrupts::listen()?;
    // A repeated restore changes nothing, and must not mark a directory that production uses.
    let is_new = matches!(
        inspect_data_dir(&config.data.directory),
        Ok(DataDirState::Empty | DataDirState::Interrupted)
    );
    let cancel = Cancel::new();
    let mut restoring = pin!(restore(
        config,
        &store,
        &request,
        progress(),
        cancel.clone()
    ));
    let restored = tokio::select! {
        restored = &mut restoring => restored,
        signal = interrupts.next() => {
            info!(signal, "stopping the restore");
            cancel.cancel();
            tokio::select! {
                restored = restoring => restored,
                // A store that does not respond prevents a regular end.
                _ = interrupts.next() => return Err(stopped_at_once()),
            }
        }
    };
    let restored = restored?;
    if config.is_drill {
        mark_for_drill(config, is_new, dry_run)?;
    }
    if request.defers_history && is_new {
        info!(
            "The broker will restore any deferred history while it runs. Keep this backup store configured until HISTORY_RESTORING has left its health"
        );
    }
    report::say(&restored, config, &request);
    Ok((restored, store.clone()))
}

fn mark_for_drill(config: &BrokerConfig, is_new: bool, dry_run: bool) -> Result<(), Failure> {
    if is_new && !dry_run {
        set_drill_data(&config.data.directory, true)?;
    } else if !is_new && !is_drill_data(&config.data.directory)? {
        warn!(
            "the directory was restored earlier, and not for a drill, so a normal broker can start on it. Restore into an empty one"
        );
    }
    Ok(())
}

fn progress() -> Arc<dyn Progress> {
    if std::io::stderr().is_terminal() {
        Arc::new(Bar::new())
    } else {
        Arc::new(Lines::default())
    }
}

fn stopped_at_once() -> Failure {
    Failure::new(
        Code::Restore(RestoreError::Cancelled.exit_code()),
        "the restore was stopped immediately. Run it again: it removes what it has written and starts over",
    )
}

/// One progress bar for all partitions.
struct Bar(ProgressBar);

impl Bar {
    fn new() -> Bar {
        let style =
            ProgressStyle::with_template("{wide_bar} {bytes}/{total_bytes} {bytes_per_sec} {eta}");
        let bar = ProgressBar::new(0);
        Bar(match style {
            Ok(style) => bar.with_style(style),
            Err(_) => bar,
        })
    }
}

impl Progress for Bar {
    fn begin(&self, _: PartitionId, _: u64, bytes: u64) {
        self.0.inc_length(bytes);
    }

    fn advance(&self, _: PartitionId, _: u64, bytes: u64) {
        self.0.inc(bytes);
    }
}

/// Logs a line for every tenth, if there is no terminal.
#[derive(Default)]
struct Lines {
    total: AtomicU64,
    done: AtomicU64,
}

impl Lines {
    /// The number of completed tenths before and after `bytes` more.
    fn count(&self, bytes: u64) -> (u64, u64) {
        let before = self.done.fetch_add(bytes, Ordering::Relaxed);
        let total = self.total.load(Ordering::Relaxed).max(1);
        let tenth =
            |done: u64| u64::try_from(u128::from(done) * 10 / u128::from(total)).unwrap_or(10);
        (tenth(before), tenth(before + bytes))
    }
}

impl Progress for Lines {
    fn begin(&self, partition: PartitionId, chunks: u64, bytes: u64) {
        self.total.fetch_add(bytes, Ordering::Relaxed);
        info!(%partition, chunks, bytes, "restoring a partition");
    }

    fn begin_journal(&self, partition: PartitionId, bytes: u64) {
        self.total.fetch_add(bytes, Ordering::Relaxed);
        info!(%partition, bytes, "a partition has archived log to replay");
    }

    fn advance(&self, _: PartitionId, _: u64, bytes: u64) {
        let (before, after) = self.count(bytes);
        if after > before {
            info!("restore progress: {} %", after * 10);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_logged_in_tenths() {
        let lines = Lines::default();
        lines.begin(PartitionId(1), 4, 60);
        lines.begin(PartitionId(2), 4, 40);
        assert_eq!(lines.count(9), (0, 0));
        assert_eq!(lines.count(1), (0, 1));
        assert_eq!(lines.count(90), (1, 10));
    }

    #[test]
    fn an_empty_backup_has_no_progress_to_divide_by() {
        assert_eq!(Lines::default().count(0), (0, 0));
    }

    #[test]
    fn the_bar_has_a_valid_template() {
        assert!(
            ProgressStyle::with_template("{wide_bar} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
                .is_ok()
        );
    }
}
