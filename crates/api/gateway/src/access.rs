//! Admission of requests: from credentials to a [`Caller`] with its rights.
//!
//! **Invariants**
//! - With checks on, every admitted caller has rights, and they come from a current directory
//!   unless the rule is [`Rule::Diagnostic`].
//! - Admitting a known caller never waits.
//!
//! **Absent on purpose**: the decisions themselves, which `Rights` makes.

mod cache;
mod caller;
mod gate;
mod rule;
mod tenant_limits;

use std::sync::Arc;

use http::HeaderMap;
use skep_auth::{Authenticator, Peer, Verified};
use skep_identity::{Checks, Directory};
use tokio::time::timeout;

use self::cache::RightsCache;
pub use self::caller::{Caller, McpTool};
pub use self::gate::ProtectionGate;
pub use self::rule::Rule;
pub use self::tenant_limits::TenantLimits;
use crate::config::GatewayConfig;
use crate::failure::Failure;
use crate::identity::DirectoryFeed;
use crate::limits::ADMISSION_REFRESH_TIMEOUT;

/// Authenticates callers and resolves their rights.
pub struct Admission {
    pub authenticator: Arc<Authenticator>,
    checks: Checks,
    feed: Arc<DirectoryFeed>,
    cache: RightsCache,
}

impl Admission {
    /// `None` if no credentials are required.
    pub fn of(config: &GatewayConfig, feed: &Arc<DirectoryFeed>) -> Option<Arc<Admission>> {
        Some(Arc::new(Admission {
            authenticator: config.authenticator.clone()?,
            checks: config.checks,
            feed: Arc::clone(feed),
            cache: RightsCache::default(),
        }))
    }

    /// Decides about a request if that needs no waiting.
    pub fn admit_at_once(
        self: &Arc<Self>,
        headers: &HeaderMap,
        peer: &Peer,
        rule: Rule,
    ) -> Option<Result<Caller, Failure>> {
        let directory = self.directory(rule);
        let authenticator = &self.authenticator;
        match authenticator.check_cached(headers, peer, directory.as_deref())? {
            Ok(verified) => self.caller(verified, directory.as_ref()).ok().map(Ok),
            Err(denied) if denied.is_unavailable() => None,
            Err(denied) => Some(Err(Failure::Denied(denied))),
        }
    }

    /// Decides about any other request. Its user may just have been created on another gateway.
    pub async fn admit(
        self: &Arc<Self>,
        headers: &HeaderMap,
        peer: &Peer,
        rule: Rule,
    ) -> Result<Caller, Failure> {
        self.refresh().await;
        let directory = self.directory(rule);
        let checked = self
            .authenticator
            .check(headers, peer, directory.as_deref());
        let verified = checked.await.map_err(Failure::Denied)?;
        // The password may have waited for its verification.
        self.readmit(verified, rule)
    }

    /// Checks verified credentials against the present directory.
    fn readmit(self: &Arc<Self>, verified: Verified, rule: Rule) -> Result<Caller, Failure> {
        let directory = self.directory(rule);
        if let Some(directory) = &directory {
            verified.holds(directory).map_err(Failure::Denied)?;
        } else if rule != Rule::Diagnostic && verified.holds(&Directory::default()).is_err() {
            // A stored user may have been deleted, which matters without checks too.
            return Err(Failure::StaleDirectory);
        }
        // A gateway that has never reached a partition still shows its topology.
        let directory = directory.or_else(|| (rule == Rule::Diagnostic).then(Arc::default));
        self.caller(verified, directory.as_ref())
    }

    fn caller(
        self: &Arc<Self>,
        verified: Verified,
        directory: Option<&Arc<Directory>>,
    ) -> Result<Caller, Failure> {
        let directory = match self.checks.authorizations || self.checks.tenants {
            true => Some(directory.ok_or(Failure::StaleDirectory)?),
            false => None,
        };
        let resolved = self
            .cache
            .resolve(&verified.principal, directory, self.checks);
        Ok(Caller::new(Arc::clone(self), verified, resolved))
    }

    fn directory(&self, rule: Rule) -> Option<Arc<Directory>> {
        match rule {
            Rule::Diagnostic => self.feed.last(),
            _ => self.feed.current().ok(),
        }
    }

    /// If it fails, the known directory decides as long as it is current.
    async fn refresh(&self) {
        // Other requests share the read, so it must not end with this one.
        let feed = Arc::clone(&self.feed);
        let read = tokio::spawn(async move { feed.refresh().await });
        let _ = timeout(ADMISSION_REFRESH_TIMEOUT, read).await;
    }
}
