//! `skep identity`. Apart from `recover-admin`, these commands use only the public REST API.
//!
//! **Invariant**: a new password is never an argument, which other users of the machine could see.

mod arguments;
mod entities;
mod password;
mod questions;
mod recover;

use self::arguments::Action;
pub use self::arguments::IdentityCommand;
use self::entities::{GROUPS, MAPPING_RULES, ROLES, TENANTS, USERS};
use crate::failure::Failure;

/// The examples in the help.
pub const HELP: &str = "\
Examples:
  skep identity user create ann --name 'Ann Lee'
  skep identity role assign task-worker --user ann
  skep identity tenant create north
  skep identity tenant assign north --user ann
  skep identity authorization create --user ann --type PROCESS_DEFINITION --resource order \\
    --permission CREATE_PROCESS_INSTANCE,READ_PROCESS_INSTANCE
  skep identity explain PROCESS_DEFINITION CREATE_PROCESS_INSTANCE order --user ann --tenant north
  skep identity change-password --username ann
  skep identity recover-admin ann --set-password";

/// Runs a subcommand.
pub async fn run(command: IdentityCommand) -> Result<(), Failure> {
    match command {
        IdentityCommand::User(action) => {
            let password = match &action {
                Action::Create(_) => Some(password::read()?),
                Action::Update(user) if user.fields.set_password => Some(password::read()?),
                _ => None,
            };
            USERS.run(action, password).await
        }
        IdentityCommand::Group(action) => GROUPS.run_with_members(action).await,
        IdentityCommand::Role(action) => ROLES.run_with_members(action).await,
        IdentityCommand::Tenant(action) => TENANTS.run_with_members(action).await,
        IdentityCommand::MappingRule(action) => MAPPING_RULES.run(action, None).await,
        IdentityCommand::Authorization(action) => entities::authorizations(action).await,
        IdentityCommand::Whoami(reading) => questions::whoami(&reading).await,
        IdentityCommand::ChangePassword(connection) => password::change(connection).await,
        IdentityCommand::Explain(arguments) => questions::explain(&arguments).await,
        IdentityCommand::SkippedWorkers(reading) => questions::skipped_workers(&reading).await,
        IdentityCommand::RecoverAdmin(arguments) => recover::run(arguments).await,
    }
}
