//! Servers that do not support everything that S3 does, or behave differently: the store works, or
//! reports what to change.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use skep_blob::testkit::{S3Checker, Transport};
use skep_blob::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A request: its headers in lower case, and its body.
type Asked = (String, Vec<u8>);
type Answer = (&'static str, String);

/// A server that answers with the given function and records its requests.
#[derive(Clone, Default)]
struct Server(Arc<Mutex<Vec<Asked>>>);

impl Server {
    async fn start(
        answer: impl Fn(&Asked) -> Answer + Send + Sync + 'static,
    ) -> (Server, S3Checker) {
        let server = Server::default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let checker = S3Checker::start_on(0, port, Transport::AssumedHttps).unwrap();
        let (asked, answer) = (server.clone(), Arc::new(answer));
        tokio::spawn(async move {
            loop {
                let (connection, _) = listener.accept().await.unwrap();
                tokio::spawn(serve(connection, asked.clone(), Arc::clone(&answer)));
            }
        });
        (server, checker)
    }

    fn heads(&self) -> Vec<String> {
        let asked = self.0.lock().unwrap();
        asked.iter().map(|(head, _)| head.clone()).collect()
    }
}

async fn serve<F: Fn(&Asked) -> Answer>(mut connection: TcpStream, server: Server, answer: Arc<F>) {
    let mut read = Vec::new();
    loop {
        let end = read.windows(4).position(|bytes| bytes == b"\r\n\r\n");
        let length = end.map_or(0, |end| {
            let head = String::from_utf8_lossy(&read[..end]).to_lowercase();
            let length = head
                .lines()
                .find_map(|line| line.strip_prefix("content-length: "));
            end + 4 + length.map_or(0, |length| length.parse().unwrap())
        });
        if end.is_none() || read.len() < length {
            if connection.read_buf(&mut read).await.unwrap_or(0) == 0 {
                return;
            }
            continue;
        }
        let rest = read.split_off(length);
        let body = read.split_off(end.unwrap() + 4);
        let asked = (String::from_utf8(read).unwrap().to_lowercase(), body);
        read = rest;
        let (status, mut text) = answer(&asked);
        let length = text.len();
        if asked.0.starts_with("head") {
            text.clear();
        }
        server.0.lock().unwrap().push(asked);
        let text =
            format!("HTTP/1.1 {status}\r\netag: \"1\"\r\ncontent-length: {length}\r\n\r\n{text}");
        connection.write_all(text.as_bytes()).await.unwrap();
    }
}

fn connect(checker: &S3Checker) -> CloudBlobStore {
    CloudBlobStore::s3(&config(checker)).unwrap()
}

fn config(checker: &S3Checker) -> S3Config {
    let credentials = Credentials::Given {
        access_key: "key".into(),
        secret_key: "secret".into(),
    };
    S3Config {
        endpoint: Some(checker.endpoint()),
        region: Some("us-east-1".into()),
        credentials,
        api_call_timeout: Duration::from_secs(60),
        ..S3Config::new("bucket")
    }
}

fn error(code: &str) -> String {
    format!("<Error><Code>{code}</Code><Message>No.</Message></Error>")
}

#[tokio::test]
async fn a_store_that_cannot_delete_several_deletes_one_by_one() {
    for (status, code) in [
        ("400 Bad Request", "InvalidArgument"),
        ("501 Not Implemented", "NotImplemented"),
        ("405 Method Not Allowed", "MethodNotAllowed"),
        ("403 Forbidden", "AccessDenied"),
        ("404 Not Found", "NoSuchKey"),
    ] {
        let (server, checker) = Server::start(move |(head, _)| match head.starts_with("post") {
            true => (status, error(code)),
            false => ("204 No Content", String::new()),
        })
        .await;
        let store = connect(&checker);
        let paths: Vec<String> = (0..3).map(|number| format!("a/{number}")).collect();
        store.delete(&paths).await.unwrap();
        store.delete(&paths).await.unwrap();
        let heads = server.heads();
        let of = |begin: &str| heads.iter().filter(|head| head.starts_with(begin)).count();
        assert_eq!(
            (of("post"), of("delete")),
            (1, 6),
            "{code}: asked once only"
        );
    }
}

#[tokio::test]
async fn every_object_is_sent_with_a_checksum() {
    let (server, checker) = Server::start(|_| ("200 OK", String::new())).await;
    let store = connect(&checker);
    store.put("a", "".into()).await.unwrap();
    store.put_if_absent("b", "hello".into()).await.unwrap();
    let heads = server.heads();
    assert!(
        heads[0].contains("content-md5: 1b2m2y8asgtpgamy7phcfg=="),
        "{heads:?}"
    );
    assert!(
        heads[1].contains("content-md5: xufakrxlkna5cz2rebffkg=="),
        "{heads:?}"
    );
    // Not every S3-compatible server accepts the newer checksums.
    assert!(!heads.concat().contains("x-amz-checksum"), "{heads:?}");
}

#[tokio::test]
async fn storage_class_applies_only_where_it_saves_money() {
    let (server, checker) = Server::start(|_| ("200 OK", String::new())).await;
    for (class, path, kib, applies) in [
        ("GLACIER_IR", "chunks/00/a", 128, true),
        ("GLACIER_IR", "sealed/chunks/00/a", 128, true),
        ("GLACIER_IR", "chunks/00/a", 127, false),
        ("GLACIER_IR", "journal/a", 128, false),
        ("INTELLIGENT_TIERING", "chunks/00/a", 1, true),
        ("INTELLIGENT_TIERING", "backups/1/manifest.json", 1, false),
    ] {
        let config = S3Config {
            storage_class: Some(class.into()),
            base_path: "chunks".into(),
            ..config(&checker)
        };
        let store = CloudBlobStore::s3(&config).unwrap();
        store.put(path, vec![0; kib * 1024].into()).await.unwrap();
        let head = server.heads().pop().unwrap();
        assert_eq!(head.contains("x-amz-storage-class"), applies, "{head}");
    }
}

#[tokio::test]
async fn retriable_conflict_is_not_mistaken_for_an_existing_object() {
    for (status, code) in [
        ("409 Conflict", "ConditionalRequestConflict"),
        ("400 Bad Request", "RequestTimeout"),
    ] {
        let refused = Mutex::new(BTreeSet::new());
        let (server, checker) = Server::start(move |(head, _)| {
            let path = head.split(' ').nth(1).unwrap().to_owned();
            match refused.lock().unwrap().insert(path) {
                true => (status, error(code)),
                false => ("200 OK", String::new()),
            }
        })
        .await;
        let store = connect(&checker);
        let created = store.put_if_absent("a", "x".into()).await.unwrap();
        assert_eq!(created, PutOutcome::Created, "{code}");
        store.put("b", "x".into()).await.unwrap();
        assert_eq!(server.heads().len(), 4);
    }
}

#[tokio::test]
async fn bucket_in_another_region_is_reported_with_its_region() {
    let (_, checker) = Server::start(|_| {
        let place = "<Endpoint>bucket.s3.eu-north-1.amazonaws.com</Endpoint>";
        ("301 Moved Permanently", error("PermanentRedirect") + place)
    })
    .await;
    let store = connect(&checker);
    let e = store.put("a", "x".into()).await.unwrap_err();
    assert!(e.blames_configuration());
    assert!(e.to_string().contains("the region 'eu-north-1'"), "{e}");
}

/// The value of a header, which must be covered by the signature.
fn signed<'a>(head: &'a str, name: &str) -> &'a str {
    let (_, names) = head.split_once("signedheaders=").unwrap();
    let names = names.split(',').next().unwrap();
    assert!(
        names.split(';').any(|signed| signed == name),
        "{name}: {head}"
    );
    let mut lines = head.lines();
    let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    value.unwrap_or_else(|| panic!("{name}: {head}"))
}

