//! Checks the files in deploy/: they can be parsed, and contain only variables that are used, and
//! probes and metrics that exist. The Helm chart has a suite of its own, in tests/chart.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{Place, SKEP, free_port_block, repository, text_of};
use skep_admin::conditions::Kind;
use skep_config::properties::PROPERTIES;

/// Variables that `skep` itself and the S3 server of the compose file use.
const OTHERS: [&str; 13] = [
    "SKEP_DEFAULT_ADDRESS",
    "SKEP_COMMIT",
    "SKEP_MANAGEMENT_USERNAME",
    "SKEP_MANAGEMENT_PASSWORD",
    "ZEEBE_RESTORE",
    "ZEEBE_RESTORE_FROM_BACKUP_ID",
    "ZEEBE_RESTORE_TO_TIMESTAMP",
    "ZEEBE_LOG_APPENDER",
    "ROOT_ACCESS_KEY",
    "ROOT_SECRET_KEY",
    "S3_SECRET",
    "POD_NAME",
    "PATH",
];

fn files(below: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(below).unwrap() {
        let path = entry.unwrap().path();
        match path.is_dir() {
            true => found.extend(files(&path)),
            false => found.push(path),
        }
    }
    found
}

/// All files but the chart, whose templates are not YAML yet.
fn deployment() -> Vec<(PathBuf, String)> {
    let chart = repository().join("deploy/helm");
    let files = files(&repository().join("deploy")).into_iter();
    files
        .filter(|path| !path.starts_with(&chart))
        .map(|path| (path.clone(), fs::read_to_string(path).unwrap()))
        .collect()
}

/// Words of capital letters, digits and underscores, with at least one underscore, or `PATH`.
fn variables(text: &str) -> BTreeSet<&str> {
    let is_part = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        .filter(|word| word.len() > 3 && word.contains('_') && word.chars().all(is_part))
        .collect()
}

#[test]
fn every_variable_is_one_that_is_read() {
    let mut known: BTreeSet<String> = OTHERS.iter().map(|name| (*name).to_owned()).collect();
    for property in PROPERTIES {
        known.insert(
            property
                .key
                .replace('.', "_")
                .replace('-', "")
                .to_ascii_uppercase(),
        );
        known.extend(
            property
                .other_variables
                .iter()
                .map(|name| (*name).to_owned()),
        );
    }
    // A placeholder for the operator's value in restore.yaml.
    known.insert("BACKUP_ID".to_owned());
    // Label values in the alerting rules.
    known.extend(Kind::ALL.iter().map(|kind| kind.code().to_owned()));
    let mut seen = 0;
    for (path, text) in deployment() {
        for variable in variables(&text) {
            assert!(
                known.contains(variable),
                "{}: {variable} means nothing",
                path.display()
            );
            seen += 1;
        }
    }
    assert!(seen > 40, "only {seen} variables were found");
}

#[test]
fn yaml_and_json_can_be_read() {
    let mut documents = 0;
    for (path, text) in deployment() {
        let extension = path
            .extension()
            .and_then(|one| one.to_str())
            .unwrap_or_default();
        let texts: Vec<&str> = match extension {
            "yaml" => text.split("\n---\n").collect(),
            "json" => vec![text.as_str()],
            _ => continue,
        };
        for text in texts {
            let read = skep_config::Source::new("", text, Vec::new());
            assert!(read.is_ok(), "{}: {:?}", path.display(), read.err());
            documents += 1;
        }
    }
    assert!(documents > 10, "only {documents} documents were found");
}

#[test]
fn probes_and_metrics_are_served() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let broker = place.start();
    // The metrics of backups, elements and calls only exist after the first one.
    // The continuous backup may be quicker, and take the first one itself.
    place.take_backup(1);
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    place.skep(&["start", "order"]);
    let (_, metrics) = place.get("/actuator/prometheus");
    let (mut probes, mut names) = (0, 0);
    for (path, text) in deployment() {
        for line in text.lines().filter(|line| line.contains("httpGet:")) {
            let probe = line
                .split("path: ")
                .nth(1)
                .unwrap()
                .split(',')
                .next()
                .unwrap();
            assert_eq!(place.get(probe).0, 200, "{}: {probe}", path.display());
            probes += 1;
        }
        if path.ends_with("skep.json") {
            let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
            let begins = ["skep_", "zeebe_", "atomix_", "grpc_"];
            for name in words.filter(|word| begins.iter().any(|begin| word.starts_with(begin))) {
                // The metrics of exporters only exist with exporters, those of followers with
                // several replicas, a standby's on a standby, and those of failures after one.
                let elsewhere = name.starts_with("zeebe_exporter_")
                    || name.starts_with("skep_standby_")
                    || name == "atomix_non_replicated_entries"
                    || name == "zeebe_gateway_failed_requests_total";
                // The name of a gauge is not changed, whatever it ends with.
                let of_samples = name.trim_end_matches("_total").trim_end_matches("_bucket");
                let is_metric = |name| metrics.contains(&format!("# TYPE {name} "));
                assert!(
                    elsewhere || is_metric(name) || is_metric(of_samples),
                    "{name} is no metric"
                );
                names += 1;
            }
        }
    }
    assert!(
        probes >= 6 && names >= 8,
        "{probes} probes, {names} metrics"
    );
    drop(broker);
}

#[test]
fn brokers_are_started_again_and_given_time_to_stop() {
    let unit = fs::read_to_string(repository().join("deploy/systemd/skep-broker.service")).unwrap();
    let (of_unit, of_service) = unit.split_once("[Service]").unwrap();
    assert!(
        of_unit.contains("\nStartLimitIntervalSec=0\n"),
        "five starts, and it would stay down"
    );
    assert!(of_service.contains("\nRestart=on-failure\n"));
    let compose = fs::read_to_string(repository().join("deploy/docker/compose.yaml")).unwrap();
    let (of_brokers, _) = compose.split_once("\nservices:").unwrap();
    for setting in ["\n  restart: on-failure\n", "\n  stop_grace_period: 60s\n"] {
        assert!(of_brokers.contains(setting), "{setting}");
    }
}

#[test]
fn the_systemd_unit_serves_only_its_machine() {
    let text = fs::read_to_string(repository().join("deploy/systemd/broker.env")).unwrap();
    let read = |text: &str| {
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        let pairs = lines.filter_map(|line| line.split_once('='));
        let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
        skep_config::BrokerConfig::from_source(&skep_config::Source::new("", "", variables)?)
    };
    let config = read(&text).unwrap();
    for address in [config.management.address, config.gateway.unwrap().address] {
        assert!(address.ip().is_loopback(), "{address}");
    }
}

#[test]
#[ignore = "needs kube-apiserver, versitygw, the emulators and promtool; ./test installs them"]
fn helm_chart_and_manifests_pass_their_suite() {
    let output = Command::new(repository().join("tests/chart/run"))
        .env("SKEP_PROGRAM", SKEP)
        .env("SKEP_FIRST_PORT", free_port_block(96).to_string())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text_of(&output));
}
