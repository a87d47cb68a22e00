//! CLOCK: stops the clock of all partitions at a time, moves it, and lets it show the real time again.
//! This is for tests; the configuration has to allow it.

use skep_protocol::{ClockIntent, Command, Intent, RecordValue, Rejection, values};

use crate::behaviours::distribution;
use crate::limits::CLOCK_MAX_MS;
use crate::processing::{Processing, Result};
use crate::tables::clock::{self, Setting};

/// Evaluates a CLOCK command: a client's, or a distributed one, which has a key. A distributed one
/// is never refused, so that all partitions have the same clock.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Clock(value) = &command.value else {
        unreachable!("a CLOCK command carries a clock");
    };
    let is_distributed = command.key.is_some();
    let setting = match command.intent {
        Intent::Clock(ClockIntent::Pin) => Some(Setting::At(value.time)),
        Intent::Clock(ClockIntent::Add) if is_distributed => Some(Setting::Ahead(value.offset)),
        Intent::Clock(ClockIntent::Add) => Some(moved(clock::setting(p.txn)?, value.offset)),
        _ => None,
    };
    let setting = setting.filter(|setting| *setting != Setting::Ahead(0));
    // The other partitions are told the outcome, whatever the client asked for.
    let (intent, event, value) = match setting {
        None => (
            ClockIntent::Reset,
            ClockIntent::Resetted,
            values::Clock::default(),
        ),
        Some(Setting::At(time)) => {
            let value = values::Clock { time, offset: 0 };
            (ClockIntent::Pin, ClockIntent::Pinned, value)
        }
        Some(Setting::Ahead(offset)) => {
            let added = if is_distributed { 0 } else { value.offset };
            let time = p.now().saturating_add(added);
            (
                ClockIntent::Add,
                ClockIntent::Added,
                values::Clock { time, offset },
            )
        }
    };
    if !is_distributed && let Err(rejection) = check(p, setting.map(|_| value.time)) {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = match is_distributed {
        true => command.key,
        false => p.next_key()?,
    };
    clock::set(p.txn, setting);
    p.outcome.sets_clock = true;
    p.event(key, event, value);
    p.respond(key, event, value);
    if is_distributed {
        return distribution::acknowledge(p, command);
    }
    let others = distribution::others(p)?;
    distribution::distribute(p, &Command::new(key, intent, value), &others)
}

/// The clock after time was added: one that stands goes on standing.
fn moved(setting: Option<Setting>, added: i64) -> Setting {
    match setting {
        None => Setting::Ahead(added),
        Some(Setting::At(time)) => Setting::At(time.saturating_add(added)),
        Some(Setting::Ahead(ahead)) => Setting::Ahead(ahead.saturating_add(added)),
    }
}

fn check(p: &Processing, shown: Option<i64>) -> std::result::Result<(), Rejection> {
    if !p.config.controls_clock {
        let reason = "Expected a clock that clients may set, but zeebe.clock.controlled is false. \
                      Set it to true on all brokers of a test system";
        return Err(Rejection::invalid_state(reason));
    }
    match shown {
        Some(time) if !(0..=CLOCK_MAX_MS).contains(&time) => {
            Err(Rejection::invalid_argument(format!(
                "Expected a time from 0 to {CLOCK_MAX_MS} (the year 9999) in milliseconds since 1970, but found {time}"
            )))
        }
        _ => Ok(()),
    }
}
