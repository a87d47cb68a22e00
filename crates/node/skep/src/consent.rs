//! Asks before a command destroys something.

use std::io::{BufRead, IsTerminal, Write};

use clap::Args;

use crate::failure::{Code, Failure};
use crate::text;

/// Whether to ask before a change.
#[derive(Debug, Default, Args)]
pub struct ConsentArguments {
    /// Do it without asking
    #[arg(long)]
    pub yes: bool,
}

/// Whether a checked change is executed.
#[derive(Debug, Args)]
pub struct Confirmation {
    /// Run the checks and show the plan, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
}

/// The guards of a command that asks only in a terminal.
#[derive(Debug, Default, Args)]
pub struct GuardArguments {
    /// Print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    consent: ConsentArguments,
}

impl GuardArguments {
    /// Returns whether to go on with an action such as "Delete backup 1". It asks only a person who
    /// has typed the command, so that scripts keep working.
    pub fn allow(&self, action: &str) -> Result<bool, Failure> {
        // A shell makes each typed command the leader of a process group; a script does not.
        let is_typed = std::io::stdin().is_terminal()
            && std::io::stdout().is_terminal()
            && rustix::process::getpgrp() == rustix::process::getpid();
        let action = text::line(action);
        if self.dry_run {
            let (verb, rest) = action.split_once(' ').unwrap_or((&action, ""));
            eprintln!("Would {} {rest}", verb.to_lowercase());
            return Ok(false);
        }
        let is_allowed = !is_typed || given(&self.consent, &format!("{action}?"))?;
        if !is_allowed {
            eprintln!("Nothing was changed");
        }
        Ok(is_allowed)
    }
}

/// Returns whether to go on: with `--yes`, or when somebody answers `y` or `yes`.
pub fn given(arguments: &ConsentArguments, question: &str) -> Result<bool, Failure> {
    if arguments.yes {
        return Ok(true);
    }
    if !std::io::stdin().is_terminal() {
        let text = format!(
            "{question} Standard input is not a terminal, so nothing was done. Confirm with --yes"
        );
        return Err(Failure::new(Code::Usage, text));
    }
    let mut answer = String::new();
    let mut terminal = std::io::stderr().lock();
    let asked = write!(terminal, "{question} [y/N] ").and_then(|()| terminal.flush());
    let read = asked.and_then(|()| std::io::stdin().lock().read_line(&mut answer));
    read.map_err(|error| Failure::new(Code::Usage, format!("read the answer: {error}")))?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
