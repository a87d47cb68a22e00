//! The rules of the directory, and the rights that follow from it.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use serde_json::{Value, json};
use skep_identity::Kind::{Client, Group, MappingRule, Role, Tenant, User};
use skep_identity::limits::{CASCADE_BYTES_MAX, DIRECTORY_BYTES_MAX};
use skep_identity::*;
use skep_protocol::ActorKind;
use skep_protocol::IdentityIntent::{self, Create, Delete, Initialize, SetUp, Update};
use skep_protocol::RejectionType::{self, *};
use skep_protocol::access::{IdSet, Permission as P, ResourceType as R, Task, TaskProperty};
use skep_protocol::values::Identity;

const BOTH: Checks = Checks {
    authorizations: true,
    tenants: true,
};

fn change(
    directory: &mut Directory,
    intent: IdentityIntent,
    entry: Entry,
) -> Result<(), RejectionType> {
    // Keys repeat, as they can after a restore.
    let mut keys = 1..;
    let edit = directory.edit(intent, &Identity::of(entry), &mut || keys.next().unwrap());
    *directory = edit.map_err(|it| it.rejection_type)?.directory;
    Ok(())
}

fn entity(kind: Kind, id: &str) -> Entry {
    Entry::named(kind, id, "Name")
}

fn grant(owner: Kind, id: &str, permissions: &[P]) -> Entry {
    Entry::authorization(owner, id, R::Message, "paid", permissions)
}

fn user(id: &str) -> Principal {
    Principal {
        kind: ActorKind::User,
        id: id.to_owned(),
        token_groups: None,
        claims: Value::Null,
    }
}

fn may(directory: &Directory, caller: &Principal, permission: P) -> bool {
    directory
        .resolve(caller, BOTH)
        .require(R::Message, permission, "paid")
        .is_ok()
}

fn company_entries() -> Vec<Entry> {
    vec![
        Entry {
            password_hash: "$secret".into(),
            ..entity(User, "ann")
        },
        Entry {
            claim_name: "$.realm.teams".into(),
            claim_value: "sales".into(),
            ..entity(MappingRule, "team")
        },
        entity(Group, "sales"),
        entity(Role, "clerk"),
        entity(Tenant, "north"),
        Entry::membership(Group, "sales", User, "ann"),
        Entry::membership(Group, "sales", MappingRule, "team"),
        Entry::membership(Role, "clerk", Group, "sales"),
        Entry::membership(Tenant, "north", Role, "clerk"),
        grant(Role, "clerk", &[P::Create]),
    ]
}

fn company() -> Directory {
    let mut directory = Directory::default();
    for entry in company_entries() {
        change(&mut directory, Initialize, entry).unwrap();
    }
    directory
}

#[test]
fn rights_reach_members_and_nobody_else() {
    let directory = company();
    let teams = |teams| Principal {
        claims: json!({"realm": {"teams": teams}}),
        ..user("bob")
    };
    let in_group = |id, group: &str| Principal {
        token_groups: Some(vec![group.into()]),
        ..user(id)
    };
    for (caller, is_member) in [
        (user("ann"), true),
        (user("an"), false),
        (user("sales"), false),
        (user("ann\x0040"), false),
        (
            Principal {
                kind: ActorKind::Client,
                ..user("ann")
            },
            false,
        ),
        (teams(json!(["it", "sales"])), true),
        (teams(json!("sales")), true),
        (teams(json!("presales")), false),
        (in_group("bob", "sales"), true),
        (in_group("ann", "it"), false),
    ] {
        assert_eq!(may(&directory, &caller, P::Create), is_member, "{caller:?}");
        assert!(!may(&directory, &caller, P::Read));
        let tenants = directory.resolve(&caller, BOTH).tenants;
        assert_eq!(tenants.contains("north"), is_member, "{caller:?}");
        assert!(!tenants.contains("<default>"));
    }
}

#[test]
fn a_recreated_entity_inherits_nothing() {
    for entry in &company_entries()[..5] {
        let mut directory = company();
        let links = |it: &Directory| {
            it.members(entry)
                .chain(it.owned_by(entry.kind(), &entry.id))
                .count()
        };
        assert!(links(&directory) > 0);
        change(&mut directory, Delete, entry.clone()).unwrap();
        change(&mut directory, Create, entry.clone()).unwrap();
        assert_eq!(links(&directory), 0, "{entry}");
    }
}

