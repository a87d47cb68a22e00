//! The routes of a standby cluster. Unknown fields and parameters are refused, so that a misspelt
//! dry run or restore point never changes a role.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use jiff::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use skep_admin::diverged::Query;
use skep_admin::instances::InstanceKey;
use skep_admin::standby::{ChangeOutcome, ChangeReport, PromoteTo};
use skep_admin::{
    Admin, GetStandby, ListDiverged, Operation, Promote, Rejoin, Reply, RequestError, Switchover,
};

use crate::admission::read_body;
use crate::responses::{failed, json_response, ok};

/// The body of a request for a role change.
pub trait Change: DeserializeOwned + Default {
    /// The operation that executes it.
    type Operation: Operation<Output = ChangeReport>;

    /// Checks the body. `dry_run` is from the query.
    fn operation(self, dry_run: bool) -> Reply<Self::Operation>;
}

/// `POST /actuator/standby/promote`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct PromoteBody {
    dry_run: bool,
    to: Option<String>,
    force: bool,
    without_store: bool,
    restore_identity: bool,
    restore_erased: bool,
}

impl Change for PromoteBody {
    type Operation = Promote;

    fn operation(self, dry_run: bool) -> Reply<Promote> {
        let to = self.to.as_deref().map(|to| match to {
            "newest" | "now" => Ok(PromoteTo::Newest),
            _ => to
                .parse()
                .map(|time: Timestamp| PromoteTo::At(time.as_millisecond()))
                .map_err(|_| {
                    invalid(&format!(
                        "to is '{to}'; expected newest or a time such as 2026-12-18T14:03:07Z"
                    ))
                }),
        });
        Ok(Promote {
            dry_run: dry_run || self.dry_run,
            to: to.transpose()?,
            force: self.force,
            without_store: self.without_store,
            restore_identity: self.restore_identity,
            restore_erased: self.restore_erased,
        })
    }
}

/// `POST /actuator/standby/switchover`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct SwitchoverBody {
    dry_run: bool,
    timeout_ms: Option<u64>,
}

impl Change for SwitchoverBody {
    type Operation = Switchover;

    fn operation(self, dry_run: bool) -> Reply<Switchover> {
        Ok(Switchover {
            dry_run: dry_run || self.dry_run,
            timeout_ms: self.timeout_ms,
        })
    }
}

/// `POST /actuator/standby/rejoin`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RejoinBody {
    force: bool,
}

impl Change for RejoinBody {
    type Operation = Rejoin;

    fn operation(self, dry_run: bool) -> Reply<Rejoin> {
        match dry_run {
            true => Err(invalid(
                "A rejoin has no dry run; see GET /actuator/standby",
            )),
            false => Ok(Rejoin { force: self.force }),
        }
    }
}

/// Requests a role change: 202 if it has started, 200 if nothing changes.
pub async fn change<C: Change>(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    let body = match read_body(body).await {
        Ok(body) => body,
        Err(refusal) => return *refusal,
    };
    let call = async { admin.call(parse::<C>(query.as_deref(), &body)?).await };
    match call.await {
        Ok(report) if report.outcome == ChangeOutcome::Started => {
            json_response(StatusCode::ACCEPTED, &json!(report))
        }
        reply => ok(reply),
    }
}

/// `GET /actuator/standby`.
pub async fn status(State(admin): State<Arc<dyn Admin>>, RawQuery(query): RawQuery) -> Response {
    match crate::query::read(query.as_deref(), &[], |_| Ok(())) {
        Ok(()) => ok(admin.call(GetStandby {}).await),
        Err(error) => failed(&error),
    }
}

/// `GET /actuator/standby/diverged`.
pub async fn diverged(State(admin): State<Arc<dyn Admin>>, RawQuery(query): RawQuery) -> Response {
    let requester = None;
    match page(&query.unwrap_or_default()) {
        Ok(query) => ok(admin.call(ListDiverged { query, requester }).await),
        Err(error) => failed(&error),
    }
}

fn page(text: &str) -> Reply<Query> {
    crate::query::read(Some(text), &["timeline", "after", "limit"], |query| {
        Ok(Query {
            timeline: query.value("timeline", "a number")?,
            after: query.value("after", "a key")?.map(InstanceKey),
            limit: query.value("limit", "a number")?,
        })
    })
}

fn parse<C: Change>(query: Option<&str>, body: &[u8]) -> Reply<C::Operation> {
    let change: C = match body.trim_ascii() {
        [] => C::default(),
        [b'{', ..] => serde_json::from_slice(body)
            .map_err(|error| invalid(&format!("The body cannot be read: {error}")))?,
        // serde would read an array as the fields in their order.
        _ => return Err(invalid("The body must be a JSON object")),
    };
    change.operation(crate::query::is_dry_run(query)?)
}

fn invalid(text: &str) -> RequestError {
    RequestError::Invalid(format!("{text}. Nothing was executed"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_option_of_a_promotion_reaches_the_operation() {
        let body = br#"{"to":"1970-01-01T01:00:01+01:00","force":true,"withoutStore":true}"#;
        let expected = Promote {
            dry_run: true,
            to: Some(PromoteTo::At(1_000)),
            force: true,
            without_store: true,
            restore_identity: false,
            restore_erased: false,
        };
        assert_eq!(
            parse::<PromoteBody>(Some("dryRun=true"), body),
            Ok(expected)
        );
        let to = |body: &[u8]| parse::<PromoteBody>(None, body).map(|it| it.to);
        assert_eq!(to(b""), Ok(None));
        assert_eq!(to(br#"{"to":"newest"}"#), Ok(Some(PromoteTo::Newest)));
    }

    #[test]
    fn a_page_of_diverged_work_takes_each_parameter_once() {
        let expected = Query {
            timeline: Some(2),
            after: Some(InstanceKey(7)),
            limit: Some(9),
        };
        assert_eq!(page("timeline=2&after=7&limit=9"), Ok(expected));
        assert!(page("timeline=2&timeline=3").is_err() && page("after=x").is_err());
    }
}
