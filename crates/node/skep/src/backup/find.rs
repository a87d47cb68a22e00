//! `skep backup find`: lists process instances in a backup or in the log archive, without restoring
//! them. If no gateway answers, it omits their current state.

mod arguments;
mod backend;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use skep_admin::instances::{Instance, Mode, PointKind, Report, RestorePoint};
use skep_recovery::instances::Limits;

pub use self::arguments::{FindArguments, PastArguments, instance_key};
pub use self::backend::{local_store, prepare};
use crate::backup::source::BackupSource;
use crate::failure::Failure;
use crate::rest::{Api, pager};
use crate::{output, table, text};

/// Elements that are shown of an instance.
const ELEMENTS_SHOWN: usize = 5;
/// Distinct warnings that are shown.
const WARNINGS_SHOWN: usize = 20;

/// `skep backup find`.
pub async fn find(source: &BackupSource<'_>, arguments: FindArguments) -> Result<(), Failure> {
    let store = local_store(source).await?;
    let limits = match store {
        Some(_) => Limits::STANDALONE,
        None => Limits::BROKER,
    };
    let limit = match arguments.limit {
        Some(pager::ALL) => limits.instances,
        Some(limit) => limit,
        None if source.json => Limits::BROKER.instances,
        None => pager::TABLE_ROWS,
    };
    let mut selection = arguments.past.selection(Mode::Find, &arguments.keys);
    selection.filter.tenant_id.clone_from(&arguments.tenant);
    // The store may have tenants that no cluster has any longer.
    let unchecked_tenant = arguments.tenant.filter(|_| store.is_some());
    selection.timeline = arguments.timeline;
    // One more than is shown tells whether there are more.
    selection.limit = Some(u32::try_from(limit + 1).unwrap_or(u32::MAX));
    let (mut report, _) = prepare(store, Api::connect(source.target).await, selection).await?;
    arguments.past.warn_if_earlier(&report);
    if let Some(tenant) = unchecked_tenant.filter(|_| report.instances.is_empty()) {
        eprintln!("warning: nothing was found in tenant '{tenant}', which may not exist");
    }
    let is_more = report.instances.len() > limit;
    report.instances.truncate(limit);
    if is_more && source.json {
        eprintln!(
            "warning: the output is incomplete: it has the first {limit} instances. Raise --limit, or narrow the options"
        );
    }
    match source.json {
        true => print_json(&report, listed),
        false => show(&report, is_more),
    }
}

fn listed(instance: &Instance) -> Value {
    let (current, elements) = (instance.current.as_ref(), &instance.elements);
    json!({
        "processInstanceKey": instance.former_process_instance_key,
        "processDefinitionId": instance.process_definition_id,
        "processDefinitionVersion": instance.process_definition_version,
        "elementIds": elements.iter().map(|one| &*one.element_id).collect::<Vec<_>>(),
        "hasIncident": elements.iter().any(|one| one.has_incident),
        "stateToday": current.map(|current| &*current.state),
        "startDate": current.map(|current| &*current.start_date),
        "endDate": current.and_then(|current| current.end_date.as_deref()),
    })
}

/// Prints a report for programs.
pub fn print_json(report: &Report, fields: fn(&Instance) -> Value) -> Result<(), Failure> {
    let instances = report.instances.iter().map(|instance| {
        let mut fields = fields(instance);
        fields["moment"] = json!(time_of(instance.restore_point).to_string());
        fields["backupId"] = json!(instance.restore_point.backup_id);
        fields["tenantId"] = json!(instance.tenant_id);
        fields["warnings"] = json!(instance.warnings);
        fields
    });
    let all = json!({
        "moment": time_of(report.restore_point).to_string(),
        "backupId": report.restore_point.backup_id,
        "instances": instances.collect::<Vec<_>>(),
        "notFound": report.not_found,
        "inputs": report.inputs,
    });
    output::print(format_args!("{}", table::to_json(&all)?))
}

fn time_of(point: RestorePoint) -> Timestamp {
    let time = i64::try_from(point.time_ms).ok();
    time.and_then(|time| Timestamp::from_millisecond(time).ok())
        .unwrap_or_default()
}

