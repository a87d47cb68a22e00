//! The store check finds each defect of an S3 server, and leaves the store as it was.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use skep_blob::testkit::S3Checker;
use skep_blob::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Defect {
    None,
    /// Answers requests whose head contains this text with this status.
    Rejects(&'static str, u16),
    /// Confirms requests whose head contains this text, without executing them.
    Drops(&'static str),
    IgnoresHeader(&'static str),
    KeepsFirstVersion,
}

/// A bucket in memory: the protection headers and the content of each object.
struct Bucket {
    defect: Defect,
    objects: BTreeMap<String, (String, Vec<u8>)>,
}

fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

impl Bucket {
    fn answer(&mut self, mut head: String, body: Vec<u8>) -> (u16, String, Vec<u8>) {
        let plain = |status, text: &str| (status, String::new(), text.as_bytes().to_vec());
        let done = plain(200, "<Result><Deleted><Key>a</Key></Deleted></Result>");
        match self.defect {
            Defect::Rejects(text, status) if head.contains(text) => return plain(status, ""),
            Defect::Drops(text) if head.contains(text) => return done,
            Defect::IgnoresHeader(name) => head = head.replace(name, "ignored"),
            _ => {}
        }
        let words: Vec<&str> = head.split(' ').collect();
        let key = words[1].trim_start_matches("/bucket/");
        match (words[0], self.objects.get(key).cloned()) {
            ("PUT", Some(_)) if header(&head, "if-none-match").is_some() => return plain(412, ""),
            ("PUT", Some(_)) if self.defect == Defect::KeepsFirstVersion => {}
            ("PUT", _) => {
                let kept = head
                    .split_inclusive('\n')
                    .filter(|line| line.starts_with("x-amz-"));
                self.objects.insert(key.to_owned(), (kept.collect(), body));
            }
            ("DELETE", _) => self.objects.retain(|other, _| other != key),
            ("POST", _) => {
                let keys = String::from_utf8(body).unwrap();
                self.objects
                    .retain(|key, _| !keys.contains(&format!(">{key}<")));
            }
            _ if key.contains("prefix=probe") => return plain(200, &self.listing(key)),
            _ if key.contains("list-type") => {}
            (_, None) => return plain(404, ""),
            (_, Some((headers, content))) => {
                let Some(range) = header(&head, "range") else {
                    return (200, headers, content);
                };
                let (first, last) = range["bytes=".len()..].split_once('-').unwrap();
                let [first, last] = [first, last].map(|at| at.parse::<usize>().unwrap());
                let last = last.min(content.len() - 1);
                let range = format!("content-range: bytes {first}-{last}/{}\r\n", content.len());
                return (206, range, content[first..=last].to_vec());
            }
        }
        done
    }

    fn listing(&self, query: &str) -> String {
        let after = query
            .split('&')
            .find_map(|pair| pair.strip_prefix("start-after="));
        let after = after.unwrap_or_default().replace("%2F", "/");
        let later = self.objects.iter().filter(|(key, _)| **key > after);
        let time = format!("<LastModified>{}</LastModified>", jiff::Timestamp::now());
        let entries = later.map(|(key, (_, content))| {
            format!(
                "<Contents><Key>{key}</Key><Size>{}</Size>{time}</Contents>",
                content.len()
            )
        });
        format!("<Result>{}</Result>", entries.collect::<Vec<_>>().concat())
    }
}

fn serve(mut connection: &TcpStream, bucket: &Mutex<Bucket>) -> io::Result<()> {
    let (mut from, mut head) = (BufReader::new(connection), String::new());
    while from.read_line(&mut head)? > 2 {}
    let length = header(&head, "content-length").unwrap_or("0");
    let mut body = vec![0; length.parse().unwrap()];
    from.read_exact(&mut body)?;
    let has_body = !head.starts_with("HEAD");
    let (status, headers, body) = bucket.lock().unwrap().answer(head, body);
    let head = format!(
        "HTTP/1.1 {status} X\r\n{headers}etag: \"1\"\r\nconnection: close\r\n\
         last-modified: {}\r\ncontent-length: {}\r\n\r\n",
        jiff::Timestamp::now().strftime("%a, %d %b %Y %H:%M:%S GMT"),
        body.len()
    );
    connection.write_all(head.as_bytes())?;
    connection.write_all(if has_body { &body } else { &[] })
}

/// Checks a bucket with this defect, and that the report lists exactly the objects that remain.
async fn check(defect: Defect, append_only: bool) -> CheckReport {
    let foreign = "probe/of-a-broker";
    let objects = BTreeMap::from([(foreign.to_owned(), (String::new(), Vec::new()))]);
    let bucket = Arc::new(Mutex::new(Bucket { defect, objects }));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let checker = S3Checker::start(listener.local_addr().unwrap().port()).unwrap();
    let served = Arc::clone(&bucket);
    std::thread::spawn(move || {
        for connection in listener.incoming() {
            serve(&connection.unwrap(), &served).unwrap();
        }
    });
    let cloud = CloudBlobStore::s3(&S3Config {
        endpoint: Some(checker.endpoint()),
        region: Some("us-east-1".into()),
        credentials: Credentials::Given {
            access_key: "key".into(),
            secret_key: "secret".into(),
        },
        retries_max: 0,
        encryption: Some(S3Encryption::Store),
        storage_class: Some("STANDARD_IA".into()),
        lock: Some(ObjectLock {
            mode: LockMode::Governance,
            days: 1,
        }),
        ..S3Config::new("bucket")
    })
    .unwrap();
    let check = StoreCheck {
        store: Arc::new(cloud.clone()),
        cloud: Some(cloud),
        key: None,
        allow_unencrypted: false,
        append_only,
    };
    let report = check.run("nonce").await;
    let objects = &mut bucket.lock().unwrap().objects;
    assert!(objects.remove(foreign).is_some());
    assert!(
        objects.keys().eq(&report.leftovers),
        "{defect:?}: {report:#?}"
    );
    report
}

#[tokio::test]
async fn sound_store_passes_the_check_and_keeps_nothing() {
    let report = check(Defect::None, false).await;
    for (step, outcome) in &report.steps {
        let passed = *outcome == CheckOutcome::Passed;
        assert_eq!(passed, *step != CheckStep::EncryptionKey, "{report:#?}");
    }
    assert!(report.leftovers.is_empty());
}

#[tokio::test]
async fn check_deletes_nothing_in_an_append_only_store() {
    let report = check(Defect::None, true).await;
    assert_eq!((report.failed(), report.leftovers.len()), (vec![], 3));
}

#[tokio::test]
async fn check_names_the_missing_permission() {
    for (request, step, permission) in [
        ("list-type", CheckStep::List, "s3:ListBucket"),
        ("PUT /", CheckStep::Write, "s3:PutObjectRetention"),
        ("GET /bucket/", CheckStep::Read, "s3:GetObject"),
        ("-missing", CheckStep::MissingObject, "s3:ListBucket"),
        ("DELETE /", CheckStep::Delete, "s3:DeleteObject"),
    ] {
        let report = check(Defect::Rejects(request, 403), false).await;
        assert_eq!(report.failed(), [step], "{report:#?}");
        assert!(format!("{report:?}").contains(permission), "{report:#?}");
    }
}

#[tokio::test]
async fn check_finds_missing_and_silently_ignored_features() {
    use CheckStep::*;
    for (defect, steps) in [
        (
            Defect::IgnoresHeader("if-none-match"),
            &[ConditionalWrite][..],
        ),
        (Defect::Rejects("if-none-match", 501), &[ConditionalWrite]),
        (Defect::IgnoresHeader("range"), &[]),
        (Defect::Rejects("range: ", 400), &[RangeRead]),
        (
            Defect::IgnoresHeader("x-amz-object-lock"),
            &[CheckStep::ObjectLock],
        ),
        (
            Defect::IgnoresHeader("x-amz-server-side"),
            &[ServerSideEncryption],
        ),
        (Defect::Rejects("x-amz-storage-class", 400), &[LargeObject]),
        (Defect::KeepsFirstVersion, &[Overwrite, ListAfterWrite]),
        (Defect::Drops("list-type"), &[ListAfterWrite]),
        (Defect::Drops("DELETE /"), &[Delete]),
        (Defect::Drops("POST /"), &[Delete]),
    ] {
        let report = check(defect, false).await;
        assert_eq!(report.failed(), steps, "{defect:?}: {report:#?}");
        assert!(!report.is_unavailable());
    }
}

#[tokio::test]
async fn check_stops_when_the_store_is_unavailable() {
    let report = check(Defect::Rejects("HTTP", 503), false).await;
    assert_eq!(report.failed(), [CheckStep::List]);
    assert!(report.is_unavailable());
}

#[tokio::test]
async fn check_warns_if_listings_cannot_start_at_a_name() {
    let name = "start-after";
    for defect in [
        Defect::IgnoresHeader(name),
        Defect::Drops(name),
        Defect::Rejects(name, 400),
    ] {
        let report = check(defect, false).await;
        let warns = |step: &_| matches!(step, (CheckStep::OrderedList, CheckOutcome::Warning(_)));
        assert!(report.steps.iter().any(warns), "{report:#?}");
        assert_eq!(report.failed(), []);
    }
}
