//! `skep variables set`.

use std::collections::BTreeMap;

use clap::Args;
use http::Method;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::options::{TenantFilter, key};
use crate::rest::{Api, INSTANCES, hidden};
use crate::{output, table, text};

const ELEMENTS: (&str, &str) = ("element-instances", "elementInstanceKey");
/// Before `=`, these make a comparison or a computation, such as `>=` or `+=`.
const OPERATORS: &str = "!<>+-*/%:~?|&^";

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep variables set 2251799813685249 paid=true item=honey
  skep variables set 2251799813685249 'customer={\"name\": \"Eva\", \"city\": \"Brno\"}'

A variable is replaced as a whole, so NAME.FIELD is refused. A name that itself contains a dot is
written in backquotes, as in FEEL.";

/// `skep variables set`.
#[derive(Debug, Args)]
pub struct SetArguments {
    /// Key of an instance or of one of its elements
    #[arg(value_parser = key)]
    key: String,
    /// Variables: values are JSON, and text if they are not
    #[arg(required = true, value_name = "NAME=VALUE", value_parser = assignment)]
    variables: Vec<(String, Box<RawValue>)>,
    /// Set them in this element, even if they exist further out
    #[arg(long)]
    local: bool,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// A variable with its new value: JSON, or else text. It refuses what has another meaning as a
/// filter word or in FEEL, and would set something that no process reads.
fn assignment(word: &str) -> Result<(String, Box<RawValue>), String> {
    let expected = "expected a name, = and a value, such as paid=true";
    let (name, value) = match word.strip_prefix('`') {
        Some(quoted) => quoted.split_once("`=").ok_or(expected)?,
        None => {
            let (name, value) = word.split_once('=').ok_or(expected)?;
            if name.trim() != name || name.ends_with(|last| OPERATORS.contains(last)) {
                return Err(expected.to_owned());
            }
            if let Some((whole, _)) = name.split_once(['.', '[']) {
                return Err(format!(
                    "a part of a variable cannot be set. Give the whole value, as in '{whole}={{…}}'. If the variable is named so, write '`{name}`=VALUE'"
                ));
            }
            (name, value)
        }
    };
    if name.is_empty() {
        return Err(expected.to_owned());
    }
    let text = Value::from(value).to_string();
    let value = match RawValue::from_string(value.to_owned()) {
        Err(error) if value.trim_start().starts_with(['{', '[', '"', '=']) => {
            return Err(format!(
                "the value is not valid JSON: {error}. As text, it is written {text}"
            ));
        }
        Err(_) => RawValue::from_string(text),
        json => json,
    };
    Ok((name.to_owned(), value.map_err(|error| error.to_string())?))
}

#[derive(Serialize)]
struct Changes<'a> {
    variables: BTreeMap<&'a str, &'a RawValue>,
    local: bool,
}

/// `skep variables set`.
pub async fn run(target: &Target, arguments: &SetArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    api.check_tenant(&[INSTANCES, ELEMENTS], &arguments.key)
        .await?;
    let mut variables = BTreeMap::new();
    for (name, value) in &arguments.variables {
        if variables.insert(name.as_str(), &**value).is_some() {
            let text = format!("the variable '{}' is given twice", text::line(name));
            return Err(Failure::new(Code::Usage, text));
        }
    }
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_that_are_no_json_are_set_as_text() {
        for (word, expected) in [
            ("paid=true", json!(true)),
            ("item=honey", json!("honey")),
            ("zip=01234", json!("01234")),
            ("formula=a=b", json!("a=b")),
            ("empty=", json!("")),
        ] {
            let (_, value) = assignment(word).unwrap();
            assert_eq!(
                serde_json::from_str::<Value>(value.get()).unwrap(),
                expected,
                "{word}"
            );
        }
        let number = "123456789012345678901.50";
        let (_, value) = assignment(&format!("account={number}")).unwrap();
        assert_eq!(value.get(), number);
        assert!(assignment("paid").is_err() && assignment("=1").is_err());
    }

    #[test]
    fn fields_comparisons_and_broken_json_are_refused() {
        for (word, reason) in [
            ("customer.iban=NEW", "'customer={…}'"),
            ("items[1]=7", "'items={…}'"),
            ("amount>=5", "expected a name"),
            ("amount+=5", "expected a name"),
            ("amount:=5", "expected a name"),
            ("amount = 5", "expected a name"),
            ("amount==5", "not valid JSON"),
            (r#"data={"a":1"#, "not valid JSON"),
            ("list=[1,", r#"it is written "[1,""#),
        ] {
            let error = assignment(word).unwrap_err();
            assert!(error.contains(reason), "{word}: {error}");
        }
        assert_eq!(assignment("`a.b`=1").unwrap().0, "a.b");
    }
}
