//! Features that users know from Zeebe's Spring configuration: placeholders, profiles, lists,
//! encodings, and ignored settings.

use std::fs;
use std::path::{Path, PathBuf};

use skep_config::{BrokerConfig, ConfigError, GatewayConfig, Source};

fn source(yaml: &str, environment: &[(&str, &str)]) -> Result<Source, ConfigError> {
    Source::new("config/application.yaml", yaml, owned(environment))
}

fn owned(environment: &[(&str, &str)]) -> Vec<(String, String)> {
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    environment.iter().map(owned).collect()
}

fn config(yaml: &str, environment: &[(&str, &str)]) -> Result<BrokerConfig, ConfigError> {
    BrokerConfig::from_source(&source(yaml, environment)?)
}

fn directory(yaml: &str, environment: &[(&str, &str)]) -> Result<PathBuf, ConfigError> {
    config(yaml, environment).map(|config| config.data.directory)
}

const DIRECTORY: &str = "ZEEBE_BROKER_DATA_DIRECTORY";

#[test]
fn data_directory_may_contain_placeholders() {
    let yaml =
        |value: &str| format!("my: {{base: /volume}}\nzeebe.broker.data.directory: {value}\n");
    for (value, environment, expected) in [
        ("${DATA_DIR:/srv/data}", &[][..], "/srv/data"),
        ("${DATA_DIR:/srv/data}", &[("DATA_DIR", "/mnt")], "/mnt"),
        ("${DATA_DIR}/x", &[("DATA_DIR", "/mnt")], "/mnt/x"),
        ("${my.base}/zeebe", &[], "/volume/zeebe"),
        ("${my.base}/zeebe", &[("MY_BASE", "/other")], "/other/zeebe"),
        ("/n/${zeebe.broker.cluster.node-id}", &[], "/n/0"),
        (
            "${user.home}/zeebe",
            &[("HOME", "/home/bee")],
            "/home/bee/zeebe",
        ),
        ("x", &[(DIRECTORY, "${DATA_DIR:/srv}")], "/srv"),
    ] {
        let found = directory(&yaml(value), environment).unwrap();
        assert_eq!(found, Path::new(expected), "{value} {environment:?}");
    }
}

#[test]
fn a_placeholder_that_nothing_resolves_is_refused_by_name() {
    let yaml = "zeebe.broker.data.directory: ${DATA_DIR}/x";
    let error = directory(yaml, &[]).unwrap_err().to_string();
    let told = "zeebe.broker.data.directory (or ZEEBE_BROKER_DATA_DIRECTORY in the environment) is '${DATA_DIR}/x', but DATA_DIR is not set";
    assert!(error.starts_with(told), "{error}");
    let unclosed = directory("", &[(DIRECTORY, "${DATA_DIR")]).unwrap_err();
    assert!(unclosed.to_string().contains("no }"), "{unclosed}");
    // Values that no program reads need not be resolved.
    let unread =
        "zeebe:\n  broker.data.backup.s3.bucketName: ${BUCKET}\n  gateway.network.host: ${HOST}\n";
    assert!(config(unread, &[]).is_ok());
    let gateway = GatewayConfig::from_source(&source(unread, &[]).unwrap());
    assert!(gateway.unwrap_err().to_string().contains("HOST"));
}

#[test]
fn secrets_are_resolved_and_never_shown() {
    let users = "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_BASIC_USERS";
    let mode = ("ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_MODE", "BASIC");
    let error = config("", &[mode, (users, "demo:open-${PASSWORD}")]).unwrap_err();
    assert!(error.to_string().contains("PASSWORD is not set"), "{error}");
    let looks_like_one = config("", &[mode, (users, "demo:open${sesame}")]).unwrap_err();
    for error in [error, looks_like_one] {
        let text = error.to_string();
        assert!(!text.contains("open") && !text.contains("sesame"), "{text}");
    }
    assert!(config("", &[mode, (users, "demo:open${sesame")]).is_ok());
}

const DOCUMENTS: &str = "
zeebe.broker.cluster.partitionsCount: 1
zeebe.broker.cluster.clusterName: first
---
spring.config.activate.on-profile: prod
zeebe.broker.cluster.partitionsCount: 3
---
spring.config.activate.on-profile: gateway
zeebe.gateway.cluster.clusterName: of-gateways
---
spring: {config: {activate: {on-cloud-platform: kubernetes}}}
zeebe.broker.cluster.clusterName: on-kubernetes
";

