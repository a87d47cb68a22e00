//! How long a gRPC client waits for its answer.

use std::time::Duration;

use tokio::time::Instant;
use tonic::metadata::MetadataMap;

use crate::limits::{CLIENT_DEADLINE_MARGIN, CLIENT_TIMEOUT_MAX};

/// Deadline of a request: `timeout` from now, or the client's own deadline if that is earlier.
pub fn deadline(metadata: &MetadataMap, timeout: Duration) -> Instant {
    let timeout = match client_timeout(metadata) {
        Some(client) => timeout.min(client.saturating_sub(CLIENT_DEADLINE_MARGIN)),
        None => timeout,
    };
    Instant::now() + timeout.min(CLIENT_TIMEOUT_MAX)
}

/// How long the client itself waits, from the `grpc-timeout` header.
pub fn client_timeout(metadata: &MetadataMap) -> Option<Duration> {
    let text = metadata.get("grpc-timeout")?.to_str().ok()?;
    let (unit_at, unit) = text.char_indices().next_back()?;
    let digits = &text[..unit_at];
    // The protocol allows at most eight digits, so nothing overflows.
    if digits.is_empty() || digits.len() > 8 || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let amount: u64 = digits.parse().ok()?;
    Some(match unit {
        'H' => Duration::from_secs(amount * 3600),
        'M' => Duration::from_secs(amount * 60),
        'S' => Duration::from_secs(amount),
        'm' => Duration::from_millis(amount),
        'u' => Duration::from_micros(amount),
        'n' => Duration::from_nanos(amount),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Option<Duration> {
        let mut metadata = MetadataMap::new();
        metadata.insert("grpc-timeout", text.parse().unwrap());
        client_timeout(&metadata)
    }

    #[test]
    fn the_clients_timeout_is_understood_in_every_unit() {
        assert_eq!(parse("2H"), Some(Duration::from_secs(7200)));
        assert_eq!(parse("2M"), Some(Duration::from_secs(120)));
        assert_eq!(parse("2S"), Some(Duration::from_secs(2)));
        assert_eq!(parse("99999999m"), Some(Duration::from_millis(99_999_999)));
        assert_eq!(parse("2u"), Some(Duration::from_micros(2)));
        assert_eq!(parse("2n"), Some(Duration::from_nanos(2)));
    }

    #[test]
    fn nonsense_is_no_timeout() {
        for text in ["", "5", "S", "-1S", "1x", "123456789S", "1.5S"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_earlier_deadline_counts() {
        let mut metadata = MetadataMap::new();
        let now = Instant::now();
        let own = Duration::from_secs(15);
        assert_eq!(deadline(&metadata, own), now + own);
        assert_eq!(deadline(&metadata, Duration::MAX), now + CLIENT_TIMEOUT_MAX);
        metadata.insert("grpc-timeout", "1S".parse().unwrap());
        assert_eq!(deadline(&metadata, own), now + Duration::from_millis(998));
        metadata.insert("grpc-timeout", "99S".parse().unwrap());
        assert_eq!(deadline(&metadata, own), now + own);
    }
}