#[tokio::test]
async fn objects_are_written_as_configured() {
    let (server, checker) = Server::start(|_| ("200 OK", String::new())).await;
    let store = CloudBlobStore::s3(&S3Config {
        encryption: Some(S3Encryption::Kms {
            key_id: Some("the-key".into()),
            dual: false,
        }),
        storage_class: Some("STANDARD_IA".into()),
        lock: Some(ObjectLock {
            mode: LockMode::Compliance,
            days: 30,
        }),
        ..config(&checker)
    })
    .unwrap();
    let chunk = || vec![0; 128 * 1024].into();
    store.put("chunks/a", chunk()).await.unwrap();
    store.put_if_absent("chunks/b", chunk()).await.unwrap();
    store.get("a").await.unwrap();
    let heads = server.heads();
    for head in &heads[..2] {
        for (name, value) in [
            ("x-amz-server-side-encryption", "aws:kms"),
            ("x-amz-server-side-encryption-aws-kms-key-id", "the-key"),
            ("x-amz-storage-class", "standard_ia"),
            ("x-amz-object-lock-mode", "compliance"),
        ] {
            assert_eq!(signed(head, name), value);
        }
        let until = signed(head, "x-amz-object-lock-retain-until-date");
        assert!(until.starts_with("20") && until.ends_with('z'), "{until}");
        assert_eq!(signed(head, "content-md5").len(), 24);
    }
    assert!(!heads[2].contains("object-lock"), "{}", heads[2]);
}

