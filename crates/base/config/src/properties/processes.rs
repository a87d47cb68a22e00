//! The keys of how processes are executed.

use super::{Property, key, list};

pub(super) const PROPERTIES: &[Property] = &[
    key(
        "camunda.expression.maxSteps",
        "",
        "Steps after which the evaluation of an expression or decision fails, at least 10000. If the timeout is given too, the lower limit applies. The cluster records it: without a value, the recorded one stays, at first 50000000.",
    ),
    key(
        "camunda.expression.timeout",
        "",
        "The same limit as a duration, as in Zeebe: each millisecond allows 10000 steps, so Zeebe's default of 5s equals Skep's default. No time is measured, so a result never depends on the load.",
    ),
    key(
        "camunda.processing.evaluateBoundaryEventCorrelationKeyInActivityScope",
        "",
        "Whether the correlation key of a boundary event is evaluated with the input mappings of its activity. false as up to Zeebe 8.9. The cluster records it: without a value, the recorded one stays, at first true, or false after an import.",
    ),
    key(
        "camunda.processing.engine.job.includeVariablesInJobCompletedEvent",
        "false",
        "Whether the record JOB COMPLETED has the variables of the worker, as up to Zeebe 8.9. The record of the command always has them.",
    ),
    key(
        "camunda.processing.engine.mappings.inputMode",
        "",
        "COMBINED evaluates the input mappings of an element as one context, and ORDERED one after the other. The cluster records it: without a value, the recorded one stays, at first COMBINED.",
    ),
    key(
        "camunda.processing.engine.mappings.outputMode",
        "",
        "The same for output mappings.",
    ),
    key(
        "camunda.processInstanceCreation.businessIdUniquenessEnabled",
        "",
        "Whether a process instance is refused whose business id another active instance of the process has. The cluster records it: without a value, the recorded one stays, at first false.",
    ),
    key(
        "camunda.secrets.stores.file.default.path",
        "",
        "Directory with a file for each secret that jobs can get, as Kubernetes mounts them; the same on all nodes with a gateway. docs/guides/secrets.md explains it.",
    ),
    key(
        "camunda.secrets.stores.env.default.prefix",
        "",
        "Instead of a directory: how the environment variables begin that have secrets, such as APP_SECRET_.",
    ),
    list(key(
        "camunda.cluster.globalListeners.userTask",
        "",
        "Listeners of all user tasks: a list such as [{id: audit, type: audit-task, eventTypes: [creating, completing]}]. An event type is also all; retries (3), priority (50, from 0 to 100, the highest runs first) and afterNonGlobal (false; whether it runs after the listeners of the model) may be left out. The same on all brokers.",
    )),
];
