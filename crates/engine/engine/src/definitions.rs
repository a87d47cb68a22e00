//! Compiled processes and decisions, by key. They are compiled from the resource in the state when
//! they are first needed.
//!
//! **Invariant**: everything here can be derived from the state, so dropping it only costs time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use skep_bpmn::model;
use skep_protocol::{Key, Name, Tenant, values};
use skep_state::{Read, StateError};

use crate::compiled::Compiled;
use crate::limits;
use crate::result::Result;
use crate::tables::{decisions, processes};

/// A deployed process with its compiled model.
#[derive(Debug)]
pub(crate) struct Definition {
    /// Its key.
    pub key: Key,
    /// Its tenant, and that of its instances.
    pub tenant: Tenant,
    /// Version of its process id.
    pub version: i32,
    /// The deployment that created it.
    pub deployment: Key,
    /// Whether it contains anything that can be compensated.
    pub has_compensation: bool,
    /// The variables that conditions of events in its instances read.
    pub condition_variables: BTreeSet<Box<str>>,
    /// Whether it will be deleted when its last instance has ended.
    pub is_deleting: bool,
    /// The ids of the call activities of all processes in its resource, sorted.
    pub call_activities: Vec<Arc<str>>,
    process: model::Process,
}

impl Deref for Definition {
    type Target = model::Process;

    fn deref(&self) -> &model::Process {
        &self.process
    }
}

/// A deployed decision requirements graph with its compiled decisions.
#[derive(Debug)]
pub(crate) struct DecisionDefinition {
    /// The compiled decisions.
    pub model: skep_dmn::Model,
    /// The deployed decisions, by decision id.
    pub decisions: BTreeMap<String, values::Decision>,
}

/// A cache of compiled definitions.
#[derive(Debug)]
pub(crate) struct Definitions {
    processes: Compiled<Definition>,
    decisions: Compiled<DecisionDefinition>,
}

impl Default for Definitions {
    fn default() -> Definitions {
        Definitions::new(
            limits::COMPILED_PROCESSES_MAX,
            limits::COMPILED_RESOURCE_BYTES_MAX,
        )
    }
}

impl Definitions {
    /// Creates a cache for at most this many definitions of each kind, and this many bytes of their
    /// resources.
    pub fn new(definitions_max: usize, resource_bytes_max: usize) -> Definitions {
        Definitions {
            processes: Compiled::new(definitions_max, resource_bytes_max),
            decisions: Compiled::new(definitions_max, resource_bytes_max),
        }
    }

    /// Forgets all definitions.
    pub fn clear(&mut self) {
        self.processes.clear();
        self.decisions.clear();
    }

    /// The process with this key.
    pub fn process(&mut self, state: &dyn Read, key: Key) -> Result<Option<Arc<Definition>>> {
        if let Some(definition) = self.processes.get(key) {
            return Ok(Some(definition));
        }
        let Some(stored) = processes::get(state, key)? else {
            return Ok(None);
        };
        let (definition, resource_bytes) = compile(state, &stored)?;
        Ok(Some(self.processes.keep(key, definition, resource_bytes)))
    }

    /// The tenant and id of the process with this key. This never compiles, so it is safe for
    /// banned instances and after a panic.
    pub fn tenant_and_id(&mut self, state: &dyn Read, key: Key) -> Result<Option<(Tenant, Name)>> {
        if let Some(compiled) = self.processes.get(key) {
            return Ok(Some((compiled.tenant.clone(), (&compiled.id).into())));
        }
        let stored = processes::get(state, key)?;
        Ok(stored.map(|it| (Tenant::from_stored(&it.tenant), it.bpmn_process_id.into())))
    }

    /// The decision requirements graph with this key.
    pub fn decisions(
        &mut self,
        state: &dyn Read,
        key: Key,
    ) -> Result<Option<Arc<DecisionDefinition>>> {
        if let Some(definition) = self.decisions.get(key) {
            return Ok(Some(definition));
        }
        let Some(stored) = decisions::requirements(state, key)? else {
            return Ok(None);
        };
        let (definition, resource_bytes) = compile_decisions(state, &stored)?;
        Ok(Some(self.decisions.keep(key, definition, resource_bytes)))
    }

    /// Removes a definition that has changed or was deleted.
    pub fn forget(&mut self, key: Key) {
        self.processes.forget(key);
        self.decisions.forget(key);
    }

    /// The latest version of a process id.
    pub fn latest(
        &mut self,
        state: &dyn Read,
        tenant: &Tenant,
        bpmn_process_id: &str,
    ) -> Result<Option<Arc<Definition>>> {
        match processes::latest(state, tenant, bpmn_process_id)? {
            Some(version) => self.process(state, version.key()),
            None => Ok(None),
        }
    }

