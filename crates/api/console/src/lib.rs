//! The web console: the built files of its page, and how they are served.
//!
//! The files are in `dist/`, made from `web/`. The program has them compressed.
//!
//! **Invariants**
//! - Nothing here needs credentials: the page is the same for everybody, and asks the REST API for
//!   all that it shows.
//! - Each answer forbids the browser to load anything from other servers, and others to frame it.
//!
//! **Absent on purpose**: signing in, and whatever is true of this cluster alone.

mod headers;
mod links;

use std::io::Read;
use std::sync::{LazyLock, OnceLock};

use bytes::Bytes;
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderValue, Method, Response, StatusCode, header};

pub use headers::Protection;
pub use links::redirect;

/// The first segments of the addresses of the page's views. The page itself finds out what to show.
pub const VIEWS: &[&str] = &[
    "",
    "audit",
    "backups",
    "cluster",
    "decisions",
    "deploy",
    "expressions",
    "forms",
    "identity",
    "incidents",
    "instances",
    "messages",
    "operations",
    "processes",
    "search",
    "sign-in",
    "tasks",
    "timers",
    "variables",
    "workers",
];

/// Names of the files in `dist/`, each with its compressed content.
static BUILT: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/list.rs"));

/// A file of the page.
struct File {
    name: &'static str,
    packed: &'static [u8],
    /// The content for clients that take it uncompressed only, which hardly any does.
    plain: OnceLock<Bytes>,
    tag: HeaderValue,
}

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let file = |(name, packed): &(&'static str, &'static [u8])| {
        // It is weak, since both forms of the content have it.
        let tag = format!("W/\"{}\"", &blake3::hash(packed).to_hex()[..32]);
        File {
            name,
            packed,
            plain: OnceLock::new(),
            tag: HeaderValue::from_str(&tag).expect("digits are valid in headers"),
        }
    };
    BUILT.iter().map(file).collect()
});

impl File {
    fn plain(&self) -> Bytes {
        let unpack = || {
            let mut plain = Vec::new();
            let read = GzDecoder::new(self.packed).read_to_end(&mut plain);
            read.expect("the build has compressed it");
            plain.into()
        };
        self.plain.get_or_init(unpack).clone()
    }

    fn kind(&self) -> &'static str {
        match self.name.rsplit('.').next().unwrap_or_default() {
            "html" => "text/html; charset=utf-8",
            "js" => "text/javascript; charset=utf-8",
            "css" => "text/css; charset=utf-8",
            "txt" => "text/plain; charset=utf-8",
            "json" => "application/json",
            "svg" => "image/svg+xml",
            "png" => "image/png",
            "ico" => "image/x-icon",
            "woff2" => "font/woff2",
            _ => "application/octet-stream",
        }
    }
}

/// The file that a path stands for: one of `dist/`, or the page for the address of a view.
fn file(path: &str) -> Option<&'static File> {
    let path = path.strip_prefix('/')?;
    let first = path.split('/').next().unwrap_or_default();
    let name = if VIEWS.contains(&first) {
        "index.html"
    } else {
        path
    };
    FILES.iter().find(|file| file.name == name)
}

/// Answers a request; `None` if it is not for the page.
pub fn answer(
    method: &Method,
    path: &str,
    headers: &HeaderMap,
    protection: &Protection,
) -> Option<Response<Bytes>> {
    if method != Method::GET && method != Method::HEAD {
        return None;
    }
    let file = file(path)?;
    if file.name == "index.html" && is_api_request(path, headers) {
        return None;
    }
    let mut response = Response::new(Bytes::new());
    let given = response.headers_mut();
    protection.add_to(given);
    given.insert(header::ETAG, file.tag.clone());
    given.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    // Names stay the same when the content changes, so browsers have to ask each time.
    given.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    if is_known(headers, &file.tag) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Some(response);
    }
    given.insert(header::CONTENT_TYPE, HeaderValue::from_static(file.kind()));
    let body = if takes_gzip(headers) {
        given.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        Bytes::from_static(file.packed)
    } else {
        file.plain()
    };
    given.insert(header::CONTENT_LENGTH, body.len().into());
    if method == Method::GET {
        *response.body_mut() = body;
    }
    Some(response)
}

/// Whether a program expects an API at the address of a view. It would take the page for a success.
fn is_api_request(path: &str, headers: &HeaderMap) -> bool {
    let version = path.strip_prefix("/cluster/v");
    let accepts = |kind: &str| parts(headers, header::ACCEPT).any(|part| part.contains(kind));
    version.is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()))
        || path.starts_with("/backups/runtime")
        || accepts("json") && !accepts("text/html")
}

/// The parts of a header that is a list.
fn parts(headers: &HeaderMap, name: header::HeaderName) -> impl Iterator<Item = &str> {
    let values = headers.get_all(name).into_iter();
    let texts = values.filter_map(|value| value.to_str().ok());
    texts.flat_map(|text| text.split(',')).map(str::trim)
}

/// Whether the browser has this content already.
fn is_known(headers: &HeaderMap, tag: &HeaderValue) -> bool {
    let strong = |tag: &str| tag.trim_start_matches("W/").to_owned();
    let own = tag.to_str().map(strong).unwrap_or_default();
    parts(headers, header::IF_NONE_MATCH).any(|given| given == "*" || strong(given) == own)
}

fn takes_gzip(headers: &HeaderMap) -> bool {
    let weight = |coding: &str| {
        let parts = parts(headers, header::ACCEPT_ENCODING);
        let mut weights = parts.filter_map(|part| {
            let (name, parameters) = part.split_once(';').unwrap_or((part, ""));
            let is_it = name.trim().eq_ignore_ascii_case(coding);
            let weight = parameters.trim().strip_prefix("q=");
            is_it.then(|| weight.map_or(1.0, |weight| weight.parse().unwrap_or(0.0)))
        });
        weights.next()
    };
    weight("gzip").or_else(|| weight("*")).unwrap_or(0.0) > 0.0
}
