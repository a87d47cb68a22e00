//! Processes, decisions, forms and other files, with their keys and versions.
//!
//! **Invariants**
//! - The definitions of partition 1 are written for every partition. Each difference is reported.
//! - If the latest version of an id is refused, it has no latest version: no older one takes its place.
//! - Only one resource at a time is in memory, apart from a bounded cache of compiled models.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::Supported;
use skep_engine::import::{self, DefinitionType, Deployed, Model};
use skep_protocol::{Key, Tenant, values};

use super::Conversion;
use crate::error::{ImportError, Result};
use crate::format::{Record, Row, RowKey, fields, tables};
use crate::limits::MODEL_CACHE_BYTES;
use crate::output::Rows;
use crate::report::Subject;
use crate::source::Partition;

/// A definition without its resource.
struct Definition {
    key: Key,
    tenant: Tenant,
    deployed: Deployed,
    source: RowKey,
    /// Whether Skep can execute it.
    is_valid: bool,
}

impl Definition {
    /// Its type, id and version.
    fn name(&self) -> (DefinitionType, &str, i32) {
        match &self.deployed {
            Deployed::Process(it) => (DefinitionType::Process, &it.bpmn_process_id, it.version),
            Deployed::Requirements(it) => (
                DefinitionType::Requirements,
                &it.decision_requirements_id,
                it.version,
            ),
            Deployed::Decision(it) => (DefinitionType::Decision, &it.decision_id, it.version),
            Deployed::Form(it) => (DefinitionType::Form, &it.form_id, it.version),
            Deployed::File(it) => (DefinitionType::File, &it.resource_id, it.version),
        }
    }

    /// The version tag of a type that can be refused.
    fn tag(&mut self) -> Option<&mut String> {
        match &mut self.deployed {
            Deployed::Process(it) => Some(&mut it.version_tag),
            Deployed::Decision(it) => Some(&mut it.version_tag),
            Deployed::Requirements(_) | Deployed::Form(_) | Deployed::File(_) => None,
        }
    }

    /// The deployment, name and checksum of its resource.
    fn resource(&mut self) -> Option<(&mut i64, &str, &[u8])> {
        match &mut self.deployed {
            Deployed::Process(it) => {
                Some((&mut it.deployment_key, &it.resource_name, &it.checksum))
            }
            Deployed::Requirements(it) => {
                Some((&mut it.deployment_key, &it.resource_name, &it.checksum))
            }
            Deployed::Form(it) => Some((&mut it.deployment_key, &it.resource_name, &it.checksum)),
            Deployed::File(it) => Some((&mut it.deployment_key, &it.resource_name, &it.checksum)),
            Deployed::Decision(_) => None,
        }
    }
}

fn known_fields(of: DefinitionType) -> fields::Fields {
    match of {
        DefinitionType::Process => fields::PROCESS,
        DefinitionType::Requirements => fields::REQUIREMENTS,
        DefinitionType::Decision => fields::DECISION,
        DefinitionType::Form => fields::FORM,
        DefinitionType::File => fields::RESOURCE,
    }
}

fn decode(of: DefinitionType, table: u64, row: &Row) -> Result<Definition> {
    let record = row.record(known_fields(of))?;
    let (key, tenant) = (row.last_key()?, record.tenant()?);
    // Zeebe records the deployment from 8.6 on. Before that, each definition gets one of its own.
    let deployment = Some(record.number_or("deploymentKey", -1)?).filter(|&it| it > 0);
    let deployed = deployed(of, &record, key, deployment.unwrap_or(key.0))?;
    let source = RowKey {
        table,
        bytes: row.key.clone(),
    };
    Ok(Definition {
        key,
        tenant,
        deployed,
        source,
        is_valid: true,
    })
}

