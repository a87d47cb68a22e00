//! Reads a new password: twice and without echo from a terminal, otherwise from standard input.

use std::io::{self, IsTerminal, Read};

use skep_auth::PASSWORD_BYTES_MAX;

use crate::failure::{Code, Failure};

/// Reads and checks it.
pub fn read() -> Result<String, Failure> {
    let usage = |text| Failure::new(Code::Usage, text);
    let read = match io::stdin().is_terminal() {
        true => prompt(),
        // A line break and one more byte show that it is too long.
        false => io::read_to_string(io::stdin().take(PASSWORD_BYTES_MAX as u64 + 3)),
    };
    let read = read.map_err(|error| usage(format!("read the new password: {error}")))?;
    let password = read.trim_end_matches(['\r', '\n']);
    if !(1..=PASSWORD_BYTES_MAX).contains(&password.len()) || password.contains('\n') {
        return Err(usage(format!(
            "expected the new password from the terminal or on standard input, as one line of 1 to {PASSWORD_BYTES_MAX} bytes. --password is the caller's own"
        )));
    }
    Ok(password.to_owned())
}

fn prompt() -> io::Result<String> {
    let terminal = console::Term::stderr();
    let ask = |question| {
        terminal
            .write_str(question)
            .and_then(|()| terminal.read_secure_line())
    };
    let password = ask("New password: ")?;
    match ask("Repeat it: ")? == password {
        true => Ok(password),
        false => Err(io::Error::other("the two entries differ")),
    }
}
