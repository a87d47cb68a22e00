//! Signing in to the web console: `/sign-in` and `/sign-out`, and the cookies that come of it.
//!
//! | request | does |
//! |---|---|
//! | `POST /sign-in` | with user and password, as JSON or as a form |
//! | `GET /sign-in/start?then=PATH` | leads to the identity provider |
//! | `GET /sign-in/back`, or Camunda's `/sso-callback` | the provider leads back to it |
//! | `POST /sign-out` | forgets the session, and names the provider's logout page |
//! | `GET /post-logout` | that page leads back to it |
//!
//! **Invariants**
//! - A cookie counts only in place of the `authorization` header, and is checked like it.
//! - With a cookie, nobody but the console's own page can change anything: browsers send cookies
//!   whoever has made the request.

mod cookies;
mod origin;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use skep_auth::{
    Authenticator, Denied, Login, Resumed, SESSION_TIME, SIGN_IN_SECONDS, SignInError, SignInWay,
    provider_error,
};
use skep_text::Query;
use tokio::time::{Instant, timeout};

use self::cookies::{Cookie, SameSite};

pub(crate) use self::origin::check_unasked;
use crate::{Problem, read_body, refused};
use skep_gateway::DirectoryFeed;
use skep_gateway::config::GatewayConfig;
use skep_gateway::incoming::Client;
use skep_gateway::limits::ADMISSION_REFRESH_TIMEOUT;

/// Tells the page how to sign in, on each answer with status 401.
const WAY: HeaderName = HeaderName::from_static("x-skep-sign-in");

/// What the browser keeps of a session.
const SESSION: Cookie = Cookie {
    name: "skep-session",
    time: SESSION_TIME,
    same_site: SameSite::Strict,
};

/// What it keeps while the user is at the identity provider. It has to come back from there.
const ATTEMPT: Cookie = Cookie {
    name: "skep-sign-in",
    time: Duration::from_secs(SIGN_IN_SECONDS),
    same_site: SameSite::Lax,
};

/// Set from a sign-out until the next sign-in, which then asks for credentials even if the
/// provider's session has survived. Browsers keep no cookie longer.
const SIGNED_OUT: Cookie = Cookie {
    name: "skep-signed-out",
    time: Duration::from_secs(400 * 24 * 60 * 60),
    same_site: SameSite::Lax,
};

/// Largest body of a request to sign in: a user and a password.
const BODY_BYTES_MAX: usize = 16 << 10;

/// Longest address to return to. With a session it fits into the 4 KiB that nginx has for headers.
const VIEW_BYTES_MAX: usize = 800;

/// Lets people sign in.
pub(crate) struct SignIn {
    authenticator: Arc<Authenticator>,
    directory: Arc<DirectoryFeed>,
    way: SignInWay,
    time_limit: Duration,
}

/// User and password.
#[derive(Deserialize)]
struct Credentials {
    username: String,
    password: String,
}

/// What the browser has to keep from now on, if that has changed.
pub type Renewed = Vec<HeaderValue>;

impl SignIn {
    /// `None` if nobody needs to, or can.
    pub fn of(config: &GatewayConfig, directory: &Arc<DirectoryFeed>) -> Option<SignIn> {
        let authenticator = config.authenticator.clone()?;
        let way = authenticator.sign_in_way()?;
        Some(SignIn {
            authenticator,
            directory: Arc::clone(directory),
            way,
            time_limit: config.request_timeout,
        })
    }

    /// Answers a request to sign in or out; gives back any other.
    pub async fn answer(&self, request: Request) -> Result<Response, Request> {
        let path = request.uri().path().to_owned();
        let answered = match (request.method(), &*path, self.way) {
            (&Method::POST, "/sign-in", SignInWay::Basic) => self.sign_in(request).await,
            (&Method::GET, "/sign-in/start", SignInWay::Oidc) => Ok(self.start(request).await),
            (&Method::GET, "/sign-in/back" | "/sso-callback", SignInWay::Oidc) => {
                Ok(self.back(request).await)
            }
            (&Method::POST, "/sign-out", _) => self.sign_out(request).await,
            (&Method::GET, "/post-logout", _) => Ok(see_other("/sign-in")),
            _ => return Err(request),
        };
        let mut response = answered.unwrap_or_else(|problem| problem.at(&path).into_response());
        self.explain(true, &mut response);
        let no_store = HeaderValue::from_static("no-store");
        response
            .headers_mut()
            .insert(header::CACHE_CONTROL, no_store);
        Ok(response)
    }

