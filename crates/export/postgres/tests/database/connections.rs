//! Arguments, migrations, competing writers, broken connections and TLS.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread::{self, JoinHandle};

use base64::prelude::{BASE64_STANDARD, Engine};
use rcgen::SigningKey;
use skep_index::export::{Cell, Checkpoint, RowSink};
use skep_query::Entity::Job;
use skep_tls::testkit::Authority;

use crate::harness::{Server, assert_fails, at, batch, commit, config, row, sink, until, url};

/// Forwards one connection until the client has sent the marks, in order. The thread returns both
/// sockets, and the bytes that it has held back.
fn proxy(
    server: u16,
    marks: &'static [&str],
) -> (u16, JoinHandle<(TcpStream, TcpStream, Vec<u8>)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let forward = move || {
        let mut client = listener.accept().unwrap().0;
        let mut server = TcpStream::connect(("127.0.0.1", server)).unwrap();
        let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
        thread::spawn(move || io::copy(&mut from, &mut to));
        let (mut marks, mut buffer) = (marks, [0; 16_384]);
        loop {
            let length = client.read(&mut buffer).unwrap();
            assert_ne!(length, 0);
            if String::from_utf8_lossy(&buffer[..length]).contains(marks[0]) {
                marks = &marks[1..];
            }
            if marks.is_empty() {
                return (client, server, buffer[..length].to_vec());
            }
            server.write_all(&buffer[..length]).unwrap();
        }
    };
    (port, thread::spawn(forward))
}

