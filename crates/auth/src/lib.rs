//! Authentication of clients by the `authorization` header of their requests: user and password
//! (RFC 7617), or a signed token (RFC 6750, RFC 7519). People with a browser sign in, and it keeps
//! that header for them, encrypted.
//!
//! Owns: users and their passwords, the keys of an identity provider and their refresh, the limit of
//! failed attempts per address, and the texts that browsers keep.
//!
//! Invariants:
//! - No error or log shows anything that a client sent, or any secret.
//! - The server remembers nobody who has signed in: any node with the same configuration can open
//!   what a browser keeps.
//! - Checking never waits: keys are fetched in the background. A token without a matching key is
//!   refused.
//! - An unavailable identity provider does not prevent a start.
//! - Only signatures by a private key are accepted (RSA, ECDSA, EdDSA); `none` and shared secrets
//!   never are.
//!
//! Deliberately absent: authorization. Every authenticated client may do everything.

mod basic;
mod browser;
mod code_flow;
mod fetch;
mod oidc;
mod peer;
mod seal;
mod session;
mod signatures;

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use thiserror::Error;

pub use basic::User;
pub use browser::{AllowedHosts, is_cross_site};
pub use code_flow::{Begun, ClientOptions, Ended, SIGN_IN_SECONDS, SignInError};
pub use oidc::{KeySource, OidcOptions};
pub use peer::Peer;
pub use session::SESSION_TIME;

use crate::basic::Users;
use crate::code_flow::CodeFlow;
use crate::oidc::Provider;
use crate::peer::Wrong;

/// Marks a request with an operator's valid credentials, which take the place of a client's.
#[derive(Debug, Clone, Copy)]
pub struct Operator;

/// Authenticates requests.
pub struct Authenticator {
    kind: Kind,
    wrong: Wrong,
}

enum Kind {
    Basic(Users),
    Oidc(Arc<Provider>, Option<Arc<CodeFlow>>),
}

/// How people sign in with a browser.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignInWay {
    /// By user and password.
    Basic,
    /// At the identity provider.
    Oidc,
}

/// Somebody who has signed in.
pub struct Resumed {
    /// The `authorization` header that stands for it. It has to be checked.
    pub authorization: String,
    /// What the browser has to keep from now on, if that has changed.
    pub session: Option<String>,
}

/// Why authentication cannot be set up.
#[derive(Debug, Error)]
pub enum AuthError {
    /// The provider's keys cannot be read.
    #[error("read the keys of the identity provider from {from}: {reason}")]
    Keys {
        /// Their address or file.
        from: String,
        /// The cause.
        reason: String,
    },
}

/// Why a request is refused. The text goes to the client, so it reveals nothing that the client
/// does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Error)]
pub enum Denied {
    /// The header is missing.
    #[error("Expected authentication information in the 'authorization' header, but there is none")]
    Missing,
    /// The header has another scheme than the expected one.
    #[error("Expected the 'authorization' header to begin with '{0}'")]
    Scheme(&'static str),
    /// Unknown user or wrong password.
    #[error("The user is unknown or the password is wrong")]
    Unknown,
    /// The token's format, signature or key is invalid.
    #[error("The token is not valid: it is malformed, or not signed by the identity provider")]
    Token,
    /// The token has expired or is not valid yet.
    #[error("The token has expired or is not valid yet; request a new one")]
    Time,
    /// The token was issued for another audience, or by another issuer.
    #[error(
        "The token is not meant for this cluster: its issuer or audience is not the configured one"
    )]
    Audience,
    /// The identity provider's keys have not been read yet.
    #[error(
        "Tokens cannot be checked yet, because the identity provider's keys are not loaded; try again later"
    )]
    NoKeys,
    /// Too many attempts from this address have failed.
    #[error("Too many wrong passwords or tokens from this address; try again later")]
    TooOften,
}

impl fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match &self.kind {
            Kind::Basic(_) => "by users",
            Kind::Oidc(..) => "by tokens",
        })
    }
}

impl Authenticator {
    /// Authenticates by user and password.
    pub fn basic(users: &[User]) -> Authenticator {
        Authenticator::new(Kind::Basic(Users::new(users)))
    }

    /// Authenticates by tokens of an identity provider, whose keys are refreshed on the current
    /// tokio runtime. A provider that does not answer is asked again and again; a key file must
    /// exist.
    pub async fn oidc(options: OidcOptions) -> Result<Authenticator, AuthError> {
        let flow = options.client.clone();
        let flow = flow.map(|client| CodeFlow::new(client, &options.issuer));
        let provider = Provider::open(options).await?;
        let kind = Kind::Oidc(Arc::new(provider), flow.map(Arc::new));
        Ok(Authenticator::new(kind))
    }