/// The restore points of a report, for people.
pub fn shown_points(report: &Report) -> String {
    let first = report.restore_point;
    let time = time_of(first).to_zoned_datetime(TimeZone::system());
    let time = time.strftime("%Y-%m-%d %H:%M:%S%:z");
    let archive = if first.kind == PointKind::Backup {
        ""
    } else {
        " and the log archive"
    };
    let is_one = report
        .instances
        .iter()
        .all(|one| one.restore_point == first);
    let own = match (is_one, first.kind) {
        (false, _) => " or later, each in its last stored state",
        (true, PointKind::BeforeEnd) => ", just before their end",
        (true, _) => "",
    };
    format!("{time} (backup {}{archive}){own}", first.backup_id)
}

/// The active elements of an instance, for people.
pub fn shown_elements(instance: &Instance) -> String {
    let shown = instance
        .elements
        .iter()
        .take(ELEMENTS_SHOWN)
        .map(|element| {
            let incident = if element.has_incident {
                " (incident)"
            } else {
                ""
            };
            format!("{}{incident}", element.element_id)
        });
    let mut shown: Vec<String> = shown.collect();
    if instance.elements.len() > ELEMENTS_SHOWN {
        shown.push("…".to_owned());
    }
    shown.join(", ")
}

/// Prints each distinct warning once.
pub fn print_warnings(instances: &[&Instance]) {
    let mut all = std::collections::BTreeMap::new();
    for instance in instances {
        for warning in &instance.warnings {
            all.entry(warning)
                .or_insert((instance.former_process_instance_key.0, 0))
                .1 += 1;
        }
    }
    for (warning, (key, count)) in all.iter().take(WARNINGS_SHOWN) {
        let others = if *count > 1 {
            format!(" and {} more", count - 1)
        } else {
            String::new()
        };
        eprintln!("warning: instance {key}{others}: {}", text::lines(warning));
    }
    if all.len() > WARNINGS_SHOWN {
        eprintln!("warning: there are more warnings; --json lists all");
    }
}

fn show(report: &Report, is_more: bool) -> Result<(), Failure> {
    let when = shown_points(report);
    if report.instances.is_empty() {
        output::print_line(format_args!("No such instance was running at {when}"))?;
    } else {
        let head = [
            "INSTANCE", "PROCESS", "VERSION", "STOOD AT", "STARTED", "TODAY",
        ];
        let mut rows = vec![head.map(str::to_owned).to_vec()];
        rows.extend(report.instances.iter().map(|one| row_of(report, one)));
        table::add_tenants(
            &mut rows,
            report.instances.iter().map(|one| &*one.tenant_id),
        );
        output::print(format_args!("{}", table::table(&rows)))?;
        let more = if is_more { "The first of them" } else { "All" };
        output::print_line(format_args!("{more} as they were at {when}"))?;
    }
    if !report.not_found.is_empty() {
        let count = report.not_found.len();
        output::print_line(format_args!(
            "{count} others were not running at that moment. --at chooses another one"
        ))?;
    }
    print_warnings(&report.instances.iter().collect::<Vec<_>>());
    if !report.has_index {
        eprintln!("note: no gateway has said what has become of them; --rest is its address");
    }
    Ok(())
}

fn row_of(report: &Report, instance: &Instance) -> Vec<String> {
    let current = instance.current.as_ref();
    let today = match current.map(|current| (&*current.state, &current.end_date)) {
        Some(("ACTIVE", _)) => "still running".to_owned(),
        Some(("SUSPENDED", _)) => "still running, but suspended".to_owned(),
        Some(("TERMINATED", Some(ended))) => format!("cancelled {ended}"),
        Some(("COMPLETED", Some(ended))) => format!("completed {ended}"),
        Some((state, _)) => state.to_lowercase(),
        None if report.has_index => "not known any more".to_owned(),
        None => "-".to_owned(),
    };
    vec![
        instance.former_process_instance_key.into(),
        instance.process_definition_id.clone(),
        instance.process_definition_version.to_string(),
        shown_elements(instance),
        current.map_or_else(|| "-".to_owned(), |current| current.start_date.clone()),
        today,
    ]
}
