//! Authentication of clients by the `authorization` header of their requests: user and password
//! (RFC 7617), or a signed token (RFC 6750, RFC 7519). People with a browser sign in, and it keeps
//! that header for them, encrypted.
//!
//! Owns: password hashes, the keys of an identity provider and their refresh, the caches of verified
//! credentials, the limit of failed attempts per address, and the texts that browsers keep.
//!
//! Invariants:
//! - No error or log shows a secret, or anything of a token that the provider has not signed.
//! - A session needs no state on the server: any node with the same configuration can open what a
//!   browser keeps.
//! - Checking waits only for a password that is not cached, or for a signing key that is not loaded.
//! - An unavailable identity provider does not prevent a start.
//! - Only signatures by a private key are accepted (RSA, ECDSA, EdDSA); `none` and shared secrets
//!   never are.
//!
//! Deliberately absent: authorization, which `skep-identity` derives from the principal.

mod authenticator;
mod basic;
mod browser;
mod claims;
mod client;
mod code_flow;
mod fetch;
mod keys;
mod limits;
mod oidc;
mod password;
mod peer;
mod seal;
mod session;
mod signatures;
mod verified;

use thiserror::Error;

use std::sync::Arc;

use skep_protocol::{Actor, ActorKind};

pub use authenticator::{Authenticator, FailedSignIn, Login};
pub use basic::User;
pub use browser::{AllowedHosts, is_cross_site};
pub use claims::{ClaimMapping, NameClaims};
pub use client::{ClientOptions, LogoutOptions};
pub use code_flow::{Begun, Ended, SIGN_IN_SECONDS, SignInError};
pub use fetch::provider_error;
pub use keys::KeySource;
pub use limits::PASSWORD_BYTES_MAX;
pub use oidc::OidcOptions;
pub use password::{hash_password, hash_password_blocking, verify_password};
pub use peer::Peer;
pub use session::SESSION_TIME;
pub use verified::Verified;

/// Marks a request with an operator's valid credentials.
#[derive(Debug, Clone)]
pub struct Operator {
    /// The operator.
    pub name: String,
    /// Whether the REST API accepts them in the place of a client's.
    pub replaces_client: bool,
}

impl Operator {
    /// The operator, as the audit log names it.
    pub fn actor(&self) -> Arc<Actor> {
        Arc::new(Actor {
            kind: ActorKind::User,
            id: self.name.clone(),
            tool: None,
        })
    }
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
    /// The token's key is too short.
    #[error(
        "Tokens that are signed with an RSA key of fewer than 2,048 bits are refused; replace that signing key at the identity provider"
    )]
    WeakKey,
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
    /// The token names no caller, or lacks a required claim.
    #[error("The token lacks a claim that this cluster requires; the gateway's log names it")]
    Claim,
    /// The stored users are not known at present.
    #[error(
        "Passwords cannot be checked, because the users cannot be read from any partition; try again later. If the cluster has lost its data, stop the brokers, empty their data directories, and run 'skep restore offline'"
    )]
    Unavailable,
    /// Too many password hashes wait to be computed.
    #[error("Too many passwords are being checked; try again later")]
    Busy,
}

impl Denied {
    /// Whether the credentials could not be checked, and may be right.
    pub fn is_unavailable(self) -> bool {
        matches!(self, Denied::NoKeys | Denied::Unavailable | Denied::Busy)
    }
}
