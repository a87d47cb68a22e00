//! `skep identity recover-admin` on a standby: the grant exists only in this broker's memory.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use skep_config::AuthenticationConfig;
use skep_data_dir::AdminRequest;
use skep_engine::tables::identity;
use skep_identity::{ADMIN, Entry, Kind};
use skep_system::clock::now_ms;

use crate::identity::Identity;
use crate::standby::data::StandbyData;
use crate::standby::limits::GRANT_MS;
use crate::standby::newest_identity::Grant;

impl StandbyData {
    fn grant(&self, request: &AdminRequest) -> Result<(), String> {
        let id = &request.id;
        let gateway = self.config.gateway.as_ref();
        let (is_external, needs_entry) = match gateway.and_then(|it| it.authentication.as_ref()) {
            Some(AuthenticationConfig::Basic(users)) => {
                (users.iter().any(|user| user.name == *id), users.is_empty())
            }
            other => (other.is_some(), false),
        };
        let kind = if request.is_client {
            Kind::Client
        } else {
            Kind::User
        };
        let known = identity::load(&*self.newest_tables().unwrap_or_default());
        let known = known.map_err(|error| error.to_string())?;
        let mut entries = vec![Entry::membership(Kind::Role, ADMIN, kind, id)];
        match &request.password_hash {
            Some(_) if is_external => {
                return Err(format!(
                    "the password of '{id}' is not stored in the cluster. Omit --set-password"
                ));
            }
            Some(hash) => entries.push(Entry {
                password_hash: hash.clone(),
                ..Entry::named(kind, id, id)
            }),
            None if needs_entry && !request.is_client && known.get(kind, id).is_none() => {
                return Err(format!(
                    "there is no user '{id}'. Add --set-password to create it"
                ));
            }
            None => {}
        }
        let until_ms = now_ms() + GRANT_MS;
        self.identity.served.lock().grant = Some(Grant { entries, until_ms });
        Ok(())
    }
}

impl Identity for Arc<StandbyData> {
    fn snapshot(&self, _: bool) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        Box::pin(ready(
            self.identity_snapshot().map_err(|error| error.to_string()),
        ))
    }

    /// What an interrupted seal has kept is for the primary that this broker becomes.
    fn replace<'a>(&'a self, _: &'a [u8], _: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(ready(Ok(())))
    }

    fn appoint<'a>(&'a self, request: &'a AdminRequest) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(ready(self.grant(request)))
    }
}
