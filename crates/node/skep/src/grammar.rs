//! The grammar of the command line: a noun, then a verb, and the options that all commands share.
//!
//! [`Cli`] defines each command once, under its released spelling. A verb is another name for one of
//! them, so the two cannot differ.

mod help;
#[cfg(test)]
mod tests;

use std::ffi::OsString;

use clap::{Arg, ArgAction, Command, CommandFactory};

pub use self::help::{CONNECTION, abridged};
use crate::address::{self, APIS};
use crate::cli::Cli;

/// Nouns with verbs, and the released spelling of each.
pub const VERBS: [(&str, &str, &str); 24] = [
    ("instances", "list", "instances"),
    ("instances", "show", "instance"),
    ("instances", "start", "start"),
    ("instances", "cancel", "cancel"),
    ("instances", "suspend", "suspend"),
    ("instances", "resume", "resume"),
    ("instances", "migrate", "migrate"),
    ("instances", "delete", "delete instances"),
    ("processes", "list", "processes"),
    ("processes", "delete", "delete process"),
    ("decisions", "list", "decisions"),
    ("decisions", "evaluate", "evaluate"),
    ("decisions", "delete", "delete decision"),
    ("forms", "list", "forms"),
    ("forms", "delete", "delete form"),
    ("incidents", "list", "incidents"),
    ("tasks", "list", "tasks"),
    ("jobs", "list", "jobs"),
    ("jobs", "work", "work"),
    ("workers", "list", "workers"),
    ("messages", "list", "messages"),
    ("messages", "publish", "publish"),
    ("variables", "list", "variables"),
    ("variables", "set", "set"),
];

/// Released spellings that the help leaves out, because a verb has replaced them.
const REPLACED: [&str; 8] = [
    "instance", "cancel", "suspend", "resume", "migrate", "delete", "evaluate", "set",
];

/// What a noun does without a verb: the first of these that it has.
const DEFAULT_VERBS: [&str; 2] = ["status", "list"];

/// The option that prints the result for programs.
pub const JSON: &str = "json";

/// Commands that leave `--json` to [`crate::output::result`], with the subcommands below them.
const WITH_RESULT: [&str; 17] = [
    "deploy",
    "start",
    "publish",
    "signal",
    "cancel",
    "suspend",
    "resume",
    "migrate",
    "delete",
    "incidents retry",
    "timers fire",
    "timers reschedule",
    "restore offline",
    "restore cluster",
    "restore undo",
    "restore discard-previous",
    "identity authorization create",
];

/// Changes the command at a path.
fn at(command: Command, path: &str, change: &dyn Fn(Command) -> Command) -> Command {
    if path.is_empty() {
        return change(command);
    }
    let (name, rest) = path.split_once(' ').unwrap_or((path, ""));
    // Unlike `mut_subcommand`, this keeps the order of the help.
    command.mut_subcommands(|it| match it.get_name() == name {
        true => at(it, rest, change),
        false => it,
    })
}

/// Changes every command.
pub fn everywhere(command: Command, change: &dyn Fn(Command) -> Command) -> Command {
    change(command.mut_subcommands(|it| everywhere(it, change)))
}

/// The command at a path.
pub fn find<'a>(command: &'a Command, path: &str) -> Option<&'a Command> {
    (path.split_whitespace()).try_fold(command, |above, name| above.find_subcommand(name))
}

fn with_address(command: Command) -> Command {
    let is_api = |it: &&Arg| APIS.iter().any(|api| it.get_id() == api.option);
    let Some(api) = command.get_arguments().find(is_api) else {
        return command.mut_subcommands(with_address);
    };
    let option = Arg::new(address::OPTION)
        .long(address::OPTION)
        .value_name("URL")
        .global(api.is_global_set())
        .help(
            "The cluster, by any of its ports; variable SKEP_ADDRESS. See 'skep help connection'",
        );
    match option.is_global_set() {
        true => command.arg(option),
        false => command.arg(option).mut_subcommands(with_address),
    }
}

fn with_result(command: Command) -> Command {
    let option = Arg::new(JSON).long(JSON).action(ArgAction::SetTrue);
    match command.has_subcommands() {
        true => command.mut_subcommands(with_result),
        false => {
            command.arg(option.help("Print the result as JSON, and all else to standard error"))
        }
    }
}

