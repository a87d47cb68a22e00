//! `skep restore instances`: previews the restore of ended process instances, asks for consent,
//! and reports the result. The work is done by `skep_recovery::instances`.

use clap::Args;
use serde_json::{Value, json};
use skep_admin::instances::{Input, InputKind, Instance, Mode, Outcome, Report, Selection};

use crate::addressing::Target;
use crate::backup::find::{
    PastArguments, instance_key, local_store, prepare, print_json, print_warnings, shown_elements,
    shown_points,
};
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::configuration::ConfigArguments;
use crate::consent::{self, ConsentArguments};
use crate::failure::{Code, Failure};
use crate::options::TenantFilter;
use crate::rest::Api;
use crate::text::counted;
use crate::{output, table};

/// Instances of each kind in a preview.
const SHOWN: usize = 20;

/// `skep restore instances`.
#[derive(Debug, Args)]
pub struct InstancesArguments {
    /// Keys of the instances; without keys, the options select them
    #[arg(value_name = "KEY", value_delimiter = ',', value_parser = instance_key)]
    pub keys: Vec<i64>,
    /// Read this timeline, by default at its end; 'skep backup timeline' lists them
    #[arg(long, value_name = "N")]
    pub timeline: Option<u32>,
    /// Print what would be done, without changing anything
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
    #[command(flatten)]
    pub past: PastArguments,
    /// Bring them back even if they have come back before
    #[arg(long)]
    pub again: bool,
    /// Restore them even if their history was deleted, and their deleted documents
    #[arg(long)]
    pub restore_erased: bool,
    /// Restore them even if the current timeline has started the same work again
    #[arg(long)]
    pub allow_duplicates: bool,
    /// Also restore all documents and buffered messages that only --timeline has, and the missing
    /// documents of instances that are back already
    #[arg(long)]
    pub with_inputs: bool,
    /// Print JSON for programs
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
}

impl InstancesArguments {
    fn selection(&self) -> Selection {
        let mut selection = self.past.selection(Mode::Preview, &self.keys);
        selection.filter.tenant_id.clone_from(&self.tenant.id);
        Selection {
            timeline: self.timeline,
            again: self.again,
            restore_erased: self.restore_erased,
            allow_duplicates: self.allow_duplicates,
            with_inputs: self.with_inputs,
            ..selection
        }
    }
}

/// Brings the instances back, or says what would come back.
pub async fn run(target: &Target, arguments: &InstancesArguments) -> Result<(), Failure> {
    let (keys, timeline, dry_run) = (&arguments.keys, arguments.timeline, arguments.dry_run);
    let selects_none = keys.is_empty() && arguments.past.is_empty();
    if selects_none && !(arguments.with_inputs && timeline.is_some()) {
        let text = "say which instances: by their keys, or by --process, --variable, --element, --state or --ended-since. --process '*' means all";
        return Err(Failure::new(Code::Usage, text));
    }
    let source = BackupSource {
        target,
        store: None,
        config: arguments.config.config.clone(),
        json: arguments.json,
    };
    let store = local_store(&source).await?;
    store.iter().for_each(Store::announce);
    let selection = arguments.selection();
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let (mut report, prepared) = prepare(store, Ok(api), selection).await?;
    arguments.past.warn_if_earlier(&report);
    if !arguments.json {
        if report.instances.is_empty() && !selects_none {
            return Err(none_found(&report));
        }
        preview(&report)?;
    }
    let is_ready: Vec<bool> = report.instances.iter().map(is_accepted).collect();
    let ready = is_ready.iter().filter(|is_ready| **is_ready).count();
    let inputs = count_inputs(&report, Outcome::Restorable);
    if ready + inputs > 0 && !dry_run {
        let question = match inputs {
            0 => format!("Bring {} back?", counted(ready, "instance")),
            _ => format!(
                "Bring {} and {} back?",
                counted(ready, "instance"),
                counted(inputs, "input")
            ),
        };
        if !consent::given(&arguments.consent, &question)? {
            return output::print_line(format_args!("Nothing was changed"));
        }
        report = prepared.execute().await?;
        if !arguments.json {
            output::print(format_args!("{}", inputs_table(&report.inputs)))?;
            let sent = report.instances.iter().zip(is_ready);
            outcome(
                &sent
                    .filter_map(|(one, was_ready)| was_ready.then_some(one))
                    .collect::<Vec<_>>(),
            )?;
        }
    }
    if arguments.json {
        print_json(&report, listed)?;
    }
    match dry_run {
        true => Ok(()),
        false if arguments.with_inputs && count_inputs(&report, Outcome::Restored) < inputs => {
            Err(Failure::new(
                Code::Refused,
                "some inputs did not come back, for the reasons above",
            ))
        }
        // A filter on a past state usually also matches instances that never ended.
        false => verdict(&report, arguments.json || !keys.is_empty()),
    }
}

