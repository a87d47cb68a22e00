//! Arguments of `skep identity`. The fields of an entity serialize as in the REST API.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde::Serialize;
use skep_protocol::access::{Permission, ResourceType};

use crate::configuration::ConfigArguments;
use crate::consent::GuardArguments;
use crate::noun::Noun;
use crate::options::tenant;
use crate::output::Output;
use crate::rest::pager::LimitArguments;

/// `skep identity`.
#[derive(Debug, Args)]
pub struct IdentityArguments {
    #[command(subcommand)]
    pub command: IdentityCommand,
}

/// What to manage or ask.
#[derive(Debug, Subcommand)]
pub enum IdentityCommand {
    /// Manage users. A new password is read from the terminal or from standard input.
    User(Noun<Action<User>, Listing>),
    /// Manage groups and their members.
    Group(Noun<MemberAction, Listing>),
    /// Manage roles and their members.
    Role(Noun<MemberAction, Listing>),
    /// Manage tenants and their members.
    Tenant(Noun<MemberAction, Listing>),
    /// Manage the rules that match claims of tokens.
    MappingRule(Noun<Action<MappingRule>, Listing>),
    /// Grant and revoke permissions.
    Authorization(Noun<AuthorizationAction, OwnerListing>),
    /// Show the caller's groups, roles and tenants.
    Whoami(Reading),
    /// Change the caller's own password. The new one is read from the terminal or standard input.
    ChangePassword,
    /// Explain why a caller may or may not do something; exits with code 6 if it may not.
    Explain(Explain),
    /// List workers that were denied jobs for lack of a permission.
    SkippedWorkers(Reading),
    /// Give the role admin without credentials, on the machine of a running broker.
    RecoverAdmin(RecoverAdmin),
}

/// What to do with entities that have these fields.
#[derive(Debug, Subcommand)]
pub enum Action<F: Args> {
    /// List them.
    List(Listing),
    /// Show one.
    Show(Showing),
    /// Create one.
    Create(Writing<F>),
    /// Change the given fields of one.
    Update(Writing<F>),
    /// Delete one, with its memberships and authorizations.
    Delete(Deleting),
}

/// The same for entities that have members.
#[derive(Debug, Subcommand)]
pub enum MemberAction {
    #[command(flatten)]
    Entity(Action<Described>),
    /// Add a member.
    Assign(Membership),
    /// Remove a member.
    Unassign(Membership),
}

/// What to do with authorizations.
#[derive(Debug, Subcommand)]
pub enum AuthorizationAction {
    /// List them, or those of one owner.
    List(OwnerListing),
    /// Show one.
    Show(Showing),
    /// Grant permissions to an owner.
    #[command(mut_group("Owner", |group| group.required(true)))]
    #[command(group = clap::ArgGroup::new("target").args(["resource_id", "resource_property_name"]).required(true))]
    #[command(mut_arg("resource_type", |it| it.required(true)), mut_arg("permission_types", |it| it.required(true)))]
    Create {
        #[command(flatten)]
        owner: Owner,
        #[command(flatten)]
        grant: Grant,
        #[command(flatten)]
        output: Output,
    },
    /// Change the given fields of one.
    Update(Writing<Grant>),
    /// Revoke one.
    Delete(Deleting),
}

#[derive(Debug, Args)]
pub struct Reading {
    /// Print JSON, with all fields
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Args)]
pub struct Listing {
    #[command(flatten)]
    pub limit: LimitArguments,
    #[command(flatten)]
    pub reading: Reading,
}

#[derive(Debug, Args)]
pub struct OwnerListing {
    #[command(flatten)]
    pub owner: Owner,
    #[command(flatten)]
    pub listing: Listing,
}

#[derive(Debug, Args)]
pub struct Showing {
    /// Its id, username or key
    pub id: String,
    #[command(flatten)]
    pub reading: Reading,
}

#[derive(Debug, Args)]
pub struct One {
    /// Its id, username or key
    pub id: String,
}

#[derive(Debug, Args)]
pub struct Deleting {
    #[command(flatten)]
    pub one: One,
    #[command(flatten)]
    pub guard: GuardArguments,
}

#[derive(Debug, Args)]
pub struct Writing<F: Args> {
    #[command(flatten)]
    pub fields: F,
    #[command(flatten)]
    pub one: One,
}

#[derive(Debug, Args)]
#[command(mut_group("Owner", |group| group.required(true)))]
pub struct Membership {
    #[command(flatten)]
    pub member: Owner,
    #[command(flatten)]
    pub one: One,
}

#[derive(Debug, Args, Serialize)]
pub struct User {
    /// Display name; by default, the id
    #[arg(long)]
    name: Option<String>,
    /// Email address
    #[arg(long)]
    email: Option<String>,
    /// Read a new password, as 'create' always does
    #[arg(long)]
    #[serde(skip)]
    pub set_password: bool,
}

