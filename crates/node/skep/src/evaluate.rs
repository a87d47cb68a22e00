//! `skep feel` and `skep decisions evaluate`. A broker evaluates, so that cluster variables and its time zone
//! apply. JSON passes through as text, which keeps all digits of numbers.

use std::collections::BTreeMap;

use clap::Args;
use http::Method;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::options::{TenantFilter, key};
use crate::rest::{Api, text_of};
use crate::{output, table, text, variables_option};

type Variables = BTreeMap<String, Box<RawValue>>;

/// The end of the help of `skep feel`.
pub const FEEL_HELP: &str = "\
Examples:
  skep feel 'date(\"2026-12-24\") + duration(\"P1W\")'
  skep feel 'amount > 100' --variables '{\"amount\": 120}'
  skep feel 'sum(items.price)' --instance 2251799813685249

The result is printed as JSON. Warnings explain why a part of it is null.";

/// `skep feel`.
#[derive(Debug, Args)]
pub struct FeelArguments {
    /// The expression, with or without a leading =
    #[arg(allow_hyphen_values = true)]
    expression: String,
    /// Also use the latest variables of this process instance or element instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    instance: Option<String>,
    /// Variables: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    variables: String,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// `skep decisions evaluate`.
#[derive(Debug, Args)]
pub struct EvaluateArguments {
    /// Id of the decision in its DMN file
    decision_id: String,
    /// Variables: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    variables: String,
    /// Leave no record of the evaluation
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    tenant: TenantFilter,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Request<'a> {
    #[serde(flatten)]
    subject: Value,
    variables: Variables,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenant_id: Option<&'a str>,
}

#[derive(Deserialize)]
struct EvaluatedExpression {
    result: Box<RawValue>,
    warnings: Vec<Value>,
}

/// `skep feel`.
pub async fn expression(target: &Target, arguments: FeelArguments) -> Result<(), Failure> {
    let mut variables = parsed(variables_option::read(&arguments.variables)?.as_bytes())?;
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let source = arguments.expression.trim_start();
    let source = source.strip_prefix('=').unwrap_or(source);
    let tenant = match &arguments.instance {
        Some(key) => Some(add_variables_of(&api, key, source, &mut variables).await?),
        None => arguments.tenant.id.clone(),
    };
    let request = Request {
        subject: json!({"expression": format!("={source}")}),
        variables,
        tenant_id: tenant.as_deref(),
    };
    let answer = api
        .command(Method::POST, "/expression/evaluation", &request)
        .await??;
    let evaluated: EvaluatedExpression = parsed(&answer)?;
    for warning in &evaluated.warnings {
        eprintln!("warning: {}", text::line(&text_of(warning, "message")));
    }
    output::print(format_args!("{}", table::to_json(&evaluated.result)?))
}

/// Adds the variables that the expression names, and returns their tenant. They come from the index,
/// which also has those of ended instances, and never reveals hidden ones.
async fn add_variables_of(
    api: &Api,
    key: &str,
    source: &str,
    variables: &mut Variables,
) -> Result<String, Failure> {
    let (scope, path, filter) = match api.get(&format!("/process-instances/{key}")).await {
        Ok(instance) => (instance, "/variables".to_owned(), json!({"scopeKey": key})),
        Err(failure) if failure.code() == Code::NotFound => {
            let path = format!("/element-instances/{key}");
            let element = api.get(&path).await.map_err(|_| failure)?;
            (element, format!("{path}/effective-variables"), json!({}))
        }
        Err(failure) => return Err(failure),
    };
    let mut named = Vec::new();
    let path = format!("{path}/search?truncateValues=false");
    api.each_page(&path, &filter, |page| {
        named.extend(
            page.into_iter()
                .filter(|one| mentions(source, &text_of(one, "name"))),
        );
        true
    })
    .await?;
    for variable in named {
        let name = text_of(&variable, "name");
        if variables.contains_key(&name) {
            continue;
        }
        if variable["isHidden"] == true {
            let text = format!(
                "the variable {} is hidden. Give it a value with --variables",
                text::line(&name)
            );
            return Err(Failure::new(Code::Refused, text));
        }
        variables.insert(name, parsed(text_of(&variable, "value").as_bytes())?);
    }
    Ok(text_of(&scope, "tenantId"))
}

/// Whether a name occurs in an expression, other than as a part of a longer word.
fn mentions(source: &str, name: &str) -> bool {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_';
    source.match_indices(name).any(|(at, _)| {
        !source[..at].ends_with(is_part) && !source[at + name.len()..].starts_with(is_part)
    })
}

/// `skep decisions evaluate`.
pub async fn decision(target: &Target, arguments: &EvaluateArguments) -> Result<(), Failure> {
    let request = Request {
        subject: json!({"decisionDefinitionId": arguments.decision_id}),
        variables: parsed(variables_option::read(&arguments.variables)?.as_bytes())?,
        tenant_id: arguments.tenant.id.as_deref(),
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let path = format!(
        "/decision-definitions/evaluation?dryRun={}",
        arguments.dry_run
    );
    let evaluated = api.post(&path, &request).await?;
    if let Some(message) = evaluated["failureMessage"]
        .as_str()
        .filter(|text| !text.is_empty())
    {
        return Err(Failure::new(Code::Refused, message));
    }
    let result: Box<RawValue> = parsed(text_of(&evaluated, "output").as_bytes())?;
    output::print(format_args!("{}", table::to_json(&result)?))
}

fn parsed<T: serde::de::DeserializeOwned>(json: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(json)
        .map_err(|error| Failure::new(Code::Refused, format!("read JSON: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_as_whole_words() {
        assert!(mentions("shipping + pin.code", "pin") && mentions("`a b`>1", "a b"));
        assert!(!mentions("shipping + pin_2", "pin"));
    }
}