/// Whether the command with this released spelling prints through [`crate::output::result`].
pub fn has_result(path: &str) -> bool {
    (WITH_RESULT.iter()).any(|one| format!("{path} ").starts_with(&format!("{one} ")))
}

/// The commands under their released spellings, with all options.
pub fn released() -> Command {
    let add = |command, path| at(command, path, &with_result);
    WITH_RESULT
        .into_iter()
        .fold(with_address(Cli::command()), add)
}

/// All commands under all spellings.
pub fn command() -> Command {
    let released = released();
    let mut all = released.clone();
    for (noun, verb, spelling) in VERBS {
        let original = find(&released, spelling).expect("it is a command");
        let mut named = Command::new(verb)
            .about(original.get_about().cloned().unwrap_or_default())
            .args(original.get_arguments().cloned())
            .groups(original.get_groups().cloned());
        if let Some(text) = original.get_after_help() {
            named = named.after_help(text.clone());
        }
        all = at(all, noun, &|noun| {
            noun.subcommand(named.clone().display_order(usize::from(verb != "list")))
                .args_conflicts_with_subcommands(true)
                .subcommand_negates_reqs(true)
        });
    }
    let hide = |all, name| at(all, name, &|it| it.hide(true));
    help::added(REPLACED.into_iter().fold(all, hide))
}

/// The place of the first word that is neither an option of this command nor its value.
fn first_operand(command: &Command, words: &[OsString]) -> Option<usize> {
    let mut place = 0;
    while let Some(word) = words.get(place)?.to_str()?.strip_prefix('-') {
        let long = word.strip_prefix('-');
        if long == Some("") {
            return None;
        }
        let is_it = |it: &&Arg| match long {
            Some(_) => it.get_long() == long,
            None => it.get_short().is_some_and(|it| word.chars().eq([it])),
        };
        let option = command.get_arguments().find(is_it);
        place += 1 + usize::from(option.is_some_and(|it| it.get_action().takes_values()));
    }
    Some(place)
}

/// Moves the options that precede a verb behind it, and adds the verb that a noun alone means.
pub fn complete(program: &Command, words: &mut Vec<OsString>) {
    let (mut command, mut named, mut address) = (program, 1, Vec::new());
    while let Some(word) = words.get(named).filter(|_| command.has_subcommands()) {
        let length = match word.to_str() {
            Some("--address") if words.len() > named + 1 => 2,
            Some(word) if word.starts_with("--address=") => 1,
            _ => 0,
        };
        if length > 0 {
            address.extend(words.drain(named..named + length));
            continue;
        }
        // After an option, such a noun would take the verb for a filter.
        let has_verbs = named == 2 && VERBS.iter().any(|it| it.0 == command.get_name());
        let place = first_operand(command, &words[named..]).filter(|_| has_verbs);
        let place = named + place.unwrap_or(0);
        let Some(below) = command.find_subcommand(&words[place]) else {
            break;
        };
        words[named..=place].rotate_right(1);
        (command, named) = (below, named + 1);
    }
    let named = named.min(words.len());
    words.splice(named..named, address);
    let rest = &words[named..];
    let has_verb = rest
        .iter()
        .any(|word| command.find_subcommand(word).is_some() || word == "-h" || word == "--help");
    let has_only_options = (rest.first()).is_none_or(|it| it.as_encoded_bytes().starts_with(b"-"));
    if named > 1 && command.is_subcommand_required_set() && has_only_options && !has_verb {
        let mut verbs = DEFAULT_VERBS.into_iter();
        let verb = verbs.find(|verb| command.find_subcommand(verb).is_some());
        words.splice(named..named, verb.map(OsString::from));
    }
}

/// Replaces a noun and its verb by the released spelling.
pub fn respell(words: &mut Vec<OsString>) {
    let found = VERBS.iter().find(|(noun, verb, _)| {
        words.get(1).is_some_and(|it| it == noun) && words.get(2).is_some_and(|it| it == verb)
    });
    if let Some((_, _, spelling)) = found {
        words.splice(1..3, spelling.split(' ').map(OsString::from));
    }
}