#[test]
fn bad_changes_are_rejected() {
    let on = |id| Entry::authorization(User, "ann", R::Message, id, &[P::Read]);
    let member = Entry::membership;
    for (intent, entry, expected) in [
        (Create, entity(User, "a b"), InvalidArgument),
        (Create, entity(User, ""), InvalidArgument),
        (Create, entity(Role, "search"), InvalidArgument),
        (Create, entity(Group, &"g".repeat(257)), InvalidArgument),
        (Create, entity(Tenant, &"t".repeat(32)), InvalidArgument),
        (Create, entity(MappingRule, "no-claim"), InvalidArgument),
        (
            Create,
            member(Group, "sales", Group, "sales"),
            InvalidArgument,
        ),
        (Create, member(Role, "clerk", Client, "*"), InvalidArgument),
        (Create, grant(User, "ann", &[]), InvalidArgument),
        (Create, grant(User, "ann", &[P::Reveal]), InvalidArgument),
        (Create, on("order-*"), InvalidArgument),
        (
            Create,
            on("").with_property(Some(TaskProperty::Assignee)),
            InvalidArgument,
        ),
        (Create, entity(User, "ann"), AlreadyExists),
        (Create, member(Group, "sales", User, "ann"), AlreadyExists),
        (
            Create,
            grant(Role, "clerk", &[P::Read, P::Create]),
            AlreadyExists,
        ),
        (Create, grant(User, "bob", &[P::Read]), NotFound),
        (Create, member(Role, "other", User, "ann"), NotFound),
        (Update, entity(User, "bob"), NotFound),
        (Delete, member(Role, "clerk", User, "ann"), NotFound),
        (Update, entity(Role, ADMIN), InvalidState),
        (Delete, entity(Tenant, "<default>"), Forbidden),
        (Create, grant(Role, "rpa", &[P::Read]), Forbidden),
        (Delete, Entry::new(Kind::Authorization, "1001"), Forbidden),
    ] {
        assert_eq!(
            change(&mut company(), intent, entry.clone()),
            Err(expected),
            "{entry}"
        );
    }
}

#[test]
fn updates_keep_the_password_and_move_a_grant() {
    let mut directory = company();
    change(&mut directory, Update, Entry::named(User, "ann", "Ann")).unwrap();
    assert_eq!(directory.password_hash("ann"), Some("$secret"));
    assert!(!format!("{:?}", directory.get(User, "ann")).contains("secret"));
    let moved = Entry {
        id: "1".into(),
        ..grant(Client, "robot", &[P::Create])
    };
    change(&mut directory, Update, moved).unwrap();
    assert!(!may(&directory, &user("ann"), P::Create));
    assert_eq!(directory.owned_by(Client, "robot").count(), 1);
}

#[test]
fn initialization_brings_back_nothing_that_was_deleted() {
    for deleted in [
        entity(User, "ann"),
        Entry::membership(Group, "sales", User, "ann"),
        Entry::new(Kind::Authorization, "1"),
    ] {
        let mut directory = company();
        change(&mut directory, Delete, deleted.clone()).unwrap();
        for entry in
            company_entries()
                .into_iter()
                .chain([grant(Role, "clerk", &[P::Create, P::Read])])
        {
            change(&mut directory, Initialize, entry).unwrap();
        }
        assert!(!may(&directory, &user("ann"), P::Create), "{deleted}");
        assert!(directory.contains(&grant(Role, "clerk", &[P::Read])));
    }
}

#[test]
fn initialization_names_an_unknown_owner() {
    let entries = vec![
        Entry::membership(Role, "own", User, "ann"),
        entity(Role, "own"),
    ];
    let mut config = Initialization {
        entries,
        ..Initialization::default()
    };
    let error = config.validate().unwrap_err().to_string();
    assert!(
        error.contains("no user 'ann' in the configuration"),
        "{error}"
    );
    config.external.users = IdSet::All;
    config.validate().unwrap();
}

#[test]
fn setup_never_reopens() {
    let administrator = Entry::membership(Role, ADMIN, Client, "robot");
    for (intent, first) in [
        (SetUp, entity(User, "ann")),
        (Create, entity(User, "ann")),
        (Create, administrator),
    ] {
        let mut directory = Directory::default();
        change(&mut directory, intent, first.clone()).unwrap();
        assert_eq!(may(&directory, &user("ann"), P::Create), intent == SetUp);
        change(&mut directory, Delete, first).unwrap();
        assert_eq!(
            change(&mut directory, SetUp, entity(User, "eve")),
            Err(Forbidden)
        );
    }
}

#[test]
fn limits_refuse_growth_but_not_revocation() {
    let mut directory = company();
    let members = (0..CASCADE_BYTES_MAX / 256).map(|n| format!("{n:0256}"));
    directory.extend(members.map(|id| Entry::membership(Role, "clerk", Client, &id)));
    assert_eq!(
        change(&mut directory, Delete, entity(Role, "clerk")),
        Err(InvalidState)
    );
    directory.extend([Entry::named(
        Group,
        "large",
        &"x".repeat(DIRECTORY_BYTES_MAX),
    )]);
    assert_eq!(
        change(&mut directory, Create, entity(User, "bob")),
        Err(InvalidState)
    );
    change(&mut directory, Delete, entity(Group, "large")).unwrap();
    change(&mut directory, Create, entity(User, "bob")).unwrap();
}

