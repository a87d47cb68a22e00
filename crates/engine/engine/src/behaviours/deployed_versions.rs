//! Which deployment has created which versions. The index does not know that.
//!
//! **Absent on purpose**: a table of deployments. The definitions have the key of theirs, also
//! those of earlier releases, and a list is rare enough to read them all.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::access::Rights;
use skep_protocol::preview::{DeployedKind, DeployedVersion, Preview};
use skep_protocol::{Key, Tenant, values};
use skep_state::{Read, TableKey, Visit};

use crate::behaviours::deletions::Deletable;
use crate::limits::PREVIEW_LIST_BYTES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::{decisions, decode, prefix, scan, withdrawn_versions};

/// Remembers the versions in a resource that is deleted because its deployment is undone.
pub(crate) fn withdraw(p: &mut Processing, resource: &Deletable) -> Result<()> {
    for mut version in versions_in(p.txn, resource)? {
        version.is_withdrawn = true;
        withdrawn_versions::insert(p.txn, &version);
    }
    Ok(())
}

/// The deployments of the caller's tenants with a key below `before`, as many as fit.
pub(crate) fn list(state: &dyn Read, before: i64, rights: Option<&Rights>) -> Result<Preview> {
    let mut all = all(state)?;
    all.retain(|it| rights.is_none_or(|own| own.has_tenant(&Tenant::from_stored(&it.tenant))));
    all.sort_by_key(|it| (Reverse(it.deployment_key), it.kind, it.key));
    let mut available = BTreeMap::<_, Vec<&DeployedVersion>>::new();
    for it in all.iter().filter(|it| !it.is_withdrawn) {
        let of_id = available.entry((&it.tenant, it.kind, &it.id));
        of_id.or_default().push(it);
    }
    let (mut preview, mut bytes) = (Preview::default(), 0);
    let deployments = all.chunk_by(|a, b| a.deployment_key == b.deployment_key);
    for deployment in deployments.filter(|it| (1..before).contains(&it[0].deployment_key)) {
        if bytes > PREVIEW_LIST_BYTES_MAX {
            preview.is_truncated = true;
            break;
        }
        for it in deployment {
            let of_id = available.get(&(&it.tenant, it.kind, &it.id));
            let others = (of_id.into_iter().flatten()).filter(|other| other.key != it.key);
            let has_tag = !it.version_tag.is_empty();
            let tagged =
                (others.clone()).filter(|one| has_tag && one.version_tag == it.version_tag);
            bytes += it.encoded_len();
            preview.deployed.push(DeployedVersion {
                replacement: others.map(|other| other.version).max(),
                tag_replacement: tagged.map(|other| other.version).max(),
                ..it.clone()
            });
        }
    }
    Ok(preview)
}

fn all(state: &dyn Read) -> Result<Vec<DeployedVersion>> {
    let mut resources = table(state, prefix::PROCESSES, Deletable::Process)?;
    resources.extend(table(
        state,
        prefix::DECISION_REQUIREMENTS,
        Deletable::Decisions,
    )?);
    resources.extend(table(state, prefix::FORMS, Deletable::Form)?);
    resources.extend(table(state, prefix::PLAIN_RESOURCES, Deletable::Plain)?);
    let mut all: Vec<DeployedVersion> = table(state, prefix::WITHDRAWN_VERSIONS, |it| it)?;
    for resource in &resources {
        all.extend(versions_in(state, resource)?);
    }
    // A process that drains is in two tables.
    all.sort_by_key(|it| (it.kind, it.key));
    all.dedup_by_key(|it| (it.kind, it.key));
    Ok(all)
}

fn table<V: Message + Default, T>(state: &dyn Read, table: u8, wrap: fn(V) -> T) -> Result<Vec<T>> {
    let mut found = Vec::new();
    scan(state, &TableKey::new(table), |key, value| {
        found.push(wrap(decode(key, value)?));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

fn versions_in(state: &dyn Read, resource: &Deletable) -> Result<Vec<DeployedVersion>> {
    macro_rules! version {
        ($kind:ident, $it:ident, $key:ident, $tag:expr) => {
            DeployedVersion {
                deployment_key: $it.deployment_key,
                tenant: $it.tenant.clone(),
                kind: DeployedKind::$kind.into(),
                key: $it.$key,
                id: resource.type_and_id().1.to_owned(),
                version: $it.version,
                version_tag: $tag,
                ..DeployedVersion::default()
            }
        };
    }
    Ok(match resource {
        Deletable::Process(it) => vec![DeployedVersion {
            is_withdrawn: it.is_deleting,
            ..version!(Process, it, process_definition_key, it.version_tag.clone())
        }],
        Deletable::Form(it) => vec![version!(Form, it, form_key, it.version_tag.clone())],
        Deletable::Plain(it) => vec![version!(Resource, it, resource_key, it.version_tag.clone())],
        Deletable::Decisions(it) => {
            let graph = version!(
                DecisionRequirements,
                it,
                decision_requirements_key,
                String::new()
            );
            let version = |decision: values::Decision| DeployedVersion {
                kind: DeployedKind::Decision.into(),
                key: decision.decision_key,
                id: decision.decision_id,
                version: decision.version,
                version_tag: decision.version_tag,
                ..graph.clone()
            };
            let decisions = decisions::of_requirements(state, Key(graph.key))?;
            let mut versions = Vec::from_iter(decisions.into_iter().map(version));
            versions.push(graph);
            versions
        }
    })
}
