//! `docs/reference/command-line.md` lists every command and option.

use std::collections::BTreeMap;

use clap::{Arg, Command, CommandFactory};

use crate::cli::Cli;

/// The short cuts, and the verbs under which they are described.
const SHORT_CUTS: [(&str, &str); 3] = [
    ("skep start", "skep instances start"),
    ("skep work", "skep jobs work"),
    ("skep publish", "skep messages publish"),
];

/// An option of so many commands is described once.
const SHARED_MIN: usize = 3;
/// The heading of such options, unless they are in a group.
const SHARED: &str = "Shared options";

/// Shared options that always occur together, so that a command links to them as a whole.
struct Group {
    link: &'static str,
    heading: &'static str,
    options: &'static [&'static str],
}

const GROUPS: [Group; 3] = [
    Group {
        link: "[addresses](#address-options)",
        heading: "Address options",
        options: &["address", "gateway", "rest", "management", "insecure"],
    },
    Group {
        link: "[TLS](#tls-options)",
        heading: "TLS options",
        options: &["tls-ca", "tls-certificate", "tls-key"],
    },
    Group {
        link: "[credentials](#credential-options)",
        heading: "Credential options",
        options: &[
            "username",
            "password",
            "token",
            "client-id",
            "client-secret",
            "authorization-server",
            "audience",
            "scope",
        ],
    },
];

/// The description of a command, or of several that differ only in their parent.
struct Section {
    names: Vec<String>,
    usages: Vec<String>,
    about: String,
    details: String,
}

/// A command with the options that it does not have from the one above it.
struct Described {
    command: Command,
    arguments: Vec<Arg>,
}

fn describe(above: &Command, inherited: &[Arg], into: &mut Vec<Described>) {
    for command in above.get_subcommands() {
        let is_own = |argument: &&Arg| {
            let id = argument.get_id();
            let is_same = |other: &Arg| other.get_id() == id && other.is_global_set();
            id != "help" && !inherited.iter().any(is_same)
        };
        let mut arguments: Vec<Arg> = command.get_arguments().filter(is_own).cloned().collect();
        let name = command.get_bin_name().expect("it has been built");
        let is_short_cut = SHORT_CUTS.iter().any(|it| it.0 == name);
        if command.get_name() != "help" && !command.is_hide_set() && !is_short_cut {
            let mut described = command.clone();
            // A noun alone has the options and examples of its default verb.
            let mut verbs = ["list", "offline"].into_iter();
            if let Some(verb) = verbs.find_map(|verb| command.find_subcommand(verb)) {
                arguments.retain(Arg::is_global_set);
                if verb.get_after_help() == command.get_after_help() {
                    described = described.after_help(None);
                }
            }
            into.push(Described {
                command: described,
                arguments,
            });
            let all = Vec::from_iter(command.get_arguments().cloned());
            describe(command, &all, into);
        }
    }
}

/// What an argument is for, with its default, its variable and the values that it takes.
fn entry(argument: &Arg) -> String {
    let help = argument.get_help().expect("clap has a help text");
    // Where a default depends on something, the help text says on what.
    let mut text = help.to_string().replace(" [default: ", "; default: ");
    text.truncate(text.trim_end_matches(']').len());
    let code = |values: Vec<String>| format!("`{}`", values.join("`, `"));
    let defaults = argument.get_default_values().iter();
    let defaults: Vec<_> = defaults
        .map(|value| value.to_string_lossy().into_owned())
        .filter(|value| !value.is_empty())
        .collect();
    if !defaults.is_empty() && argument.get_action().takes_values() {
        text.push_str(&format!("; default {}", code(defaults)));
    }
    if let Some(variable) = argument.get_env() {
        text.push_str(&format!("; variable `{}`", variable.to_string_lossy()));
    }
    let values = argument.get_possible_values().into_iter();
    let values: Vec<_> = values.map(|value| value.get_name().to_owned()).collect();
    if !values.is_empty() {
        text.push_str(&format!("; one of {}", code(values)));
    }
    skep_reference::item(&format!("**`{argument}`**: {text}."))
}

