//! `skep broker`.

use std::cell::Cell;
use std::env;
use std::io::{self, Write as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;

use clap::Args;
use skep_broker::{Environment, FinalArchiving, Listening, Node, NodeExit, SettledData};
use skep_config::{BrokerConfig, GatewayListenConfig, ManagementMode};
use skep_data_dir::{DataDirState, inspect_data_dir};
use skep_recovery::restore::LayoutSource;
use tracing::{info, warn};

use crate::again::start_again;
use crate::configuration::{ConfigArguments, Configuration};
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::logging::{self, LogFormat};
use crate::output::Output;
use crate::restore::arguments::{OfflineArguments, PointArguments};
use crate::restore::choice::RestoreChoice;
use crate::{configuration, restore};

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep broker
  skep broker --config /etc/skep/application.yaml
  ZEEBE_BROKER_DATA_BACKUP_STORE=FILESYSTEM ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH=/backups skep broker

With ZEEBE_RESTORE=true in the environment, it restores instead and exits, as 'skep restore'
without arguments does. With ZEEBE_RESTORE=if-empty it does so if the data directory is empty, and
then runs. SIGTERM and SIGINT stop it cleanly.";

/// `skep broker`.
#[derive(Debug, Args)]
pub struct BrokerArguments {
    /// Run a backup or a cloned volume in isolation from production's backup store, exporters and
    /// brokers; variable ZEEBE_BROKER_DRILL
    #[arg(long)]
    pub drill: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
}

/// What to restore before a broker runs.
pub struct First {
    /// What was chosen.
    pub choice: RestoreChoice,
    /// Its timeline, unless the environment names that.
    pub timeline: Option<u32>,
    /// Whether the broker just runs if its data directory has content.
    pub only_if_empty: bool,
}

/// What `ZEEBE_RESTORE` asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    /// To run a broker.
    Run,
    /// To restore and end, as Zeebe's containers do.
    Restore,
    /// To restore into an empty data directory, and to run a broker in any case.
    RestoreIfEmpty,
}

impl Asked {
    fn read(value: &str) -> Result<Asked, Failure> {
        match value.trim().to_lowercase().as_str() {
            "true" => Ok(Asked::Restore),
            "if-empty" => Ok(Asked::RestoreIfEmpty),
            // Zeebe's containers ignore all values but true. One that means something else must not
            // start an empty broker.
            value if value.contains("empty") => {
                let text = format!("ZEEBE_RESTORE is '{value}'; expected true, if-empty or false");
                Err(Failure::new(Code::Usage, text))
            }
            _ => Ok(Asked::Run),
        }
    }
}

/// `--timeline` for containers. An empty variable counts as missing.
fn timeline_of_environment() -> Result<Option<u32>, Failure> {
    let value = env::var("ZEEBE_RESTORE_TIMELINE").unwrap_or_default();
    let number = Some(value.trim())
        .filter(|value| !value.is_empty())
        .map(str::parse);
    number.transpose().map_err(|_| {
        let text = format!("ZEEBE_RESTORE_TIMELINE is '{value}'; expected a number that 'skep backup timeline' lists");
        Failure::new(Code::Usage, text)
    })
}

/// Runs a broker until it is stopped by a signal, or a restore if the environment requests one.
pub async fn run(BrokerArguments { drill, config }: BrokerArguments) -> Result<(), Failure> {
    let asked = Asked::read(&env::var("ZEEBE_RESTORE").unwrap_or_default())?;
    if asked == Asked::Restore {
        let arguments = OfflineArguments {
            restore_identity: false,
            restore_erased: false,
            point: PointArguments {
                timeline: timeline_of_environment()?,
                ..PointArguments::default()
            },
            nonce: env::var("ZEEBE_RESTORE_NONCE").unwrap_or_default(),
            dry_run: false,
            drill,
            configured_layout: false,
            defer_history: false,
            output: Output::default(),
            config,
        };
        return restore::offline(arguments).await;
    }
    let configuration = configuration::of_broker(config.config.as_deref())?.with_drill(drill);
    let first = match asked {
        Asked::RestoreIfEmpty if configuration.read.cluster.size() > 1 => {
            let text = "ZEEBE_RESTORE=if-empty is for a single broker: one of several that has lost its disk would go back alone. Start the cluster without it, and run 'skep restore cluster'";
            return Err(Failure::new(Code::Usage, text));
        }
        // A broker that is added to a single one gets its data from that.
        Asked::RestoreIfEmpty if configuration.read.node_id > 0 => None,
        Asked::RestoreIfEmpty => Some(First {
            choice: RestoreChoice::chosen(None, None)?,
            timeline: None,
            only_if_empty: true,
        }),
        _ => None,
    };
    run_configured(configuration, first).await
}

