//! AWS's rules for general purpose buckets, each with the status and error code of its violation.
//!
//! Every bucket is treated as having a default Object Lock retention, which is the strictest case.
//! Nothing here uses the client's code, so that a mistake there is not repeated.

use std::collections::BTreeMap;

use antidote::Mutex;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::StatusCode;
use jiff::Timestamp;
use md5::{Digest as _, Md5};
use ring::digest::{SHA256, digest};

use super::message::Message;

/// Keys in a page of a listing, and in one DeleteObjects request.
const KEYS_MAX: usize = 1000;
const KEY_BYTES_MAX: usize = 1024;
const PUT_BYTES_MAX: u64 = 5 << 30;
/// Applies to every part but the last.
const PART_BYTES_MIN: usize = 5 << 20;
const PARTS_MAX: u32 = 10_000;
const SKEW_SECONDS_MAX: i64 = 15 * 60;
const CHECKSUMS: [&str; 6] = [
    "content-md5",
    "x-amz-checksum-crc32",
    "x-amz-checksum-crc32c",
    "x-amz-checksum-crc64nvme",
    "x-amz-checksum-sha1",
    "x-amz-checksum-sha256",
];
const STORAGE_CLASSES: [&str; 8] = [
    "STANDARD",
    "REDUCED_REDUNDANCY",
    "STANDARD_IA",
    "ONEZONE_IA",
    "INTELLIGENT_TIERING",
    "GLACIER_IR",
    "GLACIER",
    "DEEP_ARCHIVE",
];

/// The error response to a violated rule.
#[derive(Debug)]
pub(super) struct Violation {
    pub(super) status: StatusCode,
    pub(super) code: &'static str,
    pub(super) message: &'static str,
    /// Further elements of the error document.
    pub(super) details: String,
}

type Checked = Result<(), Violation>;

fn require(condition: bool, code: &'static str, message: &'static str) -> Checked {
    if condition {
        return Ok(());
    }
    let status = match code {
        "AccessDenied" | "RequestTimeTooSkewed" => StatusCode::FORBIDDEN,
        "MissingContentLength" => StatusCode::LENGTH_REQUIRED,
        "NotImplemented" => StatusCode::NOT_IMPLEMENTED,
        "InternalError" => StatusCode::INTERNAL_SERVER_ERROR,
        _ => StatusCode::BAD_REQUEST,
    };
    Err(Violation {
        status,
        code,
        message,
        details: String::new(),
    })
}

/// The rules for the requests to one server.
#[derive(Debug)]
pub(super) struct Rules {
    is_https: bool,
    /// Sizes by upload id and part number.
    parts: Mutex<BTreeMap<(String, u32), usize>>,
}

impl Rules {
    pub(super) fn new(is_https: bool) -> Self {
        Self {
            is_https,
            parts: Mutex::default(),
        }
    }

    pub(super) fn check_request(&self, request: &Message) -> Checked {
        check_signed_headers(request)?;
        check_digests(request)?;
        self.check_encryption(request)?;
        let key = request.key();
        let key_bytes = key.len().saturating_sub(2 * key.matches('%').count());
        require(
            key_bytes <= KEY_BYTES_MAX,
            "KeyTooLongError",
            "The key exceeds 1,024 bytes",
        )?;
        let page = request.parameter("max-keys").unwrap_or("0").parse::<i32>();
        require(
            page.is_ok_and(|keys| keys >= 0),
            "InvalidArgument",
            "max-keys is out of range",
        )?;
        match request.method() {
            "PUT" if !key.is_empty() => check_put(request)?,
            "POST" if request.parameter("delete").is_some() => check_delete_objects(request)?,
            _ => {}
        }
        let upload = request.parameter("uploadId");
        upload.map_or(Ok(()), |upload| self.check_parts(request, upload))
    }