/// The entries of a command: its own options, and the names of those that are described once.
fn entries(own: &[&Arg], shared: &[&Arg]) -> String {
    let mut text: String = own.iter().map(|argument| entry(argument)).collect();
    let mut options: Vec<&str> = shared.iter().filter_map(|one| one.get_long()).collect();
    let mut links = Vec::new();
    for group in &GROUPS {
        if group.options.iter().all(|option| options.contains(option)) {
            options.retain(|option| !group.options.contains(option));
            links.push(group.link.to_owned());
        }
    }
    let names = options.iter().map(|name| format!("`--{name}`"));
    let names: Vec<_> = names.chain(links).collect();
    if !names.is_empty() {
        text.push_str(&skep_reference::item(&format!(
            "[Shared options](#shared-options): {}.",
            names.join(", ")
        )));
    }
    text
}

/// The words of a command's name before its parent, the parent, and its last word.
fn parts(name: &str) -> (&str, &str, &str) {
    let (rest, last) = name.rsplit_once(' ').unwrap_or_default();
    let (first, parent) = rest.rsplit_once(' ').unwrap_or_default();
    (first, parent, last)
}

impl Section {
    fn is_like(&self, other: &Self) -> bool {
        let (first, _, last) = parts(&self.names[0]);
        let (other_first, _, other_last) = parts(&other.names[0]);
        (first, last) == (other_first, other_last)
            && self.about == other.about
            && self.details == other.details
    }

    fn text(&self) -> String {
        let mut heading = self.names[0].clone();
        if self.names.len() > 1 {
            let (first, _, last) = parts(&self.names[0]);
            let parents: Vec<_> = self.names.iter().map(|name| parts(name).1).collect();
            heading = format!("{first} {{{}}} {last}", parents.join(", "));
        }
        let mut text = format!("### {heading}\n\n{}.\n\n", self.about);
        // Without required options, a usage only repeats heading and entries.
        let adds_something = |usage: &String| usage.contains("--");
        if self.usages.iter().any(adds_something) {
            let usage = self.usages.join("\n");
            text.push_str(&format!("```text\n{usage}\n```\n\n"));
        }
        text + &self.details
    }
}

#[test]
fn the_manual_lists_every_command_and_option() {
    let mut program = Cli::command();
    program.build();
    let mut commands = Vec::new();
    describe(&program, &[], &mut commands);
    let mut counts = BTreeMap::new();
    for argument in commands.iter().flat_map(|one| &one.arguments) {
        *counts.entry(entry(argument)).or_insert(0) += 1;
    }
    let is_shared =
        |argument: &&Arg| argument.get_long().is_some() && counts[&entry(argument)] >= SHARED_MIN;
    let mut sections: Vec<Section> = Vec::new();
    let mut described_once = Vec::new();
    for Described { command, arguments } in &mut commands {
        let (shared, own): (Vec<&Arg>, Vec<&Arg>) = arguments.iter().partition(is_shared);
        let mut details = entries(&own, &shared);
        if !details.is_empty() {
            details.push('\n');
        }
        if let Some(more) = command.get_after_help() {
            details.push_str(&format!("```text\n{more}\n```\n\n"));
        }
        let usage = command.render_usage().to_string();
        let name = command.get_bin_name().expect("it has been built");
        let about = command.get_about().expect("clap has a help text");
        let section = Section {
            names: vec![name.to_owned()],
            usages: vec![usage.trim_start_matches("Usage: ").to_owned()],
            about: about.to_string(),
            details,
        };
        match sections.iter_mut().find(|other| other.is_like(&section)) {
            Some(other) => {
                other.names.extend(section.names);
                other.usages.extend(section.usages);
            }
            None => sections.push(section),
        }
        for argument in shared {
            let name = argument.get_long().unwrap_or_default();
            let group = GROUPS.iter().find(|group| group.options.contains(&name));
            let described = (group.map_or(SHARED, |group| group.heading), entry(argument));
            if !described_once.contains(&described) {
                described_once.push(described);
            }
        }
    }
    let mut text: String = sections.iter().map(Section::text).collect();
    for heading in std::iter::once(SHARED).chain(GROUPS.map(|group| group.heading)) {
        text.push_str(&format!("### {heading}\n\n"));
        let below = described_once.iter().filter(|(of, _)| *of == heading);
        text.extend(below.map(|(_, entry)| entry.as_str()));
        text.push('\n');
    }
    text.push_str("### Short cuts\n\n| short cut | the same as |\n|---|---|\n");
    for (short_cut, verb) in SHORT_CUTS {
        text.push_str(&format!("| `{short_cut}` | `{verb}` |\n"));
    }
    text.push('\n');
    skep_reference::check("command-line.md", "-p skep the_manual_lists", &text);
}
