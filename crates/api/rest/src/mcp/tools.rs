//! The fixed tools, with Camunda's names and arguments. Each is a route of the REST API.

use axum::http::{Method, StatusCode};
use serde_json::{Map, Value, json};
use skep_query::{Entity, Kind};

use super::api::{Api, Endpoint, Input};
use super::arguments::{Members, checked};
use super::message::{Output, ToolError};
use super::{Server, schemas};
use crate::problem::Problem;
use crate::search::describe;

const GET_INCIDENT: Endpoint = Endpoint(Method::GET, "/incidents/{incidentKey}");
const UPDATE_JOB: Endpoint = Endpoint(Method::PATCH, "/jobs/{jobKey}");
const UNASSIGN: Endpoint = Endpoint(Method::DELETE, "/user-tasks/{userTaskKey}/assignee");

const TRUNCATE: &str = "truncateValues";
const ASSIGNEE: &str = "assignee";
const ASSIGNMENT_OPTIONS: &str = "assignmentOptions";
const COMPLETION_OPTIONS: &str = "completionOptions";

/// A tool. The key in the path of its endpoint is a required argument of the same name.
pub struct Tool {
    pub name: &'static str,
    endpoint: Endpoint,
    operation: Operation,
    /// What a model needs to know besides the summary of the route.
    advice: &'static str,
}

/// How arguments become a request, and the response a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operation {
    Status,
    Get,
    GetXml,
    Search(Entity),
    Create,
    Resolve,
    Assign,
    Complete,
}

