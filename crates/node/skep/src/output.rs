//! Writes to standard output, which may be a pipe to a program that has stopped reading, such as
//! `head`.

use std::fmt::Arguments;
use std::io::{self, ErrorKind, Write as _};

use crate::failure::{Code, Failure};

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
