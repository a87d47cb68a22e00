//! What browsers and other clients get from the console's files.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::Read;

use bytes::Bytes;
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Response, StatusCode, header};
use skep_console::{Protection, VIEWS, answer};

fn get(path: &str, headers: &[(HeaderName, &str)]) -> Option<Response<Bytes>> {
    ask(Method::GET, path, headers)
}

fn ask(method: Method, path: &str, headers: &[(HeaderName, &str)]) -> Option<Response<Bytes>> {
    let value = |value: &str| HeaderValue::from_str(value).unwrap();
    let headers = headers.iter();
    let headers: HeaderMap = headers
        .map(|(name, text)| (name.clone(), value(text)))
        .collect();
    answer(&method, path, &headers, &Protection::default())
}

fn unpacked(response: &Response<Bytes>) -> String {
    let mut text = String::new();
    let mut decoder = GzDecoder::new(response.body().as_ref());
    decoder.read_to_string(&mut text).unwrap();
    text
}

#[test]
fn address_of_each_view_gives_the_page() {
    let page = get("/index.html", &[]).unwrap();
    for view in VIEWS {
        for path in [format!("/{view}"), format!("/{view}/2251799813685249")] {
            // Below the first page there is nothing.
            if path.starts_with("//") {
                continue;
            }
            let response = get(&path, &[]).unwrap_or_else(|| panic!("{path}"));
            assert_eq!(response.body(), page.body(), "{path}");
            assert_eq!(
                response.headers()[header::CONTENT_TYPE],
                "text/html; charset=utf-8"
            );
        }
    }
}

#[test]
fn paths_of_the_apis_are_not_the_consoles() {
    let others = [
        "/v2",
        "/v2/topology",
        "/v1/topology",
        "/actuator/health",
        "/instancesX",
        "/nothing.js",
        "/../Cargo.toml",
        "*",
    ];
    for path in others {
        assert!(get(path, &[]).is_none(), "{path}");
    }
    assert!(ask(Method::POST, "/instances", &[]).is_none());
}

#[test]
fn content_is_compressed_only_for_those_who_take_it() {
    let plain = get("/", &[]).unwrap();
    assert!(!plain.headers().contains_key(header::CONTENT_ENCODING));
    for (accepted, is_packed) in [
        ("gzip, deflate, br", true),
        ("br;q=1, GZIP;q=0.5", true),
        ("*", true),
        ("br", false),
        ("*, gzip;q=0", false),
        ("gzip;q=nonsense", false),
    ] {
        let response = get("/", &[(header::ACCEPT_ENCODING, accepted)]).unwrap();
        let packed = response.headers().contains_key(header::CONTENT_ENCODING);
        assert_eq!(packed, is_packed, "{accepted}");
        if packed {
            assert_eq!(unpacked(&response).as_bytes(), plain.body().as_ref());
        }
    }
}

#[test]
fn browser_that_has_the_content_gets_none() {
    let first = get("/", &[]).unwrap();
    let tag = first.headers()[header::ETAG].to_str().unwrap();
    let strong = tag.trim_start_matches("W/");
    for known in [tag, strong, "*", &format!("\"other\", {tag}")] {
        let second = get("/", &[(header::IF_NONE_MATCH, known)]).unwrap();
        assert_eq!(second.status(), StatusCode::NOT_MODIFIED, "{known}");
        assert!(second.body().is_empty());
    }
    let changed = get("/", &[(header::IF_NONE_MATCH, "\"other\"")]).unwrap();
    assert_eq!(changed.status(), StatusCode::OK);
}

#[test]
fn head_tells_the_length_without_the_content() {
    let whole = get("/", &[]).unwrap();
    let head = ask(Method::HEAD, "/", &[]).unwrap();
    assert!(head.body().is_empty());
    assert_eq!(
        head.headers()[header::CONTENT_LENGTH],
        whole.body().len().to_string()
    );
}

#[test]
fn only_the_identity_providers_origin_gets_into_the_policy() {
    let policy = |origin| {
        let protection = Protection::new(Some(origin));
        let answered = answer(&Method::GET, "/", &HeaderMap::new(), &protection).unwrap();
        let policy = &answered.headers()[header::CONTENT_SECURITY_POLICY];
        policy.to_str().unwrap().to_owned()
    };
    assert!(policy("https://id.example").contains("form-action 'self' https://id.example;"));
    assert!(policy("https://x; script-src *").contains("form-action 'self';"));
}
