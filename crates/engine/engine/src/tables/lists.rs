//! Lists stored in pages, so that the cost of reading or changing an item does not depend on the
//! length: the items of a multi-instance body, its output collection, and the elements at which a
//! process instance has yet to start.
//!
//! **Invariants**
//! - A page contains [`PAGE_ITEMS`] items; the last one may have fewer. An item is JSON text
//!   without white space.
//! - An item longer than [`INLINE_BYTES_MAX`] has an entry of its own after its page, and is empty
//!   in the page.
//! - An item that is in neither place is `null`.

use prost::Message;
use skep_protocol::Key;
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, prefix, put, read, scan};

/// Number of items in a page.
pub(crate) const PAGE_ITEMS: usize = 32;

/// Longest item stored in a page. The size of a page limits the cost of changing one of its items.
const INLINE_BYTES_MAX: usize = 128;

/// Name of the list with the input items of a multi-instance body, or with the remaining start
/// elements of a process instance. No variable has this name.
pub(crate) const ITEMS: &str = "";

const NULL: &str = "null";

#[derive(Clone, PartialEq, Message)]
struct Page {
    #[prost(string, repeated, tag = "1")]
    items: Vec<String>,
}

#[derive(Clone, PartialEq, Message)]
struct Item {
    #[prost(string, tag = "1")]
    text: String,
}

/// A page of a list or one of its long items, on the way into another state.
#[derive(Clone, PartialEq, Message)]
pub struct ListPart {
    /// Name of the list.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Number of the page.
    #[prost(uint32, tag = "2")]
    pub page: u32,
    /// For a long item: its place in the page.
    #[prost(uint32, optional, tag = "3")]
    pub place: Option<u32>,
    /// The items of the page, or the long item.
    #[prost(string, repeated, tag = "4")]
    pub items: Vec<String>,
}

/// All parts of a scope's lists.
pub(crate) fn parts(state: &dyn Read, scope: Key) -> Result<Vec<ListPart>, StateError> {
    let mut found = Vec::new();
    scan(
        state,
        &TableKey::new(prefix::LISTS).i64(scope.0),
        |key, value| {
            let mut fields = KeyReader::new(key);
            fields.i64();
            let name = fields.text();
            let page = fields.u32();
            let of_list = List { scope, name: &name }.prefix().as_bytes().len();
            let is_page = key.len() == of_list + size_of::<u32>();
            let (place, items) = match is_page {
                true => (None, decode::<Page>(key, value)?.items),
                false => (Some(fields.u32()), vec![decode::<Item>(key, value)?.text]),
            };
            found.push(ListPart {
                name,
                page,
                place,
                items,
            });
            Ok(Visit::Next)
        },
    )?;
    Ok(found)
}

/// Stores a part of a scope's list.
pub(crate) fn put_part(txn: &mut dyn Txn, scope: Key, part: ListPart) {
    let list = List {
        scope,
        name: &part.name,
    };
    let page = list.prefix().u32(part.page);
    match part.place {
        None => put(txn, &page, &Page { items: part.items }),
        Some(place) => {
            let text = part.items.into_iter().next().unwrap_or_default();
            put(txn, &page.u32(place), &Item { text });
        }
    }
}

/// Identifies a list.
#[derive(Debug, Clone, Copy)]
pub(crate) struct List<'a> {
    /// The multi-instance body, or the process instance.
    pub scope: Key,
    /// The variable's name, or [`ITEMS`].
    pub name: &'a str,
}

impl List<'_> {
    fn prefix(&self) -> TableKey {
        TableKey::new(prefix::LISTS)
            .i64(self.scope.0)
            .text(self.name)
    }

    fn page(&self, index: usize) -> TableKey {
        self.prefix().u32((index / PAGE_ITEMS) as u32)
    }

    fn own(&self, index: usize) -> TableKey {
        self.page(index).u32((index % PAGE_ITEMS) as u32)
    }
}

/// Stores a new list.
pub(crate) fn create<'a>(
    txn: &mut dyn Txn,
    list: List<'_>,
    items: impl Iterator<Item = std::borrow::Cow<'a, str>>,
) {
    let mut page = Page::default();
    let mut next = 0;
    for item in items {
        if item.len() > INLINE_BYTES_MAX {
            let text = item.into_owned();
            put(txn, &list.own(next), &Item { text });
            page.items.push(String::new());
        } else {
            page.items.push(item.into_owned());
        }
        next += 1;
        if next % PAGE_ITEMS == 0 {
            put(txn, &list.page(next - 1), &page);
            page.items.clear();
        }
    }
    if !page.items.is_empty() {
        put(txn, &list.page(next - 1), &page);
    }
}

