//! Names, precedence, defaults and error messages.

use std::time::Duration;

use skep_config::{
    AuthenticationConfig, BackupStoreConfig, BrokerConfig, ConfigError, GatewayConfig,
    RetentionRule, Source, properties,
};

fn source(yaml: &str, environment: &[(&str, &str)]) -> Source {
    let environment = environment
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Source::new("config/application.yaml", yaml, environment)
        .expect("the YAML of a test can be read")
}

fn config(yaml: &str, environment: &[(&str, &str)]) -> Result<BrokerConfig, ConfigError> {
    BrokerConfig::from_source(&source(yaml, environment))
}

#[test]
fn the_distributed_file_lists_every_key_with_its_default() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../config/application.yaml"
    );
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, properties::application_yaml()).unwrap();
    }
    assert_eq!(
        std::fs::read_to_string(path).unwrap(),
        properties::application_yaml(),
        "run with UPDATE_GOLDEN=1"
    );
    let given = source(&properties::application_yaml(), &[]);
    assert!(given.unknown_keys().is_empty());
    assert_eq!(
        format!("{:?}", BrokerConfig::from_source(&given).unwrap()),
        format!("{:?}", config("", &[]).unwrap())
    );
}

#[test]
fn the_environment_overrides_the_file_and_names_are_relaxed() {
    let yaml = "zeebe:\n  broker:\n    cluster:\n      partitions-count: 3\n    data:\n      backup:\n        store: s3\n        s3: {bucket-name: one, region: here}\n";
    let Some(BackupStoreConfig::S3(s3)) =
        config(yaml, &[("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", "two")])
            .unwrap()
            .backup
            .store
    else {
        panic!("S3 was configured")
    };
    assert_eq!(s3.bucket_name, "two");
    assert_eq!(s3.api_call_timeout, Duration::from_secs(180));
    assert_eq!(config(yaml, &[]).unwrap().partitions_count(), 3);
}

#[test]
fn rules_can_be_kept_as_they_were_up_to_8_9() {
    let now = config("", &[]).unwrap();
    assert_eq!(now.settings, Default::default());
    assert!(!now.variables_in_job_completed);
    let yaml = "camunda:\n  processing:\n    evaluate-boundary-event-correlation-key-in-activity-scope: false\n    engine:\n      job:\n        include-variables-in-job-completed-event: true\n";
    let former = config(yaml, &[]).unwrap();
    assert_eq!(former.settings.boundary_keys_in_activity_scope, Some(false));
    assert!(former.variables_in_job_completed);
}

#[test]
fn both_spellings_of_the_endpoint_switch_work() {
    for name in [
        "MANAGEMENT_ENDPOINTS_BACKUPS_ENABLED",
        "MANAGEMENT_ENDPOINT_BACKUPS_ENABLED",
    ] {
        let endpoints = config("", &[(name, "false")]).unwrap().management.endpoints;
        assert_eq!(endpoints.access("backups"), skep_config::Access::None);
    }
}

#[test]
fn the_port_of_all_http_is_managements_unless_that_has_its_own() {
    // Environment; ports of management and REST; whether the REST port counts as chosen.
    type Case<'a> = (&'a [(&'a str, &'a str)], u16, u16, bool);
    let cases: [Case<'_>; 5] = [
        (&[], 9600, 8080, false),
        (
            &[("MANAGEMENT_SERVER_PORT", "9600"), ("SERVER_PORT", "9701")],
            9600,
            9701,
            true,
        ),
        (&[("SERVER_PORT", "9700")], 9700, 8080, false),
        (&[("MANAGEMENT_SERVER_PORT", "9700")], 9700, 8080, false),
        (
            &[("MANAGEMENT_SERVER_PORT", "9700"), ("SERVER_PORT", "9701")],
            9700,
            9701,
            true,
        ),
    ];
    let distributed = properties::application_yaml();
    for (environment, management, rest_port, chosen) in cases {
        for file in ["", &distributed] {
            let config = config(file, environment).unwrap();
            let rest = config.gateway.unwrap().rest.unwrap();
            assert_eq!(
                (
                    config.management.address.port(),
                    rest.address.port(),
                    rest.chosen
                ),
                (management, rest_port, chosen),
                "{environment:?}, with {} bytes of file",
                file.len()
            );
        }
    }
    let own = "server: {port: 9701}\nmanagement: {server: {port: 9700}}";
    let config_of_file = config(own, &[]).unwrap();
    assert_eq!(config_of_file.management.address.port(), 9700);
    let off = config("", &[("CAMUNDA_REST_ENABLED", "false")]).unwrap();
    assert!(off.gateway.unwrap().rest.is_none());
}

