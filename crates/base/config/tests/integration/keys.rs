//! The key of a former cluster.

use skep_config::{BrokerConfig, ConfigError, Source};

fn read(value: &str) -> Result<u64, ConfigError> {
    let file = format!("zeebe.broker.data.keysAbove: {value}");
    let source = Source::new("application.yaml", &file, Vec::<(String, String)>::new())?;
    Ok(BrokerConfig::from_source(&source)?.data.keys_above)
}

#[test]
fn only_the_counter_of_the_key_counts() {
    assert_eq!(read("''"), Ok(0));
    for partition in [0_u64, 1, 7, 4_095] {
        for counter in [0, 12_345, 1 << 50] {
            let key = (partition << 51) + counter;
            assert_eq!(read(&key.to_string()), Ok(counter), "{key}");
        }
    }
}

#[test]
fn what_is_no_key_or_leaves_too_few_is_refused() {
    for (value, expected) in [
        ("-1", "not negative"),
        ("many", "a whole number"),
        ("1.5", "a whole number"),
        ("9223372036854775808", "a key of the former cluster"),
        ("3377699720527873", "Its counter is 1125899906842625"),
        ("9223372036854775807", "enough keys are left"),
    ] {
        let error = read(value).unwrap_err().to_string();
        let is_named = error.contains("ZEEBE_BROKER_DATA_KEYSABOVE");
        assert!(is_named && error.contains(expected), "{value}: {error}");
    }
}
