//! DEPLOYMENT: creates processes, decisions and forms from resources, on all partitions.
//!
//! The deployment partition checks the resources, assigns keys and versions, and distributes the
//! new ones to the other partitions. The client is answered before they have arrived there. Since
//! channels keep the order, commands sent to a partition later will find the definitions.
//!
//! **Invariants**: a deployment succeeds completely or not at all; keys and versions are the same
//! on all partitions.

mod identity;
mod order;
mod resources;

use std::borrow::Cow;

use skep_protocol::{Command, DeploymentIntent, RecordValue, Rejection, values};

pub(crate) use self::identity::checksum;
use crate::behaviours::{deployments, distribution, settings};
use crate::processing::{Processing, Result};

/// Evaluates a DEPLOYMENT command: a client's, or one that the deployment partition has
/// distributed, which has the deployment's key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Deployment(deployment) = &command.value else {
        unreachable!("a DEPLOYMENT command carries a deployment");
    };
    match command.key.is_some() {
        true => take_over(p, command, deployment),
        false => create(p, command, deployment),
    }
}

fn create(p: &mut Processing, command: &Command, deployment: &values::Deployment) -> Result<()> {
    let deployment = &*in_plain_utf8(deployment);
    let checked = resources::check(p, deployment);
    let parsed = match checked.and_then(|parsed| order::check(p, &parsed).map(|()| parsed)) {
        Ok(parsed) => parsed,
        Err(rejection) => {
            refuse(p, command, deployment, rejection);
            return Ok(());
        }
    };
    let key = p.next_key()?;
    let deployment = identity::identify(p, key, deployment, &parsed)?;
    let mut new = deployments::new_part(&deployment);
    if !deployments::is_empty(&new) {
        new.settings = settings::unrecorded(p, &values::Settings::default())?.map(Box::new);
    }
    deployments::keep(p, key, &new)?;
    let mut created = deployment;
    deployments::clear_content(&mut created);
    p.event(key, DeploymentIntent::Created, created.clone());
    created.warnings = order::warnings(p, &parsed, &new);
    p.respond(key, DeploymentIntent::Created, created);
    deployments::open_starts(p, &new)?;
    // If nothing is new, the other partitions have everything already, or will receive it.
    let others = match deployments::is_empty(&new) {
        true => Vec::new(),
        false => distribution::others(p)?,
    };
    let distributed = Command::new(key, DeploymentIntent::Create, new);
    distribution::distribute(p, &distributed, &others)
}

/// Converts models and forms to plain UTF-8, whatever encoding they were saved in, so that all later
/// readers understand them. Other files stay as they are.
fn in_plain_utf8(deployment: &values::Deployment) -> Cow<'_, values::Deployment> {
    let mut deployment = Cow::Borrowed(deployment);
    for index in 0..deployment.resources.len() {
        if !resources::is_read(&deployment.resources[index]) {
            continue;
        }
        if let Ok(Some(text)) = skep_bpmn::in_plain_utf8(&deployment.resources[index].resource) {
            deployment.to_mut().resources[index].resource = text;
        }
    }
    deployment
}

/// Rejects a deployment. Its record does not include the contents of the resources, which may be
/// the reason of the rejection.
fn refuse(
    p: &mut Processing,
    command: &Command,
    deployment: &values::Deployment,
    rejection: Rejection,
) {
    let mut deployment = deployment.clone();
    deployments::clear_content(&mut deployment);
    p.reject(
        &Command::new(command.key, command.intent, deployment),
        rejection,
    );
}

/// Stores a deployment from the deployment partition, and acknowledges it.
fn take_over(p: &mut Processing, command: &Command, new: &values::Deployment) -> Result<()> {
    if !deployments::is_known(p, new)? {
        deployments::keep(p, command.key, new)?;
        let mut created = new.clone();
        deployments::clear_content(&mut created);
        p.event(command.key, DeploymentIntent::Created, created);
        deployments::open_starts(p, new)?;
    }
    distribution::acknowledge(p, command)
}
