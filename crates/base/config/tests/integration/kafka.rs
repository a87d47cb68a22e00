//! Configurations of the community's Kafka exporter.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_config::{
    ExporterConfig, ExporterKind, KafkaConfig, KafkaSasl, SaslMechanism, Secret, Source,
    TokenProvider, TokenSource,
};
use skep_protocol::{RecordType, ValueType};

const CLASS: &str =
    "zeebe.broker.exporters.kafka.className: io.zeebe.exporters.kafka.KafkaExporter";

fn source(yaml: &str, args: &[(&str, &str)]) -> Source {
    let variables = args.iter().map(|(name, value)| {
        let name = format!("ZEEBE_BROKER_EXPORTERS_KAFKA_ARGS_{name}");
        (name, (*value).to_owned())
    });
    let password = ("KAFKA_PASSWORD".to_owned(), "hush".to_owned());
    Source::new("test.yaml", yaml, variables.chain([password])).unwrap()
}

fn read(source: &Source) -> Result<KafkaConfig, String> {
    let all = ExporterConfig::from_source(source).map_err(|error| error.to_string());
    match all?.remove(0).kind {
        ExporterKind::Kafka(config) => Ok(*config),
        other => panic!("{other:?}"),
    }
}

fn route(config: &KafkaConfig, value_type: ValueType) -> Option<(&str, &[RecordType])> {
    let mut routes = config.routes.iter();
    let route = routes.find(|route| route.value_type == value_type)?;
    Some((&route.topic, &route.record_types))
}

#[test]
fn example_of_the_guide_is_read() {
    let guide = include_str!("../../../../../docs/guides/kafka.md");
    let yaml = guide.split("```").find_map(|it| it.strip_prefix("yaml\n"));
    let config = read(&source(yaml.unwrap(), &[])).unwrap();
    assert_eq!(config.servers, ["kafka-1:9093", "kafka-2:9093"]);
    let events = &[RecordType::Event][..];
    assert_eq!(route(&config, ValueType::Job), Some(("zeebe", events)));
    let incidents = route(&config, ValueType::Incident);
    assert_eq!(incidents, Some(("zeebe-incident", events)));
    assert_eq!(route(&config, ValueType::JobBatch), None);
    assert_eq!(route(&config, ValueType::Identity), None);
    assert!(!format!("{config:?}").contains("hush"));
    let expected = login(SaslMechanism::ScramSha512, "skep", "hush");
    assert_eq!(config.sasl, Some(expected));
    assert!(config.tls.unwrap().truststore.is_some());
}

#[test]
fn tuning_is_accepted_and_empty_values_select_nothing() {
    let yaml = format!(
        "{CLASS}
zeebe.broker.exporters.kafka:
  jarPath: exporters/zeebe-kafka-exporter.jar
  args:
    maxBatchSize: 100
    maxBlockingTimeoutMs: 1000
    producer:
      closeTimeoutMs: 5000
      config: |
        # comment
        linger.ms=5
        max.block.ms : 5000
        bootstrap.servers PLAINTEXT://[::1]:29092
    records:
      deploymentDistribution: {{ topic: zeebe-distribution }}
      error: {{ topic: '' }}
      processInstance: {{ type: [command, REJECTION] }}
      document: {{ topic: files }}
"
    );
    let source = source(&yaml, &[("RECORDS_JOB_TYPE", "")]);
    let config = read(&source).unwrap();
    assert_eq!(config.servers, ["[::1]:29092"]);
    assert_eq!(route(&config, ValueType::Error), None);
    assert_eq!(route(&config, ValueType::Job), None);
    assert_eq!(route(&config, ValueType::Document).unwrap().1.len(), 3);
    let types = [RecordType::Command, RecordType::CommandRejection];
    assert_eq!(route(&config, ValueType::ProcessInstance).unwrap().1, types);
    let warnings = source.warnings().join("\n");
    assert!(warnings.contains("linger.ms, max.block.ms"), "{warnings}");
}

