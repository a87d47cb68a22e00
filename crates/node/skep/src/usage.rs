//! Parses the command line, with the rules that hold for all commands.
//!
//! **Invariants**
//! - An empty argument is an error. It usually comes from an unset shell variable, and must not
//!   mean "no filter" or "no variables".
//! - An option before a verb that does not take it is an error, since it would be ignored.
//! - Errors escape the control characters of the arguments that they quote.

use std::error::Error as _;
use std::ffi::OsString;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory, Error, FromArgMatches};

use crate::addressing::Intent;
use crate::cli::{self, Cli};
use crate::text;

/// A valid command line.
#[derive(Debug)]
pub struct Line {
    /// What to do.
    pub command: cli::Command,
    /// What its options mean for the choice of a cluster.
    pub intent: Intent,
}

/// Parses the arguments, of which the first is the program's name.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Line, Error> {
    let mut program = Cli::command();
    let arguments = Vec::from_iter(arguments);
    let all = program.try_get_matches_from_mut(&arguments);
    let all = all.map_err(|error| with_nouns(error, &program))?;
    let (mut command, mut matches) = (&program, &all);
    refuse_empty(command, matches)?;
    while let Some((name, below)) = matches.subcommand() {
        let verb = command.find_subcommand(name).expect("it has matched");
        refuse_ignored(command, matches, verb)?;
        (command, matches) = (verb, below);
        refuse_empty(command, matches)?;
    }
    refuse_repeated(command, &arguments)?;
    let config = matches.try_get_one::<PathBuf>("config").ok().flatten();
    let of_environment = || std::env::var_os("SKEP_CONFIG").map(PathBuf::from);
    let intent = Intent {
        is_destructive: command.get_arguments().any(|it| it.get_id() == "yes"),
        config: config.cloned().or_else(of_environment),
    };
    let command = Cli::from_arg_matches(&all)?.command;
    Ok(Line { command, intent })
}

/// Suggests the nouns of a verb that is given without one.
fn with_nouns(mut error: Error, program: &Command) -> Error {
    let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand) else {
        return error;
    };
    // Otherwise the word follows a noun, whose command clap has given its full name.
    if program
        .get_subcommands()
        .all(|it| it.get_bin_name().is_none())
    {
        let nouns = program
            .get_subcommands()
            .filter(|it| it.find_subcommand(word).is_some());
        let commands = Vec::from_iter(nouns.map(|noun| format!("{} {word}", noun.get_name())));
        if !commands.is_empty() {
            error.insert(
                ContextKind::SuggestedSubcommand,
                ContextValue::Strings(commands),
            );
        }
    }
    error
}

fn refuse_ignored(command: &Command, matches: &ArgMatches, verb: &Command) -> Result<(), Error> {
    let is_ignored = |argument: &&Arg| {
        let id = argument.get_id();
        matches.value_source(id.as_str()) == Some(ValueSource::CommandLine)
            && !(verb.get_arguments()).any(|it| it.get_id() == id && it.is_global_set())
    };
    let Some(argument) = command.get_arguments().find(is_ignored) else {
        return Ok(());
    };
    let message = format!("'{argument}' cannot be used before '{}'", verb.get_name());
    Err(verb.clone().error(ErrorKind::ArgumentConflict, message))
}

/// clap refuses a repeated option only on one side of a verb, and otherwise keeps its last value.
fn refuse_repeated(command: &Command, arguments: &[OsString]) -> Result<(), Error> {
    let words = arguments.iter().map(|word| word.to_string_lossy());
    let words = Vec::from_iter(words.take_while(|word| word != "--"));
    let is_repeated = |option: &&Arg| {
        let names = words
            .iter()
            .filter_map(|word| word.strip_prefix("--")?.split('=').next());
        option.is_global_set()
            && matches!(option.get_action(), ArgAction::Set)
            && names
                .filter(|name| Some(*name) == option.get_long())
                .count()
                > 1
    };
    let Some(option) = command.get_arguments().find(is_repeated) else {
        return Ok(());
    };
    let message = format!("the argument '{option}' cannot be used multiple times");
    Err(command.clone().error(ErrorKind::ArgumentConflict, message))
}

fn refuse_empty(command: &Command, matches: &ArgMatches) -> Result<(), Error> {
    for argument in command.get_arguments() {
        let id = argument.get_id().as_str();
        let mut values = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        if values.any(|value| value.to_string_lossy().trim().is_empty())
            && matches.value_source(id) == Some(ValueSource::CommandLine)
            // An empty value is the only way to override a variable, such as the nonce.
            && argument.get_env().is_none()
        {
            let message = format!("the value of '{argument}' is empty");
            return Err(command.clone().error(ErrorKind::InvalidValue, message));
        }
    }
    Ok(())
}

/// Prints a usage error, the help or the version, and returns the exit code.
pub fn report(error: Error) -> ExitCode {
    let code = ExitCode::from(error.exit_code() as u8);
    // The reader may have closed the pipe.
    _ = match error.use_stderr() {
        true => write!(std::io::stderr(), "{}", rendered(error)),
        false => write!(std::io::stdout(), "{}", rendered(error)),
    };
    code
}

fn rendered(error: Error) -> String {
    // Only the quoted texts can tell the user's line breaks from those of the layout.
    let values = error.context().filter_map(|(_, value)| match value {
        ContextValue::String(value) => Some(format!("{value}'")),
        _ => None,
    });
    let reason = error.source().map(ToString::to_string);
    let mut message = error.to_string();
    for quoted in reason.into_iter().chain(values) {
        message = message.replace(&quoted, &text::line(&quoted));
    }
    let lines: Vec<String> = message.split('\n').map(text::line).collect();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(words: &[&str]) -> Option<String> {
        let line = ["skep"].iter().chain(words).map(OsString::from);
        parse(line).err().map(rendered)
    }

    #[test]
    fn errors_escape_the_arguments_that_they_quote() {
        let bad = "a\u{1b}[2J\nforged\u{9b}\u{202e}";
        for words in [
            &[bad][..],
            &["instances", "show", bad],
            &["instances", "--state", bad],
            &["instances", &format!("--{bad}")],
            &["restore", "--to", bad],
            &["backup", "show", bad],
        ] {
            let message = error(words).unwrap();
            assert!(message.contains(&text::line(bad)), "{message:?}");
            assert!(!message.contains("\nforged"), "{message:?}");
            assert!(!message.contains(['\u{1b}', '\u{9b}']), "{message:?}");
        }
    }

    #[test]
    fn empty_arguments_are_refused_in_every_command() {
        for words in [
            &["instances", "cancel", "order", ""][..],
            &["start", "order", "--variables", ""],
            &["instances", "cancel", "order", "--address", ""],
            &["start", "order", "--business-id", " "],
            &["publish", "paid", "--correlation-key="],
            &["incidents", "retry", "--cause", "x", "--process", ""],
            &["restore", "instances", "--element", ""],
            &["restore", "discard-previous", ""],
        ] {
            assert!(error(words).unwrap().contains("is empty"), "{words:?}");
        }
        assert_eq!(error(&["restore", "--nonce", ""]), None);
    }

    #[test]
    fn mistyped_commands_and_options_get_a_suggestion() {
        assert!(error(&["deploi"]).unwrap().contains("'deploy'"));
        assert!(
            error(&["suspend", "7"])
                .unwrap()
                .contains("'instances suspend'")
        );
        assert!(error(&["jobs", "--faild"]).unwrap().contains("'--failed'"));
    }
}
