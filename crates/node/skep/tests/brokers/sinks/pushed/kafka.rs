//! What `docs/guides/kafka.md` promises, with a real Kafka and an independent reader.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use serde_json::{Value, json};
use skep_tls::testkit::Authority;

use super::export_files;
use super::{Expected, await_error, await_reduced, configure};
use crate::common::orders::{deploy, fill};
use crate::common::{Place, free_port, free_port_block, repository, text_of};
use crate::sinks::eventually;
use crate::sinks::servers::Server;

/// The year 2100.
const FAR_EXPIRY: u64 = 4_102_444_800;

/// A Kafka server for one test. Its topics have two partitions.
pub struct Kafka {
    /// Its plaintext listener; the next three ports are reserved too.
    pub port: u16,
    server: Server,
}

impl Kafka {
    pub fn start(properties: impl FnOnce(u16) -> Vec<String>) -> Kafka {
        let port = free_port_block(4);
        let mut server = Server::new("kafka", port, "KILL");
        server.arguments.push("num.partitions=2".to_owned());
        server.arguments.extend(properties(port));
        let mut kafka = Kafka { port, server };
        kafka.restart();
        kafka
    }

    pub fn kill(&mut self) {
        self.server.kill();
    }

    pub fn restart(&mut self) {
        let address = ("127.0.0.1", self.port);
        self.server.start(|| TcpStream::connect(address).is_ok());
    }

    /// Adds an exporter whose topic is its id.
    pub fn configure(&self, place: &mut Place, id: &str, args: &[(&str, &str)]) {
        let own = [
            ("PRODUCER_SERVERS", &*address(self.port)),
            ("RECORDS_DEFAULTS_TOPIC", id),
            ("FLUSHINTERVALMS", "100"),
        ];
        let class = "io.zeebe.exporters.kafka.KafkaExporter";
        configure(place, id, class, &[&own, args].concat());
    }

    fn client(&self, arguments: &[&str]) -> String {
        eventually(|| {
            let mut python = Command::new(repository().join(".tools/kafka-venv/bin/python"));
            python.arg(repository().join("tests/clients/kafka_topics.py"));
            let output = python.arg(address(self.port)).args(arguments).output();
            match output.expect("./test installs Kafka") {
                output if output.status.success() => Ok(String::from_utf8(output.stdout).unwrap()),
                output => Err(text_of(&output)),
            }
        })
    }

    /// The records of a topic. Checks their keys and partitions.
    pub fn records(&self, topic: &str) -> Vec<Value> {
        let lines = self.client(&["read", topic]);
        let records = lines.lines().map(|line| {
            let mut message: Value = serde_json::from_str(line).unwrap();
            let record = message["record"].take();
            let (partition, position) = (&record["partitionId"], &record["position"]);
            let key = json!({"partitionId": partition, "position": position});
            assert_eq!(message["key"], key.to_string());
            assert_eq!(message["partition"], partition.as_i64().unwrap() % 2);
            record
        });
        records.collect()
    }
}

fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

/// Adds listeners for SASL over TLS and for client certificates. Their files go to the directory.
fn secure_listeners(port: u16, directory: &Path) -> Vec<String> {
    let authority = Authority::new("kafka");
    let trusted = authority.file(directory, "authority");
    let issued = authority.issue("127.0.0.1", 2100);
    let keystore = directory.join("keystore.pem");
    fs::write(&keystore, issued.key + &issued.certificate).unwrap();
    let [plain, controller, sasl, tls] = [0, 1, 2, 3].map(|offset| address(port + offset));
    let module = "org.apache.kafka.common.security";
    let properties = format!(
        "listeners=PLAINTEXT://{plain},CONTROLLER://{controller},SASL_SSL://{sasl},SSL://{tls}
        ssl.keystore.type=PEM
        ssl.keystore.location={}
        ssl.truststore.type=PEM
        ssl.truststore.location={}
        listener.name.ssl.ssl.client.auth=required
        sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
        listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={module}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"kafka\";
        listener.name.sasl_ssl.plain.sasl.jaas.config={module}.plain.PlainLoginModule required user_skep=\"sink-secret\";
        listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={module}.scram.ScramLoginModule required;
        listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={module}.scram.ScramLoginModule required;",
        keystore.display(),
        trusted.display()
    );
    properties.lines().map(str::to_owned).collect()
}

/// An unsigned token, which Kafka's default validator accepts until its expiry in epoch seconds.
fn token(expiry: u64) -> String {
    let parts = [
        json!({"alg": "none"}),
        json!({"sub": "skep", "exp": expiry}),
    ];
    let [header, claims] = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()));
    format!("{header}.{claims}.")
}

/// Starts a token endpoint for the client `skep`, and returns its URL.
fn identity_provider() -> String {
    const FORM: &str = "\r\n\r\ngrant_type=client_credentials&scope=a+b";
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    let credentials = format!("Basic {}\r\n", BASE64_STANDARD.encode("skep:sink-secret"));
    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let (mut request, mut byte) = (String::new(), [0]);
            while !request.ends_with(FORM) && socket.read_exact(&mut byte).is_ok() {
                request.push(byte[0].into());
            }
            let (status, body) = match request.contains(&credentials) {
                true => (200, json!({"access_token": token(FAR_EXPIRY)})),
                false => (401, json!({"error": "invalid_client"})),
            };
            // The broker may have been killed.
            let _ = write!(
                socket,
                "HTTP/1.1 {status} \r\nconnection: close\r\n\r\n{body}"
            );
        }
    });
    url
}