#[test]
fn doubtful_arguments_are_refused() {
    assert_fails(config("url: 'postgres://db'"), "no username");
    for (argument, reason) in [
        ("retention: 365", "unambiguous unit"),
        ("retention: 0d", "unambiguous unit"),
        ("schema: 'a\"b'", "lower-case"),
        ("password: secret2", "different"),
        ("username: you", "different"),
    ] {
        assert_fails(
            config(&format!("url: 'postgres://me:secret@db', {argument}")),
            reason,
        );
    }
    let separate = config("url: 'jdbc:postgresql://db', username: me, password: secret").unwrap();
    assert!(!format!("{separate:?}").contains("secret"));
    assert_eq!(config("url: 'postgres://me:secret@db'"), Ok(separate));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn only_a_suitable_database_is_written() {
    let server = Server::start();
    let url = url(server.port);
    let opening = [1, 2, 3].map(|id| {
        let mut sink = server.sink(id);
        thread::spawn(move || sink.open().unwrap())
    });
    assert_eq!(
        opening.map(|thread| thread.join().unwrap()),
        [None, None, None]
    );
    server.sql(
        "CREATE USER writer PASSWORD 'sink-secret'; GRANT USAGE ON SCHEMA skep TO writer; \
         GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA skep TO writer",
    );
    let mut writer = sink(&url.replace("skep:", "writer:"), 1);
    commit(&mut writer, batch([row(Job, 1, 1, &[])]));
    let theirs = Checkpoint {
        cluster: "theirs".into(),
        ..at(1)
    };
    assert_fails(
        server
            .sink(2)
            .commit(None, &theirs, &batch([row(Job, 2, 1, &[])])),
        "'ours'",
    );
    assert_eq!(server.sql("SELECT job_key FROM job"), "1");

    server.sql("INSERT INTO schema_version VALUES (2)");
    assert_fails(
        writer.commit(Some(&at(100)), &at(101), &batch([])),
        "has version 2",
    );
    assert_fails(writer.open(), "has version 2");
    server.sql("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
    assert_fails(
        sink(&url.replace("/postgres", "/latin"), 1).open(),
        "LATIN1",
    );
    assert_fails(
        sink(&url.replace("sink-", "wrong-"), 1).open(),
        "authentication failed",
    );
    assert_fails(sink(&format!("{url}?sslmode=require"), 1).open(), "TLS");

    server.sql("DROP SCHEMA skep CASCADE");
    let frozen = TcpListener::bind("127.0.0.1:0").unwrap();
    let frozen = frozen.local_addr().unwrap();
    let alone = format!("postgres://me@{frozen}?connect_timeout=1");
    assert_fails(sink(&alone, 1).open(), "no answer within 1s");
    let mut both = sink(
        &(url.replace('@', &format!("@{frozen},")) + "?connect_timeout=2"),
        1,
    );
    until(|| matches!(both.open(), Ok(None)));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn lost_answers_and_frozen_writers_do_no_harm() {
    let server = Server::start();
    let job = |worker: &str| batch([row(Job, 1, 1, &[("worker", Cell::Text(worker))])]);
    let (port, held) = proxy(server.port, &["INSERT INTO job", "COMMIT\0"]);
    let writer = thread::spawn(move || sink(&url(port), 1).commit(None, &at(1), &job("first")));
    let (client, mut upstream, rest) = held.join().unwrap();
    client.shutdown(Shutdown::Both).unwrap();
    assert_fails(writer.join().unwrap(), "PostgreSQL");
    upstream.write_all(&rest).unwrap();
    let mut successor = server.sink(1);
    assert_eq!(successor.open().unwrap(), Some(at(1)));
    assert_fails(
        successor.commit(None, &at(1), &job("again")),
        "another writer",
    );

    let (port, held) = proxy(server.port, &["freeze"]);
    let long = job(&("x".repeat(100_000) + "freezefreeze"));
    let writer = thread::spawn(move || sink(&url(port), 1).commit(Some(&at(1)), &at(2), &long));
    let (client, _upstream, _) = held.join().unwrap();
    until(|| successor.commit(Some(&at(1)), &at(3), &batch([])).is_ok());
    client.shutdown(Shutdown::Both).unwrap();
    assert_fails(writer.join().unwrap(), "PostgreSQL");
    assert_eq!(server.sql("SELECT worker FROM job"), "first");
}

const TLS: [&str; 3] = [
    "--ssl=on",
    "--ssl_cert_file=../cert",
    "--ssl_key_file=../key",
];

/// Connects with parameters in which `~` is the server's directory.
fn connect(server: &Server, host: &str, parameters: &str) -> Result<(), String> {
    let parameters = parameters.replace('~', server.directory.path().to_str().unwrap());
    let url = url(server.port).replace("127.0.0.1", host);
    let opened = sink(&format!("{url}?sslmode={parameters}"), 1).open();
    opened.map(drop).map_err(|error| error.to_string())
}

#[test]
#[ignore = "needs PostgreSQL"]
fn sslmode_means_what_it_does_in_libpq() {
    let authority = Authority::new("ours");
    let issued = authority.issue("localhost", 2100);
    let rules =
        "hostssl all skep all scram-sha-256\nhostssl all certified all trust clientcert=verify-ca";
    let files = [
        ("hba", rules),
        ("cert", &issued.certificate),
        ("key", &issued.key),
        ("ca", &authority.pem()),
        ("other", &Authority::new("other").pem()),
    ];
    let server = Server::with(
        &files,
        &[&TLS[..], &["--hba_file=hba", "--ssl_ca_file=../ca"]].concat(),
    );
    for accepted in ["allow", "prefer", "require", "verify-ca&sslrootcert=~/ca"] {
        assert_eq!(
            connect(&server, "127.0.0.1", accepted),
            Ok(()),
            "{accepted}"
        );
    }
    connect(&server, "localhost", "verify-full&sslrootcert=~/ca").unwrap();
    for (refused, reason) in [
        ("disable", "no encryption"),
        ("require&sslrootcert=~/other", "UnknownIssuer"),
        ("verify-ca&sslrootcert=~/other", "UnknownIssuer"),
        ("verify-full&sslrootcert=system", "UnknownIssuer"),
        ("verify-full&sslrootcert=~/ca", "not valid for name"),
        ("require&sslrootcert=~/missing", "cannot use sslrootcert"),
    ] {
        assert_fails(connect(&server, "127.0.0.1", refused), reason);
    }
    server.sql("CREATE USER certified SUPERUSER");
    let url = url(server.port).replace("skep:", "certified:");
    assert_fails(sink(&url, 1).open(), "client certificate");
    let directory = server.directory.path().display();
    sink(
        &format!("{url}?sslcert={directory}/cert&sslkey={directory}/key"),
        1,
    )
    .open()
    .unwrap();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_self_signed_certificate_can_be_its_own_root() {
    let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let key = rcgen::KeyPair::generate().unwrap();
    let (own, other) = (
        params.self_signed(&key).unwrap().pem(),
        Authority::new("other").pem(),
    );
    let server = Server::with(
        &[
            ("cert", &own),
            ("key", &key.serialize_pem()),
            ("other", &other),
        ],
        &TLS,
    );
    connect(&server, "127.0.0.1", "verify-full&sslrootcert=~/cert").unwrap();
    assert_fails(
        connect(&server, "127.0.0.1", "verify-ca&sslrootcert=~/other"),
        "certificate",
    );
}

/// A self-signed certificate of X.509 version 1, which has no version field and no extensions.
fn version_1(key: &rcgen::KeyPair) -> String {
    let split = |der: &[u8]| {
        yasna::parse_der(der, |all| all.collect_sequence_of(|one| one.read_der())).unwrap()
    };
    let join = |fields: &[Vec<u8>]| {
        yasna::construct_der(|all| {
            all.write_sequence(|all| fields.iter().for_each(|one| all.next().write_der(one)))
        })
    };
    let mut parts = split(
        rcgen::CertificateParams::default()
            .self_signed(key)
            .unwrap()
            .der(),
    );
    parts[0] = join(&split(&parts[0])[1..7]);
    let signature = key.sign(&parts[0]).unwrap();
    parts[2] = yasna::construct_der(|der| der.write_bitvec_bytes(&signature, signature.len() * 8));
    let lines = Vec::from_iter(
        join(&parts)
            .chunks(48)
            .map(|line| BASE64_STANDARD.encode(line)),
    )
    .join("\n");
    format!("-----BEGIN CERTIFICATE-----\n{lines}\n-----END CERTIFICATE-----\n")
}

#[test]
#[ignore = "needs PostgreSQL"]
fn version_1_certificates_work_unless_verified() {
    for (protocol, algorithm) in [
        ("TLSv1.2", &rcgen::PKCS_ECDSA_P256_SHA256),
        ("TLSv1.3", &rcgen::PKCS_ECDSA_P384_SHA384),
    ] {
        let key = rcgen::KeyPair::generate_for(algorithm).unwrap();
        let files = [
            ("hba", "hostssl all skep all scram-sha-256"),
            ("cert", &version_1(&key)),
            ("key", &key.serialize_pem()),
            (
                "other",
                &rcgen::KeyPair::generate().unwrap().serialize_pem(),
            ),
        ];
        let protocol = format!("--ssl_max_protocol_version={protocol}");
        let options = ["--hba_file=hba", "--ssl_ca_file=../cert", &protocol];
        let server = Server::with(&files, &[&TLS[..], &options].concat());
        for accepted in [
            "allow",
            "prefer",
            "require&sslcert=~/cert&sslkey=~/key",
            "require&channel_binding=require",
            "require&channel_binding=prefer&gssencmode=disable&target_session_attrs=any",
            "require&keepalives=1&keepalives_idle=9&keepalives_count=3&tcp_user_timeout=60000",
        ] {
            assert_eq!(
                connect(&server, "127.0.0.1", accepted),
                Ok(()),
                "{accepted}"
            );
        }
        for (refused, reason) in [
            ("verify-ca&sslrootcert=~/cert", "subjectAltName"),
            ("require&sslcert=~/cert&sslkey=~/other", "not the key"),
        ] {
            assert_fails(connect(&server, "127.0.0.1", refused), reason);
        }
    }
}
