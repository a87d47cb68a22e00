//! `skep identity recover-admin`.

use skep_data_dir::Hold;
use skep_recovery::identity::request_admin;

use super::arguments::RecoverAdmin;
use super::password;
use crate::failure::{Code, Failure};
use crate::{configuration, dev_folder, output, text};

/// Puts the request into the data directory, and waits for the broker's answer.
pub async fn run(arguments: RecoverAdmin) -> Result<(), Failure> {
    let file = arguments.config.config.as_deref();
    let directory = match arguments.data {
        Some(directory) => directory,
        None => configuration::of_broker(file)?.read.data.directory,
    };
    let shown = directory.display();
    if !Hold::is_taken(&directory) {
        let of_dev = dev_folder::data_directory();
        let text = format!(
            "no broker is running in {shown}, or this user may not read it. Start the broker, and name its data directory with --config or --data ({} for 'skep dev')",
            of_dev.display()
        );
        return Err(Failure::new(Code::Unreachable, text));
    }
    // No address selects this broker.
    eprintln!("Data directory: {}", text::line(&shown.to_string()));
    let password = arguments.set_password.then(password::read).transpose()?;
    let hash = password.as_deref().map(skep_auth::hash_password_blocking);
    let response = request_admin(&directory, (&arguments.id, arguments.client), hash).await?;
    match response.map(|response| response.failure) {
        Some(None) => {
            let more = if password.is_some() {
                " and the new password"
            } else {
                ""
            };
            output::print_line(format_args!(
                "{} has the role admin{more}",
                text::line(&arguments.id)
            ))
        }
        Some(Some(reason)) => Err(Failure::new(Code::Refused, reason)),
        None => {
            let text = format!(
                "the broker in {shown} has not answered; see its log. Run this command as the broker's system user"
            );
            Err(Failure::new(Code::TimedOut, text))
        }
    }
}
