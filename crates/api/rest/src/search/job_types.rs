//! Lists job types: their backlog, back-off policy and pause from the indexes, and their pollers
//! from the brokers.
//!
//! **Invariant**: a caller who may read only some processes sees only the types of their open jobs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::{join_all, join3};
use serde_json::{Value, json};
use skep_admin::ListPollers;
use skep_admin::pollers::Poller;
use skep_gateway::limits::{BROKER_REPORT_TIMEOUT, POLLER_ABSENCE, POLLERS_MAX};
use skep_gateway::pollers::shortened;
use skep_protocol::access::{IdSet, Permission, ResourceType};
use skep_protocol::{NodeId, Tenant};
use skep_query::{Condition, Count, Entity, Group, ListRequest, Test, shown_instant};
use skep_system::clock::now_ms;
use tokio::time::timeout;

use super::{Answered, Call, Reply, counted};
use crate::admin::call_on;
use crate::asked::Asked;
use crate::problem::Problem;
use crate::shape::{Document, answers, requests};

/// These jobs wait for people.
const USER_TASK: &str = "io.camunda.zeebe:userTask";
const SORTABLE: [&str; 5] = [
    "jobType",
    "tenantId",
    "waiting",
    "activated",
    "oldestWaitingTime",
];

requests! {
    /// A search for job types.
    JobTypeSearch {
        /// By `jobType` and `tenantId`.
        filter: Document,
        /// By these, `waiting`, `activated` or `oldestWaitingTime`. By default, unattended types come first.
        sort: Vec<Document>,
        page: Document,
    }
}

answers! {
    /// A page of job types.
    JobTypePage {
        items: Vec<JobType>,
        page: Document,
        /// Why pollers may be missing.
        warnings: Vec<String>,
    }
    /// A job type in a tenant, with the numbers of its open jobs.
    JobType {
        job_type: String,
        tenant_id: String,
        waiting: u64,
        activated: u64,
        backing_off: u64,
        with_incident: u64,
        suspended: u64,
        /// When the oldest waiting job was created.
        oldest_waiting_time: Option<String>,
        process_definition_ids: Vec<String>,
        /// Jobs wait, none is activated, the type is not paused, and nobody has polled for 30 seconds.
        is_unattended: bool,
        pollers: Vec<JobTypePoller>,
        /// `initialDelay`, `multiplier` and `maxDelay`.
        retry_backoff: Option<Document>,
        /// `since`, and `isGlobal` if it applies to all tenants.
        pause: Option<Document>,
    }
    /// The clients with one worker name and the same credentials.
    JobTypePoller { worker: String, caller_id: Option<String>, is_stream: bool, open_requests: u64, last_seen: String }
}

/// The parts of an item.
#[derive(Default)]
struct Sources<'a> {
    /// By type, tenant, phase and process.
    jobs: Vec<&'a Group>,
    policy: Option<&'a str>,
    pause: Option<&'a str>,
}

/// By type and tenant.
type Types<'a> = BTreeMap<(&'a str, &'a str), Sources<'a>>;

fn text(group: &Group, place: usize) -> &str {
    group.values[place].text().unwrap_or_default()
}

/// Lists the job types that have open jobs, pollers, a back-off or a pause.
pub async fn search(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &SORTABLE)?;
    let is_wanted = request.text_filter(&["jobType", "tenantId"])?;
    let (jobs, policies, (pollers, warnings)) = join3(
        open_jobs(&call, &request),
        policies(&call, &request),
        pollers(&call.asked),
    )
    .await;
    let (jobs, policies, rights) = (jobs?, policies?, call.asked.caller.rights());
    let mut types = Types::new();
    for group in &jobs {
        types
            .entry((text(group, 0), text(group, 1)))
            .or_default()
            .jobs
            .push(group);
    }
    for poller in pollers.values().flatten() {
        for tenant in poller.tenant_ids.iter().flatten() {
            types.entry((&poller.job_type, tenant)).or_default();
        }
    }
    add_policies(&mut types, &policies, rights.as_ref().map(|it| &it.tenants));
    if let Some(rights) = &rights {
        let readable = rights.ids(
            ResourceType::ProcessDefinition,
            Permission::ReadProcessInstance,
        );
        types.retain(|(_, tenant), sources| {
            rights.tenants.contains(tenant) && (*readable == IdSet::All || !sources.jobs.is_empty())
        });
    }
    let is_primary = call.indexes.brokers.topology().require_primary().is_ok();
    let mut items = Vec::new();
    for ((job_type, tenant), sources) in types {
        let of_type = pollers.get(&shortened(job_type)).into_iter().flatten();
        let serves = |it: &&Poller| {
            it.tenant_ids
                .as_ref()
                .is_none_or(|ids| ids.iter().any(|id| id == tenant))
        };
        let mut item = sources.item(job_type, tenant, of_type.filter(serves).collect());
        // A standby does not know the primary's pollers.
        item.is_unattended &= is_primary;
        items.push(item);
    }
    items.sort_by_key(|item| Reverse((item.is_unattended, item.waiting)));
    let rows = items.iter().map(|item| json!(item)).filter(is_wanted);
    let mut page = request.page(rows.filter_map(|row| row.as_object().cloned()).collect())?;
    // A page is an object with members.
    page.pop();
    Ok(Reply::Json(format!(
        "{page},\"warnings\":{}}}",
        json!(warnings)
    )))
}

