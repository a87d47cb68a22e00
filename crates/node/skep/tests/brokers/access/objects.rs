//! Objects of the tenant `north`, created when a request has their name in braces.

use std::collections::HashMap;

use serde_json::Value;

use super::{Api, data, eventually, form, text};

const DECISION: &str = r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="prices" name="Prices" namespace="test">
  <decision id="price" name="Price"><literalExpression><text>7</text></literalExpression></decision></definitions>"#;
const FORM: &str = r#"{"id": "form", "type": "default", "components": []}"#;
const REPORT: &str = r#"{"elementInstanceKey": "{workKey}", "jobKey": "{jobKey}", "jobLeaseToken": "{lease}", "history": [
  {"historyItemId": "{new}", "loopIteration": 1, "role": "CONFIGURATION", "producedAt": "2026-01-31T12:00:00Z", "model": "m", "provider": "p",
   "content": [{"contentType": "TEXT", "text": "a"}], "systemPrompt": [{"contentType": "TEXT", "text": "a"}]}]}"#;

/// A process with one job, whose type is its id.
pub fn small_process(id: &str) -> String {
    format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0" targetNamespace="test">
  <process id="{id}" isExecutable="true"><startEvent id="start"/><sequenceFlow id="f" sourceRef="start" targetRef="work"/>
  <serviceTask id="work"><extensionElements><z:taskDefinition type="{id}"/></extensionElements></serviceTask></process></definitions>"#
    )
}

pub struct Objects {
    pub api: Api,
    known: HashMap<String, String>,
    count: u32,
}

impl Objects {
    pub fn deploy(api: Api) -> Objects {
        let files = [
            ("model.bpmn", &*data("model.bpmn")),
            ("small.bpmn", &small_process("small")),
            ("price.dmn", DECISION),
            ("form.form", FORM),
            ("script.rpa", r#"{"id": "script"}"#),
        ];
        let deployed = api.admin("POST /v2/deployments", &form("resources", &files));
        assert_eq!(deployed["tenantId"], "north");
        assert!(!deployed.to_string().contains("<default>"), "{deployed}");
        let known = HashMap::new();
        Objects {
            api,
            known,
            count: 0,
        }
    }

    /// Lets further requests use new objects. A user is kept if it exists: hashing takes time.
    pub fn renew(&mut self) {
        let exists = |user: &str| {
            self.api
                .send("admin", &format!("GET /v2/users/{user}"), "")
                .0
                == 200
        };
        self.known
            .retain(|name, value| name == "username" && exists(value));
    }

    /// Replaces each `{name}`.
    pub fn fill(&mut self, template: &str) -> String {
        let mut parts = template.split('{');
        let mut filled = parts.next().unwrap().to_owned();
        for part in parts {
            filled += &match part.split_once('}') {
                Some((name, rest)) if name.starts_with(char::is_alphabetic) => {
                    self.get(name) + rest
                }
                _ => format!("{{{part}"),
            };
        }
        filled
    }

    /// Runs `METHOD PATH BODY` as `admin`. A read is repeated until it has the field.
    pub fn run(&mut self, template: &str, field: &str) -> Value {
        let filled = self.fill(template);
        let (request, body) = split(&filled);
        let pick = |answer: Value| answer.pointer(field).cloned();
        if request.starts_with("GET") || request.ends_with("/search") {
            return eventually(&filled, || pick(self.api.send("admin", request, body).1));
        }
        pick(self.api.admin(request, body)).expect(&filled)
    }

    pub fn set(&mut self, name: &str, value: String) {
        self.known.insert(name.to_owned(), value);
    }

    pub fn get(&mut self, name: &str) -> String {
        if let Some(known) = self.known.get(name) {
            return known.clone();
        }
        self.count += 1;
        let unique = format!("n{}", self.count);
        let hours =
            |hours| (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours)).to_string();
        let value = match name {
            "new" => return unique,
            "number" => self.count.to_string(),
            "order" | "clientId" => unique,
            "now" => jiff::Timestamp::now().as_millisecond().to_string(),
            "from" => hours(-1),
            "to" => hours(1),
            // Only a suspended batch operation stays open. It may end before it is suspended.
            "suspendedBatchKey" => eventually(name, || {
                self.renew();
                let suspend = self.fill("POST /v2/batch-operations/{openBatchKey}/suspension");
                (self.api.send("admin", &suspend, "").0 == 204).then(|| self.get("openBatchKey"))
            }),
            "report" => return self.fill(REPORT),
            "deployment" => form("resources", &[("a.bpmn", &small_process(&unique))]),
            "file" | "files" => form(name, &[("a.txt", "content")]),
            _ => {
                let recipes = data("objects.txt");
                let recipe = recipes
                    .lines()
                    .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
                let recipe = recipe.unwrap_or_else(|| panic!("objects.txt lacks {name}"));
                let (field, request) = recipe.split_once(' ').unwrap();
                match self.run(request, field) {
                    Value::Number(number) => number.to_string(),
                    other => text(&other),
                }
            }
        };
        self.known.insert(name.to_owned(), value.clone());
        value
    }
}

/// Splits `METHOD PATH BODY` after the path.
pub fn split(line: &str) -> (&str, &str) {
    match line.match_indices(' ').nth(1) {
        Some((at, _)) => (&line[..at], &line[at + 1..]),
        None => (line, ""),
    }
}
