//! Ordered listings from servers that may not support them.
//!
//! Some servers ignore the start position, reject it, or answer it with an empty listing, and some
//! do not sort. So a server is relied on only after it has sorted some names and resumed in the
//! middle of them. Until then the directory is listed from its beginning and sorted here.
//!
//! Invariant: the order of a page is checked before any of its names is returned.

use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};

use crate::{BlobError, BlobErrorKind, BlobMeta, Result};

pub(crate) type Listing = BoxStream<'static, Result<BlobMeta>>;

/// Objects per page of an S3 listing.
pub(crate) const PAGE_OBJECTS: usize = 1000;

/// So many names are not in order by chance, and fewer are cheap to list again.
const VERIFIED_MIN: usize = 16;

/// Limits the memory of a listing that has to be sorted here.
const SORTED_MAX: usize = 5_000_000;

/// Sorts the objects of `listing` that come after `after`.
pub(crate) fn sorted(mut listing: Listing, location: String, after: String) -> Listing {
    let all = async move {
        let mut found = Vec::new();
        while let Some(meta) = listing.try_next().await? {
            if found.len() == SORTED_MAX {
                let detail = format!("cannot sort a listing of more than {SORTED_MAX} objects");
                return Err(BlobError::new(
                    BlobErrorKind::Other,
                    &location,
                    &after,
                    detail,
                ));
            }
            if meta.path > after {
                found.push(meta);
            }
        }
        found.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        Ok(stream::iter(found).map(Ok))
    };
    stream::once(all).try_flatten().boxed()
}

/// What has been observed of a server.
#[derive(Debug, Default)]
pub(crate) struct Support {
    verified: AtomicBool,
    unordered: AtomicBool,
}

/// Lists a directory as the server does, optionally from a start position.
type Request = Box<dyn Fn(Option<&str>) -> Listing + Send + Sync>;

/// A directory on a server.
pub(crate) struct Directory {
    pub(crate) request: Request,
    pub(crate) support: Arc<Support>,
    pub(crate) location: String,
    pub(crate) prefix: String,
}

impl Directory {
    pub(crate) fn list_after(self, after: &str) -> Listing {
        stream::once(self.start(after.to_owned()))
            .try_flatten()
            .boxed()
    }

    async fn start(self, after: String) -> Result<Listing> {
        let directory = crate::path::directory(&self.prefix);
        let inside = after.starts_with(&directory);
        if !inside && after > directory {
            return Ok(stream::empty().boxed());
        }
        // Some servers return nothing for a position outside the directory.
        let position = (inside && after != directory).then_some(after.as_str());
        if !self.is_reliable() {
            let mut rest = (self.request)(None).fuse().boxed();
            let first = next_page(&mut rest).await?;
            if !(self.check_order("", &first) && self.resumes_in(&first).await?) {
                let all = stream::iter(first).map(Ok).chain(rest).boxed();
                return Ok(sorted(all, self.location, after));
            }
            self.support.verified.store(true, Ordering::Relaxed);
        }
        let mut rest = (self.request)(position).fuse().boxed();
        let first = next_page(&mut rest).await?;
        if !self.check_order("", &first) {
            return Ok(sorted((self.request)(None), self.location, after));
        }
        let last = first.last().map(|meta| meta.path.clone());
        let all = stream::iter(first)
            .map(Ok)
            .chain(self.checked(rest, last.unwrap_or_default()));
        Ok(all.try_filter(move |meta| ready(meta.path > after)).boxed())
    }

    fn is_reliable(&self) -> bool {
        self.support.verified.load(Ordering::Relaxed)
            && !self.support.unordered.load(Ordering::Relaxed)
    }

    /// Whether this page, and every earlier one of the server, was in order.
    fn check_order(&self, previous: &str, page: &[BlobMeta]) -> bool {
        let paths = std::iter::once(previous).chain(page.iter().map(|meta| meta.path.as_str()));
        let unordered = !paths.is_sorted_by(|a, b| a < b);
        !(self
            .support
            .unordered
            .fetch_or(unordered, Ordering::Relaxed)
            || unordered)
    }

    /// Whether the server skips nothing after a position that is not the name of an object.
    async fn resumes_in(&self, page: &[BlobMeta]) -> Result<bool> {
        if page.len() < VERIFIED_MIN {
            return Ok(false);
        }
        let position = format!("{}-", page[page.len() / 2].path);
        let next = |page: &[BlobMeta]| {
            let found = page.iter().find(|meta| meta.path > position);
            found.map(|meta| meta.path.clone())
        };
        match next_page(&mut (self.request)(Some(&position))).await {
            Ok(resumed) => Ok(next(&resumed) == next(page)),
            Err(error) if error.is_transient() => Err(error),
            Err(_) => Ok(false),
        }
    }

