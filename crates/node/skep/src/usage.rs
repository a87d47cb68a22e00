//! Parses the command line, with the rules that hold for all commands.
//!
//! **Invariants**
//! - An empty argument is an error. It usually comes from an unset shell variable, and must not
//!   mean "no filter" or "no variables".
//! - Errors escape the control characters of the arguments that they quote.

use std::error::Error as _;
use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::error::{ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, Error, FromArgMatches};

use crate::cli::Cli;
use crate::failure::{Code, Failure};
use crate::{address, grammar, http, output, text};

/// A valid command line.
pub struct Line {
    /// With the released spelling of its command.
    words: Vec<OsString>,
}

/// Checks the arguments, of which the first is the program's name.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Line, Error> {
    let mut command = grammar::abridged(grammar::command());
    let mut words = Vec::from_iter(arguments);
    grammar::complete(&command, &mut words);
    if words.get(1).is_some_and(|it| it == grammar::CONNECTION) {
        words.insert(2, "--help".into());
    }
    let matches = command.try_get_matches_from_mut(&words)?;
    refuse_empty(&command, &matches)?;
    grammar::respell(&mut words);
    Ok(Line { words })
}

impl Line {
    /// Applies the options that all commands share, and returns the command.
    pub async fn prepare(&self) -> Result<Cli, Failure> {
        let wrong = |error: Error| Failure::new(Code::Usage, error.to_string());
        let mut program = grammar::released();
        let all = program.try_get_matches_from_mut(&self.words);
        let all = all.map_err(wrong)?;
        let (mut command, mut matches, mut path) = (&program, &all, Vec::new());
        while let Some((name, below)) = matches.subcommand() {
            command = command.find_subcommand(name).expect("it has matched");
            matches = below;
            path.push(name);
        }
        if grammar::has_result(&path.join(" ")) && matches.get_flag(grammar::JSON) {
            output::print_only_results();
        }
        if command.get_arguments().any(|it| it.get_id() == "yes") {
            http::name_the_cluster();
        }
        let addresses = address::choose(command, matches).await?;
        self.with_addresses(&addresses).map_err(wrong)
    }

    /// The command, with these values for options that were not given.
    pub fn with_addresses(&self, addresses: &[(&str, String)]) -> Result<Cli, Error> {
        let mut program = grammar::released();
        for (id, address) in addresses {
            let address: &'static str = address.clone().leak();
            let replace = |option: Arg| match option.get_id() == id {
                true => option.env(None).default_value(address),
                false => option,
            };
            program = grammar::everywhere(program, &|command| command.mut_args(replace));
        }
        Cli::from_arg_matches(&program.try_get_matches_from(&self.words)?)
    }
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
    match matches.subcommand() {
        Some((name, matches)) => command
            .find_subcommand(name)
            .map_or(Ok(()), |command| refuse_empty(command, matches)),
        None => Ok(()),
    }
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
            &["instance", bad],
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
            &["cancel", "order", ""][..],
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
        assert!(error(&["jobs", "--faild"]).unwrap().contains("'--failed'"));
    }
}