/// The items of a page from `index` on, up to `limit`; `None` if there is no such page.
pub(crate) fn from(
    state: &dyn Read,
    list: List<'_>,
    index: usize,
    limit: usize,
) -> Result<Option<Vec<String>>, StateError> {
    let Some(page): Option<Page> = read(state, &list.page(index))? else {
        return Ok(None);
    };
    let items = page.items.into_iter().zip(index - index % PAGE_ITEMS..);
    let wanted = items.skip(index % PAGE_ITEMS).take(limit);
    wanted
        .map(|(text, index)| whole(state, list, index, text))
        .collect::<Result<_, _>>()
        .map(Some)
}

/// Whether the list exists.
pub(crate) fn is_any(state: &dyn Read, list: List<'_>) -> Result<bool, StateError> {
    Ok(state.get(list.page(0).as_bytes())?.is_some())
}

/// The item at an index, which must exist.
pub(crate) fn item(state: &dyn Read, list: List<'_>, index: usize) -> Result<String, StateError> {
    let page: Page = read(state, &list.page(index))?.unwrap_or_default();
    let text = page.items.into_iter().nth(index % PAGE_ITEMS);
    whole(state, list, index, text.unwrap_or_default())
}

fn whole(
    state: &dyn Read,
    list: List<'_>,
    index: usize,
    text: String,
) -> Result<String, StateError> {
    if !text.is_empty() {
        return Ok(text);
    }
    let own: Option<Item> = read(state, &list.own(index))?;
    Ok(own.map_or_else(|| NULL.to_owned(), |own| own.text))
}

/// Changes an item, and returns the length of its former text.
pub(crate) fn set(
    txn: &mut dyn Txn,
    list: List<'_>,
    index: usize,
    text: String,
) -> Result<usize, StateError> {
    let key = list.page(index);
    let mut page: Page = read(txn, &key)?.unwrap_or_default();
    let place = index % PAGE_ITEMS;
    if page.items.len() <= place {
        page.items.resize(place + 1, String::new());
    }
    let before = std::mem::take(&mut page.items[place]);
    let was_inline = !before.is_empty();
    let before = whole(txn, list, index, before)?.len();
    if text.len() > INLINE_BYTES_MAX {
        put(txn, &list.own(index), &Item { text });
        if !was_inline {
            return Ok(before);
        }
    } else {
        if before > INLINE_BYTES_MAX {
            delete_value(txn, &list.own(index));
        }
        page.items[place] = text;
    }
    put(txn, &key, &page);
    Ok(before)
}

/// The whole list as JSON. `count` is the number of items, and `bytes` its approximate length.
pub(crate) fn to_json(
    state: &dyn Read,
    list: List<'_>,
    count: usize,
    bytes: usize,
) -> Result<String, StateError> {
    let prefix = list.prefix();
    let mut json = Json {
        text: String::with_capacity(bytes),
        count: 0,
    };
    // Long items come after their page, so a page is written only after them.
    let mut page: (usize, Vec<String>) = (0, Vec::new());
    scan(state, &prefix, |key, value| {
        let mut fields = KeyReader::new(&key[prefix.as_bytes().len() - 1..]);
        let begin = fields.u32() as usize * PAGE_ITEMS;
        if begin != page.0 {
            json.push_page(&mut page);
            page.0 = begin;
        }
        if key.len() == prefix.as_bytes().len() + size_of::<u32>() {
            json.fill_up_to(begin);
            if !json.push_inline(value) {
                page.1 = decode::<Page>(key, value)?.items;
            }
        } else {
            let place = fields.u32() as usize;
            if page.1.len() <= place {
                page.1.resize(place + 1, String::new());
            }
            let Item { text } = decode(key, value)?;
            page.1[place] = text;
        }
        Ok(Visit::Next)
    })?;
    json.push_page(&mut page);
    json.fill_up_to(count);
    json.text
        .push_str(if json.text.is_empty() { "[]" } else { "]" });
    Ok(json.text)
}

struct Json {
    text: String,
    count: usize,
}

impl Json {
    fn push(&mut self, item: &str) {
        self.text.push(if self.count == 0 { '[' } else { ',' });
        self.text.push_str(item);
        self.count += 1;
    }

