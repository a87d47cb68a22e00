//! The conditions that stand for a caller's rights.

use serde_json::json;
use skep_protocol::access::{Grants, IdSet, Permission, Rights, Task, TaskProperty};
use skep_query::access::{read_permission, visible};
use skep_query::{BatchOperationColumn, Entity, UserTaskColumn as Column};

use super::{ask, keys, new, search};
use crate::{Settings, Storage};

fn only(ids: &[&str]) -> IdSet {
    IdSet::Only(ids.iter().map(|id| (*id).to_owned()).collect())
}

fn found(storage: &Storage, entity: Entity, rights: &Rights) -> Vec<i64> {
    keys(&ask(storage, search(entity, visible(entity, rights))).unwrap())
}

#[test]
fn every_entity_needs_its_tenant_and_its_permission() {
    let (_directory, mut storage) = new(Settings::default());
    storage.change(|rows| {
        for &entity in Entity::ALL {
            let (schema, mut row) = (entity.schema(), rows.insert(entity, 7));
            for field in schema.fields {
                let column = schema.column(field.name).unwrap();
                match field.name {
                    "tenantId" => row.set_text(column, "north"),
                    "tenantIds" => row.set_text(column, r#"["north"]"#),
                    _ if field.kind.is_choice() => row.set(column, 1),
                    _ if field.kind.is_number() => row.set(column, 7),
                    _ => row.set_text(column, "7"),
                };
            }
        }
    });
    for &entity in Entity::ALL {
        let (resource_type, permission, _) = read_permission(entity);
        assert!(resource_type.permissions().contains(&permission));
        let sees = |tenant, ids| {
            let mut grants = Grants::default();
            grants.by_id.insert((resource_type, permission), ids);
            let rights = Rights {
                tenants: only(&[tenant]),
                grants: Some(grants),
                ..Rights::UNRESTRICTED
            };
            found(&storage, entity, &rights) == [7]
        };
        assert!(
            sees("north", only(&["7", "DEPLOYED_RESOURCES"])),
            "{entity:?}"
        );
        assert!(!sees("north", only(&["07"])), "{entity:?}");
        assert_eq!(
            sees("<default>", IdSet::All),
            entity == Entity::GlobalTaskListener,
            "{entity:?}"
        );
        assert!(visible(entity, &Rights::UNRESTRICTED).is_everything());
    }
}

#[test]
fn batch_operation_needs_all_of_its_tenants() {
    let (_directory, mut storage) = new(Settings::default());
    let entity = Entity::BatchOperation;
    storage.change(|rows| {
        rows.insert(entity, 1);
        for (key, tenants) in [(2, r#"["a"]"#), (3, r#"["a","b"]"#)] {
            rows.insert(entity, key)
                .set_text(BatchOperationColumn::TenantIds, tenants);
        }
    });
    storage.flush().unwrap();
    let of = |tenants| {
        found(
            &storage,
            entity,
            &Rights {
                tenants: only(tenants),
                ..Rights::UNRESTRICTED
            },
        )
    };
    assert_eq!(of(&["<default>", "b"]), [1]);
    assert_eq!(of(&["a"]), [2]);
    assert_eq!(of(&["a", "b", "c"]), [2, 3]);
    assert!(of(&[]).is_empty());
}

#[test]
fn searches_and_commands_agree_on_task_properties() {
    let (_directory, mut storage) = new(Settings::default());
    let names = ["ann".to_owned(), "sales".to_owned()];
    let task = |key: i64| {
        let name = |bit: i64| std::slice::from_ref(&names[usize::from(key & bit != 0)]);
        Task {
            key,
            process_id: "order",
            assignee: &name(1)[0],
            candidate_users: name(2),
            candidate_groups: name(4),
        }
    };
    storage.change(|rows| {
        for task in (0..8).map(task) {
            rows.insert(Entity::UserTask, task.key)
                .set_text(Column::Assignee, task.assignee)
                .set_text(
                    Column::CandidateUsers,
                    &json!(task.candidate_users).to_string(),
                )
                .set_text(
                    Column::CandidateGroups,
                    &json!(task.candidate_groups).to_string(),
                );
        }
    });
    storage.flush().unwrap();
    for &property in TaskProperty::ALL {
        for username in [Some(names[0].clone()), None] {
            let mut grants = Grants::default();
            grants.by_property.insert((Permission::Read, property));
            let rights = Rights {
                tenants: IdSet::All,
                grants: Some(grants),
                username,
                groups: [names[1].clone()].into(),
            };
            let allowed =
                (0..8).filter(|key| rights.require_task(Permission::Read, &task(*key)).is_ok());
            assert_eq!(
                found(&storage, Entity::UserTask, &rights),
                Vec::from_iter(allowed)
            );
        }
    }
}