fn deployed(
    of: DefinitionType,
    record: &Record<'_>,
    key: Key,
    deployment_key: i64,
) -> Result<Deployed> {
    let tenant = record.tenant()?.stored().to_owned();
    let version_tag = record.text_or_empty("versionTag")?;
    let resource_name = record.text_or_empty("resourceName")?;
    let checksum = || record.bytes("resource").map(import::checksum);
    // Struct literals for values that all have these fields.
    macro_rules! with_resource {
        ($value:ident { $($fields:tt)* }) => {
            values::$value { tenant, resource_name, deployment_key, checksum: checksum()?, $($fields)* ..Default::default() }
        };
    }
    Ok(match of {
        DefinitionType::Process => {
            // A deletion sets PENDING_DELETION and removes the row in one transaction. In a stored
            // row, the mark has leaked from an earlier deletion to a version that Zeebe executes.
            let states = [
                ("", false),
                ("ACTIVE", false),
                ("PENDING_DELETION", false),
                ("DRAINING", true),
            ];
            if record.variant("state", &states)? {
                let way_on = tables::END_INSTANCES;
                let problem = format!("process definition {key} is being deleted. {way_on}");
                return Err(ImportError::Refused(problem));
            }
            Deployed::Process(with_resource!(Process {
                bpmn_process_id: record.text("bpmnProcessId")?,
                version: record.number("version")?,
                process_definition_key: key.0,
                version_tag,
                is_whole: true,
                has_zeebe_order: true,
            }))
        }
        DefinitionType::Requirements => {
            Deployed::Requirements(with_resource!(DecisionRequirements {
                decision_requirements_id: record.text("decisionRequirementsId")?,
                decision_requirements_name: record.text("decisionRequirementsName")?,
                version: record.number("decisionRequirementsVersion")?,
                decision_requirements_key: key.0,
            }))
        }
        DefinitionType::Decision => Deployed::Decision(values::Decision {
            decision_id: record.text("decisionId")?,
            decision_name: record.text("decisionName")?,
            version: record.number("version")?,
            decision_key: key.0,
            decision_requirements_id: record.text("decisionRequirementsId")?,
            decision_requirements_key: record.number("decisionRequirementsKey")?,
            deployment_key,
            version_tag,
            tenant,
        }),
        DefinitionType::Form => Deployed::Form(with_resource!(Form {
            form_id: record.text("formId")?,
            version: record.number("version")?,
            form_key: key.0,
            version_tag,
        })),
        DefinitionType::File => Deployed::File(with_resource!(Resource {
            resource_id: record.text("resourceId")?,
            version: record.number("version")?,
            resource_key: key.0,
            version_tag,
        })),
    })
}

fn take_all(partition: &Partition) -> Result<BTreeMap<Key, Definition>> {
    let mut all = BTreeMap::new();
    for (of, table) in [
        (DefinitionType::Process, partition.moved.processes),
        (DefinitionType::Requirements, partition.moved.requirements),
        (DefinitionType::Decision, partition.moved.decisions),
        (DefinitionType::Form, tables::FORMS),
        (DefinitionType::File, tables::RESOURCES),
    ] {
        for row in partition.scan(&RowKey::new(table)) {
            let row = row?;
            partition.mark_taken(&row);
            let definition = decode(of, table, &row)?;
            if all.insert(definition.key, definition).is_some() {
                return Err(row.damaged("another definition has this key"));
            }
        }
    }
    Ok(all)
}

/// The highest assigned version of each id, also of deleted ones.
type Highest = BTreeMap<(Tenant, DefinitionType, String), i32>;

fn take_versions(partition: &Partition, highest: &mut Highest) -> Result<()> {
    for (of, table) in [
        (DefinitionType::Process, partition.moved.process_versions),
        (DefinitionType::Form, tables::FORM_VERSIONS),
        (DefinitionType::File, tables::RESOURCE_VERSIONS),
    ] {
        for row in partition.take_all(&RowKey::new(table))? {
            let [tenant, id] = match partition.moved.has_tenants {
                true => row.key_texts(0)?,
                false => ["", row.key_texts::<1>(0)?[0]],
            };
            let tenant = Tenant::parse(tenant).map_err(|_| row.damaged("invalid tenant"))?;
            let version = row.record(fields::COUNTER)?.number("nextValue")?;
            let known = highest.entry((tenant, of, id.to_owned())).or_default();
            *known = (*known).max(version);
        }
    }
    Ok(())
}

