//! Variables by scope and name, as JSON text.
//!
//! **Invariants**
//! - A variable keeps its key as long as its scope exists.
//! - The text is valid JSON without white space between tokens, but otherwise as the client wrote
//!   it. Compare it with [`skep_feel::json_eq`].
//! - A long output collection is stored in [`lists`], and only its length here. Readers get the
//!   complete list.

use prost::Message;
use skep_protocol::Key;
use skep_protocol::wire::Reader;
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::lists::{self, List};
use super::{insert, prefix, put, read};

/// A stored variable.
#[derive(Clone, PartialEq, Message)]
pub struct StoredVariable {
    /// The variable's key.
    #[prost(sfixed64, tag = "1")]
    pub key: i64,
    /// JSON text.
    #[prost(string, tag = "2")]
    pub value: String,
    /// For a list stored in pages: its length.
    #[prost(message, optional, tag = "3")]
    pub pages: Option<Length>,
}

/// The length of a list.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Length {
    /// Number of items.
    #[prost(uint32, tag = "1")]
    pub items: u32,
    /// Size of the complete list as JSON.
    #[prost(uint32, tag = "2")]
    pub bytes: u32,
}

impl StoredVariable {
    /// Creates a variable that is stored in one piece.
    pub fn whole(key: Key, value: String) -> StoredVariable {
        StoredVariable {
            key: key.0,
            value,
            pages: None,
        }
    }

    fn assemble(
        mut self,
        state: &dyn Read,
        scope: Key,
        name: &str,
    ) -> Result<StoredVariable, StateError> {
        if let Some(length) = self.pages {
            let (items, bytes) = (length.items as usize, length.bytes as usize);
            self.value = lists::to_json(state, List { scope, name }, items, bytes)?;
        }
        Ok(self)
    }
}

/// Value of a list stored in pages, for builds that do not know pages. They cannot put an item into
/// it, and create an incident instead of losing the other items.
const IN_PAGES: &str = "null";

fn key(scope: Key, name: &str) -> TableKey {
    TableKey::new(prefix::VARIABLES).i64(scope.0).text(name)
}

/// The variable with this name in exactly this scope.
pub fn get(state: &dyn Read, scope: Key, name: &str) -> Result<Option<StoredVariable>, StateError> {
    match get_unassembled(state, scope, name)? {
        Some(variable) => variable.assemble(state, scope, name).map(Some),
        None => Ok(None),
    }
}

/// The variable with this name in exactly this scope, without the items of a list stored in pages.
pub(crate) fn get_unassembled(
    state: &dyn Read,
    scope: Key,
    name: &str,
) -> Result<Option<StoredVariable>, StateError> {
    read(state, &key(scope, name))
}

/// Stores a new variable of a scope.
pub(crate) fn create(txn: &mut dyn Txn, scope: Key, name: &str, variable: &StoredVariable) {
    insert(txn, &key(scope, name), variable);
}

/// Stores a changed variable; `before` is the former one.
pub(crate) fn update(
    txn: &mut dyn Txn,
    scope: Key,
    name: &str,
    before: &StoredVariable,
    variable: &StoredVariable,
) -> Result<(), StateError> {
    if before.pages.is_some() {
        lists::delete(txn, List { scope, name })?;
    }
    put(txn, &key(scope, name), variable);
    Ok(())
}

/// Stores a list variable in pages. `items` are the items of the list.
pub(crate) fn cut(
    txn: &mut dyn Txn,
    scope: Key,
    name: &str,
    variable: &StoredVariable,
    items: &[&str],
) -> StoredVariable {
    let list = List { scope, name };
    if items.iter().any(|item| *item != "null") {
        let items = items.iter().map(|item| (*item).into());
        lists::create(txn, list, items);
    }
    let cut = StoredVariable {
        key: variable.key,
        value: IN_PAGES.to_owned(),
        pages: Some(Length {
            items: items.len() as u32,
            bytes: variable.value.len() as u32,
        }),
    };
    put(txn, &key(scope, name), &cut);
    cut
}