#[tokio::test]
async fn the_customers_key_goes_with_reads_and_writes() {
    let (server, checker) = Server::start(|_| ("200 OK", String::new())).await;
    let key = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    let store = CloudBlobStore::s3(&S3Config {
        encryption: Some(S3Encryption::Customer(key.into())),
        ..config(&checker)
    })
    .unwrap();
    store.put("a", "x".into()).await.unwrap();
    store.get("a").await.unwrap();
    let heads = server.heads();
    assert_eq!(heads.len(), 2);
    for head in &heads {
        let name = "x-amz-server-side-encryption-customer-key";
        assert_eq!(signed(head, name), key.to_lowercase());
    }
}

#[tokio::test]
async fn an_object_that_may_not_be_replaced_counts_as_existing() {
    let (_, checker) = Server::start(|(head, _)| match head.starts_with("put") {
        true => ("403 Forbidden", error("AccessDenied")),
        false => ("200 OK", String::new()),
    })
    .await;
    let store = connect(&checker);
    let outcome = store.put_if_absent("a", "x".into()).await.unwrap();
    assert_eq!(outcome, PutOutcome::AlreadyExists);
}

#[tokio::test]
async fn nothing_is_deleted_in_a_store_that_only_grows() {
    let (server, checker) = Server::start(|_| ("200 OK", String::new())).await;
    let store = AppendOnlyStore::new(Arc::new(connect(&checker)));
    let refused = store.delete(&["a".to_owned()]).await.unwrap_err();
    assert_eq!(refused.kind(), BlobErrorKind::AppendOnly);
    assert!(refused.to_string().contains("appendOnly"), "{refused}");
    assert!(server.heads().is_empty());
}

#[tokio::test]
async fn ranges_are_read_from_a_server_that_answers_them_with_200() {
    for ranged in ["0123456789", "234"] {
        let (server, checker) = Server::start(move |(head, _)| match head.contains("range: ") {
            true => ("200 OK", ranged.to_owned()),
            false => ("200 OK", "0123456789".to_owned()),
        })
        .await;
        let store = connect(&checker);
        for (range, expected) in [(2..5, "234"), (0..99, "0123456789"), (10..12, "")] {
            assert_eq!(store.get_range("a", range).await.unwrap(), expected);
        }
        assert_eq!(server.heads().len(), 4, "only the first read is repeated");
    }
}
