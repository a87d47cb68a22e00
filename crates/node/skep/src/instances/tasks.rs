//! `skep tasks`: lists and completes user tasks, including job-based ones.

use std::cmp::Reverse;

use clap::{Args, Subcommand};
use http::{Method, StatusCode};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::api::{Api, Total, field, text_of};
use super::arguments::{LimitArguments, RestArguments, ShownArguments, key};
use super::filter::condition;
use super::hidden;
use super::view::{View, age, listed, short, show};
use crate::failure::{Code, Failure};
use crate::{output, variables};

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

/// `skep tasks`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct TasksArguments {
    #[command(subcommand)]
    command: Option<TasksCommand>,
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
    rest: RestArguments,
}

#[derive(Debug, Subcommand)]
enum TasksCommand {
    /// Complete a user task, whoever its assignee is
    Complete(CompleteArguments),
}

#[derive(Debug, Args)]
struct CompleteArguments {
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
    rest: RestArguments,
}

/// `skep tasks`, with or without a subcommand.
pub async fn tasks(arguments: &TasksArguments) -> Result<(), Failure> {
    if let Some(TasksCommand::Complete(arguments)) = &arguments.command {
        return complete(arguments).await;
    }
    let api = Api::connect(&arguments.rest).await?;
    let query = arguments.newest(&arguments.task_filter(), "creationDate");
    show(&arguments.shown, async || {
        let found = api.search("/user-tasks/search", &query).await?;
        let (mut tasks, mut total) = job_based(&api, arguments).await?;
        total.count += found.total().count;
        total.is_more |= found.total().is_more;
        tasks.extend(found.items);
        arguments.keep_newest(&mut tasks);
        let text = listed(
            &HEAD,
            tasks.iter().map(row).collect(),
            &tasks,
            total,
            "There are no such user tasks.",
        );
        Ok(View {
            json: Value::Array(tasks),
            text,
        })
    })
    .await
}

impl TasksArguments {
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

    fn newest(&self, filter: &Value, by: &str) -> Value {
        json!({"filter": filter, "sort": [{"field": by, "order": "DESC"}], "page": {"limit": self.limit.limit}})
    }

    fn keep_newest(&self, tasks: &mut Vec<Value>) {
        tasks.sort_by_cached_key(|task| Reverse(text_of(task, "creationDate")));
        tasks.truncate(self.limit.limit as usize);
    }
}

fn user_task_jobs() -> Value {
    json!({"type": JOB_TYPE, "kind": "BPMN_ELEMENT"})
}

/// The newest matching job-based tasks, and how many match.
async fn job_based(api: &Api, arguments: &TasksArguments) -> Result<(Vec<Value>, Total), Failure> {
    let mut filter = arguments.scoped(user_task_jobs());
    if !arguments.all {
        filter["endTime"] = json!({"$exists": false});
    }
    let (mut tasks, mut total) = (
        Vec::new(),
        Total {
            count: 0,
            is_more: false,
        },
    );
    if arguments.assignee.is_some() || arguments.unassigned || arguments.group.is_some() {
        // The assignment is in the job's headers, which cannot be searched.
        let take = |page: Vec<Value>| {
            let matching = page
                .iter()
                .map(task_of)
                .filter(|task| arguments.matches_assignment(task));
            tasks.extend(matching.inspect(|_| total.count += 1));
            arguments.keep_newest(&mut tasks);
            true
        };
        api.each_page("/jobs/search", &filter, take).await?;
    } else {
        let found = api
            .search("/jobs/search", &arguments.newest(&filter, "creationTime"))
            .await?;
        tasks.extend(found.items.iter().map(task_of));
        total = found.total();
    }
    let key = "elementInstanceKey";
    let keys: Vec<&str> = tasks.iter().filter_map(|task| field(task, key)).collect();
    let elements = api
        .by_key("/element-instances/search", json!({}), key, &keys)
        .await?;
    for task in &mut tasks {
        task["name"] = json!(
            elements
                .get(&text_of(task, key))
                .map(|element| &element["elementName"])
        );
    }
    Ok((tasks, total))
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

async fn complete(arguments: &CompleteArguments) -> Result<(), Failure> {
    let variables = variables::read(&arguments.variables)?;
    let api = Api::connect(&arguments.rest).await?;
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