    fn check_encryption(&self, request: &Message) -> Checked {
        let header = |suffix| request.header(&format!("x-amz-server-side-encryption{suffix}"));
        let valid = |condition, message| require(condition, "InvalidArgument", message);
        let kind = header("");
        let is_kms = matches!(kind, Some("aws:kms" | "aws:kms:dsse"));
        let writes = matches!(request.method(), "PUT" | "POST");
        valid(
            kind.is_none() || writes,
            "Only writes may name a server-side encryption",
        )?;
        valid(
            is_kms || matches!(kind, None | Some("AES256")),
            "Unknown encryption method",
        )?;
        valid(
            is_kms || header("-aws-kms-key-id").is_none(),
            "A KMS key requires aws:kms",
        )?;
        let customer = ["-customer-algorithm", "-customer-key", "-customer-key-md5"].map(header);
        let is_customer = customer.iter().any(Option::is_some);
        valid(
            self.is_https || !(is_kms || is_customer),
            "SSE-KMS and SSE-C require HTTPS",
        )?;
        let complete = match customer {
            [Some("AES256"), Some(key), Some(sum)] if kind.is_none() => {
                let key = BASE64_STANDARD.decode(key).unwrap_or_default();
                key.len() == 32 && BASE64_STANDARD.encode(Md5::digest(&key)) == sum
            }
            _ => !is_customer,
        };
        valid(complete, "SSE-C requires AES256, a 256-bit key and its MD5")
    }

    fn check_parts(&self, request: &Message, upload: &str) -> Checked {
        let mut parts = self.parts.lock();
        if request.method() == "PUT" {
            let number = request
                .parameter("partNumber")
                .and_then(|text| text.parse().ok());
            let number = number.unwrap_or(0);
            require(
                (1..=PARTS_MAX).contains(&number),
                "InvalidArgument",
                "Part numbers range from 1 to 10,000",
            )?;
            parts.insert((upload.to_owned(), number), request.body.len());
            return Ok(());
        }
        let document = String::from_utf8_lossy(&request.body);
        let size = |element: &str| {
            let number = element.split('<').next()?.parse().ok()?;
            parts.get(&(upload.to_owned(), number)).copied()
        };
        let sizes: Vec<Option<usize>> = document.split("<PartNumber>").skip(1).map(size).collect();
        require(
            !sizes.contains(&None),
            "InvalidPart",
            "A part was not uploaded",
        )?;
        require(
            sizes
                .iter()
                .flatten()
                .rev()
                .skip(1)
                .all(|size| *size >= PART_BYTES_MIN),
            "EntityTooSmall",
            "Every part but the last must have at least 5 MiB",
        )
    }
}

/// The rules that apply before the body is read.
pub(super) fn check_length(request: &Message) -> Checked {
    require(
        !request.is_chunked(),
        "NotImplemented",
        "Transfer-Encoding is not supported",
    )?;
    let is_upload = request.method() == "PUT" && !request.key().is_empty();
    let length = request.length();
    require(
        length.is_some() || !is_upload,
        "MissingContentLength",
        "An upload requires Content-Length",
    )?;
    require(
        length.unwrap_or(0) <= PUT_BYTES_MAX,
        "EntityTooLarge",
        "An upload must not exceed 5 GiB",
    )
}

/// A server with larger pages than AWS would hide a client that reads only the first one.
pub(super) fn check_response(request: &Message, response: &Message) -> Checked {
    if request.method() != "GET" || !request.key().is_empty() {
        return Ok(());
    }
    let asked = request
        .parameter("max-keys")
        .and_then(|text| text.parse().ok());
    let keys = count(response, "<Contents>") + count(response, "<CommonPrefixes>");
    require(
        keys <= asked.unwrap_or(KEYS_MAX).min(KEYS_MAX),
        "InternalError",
        "The test server returned a larger page than AWS would",
    )
}

fn count(message: &Message, tag: &str) -> usize {
    String::from_utf8_lossy(&message.body).matches(tag).count()
}

