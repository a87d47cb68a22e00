//! Jobs and batches of jobs.

use std::collections::BTreeSet;

use skep_protocol::values::{Job, JobBatch, JobResult};
use skep_protocol::{Hierarchy, JobIntent, Record, RecordValue, Tenant, ValueType};

use super::cluster::secret;
use super::writer::Object;
use super::{unrecorded, user_task};

pub(super) fn job(object: &mut Object<'_>, value: &Job) {
    object
        .text("type", &value.job_type)
        .text("worker", &value.worker)
        .number("retries", value.retries)
        .number("retryBackoff", value.retry_back_off)
        .optional("recurringTime", value.recurring_time)
        .optional("deadline", value.deadline)
        .optional("timeout", value.timeout)
        .text("errorMessage", &value.error_message)
        .text("errorCode", &value.error_code)
        .document("customHeaders", &value.custom_headers)
        .variables(&value.variables)
        .text("elementId", &value.element_id)
        .optional("elementInstanceKey", value.element_instance_key)
        .text("bpmnProcessId", &value.bpmn_process_id)
        .optional("processDefinitionVersion", value.process_definition_version)
        .optional("processDefinitionKey", value.process_definition_key)
        .optional("processInstanceKey", value.process_instance_key)
        .text("jobKind", value.kind().name())
        .text("jobListenerEventType", value.listener_event_type().name())
        .texts("changedAttributes", &value.changed_attributes)
        .given(&value.tags, &value.business_id)
        .tenant()
        .number("priority", value.priority)
        .text("jobLeaseToken", &value.lease_token)
        .objects("secretReferences", &value.secret_references, secret)
        .object("result", |object| match &value.result {
            Some(result) => user_task::result(object, result),
            None => user_task::result(object, &JobResult::default()),
        });
}

/// Earlier releases, whose records have no hierarchy, did not record why they canceled a job.
pub(super) fn migration(object: &mut Object<'_>, record: &Record) {
    if let RecordValue::Job(job) = &record.value
        && (record.intent != JobIntent::Canceled.into() || record.hierarchy != Hierarchy::default())
    {
        object.boolean("jobToUserTaskMigration", job.is_user_task_migration);
    }
}

pub(super) fn batch(object: &mut Object<'_>, value: &JobBatch) {
    let jobs = value
        .jobs
        .iter()
        .filter_map(|it| Some((it.job.as_ref()?, it.root_process_instance_key)));
    let tenant_of = |job: &Job| Tenant::from_stored(&job.tenant);
    let tenants: BTreeSet<Tenant> = jobs.clone().map(|(job, _)| tenant_of(job)).collect();
    let tenant_ids: Vec<String> = tenants.iter().map(Tenant::to_string).collect();
    object
        .text("type", &value.job_type)
        .text("worker", &value.worker)
        .optional("timeout", value.timeout)
        .number("maxJobsToActivate", value.max_jobs_to_activate)
        .numbers("jobKeys", value.jobs.iter().map(|activated| activated.key))
        .objects("jobs", jobs, |object, (one, root)| {
            object.in_tenant(&tenant_of(one), |object| job(object, one));
            object
                .boolean("jobToUserTaskMigration", false)
                .text("elementType", "UNSPECIFIED")
                .optional("rootProcessInstanceKey", root);
            unrecorded::put(object, ValueType::Job);
        })
        .boolean("truncated", value.truncated);
    match tenant_ids.is_empty() {
        true => object.tenants(),
        false => object.texts("tenantIds", &tenant_ids),
    };
    let filter = match value.uses_assigned_tenants {
        true => "ASSIGNED",
        false => "PROVIDED",
    };
    object
        .boolean("withLease", value.with_lease)
        .text("tenantFilter", filter);
}
