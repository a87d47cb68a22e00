//! `skep import zeebe`: arguments, the decision to write, and exit codes.

mod progress;
mod report;

use std::io::Read;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use skep_backup::BackupId;
use skep_backup_service::store::{Purpose, open_store};
use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_system::clock::now_ms;
use skep_zeebe_import::{Converted, Destination, ImportError, Report, Request, Version};

use crate::failure::{Code, Failure};
use crate::{configuration, output, table, text};

/// A response of `GET /actuator/partitions` takes about 1 KiB for each partition.
const STATUS_BYTES_MAX: u64 = 64 << 20;

/// The engine to import from.
#[derive(Debug, Subcommand)]
pub enum ImportCommand {
    /// Turn the data directories of a paused Zeebe 8.1 to 8.8 into a backup (preview).
    #[command(after_help = "Examples:
  skep import zeebe --dry-run zeebe-0 zeebe-1 zeebe-2
  skep import zeebe --config application.yaml zeebe-0 zeebe-1 zeebe-2

Runbook: docs/guides/from-zeebe.md.")]
    Zeebe(ZeebeArguments),
}

/// The source and destination of an import.
#[derive(Debug, Args)]
pub struct ZeebeArguments {
    /// The data directory of each broker, which contains raft-partition; it is only read
    #[arg(required = true, value_name = "DIRECTORY")]
    directories: Vec<PathBuf>,
    /// Report what would be imported or refused, without using a backup store
    #[arg(long)]
    dry_run: bool,
    /// Leave out refused instances, definitions and messages
    #[arg(long)]
    skip_refused: bool,
    /// Leave out rows that belong to no instance, definition or message
    #[arg(long)]
    skip_orphans: bool,
    /// Zeebe's number of partitions; required before 8.4
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=4_095))]
    partitions: Option<u32>,
    /// A paused broker's response to GET /actuator/partitions, as proof instead of the logs;
    /// repeat it for each broker
    #[arg(long, value_name = "FILE")]
    status: Vec<PathBuf>,
    /// Zeebe's version, if neither the state nor a log has it
    #[arg(long, value_name = "VERSION")]
    zeebe_version: Option<Version>,
    /// Where the converted state is sorted [default: the system's temporary directory]
    #[arg(long, value_name = "DIRECTORY")]
    work_dir: Option<PathBuf>,
    /// Configuration file with the backup store [default: the same as the broker's]
    #[arg(long, value_name = "FILE", env = "SKEP_CONFIG")]
    config: Option<PathBuf>,
    /// Print JSON for programs, with the keys of everything that is refused
    #[arg(long)]
    json: bool,
}

pub async fn run(ImportCommand::Zeebe(arguments): ImportCommand) -> Result<(), Failure> {
    let request = Request {
        directories: arguments.directories.clone(),
        statuses: arguments
            .status
            .iter()
            .map(|path| status(path))
            .collect::<Result<_, _>>()?,
        partitions: arguments.partitions,
        version: arguments.zeebe_version,
        work_directory: arguments
            .work_dir
            .clone()
            .unwrap_or_else(std::env::temp_dir),
        now_ms: now_ms(),
    };
    let target = match arguments.dry_run {
        true => None,
        false => Some(Target::configured(arguments.config.as_deref())?),
    };
    if let Some(target) = &target {
        // Zeebe is paused, so a wrong store must not wait for the conversion.
        target.destination().await?;
    }
    let progress = progress::shown();
    let converted = tokio::task::block_in_place(|| skep_zeebe_import::convert(&request, &progress));
    drop(progress);
    let converted = converted.map_err(failure)?;
    let outcome = match (obstacle(&converted.report, &arguments), &target) {
        (Some(obstacle), _) => Err(Failure::new(Code::Refused, obstacle)),
        (None, Some(target)) => target.write(&converted).await.map(Some),
        (None, None) => Ok(None),
    };
    print(&converted.report, &outcome, arguments.json)?;
    outcome.map(drop)
}

fn status(path: &Path) -> Result<(PathBuf, String), Failure> {
    let wrong = |problem: String| {
        Failure::new(
            Code::Usage,
            format!("--status {}: {problem}", path.display()),
        )
    };
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(STATUS_BYTES_MAX).read_to_end(&mut bytes))
        .map_err(|error| wrong(error.to_string()))?;
    let text = skep_text::decode(&bytes).map_err(|error| wrong(error.to_string()))?;
    Ok((path.to_owned(), text.into_owned()))
}

