//! Whatever decides a deletion is honoured or refused.

use skep_config::{BrokerConfig, OnEmptyStart, Source};

const STORE: &str =
    "ZEEBE_BROKER_DATA_BACKUP_STORE=FILESYSTEM ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH=b";
const FOR_EVER: u64 = 365_000;

fn read(yaml: &str, variables: &str) -> Result<BrokerConfig, String> {
    let pairs = variables.split_whitespace();
    let pairs = pairs.filter_map(|pair| pair.split_once('='));
    let environment = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let source = Source::new("application.yaml", yaml, environment);
    source
        .and_then(|source| BrokerConfig::from_source(&source))
        .map_err(|error| error.to_string())
}

#[test]
fn a_store_alone_means_an_archive_of_30_days() {
    let backup = read("", STORE).unwrap().backup;
    let retention = backup.keeper.retention;
    assert!(backup.continuous.is_some() && retention.is_default);
    assert_eq!(retention.window.unwrap().as_secs(), 30 * 86_400);
    assert_eq!(backup.on_empty_start, OnEmptyStart::Wait);
    assert!(read("", "").unwrap().backup.continuous.is_none());
    let test_mode = read("zeebe.clock.controlled: true", STORE).unwrap();
    assert!(test_mode.backup.continuous.is_none());
    for rule in ["COUNT=3", "WINDOW=none"] {
        let variables = format!("{STORE} ZEEBE_BROKER_DATA_BACKUP_RETENTION_{rule}");
        let retention = read("", &variables).unwrap().backup.keeper.retention;
        assert_eq!((retention.window, retention.is_default), (None, false));
    }
}

#[test]
fn only_a_chosen_archive_below_level_6_takes_ids() {
    let (chosen, level) = (
        "ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS=true",
        "ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL=5",
    );
    for (first, second, takes) in [
        (chosen, "", false),
        ("", level, false),
        (chosen, level, true),
    ] {
        let config = read("", &format!("{STORE} {first} {second}")).unwrap();
        assert_eq!(config.backup.bases_take_api_ids, takes, "{first} {second}");
    }
}

#[test]
fn camundas_retention_of_history_is_honoured() {
    for (yaml, days) in [
        (
            "camunda.data.secondary-storage.retention: {enabled: true, minimum-age: 365d}",
            365,
        ),
        (
            "camunda.data.secondary-storage.retention: {enabled: true, policy-name: p}",
            30,
        ),
        (
            "camunda.data.secondary-storage.retention: {enabled: false, minimum-age: 1d}",
            FOR_EVER,
        ),
        (
            "camunda.data.secondary-storage.retention.minimum-age: 1d",
            FOR_EVER,
        ),
        (
            "camunda.database.retention: {enabled: true, minimumAge: 90d}",
            90,
        ),
        (
            "camunda.data.secondary-storage.rdbms.history.default-history-ttl: P400D",
            400,
        ),
        (
            "camunda.operate.archiver: {ilmEnabled: true, ilmMinAgeForDeleteArchivedIndices: 60d}",
            60,
        ),
        (
            "zeebe.broker.exporters.camundaexporter.args.history.retention: {enabled: true, minimumAge: 70d}",
            70,
        ),
        ("zeebe.broker.index.retention.minimumAge: none", FOR_EVER),
        ("camunda.data.secondary-storage.type: rdbms", 30),
    ] {
        let age = read(yaml, "").unwrap().index.unwrap().age;
        assert_eq!(age.as_secs() / 86_400, days, "{yaml}");
    }
}

#[test]
fn ambiguous_or_ignored_deletion_settings_are_refused() {
    for (variables, said) in [
        (
            "ZEEBE_BROKER_INDEX_RETENTION_MINIMUMAGE=365",
            "unambiguous unit",
        ),
        (
            "ZEEBE_BROKER_INDEX_RETENTION_MINIMUMAGE=6M",
            "unambiguous unit",
        ),
        ("ZEEBE_BROKER_INDEX_RETENTION_MINIMUMAGE=", "is empty"),
        (
            "ZEEBE_BROKER_INDEX_RETENTION_RULES=order=6m",
            "unambiguous unit",
        ),
        ("ZEEBE_BROKER_INDEX_RETENTION_MAXIMUMSIZE=50", "50GB"),
        (
            "ZEEBE_BROKER_INDEX_RETENTION_AUDITAGE=7d",
            "at least as long",
        ),
        ("ZEEBE_BROKER_INDEX_RETENTION_MAXAGE=365d", "not supported"),
        (
            "ZEEBE_BROKER_INDEX_RETENTION_ENABLED=false",
            "not supported",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_RETENTION_WINDOW=6M",
            "unambiguous unit",
        ),
        (
            "CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_RETENTION_WINDOW=86400",
            "unambiguous unit",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_RETENTION_YEARLY=7",
            "not supported",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_RETENTION_MANUAL=true",
            "without a rule",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_RETENSION_WINDOW=P1D",
            "RETENTION_WINDOW",
        ),
        ("SKEP_BACKUP_RETENTION_WINDOW=90d", "not supported"),
        ("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE=1M", "PT1H"),
        (
            "ZEEBE_BROKER_DATA_BACKUP_CONTINOUS=true",
            "BACKUP_CONTINUOUS",
        ),
        ("ZEEBE_BROKER_DATA_DIRECTRY=d", "DATA_DIRECTORY"),
        (
            "CAMUNDA_DATA_SECONDARYSTORAGE_RETENTION_MINIMUMAGE=6M",
            "unambiguous unit",
        ),
        (
            "CAMUNDA_DATA_SECONDARYSTORAGE_RETENTION_MINIMUMAG=9d",
            "not supported",
        ),
        (
            "CAMUNDA_DATABASE_RETENTION_ENABLED=false ZEEBE_BROKER_INDEX_RETENTION_MINIMUMAGE=9d",
            "disagree",
        ),
    ] {
        let error = read("", variables).expect_err(variables);
        assert!(error.contains(said), "{variables}: {error}");
    }
    let error = read("zeebe.broker.data.directry: d", "").unwrap_err();
    assert!(error.contains("zeebe.broker.data.directory"), "{error}");
}

#[test]
fn zeebes_other_storage_settings_are_only_ignored() {
    for name in [
        "SNAPSHOTPERIOD",
        "LOGINDEXDENSITY",
        "RUNTIMEDIRECTORY",
        "DISKUSAGEMONITORINGENABLED",
        "DISKUSAGECOMMANDWATERMARK",
        "DISKUSAGEREPLICATIONWATERMARK",
        "DISK_ENABLEMONITORING",
        "DISK_MONITORINGINTERVAL",
        "DISK_FREESPACE_REPLICATION",
        "BACKUP_S3_SUPPORTLEGACYMD5",
        "BACKUP_S3_MAXCONCURRENTCONNECTIONS",
        "BACKUP_S3_CONNECTIONACQUISITIONTIMEOUT",
        "BACKUP_REQUIRED",
        "BACKUP_OFFSET",
    ] {
        read("", &format!("ZEEBE_BROKER_DATA_{name}=1")).expect(name);
    }
}
