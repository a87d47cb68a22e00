//! The directory: its version, its entries by path, and its latest changes by version. All
//! partitions have the same.

use std::collections::BTreeMap;

use prost::Message;
use skep_identity::Directory;
use skep_identity::limits::{DELTAS_KEPT, PAGE_BYTES};
use skep_protocol::values::{Identity, IdentityDelta, IdentityEntry, IdentityHead, IdentityKind};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, prefix, put, read, scan, scan_range};

fn by_path(path: &str) -> TableKey {
    TableKey::new(prefix::IDENTITY_ENTRIES).text(path)
}

fn by_version(version: u64) -> TableKey {
    TableKey::new(prefix::IDENTITY_DELTAS).u64(version % DELTAS_KEPT)
}

/// The current version.
pub fn head(state: &dyn Read) -> Result<IdentityHead, StateError> {
    Ok(read(state, &TableKey::new(prefix::IDENTITY_HEAD))?.unwrap_or_default())
}

/// The restore that last replaced the directory; empty if none has.
pub fn restore_id(state: &dyn Read) -> Result<String, StateError> {
    Ok(head(state)?.restore_id)
}

/// Whether clients have stored anything here. Instances need a definition.
pub(crate) fn has_data_to_protect(state: &dyn Read) -> Result<bool, StateError> {
    let mut found = false;
    for table in [
        prefix::PROCESSES,
        prefix::LATEST_PROCESSES,
        prefix::LATEST_DECISION_REQUIREMENTS,
        prefix::LATEST_FORMS,
        prefix::LATEST_PLAIN_RESOURCES,
        prefix::CLUSTER_VARIABLES,
        prefix::MESSAGES,
        prefix::DOCUMENTS,
    ] {
        scan(state, &TableKey::new(table), |_, _| {
            found = true;
            Ok(Visit::Stop)
        })?;
    }
    Ok(found)
}

/// Reads the whole directory.
pub fn load(state: &dyn Read) -> Result<Directory, StateError> {
    let mut directory = Directory::new(head(state)?, Vec::new());
    scan(
        state,
        &TableKey::new(prefix::IDENTITY_ENTRIES),
        |key, value| {
            directory.extend([decode(key, value)?]);
            Ok(Visit::Next)
        },
    )?;
    Ok(directory)
}

/// The ids of the groups with each name. A name that is also a group's id is left out.
pub(crate) fn groups_by_name(
    state: &dyn Read,
) -> Result<BTreeMap<String, Vec<String>>, StateError> {
    let kind = IdentityKind::Group as i32;
    let (from, to) = (by_path(&kind.to_string()), by_path(&(kind + 1).to_string()));
    let (mut found, mut ids) = (BTreeMap::<_, Vec<_>>::new(), vec![String::new()]);
    scan_range(state, from.as_bytes(), to.as_bytes(), |key, value| {
        let entry: IdentityEntry = decode(key, value)?;
        if !entry.is_membership() {
            ids.push(entry.id.clone());
            found.entry(entry.name).or_default().push(entry.id);
        }
        Ok(Visit::Next)
    })?;
    for id in ids {
        found.remove(&id);
    }
    Ok(found)
}

/// Answers a query with the changes since its version or, if those are not kept, with a page.
pub fn fetch(state: &dyn Read, query: &Identity) -> Result<Identity, StateError> {
    let mut answer = Identity {
        head: head(state)?,
        ..Identity::default()
    };
    let mut bytes = 0;
    if query.after.is_none() {
        let mut reached = query.head.clone();
        // A gateway of an earlier release drops this field. The digest covers it.
        reached.protection = answer.head.protection;
        while reached != answer.head
            && bytes < PAGE_BYTES
            && let Some(delta) =
                read::<IdentityDelta>(state, &by_version(reached.version.saturating_add(1)))?
            && delta.previous == reached.digest
        {
            bytes += delta.encoded_len();
            reached.clone_from(&delta.head);
            answer.deltas.push(delta);
        }
        if reached == answer.head || bytes > 0 {
            answer.has_more = reached != answer.head;
            return Ok(answer);
        }
    }
    answer.after = Some(query.after().to_owned());
    let from = by_path(query.after());
    let end = TableKey::new(prefix::IDENTITY_ENTRIES).end();
    scan_range(state, from.as_bytes(), &end, |key, value| {
        if bytes >= PAGE_BYTES {
            answer.has_more = true;
            return Ok(Visit::Stop);
        }
        if key != from.as_bytes() {
            bytes += value.len();
            answer.entries.push(decode(key, value)?);
        }
        Ok(Visit::Next)
    })?;
    Ok(answer)
}

/// Stores a change in place of the oldest one.
pub(crate) fn apply(txn: &mut dyn Txn, delta: &IdentityDelta) {
    for path in &delta.deleted {
        delete(txn, &by_path(path));
    }
    for entry in &delta.written {
        put(txn, &by_path(&entry.path()), entry);
    }
    put(txn, &by_version(delta.head.version), delta);
    put(txn, &TableKey::new(prefix::IDENTITY_HEAD), &delta.head);
}

/// Gives the directory that a purge leaves empty a version of its own.
pub(crate) fn purged(txn: &mut dyn Txn) -> Result<(), StateError> {
    let mut head = head(txn)?;
    if head.version > 0 {
        head.version += 1;
        head.digest = 0;
        put(txn, &TableKey::new(prefix::IDENTITY_HEAD), &head);
    }
    Ok(())
}