#[test]
fn documents_count_by_their_profiles_and_later_ones_win() {
    let profiles = "SPRING_PROFILES_ACTIVE";
    for (environment, partitions, name) in [
        (&[][..], 1, "first"),
        (&[(profiles, "eu, prod")], 3, "first"),
        (&[(profiles, "${STAGE:prod}")], 3, "first"),
        (
            &[("KUBERNETES_SERVICE_HOST", "10.0.0.1")],
            1,
            "on-kubernetes",
        ),
    ] {
        let config = config(DOCUMENTS, environment).unwrap();
        let found = (config.partitions_count(), config.cluster_name.as_str());
        assert_eq!(found, (partitions, name), "{environment:?}");
    }
    let by_file = format!("spring.profiles.active: prod\n---{DOCUMENTS}");
    assert_eq!(config(&by_file, &[]).unwrap().partitions_count(), 3);
    assert_eq!(
        config(&by_file, &[(profiles, "dev")])
            .unwrap()
            .partitions_count(),
        1
    );
    let gateway = GatewayConfig::from_source(&source(DOCUMENTS, &[]).unwrap()).unwrap();
    assert_eq!(gateway.cluster_name, "of-gateways");
    assert!(source(&by_file, &[]).unwrap().warnings().is_empty());
    let error = source("spring.config.activate.on-profile: a &", &[]).unwrap_err();
    assert!(error.to_string().contains("'a &'"), "{error}");
}

#[test]
fn lists_may_be_given_element_by_element() {
    let contacts = |yaml: &str, environment: &[(&str, &str)]| {
        let size = [("ZEEBE_BROKER_CLUSTER_CLUSTERSIZE", "3")];
        let config = config(yaml, &[&size[..], environment].concat())?;
        Ok::<_, ConfigError>(config.cluster.internal.unwrap().contacts)
    };
    const LIST: &str = "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS";
    let (zero, one, two) = (
        format!("{LIST}_0"),
        format!("{LIST}_1"),
        format!("{LIST}_2"),
    );
    let by_index = [(one.as_str(), "b:2"), (zero.as_str(), "a:1")];
    assert_eq!(contacts("", &by_index).unwrap(), ["a:1", "b:2"]);
    let yaml =
        "zeebe.broker.cluster:\n  initialContactPoints[0]: c:3\n  initialContactPoints[1]: d:4\n";
    assert_eq!(contacts(yaml, &[]).unwrap(), ["c:3", "d:4"]);
    assert_eq!(contacts(yaml, &by_index).unwrap(), ["a:1", "b:2"]);
    assert!(source(yaml, &by_index).unwrap().warnings().is_empty());
    let gap = contacts("", &[(&zero, "a"), (&two, "b")])
        .unwrap_err()
        .to_string();
    assert!(gap.contains(&two) && gap.contains(&one), "{gap}");
}

#[test]
fn partitions_are_placed_by_keys_of_the_file_with_indexes() {
    let yaml = "
zeebe.broker:
  cluster: {clusterSize: 2, initialContactPoints: [a, b]}
  experimental.partitioning:
    scheme: FIXED
    fixed[0].partitionId: 1
    fixed[0].nodes[0].nodeId: 1
";
    let config = config(yaml, &[]).unwrap();
    assert_eq!(config.cluster.replicas(1), [1]);
    assert!(source(yaml, &[]).unwrap().warnings().is_empty());
}

#[test]
fn elements_of_an_exporters_list_may_have_a_variable_each() {
    let exporter = |name: &str| format!("ZEEBE_BROKER_EXPORTERS_A_{name}");
    let environment = [
        (exporter("CLASSNAME"), "JsonLinesExporter".to_owned()),
        (exporter("ARGS_DIRECTORY"), "${HOME}/a".to_owned()),
        (exporter("ARGS_RECORDTYPES_0"), "EVENT".to_owned()),
        (exporter("ARGS_RECORDTYPES_1"), "COMMAND".to_owned()),
        ("HOME".to_owned(), "/home/bee".to_owned()),
    ];
    let source = Source::new("", "", environment).unwrap();
    let exporters = BrokerConfig::from_source(&source).unwrap().exporters;
    assert_eq!(
        exporters[0].file().unwrap().record_types,
        ["EVENT", "COMMAND"]
    );
    assert_eq!(
        exporters[0].file().unwrap().directory,
        Path::new("/home/bee/a")
    );
}

