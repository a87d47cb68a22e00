//! Turns the credentials of a request into a principal, and a sign-in into a session.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use ipnet::IpNet;
use skep_identity::Directory;

use crate::basic::{Credentials, User, Users};
use crate::code_flow::{Begun, CodeFlow, Ended, SignInError};
use crate::oidc::{OidcOptions, Provider};
use crate::peer::{Attempt, Failures, Peer};
use crate::seal::random;
use crate::verified::Verified;
use crate::{AuthError, Denied, Resumed, SignInWay};

/// Authenticates requests.
///
/// A `directory` of `None` means that the stored users are not known at present. Configured users
/// and tokens are checked all the same.
pub struct Authenticator {
    kind: Kind,
    failures: Arc<Failures>,
    proxies: Vec<IpNet>,
    on_failure: Box<dyn Fn(FailedSignIn) + Send + Sync>,
}

/// A wrong password or an invalid token.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailedSignIn {
    /// The user, if one has that name. Any other name may be a password in the wrong field.
    pub user: Option<String>,
    /// The client's address. Of IPv6, it may be only the network.
    pub address: IpAddr,
}

enum Kind {
    Basic(Arc<Users>),
    Oidc(Arc<Provider>, Option<Arc<CodeFlow>>),
}

/// A password that a user has entered, and the request that carries it.
#[derive(Clone, Copy)]
pub struct Login<'a> {
    /// The user.
    pub username: &'a str,
    /// In plain text.
    pub password: &'a str,
    /// The request's headers, which can name the client of a proxy.
    pub headers: &'a HeaderMap,
    /// The request's connection.
    pub peer: &'a Peer,
}

impl Login<'_> {
    fn secret(&self) -> String {
        BASE64_STANDARD.encode(format!("{}:{}", self.username, self.password))
    }
}

