//! Jobs, user tasks and incidents.

use super::{Element, NOW, Value, Zeebe, no_items, no_variables, parse, partition_of};

impl Zeebe {
    /// Creates the job of an element, whose type is the element's id.
    pub fn job(&mut self, element: Element) -> i64 {
        self.job_of_type(element, element.id)
    }

    /// Creates the job of an element.
    pub fn job_of_type(&mut self, element: Element, job_type: &str) -> i64 {
        let (minor, at, process) = (self.minor, element.partition(), element.process);
        let key = self.next_key(at);
        let corrections = record! {minor;
            assignee: "", dueDate: "", followUpDate: "", candidateUsersList: no_items(),
            candidateGroupsList: no_items(), priority: -1,
        };
        let result = record! {minor;
            type: "USER_TASK", denied: false, corrections: corrections,
            correctedAttributes: no_items(), deniedReason: "", activateElements: no_items(),
            isCompletionConditionFulfilled: false, isCancelRemainingInstances: false,
        };
        let job = record! {minor;
            deadline: -1, [4] timeout: -1, worker: "", retries: 3, retryBackoff: 0,
            recurringTime: -1, type: job_type, customHeaders: Value::Map(Vec::new()),
            variables: no_variables(), errorMessage: "", errorCode: "", bpmnProcessId: process.id,
            processDefinitionVersion: process.version, processDefinitionKey: process.key,
            processInstanceKey: element.instance, [5] jobKind: "BPMN_ELEMENT",
            [6] jobListenerEventType: "UNSPECIFIED", elementId: element.id,
            elementInstanceKey: element.key, [3] tenantId: process.tenant,
            [6] changedAttributes: no_items(), [8] result: result, [8] tags: no_items(),
        };
        self.put(at, key!(16, key), &record! {minor; jobRecord: job});
        self.put(at, key!(17, key), &record! {minor; jobState: "ACTIVATABLE"});
        let tenant = self.in_key(process.tenant);
        self.index(at, key!(self.moved(19, 76), job_type, key, tenant));
        self.set(7, element.key, "jobKey", key);
        self.await_event(element, None);
        key
    }

    /// Creates the job of an execution listener at `START` or `END`, after `done` others.
    pub fn listener(&mut self, element: Element, event: &str, done: i64, job_type: &str) -> i64 {
        let job = self.job_of_type(element, job_type);
        self.set_job(job, "jobKind", "EXECUTION_LISTENER");
        if self.minor >= 6 {
            self.set_job(job, "jobListenerEventType", event);
        }
        // 8.5 counts completed jobs, later versions count created ones.
        let index = done + i64::from(self.minor >= 6);
        self.set(7, element.key, "executionListenerIndex", index);
        let is_start = event == "START";
        self.set_state(element, if is_start { "ACTIVATING" } else { "COMPLETING" });
        job
    }

    /// Changes a field of a job.
    pub fn set_job(&mut self, job: i64, name: &str, value: impl Into<Value>) {
        self.set(16, job, &format!("jobRecord.{name}"), value);
    }

    /// Also removes the job from the indexes of its former state.
    fn set_job_state(&mut self, job: i64, state: &str) {
        self.set(17, job, "jobState", state);
        let indexes = [18, 19, 42, 76].map(i64::to_be_bytes);
        self.rows(partition_of(job)).retain(|key, _| {
            let is_index = indexes.iter().any(|table| key.starts_with(table));
            !is_index || !key.windows(8).any(|part| part == job.to_be_bytes())
        });
    }

    /// Gives a job to a worker for a minute.
    pub fn activate(&mut self, job: i64) {
        self.set_job_state(job, "ACTIVATED");
        self.set_job(job, "worker", "worker");
        self.set_job(job, "deadline", NOW + 60_000);
        self.index(partition_of(job), key!(18, NOW + 60_000, job));
    }

