//! Assigns keys and versions to processes, graphs, decisions and forms. If everything in the
//! deployment equals the latest versions, those are used again; otherwise everything gets new ones.
//! So resources that are deployed together can be bound to each other, whichever of them have
//! changed.

use skep_bpmn::model;
use skep_protocol::{Key, values};

use super::order;
use super::resources::{Content, Parsed};
use crate::behaviours::forms::FormHead;
use crate::behaviours::linked_resources::ResourceHead;
use crate::behaviours::{bindings, timer_starts, timers};
use crate::processing::{Processing, Result};
use crate::tables::versions::Version;
use crate::tables::{decisions, forms, plain_resources, processes};

/// Size of the hash that identifies an unchanged resource.
const CHECKSUM_BYTES: usize = 16;

/// The data by which a repeated resource is recognized.
struct Identity<'a> {
    /// The current deployment.
    deployment: Key,
    resource_name: &'a str,
    checksum: &'a [u8],
}

impl Identity<'_> {
    fn is_of(&self, resource_name: &str, checksum: &[u8]) -> bool {
        self.resource_name == resource_name && self.checksum == checksum
    }
}

/// The latest version, if the deployed resource equals it.
#[derive(Clone, Copy)]
struct Same {
    version: i32,
    key: Key,
    /// The deployment that created it.
    deployment: i64,
}

/// The checksum of a resource's content.
pub(crate) fn checksum(content: &[u8]) -> Vec<u8> {
    blake3::hash(content).as_bytes()[..CHECKSUM_BYTES].to_vec()
}

/// Adds the created definitions to the deployment.
pub(super) fn identify(
    p: &mut Processing,
    key: Key,
    deployment: &values::Deployment,
    parsed: &Parsed,
) -> Result<values::Deployment> {
    let checksums = deployment.resources.iter().map(|it| checksum(&it.resource));
    let checksums: Vec<Vec<u8>> = checksums.collect();
    let mut resources = Vec::new();
    for ((resource, checksum), content) in deployment.resources.iter().zip(&checksums).zip(parsed) {
        let identity = Identity {
            deployment: key,
            resource_name: &resource.resource_name,
            checksum,
        };
        resources.push((identity, content));
    }
    let mut identified = values::Deployment {
        resources: deployment.resources.clone(),
        ..Default::default()
    };
    let known = is_known(p, &resources)?;
    for (identity, content) in &resources {
        identify_content(p, identity, content, known, &mut identified)?;
    }
    Ok(identified)
}

