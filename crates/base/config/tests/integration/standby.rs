//! Settings of a standby.

use skep_config::{BrokerConfig, ConfigError, Source};

const STORE: &str = "DATA_BACKUP_STORE=FILESYSTEM DATA_BACKUP_FILESYSTEM_BASEPATH=/b";

fn read(variables: &str) -> Result<BrokerConfig, ConfigError> {
    let variables = variables.split(' ').filter_map(|one| one.split_once('='));
    let variables =
        variables.map(|(name, value)| (format!("ZEEBE_BROKER_{name}"), value.to_owned()));
    BrokerConfig::from_source(&Source::new("application.yaml", "", variables)?)
}

#[test]
fn heartbeats_need_the_continuous_backup() {
    for is_enabled in [false, true] {
        let config = read(&format!("{STORE} DATA_BACKUP_CONTINUOUS={is_enabled}")).unwrap();
        assert_eq!(config.backup.continuous.is_some(), is_enabled);
        assert_eq!(config.standby.heartbeat_interval.is_some(), is_enabled);
        assert_eq!(config.standby.lease, None);
    }
}

#[test]
fn standby_settings_that_cannot_take_effect_are_refused() {
    for (store, variables, expected) in [
        ("", "STANDBY_ENABLED=true", "needs the backup store"),
        (
            STORE,
            "STANDBY_ENABLED=true DATA_BACKUP_CONTINUOUS=false",
            "true or unset",
        ),
        (
            STORE,
            "STANDBY_LEASE=10s DATA_BACKUP_CONTINUOUS=false",
            "lease needs the continuous",
        ),
        (
            STORE,
            "STANDBY_DELAY=1h DATA_BACKUP_CONTINUOUS=false",
            "delay needs the continuous",
        ),
        (STORE, "STANDBY_ENABLED=true STANDBY_LEASE=30", "2s to 1h"),
        (STORE, "STANDBY_ENABLED=true STANDBY_DELAY=60", "1s to 365d"),
    ] {
        let error = read(&format!("{store} {variables}"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(expected), "{variables}: {error}");
    }
}
