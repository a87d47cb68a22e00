//! Warnings about settings that Skep ignores, each with a suggestion.

use strsim::damerau_levenshtein;

use crate::documents::java::system_properties;
use crate::names::{is_of_service, known, relaxed, set_by, squashed, variable_of};
use crate::patterns::{is_read_by_pattern, spring};
use crate::properties::PROPERTIES;

/// Variables that other parts of the program read.
const READ_ELSEWHERE: [&str; 13] = [
    "SPRING_PROFILES_ACTIVE",
    "SPRING_PROFILES_INCLUDE",
    "ZEEBE_LOG_APPENDER",
    "ZEEBE_LOG_LEVEL",
    "ZEEBE_RESTORE",
    "ZEEBE_RESTORE_FROM_BACKUP_ID",
    "ZEEBE_RESTORE_NONCE",
    "ZEEBE_RESTORE_TIMELINE",
    "ZEEBE_RESTORE_CONFIGURED_LAYOUT",
    "ZEEBE_RESTORE_DEFER_HISTORY",
    "ZEEBE_RESTORE_ERASED",
    "ZEEBE_RESTORE_IDENTITY",
    "ZEEBE_RESTORE_TO_TIMESTAMP",
];

/// Prefixes of variables that configure Zeebe, its newer versions, or Spring.
const CONFIGURING: [&str; 25] = [
    "ATOMIX_",
    "CAMUNDA_API_",
    "CAMUNDA_CLUSTER_",
    "CAMUNDA_DATABASE_",
    "CAMUNDA_DATA_",
    "CAMUNDA_IDENTITY_",
    "CAMUNDA_LICENSE_",
    "CAMUNDA_MONITORING_",
    "CAMUNDA_PROCESSING_",
    "CAMUNDA_REST_",
    "CAMUNDA_SECURITY_",
    "CAMUNDA_SYSTEM_",
    "LOGGING_",
    "MANAGEMENT_",
    "SERVER_SERVLET_",
    "SERVER_SSL_",
    "SERVER_TOMCAT_",
    "SPRING_",
    "ZEEBE_ACTOR_",
    "ZEEBE_BROKER_",
    "ZEEBE_CLOCK_",
    "ZEEBE_DEBUG",
    "ZEEBE_GATEWAY_",
    "ZEEBE_LOG_",
    "ZEEBE_RESTORE",
];

/// Prefixes of variables that clients read; they often run beside a broker.
const OF_CLIENTS: [&str; 23] = [
    "CAMUNDA_CLUSTER_ID",
    "CAMUNDA_CLUSTER_REGION",
    "CAMUNDA_REST_ADDRESS",
    "ZEEBE_ADDRESS",
    "ZEEBE_AUTH",
    "ZEEBE_BASIC_AUTH",
    "ZEEBE_CA_CERTIFICATE",
    "ZEEBE_CLIENT",
    "ZEEBE_DEFAULT_",
    "ZEEBE_GATEWAY_ADDRESS",
    "ZEEBE_GRPC_",
    "ZEEBE_HOST",
    "ZEEBE_INSECURE_",
    "ZEEBE_KEEP_ALIVE",
    "ZEEBE_NODE_LOG",
    "ZEEBE_OAUTH",
    "ZEEBE_OVERRIDE_",
    "ZEEBE_PORT",
    "ZEEBE_PREFER_",
    "ZEEBE_REST_",
    "ZEEBE_SECURE_",
    "ZEEBE_TENANT",
    "ZEEBE_TOKEN",
];

/// Variables with options of a JVM, in ascending precedence.
pub(crate) const OF_JAVA: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPTS"];

