//! Which version of a definition is the latest one.
//!
//! **Invariant**: of a tenant's rows with one id that are not deleted, the one with the highest
//! version is the latest. It is found by a hash of tenant and id, and knows the version before it.

use skep_protocol::Tenant;
use skep_query::{Column, DecisionDefinitionColumn, Entity, FormColumn, ProcessDefinitionColumn};

use super::Result;
use crate::Rows;

/// The columns that versions of one kind of definition need.
#[derive(Debug, Clone, Copy)]
pub(super) struct Versions {
    entity: Entity,
    tenant: Column,
    id: Column,
    version: Column,
    is_latest: Column,
    /// Hash of the id, in rows of latest versions only.
    latest: Column,
    /// Key of the version that was the latest before.
    previous: Column,
    is_deleted: Column,
}

macro_rules! versions {
    ($entity:ident, $columns:ident, $id:ident) => {
        Versions {
            entity: Entity::$entity,
            tenant: Column($columns::TenantId as u8),
            id: Column($columns::$id as u8),
            version: Column($columns::Version as u8),
            is_latest: Column($columns::IsLatestVersion as u8),
            latest: Column($columns::LatestIdHash as u8),
            previous: Column($columns::PreviousVersionKey as u8),
            is_deleted: Column($columns::IsDeleted as u8),
        }
    };
}

/// Of process definitions.
pub(super) const PROCESSES: Versions =
    versions!(ProcessDefinition, ProcessDefinitionColumn, DefinitionId);
/// Of decisions.
pub(super) const DECISIONS: Versions =
    versions!(DecisionDefinition, DecisionDefinitionColumn, DecisionId);
/// Of forms.
pub(super) const FORMS: Versions = versions!(Form, FormColumn, FormId);

impl Versions {
    /// Notes that the definition with this key was added.
    pub fn added(self, rows: &mut Rows, key: i64, id: &str, version: i32) -> Result<()> {
        let tenant = rows
            .get(self.entity, key)?
            .and_then(|row| row.text(self.tenant));
        let other_tenant = tenant.as_deref().filter(|id| *id != Tenant::DEFAULT_ID);
        let hash = i64::from(hash_code(id) ^ other_tenant.map_or(0, hash_code));
        let (mut previous, mut is_latest) = (None, true);
        for other in rows.keys_with(self.entity, self.latest, hash)? {
            let Some(mut row) = rows.get(self.entity, other)? else {
                continue;
            };
            if other == key
                || row.text(self.id).as_deref() != Some(id)
                || row.text(self.tenant) != tenant
            {
                continue;
            }
            if row.number(self.version) > Some(i64::from(version)) {
                is_latest = false;
                continue;
            }
            row.set(self.is_latest, 0).clear(self.latest);
            previous = Some(other);
        }
        if let Some(mut row) = rows.get(self.entity, key)? {
            row.set(self.is_latest, i64::from(is_latest));
            if is_latest {
                row.set(self.latest, hash);
            }
            if let Some(previous) = previous {
                row.set(self.previous, previous);
            }
        }
        Ok(())
    }

    /// Notes that the definition with this key was deleted: the version before it is the latest
    /// again, if this one was.
    pub fn deleted(self, rows: &mut Rows, key: i64) -> Result<()> {
        let Some(mut row) = rows.get(self.entity, key)? else {
            return Ok(());
        };
        row.set(self.is_deleted, 1);
        let Some(hash) = row.number(self.latest) else {
            return Ok(());
        };
        row.set(self.is_latest, 0).clear(self.latest);
        let mut next = row.number(self.previous);
        while let Some(previous) = next {
            let Some(mut row) = rows.get(self.entity, previous)? else {
                return Ok(());
            };
            if row.number(self.is_deleted).is_none() {
                row.set(self.is_latest, 1).set(self.latest, hash);
                return Ok(());
            }
            next = row.number(self.previous);
        }
        Ok(())
    }
}

/// The hash of a text as Java computes it, which clients may know.
pub(super) fn hash_code(text: &str) -> i32 {
    let units = text.encode_utf16();
    units.fold(0i32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_have_the_hash_that_java_gives_them() {
        assert_eq!(hash_code(""), 0);
        assert_eq!(hash_code("No more retries left."), 351_027_393);
        // Two ids with the same hash.
        assert_eq!(hash_code("Aa"), hash_code("BB"));
    }

    fn latest(rows: &mut Rows) -> Vec<i64> {
        let column = FormColumn::IsLatestVersion;
        rows.keys_with(Entity::Form, column, 1).unwrap()
    }

    fn add(rows: &mut Rows, key: i64, id: &str, version: i32) {
        let mut row = rows.insert(Entity::Form, key);
        row.set_text(FormColumn::FormId, id);
        row.set(FormColumn::Version, i64::from(version));
        FORMS.added(rows, key, id, version).unwrap();
    }

    #[test]
    fn the_latest_version_moves_with_additions_and_deletions() {
        let rows = &mut Rows::default();
        for (key, id, version) in [(1, "Aa", 1), (2, "BB", 1), (3, "Aa", 2), (4, "Aa", 3)] {
            add(rows, key, id, version);
        }
        assert_eq!(latest(rows), [2, 4]);
        FORMS.deleted(rows, 3).unwrap();
        assert_eq!(latest(rows), [2, 4]);
        FORMS.deleted(rows, 4).unwrap();
        assert_eq!(latest(rows), [1, 2]);
        add(rows, 5, "Aa", 4);
        FORMS.deleted(rows, 2).unwrap();
        assert_eq!(latest(rows), [5]);
    }
}
