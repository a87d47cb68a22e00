//! The REST API of a gateway, and what the nouns that use it have in common.

pub mod batch;
pub mod delivery;
pub mod filter;
pub mod hidden;
pub mod pager;
pub mod view;

use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skep_protocol::Tenant;
use tokio::time::{Instant, sleep};

use crate::addressing::{ApiKind, Target};
use crate::connection::CredentialArguments;
use crate::credentials;
use crate::failure::{CREDENTIALS, Code, Failure, rejection_reason};
use crate::http::{Caller, Server};
use crate::options::TenantFilter;

/// A collection with the field of its keys, for [`Api::check_tenant`].
pub const INSTANCES: (&str, &str) = ("process-instances", "processInstanceKey");
/// Keys in one condition.
pub const KEYS: usize = 1_000;
/// Commands on their way at the same time.
pub const IN_FLIGHT: usize = 16;
/// How long a request is repeated while the brokers are overloaded.
const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(100);

/// A gateway's REST API.
pub struct Api {
    caller: Caller,
    /// Searches and reads find only what belongs to this tenant.
    tenant: Option<String>,
}

/// A part of what a search has found.
#[derive(Deserialize)]
pub struct Found {
    /// The items as they were answered.
    pub items: Vec<Value>,
    /// Why the items may be incomplete.
    #[serde(default)]
    pub warnings: Vec<String>,
    page: Page,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Page {
    total_items: u64,
    #[serde(default)]
    has_more_total_items: bool,
    end_cursor: Option<String>,
}

/// How much a search would find.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Total {
    /// So many at least.
    pub count: u64,
    /// There may be more.
    pub is_more: bool,
}

impl std::fmt::Display for Total {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let more = if self.is_more { "more than " } else { "" };
        write!(formatter, "{more}{}", self.count)
    }
}

impl Found {
    /// How much there is on all pages.
    pub fn total(&self) -> Total {
        Total {
            count: self.page.total_items,
            is_more: self.page.has_more_total_items,
        }
    }
}

/// Why a request was not executed.
#[derive(Debug)]
pub struct Refusal {
    /// The status of the answer.
    pub status: StatusCode,
    /// The reason.
    pub detail: String,
}

impl Refusal {
    /// A refusal because of the state of something.
    pub const fn conflict(detail: String) -> Refusal {
        Refusal {
            status: StatusCode::CONFLICT,
            detail,
        }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Failure {
        let code = match refusal.status {
            StatusCode::NOT_FOUND => Code::NotFound,
            StatusCode::BAD_GATEWAY
            | StatusCode::SERVICE_UNAVAILABLE
            | StatusCode::GATEWAY_TIMEOUT => Code::Unreachable,
            _ => Code::Refused,
        };
        match refusal.status {
            StatusCode::UNAUTHORIZED => {
                Failure::new(code, format!("{}. {CREDENTIALS}", refusal.detail))
            }
            _ => Failure::new(code, refusal.detail),
        }
    }
}

impl Api {
    /// The API of the target.
    pub async fn connect(target: &Target) -> Result<Api, Failure> {
        Api::with_credentials(target, &target.credentials).await
    }

    /// The same for the chosen tenant, if one is chosen.
    pub async fn of_tenant(target: &Target, tenant: &TenantFilter) -> Result<Api, Failure> {
        let mut api = Api::connect(target).await?;
        if let Some(id) = &tenant.id {
            api.require_membership(id).await?;
        }
        api.tenant.clone_from(&tenant.id);
        Ok(api)
    }

    /// A search in a misspelt tenant would succeed, and find nothing.
    async fn require_membership(&self, tenant: &str) -> Result<(), Failure> {
        let me = self.get("/authentication/me").await?;
        let listed = me["tenants"].as_array().into_iter().flatten();
        let ids = Vec::from_iter(listed.filter_map(|it| field(it, "tenantId")));
        // Without sign-in, no tenant is stored.
        if ids.contains(&tenant) || ids.is_empty() && tenant == Tenant::DEFAULT_ID {
            return Ok(());
        }
        let own = match ids.is_empty() {
            true => String::new(),
            false => format!(". Your tenants: {}", ids.join(", ")),
        };
        let text = format!("tenant '{tenant}' does not exist, or you are not a member of it{own}");
        Err(Failure::new(Code::NotFound, text))
    }

    /// The same with other credentials than those of the target.
    pub async fn with_credentials(
        target: &Target,
        given: &CredentialArguments,
    ) -> Result<Api, Failure> {
        let server = Server {
            name: "REST API",
            option: "--rest",
            example: "http://127.0.0.1:8080",
        };
        let caller = Caller::new(target.url(ApiKind::Rest).await?, server, &target.tls)?;
        let header = credentials::authorization(given, &target.tls).await?;
        Ok(Api {
            caller: caller.authorized(header)?,
            tenant: None,
        })
    }