#[test]
fn mcp_is_off_by_default_and_needs_the_rest_api() {
    let mcp = |yaml| config(yaml, &[]).map(|it| it.gateway.unwrap().rest.unwrap().mcp);
    assert!(!mcp("").unwrap());
    assert!(mcp("camunda.mcp.enabled: true").unwrap());
    let error = mcp("camunda: {mcp.enabled: true, rest.enabled: false}").unwrap_err();
    assert!(
        error.to_string().contains("camunda.rest.enabled"),
        "{error}"
    );
}

#[test]
fn a_region_from_the_environment_is_enough() {
    let environment = [
        ("ZEEBE_BROKER_DATA_BACKUP_STORE", "S3"),
        ("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", "b"),
        ("AWS_REGION", "r"),
    ];
    assert!(config("", &environment).is_ok());
    let error = config("", &environment[..2]).unwrap_err().to_string();
    assert!(error.contains("AWS_REGION"), "{error}");
}

#[test]
fn errors_name_key_variable_value_and_expectation() {
    for (name, value, wanted) in [
        (
            "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            "129",
            "zeebe.broker.cluster.partitionsCount (or ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT in the environment) is '129', but must be a whole number from 1 to 128",
        ),
        (
            "ZEEBE_BROKER_CLUSTER_CLUSTERSIZE",
            "3",
            "set zeebe.broker.cluster.initialContactPoints (ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS)",
        ),
        (
            "ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR",
            "3",
            "must be at most the number of brokers, zeebe.broker.cluster.clusterSize, which is 1",
        ),
        (
            "ZEEBE_BROKER_CLUSTER_NODEID",
            "1",
            "must be less than the number of brokers, zeebe.broker.cluster.clusterSize, which is 1",
        ),
        (
            "ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_SCHEME",
            "RANDOM",
            "ROUND_ROBIN or FIXED",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_STORE",
            "TAPE",
            "NONE, S3, GCS, AZURE or FILESYSTEM",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_STORE",
            "S3",
            "bucketName must not be empty",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_STORE",
            "filesystem",
            "basePath must not be empty",
        ),
        (
            "ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT",
            "soon",
            "a duration such as 15s",
        ),
        ("ZEEBE_BROKER_NETWORK_HOST", "not a host", "an IP address"),
    ] {
        let error = config("", &[(name, value)]).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}

const THREE: [(&str, &str); 5] = [
    ("ZEEBE_BROKER_CLUSTER_CLUSTERSIZE", "3"),
    ("ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR", "2"),
    ("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", "4"),
    ("ZEEBE_BROKER_CLUSTER_NODEID", "2"),
    (
        "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS",
        "one, two:1 ,[::1]",
    ),
];

#[test]
fn partitions_are_spread_as_zeebe_spreads_them() {
    let cluster = config("", &THREE).unwrap().cluster;
    let replicas = [1, 2, 3, 4, 5].map(|partition| cluster.replicas(partition));
    assert_eq!(replicas, [&[0, 1][..], &[1, 2], &[2, 0], &[0, 1], &[]]);
    assert!(cluster.layout().keeps(2, 3) && !cluster.layout().keeps(2, 1));
}

#[test]
fn contacts_have_the_usual_port_unless_they_say_another() {
    let internal = config("", &THREE).unwrap().cluster.internal.unwrap();
    assert_eq!(internal.contacts, ["one:26502", "two:1", "[::1]:26502"]);
    assert_eq!(internal.address.to_string(), "127.0.0.1:26502");
    assert_eq!(internal.advertised_host, "127.0.0.1");
    let mut wrong = THREE;
    assert!(internal.membership.tls.is_none());
    let without_key = THREE.into_iter().chain([
        ("ZEEBE_BROKER_NETWORK_SECURITY_ENABLED", "true"),
        (
            "ZEEBE_BROKER_NETWORK_SECURITY_CERTIFICATECHAINPATH",
            "node.pem",
        ),
    ]);
    let error = config("", &without_key.collect::<Vec<_>>()).unwrap_err();
    let key = "zeebe.broker.network.security.privateKeyPath";
    assert!(error.to_string().contains(key), "{error}");
    wrong[4].1 = "one:here";
    let error = config("", &wrong).unwrap_err().to_string();
    assert!(error.contains("'one:here'"), "{error}");
    let alone = config("", &[]).unwrap().cluster.internal.unwrap();
    assert!(!alone.expects_others && alone.contacts.is_empty());
}

#[test]
fn standalone_gateway_has_its_own_configuration_keys() {
    let environment = [
        ("ZEEBE_GATEWAY_CLUSTER_CONTACTPOINT", "one,two:7"),
        ("ZEEBE_GATEWAY_NETWORK_PORT", "7500"),
        ("ZEEBE_GATEWAY_CLUSTER_REQUESTTIMEOUT", "3s"),
        ("ZEEBE_GATEWAY_CLUSTER_SECURITY_ENABLED", "true"),
        (
            "ZEEBE_GATEWAY_CLUSTER_SECURITY_CERTIFICATECHAINPATH",
            "node.pem",
        ),
        ("ZEEBE_GATEWAY_CLUSTER_SECURITY_PRIVATEKEYPATH", "node.key"),
    ];
    let gateway = GatewayConfig::from_source(&source("", &environment)).unwrap();
    assert_eq!(gateway.contacts, ["one:26502", "two:7"]);
    assert_eq!(gateway.clients.address.port(), 7500);
    let among_nodes = gateway.membership.tls.unwrap();
    assert_eq!(among_nodes.certificate_chain.to_str(), Some("node.pem"));
    assert!(gateway.clients.tls.is_none());
    assert_eq!(gateway.clients.request_timeout, Duration::from_secs(3));
    // A standalone gateway connects to it even if it is the only broker.
    let alone = config("", &[("ZEEBE_BROKER_GATEWAY_ENABLE", "false")]).unwrap();
    assert!(alone.cluster.internal.is_some());
}

#[test]
fn partitions_may_be_placed_one_by_one() {
    let placed = |list: &str| {
        let yaml = format!(
            "zeebe:\n  broker:\n    experimental:\n      partitioning:\n        scheme: FIXED\n        fixed: {list}\n"
        );
        let mut environment = THREE;
        environment[2].1 = "2";
        config(&yaml, &environment)
    };
    let first = "{partitionId: 1, nodes: [{nodeId: 0, priority: 1}, {nodeId: 2, priority: 2}]}";
    let list = format!("[{first}, {{partition-id: 2, nodes: [{{nodeId: 2}}, {{nodeId: 1}}]}}]");
    let distribution = placed(&list).unwrap().cluster.layout();
    assert_eq!(distribution.replicas(1), [2, 0]);
    assert_eq!(distribution.replicas(2), [1, 2]);
    for (rest, reason) in [
        ("", "partition 2 has other nodes"),
        (first, "partition 1 is there twice"),
        (
            "{partitionId: 3, nodes: []}",
            "partition 3 is there twice or does not exist",
        ),
        (
            "{partitionId: 2, nodes: [{nodeId: 1}, {nodeId: 1}]}",
            "partition 2 has other nodes",
        ),
        (
            "{partitionId: 2, nodes: [{nodeId: 1}, {nodeId: 3}]}",
            "not one of the 3 brokers",
        ),
        ("{partitionId: 2}", "partition 2 has other nodes"),
    ] {
        let error = placed(&format!("[{first}, {rest}]"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn partitions_are_placed_one_by_one_by_the_environment_as_well() {
    const FIXED: &str = "ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_FIXED";
    let placed = |variables: &[(&str, &str)]| {
        let scheme = ("ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_SCHEME", "FIXED");
        let variables = variables.iter().map(|(rest, value)| {
            let name = format!("{FIXED}{rest}");
            (name, (*value).to_owned())
        });
        let variables: Vec<_> = variables.collect();
        let mut environment = THREE.to_vec();
        environment[2].1 = "2";
        environment.push(scheme);
        environment.extend(variables.iter().map(|(name, value)| (&**name, &**value)));
        config("", &environment).map(|config| config.cluster.layout())
    };
    let one = "{partitionId: 1, nodes: [{nodeId: 0, priority: 1}, {nodeId: 2, priority: 2}]}";
    let two = "{partitionId: 2, nodes: [{nodeId: 2}, {nodeId: 1}]}";
    let as_in_the_file = format!("[{one}, {two}]");
    let entries = format!("{one}, {two}");
    let indexed = [
        ("_0_PARTITIONID", "1"),
        ("_0_NODES_0_NODEID", "0"),
        ("_0_NODES_0_PRIORITY", "1"),
        ("_0_NODES_1_NODEID", "2"),
        ("_0_NODES_1_PRIORITY", "2"),
        ("_1_PARTITIONID", "2"),
        ("_1_NODES_0_NODEID", "2"),
        ("_1_NODES_1_NODEID", "1"),
    ];
    let given: [&[_]; 3] = [&[("", &*as_in_the_file)], &[("", &*entries)], &indexed];
    for variables in given {
        let distribution = placed(variables).unwrap();
        assert_eq!(distribution.replicas(1), [2, 0]);
        assert_eq!(distribution.replicas(2), [1, 2]);
    }
    for (variable, value) in [("_0_PARTITION", "1"), ("_0_NODES_0_NODEID", "first")] {
        let error = placed(&[(variable, value)]).unwrap_err().to_string();
        assert!(
            error.contains(&format!("{FIXED}{variable} is '{value}'")),
            "{error}"
        );
    }
}

#[test]
fn secrets_are_never_shown() {
    let environment = [
        ("ZEEBE_BROKER_DATA_BACKUP_STORE", "S3"),
        ("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", "b"),
        ("ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT", "http://localhost:1"),
        ("ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY", "open sesame"),
        ("ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY", "open sesame"),
    ];
    let source = source("", &environment);
    let shown = format!(
        "{:?} {:?}",
        BrokerConfig::from_source(&source).unwrap(),
        source.in_force().collect::<Vec<_>>()
    );
    assert!(!shown.contains("sesame"), "{shown}");
}

#[test]
fn keys_that_mean_nothing_are_reported() {
    assert_eq!(
        source("zeebe:\n  broker:\n    clutser: {nodeId: 1}\n", &[]).unknown_keys(),
        ["zeebe.broker.clutser.nodeid"]
    );
}

#[test]
fn a_file_that_is_no_yaml_is_named() {
    let error = Source::new("config/application.yaml", "a: [", std::iter::empty())
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("the configuration file config/application.yaml is not valid YAML"),
        "{error}"
    );
}

#[test]
fn tls_needs_a_certificate_and_its_key() {
    let [enabled, chain, key, authorities] = [
        "ZEEBE_BROKER_GATEWAY_SECURITY_ENABLED",
        "ZEEBE_BROKER_GATEWAY_SECURITY_CERTIFICATECHAINPATH",
        "ZEEBE_BROKER_GATEWAY_SECURITY_PRIVATEKEYPATH",
        "ZEEBE_BROKER_GATEWAY_SECURITY_CLIENTAUTHORITIESPATH",
    ];
    let files = [(chain, "/a/chain.pem"), (key, "/a/key.pem")];
    let gateway = |environment: &[(&str, &str)]| {
        config("", environment).map(|config| config.gateway.unwrap().tls)
    };
    assert!(gateway(&files).unwrap_err().to_string().contains(enabled));
    let with = [
        (enabled, "true"),
        files[0],
        files[1],
        (authorities, "/a/ca.pem"),
    ];
    let tls = gateway(&with[..3]).unwrap().unwrap();
    assert_eq!(tls.certificate_chain.to_str(), Some("/a/chain.pem"));
    assert_eq!(tls.private_key.to_str(), Some("/a/key.pem"));
    assert_eq!(tls.client_authorities, None);
    let tls = gateway(&with).unwrap().unwrap();
    assert_eq!(tls.client_authorities.unwrap().to_str(), Some("/a/ca.pem"));
    let error = gateway(&with[..2]).unwrap_err().to_string();
    assert!(
        error.contains("zeebe.broker.gateway.security.privateKeyPath"),
        "{error}"
    );
}

#[test]
fn the_http_servers_speak_tls_once_they_have_a_certificate() {
    let [chain, key] = [
        ("MANAGEMENT_SERVER_SSL_CERTIFICATE", "/a/chain.pem"),
        ("MANAGEMENT_SERVER_SSL_CERTIFICATEPRIVATEKEY", "/a/key.pem"),
    ];
    assert_eq!(config("", &[]).unwrap().management.tls, None);
    assert!(config("", &[chain, key]).unwrap().management.tls.is_some());
    let off = ("MANAGEMENT_SERVER_SSL_ENABLED", "false");
    assert_eq!(config("", &[chain, key, off]).unwrap().management.tls, None);
    let error = config("", &[chain]).unwrap_err().to_string();
    assert!(
        error.contains("management.server.ssl.certificatePrivateKey"),
        "{error}"
    );
    let yaml = "server:\n  ssl:\n    certificate: /a/chain.pem\n    certificate-private-key: /a/key.pem\n    trust-certificate: /a/ca.pem\n";
    let rest = config(yaml, &[]).unwrap().gateway.unwrap().rest.unwrap();
    assert!(rest.tls.unwrap().client_authorities.is_some());
}

#[test]
fn users_and_identity_provider_are_read_and_passwords_hidden() {
    let [mode, users, issuer, audience] = [
        "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_MODE",
        "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_BASIC_USERS",
        "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_OIDC_ISSUER",
        "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_OIDC_AUDIENCE",
    ];
    let read = |environment: &[(&str, &str)]| {
        config("", environment).map(|config| config.gateway.unwrap().authentication)
    };
    assert!(read(&[]).unwrap().is_none());
    let basic = read(&[(mode, "basic"), (users, "demo:se:cret, worker:x")]).unwrap();
    let Some(AuthenticationConfig::Basic(users_read)) = &basic else {
        panic!("{basic:?}");
    };
    let names: Vec<&str> = users_read.iter().map(|user| user.name.as_str()).collect();
    assert_eq!(names, ["demo", "worker"]);
    assert_eq!(users_read[0].password.reveal(), "se:cret");
    assert!(!format!("{basic:?}").contains("se:cret"));
    let oidc = read(&[
        (mode, "OIDC"),
        (issuer, "https://id.example"),
        (audience, "a"),
    ])
    .unwrap();
    assert!(
        matches!(&oidc, Some(AuthenticationConfig::Oidc(it)) if it.keys.is_none()),
        "{oidc:?}"
    );
    for (environment, names) in [
        (vec![(mode, "maybe")], "NONE, BASIC or OIDC"),
        (vec![(mode, "BASIC")], "demo:secret"),
        (vec![(mode, "BASIC"), (users, "demo:hidden,worker")], "***"),
        (
            vec![(mode, "OIDC"), (issuer, "https://id.example")],
            "oidc.audience",
        ),
    ] {
        let error = read(&environment).unwrap_err().to_string();
        assert!(error.contains(names), "{error}");
        assert!(!error.contains("hidden"), "{error}");
    }
}

#[test]
fn feature_level_can_be_held_from_level_5_on() {
    let read = |level| config("", &[("ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL", level)]);
    assert_eq!(read("5").unwrap().cluster.max_feature_level, Some(5));
    let refusal = read("4").unwrap_err().to_string();
    assert!(refusal.contains("stop all brokers"), "{refusal}");
    assert!(read("old").is_err());
}

#[test]
fn single_broker_refuses_incomplete_tls_settings() {
    let refused = config("", &[("ZEEBE_BROKER_NETWORK_SECURITY_ENABLED", "true")]);
    let refusal = refused.unwrap_err().to_string();
    assert!(
        refusal.contains("zeebe.broker.network.security"),
        "{refusal}"
    );
}

#[test]
fn leaders_may_be_silent_for_several_heartbeats() {
    let [heartbeat, timeout] = [
        "ZEEBE_BROKER_CLUSTER_HEARTBEATINTERVAL",
        "ZEEBE_BROKER_CLUSTER_ELECTIONTIMEOUT",
    ];
    let read = |given: &[(&str, &str)]| config("", given).map(|config| config.cluster.elections);
    let zeebes = read(&[(heartbeat, "250ms"), (timeout, "PT2.5S")]).unwrap();
    assert_eq!(zeebes.heartbeat.as_millis(), 250);
    assert_eq!(zeebes.timeout.as_millis(), 2_500);
    for (given, told) in [
        ((heartbeat, "1ms"), "10ms"),
        ((heartbeat, "500ms"), "at least 5 times"),
        ((timeout, "1d"), "at most 300s"),
    ] {
        let error = read(&[given]).unwrap_err().to_string();
        assert!(error.contains(told), "{error}");
    }
}

#[test]
fn a_time_zone_has_a_name_that_exists() {
    let read = |name| config("", &[("ZEEBE_BROKER_TIMEZONE", name)]);
    assert_eq!(config("", &[]).unwrap().settings.time_zone, None);
    for name in ["Europe/Berlin", "UTC"] {
        assert_eq!(
            read(name).unwrap().settings.time_zone.as_deref(),
            Some(name)
        );
    }
    let error = read("Europe/Atlantis").unwrap_err().to_string();
    let told =
        "zeebe.broker.timeZone (or ZEEBE_BROKER_TIMEZONE in the environment) is 'Europe/Atlantis'";
    assert!(error.contains(told), "{error}");
}

#[test]
fn a_pod_has_the_number_at_the_end_of_its_name() {
    let read = |node_id: &'static str| {
        let mut environment = THREE;
        environment[3].1 = node_id;
        config("", &environment)
    };
    for name in ["2", "skep-2", "my-cluster-2"] {
        assert_eq!(read(name).unwrap().node_id, 2, "{name}");
    }
    // An id beyond the configured size is that of a spare broker.
    assert_eq!(read("skep-3").unwrap().node_id, 3);
    for wrong in ["skep-64", "skep", "-1", "skep-2a", "64"] {
        let error = read(wrong).unwrap_err().to_string();
        assert!(error.contains(&format!("is '{wrong}'")), "{error}");
    }
    // Kubernetes before 1.28 does not provide the number, so all brokers would have id 0.
    let error = read("").unwrap_err().to_string();
    assert!(error.contains("1.28"), "{error}");
    assert_eq!(
        config("", &[("ZEEBE_BROKER_CLUSTER_NODEID", "")])
            .unwrap()
            .node_id,
        0
    );
}

#[test]
fn where_only_the_servers_port_is_given_both_apis_are_there() {
    let read = |environment: &[(&str, &str)]| config("", environment).unwrap();
    let port = |http: Option<skep_config::HttpConfig>| http.map(|http| http.address.port());
    let (server, own) = (("SERVER_PORT", "9700"), ("MANAGEMENT_SERVER_PORT", "9601"));
    for (environment, with_management, also) in [
        (&[][..], false, None),
        (&[server], true, Some(9600)),
        (&[("SERVER_PORT", "9600")], true, None),
        (&[server, own], false, None),
    ] {
        let config = read(environment);
        let rest = config.gateway.unwrap().rest.unwrap();
        let found = (rest.with_management, port(config.management.also));
        assert_eq!(found, (with_management, also), "{environment:?}");
    }
    let certificate = [
        server,
        ("SERVER_SSL_CERTIFICATE", "/a/chain.pem"),
        ("SERVER_SSL_CERTIFICATEPRIVATEKEY", "/a/key.pem"),
    ];
    let management = read(&certificate).management;
    assert!(management.tls.is_some(), "it is the server's port");
    assert!(management.also.unwrap().tls.is_none());
}

#[test]
fn the_index_has_rules_for_some_processes() {
    let rules = "zeebe.broker.index.retention.rules";
    let of = |text: &str| config("", &[("ZEEBE_BROKER_INDEX_RETENTION_RULES", text)]);
    let index = of("order=7d, *:withoutIncident=1h").unwrap().index.unwrap();
    let day = Duration::from_secs(24 * 60 * 60);
    let of_order = RetentionRule {
        process_id: Some("order".to_owned()),
        only_without_incident: false,
        age: 7 * day,
    };
    let of_others = RetentionRule {
        process_id: None,
        only_without_incident: true,
        age: Duration::from_secs(60 * 60),
    };
    assert_eq!(index.rules, [of_order, of_others]);
    assert_eq!((index.age, index.bytes), (30 * day, None));
    assert!(index.directory.ends_with("data/index"));
    for wrong in ["order", "order=soon", "=1h", "order:often=1h"] {
        let error = of(wrong).unwrap_err().to_string();
        assert!(
            error.contains(rules) && error.contains("order=1h"),
            "{error}"
        );
    }
    let off = config("", &[("ZEEBE_BROKER_INDEX_ENABLED", "false")]);
    assert_eq!(off.unwrap().index, None);
}

#[test]
fn several_brokers_need_a_common_directory_for_documents() {
    let of = |environment: &[(&str, &str)]| {
        let config = config("", environment).unwrap();
        config.gateway.unwrap().documents
    };
    assert!(of(&[]).unwrap().ends_with("data/documents"));
    let two = [
        ("ZEEBE_BROKER_CLUSTER_CLUSTERSIZE", "2"),
        ("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS", "127.0.0.1:1"),
    ];
    assert_eq!(of(&two), None);
    assert_eq!(of(&[two[1], ("ZEEBE_BROKER_CLUSTER_NODEID", "1")]), None);
    let shared = ("ZEEBE_BROKER_DOCUMENTS_DIRECTORY", "/shared");
    assert_eq!(of(&[two[0], two[1], shared]), Some("/shared".into()));
}

#[test]
fn document_size_limit_is_checked() {
    let of = |size| config("", &[("ZEEBE_BROKER_DOCUMENTS_MAXSIZE", size)]);
    let gateway = of("1GB").unwrap().gateway.unwrap();
    assert_eq!(gateway.max_document_bytes, 1 << 30);
    assert!(of("0").is_err() && of("1TB").is_err());
}

#[test]
fn the_continuous_backup_is_off_until_it_is_wanted() {
    assert_eq!(config("", &[]).unwrap().backup.continuous, None);
    let on = ("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let continuous = config("", &[on]).unwrap().backup.continuous.unwrap();
    assert_eq!(continuous.interval, Duration::from_secs(5));
    assert_eq!(continuous.cut_interval, Duration::from_secs(1));
    for (key, value) in [
        ("CHECKPOINTINTERVAL", "1ms"),
        ("CONTINUOUSINTERVAL", "2h"),
        ("CONTINUOUSBYTES", "100MB"),
    ] {
        let name = format!("ZEEBE_BROKER_DATA_BACKUP_{key}");
        let refused = config("", &[on, (&name, value)]).unwrap_err().to_string();
        assert!(refused.contains(value), "{refused}");
    }
}
