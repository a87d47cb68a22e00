//! Each client command against its permission, all other permissions, and another tenant.

use skep_protocol::access::{
    Grants, IdSet, Permission as P, ResourceType as R, Rights, TaskProperty,
};
use skep_protocol::*;

use super::commands::*;
use super::{ask, elements, events, member, north, south, with};
use crate::tests::world::World;

const PROCESS: R = R::ProcessDefinition;

type Grant<'a> = (R, P, &'a str);

/// A member of `north` with these grants.
fn granted<'a>(list: impl IntoIterator<Item = Grant<'a>>) -> Rights {
    let mut grants = Grants::default();
    for (resource_type, permission, id) in list {
        let ids = grants.by_id.entry((resource_type, permission));
        ids.or_insert(IdSet::NONE).insert(id);
    }
    Rights {
        grants: Some(grants),
        ..member(&north())
    }
}

/// Has this permission only on another id, and all others that do not replace it.
fn all_but((resource_type, missing, _): Grant) -> Rights {
    let all = R::ALL.iter().flat_map(|&it| {
        it.permissions()
            .iter()
            .map(move |&permission| (it, permission))
    });
    let all = all.filter(|&(it, permission)| it != R::UserTask && permission != P::UpdateUserTask);
    granted(all.map(|pair| {
        (
            pair.0,
            pair.1,
            if pair == (resource_type, missing) {
                "other"
            } else {
                "*"
            },
        )
    }))
}

/// `north` has all resources, and instances of `main` and `child` on the last partition.
fn populated(partitions: u32) -> World {
    let mut world = World::new(partitions, 0);
    for resource in 0..RESOURCES {
        ask(&mut world, 1, deploy(resource, 0).in_tenant(north())).unwrap();
    }
    for process in ["main", "child"] {
        ask(
            &mut world,
            partitions,
            create(process, "a", "").in_tenant(north()),
        )
        .unwrap();
    }
    world
}

fn key(world: &World, intent: impl Into<Intent>, nth: usize) -> Key {
    events(world, &north(), intent)[nth].key
}

#[rustfmt::skip]
fn commands_by_key(world: &World) -> Vec<(Command, Grant<'static>)> {
    let [main, child] = ["main", "child"].map(|id| elements(world, &north(), id)[0]);
    let (job, task) = (key(world, JobIntent::Created, 0), key(world, UserTaskIntent::Created, 0));
    let on_main = |permission| (PROCESS, permission, "main");
    let update = on_main(P::UpdateProcessInstance);
    vec![
        (plain(job, JobIntent::Complete), update),
        (plain(job, JobIntent::Fail), update),
        (plain(job, JobIntent::ThrowError), update),
        (command!(job, JobIntent::UpdateRetries, Job { retries: 1 }), update),
        (plain(key(world, IncidentIntent::Created, 0), IncidentIntent::Resolve), update),
        (command!(Key::NONE, VariableDocumentIntent::Update, VariableDocument { scope_key: main.0 }), update),
        (command!(main, ProcessInstanceBusinessIdIntent::Assign, ProcessInstanceBusinessId { business_id: "b".into() }), update),
        (migrate(child, key(world, ProcessIntent::Created, 2)), (PROCESS, P::UpdateProcessInstance, "child")),
        (plain(main, ProcessInstanceIntent::Cancel), on_main(P::CancelProcessInstance)),
        (plain(main, ProcessInstanceIntent::Suspend), on_main(P::SuspendProcessInstance)),
        (plain(main, ProcessInstanceModificationIntent::Modify), on_main(P::ModifyProcessInstance)),
        (plain(task, UserTaskIntent::Complete), on_main(P::CompleteUserTask)),
        (plain(task, UserTaskIntent::Assign), on_main(P::UpdateUserTask)),
        (plain(task, UserTaskIntent::Update), on_main(P::UpdateUserTask)),
        (command!(task, UserTaskIntent::Claim, UserTask { assignee: "ann".into() }), on_main(P::ClaimUserTask)),
        (delete(key(world, ProcessIntent::Created, 0)), (R::Resource, P::DeleteProcess, "main")),
        (delete(key(world, DecisionRequirementsIntent::Created, 0)), (R::Resource, P::DeleteDrd, "rules")),
        (delete(key(world, FormIntent::Created, 0)), (R::Resource, P::DeleteForm, "form")),
        (delete(key(world, ResourceIntent::Created, 0)), (R::Resource, P::DeleteResource, "notes.txt")),
    ]
}