    fn new(kind: Kind) -> Authenticator {
        let wrong = Wrong::new();
        Authenticator { kind, wrong }
    }

    /// Checks the header of a request that arrived on the connection `peer`.
    pub fn check(&self, header: Option<&[u8]>, peer: &Peer) -> Result<(), Denied> {
        let header = header.ok_or(Denied::Missing)?;
        let now = Instant::now();
        self.wrong.check(peer, now, || match &self.kind {
            Kind::Basic(users) => users.check(after(header, "Basic ")?),
            Kind::Oidc(provider, _) => provider.check(after(header, "Bearer ")?),
        })
    }

    /// Whether the header names a user of Basic authentication. The password is not checked.
    pub fn has_user(&self, header: &[u8]) -> bool {
        match &self.kind {
            Kind::Basic(users) => after(header, "Basic ").is_ok_and(|given| users.has_name(given)),
            Kind::Oidc(..) => false,
        }
    }

    /// The `WWW-Authenticate` header of an answer with status 401 (RFC 9110, section 11.6.1).
    pub fn challenge(&self) -> &'static str {
        match &self.kind {
            Kind::Basic(_) => "Basic realm=\"skep\", charset=\"UTF-8\"",
            Kind::Oidc(..) => "Bearer realm=\"skep\"",
        }
    }

    /// The identity provider, if there is one.
    pub fn issuer(&self) -> Option<&str> {
        match &self.kind {
            Kind::Basic(_) => None,
            Kind::Oidc(provider, _) => Some(provider.issuer()),
        }
    }

    /// How people sign in with a browser; `None` if they cannot.
    pub fn sign_in_way(&self) -> Option<SignInWay> {
        match &self.kind {
            Kind::Basic(_) => Some(SignInWay::Basic),
            Kind::Oidc(_, flow) => flow.as_ref().map(|_| SignInWay::Oidc),
        }
    }

    /// Signs somebody in by user and password. Returns what the browser has to keep.
    pub async fn sign_in(&self, name: &str, password: &str, peer: &Peer) -> Result<String, Denied> {
        let Kind::Basic(users) = &self.kind else {
            return Err(Denied::Scheme("Bearer"));
        };
        let credentials = format!("{name}:{password}");
        let header = format!("Basic {}", BASE64_STANDARD.encode(&credentials));
        self.check(Some(header.as_bytes()), peer)?;
        users.seal(&credentials).await.ok_or(Denied::Unknown)
    }

    /// Begins to sign somebody in at the identity provider, who wants to go to the path `to` then.
    pub async fn begin_sign_in(&self, to: &str) -> Result<Begun, SignInError> {
        match &self.kind {
            Kind::Oidc(_, Some(flow)) => flow.begin(to).await,
            _ => Err(SignInError::NotOffered),
        }
    }

    /// Ends it with the cookie from its begin, and `state` and `code` from the provider. Failures
    /// count like wrong passwords.
    pub async fn end_sign_in(
        &self,
        cookie: &str,
        given: (&str, &str),
        peer: &Peer,
    ) -> Result<Ended, SignInError> {
        let Kind::Oidc(provider, Some(flow)) = &self.kind else {
            return Err(SignInError::NotOffered);
        };
        if !self.wrong.may_try(peer, Instant::now()) {
            return Err(SignInError::Token(Denied::TooOften));
        }
        let ended = flow.end(provider, cookie, given).await;
        if ended.is_err() {
            self.wrong.note(peer, Instant::now());
        }
        ended
    }

    /// Opens what a browser has kept; `None` if it is over, or was not made with this
    /// configuration.
    pub async fn resume(&self, session: &str) -> Option<Resumed> {
        match &self.kind {
            Kind::Basic(users) => Some(Resumed {
                authorization: users.open(session).await?.authorization,
                session: None,
            }),
            Kind::Oidc(provider, flow) => {
                let flow = flow.as_ref()?;
                let (session, is_new) = flow.open(provider, session).await?;
                Some(Resumed {
                    session: match is_new {
                        true => flow.seal(&session).await,
                        false => None,
                    },
                    authorization: session.authorization,
                })
            }
        }
    }
}

/// The text after the scheme, which is compared without regard to case.
fn after<'a>(header: &'a [u8], scheme: &'static str) -> Result<&'a [u8], Denied> {
    match header.split_at_checked(scheme.len()) {
        Some((given, rest)) if given.eq_ignore_ascii_case(scheme.as_bytes()) => {
            Ok(rest.trim_ascii())
        }
        _ => Err(Denied::Scheme(scheme.trim_ascii_end())),
    }
}