#[test]
fn variables_are_read_in_all_spellings_of_spring() {
    for name in [
        "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
        "ZEEBE_BROKER_CLUSTER_PARTITIONS_COUNT",
        "zeebe.broker.cluster.partitionsCount",
        "zeebe.broker.cluster.partitions-count",
    ] {
        assert_eq!(
            config("", &[(name, "3")]).unwrap().partitions_count(),
            3,
            "{name}"
        );
    }
    // Kubernetes creates this variable for a service named "server".
    let service = [("SERVER_PORT", "tcp://10.0.0.1:80")];
    assert_eq!(
        config("", &service).unwrap().management.address.port(),
        9600
    );
}

#[test]
fn unknown_settings_from_any_source_are_reported() {
    let environment = [
        ("ZEEBE_BROKER_CLUSTER_PARTITIONCOUNT", "3"),
        ("ZEEBE_BROKER_PORT", "tcp://10.0.0.1:26500"),
        ("ZEEBE_ADDRESS", "here"),
        ("JAVA_OPTS", "-Dzeebe.broker.cluster.nodId=1"),
    ];
    let yaml = "my.base: x\nzeebe.broker:\n  clutser.nodeId: 1\n  data.directory: ${my.base}\n";
    let warnings = source(yaml, &environment).unwrap().warnings();
    let expected = [
        "the key 'zeebe.broker.clutser.nodeid' in config/application.yaml means nothing here and is ignored; the nearest that is read is zeebe.broker.cluster.nodeId",
        "-Dzeebe.broker.cluster.nodId in JAVA_OPTS means nothing here and is ignored; the nearest that is read is ZEEBE_BROKER_CLUSTER_NODEID",
        "the environment variable ZEEBE_BROKER_CLUSTER_PARTITIONCOUNT means nothing here and is ignored; the nearest that is read is ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
    ];
    assert_eq!(warnings, expected);
}

#[test]
fn files_are_found_decoded_and_with_their_profiles() {
    let folder = std::env::temp_dir().join(format!("skep-config-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let path = folder.join("application.yaml");
    let read =
        |environment: &[(&str, &str)]| Source::read(&path, false, owned(environment)).unwrap();
    let name = |source: &Source| BrokerConfig::from_source(source).unwrap().cluster_name;
    assert_eq!(name(&read(&[])), "zeebe-cluster");
    fs::write(
        folder.join("application.yml"),
        "zeebe.broker.cluster.clusterName: other",
    )
    .unwrap();
    assert_eq!(name(&read(&[])), "other");
    fs::remove_file(folder.join("application.yml")).unwrap();
    fs::write(&path, b"zeebe.broker.cluster.clusterName: M\xfcller").unwrap();
    let error = Source::read(&path, false, owned(&[]))
        .err()
        .unwrap()
        .to_string();
    assert!(
        error.contains("application.yaml") && error.contains("line 1 is not valid UTF-8"),
        "{error}"
    );
    fs::write(&path, "\u{feff}zeebe.broker.cluster.clusterName: Müller").unwrap();
    assert_eq!(name(&read(&[])), "Müller");
    let of_profile = "zeebe.broker.cluster.clusterName: prod";
    fs::write(folder.join("application-prod.yaml"), of_profile).unwrap();
    assert_eq!(name(&read(&[])), "Müller");
    assert_eq!(name(&read(&[("SPRING_PROFILES_ACTIVE", "prod")])), "prod");
    fs::write(folder.join("application.properties"), "a=b").unwrap();
    let warnings = read(&[]).warnings();
    assert!(
        warnings.len() == 1 && warnings[0].contains("application.properties means nothing"),
        "{warnings:?}"
    );
    fs::remove_dir_all(&folder).unwrap();
}

const NAME: &str = "zeebe.broker.cluster.clusterName";

#[test]
fn scalars_keep_their_text() {
    for text in "0100 no y On 012345678901 1.10 1e999 0x1F 1_000 +1 .inf TRUE 12:30".split(' ') {
        let yaml = format!("{NAME}: {text}\nserver.allowedHosts: [{text}]");
        for key in [NAME, "server.allowedHosts"] {
            assert_eq!(source(&yaml, &[]).unwrap().text(key).unwrap(), text);
        }
        let yaml =
            format!("camunda.security.initialization.users: [{{username: a, password: {text}}}]");
        let security = config(&yaml, &[]).unwrap().gateway.unwrap().security;
        assert_eq!(&*security.initialization.users[0].password, text);
    }
}

#[test]
fn typed_settings_accept_the_notations_of_yaml() {
    for number in ["16", "+16", "016", "1_6", "0x10", "0o20", "0b10000"] {
        let yaml = format!(
            "zeebe.broker:
  cluster.partitionsCount: {number}
  index.enabled: N
  exporters.a:
    className: JsonLinesExporter
    args: {{directory: a, maxFiles: {number}, flushInterval: {number}, maxFileSize: 100_000}}"
        );
        let config = config(&yaml, &[]).unwrap();
        assert_eq!((config.partitions_count(), &config.index), (16, &None));
        let file = config.exporters[0].file().unwrap();
        assert_eq!(
            (file.files_max, file.flush_interval.as_millis()),
            (Some(16), 16)
        );
    }
}

#[test]
fn aliases_and_tags_are_resolved_within_limits() {
    let anchors = "a: &a {clusterName: a}\nb: &b {clusterName: b}\nzeebe.broker.cluster:";
    for (cluster, name) in [
        ("*b", "b"),
        ("{<<: [*a, *b]}", "a"),
        ("{clusterName: c, <<: *a}", "c"),
        ("{clusterName: !!binary YQ==}", "a"),
        ("{clusterName: !!str null}", "null"),
        ("{clusterName: ~}", "zeebe-cluster"),
    ] {
        assert_eq!(
            config(&format!("{anchors} {cluster}"), &[])
                .unwrap()
                .cluster_name,
            name
        );
    }
    let doubling = (1..50).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1));
    let doubling = format!("a0: &a0 x\n{}", String::from_iter(doubling));
    for yaml in [
        &doubling,
        &"- ".repeat(10_000),
        "a: &a [*a]",
        "a: *b",
        "a: 1\na: 2",
    ] {
        assert!(matches!(source(yaml, &[]), Err(ConfigError::Syntax { .. })));
    }
}

