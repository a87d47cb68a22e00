//! The default roles and the default tenant. They are code, so that `admin` has the permissions of
//! later releases without a migration.

use skep_protocol::Tenant;
use skep_protocol::access::{IdSet, Permission, ResourceType, TaskProperty};

use crate::{Entry, Kind};

/// The role that has all permissions.
pub const ADMIN: &str = "admin";
/// The actor of changes that are requested through a data directory.
pub const RECOVERY_ACTOR: &str = "recover-admin";
const TASK_WORKER: &str = "task-worker";

/// Keys follow from the order: append only.
const ROLES: [(&str, &str); 6] = [
    (ADMIN, "Admin"),
    ("readonly-admin", "Readonly Admin"),
    ("connectors", "Connectors"),
    ("rpa", "RPA"),
    ("app-integrations", "App Integrations"),
    (TASK_WORKER, "Task Worker"),
];

/// Whether an entry belongs to the definition of a default role or of the default tenant.
pub fn is_built_in(entry: &Entry) -> bool {
    let is_role = |kind, id: &str| kind == Kind::Role && ROLES.iter().any(|role| role.0 == id);
    let is_owned = is_role(entry.owner_kind(), &entry.owner_id);
    match entry.kind() {
        Kind::Authorization => is_owned,
        Kind::Tenant => entry.id == Tenant::DEFAULT_ID && (is_owned || !entry.is_membership()),
        kind => is_role(kind, &entry.id) && !entry.is_membership(),
    }
}

fn grants(role: &str, on: ResourceType, permission: Permission) -> bool {
    use Permission as P;
    use ResourceType as R;
    match (role, on) {
        (ADMIN, _) | ("connectors", R::Document) => true,
        // Beyond Camunda: the roles for people can open the console.
        ("readonly-admin" | TASK_WORKER, R::Component) => true,
        ("readonly-admin", _) => permission.name().starts_with("READ"),
        ("connectors", R::Message) | ("app-integrations", R::Document) => permission == P::Create,
        ("connectors", R::ClusterVariable) => permission == P::Read,
        ("connectors", R::Expression) => permission == P::Evaluate,
        ("connectors", _) => matches!(
            permission,
            P::ReadProcessDefinition
                | P::CreateProcessInstance
                | P::ReadProcessInstance
                | P::UpdateProcessInstance
        ),
        ("rpa", R::Resource) => permission == P::Read,
        ("rpa", _) => permission == P::UpdateProcessInstance,
        ("app-integrations", _) => {
            permission.name().ends_with("_USER_TASK")
                || matches!(
                    permission,
                    P::ReadProcessDefinition
                        | P::CreateProcessInstance
                        | P::ReadProcessInstance
                        | P::UpdateProcessInstance
                )
        }
        _ => false,
    }
}

/// All built-in entries. Their keys are below those of partition 1.
pub(crate) fn entries() -> Vec<Entry> {
    let tenant = Entry::named(Kind::Tenant, Tenant::DEFAULT_ID, "Default");
    let mut entries = vec![Entry { key: 1, ..tenant }];
    for (key, (role, name)) in (1_000..).step_by(1_000).zip(ROLES) {
        entries.push(Entry {
            key,
            ..Entry::named(Kind::Role, role, name)
        });
        entries.push(Entry::membership(
            Kind::Tenant,
            Tenant::DEFAULT_ID,
            Kind::Role,
            role,
        ));
        let mut add = |key: i64, entry| {
            entries.push(Entry {
                key,
                id: key.to_string(),
                ..entry
            })
        };
        for &on in ResourceType::ALL {
            let mut granted = on.permissions().to_vec();
            granted.retain(|&permission| grants(role, on, permission));
            let id = match role {
                TASK_WORKER => "tasklist",
                _ => IdSet::WILDCARD,
            };
            if !granted.is_empty() {
                add(
                    key + on as i64,
                    Entry::authorization(Kind::Role, role, on, id, &granted),
                );
            }
        }
        if role == TASK_WORKER {
            let granted = [Permission::Read, Permission::Claim, Permission::Complete];
            let entry =
                Entry::authorization(Kind::Role, role, ResourceType::UserTask, "", &granted);
            for &property in TaskProperty::ALL {
                add(
                    key + 500 + property as i64,
                    entry.clone().with_property(Some(property)),
                );
            }
        }
    }
    entries
}
