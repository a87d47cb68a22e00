//! Keys under the names that newer versions of Zeebe have for them.

use skep_config::{BrokerConfig, GatewayConfig, Source};

const NEWER: &str = "camunda:
  cluster:
    node-id: 1
    size: 3
    partition-count: 4
    replication-factor: 3
    name: orders
    initial-contact-points: [one:26502, two:26502]
    network: {advertised-host: two}
  api.grpc.port: 27500
  data.primary-storage.directory: /var/lib/orders
";

const OWN: &str = "zeebe:
  broker:
    cluster:
      nodeId: 1
      clusterSize: 3
      partitionsCount: 4
      replicationFactor: 3
      clusterName: orders
      initialContactPoints: [one:26502, two:26502]
    network: {advertisedHost: two}
    gateway.network.port: 27500
    data.directory: /var/lib/orders
  gateway:
    cluster: {clusterName: orders, initialContactPoints: [one:26502, two:26502]}
    network.port: 27500
";

fn source(yaml: &str, environment: &[(&str, &str)]) -> Source {
    let environment = environment
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Source::new("application.yaml", yaml, environment).expect("the YAML of a test can be read")
}

#[test]
fn newer_names_set_brokers_and_gateways_as_the_own_ones_do() {
    let (newer, own) = (source(NEWER, &[]), source(OWN, &[]));
    assert_eq!(newer.unknown_keys(), [""; 0]);
    let broker = |source| format!("{:?}", BrokerConfig::from_source(source).unwrap());
    assert_eq!(broker(&newer), broker(&own));
    let gateway = |source| format!("{:?}", GatewayConfig::from_source(source).unwrap());
    assert_eq!(gateway(&newer), gateway(&own));
}

#[test]
fn newer_names_are_read_in_the_environment_too() {
    let environment = [
        ("CAMUNDA_CLUSTER_SIZE", "3"),
        ("CAMUNDA_CLUSTER_PARTITIONCOUNT", "4"),
        ("CAMUNDA_CLUSTER_INITIALCONTACTPOINTS", "one:26502"),
        ("CAMUNDA_DATA_PRIMARYSTORAGE_DIRECTORY", "/data"),
    ];
    let given = source("", &environment);
    assert_eq!(given.warnings(), [""; 0]);
    let broker = BrokerConfig::from_source(&given).unwrap();
    assert_eq!(broker.partitions_count(), 4);
}
