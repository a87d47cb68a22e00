//! `skep tasks`: lists and completes user tasks, including job-based ones.

use std::cmp::Reverse;

use clap::{Args, Subcommand};
use http::{Method, StatusCode};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::noun::Noun;
use crate::options::{TenantFilter, key};
use crate::rest::filter::condition;
use crate::rest::pager::{LimitArguments, Rows};
use crate::rest::view::{ShownArguments, View, age, short, show};
use crate::rest::{Api, field, hidden, text_of};
use crate::{output, variables_option};

/// The job type of user tasks without `zeebe:userTask`.
pub const JOB_TYPE: &str = "io.camunda.zeebe:userTask";
const HEAD: [&str; 9] = [
    "TASK",
    "NAME",
    "PROCESS",
    "BUSINESS ID",
    "ASSIGNEE",
    "STATE",
    "CREATED",
    "DUE",
    "INSTANCE",
];

/// The end of the help of the noun and of its list.
pub const HELP: &str = "\
Examples:
  skep tasks --group credit --unassigned
  skep tasks complete 2251799813685260 --variables '{\"approved\": true}'

Job-based user tasks are included.";

/// The verbs of `skep tasks`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List user tasks, the newest first.
    #[command(after_help = HELP)]
    List(ListArguments),
    /// Complete a user task, whoever its assignee is.
    Complete(CompleteArguments),
}

/// `skep tasks list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Only of this process; wildcards * and ? are allowed
    #[arg(long, value_name = "ID")]
    process: Option<String>,
    /// Only of this instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    instance: Option<String>,
    /// Only tasks assigned to this user
    #[arg(long, value_name = "USER")]
    assignee: Option<String>,
    /// Only unassigned tasks
    #[arg(long, conflicts_with = "assignee")]
    unassigned: bool,
    /// Only tasks with this candidate group
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// Include completed and canceled tasks
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// `skep tasks complete`.
#[derive(Debug, Args)]
pub struct CompleteArguments {
    /// Key of the task
    #[arg(value_parser = key)]
    key: String,
    /// Variables to complete it with: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    variables: String,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(arguments) => list(target, &arguments).await,
        Verb::Complete(arguments) => complete(target, &arguments).await,
    }
}

async fn list(target: &Target, arguments: &ListArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let query = newest(&arguments.task_filter(), "creationDate");
    show(&arguments.shown, async || {
        let mut rows = job_based(&api, arguments).await?;
        rows.append(
            api.list("/user-tasks/search", &query, arguments.limit())
                .await?,
        );
        arguments.keep_newest(&mut rows.items);
        Ok(View::list(
            rows,
            &HEAD,
            row,
            "There are no such user tasks.",
        ))
    })
    .await
}

impl ListArguments {
    /// Adds the conditions that tasks and jobs have in common.
    fn scoped(&self, mut filter: Value) -> Value {
        if let Some(process) = &self.process {
            filter["processDefinitionId"] = condition(process);
        }
        if let Some(instance) = &self.instance {
            filter["processInstanceKey"] = json!(instance);
        }
        filter
    }

    fn task_filter(&self) -> Value {
        let mut filter = self.scoped(json!({}));
        if !self.all {
            filter["state"] = json!({"$notIn": ["COMPLETED", "CANCELED"]});
        }
        if let Some(assignee) = &self.assignee {
            filter["assignee"] = json!(assignee);
        }
        if self.unassigned {
            filter["assignee"] = json!({"$exists": false});
        }
        if let Some(group) = &self.group {
            filter["candidateGroup"] = json!(group);
        }
        filter
    }

    fn matches_assignment(&self, task: &Value) -> bool {
        let assignee = field(task, "assignee");
        let mut groups = task["candidateGroups"].as_array().into_iter().flatten();
        self.assignee
            .as_deref()
            .is_none_or(|wanted| assignee == Some(wanted))
            && (!self.unassigned || assignee.is_none())
            && self
                .group
                .as_ref()
                .is_none_or(|wanted| groups.any(|group| group == wanted))
    }

    fn limit(&self) -> usize {
        self.limit.rows(self.shown.json)
    }

    fn keep_newest(&self, tasks: &mut Vec<Value>) {
        tasks.sort_by_cached_key(|task| Reverse(text_of(task, "creationDate")));
        tasks.truncate(self.limit());
    }
}

fn newest(filter: &Value, by: &str) -> Value {
    json!({"filter": filter, "sort": [{"field": by, "order": "DESC"}]})
}

fn user_task_jobs() -> Value {
    json!({"type": JOB_TYPE, "kind": "BPMN_ELEMENT"})
}