    /// The pages after the first one. It is too late to sort them, so disorder is an error.
    fn checked(self, rest: Listing, last: String) -> Listing {
        let pages = stream::try_unfold(
            (self, rest, last),
            |(this, mut rest, previous)| async move {
                let page = next_page(&mut rest).await?;
                let Some(last) = page.last().map(|meta| meta.path.clone()) else {
                    return Ok(None);
                };
                if !this.check_order(&previous, &page) {
                    // Transient, because the next attempt sorts.
                    let kind = BlobErrorKind::Unreachable;
                    let detail =
                        "the server listed objects out of order; run 'skep backup check-store'";
                    return Err(BlobError::new(kind, &this.location, &this.prefix, detail));
                }
                Ok(Some((stream::iter(page).map(Ok), (this, rest, last))))
            },
        );
        pages.try_flatten().boxed()
    }
}

/// Reads up to a page, without requesting the following one.
pub(crate) async fn next_page(listing: &mut Listing) -> Result<Vec<BlobMeta>> {
    let mut page = Vec::new();
    while page.len() < PAGE_OBJECTS
        && let Some(meta) = listing.try_next().await?
    {
        page.push(meta);
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::sync::atomic::AtomicUsize;
    use std::time::SystemTime;

    use super::*;

    /// Turns all names into the server's answer for a start position.
    type Answer = fn(&mut Vec<String>, Option<&str>);

    const CORRECT: Answer = |names, after| names.retain(|name| Some(name.as_str()) > after);

    fn names() -> Vec<String> {
        (0..4000).map(|number| format!("d/{number:04}")).collect()
    }

    #[derive(Default)]
    struct Server {
        support: Arc<Support>,
        sent: Arc<AtomicUsize>,
    }

    impl Server {
        async fn list(&self, answer: Answer, after: &str, count: usize) -> Result<Vec<String>> {
            let sent = Arc::clone(&self.sent);
            let request: Request = Box::new(move |position| {
                let (mut names, sent) = (names(), Arc::clone(&sent));
                answer(&mut names, position);
                let metas = stream::iter(names).map(move |path| {
                    sent.fetch_add(1, Ordering::Relaxed);
                    Ok(BlobMeta {
                        path,
                        size: 0,
                        modified: SystemTime::UNIX_EPOCH,
                    })
                });
                metas.boxed()
            });
            let directory = Directory {
                request,
                support: Arc::clone(&self.support),
                location: "server".to_owned(),
                prefix: "d".to_owned(),
            };
            let listing = directory.list_after(after).take(count);
            listing.map_ok(|meta| meta.path).try_collect().await
        }
    }

    #[tokio::test]
    async fn a_verified_server_sends_only_the_page_that_is_read() {
        let server = Server::default();
        for expected in [3 * PAGE_OBJECTS, PAGE_OBJECTS] {
            assert_eq!(server.list(CORRECT, "d/2000", 1).await.unwrap(), ["d/2001"]);
            assert_eq!(server.sent.swap(0, Ordering::Relaxed), expected);
        }
    }

    #[tokio::test]
    async fn a_server_is_verified_with_less_than_a_page() {
        let server = Server::default();
        let few: Answer = |names, after| {
            names.truncate(20);
            CORRECT(names, after);
        };
        for expected in [20 + 9 + 1, 1] {
            assert_eq!(server.list(few, "d/0018", 9).await.unwrap(), ["d/0019"]);
            assert_eq!(server.sent.swap(0, Ordering::Relaxed), expected);
        }
    }

    #[tokio::test]
    async fn defective_servers_give_the_correct_result() {
        let ignores: Answer = |_, _| {};
        let unordered: Answer = |names, _| names.reverse();
        let empty: Answer = |names, after| names.retain(|_| after.is_none());
        let needs_object: Answer = |names, after| match after {
            Some(after) if !names.iter().any(|name| name == after) => names.clear(),
            _ => CORRECT(names, after),
        };
        for answer in [CORRECT, ignores, unordered, empty, needs_object] {
            let server = Server::default();
            for (after, first) in [("d/25", 2500), ("a", 0), ("d/0007", 8), ("e", 4000)] {
                let listed = server.list(answer, after, usize::MAX).await.unwrap();
                assert_eq!(listed, names()[first..]);
            }
        }
    }

    #[tokio::test]
    async fn late_disorder_fails_and_the_next_attempt_sorts() {
        let (server, answer): (_, Answer) = (Server::default(), |names, _| names.swap(1500, 3500));
        assert!(
            server
                .list(answer, "", 4000)
                .await
                .unwrap_err()
                .is_transient()
        );
        assert_eq!(server.list(answer, "", 4000).await.unwrap(), names());
    }
}