    /// Fails a job that is retried after a back-off.
    pub fn back_off(&mut self, job: i64, millis: i64) {
        self.activate(job);
        self.set_job_state(job, "FAILED");
        self.set_job(job, "retries", 2);
        self.set_job(job, "retryBackoff", millis);
        self.set_job(job, "recurringTime", NOW + millis);
        self.index(partition_of(job), key!(42, NOW + millis, job));
    }

    /// Fails a job without retries, and returns its incident.
    pub fn fail(&mut self, element: Element, job: i64) -> i64 {
        self.activate(job);
        self.set_job_state(job, "FAILED");
        self.set_job(job, "retries", 0);
        self.set_job(job, "errorMessage", "failed");
        self.raise(element, job, "JOB_NO_RETRIES")
    }

    /// Throws an error that nothing catches, and returns its incident.
    pub fn throw(&mut self, element: Element, job: i64) -> i64 {
        self.activate(job);
        self.set_job_state(job, "ERROR_THROWN");
        self.set_job(job, "errorCode", "code");
        self.set_job(job, "elementId", "NO_CATCH_EVENT_FOUND");
        self.raise(element, job, "UNHANDLED_ERROR_EVENT")
    }

    /// Stops an element in `ACTIVATING` or `COMPLETING`, and returns its incident.
    pub fn incident(&mut self, element: Element, state: &str, error_type: &str) -> i64 {
        self.set_state(element, state);
        self.raise(element, -1, error_type)
    }

    fn raise(&mut self, element: Element, job: i64, error_type: &str) -> i64 {
        let (minor, at, process) = (self.minor, element.partition(), element.process);
        let key = self.next_key(at);
        let incident = record! {minor;
            errorType: error_type, errorMessage: "failed", bpmnProcessId: process.id,
            processDefinitionKey: process.key, processInstanceKey: element.instance,
            elementId: element.id, elementInstanceKey: element.key, jobKey: job,
            variableScopeKey: element.key, [3] tenantId: process.tenant,
            [6] elementInstancePath: super::list([super::list([element.instance, element.key])]),
            [6] processDefinitionPath: super::list([process.key]),
            [6] callingElementPath: no_items(),
        };
        let value = record! {minor; incidentRecord: incident};
        self.put(at, key!(34, key), &value);
        let owner = match job {
            -1 => key!(35, element.key),
            _ => key!(36, job),
        };
        self.put(at, owner, &record! {minor; key: key});
        key
    }

    /// Creates a native user task of `ann` for the group `staff`, which is possible from 8.4 on.
    pub fn user_task(&mut self, element: Element, form: i64) -> i64 {
        let (minor, at, process) = (self.minor, element.partition(), element.process);
        let key = self.next_key(at);
        let task = record! {minor;
            userTaskKey: key, assignee: "ann", [5] candidateGroupsList: super::list(["staff"]),
            [5] candidateUsersList: no_items(), dueDate: "2030-01-01T00:00Z", followUpDate: "",
            formKey: form, [5] externalFormReference: "", variables: no_variables(),
            [5] customHeaders: parse(r#"{"a":"b"}"#), processInstanceKey: element.instance,
            bpmnProcessId: process.id, processDefinitionVersion: process.version,
            processDefinitionKey: process.key, elementId: element.id,
            elementInstanceKey: element.key, tenantId: process.tenant,
            [5] changedAttributes: no_items(), [5] action: "", [5] creationTimestamp: NOW,
            [6] priority: 70, [8] deniedReason: "",
        };
        self.put(at, key!(79, key), &record! {minor; userTaskRecord: task});
        if minor == 4 {
            self.set(79, key, "userTaskRecord.candidateGroups", r#"["staff"]"#);
            self.set(79, key, "userTaskRecord.candidateUsers", "");
        }
        let state = record! {minor; userTaskLifecycleState: "CREATED"};
        self.put(at, key!(80, key), &state);
        self.set(7, element.key, "userTaskKey", key);
        self.await_event(element, None);
        key
    }
}
