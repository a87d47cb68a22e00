//! Password entry, and the change of the caller's own password.

use std::io::{self, IsTerminal, Read};

use http::Method;
use serde_json::json;
use skep_auth::PASSWORD_BYTES_MAX;

use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::output;
use crate::rest::Api;

/// Changes the caller's password. On a terminal, it asks for the current one unless that is given.
pub async fn change(target: &Target) -> Result<(), Failure> {
    let mut credentials = target.credentials.clone();
    if credentials.username.is_some() && credentials.password.is_none() && io::stdin().is_terminal()
    {
        credentials.password = ask("Current password: ").ok();
    }
    let (Some(_), Some(current)) = (&credentials.username, &credentials.password) else {
        return Err(Failure::new(
            Code::Usage,
            "give --username, and the current password on the terminal or in CAMUNDA_BASIC_AUTH_PASSWORD",
        ));
    };
    let body = json!({"currentPassword": current, "newPassword": read()?});
    let api = Api::with_credentials(target, &credentials).await?;
    api.command(Method::PUT, "/authentication/me/password", &body)
        .await??;
    output::print_line(format_args!("Changed the password"))
}

/// Reads a new password: twice and without echo from a terminal, otherwise from standard input.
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

fn ask(question: &str) -> io::Result<String> {
    let terminal = console::Term::stderr();
    terminal.write_str(question)?;
    terminal.read_secure_line()
}

fn prompt() -> io::Result<String> {
    let password = ask("New password: ")?;
    match ask("Repeat it: ")? == password {
        true => Ok(password),
        false => Err(io::Error::other("the two entries differ")),
    }
}
