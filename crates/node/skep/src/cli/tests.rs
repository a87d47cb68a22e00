#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::{Command, CommandFactory};

use super::{Cli, OVERVIEW};
use crate::backup::reference::BackupReference;
use crate::restore::arguments::PointArguments;
use crate::restore::choice::RestoreChoice;
use crate::usage;

/// Commands that print no data: they run, write files, or only confirm. `feel` and `evaluate` always
/// print JSON.
const WITHOUT_DATA: [&str; 21] = [
    "init",
    "broker",
    "dev",
    "gateway",
    "work",
    "completions",
    "man",
    "connection",
    "feel",
    "evaluate",
    "set",
    "unset",
    "skip",
    "complete",
    "create",
    "update",
    "assign",
    "unassign",
    "change-password",
    "recover-admin",
    "delete",
];

/// Verbs that destroy something, wherever they are.
const DESTROYING: [&str; 17] = [
    "delete",
    "cancel",
    "remove",
    "clean",
    "reset-state",
    "keys",
    "disable",
    "discard-previous",
    "undo",
    "choose",
    "scale",
    "replace",
    "recover",
    "accept-empty",
    "promote",
    "rejoin",
    "fire",
];

/// The commands without subcommands, with their paths.
fn leaves() -> Vec<(String, Command)> {
    let mut program = Cli::command();
    program.build();
    let (mut open, mut leaves) = (vec![program], Vec::new());
    while let Some(command) = open.pop() {
        open.extend(
            command
                .get_subcommands()
                .filter(|it| it.get_name() != "help")
                .cloned(),
        );
        if !command.has_subcommands() {
            leaves.push((command.get_bin_name().unwrap().to_owned(), command));
        }
    }
    assert!(leaves.len() > 100);
    leaves
}

fn has(command: &Command, option: &str) -> bool {
    command
        .get_arguments()
        .any(|it| it.get_long() == Some(option))
}

#[test]
fn whatever_prints_data_has_json() {
    for (path, command) in leaves() {
        let prints_data = !WITHOUT_DATA.contains(&command.get_name());
        assert!(has(&command, "json") || !prints_data, "{path}");
    }
}

#[test]
fn whatever_destroys_has_a_dry_run_and_a_confirmation() {
    for (path, command) in leaves() {
        if DESTROYING.contains(&command.get_name()) || has(&command, "yes") {
            assert!(has(&command, "yes") && has(&command, "dry-run"), "{path}");
        }
    }
}

#[test]
fn the_definition_of_the_command_line_is_sound() {
    Cli::command().debug_assert();
}

/// Clap checks this only with debug assertions, and lets an argument hide a global one.
#[test]
fn arguments_of_a_command_have_distinct_ids() {
    let mut commands = vec![(Cli::command(), BTreeSet::new())];
    while let Some((command, inherited)) = commands.pop() {
        let (mut ids, mut global) = (inherited.clone(), inherited);
        for argument in command.get_arguments() {
            let id = argument.get_id();
            assert!(ids.insert(id.clone()), "{command}: {id}");
            global.extend(argument.is_global_set().then(|| id.clone()));
        }
        commands.extend(
            command
                .get_subcommands()
                .map(|it| (it.clone(), global.clone())),
        );
    }
}

#[test]
fn overview_names_the_commands_on_one_screen() {
    let lines = Vec::from_iter(OVERVIEW.lines());
    assert!(lines.len() <= 24 && lines.iter().all(|line| line.len() <= 80));
    let rows = lines.iter().filter_map(|line| line.strip_prefix("  "));
    let mut named =
        Vec::from_iter(rows.flat_map(|row| row.split("  ").next().unwrap().split(", ")));
    let program = Cli::command();
    let shown = program.get_subcommands().filter(|it| !it.is_hide_set());
    let mut shown = Vec::from_iter(shown.map(Command::get_name));
    named.sort_unstable();
    shown.sort_unstable();
    assert_eq!(named, shown);
}

fn parse(line: &str) -> Result<usage::Line, clap::Error> {
    usage::parse(
        std::iter::once("skep")
            .chain(line.split(' '))
            .map(OsString::from),
    )
}

fn meaning(line: &str) -> String {
    format!("{:?}", parse(line).unwrap())
}

