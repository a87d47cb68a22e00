//! A user's change of its own password, which needs the current one and no permission.

use crate::sign_in::{Renewed, has_session, session_cookies, with_cookies};
use axum::response::Response;
use serde_json::Value;
use skep_auth::{Denied, Login, PASSWORD_BYTES_MAX, hash_password};
use skep_gateway::failure::Failure;
use skep_gateway::incoming::Client;
use skep_identity::{Entry, Kind};
use skep_protocol::IdentityIntent::ChangePassword;
use skep_protocol::values::Identity;
use tracing::info;

use crate::asked::{Answer, Asked};
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Schemas, requests};

requests! {
    /// A change of the caller's password.
    PasswordChangeRequest { current_password: String, new_password: String }
}

/// Success, with the cookies that continue the caller's session.
pub struct Changed(Renewed);

impl Answer for Changed {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        <() as Answer>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        with_cookies(().respond(older), self.0)
    }
}

/// The caller's name, if the cluster stores its password.
pub fn stored_user(asked: &Asked) -> Option<&str> {
    let name = &*asked.caller.principal()?.id;
    (!asked.gateway.directory.external.users.contains(name)).then_some(name)
}

pub async fn change(asked: Asked, body: PasswordChangeRequest) -> Result<Changed, Problem> {
    let (Some(username), Some(authenticator), Some(Client(peer))) = (
        stored_user(&asked),
        &asked.gateway.config.authenticator,
        &asked.client,
    ) else {
        return Err(Problem::forbidden(
            "The cluster stores no password for this caller. Change it at the identity provider or in the authentication settings",
        ));
    };
    if body.current_password.is_empty()
        || !(1..=PASSWORD_BYTES_MAX).contains(&body.new_password.len())
    {
        return Err(Problem::invalid_argument(format!(
            "Expected currentPassword, and a newPassword of 1 to {PASSWORD_BYTES_MAX} bytes"
        )));
    }
    let feed = &asked.gateway.directory;
    let directory = feed.refresh().await?;
    let mut login = Login {
        username,
        password: &body.current_password,
        headers: &asked.headers,
        peer,
    };
    authenticator
        .check_login(login, Some(&directory))
        .await
        .map_err(refusal)?;
    let old = directory.password_hash(username).unwrap_or_default();
    let new = hash_password(&body.new_password)
        .await
        .map_err(Failure::Denied)?;
    let user = |hash: &str| Entry {
        password_hash: hash.to_owned(),
        ..Entry::new(Kind::User, username)
    };
    let change = Identity {
        entries: vec![user(old), user(&new)],
        ..Identity::default()
    };
    feed.apply(
        ChangePassword,
        change,
        asked.actor(),
        asked.terms().deadline,
    )
    .await?;
    info!(username, "a user has changed their password");

    login.password = &body.new_password;
    // The change is stored, so a failure here only means that the user signs in again.
    if has_session(&asked.headers)
        && let Ok(session) = authenticator.sign_in(login, feed.last().as_deref()).await
    {
        return session_cookies(&session, &asked.headers).map(Changed);
    }
    Ok(Changed(Vec::new()))
}

fn refusal(denied: Denied) -> Problem {
    match denied {
        // Status 401 would mean that the session has ended.
        Denied::Unknown => Problem::forbidden(
            "The current password is wrong. Try again, or ask an administrator to reset it",
        ),
        denied => Failure::Denied(denied).into(),
    }
}