/// Whether all resources equal the latest versions of their definitions, and those are bound to
/// each other as the deployment would bind them.
fn is_known(p: &Processing, resources: &[(Identity<'_>, &Content)]) -> Result<bool> {
    let (mut all, mut binds) = (Vec::new(), false);
    for (identity, content) in resources {
        match content {
            Content::Processes(processes) => {
                for process in processes {
                    all.push(same_process(p, identity, process)?);
                    let mut bound = process.elements.iter().flat_map(bindings::by_deployment);
                    binds |= bound.next().is_some();
                }
            }
            Content::Decisions(model) => all.push(same_requirements(p, identity, model.id())?),
            Content::Form(form) => all.push(same_form(p, identity, form.id())?),
            Content::Plain(head) => all.push(same_plain(p, identity, &head.id)?),
        }
    }
    let all: Option<Vec<Same>> = all.into_iter().collect();
    Ok(
        all.is_some_and(|all| {
            !binds || all.iter().all(|same| same.deployment == all[0].deployment)
        }),
    )
}

fn same_process(
    p: &Processing,
    identity: &Identity<'_>,
    process: &model::Process,
) -> Result<Option<Same>> {
    let Some(latest) = processes::latest(p.txn, &p.tenant, &process.id)? else {
        return Ok(None);
    };
    let reads_cluster_variables =
        timer_starts::of(process).any(|(_, it)| timers::reads_variables(it));
    if reads_cluster_variables && timer_starts::is_stalled(p, latest.key())? {
        return Ok(None);
    }
    let deployed = processes::get(p.txn, latest.key())?;
    let same = deployed.filter(|it| {
        let is_executed_alike =
            (it.is_whole || !process.has_additions()) && it.has_zeebe_order == order::is_zeebes(p);
        is_executed_alike && identity.is_of(&it.resource_name, &it.checksum)
    });
    Ok(same.map(|it| Same::new(latest, it.deployment_key)))
}

fn same_requirements(p: &Processing, identity: &Identity<'_>, id: &str) -> Result<Option<Same>> {
    let Some(latest) = decisions::latest_requirements(p.txn, &p.tenant, id)? else {
        return Ok(None);
    };
    // Another graph may have replaced one of its decisions.
    for decision in decisions::of_requirements(p.txn, latest.key())? {
        let in_effect = decisions::latest(p.txn, &p.tenant, &decision.decision_id)?;
        if in_effect.map(|it| it.key()) != Some(Key(decision.decision_key)) {
            return Ok(None);
        }
    }
    let deployed = decisions::requirements(p.txn, latest.key())?;
    let same = deployed.filter(|it| identity.is_of(&it.resource_name, &it.checksum));
    Ok(same.map(|it| Same::new(latest, it.deployment_key)))
}

fn same_form(p: &Processing, identity: &Identity<'_>, id: &str) -> Result<Option<Same>> {
    let Some(latest) = forms::latest(p.txn, &p.tenant, id)? else {
        return Ok(None);
    };
    let deployed = forms::get(p.txn, latest.key())?;
    let same = deployed.filter(|it| identity.is_of(&it.resource_name, &it.checksum));
    Ok(same.map(|it| Same::new(latest, it.deployment_key)))
}

fn same_plain(p: &Processing, identity: &Identity<'_>, id: &str) -> Result<Option<Same>> {
    let Some(latest) = plain_resources::latest(p.txn, &p.tenant, id)? else {
        return Ok(None);
    };
    let deployed = plain_resources::get(p.txn, latest.key())?;
    let same = deployed.filter(|it| identity.is_of(&it.resource_name, &it.checksum));
    Ok(same.map(|it| Same::new(latest, it.deployment_key)))
}

impl Same {
    fn new(latest: Version, deployment: i64) -> Same {
        Same {
            version: latest.version,
            key: latest.key(),
            deployment,
        }
    }
}

/// The deployment that created a definition.
fn brought_by(identity: &Identity<'_>, same: Option<Same>) -> i64 {
    same.map_or(identity.deployment.0, |same| same.deployment)
}

/// Adds the definitions of a resource. With `known`, the latest versions are used again.
fn identify_content(
    p: &mut Processing,
    identity: &Identity<'_>,
    content: &Content,
    known: bool,
    identified: &mut values::Deployment,
) -> Result<()> {
    match content {
        Content::Processes(processes) => {
            for process in processes {
                let same = match known {
                    true => same_process(p, identity, process)?,
                    false => None,
                };
                let metadata = identify_process(p, identity, process, same)?;
                identified.processes.push(metadata);
            }
        }
        Content::Decisions(model) => {
            let same = match known {
                true => same_requirements(p, identity, model.id())?,
                false => None,
            };
            let graph = identify_requirements(p, identity, model, same)?;
            for decision in model.decisions() {
                let metadata = identify_decision(p, identity, &graph, &decision)?;
                identified.decisions.push(metadata);
            }
            identified.decision_requirements.push(graph);
        }
        Content::Form(form) => {
            let same = match known {
                true => same_form(p, identity, form.id())?,
                false => None,
            };
            identified
                .forms
                .push(identify_form(p, identity, form, same)?);
        }
        Content::Plain(head) => {
            let same = match known {
                true => same_plain(p, identity, &head.id)?,
                false => None,
            };
            let metadata = identify_plain(p, identity, head, same)?;
            identified.plain_resources.push(metadata);
        }
    }
    Ok(())
}

fn identify_process(
    p: &mut Processing,
    identity: &Identity<'_>,
    process: &model::Process,
    same: Option<Same>,
) -> Result<values::ProcessMetadata> {
    let (version, key) = match same {
        Some(same) => (same.version, same.key),
        None => (
            processes::next_version(p.txn, &p.tenant, &process.id)?,
            p.next_key()?,
        ),
    };
    Ok(values::ProcessMetadata {
        bpmn_process_id: process.id.to_string(),
        version,
        process_definition_key: key.0,
        resource_name: identity.resource_name.to_owned(),
        checksum: identity.checksum.to_vec(),
        duplicate: same.is_some(),
        version_tag: tag(process.version_tag.as_deref()),
        has_zeebe_order: order::is_zeebes(p),
        deployment_key: brought_by(identity, same),
    })
}

fn identify_requirements(
    p: &mut Processing,
    identity: &Identity<'_>,
    model: &skep_dmn::Model,
    same: Option<Same>,
) -> Result<values::DecisionRequirementsMetadata> {
    let (version, key) = match same {
        Some(same) => (same.version, same.key),
        None => {
            let version = decisions::next_requirements_version(p.txn, &p.tenant, model.id())?;
            (version, p.next_key()?)
        }
    };
    Ok(values::DecisionRequirementsMetadata {
        decision_requirements_id: model.id().to_owned(),
        decision_requirements_name: model.name().to_owned(),
        version,
        decision_requirements_key: key.0,
        namespace: model.namespace().to_owned(),
        resource_name: identity.resource_name.to_owned(),
        checksum: identity.checksum.to_vec(),
        duplicate: same.is_some(),
    })
}

/// A new version of a graph creates a new version of each of its decisions.
fn identify_decision(
    p: &mut Processing,
    identity: &Identity<'_>,
    graph: &values::DecisionRequirementsMetadata,
    decision: &skep_dmn::Decision<'_>,
) -> Result<values::DecisionMetadata> {
    let requirements = Key(graph.decision_requirements_key);
    let mut metadata = values::DecisionMetadata {
        decision_id: decision.id().to_owned(),
        decision_name: decision.name().to_owned(),
        version: 1,
        decision_key: Key::NONE.0,
        decision_requirements_id: graph.decision_requirements_id.clone(),
        decision_requirements_key: requirements.0,
        duplicate: graph.duplicate,
        version_tag: tag(decision.version_tag()),
        deployment_key: identity.deployment.0,
    };
    if graph.duplicate {
        let mut deployed = decisions::of_requirements(p.txn, requirements)?.into_iter();
        if let Some(same) = deployed.find(|other| other.decision_id == decision.id()) {
            metadata.version = same.version;
            metadata.decision_key = same.decision_key;
            metadata.deployment_key = same.deployment_key;
            return Ok(metadata);
        }
    }
    metadata.version = decisions::next_version(p.txn, &p.tenant, decision.id())?;
    metadata.decision_key = p.next_key()?.0;
    Ok(metadata)
}

fn identify_form(
    p: &mut Processing,
    identity: &Identity<'_>,
    form: &FormHead,
    same: Option<Same>,
) -> Result<values::FormMetadata> {
    let (version, key) = match same {
        Some(same) => (same.version, same.key),
        None => (
            forms::next_version(p.txn, &p.tenant, form.id())?,
            p.next_key()?,
        ),
    };
    Ok(values::FormMetadata {
        form_id: form.id().to_owned(),
        version,
        form_key: key.0,
        resource_name: identity.resource_name.to_owned(),
        checksum: identity.checksum.to_vec(),
        duplicate: same.is_some(),
        version_tag: tag(form.version_tag.as_deref()),
        deployment_key: brought_by(identity, same),
    })
}

fn identify_plain(
    p: &mut Processing,
    identity: &Identity<'_>,
    head: &ResourceHead,
    same: Option<Same>,
) -> Result<values::ResourceMetadata> {
    let (version, key) = match same {
        Some(same) => (same.version, same.key),
        None => (
            plain_resources::next_version(p.txn, &p.tenant, &head.id)?,
            p.next_key()?,
        ),
    };
    Ok(values::ResourceMetadata {
        resource_id: head.id.clone(),
        version,
        resource_key: key.0,
        resource_name: identity.resource_name.to_owned(),
        checksum: identity.checksum.to_vec(),
        duplicate: same.is_some(),
        version_tag: tag(head.version_tag.as_deref()),
        deployment_key: brought_by(identity, same),
    })
}

fn tag(given: Option<&str>) -> String {
    given.unwrap_or_default().to_owned()
}
