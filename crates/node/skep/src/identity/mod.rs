//! `skep identity`. Apart from `recover-admin`, these commands use only the public REST API.
//!
//! **Invariant**: a new password is never an argument, which other users of the machine could see.

mod arguments;
mod entities;
mod password;
mod questions;
mod recover;

pub use self::arguments::IdentityArguments;
use self::arguments::{Action, AuthorizationAction, IdentityCommand};
use self::entities::{GROUPS, MAPPING_RULES, ROLES, TENANTS, USERS};
use crate::addressing::Target;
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
pub async fn run(target: &Target, arguments: IdentityArguments) -> Result<(), Failure> {
    match arguments.command {
        IdentityCommand::User(noun) => {
            let action = noun.into_verb(Action::List);
            let password = match &action {
                Action::Create(_) => Some(password::read()?),
                Action::Update(user) if user.fields.set_password => Some(password::read()?),
                _ => None,
            };
            USERS.run(target, action, password).await
        }
        IdentityCommand::Group(noun) => GROUPS.run_with_members(target, noun).await,
        IdentityCommand::Role(noun) => ROLES.run_with_members(target, noun).await,
        IdentityCommand::Tenant(noun) => TENANTS.run_with_members(target, noun).await,
        IdentityCommand::MappingRule(noun) => {
            MAPPING_RULES
                .run(target, noun.into_verb(Action::List), None)
                .await
        }
        IdentityCommand::Authorization(noun) => {
            entities::authorizations(target, noun.into_verb(AuthorizationAction::List)).await
        }
        IdentityCommand::Whoami(reading) => questions::whoami(target, &reading).await,
        IdentityCommand::ChangePassword => password::change(target).await,
        IdentityCommand::Explain(arguments) => questions::explain(target, &arguments).await,
        IdentityCommand::SkippedWorkers(reading) => {
            questions::skipped_workers(target, &reading).await
        }
        IdentityCommand::RecoverAdmin(arguments) => {
            target.refuse_options(
                "this works on a data directory. Name that with --data or --config",
            )?;
            recover::run(arguments).await
        }
    }
}
