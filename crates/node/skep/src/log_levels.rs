//! Log levels that can be changed while the process runs.
//!
//! A logger is a module of Skep as named in the logs (`skep_raft::leadership`, also written with
//! dots). It includes all modules below it and those whose names begin with its name. Zeebe's
//! logger names stand for the modules with the same purpose.

use std::collections::{BTreeMap, BTreeSet};

use antidote::{Mutex, MutexGuard};
use skep_management::{Level, LoggerLevels, Loggers, NotSet};
use tracing::{info, warn};
use tracing_subscriber::{EnvFilter, reload};

/// The root logger, which includes all others.
const ROOT: &str = "ROOT";

/// Loggers whose level can be set; each one is checked for every log event. There are fewer modules
/// than this.
const GIVEN_MAX: usize = 100;

/// Longest name of a logger, in bytes; all module names are shorter.
const NAME_BYTES_MAX: usize = 128;

/// Zeebe's loggers, and the modules with the same purpose.
const ZEEBE: [(&str, &[&str]); 11] = [
    ("io.camunda", &["skep"]),
    ("io.camunda.zeebe", &["skep"]),
    ("io.camunda.zeebe.backup", &["skep_backup"]),
    (
        "io.camunda.zeebe.broker",
        &[
            "skep_broker",
            "skep_admin",
            "skep_cluster",
            "skep_consumers",
            "skep_data_dir",
            "skep_system",
        ],
    ),
    ("io.camunda.zeebe.broker.exporter", &["skep_exporter"]),
    ("io.camunda.zeebe.gateway", &["skep_gateway", "skep_rest"]),
    ("io.camunda.zeebe.restore", &["skep_recovery"]),
    ("io.camunda.zeebe.stream", &["skep_partition"]),
    ("io.atomix", &["skep_raft"]),
    ("io.atomix.cluster", &["skep_transport"]),
    ("io.atomix.raft", &["skep_raft"]),
];

/// Modules that write logs.
const MODULES: [&str; 23] = [
    "openraft",
    "skep",
    "skep_admin",
    "skep_auth",
    "skep_backup",
    "skep_backup_service",
    "skep_blob",
    "skep_broker",
    "skep_cluster",
    "skep_consumers",
    "skep_data_dir",
    "skep_exporter",
    "skep_gateway",
    "skep_index",
    "skep_log",
    "skep_management",
    "skep_partition",
    "skep_raft",
    "skep_recovery",
    "skep_rest",
    "skep_store",
    "skep_tls",
    "skep_transport",
];

type Apply = dyn Fn(EnvFilter) -> Result<(), reload::Error> + Send + Sync;

/// The current log levels.
pub struct LogLevels {
    /// The directives at the start of the process.
    begun: String,
    /// Levels set since then, by module; the root's name is empty.
    given: Mutex<BTreeMap<String, Level>>,
    apply: Box<Apply>,
}

impl LogLevels {
    /// Starts with these directives; `apply` replaces them.
    pub fn new(
        begun: String,
        apply: impl Fn(EnvFilter) -> Result<(), reload::Error> + Send + Sync + 'static,
    ) -> LogLevels {
        LogLevels {
            begun,
            given: Mutex::default(),
            apply: Box::new(apply),
        }
    }

    fn given(&self) -> MutexGuard<'_, BTreeMap<String, Level>> {
        self.given.lock()
    }

    fn levels_of(&self, module: &str, given: &BTreeMap<String, Level>) -> LoggerLevels {
        let set = begun(&directives(&self.begun, given));
        let begins = |(name, _): &(&String, &Level)| module.starts_with(name.as_str());
        let narrowest = set.iter().filter(begins).max_by_key(|(name, _)| name.len());
        LoggerLevels {
            configured_level: set.get(module).copied(),
            // Without a directive, only errors are logged.
            effective_level: narrowest.map_or(Level::Error, |(_, level)| *level),
        }
    }
}

/// The levels of whole modules in the directives; directives for spans and fields are not shown.
fn begun(directives: &str) -> BTreeMap<String, Level> {
    let levels = directives.split(',').filter_map(|directive| {
        let (module, level) = directive.trim().rsplit_once('=').unwrap_or(("", directive));
        Some((module.to_owned(), Level::of_name(level.trim())?))
    });
    levels.collect()
}

/// The combined directives; later ones take precedence.
fn directives(begun: &str, given: &BTreeMap<String, Level>) -> String {
    let mut text = begun.to_owned();
    for (module, level) in given {
        let level = level.name().to_ascii_lowercase();
        match module.is_empty() {
            true => text.push_str(&format!(",{level}")),
            false => text.push_str(&format!(",{module}={level}")),
        }
    }
    text
}

/// The modules for a logger's name, of which the first has its level. That of the root is empty.
fn modules_of(name: &str) -> Option<Vec<String>> {
    if name.eq_ignore_ascii_case(ROOT) {
        return Some(vec![String::new()]);
    }
    if let Some((_, modules)) = ZEEBE.iter().find(|(zeebe, _)| *zeebe == name) {
        return Some(modules.iter().map(|it| (*it).to_owned()).collect());
    }
    if name.len() > NAME_BYTES_MAX {
        return None;
    }
    let module = name.replace('.', "::");
    let crate_name = module.split("::").next().unwrap_or_default();
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == ':';
    let known = MODULES.contains(&crate_name) && module.chars().all(plain);
    known.then(|| vec![module])
}

