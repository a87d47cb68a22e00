//! Texts that nearly every record repeats, such as the ids of processes and elements.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use smol_str::SmolStr;

/// Longest text that [`SmolStr`] keeps inline.
const INLINE_BYTES: usize = 23;

/// A text that is cloned without allocation: a short one is inline, and a long one shared. See
/// [`with_names`](crate::with_names) for its use in messages.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name(SmolStr);

impl Name {
    /// The text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Makes it empty.
    #[inline]
    pub fn clear(&mut self) {
        *self = Name::default();
    }
}

impl Deref for Name {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Name {
    #[inline]
    fn from(text: &str) -> Name {
        Name(SmolStr::new(text))
    }
}

impl From<String> for Name {
    fn from(text: String) -> Name {
        text.as_str().into()
    }
}

impl From<&Arc<str>> for Name {
    #[inline]
    fn from(text: &Arc<str>) -> Name {
        match text.len() <= INLINE_BYTES {
            true => Name(SmolStr::new(text)),
            false => Name(Arc::clone(text).into()),
        }
    }
}

impl From<Name> for String {
    fn from(name: Name) -> String {
        name.as_str().to_owned()
    }
}

macro_rules! comparable_with {
    ($($other:ty),+) => { $(
        impl PartialEq<$other> for Name {
            #[inline]
            fn eq(&self, other: &$other) -> bool {
                self.as_bytes() == AsRef::<[u8]>::as_ref(other)
            }
        }
    )+ };
}

// Derived messages compare it with empty bytes.
comparable_with!(str, &str, String, &[u8]);

impl fmt::Debug for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), formatter)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self)
    }
}