/// How far a check gets without waiting.
enum Checked<'a> {
    Done(Verified),
    Pending(&'a Arc<Users>, Credentials, Attempt, &'a [u8]),
    UnknownKey(&'a Provider, Attempt, &'a [u8]),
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
    /// Authenticates these users, and those stored in the cluster, by their passwords.
    pub fn basic(users: &[User]) -> Authenticator {
        Authenticator::new(Kind::Basic(Arc::new(Users::new(users))))
    }

    /// Authenticates by tokens of an identity provider, whose keys are refreshed on the current
    /// tokio runtime. A provider that does not answer is asked again and again; a key file must
    /// exist.
    pub async fn oidc(options: OidcOptions) -> Result<Authenticator, AuthError> {
        let client = options.client.clone();
        let provider = Arc::new(Provider::open(options).await?);
        let flow = client.map(|client| Arc::new(CodeFlow::new(client, provider.issuer())));
        Ok(Authenticator::new(Kind::Oidc(provider, flow)))
    }

    fn new(kind: Kind) -> Authenticator {
        Authenticator {
            kind,
            failures: Arc::new(Failures::new(Instant::now)),
            proxies: Vec::new(),
            on_failure: Box::new(drop),
        }
    }

    /// Reports each failure to this function, which must not wait.
    pub fn reporting(self, report: impl Fn(FailedSignIn) + Send + Sync + 'static) -> Authenticator {
        let on_failure = Box::new(report);
        Authenticator { on_failure, ..self }
    }

    /// Reports the result of a check if it is a failure.
    fn report(
        &self,
        result: &Result<Verified, Denied>,
        (attempt, secret): (&Attempt, &[u8]),
        directory: Option<&Directory>,
    ) {
        if !matches!(
            result,
            Err(Denied::Unknown | Denied::Token | Denied::TooOften)
        ) {
            return;
        }
        let user = match (&self.kind, Credentials::decode(secret)) {
            (Kind::Basic(users), Ok(given)) => Some(given.name().to_owned()).filter(|name| {
                users.is_configured(name)
                    || directory.is_some_and(|all| all.password_hash(name).is_some())
            }),
            _ => None,
        };
        let address = attempt.address;
        (self.on_failure)(FailedSignIn { user, address });
    }

    /// Trusts these proxies to name their clients in `X-Forwarded-For`.
    pub fn behind(self, proxies: &[IpNet]) -> Authenticator {
        let proxies = proxies.to_vec();
        Authenticator { proxies, ..self }
    }

    /// Checks a request without waiting. `None` if that takes a password hash or new keys: then
    /// bring the directory up to date, and call [`Authenticator::check`].
    pub fn check_cached(
        &self,
        headers: &HeaderMap,
        peer: &Peer,
        directory: Option<&Directory>,
    ) -> Option<Result<Verified, Denied>> {
        let secret = self.secret(headers);
        match secret.and_then(|secret| self.begin(secret, (headers, peer), directory)) {
            Ok(Checked::Done(verified)) => Some(Ok(verified)),
            Ok(Checked::Pending(..) | Checked::UnknownKey(..)) => None,
            Err(denied) => Some(Err(denied)),
        }
    }

    /// Checks a request that arrived on the connection `peer`.
    pub async fn check(
        &self,
        headers: &HeaderMap,
        peer: &Peer,
        directory: Option<&Directory>,
    ) -> Result<Verified, Denied> {
        let checked = self.begin(self.secret(headers)?, (headers, peer), directory)?;
        self.finish(checked, peer, directory).await
    }

    /// Checks a request as if no users were stored.
    pub fn check_configured(&self, headers: &HeaderMap, peer: &Peer) -> Result<Verified, Denied> {
        match self.begin(self.secret(headers)?, (headers, peer), None)? {
            Checked::Done(verified) => Ok(verified),
            Checked::Pending(_, _, attempt, secret) | Checked::UnknownKey(_, attempt, secret) => {
                self.failures.count(&attempt);
                self.report(&Err(Denied::Unknown), (&attempt, secret), None);
                Err(Denied::Unknown)
            }
        }
    }

    /// The `authorization` header without its scheme.
    fn secret<'a>(&self, headers: &'a HeaderMap) -> Result<&'a [u8], Denied> {
        let header = headers.get(AUTHORIZATION).ok_or(Denied::Missing)?;
        let scheme = match self.kind {
            Kind::Basic(_) => "Basic ",
            Kind::Oidc(..) => "Bearer ",
        };
        after(header.as_bytes(), scheme)
    }

    fn begin<'a>(
        &'a self,
        secret: &'a [u8],
        (headers, peer): (&HeaderMap, &Peer),
        directory: Option<&Directory>,
    ) -> Result<Checked<'a>, Denied> {
        let attempt = peer.attempt(secret, headers, &self.proxies);
        let admit = || self.failures.admit(&attempt);
        let result = match &self.kind {
            // Tokens cannot be guessed: the limit only saves the work of checking signatures.
            Kind::Oidc(provider, _) => match provider.cached(&attempt.digest) {
                Some(verified) => Ok(verified),
                None => {
                    if !peer.is_known() {
                        admit()?;
                    }
                    let may_lack_key = provider.may_lack_key(secret);
                    match provider.check(secret) {
                        Err(Denied::Token) if may_lack_key => {
                            return Ok(Checked::UnknownKey(provider, attempt, secret));
                        }
                        result => result,
                    }
                }
            },
            Kind::Basic(_)
                if let Some(verified) = peer.verified(&attempt)
                    && directory.is_some_and(|all| verified.holds(all).is_ok()) =>
            {
                return admit().map(|()| Checked::Done(verified));
            }
            Kind::Basic(users) => match admit().and_then(|()| Credentials::decode(secret)) {
                Ok(given) if users.is_configured(given.name()) => users.check_configured(&given),
                Ok(given) => {
                    let stored = directory.and_then(|all| all.password_hash(given.name()));
                    match users.cached(&given, stored, (&self.failures, &attempt)) {
                        Some(verified) => Ok(verified),
                        None => return Ok(Checked::Pending(users, given, attempt, secret)),
                    }
                }
                Err(denied) => Err(denied),
            },
        };
        self.failures.record(&attempt, secret, peer, &result);
        self.report(&result, (&attempt, secret), directory);
        result.map(Checked::Done)
    }

    async fn finish(
        &self,
        checked: Checked<'_>,
        peer: &Peer,
        directory: Option<&Directory>,
    ) -> Result<Verified, Denied> {
        let (users, given, attempt, secret) = match checked {
            Checked::Done(verified) => return Ok(verified),
            Checked::UnknownKey(provider, attempt, token) => {
                let result = provider.with_current_keys(token, Provider::check).await;
                self.failures.record(&attempt, token, peer, &result);
                self.report(&result, (&attempt, token), None);
                return result;
            }
            Checked::Pending(users, given, attempt, secret) => (users, given, attempt, secret),
        };
        let directory = directory.ok_or(Denied::Unavailable)?;
        let stored = directory.password_hash(given.name()).map(Arc::from);
        let failures = Arc::clone(&self.failures);
        let result = users.verify(given, stored, (failures, attempt)).await;
        self.failures.record(&attempt, secret, peer, &result);
        self.report(&result, (&attempt, secret), Some(directory));
        result
    }

    /// Whether the header names a configured user. The password is not checked.
    pub fn has_user(&self, header: &[u8]) -> bool {
        let given = after(header, "Basic ").and_then(Credentials::decode);
        matches!((&self.kind, given), (Kind::Basic(users), Ok(given)) if users.is_configured(given.name()))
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

    /// The scopes that the cluster's own client asks the identity provider for.
    pub fn scopes(&self) -> Vec<&str> {
        match &self.kind {
            Kind::Oidc(_, Some(flow)) => flow.scope().split_whitespace().collect(),
            _ => Vec::new(),
        }
    }

    /// How people sign in with a browser; `None` if they cannot.
    pub fn sign_in_way(&self) -> Option<SignInWay> {
        match &self.kind {
            Kind::Basic(_) => Some(SignInWay::Basic),
            Kind::Oidc(_, flow) => flow.as_ref().map(|_| SignInWay::Oidc),
        }
    }

    /// Checks an entered password, within the limit of failed attempts.
    pub async fn check_login(
        &self,
        login: Login<'_>,
        directory: Option<&Directory>,
    ) -> Result<Verified, Denied> {
        // A session proves the password on its connection without knowing it. If that exempted the
        // right guess from the limit, the holder of a cookie could guess at any rate.
        let (secret, peer) = (login.secret(), login.peer.unproved());
        let checked = self.begin(secret.as_bytes(), (login.headers, &peer), directory)?;
        self.finish(checked, &peer, directory).await
    }

    /// Signs somebody in by user and password. Returns what the browser has to keep.
    pub async fn sign_in(
        &self,
        login: Login<'_>,
        directory: Option<&Directory>,
    ) -> Result<String, Denied> {
        let Kind::Basic(users) = &self.kind else {
            return Err(Denied::Scheme("Bearer"));
        };
        let verified = self.check_login(login, directory).await?;
        let given = Credentials::decode(login.secret().as_bytes())?;
        users.seal(&given, &verified).await.ok_or(Denied::Unknown)
    }

    /// Begins to sign somebody in at the identity provider, who wants to go to the path `to` then.
    pub async fn begin_sign_in(
        &self,
        to: &str,
        has_signed_out: bool,
    ) -> Result<Begun, SignInError> {
        match &self.kind {
            Kind::Oidc(_, Some(flow)) => flow.begin(to, has_signed_out).await,
            _ => Err(SignInError::NotOffered),
        }
    }

    /// Ends it with the cookie from its begin, and the provider's `state` with its code or error.
    /// Failures count like wrong passwords.
    pub async fn end_sign_in(
        &self,
        cookie: &str,
        given: (&str, Result<&str, &str>),
        (headers, peer): (&HeaderMap, &Peer),
    ) -> Result<Ended, SignInError> {
        let Kind::Oidc(provider, Some(flow)) = &self.kind else {
            return Err(SignInError::NotOffered);
        };
        // Repetitions count too, since each makes a request to the provider.
        let attempt = peer.attempt(&random::<16>(), headers, &self.proxies);
        self.failures.admit(&attempt).map_err(SignInError::Token)?;
        let ended = flow.end(provider, cookie, given).await;
        if ended.is_err() {
            self.failures.count(&attempt);
            self.report(&Err(Denied::Token), (&attempt, &[]), None);
        }
        ended
    }

    /// Where a browser ends this session at the identity provider, if that is configured.
    pub async fn logout_url(&self, session: &str) -> Option<String> {
        match &self.kind {
            Kind::Oidc(provider, Some(flow)) => flow.logout_url(provider, session).await,
            _ => None,
        }
    }

    /// Opens what a browser has kept. Fails with [`Denied::Missing`] if the session is over, or was
    /// made with another password or configuration.
    pub async fn resume(
        &self,
        session: &str,
        directory: Option<&Directory>,
    ) -> Result<Resumed, Denied> {
        match &self.kind {
            Kind::Basic(users) => Ok(Resumed {
                authorization: users.open(session, directory).await?.authorization,
                session: None,
            }),
            Kind::Oidc(provider, Some(flow)) => {
                flow.resume(provider, session).await.ok_or(Denied::Missing)
            }
            Kind::Oidc(_, None) => Err(Denied::Missing),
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
