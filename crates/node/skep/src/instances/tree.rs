//! `skep instances show`: an instance as a tree of its elements, with what each of them waits for.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;

use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::{Value, json};

use super::arguments::ShowArguments;
use super::wait_hints::WaitHints;
use super::waits;
use crate::addressing::Target;
use crate::failure::Failure;
use crate::rest::view::{View, headline, show};
use crate::rest::{Api, INSTANCES, field, text_of};
use crate::text::line;

/// Elements shown in one scope.
const SHOWN_MAX: usize = 100;
/// Elements of all scopes; the tree leaves out the rest.
const ELEMENTS_MAX: usize = 2_000;
/// Calls of processes within each other.
const DEPTH_MAX: usize = 64;

/// Types of elements that contain others.
const CONTAINERS: [&str; 6] = [
    "PROCESS",
    "SUB_PROCESS",
    "EVENT_SUB_PROCESS",
    "MULTI_INSTANCE_BODY",
    "AD_HOC_SUB_PROCESS",
    "AD_HOC_SUB_PROCESS_INNER_INSTANCE",
];

/// `skep instances show`.
pub async fn instance(target: &Target, arguments: &ShowArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    api.check_tenant(&[INSTANCES], &arguments.key).await?;
    // Wait states have no filter for the tenant.
    let api = api.for_all_tenants();
    show(&arguments.shown, async || {
        let instance = api
            .get(&format!("/process-instances/{}", arguments.key))
            .await?;
        // Of an instance that has ended, its way is all that there is to see.
        let is_ended = !matches!(field(&instance, "state"), Some("ACTIVE" | "SUSPENDED"));
        let mut tree = Tree {
            api: &api,
            is_whole: arguments.all || is_ended,
            left: ELEMENTS_MAX,
            text: String::new(),
            hints: WaitHints::default(),
            omissions: BTreeSet::new(),
        };
        let json = tree.instance(instance, "", 0).await?;
        if tree.left == 0 {
            tree.text
                .push_str("\nThere are more elements than are shown.\n");
        }
        let hints = tree.hints.text(&api, &json["tenantId"]).await;
        Ok(View {
            json,
            text: tree.text + &hints,
            omissions: tree.omissions.into_iter().collect(),
            ..View::default()
        })
    })
    .await
}

/// Builds the text and the JSON of a tree.
struct Tree<'a> {
    api: &'a Api,
    /// Whether elements that have ended are part of it.
    is_whole: bool,
    /// How many more elements may be shown.
    left: usize,
    text: String,
    hints: WaitHints,
    /// What the JSON lacks.
    omissions: BTreeSet<String>,
}

/// What is known about the elements of an instance, by their keys.
struct Known {
    waits: HashMap<String, Vec<Value>>,
    incidents: HashMap<String, Vec<Value>>,
    jobs: HashMap<String, Vec<Value>>,
    joins: Vec<Value>,
}

