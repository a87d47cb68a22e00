//! `skep dev`: a broker with all features in one folder, for this machine only.
//!
//! The user's configuration also applies here; `skep broker` uses Zeebe's defaults.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use clap::Args;
use skep_broker::BrokerError;
use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_data_dir::Hold;

use crate::broker::First;
use crate::configuration::{self, ConfigArguments, Configuration, Preset};
use crate::dev_folder::{BACKUPS, FOLDER, storage_presets};
use crate::failure::{Code, Failure};
use crate::restore::choice::{RestoreChoice, restore_choice};
use crate::{broker, text};

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep dev
  skep dev --test
  skep dev --directory second --port 8090
  skep dev --directory /srv/skep --host 0.0.0.0
  rm -r skep-data/data; skep dev --restore now

It backs up continuously to its folder, and keeps 30 days. Settings in the environment or in a
configuration file apply here, too.";

/// `skep dev`.
#[derive(Debug, Args)]
pub struct DevArguments {
    /// Folder for data and backups
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    pub directory: PathBuf,
    /// Address to listen on; 0.0.0.0 accepts connections from the network [default: 127.0.0.1]
    #[arg(long, value_name = "IP")]
    pub host: Option<std::net::IpAddr>,
    /// Port of the console and the REST API; gRPC and the management API use the next two. With
    /// --test, 0 takes any free ports [default: 8080, with 26500 and 9600]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(0..=65_533))]
    pub port: Option<u16>,
    /// Restore first: now for the newest state, a time as for restore --to, or a backup given by its
    /// id or latest; the data folder must be empty
    #[arg(long, overrides_with = "restore", value_name = "ID|TIME", value_parser = restore_choice, allow_hyphen_values = true)]
    pub restore: Option<RestoreChoice>,
    /// Restore from this timeline, if a restore asks for one
    #[arg(long, value_name = "N", requires = "restore")]
    pub timeline: Option<u32>,
    /// Test mode: a temporary folder, no backups, and tests may set the clock and purge all data
    #[arg(long, conflicts_with_all = ["directory", "restore"])]
    pub test: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
}

/// Runs the broker until it is stopped by a signal.
pub async fn run(arguments: DevArguments) -> Result<(), Failure> {
    // The directory is deleted when this is dropped, after the broker has stopped.
    let temporary = arguments
        .test
        .then(|| tempfile::TempDir::with_prefix("skep-test-"));
    let temporary = temporary.transpose().map_err(|error| {
        let text = format!("create a temporary folder: {error}. Choose another place with TMPDIR");
        Failure::new(Code::Start, text)
    })?;
    let mut presets = match &temporary {
        Some(_) => test_presets(),
        None => storage_presets(&arguments.directory),
    };
    presets.extend(host_presets(&arguments));
    let ports = match arguments.port {
        Some(0) => Some(free_ports(&arguments)?),
        port => port.map(|port| [port, port + 1, port + 2]),
    };
    presets.extend(ports.into_iter().flat_map(port_presets));
    let file = arguments.config.config.as_deref();
    let mut configuration = configuration::of_developer(file, &presets)?;
    if let Some(folder) = &temporary {
        isolate(&mut configuration, folder.path())?;
    }
    let backups = arguments.directory.join(BACKUPS);
    let store = configuration.read.backup.store.as_ref();
    if store.is_some_and(|store| is_at(store, &backups)) {
        // The broker requires an existing backup directory, because a missing one may be a volume
        // that is not mounted.
        std::fs::create_dir_all(&backups).map_err(|error| {
            let shown = text::line(&backups.display().to_string());
            let advice = "Choose another folder with --directory";
            Failure::new(Code::Start, format!("create {shown}: {error}. {advice}"))
        })?;
    }
    let first = arguments.restore.map(|choice| First {
        choice,
        timeline: arguments.timeline,
        only_if_empty: false,
    });
    crate::logging::be_quiet();
    let ended = match require_ports(&mut configuration.read) {
        Ok(()) => broker::run_configured(configuration, first).await,
        Err(failure) => Err(failure),
    };
    ended.map_err(
        |failure| match failure.to_string().starts_with("listen on ") {
            true => Failure::new(
                failure.code(),
                format!("{failure}, or all ports with --port"),
            ),
            false => failure,
        },
    )
}

