//! What the browser must not do with the page.

use http::{HeaderMap, HeaderName, HeaderValue, header};

/// The headers that protect the page: scripts, styles and connections of its own server only, and
/// no other page may show it in a frame.
#[derive(Debug, Clone)]
pub struct Protection {
    policy: HeaderValue,
}

/// Headers that are the same for all.
const FIXED: [(HeaderName, &str); 5] = [
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "same-origin"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
];

impl Protection {
    /// Forms may also lead to `origin`, where users sign in, such as `https://id.example.com`.
    pub fn new(origin: Option<&str>) -> Protection {
        // bpmn-js positions what it draws with inline styles. The style sheets of the libraries
        // contain their icons, which is what `data:` is for.
        let policy = |forms: &str| {
            format!(
                "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; \
                 img-src 'self' data:; font-src 'self' data:; connect-src 'self'; form-action 'self'{forms}; \
                 base-uri 'none'; frame-ancestors 'none'"
            )
        };
        // An origin with other characters could add rules of its own.
        let is_origin = |text: &&str| {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b":/.-[]".contains(&byte);
            text.bytes().all(is_plain)
        };
        let forms = origin.filter(is_origin);
        let forms = forms.map_or_else(String::new, |origin| format!(" {origin}"));
        let policy = HeaderValue::from_str(&policy(&forms));
        Protection {
            policy: policy.expect("all of its characters are valid in headers"),
        }
    }

    /// Adds them to an answer.
    pub fn add_to(&self, headers: &mut HeaderMap) {
        headers.insert(header::CONTENT_SECURITY_POLICY, self.policy.clone());
        for (name, value) in FIXED {
            headers.insert(name, HeaderValue::from_static(value));
        }
    }
}

impl Default for Protection {
    fn default() -> Protection {
        Protection::new(None)
    }
}
