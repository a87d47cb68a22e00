//! Cookies that no script can read.
//!
//! Browsers keep 4 KiB in each. Tokens of some providers are longer, so a value can be in several
//! cookies; the first one says how many there are.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, header};

use crate::Problem;

/// Characters of the value in one cookie, so that its name and its rules fit beside them.
const PIECE_BYTES_MAX: usize = 3_800;
/// Cookies for one value. More do not fit into the headers that common proxies take.
const PIECES_MAX: usize = 3;

/// Browsers let only the server itself set a cookie with this prefix, and only by TLS.
const SECURE: &str = "__Host-";

/// When a browser sends a cookie.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SameSite {
    /// Never if another site has led to the request.
    Strict,
    /// Also if another site has led to the page.
    Lax,
}

/// A kind of cookie.
pub struct Cookie {
    pub name: &'static str,
    /// For how long browsers keep it.
    pub time: Duration,
    pub same_site: SameSite,
}

/// What a browser has kept.
#[derive(Debug, PartialEq, Eq)]
pub struct Kept {
    pub value: String,
    /// Whether it came by TLS.
    pub is_secure: bool,
}

impl Cookie {
    fn name(&self, is_secure: bool, place: usize) -> String {
        let prefix = if is_secure { SECURE } else { "" };
        let name = self.name;
        match place {
            0 => format!("{prefix}{name}"),
            place => format!("{prefix}{name}-{place}"),
        }
    }

    /// A cookie, or none in its place.
    pub fn header(
        &self,
        is_secure: bool,
        place: usize,
        value: Option<&str>,
    ) -> Option<HeaderValue> {
        let name = self.name(is_secure, place);
        let seconds = value.map_or(0, |_| self.time.as_secs());
        let value = value.unwrap_or_default();
        let same_site = self.same_site;
        let secure = if is_secure { "; Secure" } else { "" };
        let text = format!(
            "{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite={same_site:?}{secure}"
        );
        HeaderValue::from_str(&text).ok()
    }

    /// Has a browser keep a value, which is plain ASCII.
    pub fn set(&self, value: &str, is_secure: bool) -> Result<Vec<HeaderValue>, Problem> {
        // The number and its dot are in front of it.
        let count = (value.len() + 2).div_ceil(PIECE_BYTES_MAX);
        if count > PIECES_MAX {
            let most = PIECES_MAX * PIECE_BYTES_MAX;
            let detail = format!(
                "The identity provider's tokens take {} characters, and cookies only {most}. Have it put less into them",
                value.len()
            );
            return Err(Problem::forbidden(detail));
        }
        let value = format!("{count}.{value}");
        let pieces = value.as_bytes().chunks(PIECE_BYTES_MAX).enumerate();
        let headers = pieces.filter_map(|(place, piece)| {
            let piece = std::str::from_utf8(piece).ok()?;
            self.header(is_secure, place, Some(piece))
        });
        Ok(headers.collect())
    }

    /// Has a browser forget it.
    pub fn forget(&self) -> Vec<HeaderValue> {
        let all = [true, false].into_iter();
        let all = all.flat_map(|is_secure| (0..PIECES_MAX).map(move |place| (is_secure, place)));
        all.filter_map(|(is_secure, place)| self.header(is_secure, place, None))
            .collect()
    }

    /// What a browser has kept.
    pub fn of(&self, headers: &HeaderMap) -> Option<Kept> {
        let kept = |is_secure| {
            let first = one(headers, &self.name(is_secure, 0))?;
            let (count, first) = first.split_once('.')?;
            let count: usize = count.parse().ok().filter(|count| *count <= PIECES_MAX)?;
            let mut value = first.to_owned();
            for place in 1..count {
                value += one(headers, &self.name(is_secure, place))?;
            }
            Some(Kept { value, is_secure })
        };
        kept(true).or_else(|| kept(false))
    }
}

/// The value of one cookie.
fn one<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let lines = headers.get_all(header::COOKIE).into_iter();
    let lines = lines.filter_map(|line| line.to_str().ok());
    let mut cookies = lines.flat_map(|line| line.split(';'));
    cookies.find_map(|cookie| cookie.trim().strip_prefix(name)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    const COOKIE: Cookie = Cookie {
        name: "a",
        time: Duration::from_secs(60),
        same_site: SameSite::Strict,
    };

    /// The headers of a browser that has kept these.
    fn browser(set: &[HeaderValue]) -> HeaderMap {
        let pairs = set.iter().map(|set| {
            let (pair, _) = set.to_str().unwrap().split_once(';').unwrap();
            pair.to_owned()
        });
        let line = ["other=x".to_owned()].into_iter().chain(pairs);
        let line = line.collect::<Vec<_>>().join("; ");
        HeaderMap::from_iter([(header::COOKIE, HeaderValue::from_str(&line).unwrap())])
    }

    #[test]
    fn values_of_all_lengths_come_back() {
        for length in [0, 1, 3_798, 3_799, 7_598, 7_599, 11_398] {
            for is_secure in [false, true] {
                let value = "x".repeat(length);
                let set = COOKIE.set(&value, is_secure).unwrap();
                let longest = set.iter().map(HeaderValue::len).max().unwrap();
                assert!(longest < 4_000, "{longest}");
                let kept = COOKIE.of(&browser(&set));
                assert_eq!(kept, Some(Kept { value, is_secure }), "{length}");
            }
        }
        assert!(COOKIE.set(&"x".repeat(11_399), true).is_err());
    }

    #[test]
    fn only_the_server_itself_can_read_or_set_them() {
        let text = |is_secure| {
            let set = COOKIE.set("x", is_secure).unwrap();
            set[0].to_str().unwrap().to_owned()
        };
        let rules = "Path=/; Max-Age=60; HttpOnly; SameSite=Strict";
        assert_eq!(text(true), format!("__Host-a=1.x; {rules}; Secure"));
        assert_eq!(text(false), format!("a=1.x; {rules}"));
    }

    #[test]
    fn nonsense_in_a_cookie_is_no_value() {
        for line in ["a=", "a=x", "a=2.x", "a=9.x", "a=-1.x", "ab=1.x"] {
            let line = HeaderValue::from_static(line);
            let headers = HeaderMap::from_iter([(header::COOKIE, line)]);
            assert_eq!(COOKIE.of(&headers), None, "{headers:?}");
        }
    }
}
