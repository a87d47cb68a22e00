//! Searches and commands for a broker that restores process instances, with the retries and statuses
//! of the REST API.

use std::sync::Arc;
use std::time::Duration;

use skep_admin::Dropped;
use skep_admin::instances::{Requester, Scope};
use skep_dispatch::{Brokers, Queries};
use skep_gateway::access::Caller;
use skep_gateway::commands::{Gateway, Terms, dry_runs, restoration};
use skep_gateway::config::GatewayConfig;
use skep_gateway::limits::SAME_PARTITION_PAUSE;
use skep_gateway::stored_documents::Documents;
use skep_protocol::access::{Grants, IdSet, Permission, ResourceType, Rights};
use skep_protocol::{Actor, ActorKind, Key, OperationReference, Tenant};
use skep_query::{Entity, SearchRequest};
use tokio::time::{Instant, sleep};

use crate::dropped_work;
use crate::problem::Problem;
use crate::restoration_inputs::{INPUT_VERSION, Input};
use crate::search::Indexes;

/// Access to the cluster on behalf of a client. An error is a status with its reason.
pub struct RestorationClient {
    gateway: Arc<Gateway>,
    documents: Documents,
    indexes: Indexes,
    actor: Option<Arc<Actor>>,
}

const READ: (ResourceType, Permission) = (
    ResourceType::ProcessDefinition,
    Permission::ReadProcessInstance,
);
const CREATE: (ResourceType, Permission) = (
    ResourceType::ProcessDefinition,
    Permission::CreateProcessInstance,
);

/// A caller, for the broker that runs its restoration.
pub(super) fn requester(caller: &Caller) -> Option<Requester> {
    let listed = |ids: &IdSet| match ids {
        IdSet::All => None,
        IdSet::Only(ids) => Some(ids.clone()),
    };
    let scope = caller.rights().map(|rights| Scope {
        tenants: listed(&rights.tenants),
        readable: listed(rights.ids(READ.0, READ.1)),
        creatable: listed(rights.ids(CREATE.0, CREATE.1)),
    });
    caller.actor().map(|actor| Requester {
        id: actor.id.clone(),
        is_user: actor.kind == ActorKind::User,
        scope: scope.unwrap_or_default(),
    })
}

fn rights_of(scope: &Scope) -> Option<Arc<Rights>> {
    let ids = |listed: &Option<_>| listed.clone().map_or(IdSet::All, IdSet::Only);
    let rights = Rights {
        tenants: ids(&scope.tenants),
        grants: Some(Grants {
            by_id: [
                (READ, ids(&scope.readable)),
                (CREATE, ids(&scope.creatable)),
            ]
            .into(),
            ..Grants::default()
        }),
        ..Rights::UNRESTRICTED
    };
    (*scope != Scope::default()).then(|| Arc::new(rights))
}

fn refusal(problem: impl Into<Problem>) -> (u16, String) {
    let (status, _, detail) = problem.into().parts();
    (status, detail)
}

/// Refuses content with fields that the brokers would ignore.
pub(super) fn check_version(version: u32) -> Result<(), Problem> {
    let latest = 2;
    match version <= latest {
        true => Ok(()),
        false => Err(Problem::invalid_argument(format!(
            "Expected content of version {latest} or lower, but it has version {version}. Use the program of the cluster's release"
        ))),
    }
}

impl RestorationClient {
    /// `time_limit` applies to each request.
    pub fn new(
        brokers: Arc<dyn Brokers>,
        queries: Arc<dyn Queries>,
        time_limit: Duration,
        requester: Option<Requester>,
    ) -> RestorationClient {
        let rights = requester.as_ref().and_then(|one| rights_of(&one.scope));
        let actor = requester.map(|Requester { id, is_user, .. }| {
            let kind = if is_user {
                ActorKind::User
            } else {
                ActorKind::Client
            };
            Arc::new(Actor {
                kind,
                id,
                tool: None,
            })
        });
        let (gateway, _) = Gateway::new(GatewayConfig::default(), Arc::clone(&brokers));
        RestorationClient {
            gateway,
            documents: Documents::new(&GatewayConfig::default(), Arc::clone(&brokers)),
            indexes: Indexes {
                brokers,
                queries,
                time_limit,
                rights,
                incomplete: None,
                memory: skep_system::memory::Budget::default().client_pool(),
            },
            actor,
        }
    }

    /// The rights that apply to its searches and commands; `None` if there is no restriction.
    pub fn rights(&self) -> Option<Arc<Rights>> {
        self.indexes.rights.clone()
    }

    /// One page of a search, as JSON.
    pub async fn search(&self, entity: Entity, query: &[u8]) -> Result<String, (u16, String)> {
        let request = SearchRequest::read(entity, query).map_err(refusal)?;
        let page = self.indexes.page(&request, |_| {}).await.map_err(refusal)?;
        Ok(request.response(&page))
    }

    /// The work after a time in epoch milliseconds, which a restore to that time would drop.
    pub async fn work_after(&self, time_ms: u64) -> Result<Dropped, (u16, String)> {
        let counted = dropped_work::count(&self.indexes, time_ms).await;
        counted.map_err(refusal)
    }

    /// Restores an instance or an input. Returns the key of a new instance.
    pub async fn submit(
        &self,
        (key, tenant): (Key, Tenant),
        content: Vec<u8>,
        version: u32,
        is_dry_run: bool,
    ) -> Result<Option<Key>, (u16, String)> {
        let (gateway, deadline) = (&*self.gateway, Instant::now() + self.indexes.time_limit);
        if version != INPUT_VERSION {
            check_version(version).map_err(refusal)?;
        }
        loop {
            let command = restoration::restoration_of(key.0, content.clone());
            let terms = Terms {
                deadline,
                reference: OperationReference::NONE,
                actor: self.actor.clone(),
                rights: self.rights(),
                tenant: tenant.clone(),
            };
            let answer = match is_dry_run {
                _ if version == INPUT_VERSION => {
                    let input = Input::decode(&content).map_err(refusal)?;
                    input
                        .submit(gateway, &self.documents, terms, is_dry_run)
                        .await
                        .map(|()| None)
                }
                true => dry_runs::preview(gateway, command, terms)
                    .await
                    .map(|_| None)
                    .map_err(Problem::from),
                false => restoration::bring_back(gateway, command, terms)
                    .await
                    .map(|created| Some(Key(created.process_instance_key)))
                    .map_err(Problem::from),
            };
            match answer.map_err(Problem::parts) {
                Err((_, "RESOURCE_EXHAUSTED", _)) if Instant::now() < deadline => {
                    sleep(SAME_PARTITION_PAUSE).await
                }
                answer => return answer.map_err(|(status, _, detail)| (status, detail)),
            }
        }
    }
}
