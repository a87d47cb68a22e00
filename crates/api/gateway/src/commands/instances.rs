//! Process instances: creation, cancellation, modification, migration.

use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{
    ProcessInstance, ProcessInstanceBusinessId, ProcessInstanceCreation, ProcessInstanceMigration,
    ProcessInstanceModification, ProcessInstanceResult,
};
use skep_protocol::{
    Command, Intent, Key, ProcessInstanceBusinessIdIntent, ProcessInstanceCreationIntent,
    ProcessInstanceIntent, ProcessInstanceMigrationIntent, ProcessInstanceModificationIntent,
    RecordValue, Rejection, RejectionType,
};

use super::{Gateway, Terms, check_name, variables_of};
use crate::access::Caller;
use crate::failure::Failure;
use crate::limits::ACTIVATED_ELEMENTS_MAX;
use crate::retry;

/// Creates an instance.
pub async fn create(
    gateway: &Gateway,
    creation: ProcessInstanceCreation,
    terms: Terms,
) -> Result<ProcessInstanceCreation, Failure> {
    let intent = ProcessInstanceCreationIntent::Create;
    let event = send(gateway, intent.into(), creation, terms).await?;
    match event.value {
        RecordValue::ProcessInstanceCreation(created) => Ok(created),
        _ => Err(Failure::unexpected_answer("CREATE", &event)),
    }
}

/// Creates an instance, and waits until it has completed.
pub async fn create_with_result(
    gateway: &Gateway,
    caller: &Caller,
    creation: ProcessInstanceCreation,
    terms: Terms,
) -> Result<ProcessInstanceResult, Failure> {
    let intent = Intent::from(ProcessInstanceCreationIntent::CreateWithAwaitingResult);
    let tenant = terms.tenant.clone();
    let event = send(gateway, intent, creation, terms).await?;
    let RecordValue::ProcessInstanceResult(result) = event.value else {
        return Err(Failure::unexpected_answer(intent.name(), &event));
    };
    // Never UNAUTHENTICATED or UNAVAILABLE: clients would retry, and start a second instance.
    let still_permitted = caller.latest().and_then(|caller| {
        caller.tenant("a result", tenant.id())?;
        let permission = Permission::CreateProcessInstance;
        caller.require(
            ResourceType::ProcessDefinition,
            permission,
            &result.bpmn_process_id,
        )
    });
    still_permitted.map_err(|_| Failure::ResultWithheld(result.process_instance_key))?;
    Ok(result)
}

async fn send(
    gateway: &Gateway,
    intent: Intent,
    mut creation: ProcessInstanceCreation,
    terms: Terms,
) -> Result<Command, Failure> {
    check_name("bpmnProcessId", &creation.bpmn_process_id)?;
    check_name("version tag", &creation.version_tag)?;
    creation.variables = variables_of(creation.variables)?;
    creation.process_instance_key = -1;
    // One partition knows all instances with a business id.
    let own = match creation.business_id.as_str() {
        "" => None,
        id => Some(retry::partition_of_message(&*gateway.brokers, id, terms.deadline).await?),
    };
    let command = terms.sign(Command::new(Key::NONE, intent, creation));
    let start = gateway.creations.next();
    let is_unknown = |rejection: &Rejection| rejection.rejection_type == RejectionType::NotFound;
    let (brokers, deadline) = (&*gateway.brokers, terms.deadline);
    let answer = match own {
        Some(partition) => {
            retry::on_partition_that_will_know(brokers, partition, &command, deadline, is_unknown)
                .await?
        }
        None => {
            retry::on_any_partition_that_knows(brokers, start, &command, deadline, is_unknown)
                .await?
        }
    };
    answer.map_err(|rejection| Failure::Rejected { intent, rejection })
}

/// The failure if a result takes `bytes` in its message. Clients refuse messages beyond their limit
/// with an error that explains nothing; this one says what to do.
pub fn check_size(instance: i64, bytes: usize, bytes_max: usize) -> Result<(), Failure> {
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(Failure::Invalid(format!(
        "Expected the result of process instance {instance} to fit into a message of {bytes_max} bytes, but it takes {bytes}; \
         the instance has completed. Name the variables that are wanted in fetchVariables"
    )))
}

/// Gives a business id to a running instance.
pub async fn assign_business_id(
    gateway: &Gateway,
    key: i64,
    business_id: String,
    terms: Terms,
) -> Result<(), Failure> {
    let assignment = ProcessInstanceBusinessId {
        process_instance_key: key,
        business_id,
        ..ProcessInstanceBusinessId::default()
    };
    let intent = ProcessInstanceBusinessIdIntent::Assign;
    let command = Command::new(Key(key), intent, assignment);
    gateway.on_referred(command, terms).await.map(drop)
}

/// Cancels an instance.
pub async fn cancel(gateway: &Gateway, key: i64, terms: Terms) -> Result<(), Failure> {
    gateway
        .on_referred(cancellation(key), terms)
        .await
        .map(drop)
}

/// The command that cancels an instance.
pub fn cancellation(key: i64) -> Command {
    command_to(key, ProcessInstanceIntent::Cancel)
}

/// A command that concerns an instance as a whole.
pub fn command_to(key: i64, intent: ProcessInstanceIntent) -> Command {
    let instance = ProcessInstance {
        process_instance_key: key,
        flow_scope_key: -1,
        parent_process_instance_key: -1,
        parent_element_instance_key: -1,
        ..ProcessInstance::default()
    };
    Command::new(Key(key), intent, instance)
}

/// Activates and terminates elements of an instance.
pub async fn modify(
    gateway: &Gateway,
    modification: ProcessInstanceModification,
    terms: Terms,
) -> Result<(), Failure> {
    let command = modification_of(modification)?;
    gateway.on_referred(command, terms).await.map(drop)
}

/// The command that activates, terminates and moves elements of an instance.
pub fn modification_of(mut modification: ProcessInstanceModification) -> Result<Command, Failure> {
    let activations = modification.activate_instructions.iter_mut();
    let activated = activations.map(|one| &mut one.variable_instructions);
    let moves = modification.move_instructions.iter_mut();
    let moved = moves.map(|one| &mut one.variable_instructions);
    let mut count = 0;
    for variables in activated.chain(moved) {
        count += 1;
        for one in variables {
            one.variables = variables_of(std::mem::take(&mut one.variables))?;
        }
    }
    if count > ACTIVATED_ELEMENTS_MAX {
        return Err(Failure::Invalid(format!(
            "Expected at most {ACTIVATED_ELEMENTS_MAX} activate instructions, but there are {count}. Modify the process instance in several steps"
        )));
    }
    let key = Key(modification.process_instance_key);
    let intent = ProcessInstanceModificationIntent::Modify;
    Ok(Command::new(key, intent, modification))
}

/// Moves an instance to another version or process.
pub async fn migrate(
    gateway: &Gateway,
    migration: ProcessInstanceMigration,
    terms: Terms,
) -> Result<(), Failure> {
    let command = migration_of(migration);
    gateway.on_referred(command, terms).await.map(drop)
}

/// The command that moves an instance to another version or process.
pub fn migration_of(migration: ProcessInstanceMigration) -> Command {
    let key = Key(migration.process_instance_key);
    Command::new(key, ProcessInstanceMigrationIntent::Migrate, migration)
}
