//! Finds the instances that a deployment has touched, and the commands that repair them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use http::Method;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::{Value, json};
use skep_protocol::Tenant;

use super::migrated::Migrated;
use super::{INSTANCE, name, versions};
use crate::failure::Failure;
use crate::rest::{Api, KEYS, field, text_of};
use crate::text::{argument, counted, line};

/// How many keys of a group are printed; `--json` has all.
const NAMED_KEYS: usize = 5;

/// What a deployment has touched, as far as the caller may see it.
#[derive(Default, Serialize)]
pub struct Touched {
    groups: Vec<Group>,
    /// What running instances lose with the deployment.
    pub warnings: Vec<String>,
    /// Rewinds come first: one would take a migration back.
    commands: Vec<String>,
    #[serde(skip)]
    migrations: Vec<String>,
    /// The option that names the tenant in commands.
    #[serde(skip)]
    tenant: String,
}

/// Instances that have used a version in the same way.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Group {
    resource_key: String,
    /// `RUNNING`, `ENDED`, `LEFT`, `EVALUATED` or `TASK`.
    relation: &'static str,
    process_instance_keys: BTreeSet<String>,
    #[serde(skip)]
    words: String,
}

/// For each instance, the first element that has evaluated a decision: its start and its id.
type Evaluations = BTreeMap<String, (String, String)>;

impl Touched {
    /// Searches the index.
    pub async fn find(api: &Api, deployment: &Value) -> Result<Touched, Failure> {
        let mut touched = Touched::default();
        if deployment["tenantId"] != Tenant::DEFAULT_ID {
            touched.tenant = format!(" --tenant={}", word(&text_of(deployment, "tenantId")));
        }
        let mut evaluations = Evaluations::new();
        for version in versions(deployment) {
            match field(version, "resourceType") {
                Some("PROCESS") => touched.process(api, version, deployment).await?,
                Some("DECISION") => touched.decision(api, version, &mut evaluations).await?,
                Some("FORM") => touched.form(api, version).await?,
                _ => {}
            }
        }
        let mut by_element = BTreeMap::<String, (String, Vec<String>)>::new();
        for (instance, (start, element)) in evaluations {
            let entry = by_element.entry(element);
            let (after, instances) = entry.or_insert_with(|| (start.clone(), Vec::new()));
            *after = start.min(after.clone());
            instances.push(instance);
        }
        for (element, (after, instances)) in by_element {
            for keys in instances.chunks(KEYS) {
                touched.commands.push(format!(
                    "skep instances rewind {} --before-element={} --after {after}{}",
                    keys.join(" "),
                    word(&element),
                    touched.tenant
                ));
            }
        }
        touched.commands.append(&mut touched.migrations);
        Ok(touched)
    }

    /// The report for people.
    pub fn text(&self) -> String {
        let mut text = match self.groups.is_empty() {
            true => "It has touched no instance that you can see.\n".to_owned(),
            false => "It has touched:\n".to_owned(),
        };
        for group in &self.groups {
            let keys = &group.process_instance_keys;
            let named = Vec::from_iter(keys.iter().take(NAMED_KEYS).map(String::as_str)).join(" ");
            let more = if keys.len() > NAMED_KEYS {
                " … (--json has all)"
            } else {
                ""
            };
            let count = counted(keys.len(), "instance");
            text.push_str(&format!("  {count} {}: {named}{more}\n", group.words));
        }
        if !self.commands.is_empty() {
            text.push_str(
                "\nAfter the undo, repair them in this order. Each command has --dry-run:\n",
            );
            text.extend(self.commands.iter().map(|it| format!("  {it}\n")));
        }
        text
    }

