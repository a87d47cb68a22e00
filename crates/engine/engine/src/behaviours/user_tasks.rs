//! User tasks and their properties. There are two implementations: a job with reserved headers, and
//! a task managed by the engine (a Zeebe user task).

use std::collections::BTreeMap;
use std::sync::Arc;

use skep_bpmn::model::{Candidates, Form, FormReference, Header, Text, UserTask};
use skep_bpmn::timer::Date;
use skep_feel::{Value, Zone};
use skep_protocol::{Key, values};

use crate::behaviours::bindings::{self, Bound};
use crate::behaviours::incidents::{Failure, Step};
use crate::behaviours::{expressions, jobs};
use crate::instances::ElementInstance;
use crate::json::{ObjectBuilder, string};
use crate::processing::{Processing, Result};
use crate::tables::identity;

/// The type of all jobs that represent user tasks.
const JOB_TYPE: &str = "io.camunda.zeebe:userTask";
/// Such a job has no further attempts: users do not fail tasks.
const JOB_RETRIES: i32 = 1;
/// The prefix of the headers that hold the properties of such a job.
const RESERVED: &str = "io.camunda.zeebe:";
/// The prefix of form keys that refer to a form embedded in the process.
const EMBEDDED_FORM: &str = "camunda-forms:bpmn:";
/// Default priority of a task.
const PRIORITY_DEFAULT: i32 = 50;
const PRIORITY_MAX: i32 = 100;

/// The evaluated properties of a user task.
#[derive(Debug, Clone)]
pub(crate) struct Properties {
    assignee: Option<Arc<str>>,
    candidate_groups: Option<Vec<Arc<str>>>,
    candidate_users: Option<Vec<Arc<str>>>,
    due_date: Option<Arc<str>>,
    follow_up_date: Option<Arc<str>>,
    form: Option<EvaluatedForm>,
    priority: i32,
    /// Custom headers that replace those of the model.
    headers: Option<Vec<Header>>,
}

#[derive(Debug, Clone)]
enum EvaluatedForm {
    /// A key whose meaning the application knows.
    Key(Arc<str>),
    /// An external form.
    External(Arc<str>),
    /// A deployed form.
    Deployed(Key),
}

/// Evaluates the properties of a user task.
pub(crate) fn evaluate(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &UserTask,
) -> Step<Properties> {
    let scope = instance.key;
    Ok(Properties {
        assignee: assignee(p, scope, model)?,
        candidate_groups: optional(model.candidate_groups.as_ref(), |list| {
            let names = candidates(p, scope, list)?;
            group_ids(p, names)
        })?,
        candidate_users: optional(model.candidate_users.as_ref(), |list| {
            candidates(p, scope, list)
        })?,
        due_date: optional(model.due_date.as_ref(), |text| date(p, scope, text))?.flatten(),
        follow_up_date: optional(model.follow_up_date.as_ref(), |text| date(p, scope, text))?
            .flatten(),
        form: match &model.form {
            Some(form) => Some(evaluate_form(p, instance, form)?),
            None => None,
        },
        priority: priority(p, scope, model)?,
        headers: None,
    })
}

fn assignee(p: &mut Processing, scope: Key, model: &UserTask) -> Step<Option<Arc<str>>> {
    let assignee = optional(model.assignee.as_ref(), |text| {
        expressions::text(p, scope, text)
    })?;
    Ok(assignee.filter(|assignee| !assignee.trim().is_empty()))
}

fn optional<T, V>(model: Option<&T>, evaluate: impl FnOnce(&T) -> Step<V>) -> Step<Option<V>> {
    model.map(evaluate).transpose()
}

fn candidates(p: &mut Processing, scope: Key, list: &Candidates) -> Step<Vec<Arc<str>>> {
    let expression = match list {
        Candidates::Static(names) => return Ok(names.clone()),
        Candidates::Expression(expression) => expression,
    };
    let evaluation = expressions::evaluate(p, scope, expression)?;
    let Some(items) = evaluation.value.as_list() else {
        return Err(expressions::wrong_type(expression, "'ARRAY'", &evaluation));
    };
    let names = items.iter().map(|item| match item {
        Value::String(name) => Ok(Arc::clone(name)),
        other => Err(Failure::extract_value(format!(
            "Expected result of the expression '{}' to be a list of 'STRING', but one of its items is '{}'.",
            expression.source(),
            other.type_name()
        ))),
    });
    names.collect()
}

