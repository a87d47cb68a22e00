//! The rules for changing the directory.
//!
//! **Invariants**
//! - A deleted entity leaves no membership and no authorization to a later one with its id.
//! - The initial setup never opens again.

use prost::Message;
use skep_protocol::access::{IdSet, ResourceType};
use skep_protocol::values::{Identity, IdentityDelta, Protection};
use skep_protocol::{IdentityIntent, Rejection, RejectionType};

use crate::defaults::{ADMIN, is_built_in};
use crate::directory::scope;
use crate::limits::{CASCADE_BYTES_MAX, DIRECTORY_BYTES_MAX, DIRECTORY_ENTRIES_MAX, PAGE_BYTES};
use crate::{Directory, Entry, Kind, validate};

/// What has happened to an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// It is new.
    Created,
    /// It has changed.
    Updated,
    /// It is gone.
    Deleted,
}

/// The result of a command.
#[derive(Debug)]
pub struct Edit {
    /// The directory after it, still with the former version number.
    pub directory: Directory,
    /// The written and deleted entries.
    pub delta: IdentityDelta,
    /// The same for records, without password hashes. The command's own entry is last.
    pub events: Vec<(Event, Entry)>,
    /// Whether a page of a replacement has to be sent again, to delete more.
    pub is_partial: bool,
}

impl Directory {
    /// Evaluates a command. `keys` gives the keys of new entities.
    pub fn edit(
        &self,
        intent: IdentityIntent,
        command: &Identity,
        keys: &mut dyn FnMut() -> i64,
    ) -> Result<Edit, Rejection> {
        let mut edit = Edit {
            directory: self.clone(),
            delta: IdentityDelta::default(),
            events: Vec::new(),
            is_partial: false,
        };
        match (intent, &command.entries[..]) {
            (IdentityIntent::Replace, _) => edit.replace(command),
            _ if self.head.is_replacing => {
                return Err(Rejection::invalid_state(
                    "A restore is replacing the users and authorizations. Try again later",
                ));
            }
            (IdentityIntent::Create, [user])
                if user.kind() == Kind::User
                    && !command.external_users
                    && !self.contains(user)
                    && let Some(left) = self.owned_by(Kind::User, &user.id).next() =>
            {
                return Err(Rejection::invalid_state(format!(
                    "The new user would inherit the {left} from a former user of the settings or an identity provider. Remove that first, or choose another username"
                )));
            }
            (IdentityIntent::Create, [entry]) => {
                edit.create(entry, command, keys)?;
                self.check_references(entry, command)?;
            }
            (IdentityIntent::Update, [entry]) => {
                edit.update(entry, command)?;
                self.check_references(entry, command)?;
            }
            (IdentityIntent::Delete, [entry]) => edit.delete(entry)?,
            (IdentityIntent::ChangePassword, [old, new]) => edit.change_password(old, new)?,
            (IdentityIntent::SetUp, [user]) => {
                self.check_setup()?;
                edit.create(user, command, keys)?;
                let membership = Entry::membership(Kind::Role, ADMIN, Kind::User, &user.id);
                edit.create(&membership, command, keys)?;
            }
            (IdentityIntent::Protect, []) => edit.protect(command),
            (IdentityIntent::Initialize, entries) => {
                for entry in entries {
                    edit.initialize(entry, command, keys);
                }
            }
            _ => {
                return Err(Rejection::invalid_argument(
                    "Expected a change of one entry",
                ));
            }
        }
        Ok(edit)
    }

    /// The access checks with which the data is served.
    pub fn protection(&self) -> Protection {
        Protection::of(&self.head, self.stored_after(""))
    }

    /// Checks that the first administrator can still be created without credentials.
    pub fn check_setup(&self) -> Result<(), Rejection> {
        let reason = "The initial setup is closed, because the cluster has or had a user or an administrator. To regain access, run `skep identity recover-admin` on a broker's machine";
        match self.head.is_set_up {
            true => Err(Rejection::new(RejectionType::Forbidden, reason)),
            false => Ok(()),
        }
    }