/// Runs a broker with this configuration until it is stopped by a signal. Restores `first` if it is
/// given.
pub async fn run_configured(
    configuration: Configuration<BrokerConfig>,
    first: Option<First>,
) -> Result<(), Failure> {
    let (format, levels) = logging::begin();
    for warning in &configuration.warnings {
        warn!("{warning}");
    }
    let mut config = configuration.read;
    skep_broker::drop_unusable_traces(&mut config);
    let mut interrupts = Interrupts::listen()?;
    if config.controls_clock {
        // Closing the terminal must not leave a temporary directory behind.
        interrupts.include_hangup()?;
    }
    let environment = Environment::system(levels);
    let Some(node) = start(&config, &environment, first, &mut interrupts).await? else {
        return Ok(());
    };
    let announcing = async {
        match &node {
            Node::Primary(broker) => {
                broker.settled().await;
                announce(&config, node.listening(), format);
            }
            Node::Standby(_) => announce_standby(&config, node.listening(), format),
        }
        std::future::pending().await
    };
    let exit = tokio::select! {
        biased;
        never = announcing => never,
        signal = interrupts.next() => {
            info!(signal, "stopping; a second signal stops immediately");
            None
        }
        exit = node.run() => Some(exit),
    };
    let is_primary = matches!(node, Node::Primary(_));
    let (archiving, interruption) = tokio::select! {
        archiving = node.stop() => (Some(archiving), None),
        signal = interrupts.next() => (None, Some(signal)),
    };
    match (exit, interruption) {
        (Some(NodeExit::Unfit(reason)), _) => Err(Failure::new(Code::Start, reason)),
        (Some(NodeExit::Failed(error)), _) => Err(error.into()),
        (Some(NodeExit::Restart), None) if !interrupts.release()? => {
            start_again().map(|never| match never {})
        }
        (None, Some(signal)) if is_primary => Err(Failure::new(
            Code::Internal,
            format!(
                "received {signal} twice: stopped immediately. No acknowledged command is lost; the next start takes a little longer"
            ),
        )),
        (None, None) if archiving == Some(FinalArchiving::Failed) => Err(Failure::new(
            Code::BackupFailed,
            "the broker has stopped, but the backup store may lack acknowledged work; the reason is logged above. Keep the data directory",
        )),
        // The next start continues from the last durable state.
        _ => Ok(()),
    }
}

/// Starts the node; `None` if a signal came first.
async fn start(
    config: &BrokerConfig,
    environment: &Environment,
    first: Option<First>,
    interrupts: &mut Interrupts,
) -> Result<Option<Node>, Failure> {
    let is_restoring = Cell::new(false);
    let prepare = async |data| {
        is_restoring.set(true);
        restore_first(config, first, data).await?;
        is_restoring.set(false);
        Ok(())
    };
    let mut starting = Box::pin(Node::start(config.clone(), environment, prepare));
    loop {
        tokio::select! {
            node = &mut starting => return node.map(Some),
            // A restore handles signals itself, to remove what it has written.
            signal = interrupts.next() => if !is_restoring.get() {
                info!(signal, "stopped while starting");
                return Ok(None);
            },
        }
    }
}

