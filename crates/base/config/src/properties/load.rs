//! The keys of admission control and of endless loops.

use super::{Property, also, key};

pub(super) const PROPERTIES: &[Property] = &[
    also(
        key(
            "zeebe.broker.flowControl.request.enabled",
            "true",
            "Whether commands are refused under overload; otherwise 65536 may wait at each partition, within the memory budget.",
        ),
        &["ZEEBE_BROKER_BACKPRESSURE_ENABLED"],
    ),
    also(
        key(
            "zeebe.broker.flowControl.request.algorithm",
            "adaptive",
            "adaptive refuses new work by its queueing delay, and fixed by the following limit. Zeebe's aimd, vegas, gradient, gradient2 and legacy_vegas mean adaptive, which needs none of their parameters.",
        ),
        &["ZEEBE_BROKER_BACKPRESSURE_ALGORITHM"],
    ),
    also(
        key(
            "zeebe.broker.flowControl.request.fixed.limit",
            "1024",
            "Commands of clients that may wait at each partition, 1 to 65536. More are refused, except those that make room. Setting it selects fixed, unless another algorithm is chosen.",
        ),
        &["ZEEBE_BROKER_BACKPRESSURE_FIXED_LIMIT"],
    ),
    key(
        "zeebe.broker.flowControl.write.enabled",
        "false",
        "Whether the records that a partition writes are limited as follows.",
    ),
    key(
        "zeebe.broker.flowControl.write.limit",
        "0",
        "Records that a partition may write in a second, 1 to 10000000. While it writes more, commands of clients are refused, except those that make room.",
    ),
    key(
        "zeebe.broker.processing.flowOrder",
        "",
        "Order in which newly deployed processes take flows and boundary events: DOCUMENT from first to last, or ZEEBE from last to first. The cluster records it: without a value, the recorded one stays, at first DOCUMENT with a warning at each deployment where it matters, or ZEEBE after an import.",
    ),
    key(
        "zeebe.broker.processing.maxStepsWithoutWait",
        "1000000",
        "Elements that a process instance may activate without waiting before a loop in it gets an incident; at least 100.",
    ),
];