/// Replaces the names of groups by their ids, which permissions compare.
fn group_ids(p: &mut Processing, mut groups: Vec<Arc<str>>) -> Step<Vec<Arc<str>>> {
    if !p.config.rules.resolves_group_names {
        return Ok(groups);
    }
    let head = identity::head(p.txn)?;
    if p.remembered.group_ids.0 != head {
        p.remembered.group_ids = (head, identity::groups_by_name(p.txn)?);
    }
    for group in &mut groups {
        match p.remembered.group_ids.1.get(&**group).map(Vec::as_slice) {
            None => {}
            Some([id]) => *group = id.as_str().into(),
            Some(ids) => {
                return Err(Failure::extract_value(format!(
                    "Expected one group with the name '{group}', but found [{}]. Use a group's id, or rename the others.",
                    ids.join(", ")
                )));
            }
        }
    }
    Ok(groups)
}

/// Evaluates a date-time; `None` if the expression's result is null or empty.
fn date(p: &mut Processing, scope: Key, text: &Text) -> Step<Option<Arc<str>>> {
    let expression = match text {
        Text::Static(date) => return Ok(Some(Arc::clone(date))),
        Text::Expression(expression) => expression,
    };
    let evaluation = expressions::evaluate(p, scope, expression)?;
    let date: Arc<str> = match &evaluation.value {
        Value::Null => return Ok(None),
        Value::String(text) if text.is_empty() => return Ok(None),
        Value::String(text) => Arc::clone(text),
        // As for timers, a local time is one in the broker's time zone.
        Value::DateTime(time) if *time.zone() == Zone::Local => {
            let zone = Zone::Region(p.config.time_zone.clone());
            (**time).clone().with_zone(zone).to_string().into()
        }
        Value::DateTime(time) => time.to_string().into(),
        _ => {
            return Err(expressions::wrong_type(
                expression,
                "one of '[DATE_TIME, STRING]'",
                &evaluation,
            ));
        }
    };
    match Date::parse(&date) {
        Ok(_) => Ok(Some(date)),
        Err(error) => Err(Failure::extract_value(format!(
            "Invalid date-time format '{date}' for expression '{}': {error}",
            expression.source()
        ))),
    }
}

fn priority(p: &mut Processing, scope: Key, model: &UserTask) -> Step<i32> {
    let Some(number) = &model.priority else {
        return Ok(PRIORITY_DEFAULT);
    };
    let priority = expressions::integer(p, scope, number)?;
    if (0..=PRIORITY_MAX).contains(&priority) {
        return Ok(priority);
    }
    Err(Failure::extract_value(format!(
        "Expected priority to be in the range [0,{PRIORITY_MAX}] but was '{priority}'."
    )))
}

fn evaluate_form(
    p: &mut Processing,
    instance: &ElementInstance,
    form: &Form,
) -> Step<EvaluatedForm> {
    let scope = instance.key;
    match &form.reference {
        FormReference::Key(key) => expressions::text(p, scope, key).map(EvaluatedForm::Key),
        FormReference::External(reference) => {
            expressions::text(p, scope, reference).map(EvaluatedForm::External)
        }
        FormReference::Id(id) => {
            let id = expressions::name(p, scope, "form id", id)?;
            bindings::find(p, instance, Bound::Form, &id, &form.binding)
                .map(EvaluatedForm::Deployed)
        }
    }
}