fn check_signed_headers(request: &Message) -> Checked {
    let signed = request.header("authorization").and_then(|value| {
        let (_, names) = value
            .strip_prefix("AWS4-HMAC-SHA256 ")?
            .split_once("SignedHeaders=")?;
        names.split(',').next()
    });
    require(
        signed.is_some(),
        "AccessDenied",
        "Signature Version 4 is required",
    )?;
    let signed: Vec<&str> = signed.unwrap_or_default().split(';').collect();
    let unsigned: Vec<String> = request
        .headers()
        .map(|(name, _)| name)
        .filter(|name| name.starts_with("x-amz-") || name == "host" || name == "content-md5")
        .filter(|name| !signed.contains(&name.as_str()))
        .collect();
    let all_signed = require(
        unsigned.is_empty(),
        "AccessDenied",
        "The request has unsigned headers",
    );
    all_signed.map_err(|violation| Violation {
        details: format!(
            "<HeadersNotSigned>{}</HeadersNotSigned>",
            unsigned.join(", ")
        ),
        ..violation
    })?;
    let date = seconds_from_now(request.header("x-amz-date"));
    require(
        date.is_some(),
        "AccessDenied",
        "A valid x-amz-date is required",
    )?;
    require(
        date.unwrap_or(0).abs() <= SKEW_SECONDS_MAX,
        "RequestTimeTooSkewed",
        "The request time is off by more than 15 minutes",
    )
}

fn seconds_from_now(time: Option<&str>) -> Option<i64> {
    Some(time?.parse::<Timestamp>().ok()?.as_second() - Timestamp::now().as_second())
}

fn check_digests(request: &Message) -> Checked {
    let sha256 = digest(&SHA256, &request.body);
    let digits = data_encoding::HEXLOWER.encode(sha256.as_ref());
    let payload = request.header("x-amz-content-sha256");
    require(
        payload.is_some(),
        "InvalidRequest",
        "x-amz-content-sha256 is required",
    )?;
    require(
        payload.is_some_and(|hash| hash == "UNSIGNED-PAYLOAD" || hash == digits),
        "XAmzContentSHA256Mismatch",
        "x-amz-content-sha256 does not match the body",
    )?;
    if let Some(sum) = request.header("content-md5") {
        let sum = BASE64_STANDARD.decode(sum).unwrap_or_default();
        require(sum.len() == 16, "InvalidDigest", "Content-MD5 is malformed")?;
        require(
            sum[..] == Md5::digest(&request.body)[..],
            "BadDigest",
            "Content-MD5 does not match the body",
        )?;
    }
    let sum = request.header("x-amz-checksum-sha256");
    require(
        sum.is_none_or(|sum| sum == BASE64_STANDARD.encode(sha256)),
        "BadDigest",
        "x-amz-checksum-sha256 does not match the body",
    )
}

fn has_checksum(request: &Message) -> bool {
    CHECKSUMS.iter().any(|name| request.header(name).is_some())
}

fn check_put(request: &Message) -> Checked {
    require(
        has_checksum(request),
        "InvalidRequest",
        "A checksum is required for uploads under Object Lock",
    )?;
    let until = request.header("x-amz-object-lock-retain-until-date");
    let valid = match request.header("x-amz-object-lock-mode") {
        Some("GOVERNANCE" | "COMPLIANCE") => seconds_from_now(until).is_some_and(|left| left > 0),
        Some(_) => false,
        None => until.is_none(),
    };
    require(
        valid,
        "InvalidArgument",
        "A retention requires a mode and a future date",
    )?;
    let class = request.header("x-amz-storage-class");
    require(
        class.is_none_or(|class| STORAGE_CLASSES.contains(&class)),
        "InvalidStorageClass",
        "Unknown storage class",
    )?;
    require(
        matches!(request.header("if-none-match"), None | Some("*")),
        "NotImplemented",
        "If-None-Match of an upload must be *",
    )
}

fn check_delete_objects(request: &Message) -> Checked {
    require(
        has_checksum(request),
        "InvalidRequest",
        "A checksum is required for DeleteObjects",
    )?;
    require(
        (1..=KEYS_MAX).contains(&count(request, "<Object>")),
        "MalformedXML",
        "DeleteObjects takes 1 to 1,000 keys",
    )
}
