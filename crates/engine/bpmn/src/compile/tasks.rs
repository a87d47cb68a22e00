//! Tasks and call activities.

use std::sync::Arc;

use super::Compiler;
use crate::document::{FlowNode, Node, extension, extensions, flag, non_empty, zeebe_children};
use crate::model::{
    Binding, BusinessRuleTask, CallActivity, Candidates, Decision, Form, FormReference, Header,
    Job, LinkedResource, Number, Script, ScriptTask, TaskEvent, TaskListener, Text, UserTask,
    UserTaskImplementation,
};

impl<'a> Compiler<'_, 'a> {
    pub(super) fn job(&mut self, node: &FlowNode<'a>) -> Option<Job> {
        let definition = extension(node.node, "taskDefinition")?;
        // All parts are compiled before the function returns, so that all problems are found.
        let (job_type, retries) = (self.text(definition, "type"), self.retries(definition));
        let (priority, linked_resources) = (self.job_priority(node), self.linked_resources(node));
        Some(Job {
            job_type: job_type?,
            retries: retries?,
            headers: headers(node.node),
            priority: priority?,
            linked_resources: linked_resources?,
            agent_type: extension(node.node, "agentDefinition")
                .map(|it| it.attribute("agentType").unwrap_or_default().into()),
        })
    }

    /// The priority that an element or the process gives to jobs. The outer option is `None` after a
    /// problem.
    #[expect(
        clippy::option_option,
        reason = "a problem is not the same as no priority"
    )]
    pub(super) fn job_priority(&mut self, node: &FlowNode<'a>) -> Option<Option<Number>> {
        let definition = extension(node.node, "jobPriorityDefinition");
        let Some(definition) = definition.filter(|it| non_empty(*it, "priority").is_some()) else {
            return Some(None);
        };
        let priority = self.number(definition, "priority")?;
        // An earlier release has deployed models with anything here, and ignored it.
        Some(Some(priority).filter(|priority| !matches!(priority, Number::NotANumber(_))))
    }

    fn linked_resources(&mut self, node: &FlowNode<'a>) -> Option<Vec<LinkedResource>> {
        let links = extensions(node.node, "linkedResources")
            .flat_map(|links| zeebe_children(links, "linkedResource"))
            // An earlier release has deployed models with incomplete ones, and ignored them.
            .filter(|link| {
                let required = ["resourceId", "resourceType"];
                let is_there = |attribute: &&str| non_empty(*link, attribute).is_some();
                required.iter().all(is_there) && binding(*link).is_some()
            });
        let links: Vec<Option<LinkedResource>> = links
            .map(|link| {
                Some(LinkedResource {
                    resource_id: self.text(link, "resourceId")?,
                    resource_type: non_empty(link, "resourceType")?.into(),
                    link_name: non_empty(link, "linkName").unwrap_or_default().into(),
                    binding: binding(link)?,
                })
            })
            .collect();
        links.into_iter().collect()
    }

    pub(super) fn script_task(&mut self, node: &FlowNode<'a>) -> Option<ScriptTask> {
        let Some(script) = extension(node.node, "script") else {
            return self.job(node).map(ScriptTask::Job);
        };
        Some(ScriptTask::Script(Script {
            headers: headers(node.node),
            expression: self.expression(script, "expression")?,
            result_variable: non_empty(script, "resultVariable")?.into(),
        }))
    }

    pub(super) fn business_rule_task(&mut self, node: &FlowNode<'a>) -> Option<BusinessRuleTask> {
        let Some(decision) = extension(node.node, "calledDecision") else {
            return self.job(node).map(BusinessRuleTask::Job);
        };
        Some(BusinessRuleTask::Decision(Decision {
            headers: headers(node.node),
            // Earlier releases accepted any text, so one that is no expression stays a tag.
            tag_expression: non_empty(decision, "versionTag")
                .and_then(|tag| skep_feel::Expression::parse(tag.strip_prefix('=')?).ok())
                .map(Text::Expression),
            decision_id: self.text(decision, "decisionId")?,
            result_variable: non_empty(decision, "resultVariable")?.into(),
            binding: binding(decision)?,
        }))
    }

    pub(super) fn call_activity(&mut self, node: &FlowNode<'a>) -> Option<CallActivity> {
        let called = extension(node.node, "calledElement")?;
        let business_id = self.optional_text(Some(called), "businessId");
        Some(CallActivity {
            process_id: self.text(called, "processId")?,
            binding: binding(called)?,
            // An empty one is not inherited either.
            business_id: business_id?.or_else(|| {
                called
                    .attribute("businessId")
                    .map(|_| Text::Static("".into()))
            }),
            propagate_all_child_variables: flag(called, "propagateAllChildVariables", true),
            propagate_all_parent_variables: flag(called, "propagateAllParentVariables", true),
        })
    }

    pub(super) fn user_task(&mut self, node: &FlowNode<'a>) -> Option<UserTask> {
        let native = extension(node.node, "userTask").is_some();
        let assignment = extension(node.node, "assignmentDefinition");
        let schedule = extension(node.node, "taskSchedule");
        // All parts are compiled before the function returns, so that all problems are found.
        let form = self.form(node);
        let assignee = self.optional_text(assignment, "assignee");
        let candidate_groups = self.candidates(assignment, "candidateGroups");
        let candidate_users = self.candidates(assignment, "candidateUsers");
        let due_date = self.optional_text(schedule, "dueDate");
        let follow_up_date = self.optional_text(schedule, "followUpDate");
        let job_priority = self.job_priority(node);
        let priority = extension(node.node, "priorityDefinition");
        let priority = match priority.filter(|it| non_empty(*it, "priority").is_some()) {
            Some(definition) => Some(self.number(definition, "priority")?),
            None => None,
        };
        Some(UserTask {
            implementation: if native {
                UserTaskImplementation::Native
            } else {
                UserTaskImplementation::JobWorker
            },
            form: form?,
            assignee: assignee?,
            candidate_groups: candidate_groups?,
            candidate_users: candidate_users?,
            due_date: due_date?,
            follow_up_date: follow_up_date?,
            priority,
            job_priority: job_priority?,
            headers: headers(node.node),
            listeners: match native {
                true => self.task_listeners(node.node),
                false => Vec::new(),
            },
        })
    }

    /// The first release ignored listeners with whatever was in them, and `since_release` checks
    /// those of new processes. So one with a problem is of an old process, and is still ignored.
    fn task_listeners(&mut self, task: Node<'a>) -> Vec<TaskListener> {
        let problems = std::mem::take(self.problems);
        let listeners = extensions(task, "taskListeners")
            .flat_map(|listeners| zeebe_children(listeners, "taskListener"));
        let listeners = listeners
            .filter_map(|listener| {
                Some(TaskListener {
                    event: TaskEvent::named(non_empty(listener, "eventType")?)?,
                    job_type: self.text(listener, "type")?,
                    retries: self.retries(listener)?,
                })
            })
            .collect();
        *self.problems = problems;
        listeners
    }

    #[expect(clippy::option_option, reason = "a problem is not the same as no form")]
    fn form(&mut self, node: &FlowNode<'a>) -> Option<Option<Form>> {
        let Some(form) = extension(node.node, "formDefinition") else {
            return Some(None);
        };
        let is_native = extension(node.node, "userTask").is_some();
        let reference = if non_empty(form, "formKey").is_some() && !is_native {
            FormReference::Key(self.text(form, "formKey")?)
        } else if non_empty(form, "formId").is_some() {
            FormReference::Id(self.text(form, "formId")?)
        } else {
            FormReference::External(self.text(form, "externalReference")?)
        };
        Some(Some(Form {
            reference,
            binding: binding(form)?,
        }))
    }

    #[expect(
        clippy::option_option,
        reason = "a problem is not the same as no candidates"
    )]
    fn candidates(
        &mut self,
        assignment: Option<Node<'a>>,
        attribute: &str,
    ) -> Option<Option<Candidates>> {
        Some(
            self.optional_text(assignment, attribute)?
                .map(|text| match text {
                    Text::Expression(expression) => Candidates::Expression(expression),
                    Text::Static(list) => {
                        Candidates::Static(list.split(',').map(|name| name.trim().into()).collect())
                    }
                }),
        )
    }
}

fn headers(node: Node<'_>) -> Vec<Header> {
    listed(extension(node, "taskHeaders"))
}

/// The headers in a `taskHeaders`. Those without a key or a value are ignored.
pub(super) fn listed(headers: Option<Node<'_>>) -> Vec<Header> {
    let Some(headers) = headers else {
        return Vec::new();
    };
    zeebe_children(headers, "header")
        .filter_map(|header| {
            let (key, value) = (non_empty(header, "key")?, non_empty(header, "value")?);
            Some(Header {
                key: key.into(),
                value: value.into(),
            })
        })
        .collect()
}

fn binding(called: Node<'_>) -> Option<Binding> {
    Some(match non_empty(called, "bindingType") {
        None | Some("latest") => Binding::Latest,
        Some("deployment") => Binding::Deployment,
        Some("versionTag") => Binding::VersionTag(Arc::from(non_empty(called, "versionTag")?)),
        Some(_) => return None,
    })
}