    /// The existing entry with the same path.
    pub fn find(&self, entry: &Entry) -> Result<&Entry, Rejection> {
        let missing = || Rejection::not_found(format!("There is no {entry}"));
        self.at(&entry.path()).ok_or_else(missing)
    }

    /// Whether a configured entry was applied, even if it was deleted since.
    pub fn is_initialized(&self, entry: &Entry) -> bool {
        markers(entry).iter().all(|marker| self.contains(marker))
    }

    /// The hash of the password that a configured user had before choosing its own. It distinguishes
    /// that change from an edit of the configuration.
    pub fn assigned_password_hash(&self, user: &Entry) -> Option<&str> {
        let marker = self.get(Kind::Marker, &user.path())?;
        Some(&*marker.password_hash).filter(|hash| !hash.is_empty())
    }

    /// Whether the entry exists; for an authorization, whether all its permissions do.
    pub fn contains(&self, entry: &Entry) -> bool {
        match entry.kind() {
            Kind::Authorization => entry
                .permissions
                .iter()
                .all(|&it| self.duplicate(entry, it).is_some()),
            _ => self.at(&entry.path()).is_some(),
        }
    }

    /// Another authorization that gives the owner this permission on the same resource.
    pub(crate) fn duplicate(&self, entry: &Entry, permission: u8) -> Option<&Entry> {
        self.similar(entry)
            .find(|other| other.id != entry.id && other.permissions.contains(&permission))
    }

    fn check_owner(&self, entry: &Entry, command: &Identity) -> Result<(), Rejection> {
        match entry.owner_kind() {
            Kind::Unspecified | Kind::Client => {}
            Kind::User if command.external_users => {}
            Kind::Group if command.external_groups => {}
            kind => _ = self.find(&Entry::new(kind, &entry.owner_id))?,
        }
        for permission in entry.permissions() {
            if let Some(Entry { key, .. }) = self.duplicate(entry, permission as u8) {
                return Err(Rejection::already_exists(format!(
                    "An {entry} with permission {permission} already exists. Its key is {key}"
                )));
            }
        }
        Ok(())
    }

    /// Checks a request against other entries. Configured entries are exempt, since nobody would
    /// see their rejection.
    fn check_references(&self, entry: &Entry, command: &Identity) -> Result<(), Rejection> {
        if entry.kind() == Kind::MappingRule
            && let Some(other) = self.all(Kind::MappingRule).find(|other| {
                other.id != entry.id
                    && other.claim_name == entry.claim_name
                    && other.claim_value == entry.claim_value
            })
        {
            return Err(Rejection::already_exists(format!(
                "The {other} already has this claim and value. Use that rule"
            )));
        }
        if entry.kind() != Kind::Authorization || entry.resource_id == IdSet::WILDCARD {
            return Ok(());
        }
        let kind = match entry.resource_type() {
            Some(ResourceType::User) if !command.external_users => Kind::User,
            Some(ResourceType::Group) if !command.external_groups => Kind::Group,
            Some(ResourceType::Role) => Kind::Role,
            Some(ResourceType::MappingRule) => Kind::MappingRule,
            _ => return Ok(()),
        };
        self.find(&Entry::new(kind, &entry.resource_id)).map(drop)
    }

