//! The checker of AWS's rules rejects each violation, in front of a server that accepts everything.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};

use skep_blob::testkit::{S3Checker, Transport};

/// The MD5 of an empty body.
const MD5: &str = "content-md5: 1B2M2Y8AsgTpgAmY7PhCfg==";
/// A checksum whose value the checker leaves to the server.
const CRC: &str = "x-amz-checksum-crc32: AAAAAA==";
const MODE: &str = "x-amz-object-lock-mode: GOVERNANCE";
const UNTIL: &str = "x-amz-object-lock-retain-until-date: 2999-01-01T00:00:00Z";
const KMS: &str = "x-amz-server-side-encryption: aws:kms";

/// A checker whose server answers every request with a chunked listing of this many keys.
fn checker_with(keys: usize, transport: Transport<'_>) -> S3Checker {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for connection in listener.incoming() {
            let mut connection = connection.unwrap();
            BufReader::new(&connection)
                .read_line(&mut String::new())
                .unwrap();
            let chunks = "5\r\n<Cont\r\n5\r\nents>\r\n".repeat(keys);
            let head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked";
            write!(connection, "{head}\r\n\r\n{chunks}0\r\n\r\n").unwrap();
            std::io::copy(&mut connection, &mut std::io::sink()).unwrap();
        }
    });
    S3Checker::start_on(0, port, transport).unwrap()
}

fn checker() -> S3Checker {
    checker_with(0, Transport::AssumedHttps)
}

/// A request in which all headers are signed. The given ones precede the defaults.
fn request(line: &str, headers: &[&str], body: &str) -> String {
    let date = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    let (date, length) = (
        format!("x-amz-date: {date}"),
        format!("content-length: {}", body.len()),
    );
    let defaults = [
        "host: s3",
        "x-amz-content-sha256: UNSIGNED-PAYLOAD",
        &date,
        &length,
    ];
    let headers = [headers, &defaults[..]].concat();
    let names: Vec<&str> = headers
        .iter()
        .filter_map(|line| line.split(':').next())
        .collect();
    format!(
        "{line} HTTP/1.1\r\nconnection: close\r\n{}\r\n\
         authorization: AWS4-HMAC-SHA256 Credential=a, SignedHeaders={}, Signature=0\r\n\r\n{body}",
        headers.join("\r\n"),
        names.join(";")
    )
}

fn put(headers: &[&str]) -> String {
    request("PUT /bucket/key", headers, "")
}

fn send(checker: &S3Checker, request: &str) -> String {
    let mut connection = TcpStream::connect(("127.0.0.1", checker.port())).unwrap();
    connection.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    connection.read_to_string(&mut response).unwrap();
    response
}

#[track_caller]
fn accepts(checker: &S3Checker, request: &str) {
    let response = send(checker, request);
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}

#[track_caller]
fn rejects(checker: &S3Checker, request: &str, status: u16, code: &str) -> String {
    let response = send(checker, request);
    assert!(
        response.starts_with(&format!("HTTP/1.1 {status}")),
        "{request}\n{response}"
    );
    assert!(
        response.contains(&format!("<Code>{code}</Code>")),
        "{request}\n{response}"
    );
    assert_eq!(checker.take_violations().len(), 1);
    response
}

#[test]
fn checker_rejects_unsigned_headers() {
    let checker = checker();
    let headers = [
        MD5,
        CRC,
        MODE,
        UNTIL,
        KMS,
        "x-amz-storage-class: STANDARD_IA",
    ];
    let signed = put(&headers);
    accepts(&checker, &signed);
    for header in headers.into_iter().chain(["host", "x-amz-date"]) {
        let name = header.split(':').next().unwrap();
        let unsigned = signed.replace(&format!("{name};"), "");
        let response = rejects(&checker, &unsigned, 403, "AccessDenied");
        assert!(
            response.contains(&format!("<HeadersNotSigned>{name}<")),
            "{response}"
        );
    }
}

#[test]
#[should_panic(expected = "AWS's rules were violated")]
fn violation_fails_a_test_that_ignores_the_response() {
    send(&checker(), &put(&[]));
}

#[test]
fn checker_rejects_missing_headers() {
    let checker = checker();
    for (name, status, code) in [
        ("authorization:", 403, "AccessDenied"),
        ("x-amz-date:", 403, "AccessDenied"),
        ("x-amz-content-sha256:", 400, "InvalidRequest"),
        ("content-md5:", 400, "InvalidRequest"),
        ("content-length:", 411, "MissingContentLength"),
        ("x-amz-object-lock-mode:", 400, "InvalidArgument"),
        (
            "x-amz-object-lock-retain-until-date:",
            400,
            "InvalidArgument",
        ),
    ] {
        let request = put(&[MD5, MODE, UNTIL]).replace(name, "other:");
        rejects(&checker, &request, status, code);
    }
}

