//! The REST API of a gateway, as these commands use it.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::arguments::{ConnectionArguments, RestArguments};
use crate::credentials;
use crate::failure::{CREDENTIALS, Code, Failure, rejection_reason};
use crate::http::{Caller, Server};

/// The most items that a page may have.
pub const PAGE: usize = 10_000;
/// A collection with the field of its keys, for [`Api::check_tenant`].
pub const INSTANCES: (&str, &str) = ("process-instances", "processInstanceKey");
/// Keys in one condition.
pub const KEYS: usize = 1_000;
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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    /// The API for the chosen tenant, if one is chosen.
    pub async fn connect(arguments: &RestArguments) -> Result<Api, Failure> {
        let mut api = Api::unscoped(&arguments.connection).await?;
        api.tenant.clone_from(&arguments.tenant);
        Ok(api)
    }

    /// The API at the given address, with the given credentials.
    pub async fn unscoped(arguments: &ConnectionArguments) -> Result<Api, Failure> {
        let server = Server {
            name: "REST API",
            option: "--rest",
            example: "http://127.0.0.1:8080",
            is_cluster: true,
        };
        let header = credentials::authorization(&arguments.credentials, &arguments.tls).await?;
        let address = match arguments.rest.contains("://") {
            // Whoever names an authority wants TLS, as with --gateway.
            false if arguments.tls.authorities.is_some() => format!("https://{}", arguments.rest),
            _ => arguments.rest.clone(),
        };
        let caller = Caller::new(&address, server, &arguments.tls)?;
        Ok(Api {
            caller: caller.authorized(header)?,
            tenant: None,
        })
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
            let query = json!({"filter": {field: key}});
            if !self
                .search(&format!("/{name}/search"), &query)
                .await?
                .items
                .is_empty()
            {
                return Ok(());
            }
        }
        let text = format!("{key} was not found in tenant '{tenant}'");
        Err(Failure::new(Code::NotFound, text))
    }

    /// Searches for entities at a path; `query` has the fields of a search.
    pub async fn search(&self, path: &str, query: &Value) -> Result<Found, Failure> {
        let mut query = query.clone();
        if let Some(tenant) = &self.tenant {
            query["filter"]["tenantId"] = json!(tenant);
        }
        self.search_all_tenants(path, &query).await
    }

    /// The same for a search that has no filter.
    pub async fn search_all_tenants(&self, path: &str, query: &Value) -> Result<Found, Failure> {
        parsed(&self.command(Method::POST, path, query).await??)
    }

    /// Whether the gateway and all partitions know the operators that release 6db3a4c5 lacks.
    pub async fn has_extended_search(&self) -> Result<bool, Failure> {
        let path = "/process-instances/search";
        let query = |operator: &str| json!({"filter": {"processDefinitionId": {operator: ""}}});
        if self
            .command(Method::POST, path, &query("$ilike"))
            .await?
            .is_ok()
        {
            return Ok(true);
        }
        // An old broker behind a new gateway looks unavailable, but answers the old operator.
        self.search(path, &query("$eq")).await.map(|_| false)
    }

    /// The items that match `filter` and have one of `keys` in `field`, by that key.
    pub async fn by_key(
        &self,
        path: &str,
        mut filter: Value,
        field: &str,
        keys: &[&str],
    ) -> Result<HashMap<String, Value>, Failure> {
        let mut found = HashMap::new();
        for keys in keys.chunks(KEYS) {
            filter[field] = json!({"$in": keys});
            let take = |page: Vec<Value>| {
                found.extend(page.into_iter().map(|item| (text_of(&item, field), item)));
                true
            };
            self.each_page(path, &filter, take).await?;
        }
        Ok(found)
    }

    /// Hands all that a filter finds to `take`, page by page, until it returns `false`.
    pub async fn each_page(
        &self,
        path: &str,
        filter: &Value,
        mut take: impl FnMut(Vec<Value>) -> bool,
    ) -> Result<(), Failure> {
        let mut after: Option<String> = None;
        loop {
            let mut query = json!({"filter": filter, "page": {"limit": PAGE}});
            if let Some(after) = &after {
                query["page"]["after"] = json!(after);
            }
            let found = self.search(path, &query).await?;
            after = found.page.end_cursor;
            // A short page need not be the last one: pages also end at a number of bytes.
            if !take(found.items) || after.is_none() {
                return Ok(());
            }
        }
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