    /// A specific version of a process id.
    pub fn version(
        &mut self,
        state: &dyn Read,
        tenant: &Tenant,
        bpmn_process_id: &str,
        version: i32,
    ) -> Result<Option<Arc<Definition>>> {
        match processes::version(state, tenant, bpmn_process_id, version)? {
            Some(version) => self.process(state, version.key()),
            None => Ok(None),
        }
    }
}

/// Compiles a deployed process again. It was compiled during the deployment, so this fails only if
/// the state is damaged, or if this release refuses what an earlier one accepted.
fn compile(state: &dyn Read, stored: &values::Process) -> Result<(Definition, usize)> {
    let corrupt = |reason: String| {
        let place = format!(
            "process definition {} ('{}')",
            stored.process_definition_key, stored.bpmn_process_id
        );
        refused(place, reason)
    };
    let deployment = Key(stored.deployment_key);
    let resource = processes::resource(state, deployment, &stored.resource_name)?
        .ok_or_else(|| corrupt("its resource is missing".to_owned()))?;
    let definition = Definition::compile(stored, &resource).map_err(corrupt)?;
    Ok((definition, resource.len()))
}

impl Definition {
    /// Compiles a definition from its resource.
    pub fn compile(
        stored: &values::Process,
        resource: &[u8],
    ) -> std::result::Result<Definition, String> {
        let all = skep_bpmn::parse(&stored.resource_name, resource)
            .map_err(|rejection| rejection.to_string())?;
        let mut call_activities: Vec<_> = all
            .iter()
            .flat_map(|process| &process.elements)
            .filter(|element| matches!(element.kind, model::ElementKind::CallActivity(_)))
            .map(|element| Arc::clone(&element.id))
            .collect();
        call_activities.sort_unstable();
        let mut process = all
            .into_iter()
            .find(|process| *process.id == *stored.bpmn_process_id)
            .ok_or("its resource does not hold it")?;
        if !stored.is_whole {
            // Its instances go on as they were deployed.
            process.leave_out_additions();
        }
        if stored.has_zeebe_order {
            process.use_zeebe_order();
        }
        Ok(Definition {
            key: Key(stored.process_definition_key),
            tenant: Tenant::from_stored(&stored.tenant),
            version: stored.version,
            deployment: Key(stored.deployment_key),
            has_compensation: has_compensation(&process),
            condition_variables: condition_variables(&process),
            is_deleting: stored.is_deleting,
            call_activities,
            process,
        })
    }
}

/// Compiles a deployed decision requirements graph again.
fn compile_decisions(
    state: &dyn Read,
    stored: &values::DecisionRequirements,
) -> Result<(DecisionDefinition, usize)> {
    let corrupt = |reason: String| {
        let place = format!(
            "decision requirements {} ('{}')",
            stored.decision_requirements_key, stored.decision_requirements_id
        );
        refused(place, reason)
    };
    let deployment = Key(stored.deployment_key);
    let resource = processes::resource(state, deployment, &stored.resource_name)?
        .ok_or_else(|| corrupt("its resource is missing".to_owned()))?;
    let name = &stored.resource_name;
    let model = skep_dmn::Model::parse(name, &resource, skep_dmn::Dialect::Zeebe)
        .map_err(|rejection| corrupt(rejection.to_string()))?;
    let key = Key(stored.decision_requirements_key);
    let decisions = decisions::of_requirements(state, key)?
        .into_iter()
        .map(|decision| (decision.decision_id.clone(), decision))
        .collect();
    Ok((DecisionDefinition { model, decisions }, resource.len()))
}

/// The error for a definition that was accepted during the deployment, but can no longer be
/// compiled.
fn refused(place: String, reason: String) -> StateError {
    StateError::Corrupt {
        place,
        reason,
        mend:
            "Run the version that accepted this deployment, or restore the partition from a backup"
                .to_owned(),
    }
}

/// Start events of the process itself wait for nobody.
fn condition_variables(process: &model::Process) -> BTreeSet<Box<str>> {
    let is_start = |element: &model::Element| {
        element.flow_scope == Some(model::Process::ROOT)
            && matches!(element.kind, model::ElementKind::StartEvent(_))
    };
    let elements = process.elements.iter().filter(|one| !is_start(one));
    let read = elements.filter_map(|element| match element.trigger() {
        Some(model::Trigger::Condition(condition)) => Some(condition.expression.variables()),
        _ => None,
    });
    read.flatten().cloned().collect()
}

fn has_compensation(process: &model::Process) -> bool {
    let mut elements = process.elements.iter();
    elements.any(|element| matches!(element.trigger(), Some(model::Trigger::Compensation(_))))
}