    async fn sign_in(&self, request: Request) -> Result<Response, Problem> {
        origin::check(request.headers())?;
        let (head, body) = request.into_parts();
        let until = Instant::now() + self.time_limit;
        let body = read_body(body, BODY_BYTES_MAX, until, None).await?;
        let is_form = has_form(&head.headers);
        let credentials = match is_form {
            true => of_form(&body),
            false => serde_json::from_slice(&body).ok(),
        };
        let Credentials { username, password } = credentials.ok_or_else(|| {
            Problem::invalid_argument("Expected username and password, as JSON or as a form")
        })?;
        let Client(peer) = client(&head);
        self.refresh().await;
        let directory = self.directory.current().ok();
        let login = Login {
            username: &username,
            password: &password,
            headers: &head.headers,
            peer,
        };
        let session = self
            .authenticator
            .sign_in(login, directory.as_deref())
            .await;
        let session = session.map_err(|denied| refused(denied, &self.authenticator))?;
        let kept = session_cookies(&session, &head.headers)?;
        Ok(match is_form {
            true => with_cookies(see_other("/"), kept),
            false => with_cookies(StatusCode::NO_CONTENT.into_response(), kept),
        })
    }

    async fn start(&self, request: Request) -> Response {
        let (head, _) = request.into_parts();
        let to = parameter(&head, "then").filter(|to| to.len() <= VIEW_BYTES_MAX && is_view(to));
        let begun = self.authenticator.begin_sign_in(
            to.as_deref().unwrap_or("/"),
            SIGNED_OUT.of(&head.headers).is_some(),
        );
        let begun = match begun.await {
            Ok(begun) => begun,
            Err(error) => return failed(error),
        };
        match ATTEMPT.set(&begun.cookie, begun.is_secure) {
            Ok(kept) => with_cookies(see_other(&begun.address), kept),
            Err(_) => failed(SignInError::Expired),
        }
    }

    async fn back(&self, request: Request) -> Response {
        let (head, _) = request.into_parts();
        let cookie = ATTEMPT.of(&head.headers);
        let (state, code) = (parameter(&head, "state"), parameter(&head, "code"));
        let (Some(cookie), Some(state)) = (cookie, state) else {
            return failed(SignInError::Expired);
        };
        let error = provider_error(|name| parameter(&head, name)).unwrap_or_default();
        let given = (&*state, code.as_deref().ok_or(&*error));
        let Client(peer) = client(&head);
        let ended = self
            .authenticator
            .end_sign_in(&cookie.value, given, (&head.headers, peer));
        let ended = match ended.await {
            Ok(ended) => ended,
            Err(error) => return failed(error),
        };
        match SESSION.set(&ended.session, ended.is_secure) {
            Ok(mut kept) => {
                kept.extend(ATTEMPT.header(cookie.is_secure, 0, None));
                if let Some(mark) = SIGNED_OUT.of(&head.headers) {
                    kept.extend(SIGNED_OUT.header(mark.is_secure, 0, None));
                }
                with_cookies(see_other(&ended.to), kept)
            }
            Err(_) => failed(SignInError::Refused),
        }
    }

    async fn sign_out(&self, request: Request) -> Result<Response, Problem> {
        let headers = request.into_parts().0.headers;
        origin::check(&headers)?;
        let session = SESSION.of(&headers).map(|it| it.value).unwrap_or_default();
        let answer = match self.authenticator.logout_url(&session).await {
            url if has_form(&headers) => see_other(url.as_deref().unwrap_or("/sign-in")),
            Some(url) => {
                let body = serde_json::json!({"url": url}).to_string();
                ([(header::CONTENT_TYPE, "application/json")], body).into_response()
            }
            None => StatusCode::NO_CONTENT.into_response(),
        };
        let mut cookies = SESSION.forget();
        if self.way == SignInWay::Oidc {
            cookies.extend(SIGNED_OUT.set("1", is_secure(&headers))?);
        }
        Ok(with_cookies(answer, cookies))
    }

    /// Gives a request with a session the `authorization` header that stands for it.
    pub async fn resume(&self, head: &mut Parts) -> Result<Renewed, Problem> {
        if head.headers.contains_key(header::AUTHORIZATION) {
            return Ok(Vec::new());
        }
        let Some(cookie) = SESSION.of(&head.headers) else {
            return Ok(Vec::new());
        };
        let resumed = match self.open(&cookie.value).await {
            Ok(resumed) => resumed,
            Err(Denied::Missing) => return Ok(Vec::new()),
            Err(denied) => return Err(refused(denied, &self.authenticator)),
        };
        if head.method != Method::GET && head.method != Method::HEAD {
            origin::check(&head.headers)?;
            origin::check_own(&head.headers)?;
        }
        if let Ok(value) = HeaderValue::from_str(&resumed.authorization) {
            head.headers.insert(header::AUTHORIZATION, value);
        }
        match resumed.session {
            Some(session) => SESSION.set(&session, cookie.is_secure),
            None => Ok(Vec::new()),
        }
    }

    /// A stale directory may open a session, since the password in it is checked afterwards.
    async fn open(&self, session: &str) -> Result<Resumed, Denied> {
        let directory = self.directory.last();
        let opened = self
            .authenticator
            .resume(session, directory.as_deref())
            .await;
        if opened.is_ok() || self.way == SignInWay::Oidc {
            return opened;
        }
        self.refresh().await;
        let directory = self.directory.current().ok();
        self.authenticator
            .resume(session, directory.as_deref())
            .await
    }

