//! Writes to standard output, which may be a pipe to a program that has stopped reading, such as
//! `head`.

use std::fmt::Arguments;
use std::io::{self, ErrorKind, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::failure::{Code, Failure};
use crate::table::to_json;

static PRINTS_ONLY_RESULTS: AtomicBool = AtomicBool::new(false);

/// Reserves standard output for [`result`]. What is printed for people then goes to standard error.
pub fn print_only_results() {
    PRINTS_ONLY_RESULTS.store(true, Ordering::Relaxed);
}

/// Whether standard output is reserved for [`result`].
pub fn prints_only_results() -> bool {
    PRINTS_ONLY_RESULTS.load(Ordering::Relaxed)
}

/// Prints the result of a command as JSON, if that was asked for.
pub fn result(value: &impl serde::Serialize) -> Result<(), Failure> {
    match prints_only_results() {
        true => write(format_args!("{}", to_json(value)?)),
        false => Ok(()),
    }
}

/// Prints to standard output. It is not an error if the reader has closed the pipe.
///
/// # Errors
/// If writing fails, for example on a full disk.
pub fn print(text: Arguments) -> Result<(), Failure> {
    if prints_only_results() {
        // As for every other note, the command continues if nobody reads it.
        _ = io::stderr().write_fmt(text);
        return Ok(());
    }
    write(text)
}

fn write(text: Arguments) -> Result<(), Failure> {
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