#[test]
fn passwords_are_unescaped_as_in_java() {
    for (text, password) in [
        (r"'a b;c=d'", "a b;c=d"),
        (r#""a\\"b\\\\c""#, r#"a"b\c"#),
        (r#""\u00e9""#, "é"),
        ("plain", "plain"),
    ] {
        let properties = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required password={text} username='me' ;"
        );
        let config = read(&source(CLASS, &[("PRODUCER_CONFIG", &properties)]));
        let expected = login(SaslMechanism::Plain, "me", password);
        assert_eq!(config.unwrap().sasl, Some(expected));
    }
}

fn login(mechanism: SaslMechanism, user: &str, password: &str) -> KafkaSasl {
    KafkaSasl::Password {
        mechanism,
        user: user.to_owned(),
        password: Secret::new(password),
    }
}

fn oauth(url: &str, options: &str) -> String {
    format!(
        "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={url}\nsasl.jaas.config=OAuthBearerLoginModule required {options};\n"
    )
}

#[test]
fn token_comes_from_a_file_or_an_identity_provider() {
    let provider = TokenSource::Provider(TokenProvider {
        url: Secret::new("https://idp/token"),
        client_id: "me".to_owned(),
        client_secret: Secret::new("hush"),
        scope: Some("a b".to_owned()),
        truststore: None,
    });
    let options = "clientId='me' clientSecret='hush' scope='a b' extension_logicalCluster='c'";
    let properties = "sasl.oauthbearer.client.credentials.client.id=me\nsasl.oauthbearer.client.credentials.client.secret=hush\nsasl.oauthbearer.scope=a b";
    let cluster = vec![("logicalCluster".to_owned(), "c".to_owned())];
    let file = || TokenSource::File("/run/token".into());
    for (text, expected, extensions) in [
        (
            oauth("https://idp/token", options),
            provider.clone(),
            cluster,
        ),
        (
            oauth("https://idp/token", "") + properties,
            provider,
            vec![],
        ),
        (oauth("file:/run/token", ""), file(), vec![]),
        (oauth("file:///run/token", ""), file(), vec![]),
    ] {
        let config = read(&source(CLASS, &[("PRODUCER_CONFIG", &text)]));
        let expected = KafkaSasl::Token {
            source: expected,
            extensions,
        };
        assert_eq!(config.unwrap().sasl, Some(expected));
    }
}

#[test]
fn unsupported_setting_is_refused_by_name_without_secrets() {
    let tls = |line| format!("security.protocol=SSL\n{line}");
    let sasl = |line| format!("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n{line}");
    let jaas = |rest| sasl(format!("sasl.jaas.config=PlainLoginModule required {rest}"));
    let properties = [
        (tls("ssl.key.password=hush"), "ssl.key.password"),
        (tls("ssl.truststore.location=a.jks"), "type must be PEM"),
        (tls("ssl.endpoint.identification.algorithm="), "verified"),
        (tls("sasl.jaas.config=hush"), "sasl.jaas.config has no"),
        ("ssl.truststore.type=PEM".into(), "protocol is PLAINTEXT"),
        ("security.protocol=SASL_SSL".into(), "set sasl.mechanism"),
        (sasl("sasl.mechanism=GSSAPI".into()), "sasl.mechanism must"),
        (jaas("username=a password='hush;"), "sasl.jaas.config must"),
        (jaas("username=a password=hush tokenauth=true;"), "must"),
        (jaas("username=a password=\nhush me;"), "line 4"),
        (jaas("password='hush${MISSING}';"), "MISSING"),
        (sasl("sasl.mechanism=OAUTHBEARER".into()), "set sasl.oauth"),
        (oauth("https://idp", "clientSecret=hush"), "clientId="),
        (oauth("file:/token", "clientSecret=hush"), "no effect"),
        (
            oauth("", "") + "sasl.login.callback.handler.class=Iam",
            "to a file",
        ),
        ("interceptor.classes=Encrypt".into(), "interceptor.classes"),
    ];
    let properties = properties.iter();
    let arguments = properties.map(|(text, expected)| ("PRODUCER_CONFIG", &**text, *expected));
    for (name, value, expected) in arguments.chain([
        ("PRODUCER_SERVERS", "kafka", "producer.servers"),
        ("PRODUCER_SERVERS", "SSL://kafka:9093", "producer.servers"),
        ("RECORDS_JOB_TYPE", "events", "records.job.type"),
        ("RECORDS_JOB_TOPIC", "a/b", "records.job.topic"),
        ("RECORDS_WORK_TOPIC", "", "records.work.topic"),
    ]) {
        let text = read(&source(CLASS, &[(name, value)])).unwrap_err();
        assert!(text.contains(expected) && !text.contains("hush"), "{text}");
    }
}
