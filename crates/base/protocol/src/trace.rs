//! Trace contexts as W3C defines them, the sampling of process instances, and the spans of records.
//!
//! **Invariant**: a context has a trace id, and its state is printable ASCII.

use prost::Message;

/// Name of the header, and of the variable, that has a trace id and a span id.
pub const TRACEPARENT: &str = "traceparent";
/// Name of the header, and of the variable, that has the data of tracing vendors.
pub const TRACESTATE: &str = "tracestate";

/// Longest `tracestate` that is kept: the length that W3C asks for. Every element instance has a copy.
pub const TRACESTATE_BYTES_MAX: usize = 512;

/// Length of a `traceparent` of version 0.
const TRACEPARENT_BYTES: usize = 55;
/// The last bits of a trace id, which W3C requires to be random.
const RANDOM_BITS: u32 = 56;

/// Identifies a span.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct TraceContext {
    /// First half of the trace id.
    #[prost(fixed64, tag = "1")]
    pub trace_high: u64,
    /// Second half of the trace id.
    #[prost(fixed64, tag = "2")]
    pub trace_low: u64,
    /// The span id.
    #[prost(fixed64, tag = "3")]
    pub span_id: u64,
    /// Whether the span is recorded.
    #[prost(bool, tag = "4")]
    pub is_sampled: bool,
    /// The `tracestate`; mostly empty.
    #[prost(string, tag = "5")]
    pub state: String,
    /// Whether the sender says that the trace id is random, which samplers downstream rely on.
    #[prost(bool, tag = "6")]
    pub is_random: bool,
}

impl TraceContext {
    /// Reads a `traceparent` and its `tracestate`; `None` if the former is invalid.
    pub fn parse(traceparent: &str, tracestate: &str) -> Option<TraceContext> {
        let text = traceparent.trim_matches([' ', '\t']);
        let (known, rest) = text.as_bytes().split_at_checked(TRACEPARENT_BYTES)?;
        let has_dashes = [2, 35, 52].iter().all(|&at| known[at] == b'-');
        // Later versions may append fields.
        let has_valid_end = match hexadecimal(&known[..2])? {
            0 => rest.is_empty(),
            0xff => false,
            _ => rest.first().is_none_or(|&next| next == b'-'),
        };
        let flags = hexadecimal(&known[53..])?;
        let context = TraceContext {
            trace_high: hexadecimal(&known[3..19])?,
            trace_low: hexadecimal(&known[19..35])?,
            span_id: hexadecimal(&known[36..52])?,
            is_sampled: flags & 1 != 0,
            is_random: flags & 2 != 0,
            state: kept_state(tracestate).to_owned(),
        };
        let has_ids = context.trace_id() != 0 && context.span_id != 0;
        (has_dashes && has_valid_end && has_ids).then_some(context)
    }

    /// The whole trace id.
    pub fn trace_id(&self) -> u128 {
        u128::from(self.trace_high) << 64 | u128::from(self.trace_low)
    }

    /// The value of the header.
    pub fn traceparent(&self) -> String {
        let (trace, span) = (self.trace_id(), self.span_id);
        let flags = u8::from(self.is_random) << 1 | u8::from(self.is_sampled);
        format!("00-{trace:032x}-{span:016x}-{flags:02x}")
    }
}

/// At most 16 digits in lower case.
fn hexadecimal(digits: &[u8]) -> Option<u64> {
    digits.iter().try_fold(0, |number, &digit| {
        let value = match digit {
            b'0'..=b'9' => digit - b'0',
            b'a'..=b'f' => digit - b'a' + 10,
            _ => return None,
        };
        Some(number << 4 | u64::from(value))
    })
}

/// The first entries that fit the limit; none if the text is malformed.
fn kept_state(text: &str) -> &str {
    let text = text.trim_matches([' ', '\t']);
    let is_entry = |entry: &str| entry.trim().is_empty() || entry.contains('=');
    if !text.bytes().all(|byte| matches!(byte, b' '..=b'~')) || !text.split(',').all(is_entry) {
        return "";
    }
    match text.get(..=TRACESTATE_BYTES_MAX) {
        Some(longer) => longer.rsplit_once(',').map_or("", |(first, _)| first),
        None => text,
    }
}