async fn restore_first(
    config: &BrokerConfig,
    first: Option<First>,
    data: SettledData,
) -> Result<(), Failure> {
    // After a restore of the running cluster, the broker starts again with the same arguments.
    let Some(first) = first.filter(|_| !data.has_switched) else {
        return Ok(());
    };
    if (data.is_standby || first.only_if_empty) && has_content(&config.data.directory) {
        return Ok(());
    }
    if data.is_standby {
        let text = "zeebe.broker.standby.enabled contradicts a restore at the start, which would make this broker a primary. Remove one of them";
        return Err(Failure::new(Code::Usage, text));
    }
    if first.timeline.is_some() && matches!(first.choice, RestoreChoice::Backup(_)) {
        return Err(Failure::new(
            Code::Usage,
            "--timeline does not apply to a backup id. Give --restore a time, or now",
        ));
    }
    let options = restore::Options {
        timeline: first.timeline.or(timeline_of_environment()?),
        nonce: "",
        dry_run: false,
        layout: restore::layout_source(LayoutSource::SingleBroker)?,
        defers_history: false,
        restores_identity: false,
        restores_erased: false,
    };
    restore::restore_configured(config, first.choice, options)
        .await
        .map(drop)
}

fn announce_standby(config: &BrokerConfig, listening: Listening, format: LogFormat) {
    let management = listening.management;
    info!(role = "standby", %management, partitions = config.partitions_count(), "the broker is running");
    if format == LogFormat::Text {
        let _ = writeln!(
            io::stdout(),
            "\nSkep {} is running as a standby of {}. Ctrl-C stops it.\n{}\n  {} standby status --management http://{}\n",
            skep_broker::VERSION,
            backups(config),
            open_to_others(config, listening),
            program(),
            reachable(management),
        );
    }
}

/// Whether a broker can go on in a data directory. What an interrupted restore has left does not
/// count, and the restore that begins anew refuses a directory with other files.
fn has_content(directory: &Path) -> bool {
    match inspect_data_dir(directory) {
        Ok(DataDirState::Empty | DataDirState::Interrupted) => false,
        Ok(DataDirState::Occupied { .. }) => ["log", "partitions"]
            .iter()
            .any(|name| directory.join(name).exists()),
        // What is wrong is said when the broker opens it.
        Ok(DataDirState::Restored(_) | DataDirState::Standby(_)) | Err(_) => true,
    }
}

fn announce(config: &BrokerConfig, listening: Listening, format: LogFormat) {
    let gateway = listening
        .gateway
        .map_or_else(|| "none".to_owned(), |address| address.to_string());
    info!(gateway, management = %listening.management, partitions = config.partitions_count(), "the broker is running");
    if format == LogFormat::Text {
        // As for the log, the broker continues if the output cannot be written.
        let _ = io::stdout().write_all(welcome(config, listening, &program()).as_bytes());
    }
}

/// The name by which the user has called the program, so that printed commands can be copied.
fn program() -> String {
    env::args().next().unwrap_or_else(|| "skep".to_owned())
}

fn welcome(config: &BrokerConfig, listening: Listening, program: &str) -> String {
    let mut text = format!(
        "\nSkep {} is running. Ctrl-C stops it.\n\n",
        skep_broker::VERSION
    );
    if let Some(gateway) = listening.gateway {
        text.push_str(&format!("  gateway (gRPC)     {}\n", shown(gateway, "")));
    }
    let rest = config.gateway.as_ref().and_then(|it| it.rest.as_ref());
    if let (Some(address), Some(rest)) = (listening.rest, rest) {
        let scheme = rest.tls.as_ref().map_or("http://", |_| "https://");
        let address = shown(address, scheme);
        if rest.console {
            text.push_str(&format!("  console            {address}\n"));
        }
        text.push_str(&format!("  REST API           {address}\n"));
    }
    text.push_str(&format!(
        "  management (HTTP)  {}\n  data               {}\n  backups            {}\n",
        shown(listening.management, "http://"),
        whole(&config.data.directory),
        backups(config),
    ));
    if config.is_drill {
        text.push_str(
            "  drill              isolated from production: no backups, exporters or standby\n",
        );
    }
    if config.controls_clock {
        text.push_str("  test mode          tests may set the clock and purge all data\n");
    }
    text.push_str(&open_to_others(config, listening));
    text.push_str("\nWhat to type next, in another terminal:\n\n");
    text.push_str(&next_commands(config, listening, program));
    text.push('\n');
    text
}