/// The properties of a task that replaces a job in a migration. Assignee and priority are those of
/// the target, and so is the form if the job's is embedded. The rest comes from the job's headers.
pub(crate) fn evaluate_migrated(
    p: &mut Processing,
    migrated: &ElementInstance,
    source: &UserTask,
    target: &UserTask,
    headers: &str,
) -> Step<Properties> {
    let headers: BTreeMap<String, String> = serde_json::from_str(headers).unwrap_or_default();
    let text = |name: &str| {
        let value = headers.get(&format!("{RESERVED}{name}"))?;
        Some(Arc::<str>::from(value.as_str()))
    };
    let names = |name: &str| {
        let names: Vec<String> = serde_json::from_str(&text(name)?).ok()?;
        Some(names.into_iter().map(Arc::from).collect())
    };
    let is_deployed = matches!(
        source.form.as_ref().map(|form| &form.reference),
        Some(FormReference::Id(_))
    );
    let form = match text("formKey") {
        Some(key) if key.starts_with(EMBEDDED_FORM) => optional(target.form.as_ref(), |form| {
            evaluate_form(p, migrated, form)
        })?,
        key => key.map(|key| match key.parse() {
            Ok(deployed) if is_deployed => EvaluatedForm::Deployed(Key(deployed)),
            _ => EvaluatedForm::External(key),
        }),
    };
    let custom = headers.iter().filter(|(key, _)| !key.starts_with(RESERVED));
    let custom = custom.map(|(key, value)| Header {
        key: key.as_str().into(),
        value: value.as_str().into(),
    });
    Ok(Properties {
        assignee: assignee(p, migrated.key, target)?,
        candidate_groups: names("candidateGroups")
            .map(|names| group_ids(p, names))
            .transpose()?,
        candidate_users: names("candidateUsers"),
        due_date: text("dueDate"),
        follow_up_date: text("followUpDate"),
        form,
        priority: priority(p, migrated.key, target)?,
        headers: Some(custom.collect()),
    })
}

/// The job of a user task that an application shows.
pub(crate) fn job(
    instance: &ElementInstance,
    model: &UserTask,
    properties: &Properties,
) -> values::Job {
    let mut headers = ObjectBuilder::new();
    for header in &model.headers {
        headers.entry(&header.key, &string(&header.value));
    }
    let mut reserve = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            headers.entry(&format!("{RESERVED}{name}"), &string(&value));
        }
    };
    let text = |value: &Option<Arc<str>>| value.as_ref().map(ToString::to_string);
    let list = |names: &Option<Vec<Arc<str>>>| names.as_deref().map(json_list);
    reserve("assignee", text(&properties.assignee));
    reserve("candidateGroups", list(&properties.candidate_groups));
    reserve("candidateUsers", list(&properties.candidate_users));
    reserve("dueDate", text(&properties.due_date));
    reserve("followUpDate", text(&properties.follow_up_date));
    let form = properties.form.as_ref().map(|form| match form {
        EvaluatedForm::Key(key) => key.to_string(),
        EvaluatedForm::External(reference) => reference.to_string(),
        EvaluatedForm::Deployed(key) => key.to_string(),
    });
    reserve("formKey", form);
    jobs::of_element(instance, JOB_TYPE.into(), JOB_RETRIES, headers.finish())
}

fn json_list(names: &[Arc<str>]) -> String {
    let names: Vec<String> = names.iter().map(|name| string(name)).collect();
    format!("[{}]", names.join(","))
}

/// A new task that the engine manages. Its element instance already refers to it.
pub(crate) fn new_task(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &UserTask,
    properties: Properties,
) -> Result<values::UserTask> {
    let key = p.next_key()?;
    let text = |value: Option<Arc<str>>| value.as_deref().unwrap_or_default().to_owned();
    let list = |names: Option<Vec<Arc<str>>>| {
        let names = names.unwrap_or_default();
        names.iter().map(ToString::to_string).collect()
    };
    let (form_key, external_form_reference) = match properties.form {
        Some(EvaluatedForm::External(reference)) => (Key::NONE.0, reference.to_string()),
        Some(EvaluatedForm::Deployed(key)) => (key.0, String::new()),
        // The validation refuses form keys for Zeebe user tasks.
        Some(EvaluatedForm::Key(_)) | None => (Key::NONE.0, String::new()),
    };
    let task = values::UserTask {
        user_task_key: key.0,
        assignee: text(properties.assignee),
        candidate_groups: list(properties.candidate_groups),
        candidate_users: list(properties.candidate_users),
        due_date: text(properties.due_date),
        follow_up_date: text(properties.follow_up_date),
        form_key,
        external_form_reference,
        custom_headers: jobs::headers_document(
            properties.headers.as_ref().unwrap_or(&model.headers),
        ),
        creation_timestamp: p.now(),
        priority: properties.priority,
        element_id: instance.element().id.to_string(),
        element_instance_key: instance.key.0,
        process_instance_key: instance.process_instance_key.0,
        bpmn_process_id: instance.process.id.to_string(),
        process_definition_version: instance.process.version,
        process_definition_key: instance.process.key.0,
        tags: instance.tags(),
        business_id: instance.business_id(),
        ..values::UserTask::default()
    };
    p.instances
        .change(instance.key, |instance| instance.user_task_key = key);
    Ok(task)
}
