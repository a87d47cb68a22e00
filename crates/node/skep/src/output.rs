//! Writes to standard output, which may be a pipe to a program that has stopped reading, such as
//! `head`.

use std::fmt::Arguments;
use std::io::{self, ErrorKind, Write as _};

use clap::Args;

use crate::failure::{Code, Failure};
use crate::table::to_json;

/// The output of a command that reports to people while it works, and has a result for programs.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct Output {
    /// Print the result as JSON, and all else to standard error
    #[arg(long)]
    pub json: bool,
}

impl Output {
    /// Prints the result as JSON, if that was asked for.
    pub fn result(self, value: &impl serde::Serialize) -> Result<(), Failure> {
        match self.json {
            true => print(format_args!("{}", to_json(value)?)),
            false => Ok(()),
        }
    }

    /// Prints text for people.
    pub fn print(self, text: Arguments) -> Result<(), Failure> {
        if self.json {
            eprint!("{text}");
            return Ok(());
        }
        print(text)
    }

    /// Like [`Output::print`], with a line break.
    pub fn print_line(self, text: Arguments) -> Result<(), Failure> {
        self.print(format_args!("{text}\n"))
    }
}

/// Prints to standard output. It is not an error if the reader has closed the pipe.
///
/// # Errors
/// If writing fails, for example on a full disk.
pub fn print(text: Arguments) -> Result<(), Failure> {
    let mut output = io::stdout().lock();
    match output.write_fmt(text).and_then(|()| output.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            let text = format!("write to standard output: {error}");
            Err(Failure::new(Code::Usage, text))
        }
        _ => Ok(()),
    }
}

/// Like [`print`], with a line break.
///
/// # Errors
/// As for [`print`].
pub fn print_line(text: Arguments) -> Result<(), Failure> {
    print(format_args!("{text}\n"))
}
