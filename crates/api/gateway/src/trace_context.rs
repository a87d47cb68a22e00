//! Reads a caller's trace context from HTTP headers or gRPC metadata.
//!
//! **Invariant**: a context never fails a request. The partition decides whether it is used, so a
//! gateway has no settings for traces.

use http::{HeaderMap, HeaderValue};
use skep_protocol::trace::{TRACEPARENT, TRACESTATE, TraceContext};

/// The context of a request, if it has exactly one that is valid.
pub fn read(headers: &HeaderMap) -> Option<Box<TraceContext>> {
    let mut parents = headers.get_all(TRACEPARENT).iter();
    let parent = parents.next().filter(|_| parents.next().is_none())?;
    let states = headers.get_all(TRACESTATE).iter();
    let states: Result<Vec<&str>, _> = states.map(HeaderValue::to_str).collect();
    let state = states.unwrap_or_default().join(",");
    TraceContext::parse(parent.to_str().ok()?, &state).map(Box::new)
}

/// Puts a context back into a request that is repeated.
pub fn write(context: &TraceContext, headers: &mut HeaderMap) {
    for (name, text) in [
        (TRACEPARENT, &context.traceparent()),
        (TRACESTATE, &context.state),
    ] {
        if let Ok(value) = HeaderValue::from_str(text) {
            headers.insert(name, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_joined_and_two_parents_are_ignored() {
        let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let mut headers = HeaderMap::new();
        for (name, value) in [
            (TRACEPARENT, parent),
            (TRACESTATE, "a=1"),
            (TRACESTATE, "b=2"),
        ] {
            headers.append(name, HeaderValue::from_static(value));
        }
        let context = read(&headers).unwrap();
        assert_eq!(context.state, "a=1,b=2");
        let mut repeated = HeaderMap::new();
        write(&context, &mut repeated);
        assert_eq!(read(&repeated), Some(context));
        headers.append(TRACEPARENT, HeaderValue::from_static(parent));
        assert_eq!(read(&headers), None);
    }
}