/// Keys or prefixes of other Zeebe versions, and the corresponding ones of Skep.
const ELSEWHERE: &[(&str, &str)] = &[
    (
        "zeebe.broker.backpressure.",
        "zeebe.broker.flowControl.request.",
    ),
    (
        "zeebe.gateway.cluster.contactPoint",
        "zeebe.gateway.cluster.initialContactPoints",
    ),
    (
        "camunda.cluster.partitioning.",
        "zeebe.broker.experimental.partitioning.",
    ),
    ("camunda.cluster.raft.", "zeebe.broker.cluster."),
    ("camunda.cluster.network.", "zeebe.broker.network."),
    ("camunda.cluster.", "zeebe.broker.cluster."),
    ("camunda.api.grpc.ssl.", "zeebe.broker.gateway.security."),
    ("camunda.api.grpc.", "zeebe.broker.gateway.network."),
    (
        "camunda.api.longPolling.",
        "zeebe.broker.gateway.longPolling.",
    ),
    (
        "camunda.data.primaryStorage.logStream.",
        "zeebe.broker.data.",
    ),
    ("camunda.data.primaryStorage.", "zeebe.broker.data."),
    ("camunda.data.backup.", "zeebe.broker.data.backup."),
    ("camunda.system.restore.", "zeebe.restore."),
];

/// The warning about an unknown key in the file.
pub(crate) fn of_key(path: &str, key: &str) -> String {
    let words: Vec<String> = key.split('.').map(relaxed).collect();
    let hint = hint(likely(&words).map(str::to_owned));
    format!("the key '{key}' in {path} means nothing here and is ignored{hint}")
}

/// The warnings about an environment variable; none if it is used, or belongs to another program.
pub(crate) fn of_variable(name: &str, value: &str) -> Vec<String> {
    let begins = |all: &[&str]| all.iter().any(|begin| name.starts_with(begin));
    if value.trim().is_empty() || is_read(name) || is_of_service(name, value) || begins(&OF_CLIENTS)
    {
        return Vec::new();
    }
    if OF_JAVA.contains(&name) {
        return of_java(name, value);
    }
    if name == "ZEEBE_STANDALONE_GATEWAY" {
        let wanted = value.trim().eq_ignore_ascii_case("true");
        let warning = "the environment variable ZEEBE_STANDALONE_GATEWAY means nothing here: `skep gateway` runs a gateway, `skep broker` a broker";
        return wanted.then(|| warning.to_owned()).into_iter().collect();
    }
    let words: Vec<String> = name.split('_').map(relaxed).collect();
    // Of all other variables, report only those that resemble one of Skep's: `ZEEBE_CLUSTERSIZE`,
    // `ZEBEE_BROKER_CLUSTER_NODEID`.
    let is_other = !begins(&CONFIGURING);
    if is_other && (words.len() < 2 || !is_nearly_zeebes(&words[0])) {
        return Vec::new();
    }
    let likely = likely(&words);
    if is_other && likely.is_none() {
        return Vec::new();
    }
    let of_programs = || {
        let mut others = READ_ELSEWHERE.iter();
        let nearest = others.find(|other| damerau_levenshtein(name, other) <= 2);
        nearest.map(|other| (*other).to_owned())
    };
    let hint = hint(likely.map(variable_of).or_else(of_programs));
    vec![format!(
        "the environment variable {name} means nothing here and is ignored{hint}"
    )]
}

fn is_nearly_zeebes(word: &str) -> bool {
    damerau_levenshtein(word, "zeebe") <= 1 || damerau_levenshtein(word, "management") <= 2
}

fn hint(likely: Option<String>) -> String {
    match likely {
        Some(likely) => format!("; the nearest that is read is {likely}"),
        None => "; config/application.yaml of the distribution lists all keys".to_owned(),
    }
}

fn is_read(variable: &str) -> bool {
    let is_element_at = |(index, _): (usize, &str)| {
        let list = &variable[..index];
        set_by(list.strip_suffix('_').unwrap_or(list)).is_some_and(|property| property.list)
    };
    READ_ELSEWHERE.contains(&variable)
        || is_read_by_pattern(variable)
        || spring::is_read(variable)
        || set_by(variable).is_some()
        || variable
            .match_indices(|c: char| c.is_ascii_digit())
            .any(is_element_at)
}

