//! Schedule and retention of backups, under our names and those of newer versions of Zeebe.

use std::time::Duration;

use skep_config::{
    BackupStoreConfig, BrokerConfig, ConfigError, KeeperConfig, Recurrence, Source, properties,
};

fn source(yaml: &str, environment: &[(&str, &str)]) -> Source {
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    let environment: Vec<_> = environment.iter().map(owned).collect();
    Source::new("config/application.yaml", yaml, environment).expect("the YAML can be read")
}

fn keeper(yaml: &str, environment: &[(&str, &str)]) -> Result<KeeperConfig, ConfigError> {
    let config = BrokerConfig::from_source(&source(yaml, environment))?;
    Ok(config.backup.keeper)
}

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

#[test]
fn without_settings_nothing_is_scheduled() {
    let keeper = keeper("", &[]).unwrap();
    assert_eq!(keeper.schedule, None);
    assert!(keeper.retention.is_default);
    assert_eq!(keeper.verify_within, Some(DAY * 7));
}

#[test]
fn schedules_are_intervals_cron_expressions_or_none() {
    let hour = Recurrence::Every(Duration::from_secs(3600));
    for (text, expected) in [
        ("PT1H", Some(hour.clone())),
        ("1h", Some(hour)),
        (
            "0 */5 * * * *",
            Some(Recurrence::Cron("0 */5 * * * *".to_owned())),
        ),
        ("@daily", Some(Recurrence::Cron("@daily".to_owned()))),
        ("none", None),
        ("NONE", None),
        ("", None),
    ] {
        let keeper = keeper("", &[("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", text)]).unwrap();
        assert_eq!(keeper.schedule, expected, "{text}");
    }
    for wrong in ["hourly", "5", "PT0S", "-PT1H"] {
        let error = keeper("", &[("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE", wrong)]).unwrap_err();
        let error = error.to_string();
        assert!(
            error.contains(wrong) && error.contains("such as PT1H"),
            "{error}"
        );
    }
}

#[test]
fn rehearsals_are_scheduled_only_on_request() {
    let name = "ZEEBE_BROKER_DATA_BACKUP_REHEARSALSCHEDULE";
    assert_eq!(keeper("", &[]).unwrap().rehearsal_schedule, None);
    let daily = keeper("", &[(name, "P1D")]).unwrap();
    assert_eq!(daily.rehearsal_schedule, Some(Recurrence::Every(DAY)));
    let error = keeper("", &[(name, "weekly")]).unwrap_err().to_string();
    assert!(error.contains("rehearsalSchedule"), "{error}");
}

#[test]
fn newer_zeebes_names_of_backup_keys_are_read() {
    let yaml = "camunda.data.primary-storage.backup:\n  store: FILESYSTEM\n  filesystem.base-path: /backups\n  schedule: PT15M\n  retention: {window: P7D, cleanup-schedule: P1D}\n";
    let given = source(yaml, &[]);
    assert_eq!(given.unknown_keys(), [""; 0]);
    let backup = BrokerConfig::from_source(&given).unwrap().backup;
    assert!(
        matches!(&backup.store, Some(BackupStoreConfig::Filesystem(path)) if path.ends_with("backups")),
        "{:?}",
        backup.store
    );
    let quarter = Recurrence::Every(Duration::from_secs(15 * 60));
    assert_eq!(backup.keeper.schedule, Some(quarter));
    assert_eq!(backup.keeper.retention.window, Some(DAY * 7));
    assert_eq!(backup.keeper.cleanup_schedule, Some(Recurrence::Every(DAY)));

    let environment = [
        ("CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_SCHEDULE", "PT30M"),
        ("CAMUNDA_DATA_PRIMARYSTORAGE_BACKUP_CLEANUPSCHEDULE", "none"),
    ];
    let given = source(yaml, &environment);
    assert_eq!(given.warnings(), [""; 0]);
    let keeper = keeper(yaml, &environment).unwrap();
    let half = Recurrence::Every(Duration::from_secs(30 * 60));
    assert_eq!(
        (keeper.schedule, keeper.cleanup_schedule),
        (Some(half), None)
    );
}

#[test]
fn newer_name_counts_beside_a_default_but_not_a_choice() {
    let defaults = properties::application_yaml();
    let newer = "\ncamunda.data.primary-storage.backup.verify-within: P1D\n";
    let beside = keeper(&format!("{defaults}{newer}"), &[]).unwrap();
    assert_eq!(beside.verify_within, Some(DAY));
    let own = "zeebe.broker.data.backup.verifyWithin: P2D";
    let both = keeper(&format!("{own}{newer}"), &[]).unwrap();
    assert_eq!(both.verify_within, Some(DAY * 2));
}