/// The newest matching job-based tasks, and how many match.
async fn job_based(api: &Api, arguments: &ListArguments) -> Result<Rows, Failure> {
    let mut filter = arguments.scoped(user_task_jobs());
    if !arguments.all {
        filter["endTime"] = json!({"$exists": false});
    }
    let mut rows = Rows::default();
    if arguments.assignee.is_some() || arguments.unassigned || arguments.group.is_some() {
        // The assignment is in the job's headers, which cannot be searched.
        let take = |page: Vec<Value>| {
            let matching = page
                .iter()
                .map(task_of)
                .filter(|task| arguments.matches_assignment(task));
            rows.append(Rows::new(matching.collect()));
            arguments.keep_newest(&mut rows.items);
            true
        };
        api.each_page("/jobs/search", &filter, take).await?;
    } else {
        let query = newest(&filter, "creationTime");
        rows = api.list("/jobs/search", &query, arguments.limit()).await?;
        rows.items = rows.items.iter().map(task_of).collect();
    }
    let key = "elementInstanceKey";
    let keys: Vec<&str> = rows
        .items
        .iter()
        .filter_map(|task| field(task, key))
        .collect();
    let elements = api
        .by_key("/element-instances/search", json!({}), key, &keys)
        .await?;
    for task in &mut rows.items {
        task["name"] = json!(
            elements
                .get(&text_of(task, key))
                .map(|element| &element["elementName"])
        );
    }
    Ok(rows)
}

/// A job with the field names of a user task.
fn task_of(job: &Value) -> Value {
    let header = |name: &str| {
        field(&job["customHeaders"], &format!("io.camunda.zeebe:{name}"))
            .filter(|text| !text.is_empty())
    };
    let list = |name| {
        header(name)
            .and_then(|text| serde_json::from_str::<Vec<String>>(text).ok())
            .unwrap_or_default()
    };
    let state = match field(job, "endTime") {
        Some(_) if job["state"] == "COMPLETED" => "COMPLETED",
        Some(_) => "CANCELED",
        None if job["retries"] == 0 => "FAILED",
        None => "CREATED",
    };
    let mut task = json!({
        "userTaskKey": job["jobKey"],
        "isJobBased": true,
        "state": state,
        "assignee": header("assignee"),
        "candidateGroups": list("candidateGroups"),
        "candidateUsers": list("candidateUsers"),
        "dueDate": header("dueDate"),
        "followUpDate": header("followUpDate"),
        "creationDate": job["creationTime"],
        "completionDate": job["endTime"],
    });
    for name in [
        "elementId",
        "elementInstanceKey",
        "processDefinitionId",
        "processDefinitionKey",
        "processInstanceKey",
        "businessId",
        "customHeaders",
        "tenantId",
    ] {
        task[name] = job[name].clone();
    }
    task
}

fn row(task: &Value) -> Vec<String> {
    let text = |name| short(&text_of(task, name));
    vec![
        text("userTaskKey"),
        field(task, "name").map_or_else(|| text("elementId"), short),
        text("processDefinitionId"),
        text("businessId"),
        text("assignee"),
        text("state"),
        age(&text("creationDate"), jiff::Timestamp::now()),
        text("dueDate"),
        text("processInstanceKey"),
    ]
}

async fn complete(target: &Target, arguments: &CompleteArguments) -> Result<(), Failure> {
    let variables = variables_option::read(&arguments.variables)?;
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    hidden::refuse_masks(&api, &variables).await?;
    // Parsing the variables would round long numbers.
    let body = RawValue::from_string(format!("{{\"variables\":{variables}}}"))
        .map_err(|error| Failure::new(Code::Usage, format!("--variables: {error}")))?;
    let key = &arguments.key;
    api.check_tenant(&[("user-tasks", "userTaskKey"), ("jobs", "jobKey")], key)
        .await?;
    let send = async |kind: &str| {
        api.command(Method::POST, &format!("/{kind}/{key}/completion"), &body)
            .await
    };
    let mut answer = send("user-tasks").await?;
    if answer
        .as_ref()
        .is_err_and(|refusal| refusal.status == StatusCode::NOT_FOUND)
    {
        // The key must not complete the job of a service task.
        let jobs = api
            .by_key("/jobs/search", user_task_jobs(), "jobKey", &[key])
            .await?;
        if jobs.get(key).is_none_or(|job| !job["endTime"].is_null()) {
            let text = format!("there is no open user task {key}. 'skep tasks' lists them");
            return Err(Failure::new(Code::NotFound, text));
        }
        answer = send("jobs").await?;
    }
    answer?;
    output::print_line(format_args!("Completed user task {key}"))
}
