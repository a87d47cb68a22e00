//! `skep set`.

use std::collections::BTreeMap;

use http::Method;
use serde::Serialize;
use serde_json::value::RawValue;

use super::api::{Api, INSTANCES};
use super::arguments::SetArguments;
use super::hidden;
use crate::failure::Failure;
use crate::{output, table, text};

const ELEMENTS: (&str, &str) = ("element-instances", "elementInstanceKey");

#[derive(Serialize)]
struct Changes<'a> {
    variables: BTreeMap<&'a str, &'a RawValue>,
    local: bool,
}

/// `skep set`.
pub async fn set(arguments: &SetArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    api.check_tenant(&[INSTANCES, ELEMENTS], &arguments.key)
        .await?;
    let given = arguments.variables.iter();
    let variables: BTreeMap<&str, &RawValue> = given
        .map(|(name, value)| (name.as_str(), &**value))
        .collect();
    let names: Vec<String> = variables.keys().map(|name| text::line(name)).collect();
    hidden::refuse_masks(&api, &table::to_json(&variables)?).await?;
    let body = Changes {
        variables,
        local: arguments.local,
    };
    let path = format!("/element-instances/{}/variables", arguments.key);
    api.command(Method::PUT, &path, &body).await??;
    output::print_line(format_args!("Set {}", names.join(", ")))
}