#[rustfmt::skip]
static TOOLS: [Tool; 18] = {
    use Entity::*;
    use Operation::*;
    const fn get(path: &'static str) -> Endpoint { Endpoint(Method::GET, path) }
    const fn post(path: &'static str) -> Endpoint { Endpoint(Method::POST, path) }
    const fn tool(name: &'static str, endpoint: Endpoint, operation: Operation, advice: &'static str) -> Tool {
        Tool { name, endpoint, operation, advice }
    }
    const LAG: &str = "A recent change may not be visible yet.";
    [
        tool("getClusterStatus", get("/status"), Status, "Returns HEALTHY or UNHEALTHY."),
        tool("getTopology", get("/topology"), Get, "Includes the health of each replica."),
        tool("searchProcessDefinitions", post("/process-definitions/search"), Search(ProcessDefinition), LAG),
        tool("getProcessDefinition", get("/process-definitions/{processDefinitionKey}"), Get, LAG),
        tool("getProcessDefinitionXml", get("/process-definitions/{processDefinitionKey}/xml"), GetXml, LAG),
        tool("searchProcessInstances", post("/process-instances/search"), Search(ProcessInstance), LAG),
        tool("getProcessInstance", get("/process-instances/{processInstanceKey}"), Get, LAG),
        tool("createProcessInstance", post("/process-instances"), Create, "Give either processDefinitionId or processDefinitionKey. After a timeout the instance may still run: give it a tag, and search for that before you try again."),
        tool("searchIncidents", post("/incidents/search"), Search(Incident), LAG),
        tool("getIncident", GET_INCIDENT, Get, LAG),
        tool("resolveIncident", post("/incidents/{incidentKey}/resolution"), Resolve, "A job without retries first gets one. If the cause remains, a new incident is raised."),
        tool("searchUserTasks", post("/user-tasks/search"), Search(UserTask), LAG),
        tool("getUserTask", get("/user-tasks/{userTaskKey}"), Get, LAG),
        tool("searchUserTaskVariables", post("/user-tasks/{userTaskKey}/effective-variables/search"), Search(Variable), LAG),
        tool("assignUserTask", post("/user-tasks/{userTaskKey}/assignment"), Assign, "Without an assignee, the task is unassigned."),
        tool("completeUserTask", post("/user-tasks/{userTaskKey}/completion"), Complete, "Its process instance continues."),
        tool("searchVariables", post("/variables/search"), Search(Variable), LAG),
        tool("getVariable", get("/variables/{variableKey}"), Get, LAG),
    ]
};

/// The fixed tools of a server.
pub fn of(server: Server) -> impl Iterator<Item = &'static Tool> {
    const OF_PROCESSES: [&str; 3] = ["getProcessInstance", "searchVariables", "searchIncidents"];
    let all = TOOLS.iter();
    all.filter(move |tool| server == Server::Cluster || OF_PROCESSES.contains(&tool.name))
}

impl Tool {
    /// Its entry in the list of tools.
    pub fn describe(&self) -> Value {
        json!({
            "name": self.name,
            "description": format!("{}. {}", self.endpoint.route().summary, self.advice),
            "inputSchema": self.schema(),
            "annotations": {"readOnlyHint": self.is_read_only()},
        })
    }

    fn is_read_only(&self) -> bool {
        use Operation::*;
        matches!(self.operation, Status | Get | GetXml | Search(_))
    }

    fn schema(&self) -> Value {
        let (route, key) = (self.endpoint.route(), self.endpoint.key_name());
        let mut properties = Map::new();
        properties.extend(key.map(|name| (name.to_owned(), describe::value(Kind::Key))));
        match self.operation {
            Operation::Status | Operation::Get | Operation::GetXml | Operation::Resolve => {}
            Operation::Search(entity) => properties.extend(schemas::search(entity)),
            Operation::Create => properties.extend(schemas::body(route)),
            Operation::Assign => {
                let mut options = schemas::body(route);
                properties.extend(options.shift_remove_entry(ASSIGNEE));
                properties.insert(ASSIGNMENT_OPTIONS.to_owned(), schemas::object(options));
            }
            Operation::Complete => {
                let options = schemas::object(schemas::body(route));
                properties.insert(COMPLETION_OPTIONS.to_owned(), options);
            }
        }
        if route.query.contains(&TRUNCATE) {
            let about = "Whether long values are truncated; true by default.";
            let schema = json!({"type": "boolean", "description": about});
            properties.insert(TRUNCATE.to_owned(), schema);
        }
        let mut schema = schemas::object(properties);
        if let Some(key) = key {
            schema["required"] = json!([key]);
        }
        schema
    }

    /// Calls it with arguments, which are JSON text.
    pub async fn call(&self, api: &Api<'_>, arguments: &str) -> Result<Output, ToolError> {
        let arguments = checked(&self.schema(), arguments)?;
        let mut arguments = Members::of_arguments(&arguments)?;
        let key = self.endpoint.key_name();
        let key = key.and_then(|name| arguments.0.remove(name)?.trim_matches('"').parse().ok());
        let mut input = Input::key(key);
        if arguments.0.remove(TRUNCATE) == Some("false") {
            input.query = "?truncateValues=false";
        }
        match self.operation {
            Operation::Status => self.status(api).await,
            Operation::Get => Ok(Output::Structured(self.read(api, input).await?)),
            Operation::GetXml => Ok(Output::Text(self.read(api, input).await?)),
            Operation::Search(_) => {
                input.body = arguments.to_json();
                Ok(Output::Structured(self.read(api, input).await?))
            }
            Operation::Create => {
                input.body = arguments.to_json();
                Ok(Output::Structured(api.send(&self.endpoint, input).await?))
            }
            Operation::Resolve => self.resolve(api, key).await,
            Operation::Assign => self.assign(api, key, &arguments).await,
            Operation::Complete => {
                input.body = arguments.get(COMPLETION_OPTIONS).unwrap_or("{}").to_owned();
                api.send(&self.endpoint, input).await?;
                Ok(done("user task", key, "completed"))
            }
        }
    }

    async fn read(&self, api: &Api<'_>, input: Input) -> Result<String, ToolError> {
        let body = api.send(&self.endpoint, input).await?;
        let (bytes, bytes_max) = (body.len(), api.result_bytes_max());
        if bytes <= bytes_max {
            return Ok(body);
        }
        let remedy = match self.operation {
            Operation::Search(_) => "Lower page.limit, or narrow the filter".to_owned(),
            _ => format!("Use {} of the REST API", self.endpoint.route().name()),
        };
        let detail = format!(
            "The result has {bytes} bytes, but at most {bytes_max} are allowed (maxMessageSize). {remedy}."
        );
        Err(Problem::invalid_argument(detail).into())
    }

    async fn status(&self, api: &Api<'_>) -> Result<Output, ToolError> {
        let status = match api.send(&self.endpoint, Input::default()).await {
            Ok(_) => "HEALTHY",
            Err(error) if error.status() == StatusCode::SERVICE_UNAVAILABLE => "UNHEALTHY",
            Err(error) => return Err(error),
        };
        Ok(Output::Text(status.to_owned()))
    }

    /// The job gets a retry only after the engine has asked for one, so others keep theirs.
    async fn resolve(&self, api: &Api<'_>, key: Option<i64>) -> Result<Output, ToolError> {
        match api.send(&self.endpoint, Input::key(key)).await {
            Ok(_) => return Ok(done("incident", key, "resolved")),
            Err(ToolError::Failed { status, detail, .. })
                if status == StatusCode::CONFLICT && detail.contains("has no retries left") => {}
            Err(error) => return Err(error),
        }
        let incident = api.fetch(&GET_INCIDENT, Input::key(key)).await?;
        let job = incident["jobKey"].as_str().and_then(|key| key.parse().ok());
        let retry = Input {
            body: json!({"changeset": {"retries": 1}}).to_string(),
            ..Input::key(job)
        };
        api.send(&UPDATE_JOB, retry).await?;
        match api.send(&self.endpoint, Input::key(key)).await {
            Ok(_) => Ok(done("incident", key, "resolved, and its job has one retry")),
            Err(ToolError::Failed { status, detail, .. })
                if status == StatusCode::SERVICE_UNAVAILABLE =>
            {
                let detail =
                    format!("The job has one retry now, but its incident is still open. {detail}");
                Err(Problem::interrupted(detail).into())
            }
            Err(error) => Err(error),
        }
    }

    async fn assign(
        &self,
        api: &Api<'_>,
        key: Option<i64>,
        arguments: &Members<'_>,
    ) -> Result<Output, ToolError> {
        let mut options = Members::of_arguments(arguments.get(ASSIGNMENT_OPTIONS).unwrap_or("{}"))?;
        let Some(assignee) = arguments.get(ASSIGNEE) else {
            if options.get("action").is_some() || options.get("allowOverride") == Some("false") {
                let detail =
                    "Unassigning has no assignmentOptions. Omit them, or give an assignee.";
                return Err(Problem::invalid_argument(detail).into());
            }
            api.send(&UNASSIGN, Input::key(key)).await?;
            return Ok(done("user task", key, "unassigned"));
        };
        options.0.insert(ASSIGNEE.to_owned(), assignee);
        let input = Input {
            body: options.to_json(),
            ..Input::key(key)
        };
        api.send(&self.endpoint, input).await?;
        Ok(done("user task", key, "assigned"))
    }
}

/// The result of a command whose response has no body.
fn done(entity: &str, key: Option<i64>, state: &str) -> Output {
    let key = key.unwrap_or_default();
    Output::Text(format!("The {entity} {key} is {state}."))
}

#[cfg(test)]
mod tests {
    use skep_query::SearchRequest;

    use super::*;

    /// A value with every property of its schema.
    fn sample(schema: &Value) -> Value {
        if let Some(properties) = schema["properties"].as_object() {
            let each = properties.iter();
            return each.map(|(name, it)| (name, sample(it))).collect();
        }
        match schema["type"].as_str() {
            Some("array") => json!([sample(&schema["items"])]),
            Some("boolean") => json!(true),
            Some("integer") => json!(1),
            _ if schema["enum"].is_array() => schema["enum"][0].clone(),
            _ if schema["format"] == "date-time" => json!("2026-01-31T12:00:00Z"),
            _ => json!("1"),
        }
    }

    #[test]
    fn searches_accept_every_filter_that_a_tool_offers() {
        let mut count = 0;
        for tool in &TOOLS {
            let Operation::Search(entity) = tool.operation else {
                continue;
            };
            let schema = schemas::object(schemas::search(entity));
            for (name, value) in sample(&schema)["filter"].as_object().unwrap() {
                let arguments = json!({"filter": {name: value}}).to_string();
                let body = checked(&schema, &arguments).unwrap();
                let search = SearchRequest::read(entity, body.as_bytes()).unwrap();
                assert!(!search.condition.is_everything(), "{body}");
                count += 1;
            }
        }
        assert!(count > 80, "{count}");
    }

    #[test]
    fn date_range_includes_its_start_but_not_its_end() {
        let schema = schemas::object(schemas::search(Entity::Incident));
        let (from, to) = ("2026-01-01T00:00:00Z", "2026-02-01T00:00:00Z");
        let given =
            json!({"filter": {"creationTime": {"from": from, "to": to}}, "page": {"from": 3}});
        let sent =
            json!({"filter": {"creationTime": {"$gte": from, "$lt": to}}, "page": {"from": 3}});
        assert_eq!(checked(&schema, &given.to_string()), Ok(sent.to_string()));
    }

    #[test]
    fn the_guide_names_every_tool() {
        let guide = include_str!("../../../../../docs/guides/mcp.md");
        for tool in &TOOLS {
            assert!(guide.contains(&format!("`{}`", tool.name)), "{}", tool.name);
        }
    }
}