    /// Whether a response has lacked history.
    pub fn has_lacked_history(&self) -> bool {
        self.caller.has_lacked_history()
    }

    /// The same API without the choice of a tenant.
    pub fn for_all_tenants(self) -> Api {
        Api {
            tenant: None,
            ..self
        }
    }

    /// Sends a command, again while the brokers are overloaded.
    pub async fn command(
        &self,
        method: Method,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Result<Bytes, Refusal>, Failure> {
        let body = serde_json::to_string(body)
            .map_err(|error| Failure::new(Code::Internal, format!("write JSON: {error}")))?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let sent = (body != "null").then(|| ("application/json", body.clone()));
            let path = format!("/v2{path}");
            let (status, answer) = self.caller.call(method.clone(), &path, sent).await?;
            if status.is_success() {
                return Ok(Ok(answer));
            }
            let problem: Value = serde_json::from_slice(&answer).unwrap_or_default();
            let is_overloaded = field(&problem, "title") == Some("RESOURCE_EXHAUSTED");
            if !is_overloaded || Instant::now() >= deadline {
                let detail = match field(&problem, "detail") {
                    Some(detail) => rejection_reason(detail).to_owned(),
                    None => format!(
                        "{path} answers {status}. Is --rest the address of a gateway's REST API, usually port 8080?"
                    ),
                };
                return Ok(Err(Refusal { status, detail }));
            }
            sleep(PAUSE).await;
        }
    }

    /// Sends a request that is answered with JSON.
    pub async fn post(&self, path: &str, body: &impl Serialize) -> Result<Value, Failure> {
        parsed(&self.command(Method::POST, path, body).await??)
    }

    /// Reads an entity by its path.
    pub async fn get(&self, path: &str) -> Result<Value, Failure> {
        let answer = self.command(Method::GET, path, &Value::Null).await??;
        let entity: Value = parsed(&answer)?;
        match (&self.tenant, field(&entity, "tenantId")) {
            (Some(wanted), Some(own)) if wanted != own => {
                let text = format!("{path} belongs to tenant '{own}', not to '{wanted}'");
                Err(Failure::new(Code::NotFound, text))
            }
            _ => Ok(entity),
        }
    }

    /// Fails unless a key is in one of these collections of the chosen tenant. Commands by key carry
    /// no tenant, so they would ignore the choice.
    pub async fn check_tenant(
        &self,
        collections: &[(&str, &str)],
        key: &str,
    ) -> Result<(), Failure> {
        let Some(tenant) = &self.tenant else {
            return Ok(());
        };
        for &(name, field) in collections {
            if self
                .has(&format!("/{name}/search"), json!({field: key}))
                .await?
            {
                return Ok(());
            }
        }
        let text = format!("{key} was not found in tenant '{tenant}'");
        Err(Failure::new(Code::NotFound, text))
    }

    /// Searches for entities at a path; `query` has the fields of a search.
    pub async fn search(&self, path: &str, query: &Value) -> Result<Found, Failure> {
        self.search_all_tenants(path, &self.scoped(query)).await
    }

    /// Whether a filter finds anything.
    pub async fn has(&self, path: &str, filter: Value) -> Result<bool, Failure> {
        let query = json!({"filter": filter, "page": {"limit": 1}});
        Ok(!self.search(path, &query).await?.items.is_empty())
    }

    fn scoped(&self, query: &Value) -> Value {
        let mut query = query.clone();
        if let Some(tenant) = &self.tenant {
            query["filter"]["tenantId"] = json!(tenant);
        }
        query
    }

    /// The same for a search that has no filter.
    pub async fn search_all_tenants(&self, path: &str, query: &Value) -> Result<Found, Failure> {
        parsed(&self.command(Method::POST, path, query).await??)
    }
}

/// A dry run answers a rejection with status 200.
pub fn accepted(answer: &[u8]) -> Result<(), Refusal> {
    let preview: Value = serde_json::from_slice(answer).unwrap_or_default();
    match preview["rejection"]["detail"].as_str() {
        Some(detail) => Err(Refusal::conflict(rejection_reason(detail).to_owned())),
        None => Ok(()),
    }
}

fn parsed<T: serde::de::DeserializeOwned>(answer: &Bytes) -> Result<T, Failure> {
    serde_json::from_slice(answer).map_err(|error| {
        let text = format!("the answer is not that of a REST API ({error}). Is --rest the address of a gateway's, usually port 8080?");
        Failure::new(Code::Refused, text)
    })
}

/// A text, or a key, of an answer.
pub fn field<'a>(item: &'a Value, name: &str) -> Option<&'a str> {
    item.get(name)?.as_str()
}

/// Like [`field`], for what every item has.
pub fn text_of(item: &Value, name: &str) -> String {
    match item.get(name) {
        Some(Value::String(text)) => text.clone(),
        None | Some(Value::Null) => "-".to_owned(),
        Some(other) => other.to_string(),
    }
}
