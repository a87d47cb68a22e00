//! The order of rows, and the JSON of a page.

use std::cmp::Ordering;

use crate::{Item, Sort, Value, cursor};

/// Writes a page of sorted rows.
pub fn put_page(items: &[Item], total: u64, is_more: bool, has_start: bool) -> String {
    let bytes: usize = items.iter().map(|item| item.json.len() + 1).sum();
    let mut out = String::with_capacity(bytes + 256);
    out.push_str("{\"items\":[");
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        out.push_str(&item.json);
    }
    let cursor = |item: Option<&Item>| match item {
        // Base64 needs no escapes.
        Some(item) => format!("\"{}\"", cursor::encode(&item.place)),
        None => "null".to_owned(),
    };
    let start = cursor(items.first().filter(|_| has_start));
    let end = cursor(items.last());
    out.push_str(&format!(
        "],\"page\":{{\"totalItems\":{total},\"hasMoreTotalItems\":{is_more},\"startCursor\":{start},\"endCursor\":{end}}}}}"
    ));
    out
}

/// Compares two rows by their sort values, and then by their keys, ascending.
pub fn compare_places(a: &[Value], b: &[Value], sort: &[Sort]) -> Ordering {
    let mut directions = sort.iter().map(|sort| sort.descending);
    for (a, b) in a.iter().zip(b) {
        let ordering = match directions.next() {
            Some(true) => b.cmp(a),
            Some(false) | None => a.cmp(b),
        };
        if ordering != Ordering::Equal {
            return ordering;
        }
    }
    Ordering::Equal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_page_has_null_cursors() {
        let page = put_page(&[], 0, false, true);
        assert_eq!(
            page,
            r#"{"items":[],"page":{"totalItems":0,"hasMoreTotalItems":false,"startCursor":null,"endCursor":null}}"#
        );
    }
}
