//! Finds out whether the console's own page has made a request, or that of another site.

use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, Method, header};

use crate::{Problem, media_type};

/// The page sends this header. Other sites cannot, unless the server allowed it, which it never
/// does.
pub const OWN: HeaderName = HeaderName::from_static("x-skep-request");

const FORWARDED_PROTOCOL: HeaderName = HeaderName::from_static("x-forwarded-proto");

fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

/// Refuses requests of which the browser says that another site has made them.
pub fn check(headers: &HeaderMap) -> Result<(), Problem> {
    let is_own = !skep_auth::is_cross_site(headers);
    is_own.then_some(()).ok_or_else(|| {
        Problem::forbidden(
            "Another site has made this request. If it was the console's own page, have the proxy before it keep the Host header",
        )
    })
}

/// Media types that pages of other sites can send without a question to the server before.
const UNASKED: [&str; 4] = [
    "",
    "text/plain",
    "multipart/form-data",
    "application/x-www-form-urlencoded",
];

/// Refuses commands that another site has a browser send. Without authentication it could otherwise
/// do whatever the reader of its page can, and with a password that the browser has remembered.
///
/// Browsers ask before they send any others, and the server never allows it. So those that come
/// nevertheless were allowed by a proxy.
pub fn check_unasked(head: &Parts) -> Result<(), Problem> {
    let headers = &head.headers;
    let authorization = text(headers, header::AUTHORIZATION).unwrap_or_default();
    let scheme = authorization.split(' ').next().unwrap_or_default();
    let is_unasked = head.method == Method::POST
        && UNASKED.contains(&&*media_type(headers))
        && !headers.contains_key(OWN)
        && !scheme.eq_ignore_ascii_case("bearer");
    if is_unasked { check(headers) } else { Ok(()) }
}

/// Refuses requests that lack the page's own header.
pub fn check_own(headers: &HeaderMap) -> Result<(), Problem> {
    headers.get(OWN).map(|_| ()).ok_or_else(|| {
        Problem::forbidden(
            "Whoever is signed in by a cookie can change something only with the header 'X-Skep-Request: 1'",
        )
    })
}

/// Whether the browser talks to the cluster by TLS, be it with this server or a proxy before it.
pub fn is_secure(headers: &HeaderMap) -> bool {
    let origin = text(headers, header::ORIGIN);
    origin.is_some_and(|origin| origin.starts_with("https://"))
        || text(headers, FORWARDED_PROTOCOL) == Some("https")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_of_other_sites_are_refused() {
        for (lines, is_own) in [
            (&[][..], true),
            (&[("sec-fetch-site", "same-origin")], true),
            (&[("sec-fetch-site", "none")], true),
            (&[("sec-fetch-site", "same-site")], false),
            (&[("sec-fetch-site", "cross-site")], false),
            (&[("origin", "http://skep:8080")], true),
            (&[("origin", "https://skep")], false),
            (&[("origin", "null")], false),
            (
                &[("origin", "https://a.b"), ("x-forwarded-host", "a.b")],
                true,
            ),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(header::HOST, "skep:8080".parse().unwrap());
            for (name, value) in lines {
                headers.insert(*name, value.parse().unwrap());
            }
            assert_eq!(check(&headers).is_ok(), is_own, "{lines:?}");
        }
    }
}
