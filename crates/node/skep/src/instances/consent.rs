//! Asks before several instances are changed.

use std::io::{BufRead, IsTerminal, Write};

use super::arguments::ConsentArguments;
use crate::failure::{Code, Failure};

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