#[test]
fn explanation_has_the_chain_or_the_sufficient_roles() {
    let (mut directory, ann, bob) = (company(), user("ann"), user("bob"));
    change(
        &mut directory,
        Create,
        Entry::membership(Role, "task-worker", User, "ann"),
    )
    .unwrap();
    let north = skep_protocol::Tenant::from_stored("north");
    let mut question = Question {
        resource_type: R::Message,
        permission: P::Create,
        resource_id: "paid",
        task: None,
        tenant: Some(&north),
    };
    let allowed = directory.explain(&ann, BOTH, &question);
    assert!(allowed.has_permission && allowed.has_tenant);
    let chain = [
        (User, "ann"),
        (Group, "sales"),
        (Role, "clerk"),
        (Tenant, "north"),
    ];
    assert_eq!(allowed.grants[0].chain, chain[..3]);
    assert_eq!(allowed.tenant_chain, chain);
    let refused = directory.explain(&bob, BOTH, &question);
    assert!(!refused.has_permission && !refused.has_tenant && refused.grants.is_empty());
    assert_eq!(
        refused.sufficient,
        [ADMIN, "clerk", "connectors"].map(|id| (Role, id))
    );

    let groups = ["sales".to_owned()];
    (question.resource_type, question.permission) = (R::UserTask, P::Claim);
    question.task = Some(Task {
        key: 7,
        process_id: "order",
        assignee: "",
        candidate_users: &[],
        candidate_groups: &groups,
    });
    let grants = directory.explain(&ann, BOTH, &question).grants;
    let properties = Vec::from_iter(grants.iter().map(|it| it.authorization.property()));
    assert_eq!(properties, [Some(TaskProperty::CandidateGroups)]);
}

#[test]
fn claims_are_found_by_name_or_path() {
    let claims = json!({"a.b": 1, "a": {"b": [2, 3]}});
    for (name, expected) in [
        ("a.b", json!(1)),
        ("$['a.b']", json!(1)),
        ("$.a.b[1]", json!(3)),
        ("$.a.b[*]", json!([2, 3])),
    ] {
        assert_eq!(claim(&claims, name), Some(&expected), "{name}");
    }
    for name in [
        "",
        "$",
        "$..a",
        "$.*",
        "$.a[*].b",
        "$['a",
        "$[ä",
        "$.a[?(@.b)]",
    ] {
        assert!(check_claim(name).is_err(), "{name}");
    }
}

#[test]
fn snapshot_of_version_1_is_read_unless_damaged() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/identity-snapshot-v1.bin"
    );
    let mut bytes = std::fs::read(path).unwrap();
    assert_eq!(Directory::decode(&bytes), Ok(company()));
    assert_eq!(company().encode(), bytes);
    bytes[9] ^= 1;
    for damaged in [&bytes[..], &[], &[0; 4]] {
        assert!(Directory::decode(damaged).is_err());
    }
}

#[test]
fn disabling_a_check_reveals_no_tenant_or_is_reported() {
    let mut directory = Directory::default();
    assert!(directory.warnings(BOTH)[0].contains("admin has no member"));
    directory.extend([
        entity(Tenant, "north"),
        Entry::membership(Role, ADMIN, User, "ann"),
    ]);
    assert!(directory.warnings(BOTH).is_empty());
    let checks = Checks {
        tenants: false,
        ..BOTH
    };
    let tenants = directory.resolve(&user("ann"), checks).tenants;
    assert!(tenants.contains("<default>") && !tenants.contains("north"));
    assert!(directory.warnings(checks)[0].contains("not checked"));
    let checks = Checks {
        authorizations: false,
        ..BOTH
    };
    assert!(directory.warnings(checks)[0].contains("join any tenant"));
}

#[test]
fn new_user_inherits_nothing_from_an_external_one() {
    let mut directory = Directory::default();
    let left = Entry::membership(Role, ADMIN, User, "ann");
    directory.extend([left.clone()]);
    assert_eq!(
        change(&mut directory, Create, entity(User, "ann")),
        Err(InvalidState)
    );
    change(&mut directory, Delete, left).unwrap();
    change(&mut directory, Create, entity(User, "ann")).unwrap();
}