/// Commands that name both a tenant and the key of a definition.
#[rustfmt::skip]
fn commands_by_definition(world: &World) -> Vec<(Command, Grant<'static>)> {
    let main = key(world, ProcessIntent::Created, 0).0;
    let intent = ProcessInstanceCreationIntent::Create;
    vec![
        (command!(Key::NONE, intent, ProcessInstanceCreation { process_definition_key: main }), (PROCESS, P::CreateProcessInstance, "main")),
        (conditions(key(world, ProcessIntent::Created, 1)), (PROCESS, P::CreateProcessInstance, "started")),
        (decide("", key(world, DecisionIntent::Created, 0)), (R::DecisionDefinition, P::CreateDecisionInstance, "rule")),
    ]
}

#[rustfmt::skip]
fn commands_by_name() -> Vec<(Command, Grant<'static>)> {
    vec![
        (deploy(0, 1), (R::Resource, P::Create, "*")),
        (create("main", "a", ""), (PROCESS, P::CreateProcessInstance, "main")),
        (publish("order", "a", "", ""), (R::Message, P::Create, "order")),
        (correlate("order", "a"), (PROCESS, P::CreateProcessInstance, "started")),
        (correlate("paid", "a"), (PROCESS, P::UpdateProcessInstance, "main")),
        (conditions(Key::NONE), (PROCESS, P::CreateProcessInstance, "started")),
        (decide("rule", Key::NONE), (R::DecisionDefinition, P::CreateDecisionInstance, "rule")),
        (variable(ClusterVariableIntent::Create, "north", 1), (R::ClusterVariable, P::Create, "level")),
        (expression(Key(0)), (R::Expression, P::Evaluate, "*")),
    ]
}

/// Also asserts that nothing changes, and that a dry run agrees.
fn refusal(world: &mut World, command: Command) -> Rejection {
    let before = world.content(1).clone();
    let tried = world.partitions[0]
        .evaluator
        .dry_run(&before, command.clone())
        .unwrap_err();
    let rejection = ask(world, 1, command).unwrap_err();
    assert!(before == *world.content(1), "{rejection:?}");
    assert!(
        tried == rejection || tried.reason.ends_with("has no dry run"),
        "{tried:?}"
    );
    rejection
}

#[track_caller]
fn assert_forbidden(world: &mut World, command: &Command, rights: Rights) -> String {
    let rejection = refusal(world, with(command, rights));
    assert_eq!(
        rejection.rejection_type,
        RejectionType::Forbidden,
        "{rejection:?}"
    );
    rejection.reason
}

/// Each of the grants is necessary, and together they are sufficient.
fn assert_needs(command: &Command, grants: &[Grant]) {
    let world = &mut populated(1);
    assert_forbidden(world, command, granted([]));
    for &grant in grants {
        let reason = assert_forbidden(world, command, all_but(grant));
        assert!(
            reason.contains(grant.1.name()) && reason.contains(grant.2),
            "{reason}"
        );
    }
    let answer = ask(world, 1, with(command, granted(grants.iter().copied())));
    assert_eq!(answer.unwrap().tenant, north());
}

#[test]
fn each_command_needs_exactly_its_permission() {
    let world = &mut populated(1);
    for (command, grant) in commands_by_key(world) {
        assert_needs(&command, &[grant]);
    }
    for (command, grant) in [commands_by_definition(world), commands_by_name()].concat() {
        let command = command.in_tenant(north());
        assert_needs(&command, &[grant]);
        assert_forbidden(world, &command, member(&south()));
    }
    let (start, catch) = (
        (PROCESS, P::CreateProcessInstance, "started"),
        (PROCESS, P::UpdateProcessInstance, "main"),
    );
    assert_needs(&broadcast().in_tenant(north()), &[start, catch]);
    let scoped = expression(elements(world, &north(), "main")[0]);
    assert_needs(
        &scoped,
        &[
            (R::Expression, P::Evaluate, "*"),
            (PROCESS, P::ReadProcessInstance, "main"),
        ],
    );
}

#[test]
fn key_of_another_tenant_is_answered_as_unknown() {
    let world = &mut populated(1);
    let main = elements(world, &north(), "main")[0];
    let mut commands = vec![
        expression(main),
        plain(main, ProcessInstanceIntent::Resume),
        command!(
            main,
            AgentInstanceIntent::Create,
            AgentInstance {
                element_instance_key: main.0
            }
        ),
    ];
    commands.extend(commands_by_key(world).into_iter().map(|it| it.0));
    commands.extend(
        commands_by_definition(world)
            .into_iter()
            .map(|it| it.0.in_tenant(south())),
    );
    let before = world.partition(1).records.len();
    for command in commands {
        let unknown = ask(&mut World::new(1, 0), 1, command.clone()).unwrap_err();
        assert_eq!(unknown.rejection_type, RejectionType::NotFound);
        assert_eq!(refusal(world, with(&command, member(&south()))), unknown);
    }
    let records = &world.partition(1).records[before..];
    assert!(records.iter().all(|it| it.tenant == south()));
}