    /// The user may just have been created or changed on another gateway.
    async fn refresh(&self) {
        let _ = timeout(ADMISSION_REFRESH_TIMEOUT, self.directory.refresh()).await;
    }

    /// Tells a client that is refused how to sign in.
    pub fn explain(&self, asked_by_page: bool, response: &mut Response) {
        if response.status() != StatusCode::UNAUTHORIZED {
            return;
        }
        let way = match self.way {
            SignInWay::Basic => "BASIC",
            SignInWay::Oidc => "OIDC",
        };
        let headers = response.headers_mut();
        headers.insert(WAY, HeaderValue::from_static(way));
        if asked_by_page && self.way == SignInWay::Basic {
            // Browsers would ask for a password themselves.
            let cookie = HeaderValue::from_static("Cookie realm=\"skep\"");
            headers.insert(header::WWW_AUTHENTICATE, cookie);
        }
    }
}

/// Whether a page has made a request, and not a person who has typed its address. Browsers let pages
/// add no header to a request for events.
pub(crate) fn asked_by_page(headers: &HeaderMap) -> bool {
    let has = |name: HeaderName, value: &[u8]| {
        let given = headers.get(name).map(HeaderValue::as_bytes);
        given == Some(value)
    };
    headers.contains_key(origin::OWN)
        || has(header::ACCEPT, b"text/event-stream")
        || has(HeaderName::from_static("sec-fetch-dest"), b"empty")
}

/// Whether a request came with a session.
pub fn has_session(headers: &HeaderMap) -> bool {
    SESSION.of(headers).is_some()
}

fn client(head: &Parts) -> &Client {
    let client = head.extensions.get();
    client.expect("each request has its connection's")
}

/// The cookies that store a session, in answer to a request with these headers.
pub fn session_cookies(session: &str, headers: &HeaderMap) -> Result<Renewed, Problem> {
    SESSION.set(session, is_secure(headers))
}

fn is_secure(headers: &HeaderMap) -> bool {
    origin::is_secure(headers) || SESSION.of(headers).is_some_and(|it| it.is_secure)
}

fn has_form(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).map(HeaderValue::as_bytes);
    kind.is_some_and(|kind| kind.starts_with(b"application/x-www-form-urlencoded"))
}

pub fn with_cookies(mut response: Response, cookies: Vec<HeaderValue>) -> Response {
    for cookie in cookies {
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    response
}

fn see_other(address: &str) -> Response {
    // Addresses of the provider are as its description has them.
    match HeaderValue::from_bytes(address.as_bytes()) {
        Ok(address) => (StatusCode::SEE_OTHER, [(header::LOCATION, address)]).into_response(),
        Err(_) => failed(SignInError::Unavailable),
    }
}

/// Leads to the page, which explains the reason.
fn failed(error: SignInError) -> Response {
    let reason = match error {
        SignInError::NotOffered | SignInError::Refused => "refused",
        SignInError::Expired => "expired",
        SignInError::Unavailable => "unavailable",
        SignInError::Token(_) => "token",
    };
    let page = format!("/sign-in?failed={reason}");
    (StatusCode::SEE_OTHER, [(header::LOCATION, page)]).into_response()
}

/// Whether a path is one of this server: browsers take `//` and `/\` for the begin of another.
fn is_view(path: &str) -> bool {
    let mut bytes = path.bytes();
    let is_visible = |byte: u8| byte.is_ascii_graphic() && byte != b'\\';
    bytes.next() == Some(b'/') && path.as_bytes().get(1) != Some(&b'/') && bytes.all(is_visible)
}

/// A value behind the question mark.
fn parameter(head: &Parts, name: &str) -> Option<String> {
    Query::parse(head.uri.query()?)
        .ok()?
        .get(name)
        .map(str::to_owned)
}

fn of_form(body: &[u8]) -> Option<Credentials> {
    let form = Query::parse(body).ok()?;
    Some(Credentials {
        username: form.get("username")?.to_owned(),
        password: form.get("password")?.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_led_to_another_server() {
        for (path, is_own) in [
            ("/", true),
            ("/instances/1?a=b#c", true),
            ("//evil.example", false),
            ("/\\evil.example", false),
            ("/a\\b", false),
            ("/\t/evil.example", false),
            ("https://evil.example", false),
            ("", false),
        ] {
            assert_eq!(is_view(path), is_own, "{path}");
        }
    }

    #[test]
    fn forms_are_read_as_browsers_write_them() {
        let form = "username=d%26mo&password=a+b%2Bc";
        let given = of_form(form.as_bytes()).map(|it| [it.username, it.password]);
        assert_eq!(given, Some(["d&mo", "a b+c"].map(str::to_owned)));
        assert!(of_form(b"username=demo").is_none());
    }
}