#[test]
fn grant_that_can_never_match_is_refused() {
    for (on, permission, good, bad, advice) in [
        (
            R::Secret,
            P::Reveal,
            "camunda.secrets.A",
            "A",
            "camunda.secrets.",
        ),
        (
            R::Secret,
            P::Read,
            "camunda.secrets.a-1",
            "camunda.secrets.",
            "a name",
        ),
        (R::AuditLog, P::Read, "ADMIN", "admin", "USER_TASKS"),
        (R::Component, P::Access, "identity", "Operate", "tasklist"),
        (
            R::UserTask,
            P::Claim,
            "7",
            "assignee",
            "resourcePropertyName",
        ),
        (R::Batch, P::Read, "7", "07", "key"),
        (R::Authorization, P::Delete, "7", "ann", "key"),
        (R::Tenant, P::Read, "<default>", "a@b", "tenant id"),
        (R::User, P::Read, "a@b", "ann,bob", "letters"),
        (R::Role, P::Update, "clerk", "clerk ", "letters"),
        (R::MappingRule, P::Read, "a", "a b", "letters"),
        (
            R::GlobalListener,
            P::CreateTaskListener,
            "a",
            "a b",
            "letters",
        ),
        (R::ClusterVariable, P::Create, "a", "a b", "letters"),
        (R::Backup, P::Read, "*", "7", "only on '*'"),
        (R::Resource, P::Create, "*", "order", "only on '*'"),
    ] {
        let check = |id| validate(&Entry::authorization(User, "ann", on, id, &[permission]));
        assert_eq!((check(good), check("*")), (Ok(()), Ok(())));
        let reason = check(bad).unwrap_err().reason;
        assert!(
            reason.contains(advice) && reason.contains(on.name()),
            "{reason}"
        );
    }
}

#[test]
fn each_edit_of_the_configuration_names_its_command() {
    let rule = |value: &str| Entry {
        claim_name: "roles".to_owned(),
        claim_value: value.to_owned(),
        ..entity(MappingRule, "staff")
    };
    let first = [
        grant(Client, "app", &[P::Create, P::Read]),
        grant(Client, "old", &[P::Read]),
        entity(User, "ann"),
        rule("all"),
        Entry::membership(Role, ADMIN, Client, "auth0|7"),
    ];
    let mut directory = Directory::default();
    assert_eq!(directory.drift(&first), []);
    for entry in first.clone() {
        change(&mut directory, Initialize, entry).unwrap();
    }
    change(&mut directory, Create, entity(User, "unconfigured")).unwrap();
    assert_eq!(directory.drift(&first), []);

    let commands = |drift: Vec<Drift>| Vec::from_iter(drift.into_iter().map(|it| it.command));
    let second = [grant(Client, "app", &[P::Read]), rule("ann's")];
    assert_eq!(
        commands(directory.drift(&second)),
        [
            "user delete ann",
            "role unassign admin --client 'auth0|7'",
            "authorization update 1 --permission READ",
            "authorization delete 2",
            r"mapping-rule update staff --claim-value 'ann'\''s'",
        ]
    );
    for entry in [&Entry::new(Kind::Authorization, "2"), &first[2], &first[4]] {
        change(&mut directory, Delete, entry.clone()).unwrap();
    }
    assert_eq!(directory.drift(&second).len(), 2);
    assert_eq!(
        commands(directory.drift(&first)),
        [
            "authorization create --client old --type MESSAGE --resource paid --permission READ",
            "user create ann --name Name",
            "role assign admin --client 'auth0|7'",
        ]
    );
}

#[test]
fn own_password_change_never_overwrites_a_reset() {
    let ann = |hash: &str| Entry {
        password_hash: hash.to_owned(),
        ..Entry::new(User, "ann")
    };
    let replace = |directory: &Directory, old, new| {
        let command = Identity {
            entries: vec![ann(old), ann(new)],
            ..Identity::default()
        };
        let edit = directory.edit(IdentityIntent::ChangePassword, &command, &mut || 1);
        edit.map(|it| it.directory).map_err(|it| it.rejection_type)
    };
    let mut directory = Directory::default();
    change(&mut directory, Initialize, ann("first")).unwrap();
    directory = replace(&directory, "first", "second").unwrap();
    directory = replace(&directory, "second", "third").unwrap();
    assert_eq!(directory.password_hash("ann"), Some("third"));
    assert_eq!(directory.assigned_password_hash(&ann("")), Some("first"));
    change(&mut directory, Update, ann("reset")).unwrap();
    assert_eq!(directory.assigned_password_hash(&ann("")), None);
    assert_eq!(replace(&directory, "third", "fourth"), Err(InvalidState));
}

#[test]
fn restore_unites_the_kept_and_the_restored_protection() {
    let command = |brokers| {
        let mut command = Identity::default();
        command.head.protection.get_or_insert_default().brokers = brokers;
        command.head.restore_id = "one".to_owned();
        command
    };
    let edit = Directory::default().edit(IdentityIntent::Protect, &command(2), &mut || 1);
    let mut restored = edit.unwrap().directory;
    restored.head.version = 1;
    assert!(!restored.head.had_entries());
    let edit = restored.edit(IdentityIntent::Replace, &command(4), &mut || 1);
    let united = edit.unwrap().directory.protection();
    assert_eq!((united.brokers, united.covers_management), (6, true));
}
