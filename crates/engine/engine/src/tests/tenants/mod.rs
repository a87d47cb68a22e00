//! Tenants and permissions.

mod activation;
mod commands;
mod isolation;
mod permissions;

use std::sync::Arc;

use skep_protocol::access::{IdSet, Rights};
use skep_protocol::{
    Command, Intent, Key, ProcessInstanceIntent, Record, RequestId, ResponseResult, Tenant,
};

use super::world::World;
use crate::Input;

fn north() -> Tenant {
    Tenant::from_stored("north")
}

fn south() -> Tenant {
    Tenant::from_stored("south")
}

/// All permissions in one tenant.
fn member(tenant: &Tenant) -> Rights {
    Rights {
        tenants: IdSet::Only([tenant.id().to_owned()].into()),
        ..Rights::UNRESTRICTED
    }
}

/// Evaluates a command and all its consequences.
fn ask(world: &mut World, partition: u32, command: Command) -> ResponseResult {
    let request = Some(RequestId {
        gateway: 1,
        request: 1,
    });
    world.evaluate(partition, Input::Client { command, request });
    world.settle();
    world.responses.pop().expect("an answer").result
}

fn with(command: &Command, rights: Rights) -> Command {
    command.clone().limited_to(Some(Arc::new(rights)))
}

fn events<'a>(world: &'a World, tenant: &Tenant, intent: impl Into<Intent>) -> Vec<&'a Record> {
    let intent = intent.into();
    let all = world.partitions.iter().flat_map(|it| it.events(intent));
    all.filter(|record| record.tenant == *tenant).collect()
}

/// The keys of the activated instances of an element.
fn elements(world: &World, tenant: &Tenant, id: &str) -> Vec<Key> {
    let all = events(world, tenant, ProcessInstanceIntent::ElementActivating).into_iter();
    let is_meant = |record: &&Record| matches!(&record.value, skep_protocol::RecordValue::ProcessInstance(it) if it.element_id == id);
    all.filter(is_meant).map(|record| record.key).collect()
}
