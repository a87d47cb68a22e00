//! Who has sent a request, and what it may do.

use std::fmt;
use std::future::pending;
use std::sync::Arc;
use std::time::SystemTime;

use skep_auth::{Denied, Verified};
use skep_identity::{Checks, Principal};
use skep_protocol::access::{IdSet, Permission, ResourceType, Rights};
use skep_protocol::{Actor, ActorKind, Tenant};
use tokio::time::timeout;

use super::cache::Resolved;
use super::{Admission, Rule};
use crate::failure::Failure;
use crate::limits::CALLER_CHECK_INTERVAL;

/// The sender of a request, with its rights at the time of admission.
#[derive(Clone)]
pub struct Caller(Option<Arc<Admitted>>, Option<McpTool>);

/// The MCP tool that sends a request, as an extension of that request.
#[derive(Clone)]
pub struct McpTool(pub Arc<String>);

struct Admitted {
    admission: Arc<Admission>,
    verified: Verified,
    resolved: Resolved,
}

impl Caller {
    /// Anybody if no credentials are required, or an operator of the management API.
    pub const UNCHECKED: Caller = Caller(None, None);

    pub(super) fn new(admission: Arc<Admission>, verified: Verified, resolved: Resolved) -> Caller {
        Caller(
            Some(Arc::new(Admitted {
                admission,
                verified,
                resolved,
            })),
            None,
        )
    }

    /// Who it is; `None` if it did not have to say.
    pub fn principal(&self) -> Option<&Arc<Principal>> {
        Some(&self.0.as_ref()?.verified.principal)
    }

    /// The same for records.
    pub fn actor(&self) -> Option<Arc<Actor>> {
        let actor = self.0.as_ref().map(|it| &it.resolved.actor);
        let Some(McpTool(tool)) = &self.1 else {
            return actor.cloned();
        };
        Some(Arc::new(Actor {
            kind: actor.map_or(ActorKind::Client, |it| it.kind),
            id: actor.map(|it| it.id.clone()).unwrap_or_default(),
            tool: Some(tool.to_string()),
        }))
    }

    /// The same caller, acting through a tool.
    #[must_use]
    pub fn through(self, tool: Option<McpTool>) -> Caller {
        Caller(self.0, tool)
    }

    /// Its rights; `None` if nothing is checked.
    pub fn rights(&self) -> Option<Arc<Rights>> {
        self.borrowed_rights().cloned()
    }

    fn borrowed_rights(&self) -> Option<&Arc<Rights>> {
        self.0.as_ref()?.resolved.rights.as_ref()
    }

    /// Whether its permissions or its tenants are checked.
    pub fn is_checked(&self) -> bool {
        self.borrowed_rights().is_some()
    }

    /// The checks that apply to it.
    pub fn checks(&self) -> Checks {
        let admitted = self.0.as_ref();
        admitted.map(|it| it.admission.checks).unwrap_or_default()
    }

    /// Requires a permission on one resource, or on all for `*`.
    pub fn require(
        &self,
        resource_type: ResourceType,
        permission: Permission,
        id: &str,
    ) -> Result<(), Failure> {
        match self.borrowed_rights() {
            Some(rights) => Ok(rights.require(resource_type, permission, id)?),
            None => Ok(()),
        }
    }

    /// The tenant that a request names, if the caller may act in it. `id` is empty if it names none.
    pub fn tenant(&self, request: impl fmt::Display, id: &str) -> Result<Tenant, Failure> {
        let invalid = |reason: &str| {
            Err(Failure::Invalid(format!(
                "Expected to handle {request} with tenant identifier '{id}', but {reason}"
            )))
        };
        match (self.borrowed_rights().filter(|_| self.checks().tenants), id) {
            (None, "" | Tenant::DEFAULT_ID) => Ok(Tenant::default()),
            (None, _) => invalid("multi-tenancy is disabled"),
            (Some(_), "") => {
                invalid("multi-tenancy is enabled. Set tenantId to one of your tenants")
            }
            (Some(rights), _) => {
                let tenant = Tenant::parse(id).map_err(|it| Failure::Invalid(it.to_string()))?;
                rights.require_tenant(&tenant)?;
                Ok(tenant)
            }
        }
    }

    /// The tenant that a request names, or else all of the caller's, sorted. `None` if the caller is
    /// not restricted to tenants.
    pub fn selected_tenants(
        &self,
        request: &str,
        id: Option<String>,
    ) -> Result<Option<Vec<String>>, Failure> {
        if let Some(id) = id {
            return Ok(Some(vec![self.tenant(request, &id)?.id().to_owned()]));
        }
        let rights = self.borrowed_rights().filter(|_| self.checks().tenants);
        Ok(match rights.map(|rights| &rights.tenants) {
            Some(IdSet::Only(ids)) => Some(ids.iter().cloned().collect()),
            Some(IdSet::All) | None => None,
        })
    }

    /// Completes when its rights have changed, and fails when its credentials are no longer valid
    /// or cannot be checked. It is safe to cancel, and notices what has happened between calls.
    pub async fn changed(&self) -> Result<Caller, Failure> {
        let Some(admitted) = &self.0 else {
            return pending().await;
        };
        let mut versions = admitted.admission.feed.subscribe();
        // Without checks a stream outlives its token, as in earlier releases.
        let expires = admitted.verified.expires().filter(|_| self.is_checked());
        loop {
            if expires.is_some_and(|expires| expires <= SystemTime::now()) {
                return Err(Failure::Denied(Denied::Time));
            }
            let now = self.readmitted(Rule::Authenticated)?;
            if now.borrowed_rights() != self.borrowed_rights() {
                return Ok(now);
            }
            // Nothing announces that a token expires or that the directory becomes stale.
            let _ = timeout(CALLER_CHECK_INTERVAL, versions.changed()).await;
        }
    }

    /// The caller by the latest known directory, however old that is.
    pub fn latest(&self) -> Result<Caller, Failure> {
        self.readmitted(Rule::Diagnostic)
    }

    /// For a refused caller: its new rights, if they were just changed through another gateway.
    pub async fn refreshed(&self) -> Option<Caller> {
        Box::pin(self.0.as_ref()?.admission.refresh()).await;
        let now = self.readmitted(Rule::Authenticated).ok()?;
        (now.borrowed_rights() != self.borrowed_rights()).then_some(now)
    }

    fn readmitted(&self, rule: Rule) -> Result<Caller, Failure> {
        match &self.0 {
            Some(admitted) => Ok(admitted
                .admission
                .readmit(admitted.verified.clone(), rule)?
                .through(self.1.clone())),
            None => Ok(Caller::UNCHECKED),
        }
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Caller").field(&self.actor()).finish()
    }
}