/// A pause in all tenants hides that of a single one, and shows in every tenant of the caller.
fn add_policies<'a>(types: &mut Types<'a>, policies: &'a [Group], tenants: Option<&'a IdSet>) {
    let (global, others): (Vec<_>, Vec<_>) =
        (policies.iter()).partition(|group| text(group, 1) == IdSet::WILDCARD);
    for group in others {
        let (sources, policy) = (
            types.entry((text(group, 0), text(group, 1))),
            text(group, 2),
        );
        let fields: Value = serde_json::from_str(policy).unwrap_or_default();
        match fields.get("since") {
            Some(_) => sources.or_default().pause = Some(policy),
            None => sources.or_default().policy = Some(policy),
        }
    }
    let tenants = match tenants {
        Some(IdSet::Only(ids)) => ids.iter().map(String::as_str).collect(),
        _ => vec![Tenant::DEFAULT_ID],
    };
    for group in global {
        let job_type = text(group, 0);
        for tenant in &tenants {
            types.entry((job_type, tenant)).or_default();
        }
        let later = types.range_mut((job_type, "")..);
        for (_, sources) in later.take_while(|((name, _), _)| *name == job_type) {
            sources.pause = Some(text(group, 2));
        }
    }
}

async fn open_jobs(call: &Call, request: &ListRequest) -> Result<Vec<Group>, Problem> {
    let mut request = request.clone();
    if let Some(test) = request.filter.remove("jobType") {
        request.filter.insert("type".to_owned(), test);
    }
    let is_open = Condition::Field("phase".to_owned(), Test::Exists);
    let condition = request.condition(Entity::Job, &[])?.and(is_open);
    let count = Count {
        highest: Some("creationTime".to_owned()),
        is_lowest: true,
        ..counted(
            Entity::Job,
            condition,
            &["type", "tenantId", "phase", "processDefinitionId"],
        )
    };
    call.indexes.count(Entity::Job, count).await
}

async fn policies(call: &Call, request: &ListRequest) -> Result<Vec<Group>, Problem> {
    let (entity, mut request) = (Entity::RetryBackoff, request.clone());
    // It would hide the pauses in all tenants. The items are filtered later.
    request.filter.remove("tenantId");
    let count = counted(
        entity,
        request.condition(entity, &[])?,
        &["jobType", "tenantId", "policy"],
    );
    call.indexes.of_tenants().count(entity, count).await
}

/// The pollers of the whole cluster by job type, and why some may be missing.
async fn pollers(asked: &Asked) -> (BTreeMap<String, Vec<Poller>>, Vec<String>) {
    let topology = asked.gateway.brokers.topology();
    let (mut pollers, mut warnings) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
    if topology.require_primary().is_err() {
        warnings.push("This site is not the primary, which alone knows the pollers.".to_owned());
        return (pollers, warnings);
    }
    let ask = |id| {
        timeout(
            BROKER_REPORT_TIMEOUT,
            call_on(asked, Some(NodeId(id)), ListPollers {}),
        )
    };
    let reports = join_all(topology.members().iter().copied().map(ask)).await;
    for (broker, report) in topology.members().iter().zip(reports) {
        let Ok(Ok(report)) = report else {
            warnings.push(format!(
                "Broker {broker} did not answer, so its pollers are missing."
            ));
            continue;
        };
        if report.is_truncated {
            warnings.push(format!(
                "A gateway at broker {broker} has more than {POLLERS_MAX} pollers, so some are missing. Use fewer worker names."
            ));
        }
        for poller in report.pollers {
            pollers
                .entry(poller.job_type.clone())
                .or_default()
                .push(poller);
        }
    }
    (pollers, warnings)
}

impl Sources<'_> {
    fn item(&self, job_type: &str, tenant: &str, pollers: Vec<&Poller>) -> JobType {
        let in_phase = |phase| {
            self.jobs
                .iter()
                .filter(move |group| text(group, 2) == phase)
        };
        let count = |phase| in_phase(phase).map(|group| group.count).sum();
        let oldest = in_phase("WAITING")
            .filter_map(|group| group.highest.number())
            .min();
        let processes =
            BTreeSet::from_iter(self.jobs.iter().map(|group| text(group, 3).to_owned()));
        let is_polled = pollers
            .iter()
            .any(|it| Duration::from_millis(it.idle_ms) < POLLER_ABSENCE);
        let (waiting, activated) = (count("WAITING"), count("ACTIVATED"));
        JobType {
            job_type: job_type.to_owned(),
            tenant_id: tenant.to_owned(),
            waiting,
            activated,
            backing_off: count("BACKING_OFF"),
            with_incident: count("INCIDENT"),
            suspended: count("SUSPENDED"),
            oldest_waiting_time: oldest.map(shown_instant),
            process_definition_ids: processes.into_iter().collect(),
            // A worker at its capacity does not poll.
            is_unattended: waiting > 0
                && activated == 0
                && !is_polled
                && job_type != USER_TASK
                && self.pause.is_none(),
            pollers: merged(pollers),
            retry_backoff: self.policy.map(|policy| Document::of(policy.to_owned())),
            pause: self.pause.map(|pause| Document::of(pause.to_owned())),
        }
    }
}

/// One item for each poller, whichever gateways it uses.
fn merged(pollers: Vec<&Poller>) -> Vec<JobTypePoller> {
    let mut activity = BTreeMap::new();
    for it in pollers {
        let (open, idle_ms) = activity
            .entry((&it.worker, &it.caller_id, it.is_stream))
            .or_insert((0, u64::MAX));
        *open += it.open_requests;
        *idle_ms = it.idle_ms.min(*idle_ms);
    }
    let items = activity.into_iter().map(
        |((worker, caller_id, is_stream), (open_requests, idle_ms))| JobTypePoller {
            worker: worker.clone(),
            caller_id: caller_id.clone(),
            is_stream,
            open_requests,
            last_seen: shown_instant(now_ms().saturating_sub(idle_ms) as i64),
        },
    );
    items.collect()
}