#[test]
fn shared_options_may_precede_the_verb() {
    for (line, same) in [
        ("backup --json show 1", "backup show 1 --json"),
        ("--address a work pay -- b", "work pay --address a -- b"),
        (
            "--address a instances cancel 7",
            "instances cancel 7 --address a",
        ),
        (
            "instances --address a cancel 7",
            "instances cancel 7 --address a",
        ),
        ("identity --address=a user", "identity user --address a"),
        ("restore --address a undo", "restore undo --address a"),
    ] {
        assert_eq!(meaning(line), meaning(same), "{line}");
    }
    assert!(meaning("--address a status").contains(r#"address: Some("a")"#));
    assert!(meaning("instances list list").contains(r#"words: ["list"]"#));
}

#[test]
fn a_noun_needs_no_verb() {
    let nouns = "instances incidents jobs workers backoff tasks messages timers processes \
                 decisions forms deployments cluster standby backup exporters restore";
    let others = [
        "identity role",
        "identity authorization",
        "variables 2251799813685249",
    ];
    for noun in nouns.split(' ').chain(others) {
        assert!(parse(noun).is_ok(), "{noun}");
    }
    assert!(parse("variables").is_err());
    assert!(parse("variables set 2251799813685249 a=1").is_ok());
}

#[test]
fn options_that_would_be_ignored_are_refused() {
    for line in [
        "--address a broker",
        "broker --address a",
        "instances --tenant north cancel 7",
        "instances order --json cancel",
        "incidents --process p retry --cause c",
        "restore --dry-run cluster",
        "restore undo --to now",
        "restore cluster --drill",
        "restore cluster --backupId=1 --timeline 2",
        "restore cluster --tenant north",
        "restore --process order",
    ] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn an_option_is_not_repeated_across_its_verb() {
    let error = parse("backup --address a delete 1 --address=b").err();
    assert!(error.is_some_and(|it| it.to_string().contains("multiple times")));
}

#[test]
fn a_relative_time_may_be_a_word_of_its_own() {
    for line in ["instances --since -10m", "timers --due-before -10m"] {
        assert!(parse(line).is_ok(), "{line}");
    }
}

#[test]
fn every_option_for_a_duration_takes_days() {
    for line in [
        "publish paid --ttl",
        "backup wait 1 --timeout",
        "backoff set pay --delay",
        "work pay --idle",
        "timers reschedule --by",
    ] {
        assert!(parse(&format!("{line} 7d")).is_ok(), "{line}");
        assert!(parse(&format!("{line} 12:21:28")).is_err(), "{line}");
    }
}

fn restore_point(arguments: &[&str]) -> Option<PointArguments> {
    let line = ["skep", "restore"].iter().chain(arguments);
    match usage::parse(line.map(OsString::from)).ok()?.command {
        super::Command::Restore(restore) => Some(restore.arguments.default.point),
        _ => None,
    }
}

fn restore_id(arguments: &[&str]) -> Option<u64> {
    match restore_point(arguments)?.backup_id? {
        BackupReference::Id(id) => Some(id.number),
        BackupReference::Latest => Some(0),
    }
}

#[test]
fn a_backup_id_is_taken_in_zeebes_spelling_and_in_ours() {
    for spelling in [
        &["--backupId=7"][..],
        &["--backup-id=7"],
        &["--backupId", "7"],
        &["--backup-id", "7"],
    ] {
        assert_eq!(restore_id(spelling), Some(7), "{spelling:?}");
    }
}

#[test]
fn a_restore_takes_a_backup_or_a_time_or_nothing() {
    let parse = |arguments: &[&str]| restore_point(arguments).map(|it| (it.backup_id, it.to));
    assert_eq!(parse(&[]), Some((None, None)));
    let newest = Some((None, Some(RestoreChoice::Newest)));
    assert_eq!(parse(&["--to", "now"]), newest);
    let ago = |option| parse(option).and_then(|(_, to)| to);
    for option in [&["--to=-10m"][..], &["--to", "-10m"], &["--to", "10m ago"]] {
        assert!(matches!(ago(option), Some(RestoreChoice::At { .. })));
    }
    assert_eq!(parse(&["--to=now", "--backupId=7"]), None);
}

#[test]
fn a_backup_id_that_is_no_positive_number_is_refused() {
    for id in ["0", "-1", "x", "", "9223372036854775808", "1.5"] {
        assert!(restore_id(&[&format!("--backupId={id}")]).is_none(), "{id}");
    }
    assert_eq!(restore_id(&["--backupId=latest"]), Some(0));
    assert_eq!(
        restore_id(&["--backupId=9223372036854775807"]),
        Some(9_223_372_036_854_775_807)
    );
}
