//! The settings of admission control and of the memory budget.

use skep_config::{BrokerConfig, ConfigError, Source};

fn config(environment: &[(&str, &str)]) -> Result<BrokerConfig, ConfigError> {
    let owned = environment
        .iter()
        .map(|&(name, value)| (name.into(), value.into()));
    BrokerConfig::from_source(&Source::new("", "", owned)?)
}

#[test]
fn flow_control_has_zeebes_names_old_and_new() {
    let read = |environment: &[(&str, &str)]| config(environment).unwrap().flow_control;
    let default = read(&[]);
    assert!(default.is_adaptive);
    let fixed = read(&[("ZEEBE_BROKER_BACKPRESSURE_ALGORITHM", "fixed")]);
    assert_eq!((fixed.waiting_max, fixed.is_adaptive), (1024, false));
    assert_eq!(default.records_per_second, None);
    for limit in [
        "ZEEBE_BROKER_FLOWCONTROL_REQUEST_FIXED_LIMIT",
        "ZEEBE_BROKER_BACKPRESSURE_FIXED_LIMIT",
    ] {
        assert_eq!(read(&[(limit, "20")]).waiting_max, 20, "{limit}");
    }
    for enabled in [
        "ZEEBE_BROKER_FLOWCONTROL_REQUEST_ENABLED",
        "ZEEBE_BROKER_BACKPRESSURE_ENABLED",
    ] {
        assert_eq!(read(&[(enabled, "false")]).waiting_max, 65_536, "{enabled}");
    }
    let write_limit = ("ZEEBE_BROKER_FLOWCONTROL_WRITE_LIMIT", "500");
    assert_eq!(read(&[write_limit]).records_per_second, None);
    let enabled = ("ZEEBE_BROKER_FLOWCONTROL_WRITE_ENABLED", "true");
    let limited = read(&[enabled, write_limit]);
    assert_eq!(limited.records_per_second, Some(500));
    let error = config(&[enabled]).unwrap_err().to_string();
    assert!(error.contains("write.limit"), "{error}");
}

#[test]
fn unknown_flow_control_algorithm_is_refused_with_alternatives() {
    for variable in [
        "ZEEBE_BROKER_FLOWCONTROL_REQUEST_ALGORITHM",
        "ZEEBE_BROKER_BACKPRESSURE_ALGORITHM",
    ] {
        assert!(config(&[(variable, "FIXED")]).is_ok());
        for name in ["aimd", "VEGAS", "gradient", "gradient2"] {
            assert!(
                config(&[(variable, name)])
                    .unwrap()
                    .flow_control
                    .is_adaptive
            );
        }
        let error = config(&[(variable, "reno")]).unwrap_err().to_string();
        assert!(
            error.contains("'reno'") && error.contains("fixed"),
            "{error}"
        );
    }
}

#[test]
fn memory_budget_has_a_minimum() {
    let read = |size| config(&[("ZEEBE_MEMORY_BUDGET", size)]);
    assert_eq!(read("256MB").unwrap().memory.0, 256 << 20);
    assert!(
        read("255MB")
            .unwrap_err()
            .to_string()
            .contains("at least 256MB")
    );
}
