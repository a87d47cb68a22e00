//! Creates, reads, changes and deletes single entries.

use skep_auth::{PASSWORD_BYTES_MAX, hash_password};
use skep_gateway::failure::Failure;
use skep_identity::{Entry, Kind, validate};
use skep_protocol::IdentityIntent::{self, Create, Delete, SetUp, Update};
use skep_protocol::RejectionType;

use super::bodies::{AuthorizationRequest, Body, User, UserRequest};
use super::{check_enabled, directory, names};
use crate::asked::{Asked, Created, Json};
use crate::problem::Problem;

pub async fn create<B: Body>(asked: Asked, body: B) -> Result<Created<B::Shown>, Problem> {
    let entry = write(&asked, Create, body.into_entry()?).await?;
    Ok(Created(B::show(&entry)))
}

pub async fn show<B: Body>(asked: Asked, (): ()) -> Result<Json<B::Shown>, Problem> {
    let directory = directory(&asked, B::KIND).await?;
    let entry = directory.find(&Entry::new(B::KIND, asked.parameter(0)));
    Ok(Json(B::show(
        entry.map_err(|missing| Problem::not_found(missing.reason))?,
    )))
}

pub async fn update<B: Body>(asked: Asked, body: B) -> Result<Json<B::Shown>, Problem> {
    let (mut entry, password) = body.into_entry()?;
    let id = asked.parameter(0);
    if !entry.id.is_empty() && entry.id != id {
        let (_, field) = names(B::KIND);
        return Err(Problem::invalid_argument(format!(
            "The {field} cannot be changed. Leave it out of the body"
        )));
    }
    id.clone_into(&mut entry.id);
    Ok(Json(B::show(
        &write(&asked, Update, (entry, password)).await?,
    )))
}

pub async fn update_authorization(asked: Asked, body: AuthorizationRequest) -> Result<(), Problem> {
    update(asked, body).await.map(drop)
}

pub async fn delete<B: Body>(asked: Asked, (): ()) -> Result<(), Problem> {
    let entry = Entry::new(B::KIND, asked.parameter(0));
    write(&asked, Delete, (entry, None)).await.map(drop)
}

pub async fn change_membership(
    asked: Asked,
    intent: IdentityIntent,
    kind: Kind,
    member: Kind,
) -> Result<(), Problem> {
    let entry = Entry::membership(kind, asked.parameter(0), member, asked.parameter(1));
    write(&asked, intent, (entry, None)).await.map(drop)
}

/// Creates the first administrator, without credentials.
pub async fn set_up(asked: Asked, body: UserRequest) -> Result<Created<User>, Problem> {
    if !asked.gateway.directory.external.users.is_empty() {
        return Err(Problem::forbidden(
            "The initial setup is closed, because users come from the configuration or an identity provider. Set camunda.security.initialization.defaultRoles.admin",
        ));
    }
    // The engine checks this too, but a stranger must cost neither a hash nor a record.
    let is_open = directory(&asked, Kind::User).await?.check_setup();
    is_open.map_err(|closed| Problem::forbidden(closed.reason))?;
    match asked.gateway.directory.check_unused().await {
        Err(Failure::Rejected { rejection, .. })
            if rejection.rejection_type == RejectionType::Forbidden =>
        {
            return Err(Problem::forbidden(rejection.reason));
        }
        checked => checked?,
    }
    let (user, password) = body.into_entry()?;
    write(&asked, SetUp, (user.clone(), password)).await?;
    Ok(Created(UserRequest::show(&user)))
}

async fn write(
    asked: &Asked,
    intent: IdentityIntent,
    (mut entry, password): (Entry, Option<String>),
) -> Result<Entry, Problem> {
    if intent != Update {
        (entry.clears_name, entry.clears_email) = (false, false);
    }
    check_enabled(asked, entry.kind())?;
    if intent != Delete {
        check_managed(asked, &entry)?;
        validate(&entry).map_err(|invalid| Problem::invalid_argument(invalid.reason))?;
    }
    match password {
        Some(password) if password.len() > PASSWORD_BYTES_MAX => {
            return Err(Problem::invalid_argument(format!(
                "Expected a password of at most {PASSWORD_BYTES_MAX} bytes"
            )));
        }
        Some(password) => {
            entry.password_hash = hash_password(&password).await.map_err(Failure::Denied)?
        }
        None if entry.kind() == Kind::User && matches!(intent, Create | SetUp) => {
            return Err(Problem::invalid_argument("No password provided"));
        }
        None => {}
    }
    let (feed, deadline) = (&asked.gateway.directory, asked.terms().deadline);
    Ok(feed
        .apply(
            intent,
            feed.external.command(entry),
            asked.actor(),
            deadline,
        )
        .await?)
}

/// Refuses an entry that would have no effect.
fn check_managed(asked: &Asked, entry: &Entry) -> Result<(), Problem> {
    let external = &asked.gateway.directory.external;
    match entry.kind() {
        Kind::User if external.users.contains(&entry.id) => Err(Problem::forbidden(
            "This user is managed by the identity provider or in the authentication settings. Change it there; it needs no entry to get roles",
        )),
        Kind::Group if external.groups => Err(Problem::forbidden(
            "Groups come from tokens (groupsClaim). Change them at the identity provider; they need no entry to get roles",
        )),
        _ => Ok(()),
    }
}