/// Adds exporters with every kind of security, and with mistakes in it.
fn configure_security(kafka: &Kafka, place: &mut Place, directory: &Path) {
    let store = |kind: &str, file: &str| {
        let path = directory.join(file).display().to_string();
        format!("ssl.{kind}.type=PEM\nssl.{kind}.location={path}\n")
    };
    let trust = store("truststore", "authority.pem");
    let sasl = |mechanism: &str, password: &str| {
        format!(
            "{trust}security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\nsasl.jaas.config=ScramLoginModule required username='skep' password='{password}';"
        )
    };
    let oauth = |url: &str, options: &str| {
        format!(
            "{trust}security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={url}\nsasl.jaas.config=OAuthBearerLoginModule required {options};"
        )
    };
    let file = |name: &str, expiry: u64| {
        let path = directory.join(name);
        fs::write(&path, token(expiry) + "\n").unwrap();
        oauth(&format!("file:{}", path.display()), "")
    };
    let provider = identity_provider();
    let client = |secret: &str| {
        let options = "clientId=skep scope='a b' extension_logicalCluster=c";
        oauth(&provider, &format!("{options} clientSecret={secret}"))
    };
    let anonymous = format!("{trust}security.protocol=SSL\n");
    let certified = anonymous.clone() + &store("keystore", "keystore.pem");
    for (id, offset, properties) in [
        ("plain", 2, sasl("PLAIN", "sink-secret")),
        ("scram256", 2, sasl("SCRAM-SHA-256", "sink-secret")),
        ("scram512", 2, sasl("SCRAM-SHA-512", "sink-secret")),
        ("certified", 3, certified),
        ("issued", 2, client("sink-secret")),
        ("renewed", 2, file("renewed", 1)),
        ("client", 2, client("hush")),
        ("password", 2, sasl("SCRAM-SHA-512", "hush")),
        ("anonymous", 3, anonymous),
        ("untrusted", 3, "security.protocol=SSL".to_owned()),
        ("cleartext", 2, String::new()),
    ] {
        let args = [
            ("PRODUCER_SERVERS", &*address(kafka.port + offset)),
            ("PRODUCER_CONFIG", &properties),
        ];
        kafka.configure(place, id, &args);
    }
}

#[test]
#[ignore = "needs Kafka"]
fn kafka_gets_every_record_or_the_mistake_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let kafka = Kafka::start(|port| secure_listeners(port, directory.path()));
    kafka.client(&["create", "small", "20000"]);
    let mut places = [Place::without_store(2)];
    let place = &mut places[0];
    configure_security(&kafka, place, directory.path());
    let nowhere = address(free_port());
    kafka.configure(place, "address", &[("PRODUCER_SERVERS", &nowhere)]);
    let servers = format!("{nowhere},{}", address(kafka.port));
    kafka.configure(place, "small", &[("PRODUCER_SERVERS", &servers)]);
    let args = [("PRODUCER_CONFIG", "max.request.size=9000000")];
    kafka.configure(place, "server", &args);
    let args = [
        ("RECORDS_DEFAULTS_TYPE", ""),
        ("RECORDS_JOB_TYPE", "event"),
        ("RECORDS_JOB_TOPIC", "jobs"),
    ];
    kafka.configure(place, "routed", &args);
    export_files(place);

    let place = &places[0];
    let _broker = place.start();
    deploy(place);
    fill(place, 1, 60_000);
    fill(place, 1, 1_100_000);
    let expected = Expected::after_orders(&places, 20);
    // The client's limit, that of the server, and the topic's, which both large orders exceed.
    let reduced = expected.await_in(|| kafka.records("plain"));
    assert!(reduced > 0);
    await_error(place, "renewed", &["refuses the token"]);
    fs::write(directory.path().join("renewed"), token(FAR_EXPIRY)).unwrap();
    for id in [
        "scram256",
        "scram512",
        "certified",
        "server",
        "issued",
        "renewed",
    ] {
        assert_eq!(expected.await_in(|| kafka.records(id)), reduced);
        await_reduced(place, id, reduced);
    }
    assert_eq!(expected.await_in(|| kafka.records("small")), 2 * reduced);
    await_reduced(place, "small", 2 * reduced);
    eventually(|| {
        let jobs = kafka.records("jobs");
        assert!(jobs.iter().all(|one| one["valueType"] == "JOB"));
        (jobs.len() >= 20).then_some(()).ok_or(format!("{jobs:?}"))
    });
    assert!(kafka.records("routed").is_empty());

    await_error(place, "address", &[&nowhere, "producer.servers"]);
    await_error(place, "password", &["user 'skep'", "sasl.jaas.config"]);
    await_error(place, "client", &["401", "client 'skep'"]);
    await_error(place, "anonymous", &["ssl.keystore.location"]);
    await_error(place, "untrusted", &["certificate", "ssl.truststore"]);
    await_error(place, "cleartext", &["security.protocol"]);
}
