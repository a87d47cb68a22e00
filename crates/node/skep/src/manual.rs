//! Shell completion and manual pages, generated from the definition of the command line.

#[cfg(test)]
mod reference;

use std::path::Path;

use clap::{Command, CommandFactory};
use clap_complete::Shell;

use crate::cli::Cli;
use crate::failure::{Code, Failure};
use crate::output;

/// The same commands, which also show the options that their help leaves to a topic.
fn unabridged(command: Command) -> Command {
    let command = command.mut_args(|option| option.hide(false));
    command.mut_subcommands(unabridged)
}

/// Prints the help topic with the options for connections.
pub fn connection() -> Result<(), Failure> {
    let mut program = Cli::command();
    let topic = program.find_subcommand_mut("connection");
    output::print(format_args!(
        "{}",
        topic.expect("it is a command").render_help()
    ))
}

/// Prints the completion script for a shell.
pub fn completions(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut unabridged(Cli::command()), "skep", &mut script);
    print(&script)
}

/// Prints the manual page, or writes a page for each command into a directory.
pub fn man(directory: Option<&Path>) -> Result<(), Failure> {
    let Some(directory) = directory else {
        let mut page = Vec::new();
        let rendered = clap_mangen::Man::new(unabridged(Cli::command())).render(&mut page);
        rendered.expect("memory can be written");
        return print(&page);
    };
    let written = std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(unabridged(Cli::command()), directory));
    written.map_err(|error| {
        let text = format!("write manual pages into {}: {error}", directory.display());
        Failure::new(Code::Usage, text)
    })
}

fn print(text: &[u8]) -> Result<(), Failure> {
    output::print(format_args!("{}", String::from_utf8_lossy(text)))
}
