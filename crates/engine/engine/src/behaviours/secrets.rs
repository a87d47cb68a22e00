//! Secrets of jobs: a job says in which of its variables the value of a secret belongs. The gateway
//! puts it in when a worker gets the job, so that it is in no state and no record.
//!
//! **Invariant**: only what a model or a cluster variable names is a secret of a job. A text of a
//! client that looks like a reference is a text.

use skep_bpmn::model::{OutsideValue, pointer, secrets_in};
use skep_feel::Value;
use skep_protocol::values::{ClusterVariableKind, SecretPlace};

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::behaviours::host_names;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};

/// The secrets in the variables that an element's input mappings create.
pub(crate) fn of_job(p: &Processing, instance: &ElementInstance) -> Result<Vec<SecretPlace>> {
    let mut found = Vec::new();
    for outside in &instance.element().outside {
        let names: Vec<&str> = outside.names.iter().map(|name| &**name).collect();
        match names[..] {
            ["secrets", name] => found.push(SecretPlace {
                name: name.to_owned(),
                path: outside.place.clone(),
            }),
            ["vars", level, name, ref inner @ ..] => {
                of_variable(p, outside, (level, name), inner, &mut found)?;
            }
            _ => {}
        }
    }
    let mut seen = BTreeSet::new();
    found.retain(|it| seen.insert((it.name.clone(), it.path.clone())));
    Ok(found)
}

/// The secrets in the part of a cluster variable that a mapping reads.
fn of_variable(
    p: &Processing,
    outside: &OutsideValue,
    (level, name): (&str, &str),
    inner: &[&str],
    found: &mut Vec<SecretPlace>,
) -> Result<()> {
    let Some(variable) = host_names::find(&*p.txn, &p.tenant, level, name)? else {
        return Ok(());
    };
    if variable.kind() != ClusterVariableKind::SecretReference {
        return Ok(());
    }
    let part: String = inner.iter().map(|name| pointer(name)).collect();
    for secret in variable.secret_references {
        let Some(rest) = secret.path.strip_prefix(&part) else {
            continue;
        };
        if rest.is_empty() || rest.starts_with('/') {
            found.push(SecretPlace {
                path: format!("{}{rest}", outside.place),
                name: secret.name,
            });
        }
    }
    Ok(())
}

/// The secrets that an evaluation has reached by these paths below `camunda`, each once.
pub(crate) fn on_paths(p: &Processing, paths: &[Vec<Arc<str>>]) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for path in paths {
        match path.iter().map(|name| &**name).collect::<Vec<_>>()[..] {
            ["secrets", name] => found.push(name.to_owned()),
            ["vars", level, name] => {
                let variable = host_names::find(&*p.txn, &p.tenant, level, name)?;
                found.extend(
                    variable
                        .into_iter()
                        .flat_map(|it| it.secret_references)
                        .map(|it| it.name),
                );
            }
            _ => {}
        }
    }
    let mut seen = BTreeSet::new();
    found.retain(|name| seen.insert(name.clone()));
    Ok(found)
}

/// References in the texts of a value, each with its place.
pub(crate) fn in_value(value: &Value) -> Vec<SecretPlace> {
    let mut found = Vec::new();
    let mut open = vec![(String::new(), value)];
    while let Some((path, value)) = open.pop() {
        match value {
            Value::String(text) => {
                let names = secrets_in(text);
                found.extend(names.map(|name| SecretPlace {
                    name: name.to_owned(),
                    path: path.clone(),
                }));
            }
            Value::Context(context) => {
                let entries = context.entries().iter();
                open.extend(entries.map(|(key, value)| (format!("{path}{}", pointer(key)), value)));
            }
            Value::List(_) => open.extend(
                value
                    .as_list()
                    .into_iter()
                    .flatten()
                    .enumerate()
                    .map(|(at, item)| (format!("{path}/{at}"), item)),
            ),
            _ => {}
        }
    }
    found.sort_by(|a, b| (&a.path, &a.name).cmp(&(&b.path, &b.name)));
    found.dedup();
    found
}