/// Decides which new process instances are traced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sampler {
    follows_parent: bool,
    threshold: u64,
}

impl Sampler {
    /// Samples this share of the trace ids, from 0 to 1. One that `follows_parent` does so only for
    /// instances whose caller has not decided.
    pub fn new(ratio: f64, follows_parent: bool) -> Sampler {
        let all = 1u64 << RANDOM_BITS;
        let sampled = (ratio.clamp(0.0, 1.0) * all as f64) as u64;
        Sampler {
            follows_parent,
            threshold: all - sampled,
        }
    }

    /// Whether a child of this context is sampled. Span id 0 stands for a new trace.
    pub const fn samples(&self, parent: &TraceContext) -> bool {
        if self.follows_parent && parent.span_id != 0 {
            return parent.is_sampled;
        }
        parent.trace_low & ((1 << RANDOM_BITS) - 1) >= self.threshold
    }
}

/// The span that ends with a record, at the record's time.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RecordSpan {
    /// The trace, and the span's own id.
    #[prost(message, required, tag = "1")]
    pub context: TraceContext,
    /// Id of its parent; 0 if it has none.
    #[prost(fixed64, tag = "2")]
    pub parent_id: u64,
    /// When it began, in epoch milliseconds.
    #[prost(int64, tag = "3")]
    pub started_at: i64,
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    #[test]
    fn traceparent_is_read_and_written() {
        let context = TraceContext::parse(VALID, " a=1,b=2 ").unwrap();
        assert_eq!(context.trace_id(), 0x0af7651916cd43dd8448eb211c80319c);
        assert_eq!(context.traceparent(), VALID);
        assert_eq!(context.state, "a=1,b=2");
        let later = format!("01{}-more", &VALID[2..]);
        assert_eq!(TraceContext::parse(&later, "a=1,b=2"), Some(context));
    }

    #[test]
    fn random_flag_is_passed_on_and_unknown_ones_are_not() {
        for (given, expected) in [("03", "03"), ("02", "02"), ("ff", "03"), ("fc", "00")] {
            let context = TraceContext::parse(&format!("{}{given}", &VALID[..53]), "").unwrap();
            assert_eq!(&context.traceparent()[53..], expected);
        }
    }

    #[test]
    fn invalid_traceparent_is_ignored() {
        let invalid = [
            String::new(),
            VALID[..54].to_owned(),
            format!("{VALID}-00"),
            format!("01{}0", &VALID[2..]),
            format!("ff{}", &VALID[2..]),
            VALID.to_uppercase(),
            VALID.replace('-', "_"),
            VALID.replace("0a", "ä"),
            VALID.replace("0af", "+af"),
            VALID.replace("b7ad6b7169203331", &"0".repeat(16)),
            VALID.replace("0af7651916cd43dd8448eb211c80319c", &"0".repeat(32)),
        ];
        for text in invalid {
            assert_eq!(TraceContext::parse(&text, ""), None, "{text}");
        }
    }

    #[test]
    fn tracestate_keeps_whole_entries_or_none() {
        let fitting = format!("a={}", "1".repeat(TRACESTATE_BYTES_MAX - 2));
        assert_eq!(kept_state(&format!("{fitting},b=2")), fitting);
        for text in [&format!("{fitting}1"), "a=\n1", "a=ä", "a=1,b"] {
            assert_eq!(kept_state(text), "", "{text}");
        }
    }

    #[test]
    fn sampler_follows_the_parent_or_the_trace_id() {
        let context = |trace_low, span_id, is_sampled| TraceContext {
            trace_low,
            span_id,
            is_sampled,
            ..TraceContext::default()
        };
        let quarter = Sampler::new(0.25, true);
        assert!(quarter.samples(&context(3 << 54, 0, false)));
        assert!(!quarter.samples(&context((3 << 54) - 1, 0, false)));
        assert!(quarter.samples(&context(0, 1, true)));
        assert!(!quarter.samples(&context(u64::MAX, 1, false)));
        assert!(Sampler::new(1.0, false).samples(&context(0, 1, false)));
        assert!(!Sampler::new(0.0, false).samples(&context(u64::MAX, 1, true)));
    }
}