impl Tree<'_> {
    /// Adds an instance with its elements.
    fn instance<'b>(
        &'b mut self,
        mut instance: Value,
        indent: &'b str,
        depth: usize,
    ) -> BoxFuture<'b, Result<Value, Failure>> {
        async move {
            let key = text_of(&instance, "processInstanceKey");
            let head = heading(&instance);
            _ = writeln!(self.text, "{indent}{head}");
            let indent = format!("{indent}  ");
            if instance["state"] == "SUSPENDED" {
                _ = writeln!(self.text, "{indent}waits to be resumed");
            }
            let own = json!({"processInstanceKey": key});
            let open = json!({"processInstanceKey": key, "state": "ACTIVE"});
            let known = Known {
                waits: self
                    .by_element("element-instances/wait-states", &own)
                    .await?,
                incidents: self.by_element("incidents", &open).await?,
                jobs: self.by_element("jobs", &own).await?,
                joins: self.joins(&instance, &indent).await,
            };
            instance["waitingJoins"] = json!(known.joins);
            self.pending(&mut instance, &key, &known, &indent);
            let elements = self.scope(&key, &known, &indent, depth).await?;
            instance["elements"] = Value::Array(elements);
            Ok(instance)
        }
        .boxed()
    }

    /// The gateways at which tokens wait. They need the partition's leader, so
    /// the tree is also shown without them.
    async fn joins(&mut self, instance: &Value, indent: &str) -> Vec<Value> {
        if field(instance, "endDate").is_some() {
            return Vec::new();
        }
        let key = text_of(instance, "processInstanceKey");
        match self
            .api
            .get(&format!("/process-instances/{key}/waiting-joins"))
            .await
        {
            Ok(answer) => {
                if answer["isTruncated"] == true {
                    self.omit(
                        indent,
                        "not all tokens at joining gateways are shown".to_owned(),
                    );
                }
                answer["items"].as_array().cloned().unwrap_or_default()
            }
            Err(failure) => {
                let reason = line(&failure.to_string());
                self.omit(
                    indent,
                    format!("tokens at joining gateways are not shown: {reason}"),
                );
                Vec::new()
            }
        }
    }

    fn omit(&mut self, indent: &str, what: String) {
        _ = writeln!(self.text, "{indent}({what})");
        self.omissions.insert(what);
    }

    async fn by_element(
        &mut self,
        collection: &str,
        filter: &Value,
    ) -> Result<HashMap<String, Vec<Value>>, Failure> {
        let (path, query) = (format!("/{collection}/search"), json!({"filter": filter}));
        let rows = self.api.list(&path, &query, ELEMENTS_MAX).await?;
        if let Some(share) = rows.share() {
            self.omit("", format!("only {share} {collection} are considered"));
        }
        let mut found: HashMap<String, Vec<Value>> = HashMap::new();
        for item in rows.items {
            let element = text_of(&item, "elementInstanceKey");
            found.entry(element).or_default().push(item);
        }
        Ok(found)
    }

    /// Adds the elements that are directly in a scope.
    fn scope<'b>(
        &'b mut self,
        scope: &'b str,
        known: &'b Known,
        indent: &'b str,
        depth: usize,
    ) -> BoxFuture<'b, Result<Vec<Value>, Failure>> {
        async move {
            if self.left == 0 || depth == DEPTH_MAX {
                self.omissions.insert(format!(
                    "the tree ends at {ELEMENTS_MAX} elements or {DEPTH_MAX} levels"
                ));
                return Ok(Vec::new());
            }
            let mut filter = json!({"elementInstanceScopeKey": scope});
            if !self.is_whole {
                filter["state"] = json!("ACTIVE");
            }
            let query = json!({
                "filter": filter,
                "sort": [{"field": "elementInstanceKey"}],
            });
            let (path, limit) = ("/element-instances/search", SHOWN_MAX.min(self.left));
            let found = self.api.list(path, &query, limit).await?;
            if let Some(share) = found.share() {
                self.omissions.insert(format!(
                    "it has {share} elements of scope {scope}. POST /v2{path} finds all"
                ));
            }
            let (total, mut elements) = (found.total, Vec::new());
            self.left -= found.items.len().min(self.left);
            for element in found.items {
                elements.push(self.element(element, known, indent, depth).await?);
            }
            let hidden = total.count.saturating_sub(elements.len() as u64);
            if hidden > 0 {
                _ = writeln!(self.text, "{indent}… and {hidden} more");
            }
            for join in known.joins.iter().filter(|join| join["scopeKey"] == scope) {
                self.text.push_str(&waits::join(join, indent));
            }
            Ok(elements)
        }
        .boxed()
    }

    /// Adds the incidents of an element and what it waits for. A process instance is an element,
    /// too: its listeners are jobs of its own.
    fn pending(&mut self, element: &mut Value, key: &str, known: &Known, indent: &str) {
        let none = Vec::new();
        let waits = known.waits.get(key).unwrap_or(&none);
        let incidents = known.incidents.get(key).unwrap_or(&none);
        let jobs = known.jobs.get(key).unwrap_or(&none);
        for incident in incidents {
            let [kind, message] = ["errorType", "errorMessage"].map(|name| text_of(incident, name));
            _ = writeln!(
                self.text,
                "{indent}incident {}: {}",
                line(&kind),
                line(&headline(&message))
            );
        }
        for wait in waits {
            // A job with an incident waits for a person.
            if !incidents.is_empty() && wait["details"]["waitStateType"] == "JOB" {
                continue;
            }
            _ = writeln!(self.text, "{indent}{}", waits::described(wait, jobs));
            self.hints.add(wait);
        }
        element["waitStates"] = waits.iter().map(|wait| wait["details"].clone()).collect();
        element["incidents"] = json!(incidents);
    }

    async fn element(
        &mut self,
        mut element: Value,
        known: &Known,
        indent: &str,
        depth: usize,
    ) -> Result<Value, Failure> {
        let key = text_of(&element, "elementInstanceKey");
        _ = writeln!(self.text, "{indent}{}", titled(&element));
        let inner = format!("{indent}  ");
        self.pending(&mut element, &key, known, &inner);
        let element_type = field(&element, "type").unwrap_or_default();
        if CONTAINERS.contains(&element_type) {
            let elements = self.scope(&key, known, &inner, depth + 1).await?;
            element["elements"] = Value::Array(elements);
        } else if element_type == "CALL_ACTIVITY" && depth < DEPTH_MAX {
            let filter = json!({"parentElementInstanceKey": key});
            let mut called = Vec::new();
            for instance in self.api.all("/process-instances/search", &filter).await? {
                called.push(self.instance(instance, &inner, depth + 1).await?);
            }
            element["calledProcessInstances"] = Value::Array(called);
        }
        Ok(element)
    }
}