impl Loggers for LogLevels {
    fn all(&self) -> BTreeMap<String, LoggerLevels> {
        let given = self.given();
        let named = [ROOT].into_iter().chain(MODULES);
        let named = named.chain(ZEEBE.iter().map(|(name, _)| *name));
        let mut names: BTreeSet<String> = named.map(str::to_owned).collect();
        names.extend(given.keys().filter(|module| !module.is_empty()).cloned());
        let levels = |name: String| {
            let modules = modules_of(&name)?;
            Some((name, self.levels_of(&modules[0], &given)))
        };
        names.into_iter().filter_map(levels).collect()
    }

    fn levels(&self, name: &str) -> Option<LoggerLevels> {
        let modules = modules_of(name)?;
        Some(self.levels_of(&modules[0], &self.given()))
    }

    fn set(&self, name: &str, level: Option<Level>) -> Result<(), NotSet> {
        let modules = modules_of(name).ok_or(NotSet::Unknown)?;
        let mut given = self.given();
        let added = modules.iter().filter(|it| !given.contains_key(*it)).count();
        if level.is_some() && given.len() + added > GIVEN_MAX {
            return Err(NotSet::TooMany(GIVEN_MAX));
        }
        for module in modules {
            match level {
                Some(level) => given.insert(module, level),
                None => given.remove(&module),
            };
        }
        let directives = directives(&self.begun, &given);
        let level = level.map_or("as at the start", Level::name);
        // The lock is held meanwhile, so that the last change is also the last one applied.
        match (self.apply)(EnvFilter::new(directives)) {
            Ok(()) => info!(logger = name, to = level, "the log levels have changed"),
            Err(error) => warn!(%error, "the log levels could not be changed"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels() -> LogLevels {
        LogLevels::new("info,openraft=error".to_owned(), |_| Ok(()))
    }

    fn shown(levels: &LogLevels, name: &str) -> (Option<Level>, Level) {
        let found = levels.levels(name).expect("the logger is known");
        (found.configured_level, found.effective_level)
    }

    #[test]
    fn log_level_applies_to_submodules_until_it_is_removed() {
        let levels = levels();
        assert_eq!(shown(&levels, "ROOT"), (Some(Level::Info), Level::Info));
        assert_eq!(shown(&levels, "openraft.core").1, Level::Error);
        levels.set("skep_raft", Some(Level::Debug)).unwrap();
        assert_eq!(shown(&levels, "skep_raft.reader"), (None, Level::Debug));
        assert_eq!(shown(&levels, "skep_broker").1, Level::Info);
        levels.set("root", Some(Level::Off)).unwrap();
        assert_eq!(shown(&levels, "skep_broker"), (None, Level::Off));
        assert_eq!(shown(&levels, "skep_raft").1, Level::Debug);
        levels.set("skep_raft", None).unwrap();
        levels.set("ROOT", None).unwrap();
        assert_eq!(shown(&levels, "skep_raft"), (None, Level::Info));
    }

    #[test]
    fn names_of_zeebe_stand_for_the_modules_that_do_the_same() {
        let levels = levels();
        levels.set("io.camunda.zeebe", Some(Level::Warn)).unwrap();
        levels.set("io.atomix.raft", Some(Level::Trace)).unwrap();
        assert_eq!(shown(&levels, "skep_gateway").1, Level::Warn);
        let raft = (Some(Level::Trace), Level::Trace);
        assert_eq!(shown(&levels, "skep_raft"), raft);
        let given = levels.given().clone();
        let expected = "info,openraft=error,skep=warn,skep_raft=trace";
        assert_eq!(directives(&levels.begun, &given), expected);
        for strange in ["org.springframework", "io.camunda.operate", "skep_raft=x"] {
            let set = levels.set(strange, Some(Level::Off));
            assert_eq!(set, Err(NotSet::Unknown), "{strange}");
            assert_eq!(levels.levels(strange), None);
        }
        assert!(levels.all().contains_key("io.camunda.zeebe"));
    }

    #[test]
    fn a_name_of_zeebe_covers_all_its_modules() {
        for (name, covered, other) in [
            ("io.camunda.zeebe.broker", "skep_cluster.peers", "skep_raft"),
            (
                "io.camunda.zeebe.gateway",
                "skep_rest.identity",
                "skep_broker",
            ),
            ("skep_broker", "skep_broker.disk", "skep_cluster"),
        ] {
            let levels = levels();
            levels.set(name, Some(Level::Debug)).unwrap();
            assert_eq!(shown(&levels, name), (Some(Level::Debug), Level::Debug));
            assert_eq!(shown(&levels, covered), (None, Level::Debug), "{name}");
            assert_eq!(shown(&levels, other).1, Level::Info, "{name}");
            levels.set(name, None).unwrap();
            assert_eq!(shown(&levels, covered).1, Level::Info, "{name}");
        }
    }

    #[test]
    fn number_and_length_of_configured_loggers_are_limited() {
        let levels = levels();
        let debug = Some(Level::Debug);
        for number in 0..GIVEN_MAX {
            let name = format!("skep_raft.m{number}");
            assert_eq!(levels.set(&name, debug), Ok(()));
        }
        let refused = levels.set("skep_raft", debug);
        assert_eq!(refused, Err(NotSet::TooMany(GIVEN_MAX)));
        let again = levels.set("skep_raft.m7", Some(Level::Trace));
        assert_eq!(again, Ok(()), "it has one already");
        assert_eq!(levels.set("skep_raft.m7", None), Ok(()));
        assert_eq!(levels.set("skep_raft", debug), Ok(()));
        let long = format!("skep_raft.{}", "m".repeat(NAME_BYTES_MAX));
        assert_eq!(levels.set(&long, debug), Err(NotSet::Unknown));
    }
}
