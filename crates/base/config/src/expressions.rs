//! The step limit of expressions. Evaluation reads no clock, so Zeebe's timeout is converted to
//! steps.

use crate::{ConfigError, Source};

const STEPS: &str = "camunda.expression.maxSteps";
const TIMEOUTS: [&str; 2] = [
    "camunda.expression.timeout",
    "zeebe.broker.experimental.engine.expression.timeout",
];

/// A step usually takes less than these 100 ns.
const STEPS_PER_MILLISECOND: u64 = 10_000;

/// Zeebe's default timeout of five seconds.
pub(crate) const STEPS_DEFAULT: u64 = 5_000 * STEPS_PER_MILLISECOND;

/// One day.
const STEPS_MAX: u64 = 86_400_000 * STEPS_PER_MILLISECOND;

/// The lowest of the configured limits.
pub(crate) fn steps_max(source: &Source) -> Result<Option<u64>, ConfigError> {
    let mut limits = Vec::new();
    if source.optional_text(STEPS)?.is_some() {
        limits.push(source.number(STEPS, STEPS_PER_MILLISECOND, STEPS_MAX)?);
    }
    for key in TIMEOUTS {
        let Some(text) = source.optional_text(key)? else {
            continue;
        };
        let steps = source.duration(key)?.as_millis() * u128::from(STEPS_PER_MILLISECOND);
        match u64::try_from(steps) {
            Ok(steps @ 1..=STEPS_MAX) => limits.push(steps),
            _ => return Err(source.wrong(key, &text, "a duration from 1ms to 24h")),
        }
    }
    Ok(limits.into_iter().min())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn step_limit_is_the_lower_of_steps_and_timeout() {
        let read = |yaml: &str| {
            steps_max(&Source::new("application.yaml", yaml, std::iter::empty()).unwrap())
        };
        for (yaml, steps) in [
            ("camunda.expression.maxSteps: 90000000", 90_000_000),
            (
                "camunda.expression: {maxSteps: 90000, timeout: 2ms}",
                20_000,
            ),
            (
                "zeebe.broker.experimental.engine.expression.timeout: 9s",
                90_000_000,
            ),
        ] {
            assert_eq!(read(yaml).unwrap(), Some(steps), "{yaml}");
        }
        assert_eq!(read("").unwrap(), None);
        assert!(read("camunda.expression.timeout: 0s").is_err());
    }
}