#[test]
fn the_higher_source_wins_under_either_name() {
    for (lower, higher) in [
        (NAME, "camunda.cluster.name"),
        ("camunda.cluster.name", NAME),
    ] {
        for name in ["drill", "zeebe-cluster"] {
            let yaml = format!("{lower}: prod\n---\n{higher}: {name}");
            assert_eq!(config(&yaml, &[]).unwrap().cluster_name, name);
            let json = format!(r#"{{"{higher}": "{name}"}}"#);
            let environment = [(lower, "prod"), ("SPRING_APPLICATION_JSON", &json)];
            assert_eq!(config("", &environment).unwrap().cluster_name, name);
        }
    }
}

#[test]
fn lists_of_objects_are_replaced_as_a_whole() {
    let key = "camunda.security.initialization.users";
    let indexed = |at: u32, name: &str| format!("{key}[{at}]: {{username: {name}, password: p}}\n");
    let whole = format!("{key}: [{{username: new, password: p}}]");
    let old = indexed(0, "a") + &indexed(1, "b");
    let json = format!(r#"{{"{key}": [{{"username": "new", "password": "p"}}]}}"#);
    let variable = format!("{key}.1.username");
    for read in [
        config(&format!("{old}---\n{whole}"), &[]),
        config(&format!("{old}---\n{}", indexed(0, "new")), &[]),
        config(
            &old,
            &[(&variable, "c"), ("SPRING_APPLICATION_JSON", &json)],
        ),
    ] {
        let users = read.unwrap().gateway.unwrap().security.initialization.users;
        assert_eq!(
            Vec::from_iter(users.iter().map(|user| &*user.username)),
            ["new"]
        );
    }
}

#[test]
fn unsupported_sources_are_refused() {
    for (variable, value, reason) in [
        (
            "SPRING_CONFIG_IMPORT",
            "optional:vault://hush",
            "not supported",
        ),
        ("SPRING_CONFIG_IMPORT", "optional:src", "must end with /"),
        ("SPRING_CONFIG_LOCATION", "missing.yaml", "does not exist"),
        ("SPRING_APPLICATION_JSON", "\"hush\"", "JSON object"),
        ("SPRING_PROFILES_ACTIVE", "prod drill", "commas"),
    ] {
        let error = source("", &[(variable, value)]).unwrap_err().to_string();
        assert!(error.contains(reason) && !error.contains("hush"), "{error}");
    }
}