#[test]
fn checker_rejects_invalid_values() {
    let checker = checker();
    for (header, status, code) in [
        ("content-md5: XUFAKrxLKna5cZ2REBfFkg==", 400, "BadDigest"),
        ("content-md5: AAAA", 400, "InvalidDigest"),
        ("x-amz-checksum-sha256: AAAA", 400, "BadDigest"),
        ("x-amz-content-sha256: 00", 400, "XAmzContentSHA256Mismatch"),
        ("x-amz-date: 20200101T000000Z", 403, "RequestTimeTooSkewed"),
        ("x-amz-object-lock-mode: governance", 400, "InvalidArgument"),
        (&UNTIL.replace("2999", "1999"), 400, "InvalidArgument"),
        ("x-amz-storage-class: COLD", 400, "InvalidStorageClass"),
        ("if-none-match: \"1\"", 501, "NotImplemented"),
        ("transfer-encoding: chunked", 501, "NotImplemented"),
        ("content-length: 5368709121", 400, "EntityTooLarge"),
    ] {
        rejects(&checker, &put(&[header, MD5, MODE, UNTIL]), status, code);
    }
    let get = |length| request(&format!("GET /bucket/{}", "%20".repeat(length)), &[], "");
    accepts(&checker, &get(1024));
    rejects(&checker, &get(1025), 400, "KeyTooLongError");
}

#[test]
fn checker_rejects_invalid_encryption() {
    for request in [
        request("GET /bucket/key", &[KMS], ""),
        put(&[MD5, "x-amz-server-side-encryption: sse-c"]),
        put(&[MD5, "x-amz-server-side-encryption-aws-kms-key-id: key"]),
        put(&[MD5, "x-amz-server-side-encryption-customer-key: AAAA"]),
    ] {
        rejects(&checker(), &request, 400, "InvalidArgument");
    }
    let plain = checker_with(0, Transport::Http);
    rejects(&plain, &put(&[MD5, KMS]), 400, "InvalidArgument");
}

#[test]
fn checker_limits_delete_objects() {
    let checker = checker();
    let delete = |headers: &[&str], keys| {
        request(
            "POST /bucket?delete",
            headers,
            &"<Object><Key>a</Key></Object>".repeat(keys),
        )
    };
    accepts(&checker, &delete(&[CRC], 1000));
    rejects(&checker, &delete(&[CRC], 1001), 400, "MalformedXML");
    rejects(&checker, &delete(&[CRC], 0), 400, "MalformedXML");
    rejects(&checker, &delete(&[], 1), 400, "InvalidRequest");
}

#[test]
fn checker_limits_page_sizes() {
    let list = |query| request(&format!("GET /bucket?list-type=2{query}"), &[], "");
    let [full, larger] = [1000, 1001].map(|keys| checker_with(keys, Transport::Http));
    accepts(&full, &list("&max-keys=5000"));
    rejects(&full, &list("&max-keys=-1"), 400, "InvalidArgument");
    rejects(&full, &list("&max-keys=999"), 500, "InternalError");
    rejects(&larger, &list(""), 500, "InternalError");
    rejects(&larger, &list("&max-keys=5000"), 500, "InternalError");
}

#[test]
fn checker_limits_part_sizes() {
    let checker = checker();
    let part = |number: u32, size| {
        let line = format!("PUT /bucket/key?partNumber={number}&uploadId=u");
        request(&line, &[CRC], &"x".repeat(size))
    };
    let complete = |numbers: [u32; 2]| {
        let parts = numbers.map(|number| format!("<PartNumber>{number}</PartNumber>"));
        request("POST /bucket/key?uploadId=u", &[], &parts.concat())
    };
    for (number, size) in [(1, 5 << 20), (2, (5 << 20) - 1), (10_000, 1)] {
        accepts(&checker, &part(number, size));
    }
    accepts(&checker, &complete([1, 10_000]));
    rejects(&checker, &complete([2, 10_000]), 400, "EntityTooSmall");
    rejects(&checker, &complete([1, 3]), 400, "InvalidPart");
    rejects(&checker, &part(10_001, 1), 400, "InvalidArgument");
}
