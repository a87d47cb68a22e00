//! The largest message of a gateway.

use crate::{ConfigError, Source};

const KEYS: [&str; 2] = [
    "zeebe.broker.gateway.network.maxMessageSize",
    "zeebe.gateway.network.maxMessageSize",
];

const BYTES_MIN: u64 = 64 << 10;

/// The largest command that fits into a batch.
const BYTES_MAX: u64 = 4 << 20;

/// The limit in effect. A higher value is no error, since Camunda's Helm chart sets one by default.
pub(crate) fn read(source: &Source, key: &str) -> Result<usize, ConfigError> {
    match source.bytes(key)? {
        ..BYTES_MIN => Err(source.wrong(key, &source.text(key)?, "at least 64KB")),
        bytes => Ok(bytes.min(BYTES_MAX) as usize),
    }
}

/// Warns of values that exceed the limit in effect.
pub(crate) fn notices(source: &Source) -> Vec<String> {
    let is_lowered = |key: &&str| source.bytes(key).is_ok_and(|bytes| bytes > BYTES_MAX);
    let notice = |key| {
        format!(
            "{key} is above 4MB, the largest command that Skep accepts, so larger requests are refused. Store large content as documents, and set the key to 4MB"
        )
    };
    KEYS.into_iter().filter(is_lowered).map(notice).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_above_the_limit_is_lowered_with_a_warning() {
        for key in KEYS {
            let with = |size| {
                let source = Source::new(
                    "application.yaml",
                    &format!("{key}: {size}"),
                    std::iter::empty(),
                );
                let source = source.unwrap();
                (read(&source, key).ok(), notices(&source).len())
            };
            assert_eq!(with("10MB"), (Some(4 << 20), 1));
            assert_eq!(with("4MB"), (Some(4 << 20), 0));
            assert_eq!(with("1KB"), (None, 0));
        }
    }
}