/// Reports the system properties that look like settings, but are none. Other JVM options have no
/// meaning here.
fn of_java(variable: &str, options: &str) -> Vec<String> {
    let properties = system_properties(options);
    let keys = properties.iter().map(|(key, _)| key.as_str());
    let (read, unread): (Vec<_>, Vec<_>) = keys.partition(|key| {
        let key = relaxed(key.split('[').next().unwrap_or(key));
        known(&key).is_some() || is_read_by_pattern(&key) || spring::is_read(&key)
    });
    let ours = unread.into_iter().filter_map(|key| {
        let begins = ["camunda.", "management.", "server.", "spring.", "zeebe."];
        let words: Vec<String> = key.split('.').map(relaxed).collect();
        let meant = match key {
            "user.timezone" => Some("zeebe.broker.timeZone"),
            _ => likely(&words),
        };
        let is_ours = key == "user.timezone" || begins.iter().any(|begin| key.starts_with(begin));
        is_ours.then(|| {
            let hint = hint(meant.map(variable_of));
            format!("-D{key} in {variable} means nothing here and is ignored{hint}")
        })
    });
    let mut warnings: Vec<String> = ours.collect();
    if warnings.is_empty() && read.is_empty() {
        warnings.push(format!(
            "the environment variable {variable} means nothing here and is ignored: there is no Java machine to configure"
        ));
    }
    warnings
}

/// The key that was probably meant: named differently by another version, misspelt, or without its
/// parent keys.
pub(crate) fn likely(words: &[String]) -> Option<&'static str> {
    let name = words.concat();
    let own: Vec<(&'static str, String)> = PROPERTIES
        .iter()
        .map(|property| (property.key, squashed(property.key)))
        .collect();
    let of_others = ELSEWHERE.iter().find_map(|(there, here)| {
        let rest = name.strip_prefix(&squashed(there))?;
        let wanted = squashed(here) + rest;
        own.iter().find(|(_, own)| *own == wanted)
    });
    let misspelt = || {
        let last = words.last().map_or(0, String::len);
        let mistakes_max = if last < 8 { 1 } else { 2 };
        let distances = own
            .iter()
            .filter(|one| one.1.len().abs_diff(name.chars().count()) <= mistakes_max)
            .map(|one| (damerau_levenshtein(&name, &one.1), one));
        let nearest = distances.min_by_key(|(distance, _)| *distance);
        nearest
            .filter(|(distance, _)| *distance <= mistakes_max)
            .map(|(_, one)| one)
    };
    let incomplete = || {
        let end = words.iter().skip(1).map(String::as_str).collect::<String>();
        let fitting = own
            .iter()
            .filter(|(key, own)| is_part_of(words, key) || end.len() >= 6 && own.ends_with(&end));
        fitting.min_by_key(|(key, _)| key.len())
    };
    let found = of_others.or_else(misspelt).or_else(incomplete);
    found.map(|(key, _)| *key)
}

