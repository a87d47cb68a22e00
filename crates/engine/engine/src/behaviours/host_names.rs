//! What expressions read below `camunda`, unless a variable has that name: cluster variables, the
//! process instance, and references to secrets.
//!
//! **Invariant**: nothing here is read before an expression asks for it. The value of a secret is
//! never known; its reference stands for it.

use std::sync::Arc;

use skep_feel::Value;
use skep_protocol::values::ClusterVariable;
use skep_protocol::{Key, Tenant};
use skep_state::{Read, StateError};

use crate::behaviours::incidents::{Failure, Step};
use crate::limits::CLUSTER_VARIABLES_AT_ONCE_BYTES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::cluster_variables;

/// Whether an expression gets references to secrets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    /// They are null: nobody would replace them.
    Unknown,
    /// A worker gets the secret in place of its reference.
    Named,
}

/// What an expression can read besides cluster variables.
#[derive(Debug)]
pub(crate) struct HostNames {
    tenant: Tenant,
    process_instance: Key,
    business_id: String,
    secrets: Secrets,
}

impl HostNames {
    /// Those of a scope, which may be none.
    pub fn of(p: &mut Processing, scope: Key, secrets: Secrets) -> Result<HostNames> {
        let (process_instance, business_id) = match scope.is_some() {
            true => {
                let instance = p.existing_instance(scope)?;
                (instance.process_instance_key, instance.business_id())
            }
            false => (Key::NONE, String::new()),
        };
        Ok(HostNames {
            tenant: p.tenant.clone(),
            process_instance,
            business_id,
            secrets,
        })
    }

    /// Those of a process's start event.
    pub fn without_instance(tenant: &Tenant) -> HostNames {
        HostNames {
            tenant: tenant.clone(),
            process_instance: Key::NONE,
            business_id: String::new(),
            secrets: Secrets::Unknown,
        }
    }

    /// The value at the beginning of a path, and how many names lead to it.
    pub fn value(&self, state: &dyn Read, path: &[Arc<str>]) -> Step<Option<(Value, usize)>> {
        let name = |at: usize| path.get(at).map(|name| &**name);
        let found = match (name(0), name(1)) {
            (Some("vars"), Some(level)) => return variable(state, &self.tenant, level, name(2)),
            (Some("processInstance"), Some("key")) if self.process_instance.is_some() => {
                Value::from(self.process_instance.0)
            }
            (Some("processInstance"), Some("businessId")) if !self.business_id.is_empty() => {
                Value::from(self.business_id.as_str())
            }
            (Some("processInstance"), Some("key" | "businessId")) => Value::Null,
            (Some("secrets"), Some(secret)) if self.secrets == Secrets::Named => {
                Value::from(reference(secret))
            }
            _ => return Ok(None),
        };
        Ok(Some((found, 2)))
    }
}

/// The text that stands for a secret.
pub(crate) fn reference(secret: &str) -> String {
    format!("camunda.secrets.{secret}")
}

/// The tenants whose variables a level has, the most important first.
fn tenants_of<'a>(tenant: &'a Tenant, level: &str) -> Vec<&'a str> {
    match level {
        "env" => vec![tenant.id(), ""],
        "tenant" => vec![tenant.id()],
        "cluster" => vec![""],
        _ => Vec::new(),
    }
}

/// The variable that an expression sees at a level.
pub(crate) fn find(
    state: &dyn Read,
    tenant: &Tenant,
    level: &str,
    name: &str,
) -> std::result::Result<Option<ClusterVariable>, StateError> {
    for tenant in tenants_of(tenant, level) {
        if let Some(variable) = cluster_variables::get(state, tenant, name)? {
            return Ok(Some(variable));
        }
    }
    Ok(None)
}

fn variable(
    state: &dyn Read,
    tenant: &Tenant,
    level: &str,
    name: Option<&str>,
) -> Step<Option<(Value, usize)>> {
    let Some(name) = name else {
        return match &tenants_of(tenant, level)[..] {
            [] => Ok(None),
            tenants => Ok(Some((whole_level(state, level, tenants)?, 2))),
        };
    };
    match find(state, tenant, level, name)? {
        Some(variable) => Ok(Some((read(&variable)?, 3))),
        None => Ok(None),
    }
}

/// All variables of a level in one context.
fn whole_level(state: &dyn Read, level: &str, tenants: &[&str]) -> Step<Value> {
    let mut entries: Vec<(Arc<str>, Value)> = Vec::new();
    for tenant in tenants.iter().rev() {
        let all = cluster_variables::all(state, tenant, CLUSTER_VARIABLES_AT_ONCE_BYTES_MAX)?;
        let all = all.ok_or_else(|| {
            Failure::extract_value(format!(
                "The cluster variables have more than {CLUSTER_VARIABLES_AT_ONCE_BYTES_MAX} bytes together. \
                 Read single ones, as in 'camunda.vars.{level}.name'"
            ))
        })?;
        for variable in all {
            entries.push((variable.name.as_str().into(), read(&variable)?));
        }
    }
    // Of two entries with one name the later one wins.
    Value::context(entries).map_err(|error| Failure::extract_value(error.to_string()))
}

fn read(variable: &ClusterVariable) -> Step<Value> {
    Value::from_json(&variable.value).map_err(|error| {
        let name = &variable.name;
        Failure::extract_value(format!(
            "Cluster variable '{name}' cannot be read by expressions: {error}"
        ))
    })
}
