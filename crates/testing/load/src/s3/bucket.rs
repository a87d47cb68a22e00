//! Objects in memory, and the answers of S3 about them.

use std::collections::BTreeMap;

use hyper::body::Bytes;
use hyper::header::{
    CONTENT_LENGTH, CONTENT_RANGE, ETAG, HeaderName, IF_MATCH, IF_NONE_MATCH, LAST_MODIFIED, RANGE,
};
use hyper::http::request::Parts;
use hyper::http::response::Builder;
use hyper::{Method, Response, StatusCode};
use jiff::Timestamp;

use super::listing::page;

/// The name of the only bucket.
pub const BUCKET: &str = "backups";

/// The objects by their keys. Those of Skep need no escaping, in a path or in XML.
#[derive(Default)]
pub struct Bucket {
    objects: BTreeMap<String, Object>,
    writes: u64,
}

/// What is stored under a key.
pub struct Object {
    /// Its content.
    pub bytes: Bytes,
    /// When it was written.
    pub modified: Timestamp,
    /// Differs for each write.
    etag: String,
}

impl Bucket {
    /// Does what a request says.
    pub fn answer(&mut self, head: &Parts, body: Bytes) -> Response<Bytes> {
        let path = head.uri.path().trim_start_matches('/');
        let (_, key) = path.split_once('/').unwrap_or_default();
        match (&head.method, key) {
            (&Method::GET, "") => {
                let page = page(&self.objects, head.uri.query().unwrap_or_default());
                with_body(Response::builder(), page)
            }
            (&Method::POST, "") => self.delete_all(&String::from_utf8_lossy(&body)),
            (&Method::GET | &Method::HEAD, key) => match self.objects.get(key) {
                Some(object) => object.read(header(head, RANGE)),
                None => error(StatusCode::NOT_FOUND, "NoSuchKey"),
            },
            (&Method::PUT, key) => self.write(key, head, body),
            (&Method::DELETE, key) => {
                self.objects.remove(key);
                with_body(Response::builder().status(StatusCode::NO_CONTENT), "")
            }
            _ => error(StatusCode::NOT_IMPLEMENTED, "NotImplemented"),
        }
    }

    fn write(&mut self, key: &str, head: &Parts, bytes: Bytes) -> Response<Bytes> {
        let present = self.objects.get(key).map(|object| object.etag.as_str());
        let is_taken = present.is_some() && header(head, IF_NONE_MATCH).is_some();
        if is_taken || header(head, IF_MATCH).is_some_and(|etag| Some(etag) != present) {
            return error(StatusCode::PRECONDITION_FAILED, "PreconditionFailed");
        }
        self.writes += 1;
        let object = Object {
            // A small body would keep the connection's whole buffer.
            bytes: Vec::from(bytes).into(),
            modified: Timestamp::now(),
            etag: format!("\"{}\"", self.writes),
        };
        let answer = Response::builder().header(ETAG, &object.etag);
        self.objects.insert(key.to_owned(), object);
        with_body(answer, "")
    }

    fn delete_all(&mut self, request: &str) -> Response<Bytes> {
        let keys = request.split("<Key>").skip(1);
        let mut deleted = String::new();
        for (key, _) in keys.filter_map(|rest| rest.split_once("</Key>")) {
            self.objects.remove(key);
            deleted += &format!("<Deleted><Key>{key}</Key></Deleted>");
        }
        let result = format!("<DeleteResult>{deleted}</DeleteResult>");
        with_body(Response::builder(), result)
    }
}

impl Object {
    fn read(&self, range: Option<&str>) -> Response<Bytes> {
        let modified = self.modified.strftime("%a, %d %b %Y %H:%M:%S GMT");
        let answer = Response::builder()
            .header(ETAG, &self.etag)
            .header(LAST_MODIFIED, modified.to_string());
        let length = self.bytes.len();
        let Some((first, last)) = range.and_then(bounds) else {
            return with_body(answer, self.bytes.clone());
        };
        if first >= length || first > last {
            return error(StatusCode::RANGE_NOT_SATISFIABLE, "InvalidRange");
        }
        let last = last.min(length - 1);
        let answer = answer
            .status(StatusCode::PARTIAL_CONTENT)
            .header(CONTENT_RANGE, format!("bytes {first}-{last}/{length}"));
        with_body(answer, self.bytes.slice(first..=last))
    }
}

/// The first and the last byte of a range.
fn bounds(range: &str) -> Option<(usize, usize)> {
    let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
    first.parse().ok().zip(last.parse().ok())
}

fn header(head: &Parts, name: HeaderName) -> Option<&str> {
    head.headers.get(name)?.to_str().ok()
}

fn error(status: StatusCode, code: &str) -> Response<Bytes> {
    let document = format!("<Error><Code>{code}</Code></Error>");
    with_body(Response::builder().status(status), document)
}

fn with_body(answer: Builder, body: impl Into<Bytes>) -> Response<Bytes> {
    let body = body.into();
    let answer = answer.header(CONTENT_LENGTH, body.len());
    answer.body(body).expect("its headers are text")
}