#[test]
fn candidate_may_complete_a_task_but_not_reassign_it() {
    let world = &mut populated(1);
    let task = key(world, UserTaskIntent::Created, 0);
    let worker = |group: &str| Rights {
        groups: [group.to_owned()].into(),
        grants: Some(Grants {
            by_property: [(P::Complete, TaskProperty::CandidateGroups)].into(),
            ..Grants::default()
        }),
        ..member(&north())
    };
    let complete = plain(task, UserTaskIntent::Complete);
    assert_forbidden(world, &complete, worker("drivers"));
    assert_forbidden(
        world,
        &plain(task, UserTaskIntent::Assign),
        worker("clerks"),
    );
    ask(world, 1, with(&complete, worker("clerks"))).unwrap();
}

#[test]
fn signal_carries_the_permissions_to_other_partitions() {
    let world = &mut populated(2);
    for (id, triggered) in [("other", 0), ("main", 1)] {
        let rights = granted([
            (PROCESS, P::CreateProcessInstance, "*"),
            (PROCESS, P::UpdateProcessInstance, id),
        ]);
        ask(world, 1, with(&broadcast().in_tenant(north()), rights)).unwrap();
        assert_eq!(
            events(world, &north(), SignalSubscriptionIntent::Deleted).len(),
            triggered
        );
        let rejections = world
            .partition(2)
            .records
            .iter()
            .flat_map(|it| &it.rejection);
        assert_eq!(
            rejections.map(|it| it.rejection_type).collect::<Vec<_>>(),
            [RejectionType::Forbidden]
        );
    }
}

#[test]
fn signal_thrown_by_a_process_needs_no_permission() {
    let world = &mut populated(1);
    let complete = plain(key(world, JobIntent::Created, 0), JobIntent::Complete);
    let rights = granted([(PROCESS, P::UpdateProcessInstance, "main")]);
    ask(world, 1, with(&complete, rights)).unwrap();
    assert_eq!(elements(world, &north(), "started").len(), 1);
}

#[test]
fn dry_runs_of_joins_and_batch_items_are_checked() {
    let world = &mut populated(1);
    let main = elements(world, &north(), "main")[0];
    let kind = values::BatchOperationType::CancelProcessInstance;
    let item = command!(
        main,
        BatchOperationCreationIntent::Create,
        BatchOperationCreation {
            batch_operation_type: kind.into()
        }
    );
    let joins = plain(main, ProcessInstanceIntent::ActivateElement);
    let dry_run = |world: &mut World, command| {
        let partition = &mut world.partitions[0];
        partition.evaluator.dry_run(&partition.content, command)
    };
    for (command, permission) in [
        (item, P::CancelProcessInstance),
        (joins, P::ReadProcessInstance),
    ] {
        let grant = (PROCESS, permission, "main");
        dry_run(world, with(&command, granted([grant]))).unwrap();
        let refused = dry_run(world, with(&command, all_but(grant))).unwrap_err();
        assert_eq!(refused.rejection_type, RejectionType::Forbidden);
        let foreign = dry_run(world, with(&command, member(&south())));
        assert_eq!(foreign, dry_run(&mut World::new(1, 0), command));
    }
}

#[test]
fn batch_operation_is_unknown_to_other_tenants() {
    let world = &mut World::new(1, 0);
    let kind = values::BatchOperationType::CancelProcessInstance;
    let create = command!(
        Key::NONE,
        BatchOperationCreationIntent::Create,
        BatchOperationCreation {
            batch_operation_type: kind.into(),
            entity_filter: "{}".into(),
            tenant_ids: vec!["north".into()]
        }
    );
    assert_forbidden(world, &create, granted([]));
    let key = ask(
        world,
        1,
        with(&create, granted([(R::Batch, P::Create, "*")])),
    )
    .unwrap()
    .key;
    let cancel = command!(
        key,
        BatchOperationLifecycleManagementIntent::Cancel,
        BatchOperationLifecycleManagement {
            batch_operation_key: key.0
        }
    );
    let foreign = refusal(world, with(&cancel, member(&south())));
    let grant = (R::Batch, P::Update, "*");
    assert_forbidden(world, &cancel, all_but(grant));
    ask(world, 1, with(&cancel, granted([grant]))).unwrap();
    assert_eq!(refusal(world, cancel), foreign);
}

#[test]
fn internal_commands_are_refused_for_any_caller() {
    let world = &mut World::new(1, 0);
    let purge = plain(Key::NONE, PurgeIntent::Purge);
    assert_forbidden(world, &purge, Rights::UNRESTRICTED);
    ask(world, 1, purge).unwrap();
}