    /// Appends an encoded [`Page`] without an allocation for each item. Returns false, and appends
    /// nothing, unless all its items are short and stored in the page.
    fn push_inline(&mut self, page: &[u8]) -> bool {
        // Such a page is valid UTF-8 as a whole, since each tag and length is one ASCII byte.
        const ITEM_TAG: u8 = 1 << 3 | 2;
        let Ok(mut rest) = std::str::from_utf8(page) else {
            return false;
        };
        let (bytes, count) = (self.text.len(), self.count);
        while let [ITEM_TAG, length @ 1..0x80, ..] = *rest.as_bytes()
            && let Some((item, after)) = rest[2..].split_at_checked(length.into())
        {
            self.push(item);
            rest = after;
        }
        if !rest.is_empty() {
            self.text.truncate(bytes);
            self.count = count;
        }
        rest.is_empty()
    }

    fn fill_up_to(&mut self, count: usize) {
        while self.count < count {
            self.push(NULL);
        }
    }

    fn push_page(&mut self, (begin, items): &mut (usize, Vec<String>)) {
        self.fill_up_to(*begin);
        // The items in the page itself may have been appended already.
        for item in items.drain(..).skip(self.count - *begin) {
            self.push(if item.is_empty() { NULL } else { &item });
        }
    }
}

/// Deletes a list.
pub(crate) fn delete(txn: &mut dyn Txn, list: List<'_>) -> Result<(), StateError> {
    delete_under(txn, &list.prefix())
}

/// Deletes all lists of a scope.
pub(crate) fn delete_scope(txn: &mut dyn Txn, scope: Key) -> Result<(), StateError> {
    delete_under(txn, &TableKey::new(prefix::LISTS).i64(scope.0))
}

fn delete_under(txn: &mut dyn Txn, prefix: &TableKey) -> Result<(), StateError> {
    for key in super::keys_with_prefix(txn, prefix)? {
        txn.delete(&key);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use super::*;
    use crate::tests::content::Content;

    const LIST: List<'_> = List {
        scope: Key(7),
        name: "results",
    };

    fn long(letter: &str) -> String {
        format!("\"{}\"", letter.repeat(2 * INLINE_BYTES_MAX))
    }

    #[test]
    fn a_list_is_as_its_items_were_set_in_any_order() {
        let mut content = Content::default();
        let count = 3 * PAGE_ITEMS + 5;
        let mut expected = vec![NULL.to_owned(); count];
        let lengths = |texts: &[String]| texts.iter().map(|text| text.len() + 1).sum::<usize>() + 1;
        let mut bytes = lengths(&expected);
        for step in 0..3 * count {
            let index = step * 37 % count;
            let text = match step % 4 {
                0 => long("a"),
                1 => step.to_string(),
                2 => long("b") + "",
                _ => NULL.to_owned(),
            };
            bytes += text.len();
            bytes -= set(&mut content, LIST, index, text.clone()).unwrap();
            expected[index] = text;
            assert_eq!(
                to_json(&content, LIST, count, bytes).unwrap(),
                format!("[{}]", expected.join(","))
            );
            assert_eq!(bytes, lengths(&expected));
        }
        delete_scope(&mut content, LIST.scope).unwrap();
        assert_eq!(content, Content::default());
    }

    #[test]
    fn items_are_read_page_by_page() {
        let mut content = Content::default();
        let items: Vec<String> = (0..2 * PAGE_ITEMS + 1)
            .map(|index| match index % 3 {
                0 => long("x"),
                _ => index.to_string(),
            })
            .collect();
        create(
            &mut content,
            LIST,
            items.iter().map(|item| Cow::Borrowed(&**item)),
        );
        let read = |index, limit| from(&content, LIST, index, limit).unwrap();
        assert_eq!(read(0, 5).unwrap(), items[..5]);
        assert_eq!(
            read(PAGE_ITEMS - 2, 5).unwrap(),
            items[PAGE_ITEMS - 2..PAGE_ITEMS],
            "to the end of the page"
        );
        assert_eq!(read(2 * PAGE_ITEMS, 5).unwrap(), items[2 * PAGE_ITEMS..]);
        assert_eq!(read(3 * PAGE_ITEMS, 5), None);
        let empty = List {
            name: "none",
            ..LIST
        };
        assert_eq!(to_json(&content, empty, 0, 0).unwrap(), "[]");
    }
}