fn count_inputs(report: &Report, outcome: Outcome) -> usize {
    report
        .inputs
        .iter()
        .filter(|one| one.outcome == outcome)
        .count()
}

/// The documents and messages that the cluster lacks; empty if there are none.
pub fn inputs_table(inputs: &[Input]) -> String {
    if inputs.is_empty() {
        return String::new();
    }
    let mut rows = vec![["INPUT", "NAME", "RESULT"].map(str::to_owned).to_vec()];
    rows.extend(inputs.iter().map(|one| {
        let kind = match one.kind {
            InputKind::Document => "document",
            InputKind::Message => "message",
        };
        let outcome = match one.outcome {
            Outcome::Restorable => "can be restored",
            Outcome::Restored => "restored",
            _ => "NOT restored",
        };
        let result = match &one.detail {
            Some(detail) => format!("{outcome}: {detail}"),
            None => outcome.to_owned(),
        };
        vec![kind.to_owned(), one.name.clone(), result]
    }));
    table::add_tenants(&mut rows, inputs.iter().map(|one| &*one.tenant_id));
    table::table(&rows)
}

fn none_found(report: &Report) -> Failure {
    let when = shown_points(report);
    let text = format!(
        "no such instance was running at {when}. --at chooses another moment. --state and --ended-since select root instances; name a called instance by its key"
    );
    Failure::new(Code::NotFound, text)
}

/// Fails if a selected instance was not restored, now or earlier.
fn verdict(report: &Report, running_fails: bool) -> Result<(), Failure> {
    let has_failed = |one: &&Instance| {
        one.outcome == Outcome::Refused || (running_fails && one.outcome == Outcome::StillRunning)
    };
    match report.instances.iter().filter(has_failed).count() + report.not_found.len() {
        0 => Ok(()),
        _ if report.instances.is_empty() => Err(none_found(report)),
        count => {
            let text = format!(
                "{} did not come back, for the reasons above",
                counted(count, "instance")
            );
            Err(Failure::new(Code::Refused, text))
        }
    }
}

const fn is_accepted(instance: &Instance) -> bool {
    matches!(instance.outcome, Outcome::Restorable | Outcome::Restored)
}

fn listed(instance: &Instance) -> Value {
    json!({
        "formerProcessInstanceKey": instance.former_process_instance_key,
        "processDefinitionId": instance.process_definition_id,
        "processInstanceKey": instance.process_instance_key.filter(|_| is_accepted(instance)),
        "accepted": is_accepted(instance),
        "outcome": instance.outcome,
        "reason": instance.reason,
    })
}

/// What would be restored, and what would not.
fn preview(report: &Report) -> Result<(), Failure> {
    let (ready, mut left): (Vec<_>, Vec<_>) =
        report.instances.iter().partition(|one| is_accepted(one));
    left.sort_by_key(|one| one.outcome != Outcome::Refused);
    output::print_line(format_args!("As they were at {}", shown_points(report)))?;
    print_table("COMES BACK AT", &ready, SHOWN)?;
    print_table("DOES NOT COME BACK", &left, SHOWN)?;
    let missing = report.not_found.len();
    if missing > 0 {
        let keys: Vec<String> = report
            .not_found
            .iter()
            .take(SHOWN)
            .map(|key| key.0.to_string())
            .collect();
        output::print_line(format_args!(
            "{missing} more were not running at that moment, or are not archived: {}. --at chooses another one",
            keys.join(", ")
        ))?;
    }
    output::print(format_args!("{}", inputs_table(&report.inputs)))?;
    print_warnings(&ready);
    let (can, all) = (ready.len(), report.instances.len() + missing);
    output::print_line(format_args!(
        "{can} of {} can come back",
        counted(all, "instance")
    ))
}

/// The new key of each instance.
fn outcome(sent: &[&Instance]) -> Result<(), Failure> {
    print_table("IS BACK AS", sent, usize::MAX)?;
    let count = sent.iter().filter(|one| is_accepted(one)).count();
    let verb = if count == 1 { "is" } else { "are" };
    output::print_line(format_args!("{} {verb} back", counted(count, "instance")))
}

fn print_table(heading: &str, instances: &[&Instance], limit: usize) -> Result<(), Failure> {
    if instances.is_empty() {
        return Ok(());
    }
    let mut rows = vec![["INSTANCE", "PROCESS", heading].map(str::to_owned).to_vec()];
    rows.extend(instances.iter().take(limit).map(|one| {
        let result = one
            .reason
            .clone()
            .or(one.process_instance_key.map(String::from));
        vec![
            one.former_process_instance_key.into(),
            one.process_definition_id.clone(),
            result.unwrap_or_else(|| shown_elements(one)),
        ]
    }));
    table::add_tenants(&mut rows, instances.iter().map(|one| &*one.tenant_id));
    output::print(format_args!("{}", table::table(&rows)))?;
    match instances.len().saturating_sub(limit) {
        0 => Ok(()),
        more => output::print_line(format_args!("… and {more} more")),
    }
}
