//! Responses with only the fields of Camunda's API, for clients that refuse Skep's additions.
//!
//! `tests/clients/api_fields.py` generates the list of fields.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Response;
use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};

use super::Problem;
use super::route::Route;

const HEADER: &str = "skep-strict-fields";

/// The permitted fields of an object, or of each object in a list. Without any, all are permitted.
#[derive(Debug, Deserialize)]
pub(super) struct Fields(BTreeMap<String, Fields>);

/// By method and path.
static ROUTES: LazyLock<BTreeMap<&str, Fields>> = LazyLock::new(|| {
    let lines = include_str!("standard_fields.txt")
        .lines()
        .filter_map(|line| line.rsplit_once(' '));
    lines
        .map(|(route, fields)| {
            (
                route,
                serde_json::from_str(fields).expect("it is generated as JSON"),
            )
        })
        .collect()
});

/// The fields to which the response is limited, if the client needs that.
pub(super) fn wanted(
    headers: &HeaderMap,
    route: Option<&Route>,
) -> Result<Option<&'static Fields>, Problem> {
    let is_strict = match headers.get(HEADER).map(|it| it.as_bytes()) {
        Some(value) if value.eq_ignore_ascii_case(b"true") => true,
        Some(value) if value.eq_ignore_ascii_case(b"false") => false,
        Some(_) => {
            return Err(Problem::of_http(
                StatusCode::BAD_REQUEST,
                "The header Skep-Strict-Fields must be true or false",
            ));
        }
        // Camunda's Go SDK.
        None => headers
            .get(header::USER_AGENT)
            .map(|it| it.as_bytes())
            .is_some_and(|it| it.starts_with(b"OpenAPI-Generator/") && it.ends_with(b"/go")),
    };
    Ok(route.filter(|_| is_strict).and_then(|route| {
        let parts = route
            .path
            .split('/')
            .map(|it| if it.starts_with('{') { "{}" } else { it });
        ROUTES.get(&*format!(
            "{} {}",
            route.method,
            Vec::from_iter(parts).join("/")
        ))
    }))
}

/// Removes the other fields from a successful response.
pub(super) async fn limit(
    fields: Option<&Fields>,
    response: Response,
) -> Result<Response, Problem> {
    let Some(fields) = fields.filter(|_| response.status().is_success()) else {
        return Ok(response);
    };
    let (mut head, body) = response.into_parts();
    // These routes build their responses in memory, within their own limits.
    let body = to_bytes(body, usize::MAX)
        .await
        .map_err(|error| Problem::of_http(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    head.headers.remove(header::CONTENT_LENGTH);
    let body = match serde_json::from_slice(&body).and_then(|json| fields.select(json)) {
        Ok(json) => Body::from(String::from(Box::<str>::from(json))),
        // There is no content.
        Err(_) => Body::from(body),
    };
    Ok(Response::from_parts(head, body))
}

impl Fields {
    /// Values keep their text, so that numbers in variables keep their digits.
    fn select(&self, json: &RawValue) -> serde_json::Result<Box<RawValue>> {
        match json.get().bytes().next().filter(|_| !self.0.is_empty()) {
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(json.get())?;
                let items = items.into_iter().map(|item| self.select(item));
                to_raw_value(&items.collect::<Result<Vec<_>, _>>()?)
            }
            Some(b'{') => {
                let mut kept = BTreeMap::new();
                for (name, value) in
                    serde_json::from_str::<BTreeMap<String, &RawValue>>(json.get())?
                {
                    if let Some(fields) = self.0.get(&name) {
                        kept.insert(name, fields.select(value)?);
                    }
                }
                to_raw_value(&kept)
            }
            _ => Ok(json.to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn additions_are_removed_and_variables_keep_their_text() {
        let json = r#"{"jobs":[{"added":1,"userTask":null,"variables":{"z":19.90,"added":1e400}}],"added":2}"#;
        let kept = ROUTES["POST /jobs/activation"].select(serde_json::from_str(json).unwrap());
        assert_eq!(
            kept.unwrap().get(),
            r#"{"jobs":[{"userTask":null,"variables":{"z":19.90,"added":1e400}}]}"#
        );
    }
}