/// The definitions of the cluster.
pub(super) struct Definitions<'a> {
    first: &'a Partition,
    all: BTreeMap<Key, Definition>,
    /// Definitions that only other partitions still have.
    deleted: BTreeSet<Key>,
    /// The latest version of each process.
    pub latest: Vec<Key>,
    models: BTreeMap<Key, Model>,
    model_bytes: usize,
}

impl<'a> Definitions<'a> {
    pub fn convert(conversion: &mut Conversion<'a>) -> Result<Definitions<'a>> {
        let partitions = &conversion.cluster.partitions;
        let mut definitions = Definitions {
            first: &partitions[0],
            all: take_all(&partitions[0])?,
            deleted: BTreeSet::new(),
            latest: Vec::new(),
            models: BTreeMap::new(),
            model_bytes: 0,
        };
        let mut highest = Highest::new();
        for partition in partitions {
            if partition.id > 1 {
                definitions.compare(conversion, partition)?;
            }
            take_versions(partition, &mut highest)?;
        }
        definitions.validate(conversion)?;
        definitions.remove_superseded_tags();
        definitions.write_resources(conversion)?;
        definitions.write(conversion, highest)?;
        Ok(definitions)
    }

    /// Zeebe can lose a deployment or a deletion on its way to a partition.
    fn compare(&mut self, conversion: &mut Conversion<'_>, partition: &Partition) -> Result<()> {
        let (mut theirs, number) = (take_all(partition)?, partition.id);
        for (&key, ours) in &self.all {
            let (_, id, version) = ours.name();
            match theirs.remove(&key) {
                Some(same) if same.deployed == ours.deployed => {}
                Some(_) => {
                    return Err(ImportError::Refused(format!(
                        "partitions 1 and {number} differ in definition {key}, version {version} of '{id}'. Give the directories of one cluster"
                    )));
                }
                None => {
                    let reason = format!(
                        "partition {number} lacks it. If the directories are of one cluster, --skip-refused imports it from partition 1"
                    );
                    conversion.refuse(Subject::Definition, &ours.tenant, id, reason, key);
                }
            }
        }
        for (key, extra) in theirs {
            let reason = format!("partition 1 has deleted it, but partition {number} has not");
            conversion.refuse(
                Subject::Definition,
                &extra.tenant,
                extra.name().1,
                reason,
                key,
            );
            self.deleted.insert(key);
        }
        Ok(())
    }

    fn content(&self, definition: &Definition) -> Result<Vec<u8>> {
        let row = self.first.get(definition.source.clone())?;
        let row = row.expect("the source does not change");
        let record = row.record(known_fields(definition.name().0))?;
        Ok(record.bytes("resource")?.to_vec())
    }

    /// Compiles all models, and refuses those that Skep cannot execute.
    fn validate(&mut self, conversion: &mut Conversion<'_>) -> Result<()> {
        let mut graphs: BTreeMap<i64, Vec<Key>> = BTreeMap::new();
        for definition in self.all.values() {
            conversion.check_key(1, definition.key)?;
            if let Deployed::Decision(decision) = &definition.deployed {
                graphs
                    .entry(decision.decision_requirements_key)
                    .or_default()
                    .push(definition.key);
            }
        }
        for key in Vec::from_iter(self.all.keys().copied()) {
            let (definition, mut keys) = (&self.all[&key], vec![key]);
            let problem = match &definition.deployed {
                Deployed::Process(process) => compile(process, &self.content(definition)?).err(),
                Deployed::Requirements(_) => {
                    keys.extend(graphs.remove(&key.0).unwrap_or_default());
                    self.complete_graph(key, &keys[1..])?.err()
                }
                Deployed::Decision(_) | Deployed::Form(_) | Deployed::File(_) => None,
            };
            let Some(problem) = problem else { continue };
            let definition = &self.all[&key];
            let (_, id, version) = definition.name();
            let problem = Vec::from_iter(problem.split_whitespace()).join(" ");
            let reason = format!(
                "Skep cannot execute version {version}: {problem}. Starts and calls that would choose it fail until you deploy a new version"
            );
            conversion.refuse(Subject::Definition, &definition.tenant, id, reason, key);
            for key in keys {
                self.all.entry(key).and_modify(|it| it.is_valid = false);
            }
        }
        match graphs.first_key_value() {
            None => Ok(()),
            Some((graph, decisions)) => Err(ImportError::Damaged(format!(
                "decision {} lacks its decision requirements {graph}",
                decisions[0]
            ))),
        }
    }

    /// Compiles a graph, and adds what Zeebe does not store with it.
    fn complete_graph(
        &mut self,
        key: Key,
        decisions: &[Key],
    ) -> Result<std::result::Result<(), String>> {
        let content = self.content(&self.all[&key])?;
        let mut ids = BTreeSet::new();
        let mut deployment = key.0;
        for decision in decisions {
            if let Deployed::Decision(decision) = &self.all[decision].deployed {
                ids.insert(decision.decision_id.clone());
                if decision.deployment_key != decision.decision_key {
                    deployment = decision.deployment_key;
                }
            }
        }
        let Some(Deployed::Requirements(graph)) = self.all.get_mut(&key).map(|it| &mut it.deployed)
        else {
            unreachable!("{key} is a graph");
        };
        let model = match skep_dmn::Model::parse(
            &graph.resource_name,
            &content,
            skep_dmn::Dialect::Zeebe,
        ) {
            Ok(model) => model,
            Err(rejection) => return Ok(Err(rejection.to_string())),
        };
        (graph.namespace, graph.deployment_key) = (model.namespace().to_owned(), deployment);
        let modelled = BTreeSet::from_iter(model.decisions().map(|it| it.id().to_owned()));
        Ok(match modelled.symmetric_difference(&ids).next() {
            Some(id) => Err(format!(
                "the model and Zeebe's state disagree about decision '{id}'"
            )),
            None => Ok(()),
        })
    }

    /// A binding by tag must fail, not choose an older version than Zeebe would have.
    fn remove_superseded_tags(&mut self) {
        let mut refused = BTreeSet::new();
        // Keys rise with versions.
        for definition in self.all.values_mut().rev() {
            let (of, id, _) = definition.name();
            let (name, is_valid) = (
                (definition.tenant.clone(), of, id.to_owned()),
                definition.is_valid,
            );
            let Some(tag) = definition.tag() else {
                continue;
            };
            let tagged = (name, tag.clone());
            if !is_valid {
                refused.insert(tagged);
            } else if refused.contains(&tagged) {
                tag.clear();
            }
        }
    }

    fn write_resources(&mut self, conversion: &mut Conversion<'_>) -> Result<()> {
        // The checksum, first definition and number of definitions of each resource.
        let mut resources: BTreeMap<(i64, String), (Vec<u8>, Key, u32)> = BTreeMap::new();
        for (&key, definition) in self.all.iter_mut().filter(|(_, it)| it.is_valid) {
            let Some((deployment, name, checksum)) = definition.resource() else {
                continue;
            };
            // Zeebe allows different files with one name in a deployment.
            let namesake = resources.get(&(*deployment, name.to_owned()));
            if namesake.is_some_and(|(other, ..)| other != checksum) {
                *deployment = key.0;
            }
            let entry = resources.entry((*deployment, name.to_owned()));
            entry.or_insert_with(|| (checksum.to_vec(), key, 0)).2 += 1;
        }
        for ((deployment, name), (_, first, count)) in resources {
            let (mut rows, content) = (Rows::default(), self.content(&self.all[&first])?);
            import::resource(&mut rows, Key(deployment), &name, &content, count);
            for partition in &conversion.cluster.partitions {
                conversion.write(partition.id, &rows)?;
            }
        }
        Ok(())
    }

    fn write(&mut self, conversion: &mut Conversion<'_>, mut highest: Highest) -> Result<()> {
        let (mut rows, mut seen) = (Rows::default(), BTreeSet::new());
        let mut by_version = Vec::from_iter(self.all.values());
        by_version.sort_by_key(|it| it.name().2);
        let latest = by_version
            .into_iter()
            .map(|it| ((&it.tenant, it.name().0, it.name().1), it));
        for ((tenant, of, id), latest) in BTreeMap::from_iter(latest) {
            if of == DefinitionType::Process {
                conversion.process(tenant, id);
                self.latest.push(latest.key);
            }
            if !latest.is_valid {
                import::reserve_versions(&mut rows, tenant, (of, id), latest.name().2)?;
            }
        }
        for definition in self.all.values() {
            let ((of, id, version), tenant) = (definition.name(), &definition.tenant);
            if version < 1 || !seen.insert((tenant, of, id, version)) {
                return Err(ImportError::Refused(format!(
                    "definition {} repeats version {version} of '{id}'. Delete one of the two in Zeebe",
                    definition.key
                )));
            }
            let known = highest
                .entry((tenant.clone(), of, id.to_owned()))
                .or_default();
            *known = version.max(*known);
            if !definition.is_valid {
                continue;
            }
            import::definition(&mut rows, tenant, &definition.deployed)?;
            match of {
                DefinitionType::Process => {
                    conversion.totals.processes += 1;
                    conversion.process(tenant, id).versions += 1;
                }
                DefinitionType::Decision => conversion.totals.decisions += 1,
                DefinitionType::Form => conversion.totals.forms += 1,
                DefinitionType::File => conversion.totals.resources += 1,
                DefinitionType::Requirements => {}
            }
        }
        for ((tenant, of, id), version) in &highest {
            import::reserve_versions(&mut rows, tenant, (*of, id), *version)?;
        }
        let partitions = &conversion.cluster.partitions;
        partitions
            .iter()
            .try_for_each(|it| conversion.write(it.id, &rows))
    }

    /// Whether Zeebe has a definition, even if it is refused.
    pub fn exists(&self, key: Key) -> bool {
        self.all.contains_key(&key) || self.deleted.contains(&key)
    }

    /// A converted process with its tenant.
    pub fn model(&mut self, key: Key) -> Result<Option<(Tenant, Model)>> {
        let Some(definition) = self.all.get(&key).filter(|it| it.is_valid) else {
            return Ok(None);
        };
        let Deployed::Process(process) = &definition.deployed else {
            return Ok(None);
        };
        if !self.models.contains_key(&key) {
            let content = self.content(definition)?;
            if self.model_bytes > MODEL_CACHE_BYTES {
                (self.models, self.model_bytes) = (BTreeMap::new(), 0);
            }
            self.model_bytes += content.len();
            let model = compile(process, &content).expect("it was compiled before");
            self.models.insert(key, model);
        }
        Ok(Some((definition.tenant.clone(), self.models[&key].clone())))
    }
}

fn compile(process: &values::Process, content: &[u8]) -> std::result::Result<Model, String> {
    let model = Model::compile(process, content)?;
    let problems = skep_bpmn::unsupported(model.process(), &Supported::by_the_engine());
    match problems.is_empty() {
        true => Ok(model),
        false => Err(skep_bpmn::Rejection::invalid(&process.resource_name, problems).to_string()),
    }
}