fn port_presets([rest, gateway, management]: [u16; 3]) -> [Preset; 3] {
    [
        ("server.port", rest),
        ("zeebe.broker.gateway.network.port", gateway),
        ("management.server.port", management),
    ]
    .map(|(key, port)| Preset::always(key, port.to_string()))
}

/// Three ports that the system has chosen.
fn free_ports(arguments: &DevArguments) -> Result<[u16; 3], Failure> {
    if !arguments.test {
        // A broker starts again after an in-place restore, and would then have other ports.
        return Err(Failure::new(
            Code::Usage,
            "--port 0 needs --test. Name a port instead",
        ));
    }
    let host = arguments.host.unwrap_or(Ipv4Addr::LOCALHOST.into());
    let find = || -> io::Result<[u16; 3]> {
        let bind = || TcpListener::bind((host, 0));
        let [first, second, third] = [bind()?, bind()?, bind()?];
        let port = |listener: &TcpListener| listener.local_addr().map(|it| it.port());
        Ok([port(&first)?, port(&second)?, port(&third)?])
    };
    find().map_err(|error| Failure::new(Code::Start, format!("listen on {host}: {error}")))
}

/// Fails before anything is started or restored if another program has one of the ports. Unlike
/// `skep broker`, this does not go on without the REST API.
fn require_ports(config: &mut BrokerConfig) -> Result<(), Failure> {
    let mut ports = vec![(
        config.management.address,
        "management API",
        "MANAGEMENT_SERVER_PORT",
    )];
    if let Some(gateway) = &mut config.gateway {
        ports.push((
            gateway.address,
            "gateway",
            "ZEEBE_BROKER_GATEWAY_NETWORK_PORT",
        ));
        if let Some(rest) = gateway.rest.as_mut().filter(|it| !it.with_management) {
            rest.chosen = true;
            ports.push((rest.address, "REST API", "SERVER_PORT"));
        }
    }
    // The error about the data directory says more: this broker is running already.
    if Hold::is_taken(&config.data.directory) {
        return Ok(());
    }
    for (address, what, variable) in ports {
        TcpListener::bind(address).map_err(|source| BrokerError::Listen {
            address,
            what,
            source,
            variable,
        })?;
    }
    Ok(())
}

fn is_at(store: &BackupStoreConfig, directory: &Path) -> bool {
    store.place() == BackupStoreConfig::Filesystem(directory.to_owned()).place()
}

fn test_presets() -> Vec<Preset> {
    vec![
        Preset::always("zeebe.clock.controlled", "true"),
        // Temporary file systems are often small.
        Preset::unless_chosen("zeebe.broker.data.disk.freeSpace.processing", "64MB"),
    ]
}

/// Disconnects a test broker from everything outside its temporary folder.
fn isolate(configuration: &mut Configuration<BrokerConfig>, folder: &Path) -> Result<(), Failure> {
    let config = &mut configuration.read;
    if config.cluster.size() > 1 {
        let text = "--test runs a single broker, but zeebe.broker.cluster.clusterSize is above 1";
        return Err(Failure::new(Code::Usage, text));
    }
    config.data.directory = folder.join("data");
    config.backup.continuous = None;
    if config.backup.store.take().is_some() {
        configuration
            .warnings
            .push("--test ignores the configured backup store".to_owned());
    }
    if !std::mem::take(&mut config.exporters).is_empty() {
        configuration
            .warnings
            .push("--test ignores the configured exporters".to_owned());
    }
    if let Some(index) = &mut config.index {
        index.directory = folder.join("index");
    }
    if let Some(documents) = config.gateway.as_mut().and_then(|it| it.documents.as_mut()) {
        *documents = folder.join("documents");
    }
    Ok(())
}

fn host_presets(arguments: &DevArguments) -> [Preset; 3] {
    let keys = [
        "zeebe.broker.network.host",
        "server.address",
        "management.server.address",
    ];
    keys.map(|key| match arguments.host {
        Some(host) => Preset::always(key, host.to_string()),
        None => Preset::unless_chosen(key, "127.0.0.1"),
    })
}
