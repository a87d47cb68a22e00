//! `skep deploy`: deploys processes, decisions and forms from files and folders, in one deployment.

mod dry_run;
mod files;
mod references;

use std::time::Duration;

use serde_json::{Value, json};
use skep_gateway::proto;
use skep_gateway::proto::deployment::Metadata;

use self::references::{Definition, Kind};
use super::{DeployArguments, connect, refused_lines};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::text;

/// How often `--watch` reads the files. Polling also works on network and container mounts.
const WATCH_INTERVAL: Duration = Duration::from_millis(300);

/// `skep deploy`.
pub async fn deploy(target: &Target, arguments: DeployArguments) -> Result<(), Failure> {
    let mut warnings = Vec::new();
    let resources = files::resources(&arguments.files, &mut warnings);
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
    let resources = resources?;
    match arguments.watch {
        true => watch(target, &arguments, resources).await,
        false => deploy_once(target, &arguments, &resources).await,
    }
}

async fn watch(
    target: &Target,
    arguments: &DeployArguments,
    first: Vec<proto::Resource>,
) -> Result<(), Failure> {
    eprintln!("Watching for changes; Ctrl-C stops");
    let (mut before, mut handled, mut reported) = (Ok(first), None, None);
    loop {
        let read = files::resources(&arguments.files, &mut Vec::new());
        let read = read.map_err(|failure| failure.to_string());
        // Files that are still being saved differ between two reads.
        if read == before && handled.as_ref() != Some(&read) {
            let failure = match &read {
                Ok(resources) => deploy_once(target, arguments, resources).await.err(),
                Err(message) => Some(Failure::new(Code::Usage, message)),
            };
            let is_final = failure.as_ref().is_none_or(|failure| {
                matches!(failure.code(), Code::Usage | Code::Refused)
                    && !failure.to_string().starts_with("ResourceExhausted")
            });
            let message = failure.as_ref().map(Failure::to_string);
            if is_final || message != reported {
                failure.inspect(Failure::report);
            }
            (handled, reported) = (is_final.then(|| read.clone()), message);
        }
        before = read;
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

async fn deploy_once(
    target: &Target,
    arguments: &DeployArguments,
    resources: &[proto::Resource],
) -> Result<(), Failure> {
    let (mut defined, mut results, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    if arguments.dry_run {
        (defined, warnings) = dry_run::evaluate(resources)?;
        for definition in &defined {
            arguments
                .output
                .print_line(format_args!("Would deploy {definition}"))?;
            results.push(result_of(definition));
        }
    } else {
        let request = proto::DeployResourceRequest {
            resources: resources.to_vec(),
            tenant_id: arguments.tenant.id.clone(),
        };
        let mut gateway = connect(target).await?;
        let answer = gateway.deploy_resource(request).await;
        let (metadata, answer, _) = answer.map_err(refused_lines)?.into_parts();
        let values = metadata.get_all_bin("skep-warning-bin").iter();
        let texts = values.filter_map(|value| value.to_bytes().ok());
        warnings.extend(
            texts.map(|text| crate::text::line(&String::from_utf8_lossy(&text)).to_string()),
        );
        for (definition, details, result) in answer
            .deployments
            .iter()
            .filter_map(|one| one.metadata.as_ref())
            .map(described)
        {
            arguments
                .output
                .print_line(format_args!("Deployed {definition} {details}"))?;
            defined.push(definition);
            results.push(result);
        }
    }
    arguments
        .output
        .result(&json!({"dryRun": arguments.dry_run, "definitions": results}))?;
    warnings.extend(references::missing(target, arguments, resources, &defined).await);
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
    Ok(())
}

fn result_of(definition: &Definition) -> Value {
    let kind = match definition.kind {
        Kind::Process => "process",
        Kind::Decision => "decision",
        Kind::DecisionRequirements => "decisionRequirements",
        Kind::Form => "form",
    };
    json!({"type": kind, "id": definition.id})
}

fn described(deployed: &Metadata) -> (Definition, String, Value) {
    let (kind, id, version, key, resource) = match deployed {
        Metadata::Process(it) => (
            Kind::Process,
            &it.bpmn_process_id,
            it.version,
            it.process_definition_key,
            Some(&it.resource_name),
        ),
        Metadata::Decision(it) => (
            Kind::Decision,
            &it.dmn_decision_id,
            it.version,
            it.decision_key,
            None,
        ),
        Metadata::DecisionRequirements(it) => (
            Kind::DecisionRequirements,
            &it.dmn_decision_requirements_id,
            it.version,
            it.decision_requirements_key,
            Some(&it.resource_name),
        ),
        Metadata::Form(it) => (
            Kind::Form,
            &it.form_id,
            it.version,
            it.form_key,
            Some(&it.resource_name),
        ),
    };
    let from = resource.map_or_else(String::new, |name| format!(" from {}", text::line(name)));
    let id = id.clone();
    let definition = Definition { kind, id };
    let mut result = result_of(&definition);
    (result["version"], result["key"]) = (version.into(), key.to_string().into());
    (
        definition,
        format!("version {version} (key {key}){from}"),
        result,
    )
}