fn next_commands(config: &BrokerConfig, listening: Listening, program: &str) -> String {
    let has_usual_ports = listening.management.port() == 9600
        && listening.gateway.is_none_or(|it| it.port() == 26_500)
        && listening.rest.is_none_or(|it| it.port() == 8080);
    let mut text = String::new();
    if !has_usual_ports {
        let scheme = (config.management.tls.as_ref()).map_or("http", |_| "https");
        let address = reachable(listening.management);
        text.push_str(&format!("  export SKEP_ADDRESS={scheme}://{address}\n"));
    }
    if listening.gateway.is_some() {
        for command in [
            "init PROJECT",
            "deploy FILE.bpmn",
            "start PROCESS_ID",
            "work JOB_TYPE",
        ] {
            text.push_str(&format!("  {program} {command}\n"));
        }
    }
    if config.backup.enabled && config.backup.store.is_some() {
        text.push_str(&format!("  {program} backup take\n"));
    }
    text
}

/// The address that the broker listens on and, if these are all addresses of the machine, one that
/// can be used on this machine.
fn shown(address: SocketAddr, scheme: &str) -> String {
    let typed = reachable(address);
    match typed == address {
        true => format!("{scheme}{address}"),
        false => format!(
            "{scheme}{typed} (on all addresses of this machine, port {})",
            address.port()
        ),
    }
}

/// An address that clients can connect to: a wildcard address is only valid for listening.
fn reachable(address: SocketAddr) -> SocketAddr {
    let loopback: IpAddr = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        _ => return address,
    };
    SocketAddr::new(loopback, address.port())
}

/// What other machines in the network can do without authentication, if anything.
fn open_to_others(config: &BrokerConfig, listening: Listening) -> String {
    let is_open = |address: SocketAddr| !address.ip().is_loopback();
    let lets_everybody_in = |gateway: &GatewayListenConfig| gateway.authentication.is_none();
    let clients = [listening.gateway, listening.rest].into_iter().flatten();
    let gateway =
        config.gateway.as_ref().is_some_and(lets_everybody_in) && clients.into_iter().any(is_open);
    let management = &config.management;
    let has_sign_in =
        config.checks.has_sign_in && config.checks.management != Some(ManagementMode::None);
    let is_protected = has_sign_in
        || management.authentication.is_some()
        || management.tls.as_ref().is_some_and(|tls| tls.is_mutual());
    let what = match (gateway, is_open(listening.management) && !is_protected) {
        (true, true) => "gateway and the management API",
        (true, false) => "gateway",
        (false, true) => "management API",
        (false, false) => return String::new(),
    };
    format!(
        "\n  Anybody on the network can use the {what} without a password.\n  \
         ZEEBE_BROKER_NETWORK_HOST, SERVER_ADDRESS and MANAGEMENT_SERVER_ADDRESS set to 127.0.0.1 keep\n  \
         them to this machine; camunda.security.authentication.method and\n  \
         management.server.authentication.mode require credentials.\n"
    )
}

/// The absolute path.
fn whole(path: &Path) -> String {
    let absolute = std::path::absolute(path);
    absolute.as_deref().unwrap_or(path).display().to_string()
}

fn backups(config: &BrokerConfig) -> String {
    match &config.backup.store {
        Some(store) if config.is_drill => format!("{} (read-only)", store.place()),
        None if config.is_drill => "none".to_owned(),
        _ if !config.backup.enabled => {
            "off (zeebe.broker.experimental.features.enableBackup)".to_owned()
        }
        None if config.controls_clock => "none".to_owned(),
        None => {
            "none (set ZEEBE_BROKER_DATA_BACKUP_STORE to S3, GCS, AZURE or FILESYSTEM)".to_owned()
        }
        Some(store) => store.place(),
    }
}

#[cfg(test)]
mod tests {
    use skep_config::Source;

    use super::*;

    fn config(variables: &[(&str, &str)]) -> BrokerConfig {
        let variables = variables
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        BrokerConfig::from_source(&Source::new("", "", variables).unwrap()).unwrap()
    }

    fn listening(gateway: &str, management: &str) -> Listening {
        Listening {
            gateway: Some(gateway.parse().unwrap()),
            rest: None,
            management: management.parse().unwrap(),
        }
    }

    #[test]
    fn environment_asks_for_a_restore_before_or_instead_of_a_run() {
        for (value, asked) in [
            ("", Some(Asked::Run)),
            ("false", Some(Asked::Run)),
            ("TRUE", Some(Asked::Restore)),
            ("if-empty", Some(Asked::RestoreIfEmpty)),
            ("ifempty", None),
        ] {
            assert_eq!(Asked::read(value).ok(), asked, "{value}");
        }
    }