/// The line about an instance.
fn heading(instance: &Value) -> String {
    let text = |name| line(&text_of(instance, name));
    let ended = match field(instance, "endDate") {
        Some(date) => format!(" until {}", line(date)),
        None => String::new(),
    };
    let since = match field(instance, "state") {
        Some("SUSPENDED") => "suspendedDate",
        _ => "startDate",
    };
    let business = field(instance, "businessId")
        .map_or_else(String::new, |id| format!(", business id {}", line(id)));
    format!(
        "{} {} version {}: {} since {}{ended}{business}",
        text("processDefinitionId"),
        text("processInstanceKey"),
        text("processDefinitionVersion"),
        text("state"),
        text(since),
    )
}

/// The line about an element.
fn titled(element: &Value) -> String {
    let text = |name| line(&text_of(element, name));
    let name = waits::named(
        &text_of(element, "elementId"),
        field(element, "elementName"),
    );
    let kind = text("type").to_lowercase().replace('_', " ");
    let state = match field(element, "state") {
        Some("ACTIVE") => String::new(),
        _ => format!(": {}", text("state")),
    };
    let mark = field(element, "rewindState").map_or_else(String::new, |it| {
        format!(", {} by a rewind", it.to_lowercase())
    });
    format!(
        "{name} ({kind}, {}){state}{mark}",
        text("elementInstanceKey")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_says_since_when_it_is_as_it_is() {
        let mut instance = json!({
            "processDefinitionId": "p", "processInstanceKey": "7", "processDefinitionVersion": 1,
            "state": "SUSPENDED", "startDate": "Monday", "suspendedDate": "Tuesday",
        });
        assert_eq!(heading(&instance), "p 7 version 1: SUSPENDED since Tuesday");
        instance["state"] = json!("TERMINATED");
        instance["endDate"] = json!("Friday");
        let ended = "p 7 version 1: TERMINATED since Monday until Friday";
        assert_eq!(heading(&instance), ended);
    }

    #[test]
    fn an_element_is_named_by_its_id_and_its_name() {
        let element = json!({
            "elementId": "pay", "elementName": "Pay \u{1b}[2J", "type": "SERVICE_TASK",
            "elementInstanceKey": "9", "state": "ACTIVE",
        });
        assert_eq!(titled(&element), "pay 'Pay \\u{1b}[2J' (service task, 9)");
    }
}
