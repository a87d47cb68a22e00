//! The pages of a bucket's listing.

use std::collections::BTreeMap;
use std::ops::Bound;

use super::bucket::Object;

/// The most objects on a page, as in S3.
pub const PAGE: usize = 1000;

/// The page that a query asks for. The token of the next one is the last key of this one.
pub fn page(objects: &BTreeMap<String, Object>, query: &str) -> String {
    let query: BTreeMap<_, _> = form_urlencoded::parse(query.as_bytes()).collect();
    let prefix: &str = query.get("prefix").map_or("", |prefix| prefix);
    let token = query.get("continuation-token");
    let from = token.map_or(Bound::Included(prefix), |last| Bound::Excluded(last));
    let rest = objects.range::<str, _>((from, Bound::Unbounded));
    let mut rest = rest.take_while(|(key, _)| key.starts_with(prefix));
    let (mut content, mut last) = (String::new(), "");
    for (key, object) in rest.by_ref().take(PAGE) {
        let (size, modified) = (object.bytes.len(), object.modified);
        content += &format!(
            "<Contents><Key>{key}</Key><Size>{size}</Size><LastModified>{modified}</LastModified></Contents>"
        );
        last = key;
    }
    if rest.next().is_some() {
        content += &format!("<NextContinuationToken>{last}</NextContinuationToken>");
    }
    format!("<ListBucketResult>{content}</ListBucketResult>")
}