/// Changes an item of a list stored in pages.
pub(crate) fn set_item(
    txn: &mut dyn Txn,
    list: List<'_>,
    mut variable: StoredVariable,
    index: usize,
    item: String,
) -> Result<(), StateError> {
    let length = variable.pages.as_mut();
    let length = length.expect("only a list that is cut into pages is changed in part");
    let added = item.len() as u32;
    let removed = lists::set(txn, list, index, item)? as u32;
    length.bytes = length.bytes + added - removed;
    put(txn, &key(list.scope, list.name), &variable);
    Ok(())
}

/// Adds an item to a list stored in pages.
pub(crate) fn add_item(
    txn: &mut dyn Txn,
    list: List<'_>,
    mut variable: StoredVariable,
    item: String,
) -> Result<(), StateError> {
    let length = variable.pages.as_mut();
    let length = length.expect("only a list that is cut into pages is changed in part");
    let index = length.items as usize;
    // An item that is not there counts as null.
    length.items += 1;
    length.bytes += ",null".len() as u32;
    set_item(txn, list, variable, index, item)
}

/// All variables of exactly this scope, by name, without the items of lists stored in pages.
pub(crate) fn unassembled_of_scope(
    state: &dyn Read,
    scope: Key,
) -> Result<Vec<(String, StoredVariable)>, StateError> {
    super::entries_with_prefix(
        state,
        &TableKey::new(prefix::VARIABLES).i64(scope.0),
        |reader| {
            reader.i64();
            reader.text()
        },
    )
}

/// All variables of exactly this scope, by name.
pub fn of_scope(state: &dyn Read, scope: Key) -> Result<Vec<(String, StoredVariable)>, StateError> {
    let found = unassembled_of_scope(state, scope)?.into_iter();
    found
        .map(|(name, variable)| {
            let variable = variable.assemble(state, scope, &name)?;
            Ok((name, variable))
        })
        .collect()
}

/// Visits the names and values of exactly this scope, by name, without copying them.
pub(crate) fn visit_scope(
    state: &dyn Read,
    scope: Key,
    mut visit: impl FnMut(&str, &str),
) -> Result<(), StateError> {
    let of_scope = TableKey::new(prefix::VARIABLES).i64(scope.0);
    super::scan(state, &of_scope, |key, row| {
        let mut fields = KeyReader::new(key);
        fields.i64();
        let name = fields.borrowed_text();
        match whole_value(row) {
            Some(value) => visit(&name, value),
            None => {
                let variable: StoredVariable = super::decode(key, row)?;
                visit(&name, &variable.assemble(state, scope, &name)?.value);
            }
        }
        Ok(Visit::Next)
    })
}

/// The value in an encoded [`StoredVariable`] that has nothing but its key and its value.
fn whole_value(row: &[u8]) -> Option<&str> {
    const KEY_FIELD: u8 = 0x09;
    const VALUE_FIELD: u8 = 0x12;
    let after_key = row.strip_prefix(&[KEY_FIELD])?.get(size_of::<i64>()..)?;
    let mut reader = Reader::new(after_key.strip_prefix(&[VALUE_FIELD])?);
    reader.text("variable").ok().filter(|_| reader.is_empty())
}

/// Deletes all variables of a scope.
pub(crate) fn delete_scope(txn: &mut dyn Txn, scope: Key) -> Result<(), StateError> {
    for key in super::keys_with_prefix(txn, &TableKey::new(prefix::VARIABLES).i64(scope.0))? {
        txn.delete(&key);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_value_is_read_in_place() {
        let mut variable = StoredVariable::whole(Key(7), "1".repeat(200));
        let row = variable.encode_to_vec();
        assert_eq!(whole_value(&row), Some(&*variable.value));
        assert!((0..row.len()).all(|end| whole_value(&row[..end]).is_none()));
        variable.pages = Some(Length::default());
        assert_eq!(whole_value(&variable.encode_to_vec()), None);
    }
}
