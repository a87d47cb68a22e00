//! Records the operations that a request to the management port causes, with its sender.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use skep_admin::audit::{self, Auditor};
use skep_admin::{Admin, Reply, Request, Response};
use skep_protocol::Actor;

tokio::task_local! {
    /// The sender of the current request. Handlers are bound to one admin service for all requests.
    pub(crate) static ACTOR: Option<Arc<Actor>>;
}

/// Set before the port is served.
pub(crate) type LateAuditor = Arc<OnceLock<Arc<dyn Auditor>>>;

struct Audited {
    admin: Arc<dyn Admin>,
    auditor: LateAuditor,
}

/// The admin service for the handlers of routes.
pub(crate) fn audited(admin: Arc<dyn Admin>, auditor: &LateAuditor) -> Arc<dyn Admin> {
    let auditor = Arc::clone(auditor);
    Arc::new(Audited { admin, auditor })
}

impl Admin for Audited {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        let Some(auditor) = self.auditor.get() else {
            return self.admin.execute(request);
        };
        let actor = ACTOR.try_get().ok().flatten();
        Box::pin(audit::execute(&*self.admin, request, (&**auditor, actor)))
    }
}