    #[test]
    fn only_content_keeps_a_container_from_restoring() {
        let place = tempfile::tempdir().unwrap();
        assert!(!has_content(&place.path().join("missing")));
        for (name, counts) in [
            ("lost+found", false),
            ("documents", false),
            ("partitions", true),
        ] {
            std::fs::create_dir(place.path().join(name)).unwrap();
            assert_eq!(has_content(place.path()), counts, "{name}");
        }
    }

    #[test]
    fn the_welcome_names_addresses_that_can_be_typed() {
        let text = welcome(
            &config(&[]),
            listening("0.0.0.0:26500", "0.0.0.0:9600"),
            "skep",
        );
        assert!(text.contains("127.0.0.1:26500"), "{text}");
        assert!(text.contains("http://127.0.0.1:9600"), "{text}");
        assert!(!text.contains("SKEP_ADDRESS"), "{text}");
        assert!(!text.contains("backup take"), "there is no store: {text}");
    }

    #[test]
    fn the_welcome_names_the_console_unless_it_is_off() {
        let listening = Listening {
            rest: Some("127.0.0.1:8080".parse().unwrap()),
            ..listening("127.0.0.1:26500", "127.0.0.1:9600")
        };
        let line = "  console            http://127.0.0.1:8080\n";
        let text = welcome(&config(&[]), listening, "skep");
        assert!(text.contains(line), "{text}");
        let off = config(&[("CAMUNDA_REST_CONSOLE_ENABLED", "false")]);
        let text = welcome(&off, listening, "skep");
        assert!(!text.contains("console"), "{text}");
        assert!(text.contains("REST API"), "{text}");
    }

    #[test]
    fn the_welcome_names_ports_that_are_not_the_usual_ones() {
        let config = config(&[
            ("ZEEBE_BROKER_DATA_BACKUP_STORE", "filesystem"),
            ("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH", "/backups"),
        ]);
        let text = welcome(&config, listening("0.0.0.0:1", "127.0.0.2:2"), "bin/skep");
        assert!(text.contains("bin/skep start PROCESS_ID\n"), "{text}");
        assert!(
            text.contains("export SKEP_ADDRESS=http://127.0.0.2:2\n"),
            "{text}"
        );
        assert!(text.contains("/backups"), "{text}");
    }

    #[test]
    fn welcome_warns_when_the_broker_is_open_to_the_network() {
        let everywhere = listening("0.0.0.0:26500", "0.0.0.0:9600");
        let text = welcome(&config(&[]), everywhere, "skep");
        assert!(
            text.contains("the gateway and the management API without"),
            "{text}"
        );
        assert!(
            text.contains("on all addresses of this machine, port 26500"),
            "{text}"
        );
        let here = listening("127.0.0.1:26500", "[::1]:9600");
        let text = welcome(&config(&[]), here, "skep");
        assert!(!text.contains("on the network"), "{text}");
    }

    #[test]
    fn the_welcome_names_whole_paths() {
        let config = config(&[
            ("ZEEBE_BROKER_DATA_DIRECTORY", "here/data"),
            ("ZEEBE_BROKER_DATA_BACKUP_STORE", "filesystem"),
            (
                "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH",
                "here/backups",
            ),
        ]);
        let text = welcome(&config, listening("127.0.0.1:1", "127.0.0.1:2"), "skep");
        let here = std::env::current_dir().unwrap().join("here");
        for folder in ["data", "backups"] {
            let path = here.join(folder).display().to_string();
            assert!(text.contains(&path), "{text}");
        }
    }

    #[test]
    fn the_welcome_shows_no_secret() {
        let config = config(&[
            ("ZEEBE_BROKER_DATA_BACKUP_STORE", "S3"),
            ("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", "bucket"),
            ("ZEEBE_BROKER_DATA_BACKUP_S3_REGION", "here"),
            ("ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY", "the-access-key"),
            ("ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY", "the-secret-key"),
        ]);
        let text = welcome(&config, listening("0.0.0.0:1", "0.0.0.0:2"), "skep");
        assert!(text.contains("S3 bucket bucket"), "{text}");
        assert!(!text.contains("the-"), "{text}");
    }
}
