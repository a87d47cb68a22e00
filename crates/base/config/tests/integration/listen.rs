//! The addresses of ports, and the settings without which the internal one stays closed.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_config::{BrokerConfig, ConfigError, Source, properties};

const SIGN_IN: &str = "CAMUNDA_SECURITY_AUTHENTICATION_METHOD=basic";
const SECRET: &str = "ZEEBE_BROKER_CLUSTER_SECRET=0123456789abcdef";

/// Variables beside the distributed file.
fn read(variables: &str) -> Result<BrokerConfig, ConfigError> {
    let pairs = variables
        .split_whitespace()
        .map(|it| it.split_once('=').unwrap());
    let pairs = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
    BrokerConfig::from_source(&Source::new("", &properties::application_yaml(), pairs)?)
}

#[test]
fn port_without_credentials_listens_on_loopback() {
    // The gRPC, REST, management and internal ports: on loopback, or on all addresses.
    for (variables, expected) in [
        ("", "llll"),
        (
            "CAMUNDA_SECURITY_AUTHENTICATION_UNPROTECTEDAPI=true",
            "llll",
        ),
        ("ZEEBE_BROKER_NETWORK_HOST=0.0.0.0", "alla"),
        (
            "SKEP_DEFAULT_ADDRESS=0.0.0.0 SERVER_ADDRESS=127.0.0.1",
            "alaa",
        ),
        (SECRET, "llla"),
        (&format!("{SIGN_IN} {SECRET}"), "aaaa"),
        (
            &format!("{SIGN_IN} MANAGEMENT_SERVER_AUTHENTICATION_MODE=NONE"),
            "aall",
        ),
    ] {
        let config = read(variables).unwrap();
        let (gateway, internal) = (config.gateway.unwrap(), config.cluster.internal.unwrap());
        let rest = gateway.rest.unwrap();
        let all = [
            gateway.address,
            rest.address,
            config.management.address,
            internal.address,
        ];
        let found = all.map(|it| if it.ip().is_loopback() { 'l' } else { 'a' });
        assert_eq!(String::from_iter(found), expected, "{variables}");
    }
}

#[test]
fn former_default_in_a_copied_file_opens_nothing() {
    let edited = properties::application_yaml().replace("    address:\n", "    address: 0.0.0.0\n");
    // The files with that default lacked this key.
    let earlier = edited.replace("trustNetwork:", "#");
    for (file, is_chosen) in [(&earlier, false), (&edited, true)] {
        let source = Source::new("", file, []).unwrap();
        let address = BrokerConfig::from_source(&source)
            .unwrap()
            .management
            .address;
        assert_eq!(address.ip().is_unspecified(), is_chosen);
        let warnings = source.warnings().concat();
        assert_eq!(warnings.contains("management.server.address"), !is_chosen);
    }
}

#[test]
fn internal_port_is_refused_if_unreachable_or_unprotected() {
    let remote = "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS=localhost,broker-1";
    let (host, secret) = (
        Some("zeebe.broker.network.host"),
        Some("cluster.trustNetwork"),
    );
    for (variables, named) in [
        (
            "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS=localhost,127.0.0.1:1",
            None,
        ),
        (remote, host),
        ("ZEEBE_BROKER_GATEWAY_ENABLE=false", host),
        (&format!("{remote} ZEEBE_BROKER_NETWORK_HOST=0.0.0.0"), None),
        (&format!("{remote} {SECRET}"), None),
        (SIGN_IN, secret),
        (
            &format!("{SIGN_IN} ZEEBE_BROKER_GATEWAY_ENABLE=false"),
            secret,
        ),
        (
            &format!("{SIGN_IN} ZEEBE_BROKER_CLUSTER_TRUSTNETWORK=true"),
            None,
        ),
    ] {
        let refusal = read(variables).unwrap().cluster.internal.unwrap().refusal;
        assert_eq!(refusal.is_some(), named.is_some(), "{variables}");
        assert!(
            refusal
                .unwrap_or_default()
                .contains(named.unwrap_or_default())
        );
    }
}

#[test]
fn unusable_secret_is_refused_and_not_shown() {
    for variable in ["SECRET=s3cret", "SECRET=", "SECRET=,", "SECERT=s3cret"] {
        let error = read(&format!("ZEEBE_BROKER_CLUSTER_{variable}"))
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("cluster.secret") && !error.contains("s3cret"),
            "{error}"
        );
    }
}