    fn check_room(&self) -> Result<(), Rejection> {
        if self.is_full() {
            return Err(Rejection::invalid_state(format!(
                "Users, groups, roles, tenants, memberships and authorizations have reached the limit of {DIRECTORY_ENTRIES_MAX} entries or {} MiB. Delete some first",
                DIRECTORY_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }
}

impl Edit {
    fn create(
        &mut self,
        entry: &Entry,
        command: &Identity,
        keys: &mut dyn FnMut() -> i64,
    ) -> Result<(), Rejection> {
        validate(entry)?;
        let directory = &self.directory;
        if directory.at(&entry.path()).is_some() {
            return Err(Rejection::already_exists(format!(
                "The {entry} already exists"
            )));
        }
        check_changeable(entry)?;
        directory.check_owner(entry, command)?;
        let is_admin = entry.kind() == Kind::Role && entry.id == ADMIN;
        directory.check_room()?;
        let mut entry = entry.clone();
        entry.key = match entry.is_membership() {
            true => directory.find(&Entry::new(entry.kind(), &entry.id))?.key,
            false => keys(),
        };
        if entry.kind() == Kind::Authorization {
            // Entries that were kept over a restore can have keys of another timeline.
            while directory
                .get(Kind::Authorization, &entry.key.to_string())
                .is_some()
            {
                entry.key = keys();
            }
            entry.id = entry.key.to_string();
        }
        self.directory.head.is_set_up |= is_admin || entry.kind() == Kind::User;
        self.write(Event::Created, entry);
        Ok(())
    }

    /// A user keeps what the command leaves empty and does not clear.
    fn update(&mut self, entry: &Entry, command: &Identity) -> Result<(), Rejection> {
        let before = self.directory.find(&Entry::new(entry.kind(), &entry.id))?;
        check_changeable(before)?;
        check_changeable(entry)?;
        validate(entry)?;
        self.directory.check_owner(entry, command)?;
        let mut entry = Entry {
            key: before.key,
            ..entry.clone()
        };
        if entry.kind() == Kind::User {
            let fields = [&mut entry.name, &mut entry.email, &mut entry.password_hash];
            let kept = [&before.name, &before.email, &before.password_hash];
            for (field, kept) in fields.into_iter().zip(kept).filter(|it| it.0.is_empty()) {
                field.clone_from(kept);
            }
            if std::mem::take(&mut entry.clears_name) {
                entry.name.clear();
            }
            if std::mem::take(&mut entry.clears_email) {
                entry.email.clear();
            }
        }
        if entry.encoded_len() > before.encoded_len() {
            self.directory.check_room()?;
        }
        if entry.password_hash != before.password_hash {
            self.set_assigned_password(&entry, "");
        }
        self.write(Event::Updated, entry);
        Ok(())
    }

    /// Replaces only the hash that the gateway has verified, so that an administrator's concurrent
    /// reset is never overwritten.
    fn change_password(&mut self, old: &Entry, new: &Entry) -> Result<(), Rejection> {
        let mut user = self
            .directory
            .find(&Entry::new(Kind::User, &old.id))?
            .clone();
        if user.password_hash != old.password_hash {
            return Err(Rejection::invalid_state(
                "Another request has changed the password. Sign in with the new password, or ask an administrator",
            ));
        }
        if self.directory.assigned_password_hash(&user).is_none() {
            self.set_assigned_password(&user, &old.password_hash);
        }
        user.password_hash.clone_from(&new.password_hash);
        self.write(Event::Updated, user);
        Ok(())
    }

    /// See [`Directory::assigned_password_hash`].
    fn set_assigned_password(&mut self, user: &Entry, hash: &str) {
        if let Some(marker) = self.directory.get(Kind::Marker, &user.path())
            && marker.password_hash != hash
        {
            let marker = Entry {
                password_hash: hash.to_owned(),
                ..marker.clone()
            };
            self.write(Event::Updated, marker);
        }
    }

    fn delete(&mut self, entry: &Entry) -> Result<(), Rejection> {
        let before = self.directory.clone();
        let entry = before.find(entry)?;
        check_changeable(entry)?;
        if !entry.is_membership() {
            let dependents = || {
                before
                    .members(entry)
                    .chain(before.owned_by(entry.kind(), &entry.id))
            };
            if dependents().map(|it| it.path().len()).sum::<usize>() > CASCADE_BYTES_MAX {
                return Err(Rejection::invalid_state(format!(
                    "The {entry} has {} memberships and authorizations, which are too many to delete at once. Remove some first",
                    dependents().count()
                )));
            }
            dependents().for_each(|dependent| self.remove(dependent));
        }
        self.set_assigned_password(entry, "");
        self.remove(entry);
        Ok(())
    }

    /// Creates what was never applied of a configured entry.
    fn initialize(&mut self, entry: &Entry, command: &Identity, keys: &mut dyn FnMut() -> i64) {
        let directory = self.directory.clone();
        if directory.is_initialized(entry) {
            return;
        }
        let mut new = entry.clone();
        new.permissions.retain(|&it| {
            !directory.contains(&permission_marker(entry, it))
                && directory.duplicate(entry, it).is_none()
        });
        // It exists, or its owner was deleted. Nodes log configured entries that are missing.
        let _ = self.create(&new, command, keys);
        for marker in markers(entry) {
            self.write(Event::Created, marker);
        }
    }

    fn protect(&mut self, command: &Identity) {
        let before = self.directory.protection();
        let mut after = before
            .without(command.disabled.unwrap_or_default())
            .with(command.head.protection.unwrap_or_default());
        if after != before {
            after.versions += 1;
            self.directory.head.protection = Some(after);
        }
    }

    /// Makes the range that a page covers equal to the page.
    fn replace(&mut self, page: &Identity) {
        let before = self.directory.clone();
        if before.head.restore_id == page.head.restore_id {
            return;
        }
        self.directory.head.is_replacing = true;
        if let Some(mut kept) = page.head.protection {
            // The restored data needs its own checks too.
            if before.head.version > 0 {
                kept = kept.with(before.protection());
            }
            self.directory.head.protection = Some(kept);
        }
        let paths: Vec<_> = page.entries.iter().map(Entry::path).collect();
        let mut bytes = 0;
        for entry in before.stored_after(page.after()) {
            let path = entry.path();
            if page.has_more && Some(&path) > paths.last() {
                break;
            }
            if bytes >= PAGE_BYTES {
                self.is_partial = true;
                return;
            }
            if paths.binary_search(&path).is_err() {
                bytes += entry.encoded_len();
                self.remove(entry);
            }
        }
        for (entry, path) in page.entries.iter().zip(&paths) {
            match before.at(path) {
                Some(same) if same == entry => {}
                Some(_) => self.write(Event::Updated, entry.clone()),
                None => self.write(Event::Created, entry.clone()),
            }
        }
        if !page.has_more {
            let head = &mut self.directory.head;
            head.is_replacing = false;
            head.is_set_up |= page.head.is_set_up;
            head.version = head.version.max(page.head.version);
            head.restore_id.clone_from(&page.head.restore_id);
        }
    }

    fn write(&mut self, event: Event, entry: Entry) {
        self.events.push((event, entry.for_record()));
        self.delta.written.push(entry.clone());
        self.directory.extend([entry]);
    }

    fn remove(&mut self, entry: &Entry) {
        self.events.push((Event::Deleted, entry.for_record()));
        self.delta.deleted.push(entry.path());
        self.directory.remove(&entry.path());
    }
}

fn check_changeable(entry: &Entry) -> Result<(), Rejection> {
    if is_built_in(entry) {
        let reason = format!(
            "The {entry} cannot be changed: the default roles and the default tenant are built in. Create a role or tenant of your own"
        );
        return Err(match entry.kind() {
            Kind::Role => Rejection::invalid_state(reason),
            _ => Rejection::new(RejectionType::Forbidden, reason),
        });
    }
    Ok(())
}

/// Each permission has its own marker, so that configuring another brings no revoked one back.
pub(crate) fn markers(entry: &Entry) -> Vec<Entry> {
    match entry.kind() {
        Kind::Authorization => entry
            .permissions
            .iter()
            .map(|&it| permission_marker(entry, it))
            .collect(),
        _ => vec![Entry::new(Kind::Marker, &entry.path())],
    }
}

pub(crate) fn permission_marker(entry: &Entry, permission: u8) -> Entry {
    Entry::new(
        Kind::Marker,
        &format!("{}{}{permission}", entry.kind, scope(entry)),
    )
}