#[derive(Debug, Args, Serialize)]
pub struct Described {
    /// Display name; by default, the id
    #[arg(long)]
    name: Option<String>,
    /// Description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
}

#[derive(Debug, Args, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MappingRule {
    /// Display name; by default, the id
    #[arg(long)]
    name: Option<String>,
    /// Name or JSONPath of the claim
    #[arg(long, value_name = "CLAIM")]
    claim_name: Option<String>,
    /// Value that the claim must equal or contain
    #[arg(long, value_name = "VALUE")]
    claim_value: Option<String>,
}

#[derive(Debug, Args, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Grant {
    /// Resource type, such as PROCESS_DEFINITION
    #[arg(long = "type", value_name = "TYPE", value_parser = resource_type)]
    resource_type: Option<String>,
    /// Id of the resource, or '*' for all
    #[arg(long = "resource", value_name = "ID")]
    resource_id: Option<String>,
    /// Instead of a resource: the user tasks that name the caller in this property
    #[arg(long = "property", value_name = "NAME", conflicts_with = "resource_id",
          value_parser = ["assignee", "candidateUsers", "candidateGroups"])]
    resource_property_name: Option<String>,
    /// Permissions, separated by commas
    #[arg(long = "permission", value_name = "NAME", value_delimiter = ',', value_parser = permission)]
    permission_types: Option<Vec<String>>,
}

#[derive(Debug, Args)]
#[group(multiple = false)]
pub struct Owner {
    /// The user with this username
    #[arg(long, value_name = "ID")]
    user: Option<String>,
    /// The client with this id
    #[arg(long, value_name = "ID")]
    client: Option<String>,
    /// The group with this id
    #[arg(long, value_name = "ID")]
    group: Option<String>,
    /// The role with this id
    #[arg(long, value_name = "ID")]
    role: Option<String>,
    /// The mapping rule with this id
    #[arg(long, value_name = "ID")]
    mapping_rule: Option<String>,
}

impl Owner {
    /// Its `ownerType`, its collection in paths, and its id.
    pub fn chosen(&self) -> Option<(&'static str, &'static str, &str)> {
        let all = [
            ("USER", "users", &self.user),
            ("CLIENT", "clients", &self.client),
            ("GROUP", "groups", &self.group),
            ("ROLE", "roles", &self.role),
            ("MAPPING_RULE", "mapping-rules", &self.mapping_rule),
        ];
        all.into_iter()
            .find_map(|(kind, path, id)| Some((kind, path, id.as_deref()?)))
    }
}

#[derive(Debug, Args)]
pub struct Explain {
    /// Resource type, such as PROCESS_DEFINITION
    #[arg(value_name = "TYPE", value_parser = resource_type)]
    pub resource_type: String,
    /// Permission, such as CREATE_PROCESS_INSTANCE
    #[arg(value_parser = permission)]
    pub permission: String,
    /// Id of the resource
    #[arg(default_value = "*")]
    pub resource: String,
    /// Ask about this user [default: the caller]
    #[arg(long, value_name = "ID")]
    pub user: Option<String>,
    /// Ask about this client
    #[arg(long, value_name = "ID", conflicts_with = "user")]
    pub client: Option<String>,
    /// Claims of its token, for mapping rules: a JSON object, @FILE, or - for standard input
    #[arg(long, value_name = "JSON", allow_hyphen_values = true)]
    pub claims: Option<String>,
    /// Groups in its token, separated by commas
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    pub groups: Option<Vec<String>>,
    /// Also explain the membership of this tenant
    #[arg(long, value_name = "ID", value_parser = tenant)]
    pub tenant: Option<String>,
    #[command(flatten)]
    pub reading: Reading,
}

#[derive(Debug, Args)]
pub struct RecoverAdmin {
    /// Username, or a client id with --client
    pub id: String,
    /// The id is that of a client of the identity provider
    #[arg(long)]
    pub client: bool,
    /// Read a new password from the terminal or standard input, and create the user if necessary
    #[arg(long, conflicts_with = "client")]
    pub set_password: bool,
    /// Data directory of the broker [default: as configured]
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    #[command(flatten)]
    pub config: ConfigArguments,
}

fn resource_type(text: &str) -> Result<String, String> {
    one_of(
        text,
        ResourceType::ALL.iter().map(|one| one.name()).collect(),
    )
}

fn permission(text: &str) -> Result<String, String> {
    one_of(text, Permission::ALL.iter().map(|one| one.name()).collect())
}

fn one_of(text: &str, names: Vec<&str>) -> Result<String, String> {
    let name = text.to_ascii_uppercase().replace('-', "_");
    match names.contains(&name.as_str()) {
        true => Ok(name),
        false => Err(format!("expected one of {}", names.join(", "))),
    }
}