/// Why nothing is written.
fn obstacle(report: &Report, arguments: &ZeebeArguments) -> Option<String> {
    let mut obstacles = Vec::new();
    if !report.refusals.is_empty() && !arguments.skip_refused {
        obstacles.push(
            "Remove the reasons of the refusals in Zeebe, or leave these out with --skip-refused.",
        );
    }
    if !report.orphans.is_empty() && !arguments.skip_orphans {
        obstacles.push(
            "If the orphaned rows remain after Zeebe was resumed and paused again, leave them out with --skip-orphans.",
        );
    }
    let lead = match arguments.dry_run {
        true => "the import would be refused",
        false => "nothing was imported",
    };
    (!obstacles.is_empty()).then(|| format!("{lead}. {}", obstacles.join(" ")))
}

/// The configuration of the cluster that will restore the backup.
struct Target {
    store: BackupStoreConfig,
    config: BrokerConfig,
}

/// A backup and the location of its store.
struct Written {
    id: BackupId,
    location: String,
}

impl Target {
    fn configured(file: Option<&Path>) -> Result<Target, Failure> {
        let configuration = configuration::of_broker(file)?;
        for warning in &configuration.warnings {
            eprintln!("warning: {}", text::lines(&warning.to_string()));
        }
        let config = configuration.read;
        let problem = match config.backup.store.clone() {
            Some(store) if !config.is_drill => return Ok(Target { store, config }),
            Some(_) => {
                "a drill does not write to its backup store. Import without the drill setting"
            }
            None => {
                "no backup store is configured. Give the new cluster's configuration with --config, or set ZEEBE_BROKER_DATA_BACKUP_STORE and the related variables"
            }
        };
        Err(Failure::new(Code::Usage, problem))
    }

    async fn destination(&self) -> Result<(Destination, String), Failure> {
        let store = open_store(&self.store, Purpose::Write)?;
        let location = store.location();
        let destination = Destination::check(store, &self.config.cluster_name, now_ms()).await;
        Ok((destination.map_err(failure)?, location))
    }

    async fn write(&self, converted: &Converted) -> Result<Written, Failure> {
        let ((destination, location), progress) = (self.destination().await?, progress::shown());
        let id = converted.upload(&destination, now_ms(), &progress).await;
        Ok(Written {
            id: id.map_err(failure)?,
            location,
        })
    }
}

fn print(
    report: &Report,
    outcome: &Result<Option<Written>, Failure>,
    json: bool,
) -> Result<(), Failure> {
    if json {
        #[derive(serde::Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Output<'a> {
            outcome: &'static str,
            backup_id: Option<BackupId>,
            #[serde(flatten)]
            report: &'a Report,
        }
        let (outcome, backup_id) = match outcome {
            Ok(Some(written)) => ("COMPLETED", Some(written.id)),
            Ok(None) => ("DRY_RUN", None),
            Err(failure) if failure.code() == Code::Refused => ("REFUSED", None),
            Err(_) => ("FAILED", None),
        };
        let json = table::to_json(&Output {
            outcome,
            backup_id,
            report,
        })?;
        return output::print_line(format_args!("{}", json.trim_end()));
    }
    output::print(format_args!("{}", report::describe(report)))?;
    match outcome {
        Ok(Some(Written { id, location })) => output::print_line(format_args!(
            "\nBackup {id} is in {location}. Keep Zeebe paused. Set partitionsCount to {}, and on each new broker run: skep restore --backupId={id}\nTake a backup once the brokers answer searches: this one has no search index.",
            report.partitions.len()
        )),
        Ok(None) => output::print_line(format_args!("\nDry run: nothing was written.")),
        Err(_) => Ok(()),
    }
}

fn failure(error: ImportError) -> Failure {
    let code = match &error {
        ImportError::Arguments(_) | ImportError::Read { .. } => Code::Usage,
        ImportError::Refused(_) => Code::Refused,
        ImportError::Damaged(_) => Code::Damaged,
        ImportError::WorkDirectory { .. } => Code::Start,
        ImportError::Backup(error) => crate::backup::store::code(error),
    };
    Failure::new(code, error.to_string())
}