    fn add(
        &mut self,
        version: &Value,
        (relation, words): (&'static str, &str),
        keys: BTreeSet<String>,
    ) {
        if !keys.is_empty() {
            self.groups.push(Group {
                resource_key: text_of(version, "resourceKey"),
                relation,
                process_instance_keys: keys,
                words: format!("{words} {}", name(version)),
            });
        }
    }

    async fn process(
        &mut self,
        api: &Api,
        version: &Value,
        deployment: &Value,
    ) -> Result<(), Failure> {
        let (mut running, mut ended) = (BTreeSet::new(), BTreeSet::new());
        let take = |page: Vec<Value>| {
            for instance in page {
                match instance["endDate"].is_string() {
                    true => ended.insert(text_of(&instance, INSTANCE)),
                    false => running.insert(text_of(&instance, INSTANCE)),
                };
            }
            true
        };
        let filter = json!({"processDefinitionKey": version["resourceKey"]});
        api.each_page("/process-instances/search", &filter, take)
            .await?;
        let process = word(&format!("process:{}", text_of(version, "resourceId")));
        let selection = format!("{process} version:{}{}", version["version"], self.tenant);
        let on_it = &running | &ended;
        let migrated = Migrated::find(api, version, deployment, &on_it).await?;
        self.rewind_to(&migrated.arrivals);
        if !running.is_empty() {
            let tagged = version["tagReplacementVersion"].as_i64();
            if let Some(other) = tagged.or(version["replacementVersion"].as_i64()) {
                let command =
                    format!("skep instances migrate {selection} --to-version {other} --renew");
                self.migrations.push(command);
            }
            let path = format!(
                "/process-definitions/{}/xml",
                text_of(version, "resourceKey")
            );
            let xml = api.command(Method::GET, &path, &Value::Null).await??;
            let bound = bound_elements(&xml, &text_of(version, "resourceId")).unwrap_or_default();
            if !bound.is_empty() {
                self.warnings.push(format!(
                    "Until they are migrated, instances of {} ({} running) get an incident at elements that are bound to the deployment: {}",
                    name(version),
                    running.len(),
                    line(&bound.join(", "))
                ));
            }
        }
        if ended.iter().any(|key| !migrated.arrivals.contains_key(key)) {
            self.warnings.push(format!(
                "Instances that have ended on {} stay as they are. To repeat their work, rewind them with --before-element, and then migrate them",
                name(version)
            ));
        }
        if !migrated
            .left
            .iter()
            .all(|key| migrated.arrivals.contains_key(key))
        {
            self.warnings.push(format!(
                "Instances that began on {} and were migrated keep the work that they did there",
                name(version)
            ));
        }
        self.add(version, ("RUNNING", "running on"), running);
        self.add(version, ("ENDED", "that ended on"), ended);
        self.add(version, ("LEFT", "migrated away from"), migrated.left);
        Ok(())
    }

    /// Adds the commands that return instances to just before these times. Those within the same
    /// second share one.
    fn rewind_to(&mut self, times: &BTreeMap<String, Timestamp>) {
        let mut first = Vec::from_iter(times.iter().map(|(key, time)| (*time, key.as_str())));
        first.sort_unstable();
        let seconds = first.chunk_by(|a, b| a.0.as_second() == b.0.as_second());
        for group in seconds.flat_map(|it| it.chunks(KEYS)) {
            let keys = Vec::from_iter(group.iter().map(|it| it.1)).join(" ");
            let (to, tenant) = (group[0].0 - Duration::from_millis(1), &self.tenant);
            (self.commands).push(format!("skep instances rewind {keys} --to {to}{tenant}"));
        }
    }

    async fn decision(
        &mut self,
        api: &Api,
        version: &Value,
        evaluations: &mut Evaluations,
    ) -> Result<(), Failure> {
        const ELEMENT: &str = "elementInstanceKey";
        let (mut instances, mut elements) = (BTreeSet::new(), Vec::new());
        let take = |page: Vec<Value>| {
            // A client's own evaluation has no instance.
            for evaluation in page
                .iter()
                .filter(|it| !text_of(it, INSTANCE).starts_with('-'))
            {
                instances.insert(text_of(evaluation, INSTANCE));
                elements.push(text_of(evaluation, ELEMENT));
            }
            true
        };
        let filter = json!({"decisionDefinitionKey": version["resourceKey"]});
        api.each_page("/decision-instances/search", &filter, take)
            .await?;
        let keys = Vec::from_iter(elements.iter().map(String::as_str));
        let elements = api.by_key("/element-instances/search", json!({}), ELEMENT, &keys);
        // The time of the deployment may be unknown, or later than an activation that was retried.
        for element in elements.await?.values() {
            let found = (text_of(element, "startDate"), text_of(element, "elementId"));
            let entry = evaluations.entry(text_of(element, INSTANCE));
            let first = entry.or_insert_with(|| found.clone());
            *first = found.min(first.clone());
        }
        self.add(version, ("EVALUATED", "that evaluated"), instances);
        Ok(())
    }

    async fn form(&mut self, api: &Api, version: &Value) -> Result<(), Failure> {
        let (mut instances, mut open) = (BTreeSet::new(), 0);
        let take = |page: Vec<Value>| {
            open += page
                .iter()
                .filter(|task| !matches!(field(task, "state"), Some("COMPLETED" | "CANCELED")))
                .count();
            instances.extend(page.iter().map(|task| text_of(task, INSTANCE)));
            true
        };
        let filter = json!({"formKey": version["resourceKey"]});
        api.each_page("/user-tasks/search", &filter, take).await?;
        if open > 0 {
            self.warnings.push(format!(
                "Open tasks ({open}) keep {}, also after a migration, and can be completed",
                name(version)
            ));
        }
        self.add(version, ("TASK", "with a task that has"), instances);
        Ok(())
    }
}

/// An id from a model as a word of a command line.
fn word(id: &str) -> String {
    line(argument(id).trim_start_matches("-- "))
}

/// The ids of a process's elements that take a resource from its own deployment.
fn bound_elements(xml: &[u8], process: &str) -> Option<Vec<String>> {
    let xml = skep_xml::text(xml).ok()?;
    let tree = skep_xml::tree(&xml).ok()?;
    let mut processes = tree.root_element().children();
    let root = processes.find(|node| node.attribute("id") == Some(process))?;
    let bound =
        (root.descendants()).filter(|node| node.attribute("bindingType") == Some("deployment"));
    let ids = bound.filter_map(|node| node.ancestors().skip(1).find_map(|it| it.attribute("id")));
    Some(ids.map(str::to_owned).collect())
}
