//! Finds and reads the configuration.

use std::path::{Path, PathBuf};

use clap::Args;
use skep_config::{
    BackupStoreConfig, BrokerConfig, ConfigError, GatewayConfig, Source, adds_sources, variable_of,
};

use crate::failure::{Code, Failure};
use crate::text;

/// Relative to the working directory or the directory of the distribution.
const FILE: &str = "config/application.yaml";

/// Prefixes of the variables that describe a backup store.
const OF_STORES: [&str; 3] = [
    "ZEEBE_BROKER_DATA_BACKUP_",
    "CAMUNDA_DATA_BACKUP_",
    "CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_",
];

/// Prefixes of the variables that must not be skipped if their value cannot be decoded.
const OF_SETTINGS: [&str; 6] = [
    "ZEEBE_",
    "SPRING_",
    "AWS_",
    "CAMUNDA_",
    "MANAGEMENT_",
    "SERVER_",
];

/// Where the configuration is.
#[derive(Debug, Clone, Args)]
pub struct ConfigArguments {
    /// Configuration file [default: config/application.yaml in the current directory or in the
    /// distribution, if it exists]
    #[arg(long, value_name = "FILE", env = "SKEP_CONFIG")]
    pub config: Option<PathBuf>,
}

/// A configuration, and the warnings to log once logging has started.
pub struct Configuration<T> {
    /// The configuration.
    pub read: T,
    /// Warnings for the operator.
    pub warnings: Vec<String>,
}

impl Configuration<BrokerConfig> {
    /// Applies the option `--drill`.
    pub fn with_drill(mut self, is_given: bool) -> Self {
        if is_given {
            self.read = self.read.into_drill();
        }
        self
    }
}

/// The configuration of a broker; a restore reads it as well.
pub fn of_broker(named: Option<&Path>) -> Result<Configuration<BrokerConfig>, Failure> {
    check(&read(named, "broker")?, BrokerConfig::from_source)
}

/// A setting made by a command.
pub struct Preset {
    key: &'static str,
    value: String,
    always: bool,
}

impl Preset {
    /// A value that applies unless the user has set another one.
    pub fn unless_chosen(key: &'static str, value: impl Into<String>) -> Preset {
        Preset {
            key,
            value: value.into(),
            always: false,
        }
    }

    /// A value that overrides the configuration because a command-line option demands it.
    pub fn always(key: &'static str, value: impl Into<String>) -> Preset {
        Preset {
            always: true,
            ..Preset::unless_chosen(key, value)
        }
    }
}

/// The configuration of a broker with these presets.
pub fn of_developer(
    named: Option<&Path>,
    presets: &[Preset],
) -> Result<Configuration<BrokerConfig>, Failure> {
    let mut source = match named {
        Some(_) => read(named, "broker")?,
        None => Source::read_in_project(&default_path(), environment()?)?,
    };
    for preset in presets {
        if preset.always || !source.is_chosen(preset.key)? {
            source.set(preset.key, &preset.value);
        }
    }
    check(&source, BrokerConfig::from_source)
}

/// A backup store that has a file of its own, with the same keys as the configuration. Variables
/// that describe the broker's own store do not count; placeholders in the file may refer to others.
pub fn of_store(file: &Path) -> Result<BackupStoreConfig, Failure> {
    let mut environment = environment()?;
    environment.retain(|(name, _)| {
        let name = variable_of(name);
        !adds_sources(&name) && !OF_STORES.iter().any(|prefix| name.starts_with(prefix))
    });
    let source = Source::read(file, true, environment)?;
    source.check_protection()?;
    for warning in source.warnings() {
        eprintln!("warning: {}", text::lines(&warning));
    }
    BackupStoreConfig::from_source(&source)?.ok_or_else(|| {
        let text = format!(
            "{} describes no backup store: set zeebe.broker.data.backup.store there, and the keys that belong to it",
            file.display()
        );
        Failure::new(Code::Usage, text)
    })
}

/// The configuration of a gateway.
pub fn of_gateway(named: Option<&Path>) -> Result<Configuration<GatewayConfig>, Failure> {
    check(&read(named, "gateway")?, GatewayConfig::from_source)
}

fn check<T>(
    source: &Source,
    of: impl Fn(&Source) -> Result<T, ConfigError>,
) -> Result<Configuration<T>, Failure> {
    Ok(Configuration {
        read: of(source)?,
        warnings: source.warnings(),
    })
}

/// Reads the files and the environment as this program sees them.
fn read(named: Option<&Path>, program: &str) -> Result<Source, Failure> {
    let path = named.map_or_else(default_path, Path::to_owned);
    let source = Source::read(&path, named.is_some(), environment()?)?;
    // A truncated file would silently drop every setting. `/dev/null` is not a regular file.
    let is_blank = || std::fs::read(&path).is_ok_and(|bytes| text::is_blank(&bytes));
    if named.is_some() && path.is_file() && is_blank() {
        let text = format!(
            "the configuration file {} is empty. To use no file, name /dev/null",
            text::line(&path.to_string_lossy())
        );
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(source.of_program(program)?)
}

fn default_path() -> PathBuf {
    let here = PathBuf::from(FILE);
    if here.exists() || here.with_extension("yml").exists() {
        return here;
    }
    distribution().map_or(here, |directory| directory.join(FILE))
}

/// The directory above `bin/` that contains this program.
fn distribution() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    // macOS reports the symbolic link through which the program was started.
    let program = program.canonicalize().unwrap_or(program);
    let bin = program.parent()?;
    bin.ends_with("bin")
        .then(|| bin.parent().map(Path::to_owned))?
}

fn environment() -> Result<Vec<(String, String)>, Failure> {
    let mut variables = Vec::new();
    for (name, value) in std::env::vars_os() {
        match (name.into_string(), value.into_string()) {
            (Ok(name), Ok(value)) => variables.push((name, value)),
            (Ok(name), Err(_)) if OF_SETTINGS.iter().any(|prefix| name.starts_with(prefix)) => {
                return Err(Failure::new(
                    Code::Usage,
                    format!("the environment variable {name} is not valid UTF-8"),
                ));
            }
            // A variable that does not belong to Skep.
            _ => {}
        }
    }
    Ok(variables)
}