/// Whether the words occur in the key in this order, up to its end. The key's own words may be
/// longer.
fn is_part_of(words: &[String], key: &str) -> bool {
    let own = relaxed(key);
    let mut own = own.split('.').rev();
    let mut words = words.iter().rev();
    let Some(last) = words.next().filter(|word| word.len() >= 4) else {
        return false;
    };
    own.next().is_some_and(|own| own.ends_with(last.as_str()))
        && words.all(|word| own.any(|own| own.ends_with(word.as_str())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_that_means_nothing_is_named_with_the_nearest() {
        for (name, nearest) in [
            (
                "ZEEBE_BROKER_CLUSTER_PARTITIONCOUNT",
                "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            ),
            ("ZEEBE_BROKER_DATA_DIRECTROY", "ZEEBE_BROKER_DATA_DIRECTORY"),
            ("ZEBEE_BROKER_CLUSTER_NODEID", "ZEEBE_BROKER_CLUSTER_NODEID"),
            ("ZEEBE_BROKR_CLUSTER_NODEID", "ZEEBE_BROKER_CLUSTER_NODEID"),
            ("ZEEBE_CLUSTER_SIZE", "ZEEBE_BROKER_CLUSTER_CLUSTERSIZE"),
            ("ZEEBE_CLUSTERSIZE", "ZEEBE_BROKER_CLUSTER_CLUSTERSIZE"),
            ("ZEEBE_NODE_ID", "ZEEBE_BROKER_CLUSTER_NODEID"),
            (
                "ZEEBE_PARTITIONS_COUNT",
                "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            ),
            ("MANAGMENT_SERVER_PORT", "MANAGEMENT_SERVER_PORT"),
            ("ZEEBE_LOG_LEVL", "ZEEBE_LOG_LEVEL"),
            (
                "CAMUNDA_DATA_BACKUP_S3_BUCKETNAME",
                "ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME",
            ),
        ] {
            let [warning] = &of_variable(name, "3")[..] else {
                panic!("{name}")
            };
            assert!(warning.contains(&format!(" {name} ")), "{warning}");
            assert!(warning.ends_with(&format!(" {nearest}")), "{warning}");
        }
    }

    #[test]
    fn unsupported_zeebe_settings_are_reported() {
        for name in [
            "ZEEBE_BROKER_THREADS_CPUTHREADCOUNT",
            "ZEEBE_BROKER_DATA_BACKUP_S3_SUPPORTLEGACYMD5",
            "ZEEBE_GATEWAY_CLUSTER_MEMBERID",
            "ZEEBE_LOG_STACKDRIVER_SERVICENAME",
            "SPRING_MAIN_BANNERMODE",
            "CAMUNDA_DATABASE_URL",
            "LOGGING_LEVEL_IO_CAMUNDA",
            "JAVA_OPTS",
        ] {
            let warnings = of_variable(name, "x");
            assert!(
                warnings.len() == 1 && warnings[0].contains(name),
                "{warnings:?}"
            );
            assert!(!warnings[0].contains("nearest"), "{warnings:?}");
            assert!(of_variable(name, " ").is_empty());
        }
    }

    #[test]
    fn known_and_unrelated_settings_cause_no_warning() {
        for (name, value) in [
            ("ZEEBE_BROKER_CLUSTER_NODEID", "1"),
            ("ZEEBE_BROKER_CLUSTER_NODE_ID", "1"),
            ("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS_0", "a"),
            (
                "ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_FIXED_0_NODES_0_NODEID",
                "1",
            ),
            ("ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME", "x"),
            ("ZEEBE_BROKER_PORT", "tcp://10.0.0.1:26500"),
            ("ZEEBE_GATEWAY_SERVICE_HOST", "10.0.0.1"),
            ("ZEEBE_GATEWAY_PORT_26500_TCP_PROTO", "tcp"),
            ("ZEEBE_ADDRESS", "127.0.0.1:26500"),
            ("ZEEBE_CLIENT_ID", "x"),
            ("ZEEBE_PORT", "26500"),
            ("CAMUNDA_OAUTH_TOKEN", "x"),
            ("CAMUNDA_CLUSTER_ID", "x"),
            ("ZEEBE_STANDALONE_GATEWAY", "false"),
            ("ZEEBE_VERSION", "8.6"),
            ("SERVER_NAME", "here"),
            ("HOME", "/root"),
            ("PATH", "/bin"),
        ] {
            assert_eq!(of_variable(name, value), [""; 0], "{name}");
        }
        let beyond = of_variable("ZEEBE_BROKER_CLUSTER_NODEID_0", "1");
        assert_eq!(beyond.len(), 1, "a number is no list");
    }

    #[test]
    fn system_properties_are_named_with_their_variables() {
        let options = "-Xmx2g -Dzeebe.broker.cluster.nodId=1 -Duser.timezone=CET -Dx=y";
        let [node, zone] = &of_variable("JAVA_TOOL_OPTIONS", options)[..] else {
            panic!("two are ours")
        };
        assert!(node.ends_with(" ZEEBE_BROKER_CLUSTER_NODEID"), "{node}");
        assert!(zone.ends_with(" ZEEBE_BROKER_TIMEZONE"), "{zone}");
    }
}
