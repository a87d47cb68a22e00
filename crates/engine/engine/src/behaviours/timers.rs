//! Timers: their due dates and repetitions.

use skep_bpmn::model::{Timer as TimerModel, TimerSource, Trigger};
use skep_bpmn::timer::{Cycle, Date, Duration, TimeZone, TimerError};
use skep_feel::{Expression, Value, Zone};
use skep_protocol::{Key, TimerIntent, values};

use crate::behaviours::incidents::{Step, Stop};
use crate::behaviours::{expressions, subscriptions};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::timers;

/// The due date of a cycle whose next time could not be evaluated: 9999-01-01. Its timer keeps the
/// last due date and the remaining repetitions.
pub(crate) const STALLED: i64 = 253_370_764_800_000;

/// Due date and repetitions of a timer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Schedule {
    /// In epoch milliseconds.
    pub due_date: i64,
    /// Remaining repetitions, including the next one; -1 for no limit.
    pub repetitions: i32,
    /// The start date of a cycle, if it has passed.
    pub missed_start: Option<i64>,
}

/// The first due date of an element instance's timer; `None` if it is never due.
pub(crate) fn schedule(
    p: &mut Processing,
    scope: Key,
    timer: &TimerModel,
) -> Step<Option<Schedule>> {
    let (now, zone) = (p.now(), p.config.time_zone.clone());
    evaluate(p, scope, timer, |it| schedule_from(timer, it, now, &zone))
}

/// Evaluates a timer's expression, if it has one, and reads the result.
fn evaluate<T>(
    p: &mut Processing,
    scope: Key,
    timer: &TimerModel,
    read: impl FnOnce(Option<&Value>) -> Times<T>,
) -> Step<T> {
    let evaluation = expression(timer).map(|it| expressions::evaluate(p, scope, it));
    let evaluation = evaluation.transpose()?;
    read(evaluation.as_ref().map(|it| &it.value))
        .map_err(|message| expressions::invalid(message, evaluation.as_ref()))
}

/// The first due date of a timer that is evaluated without an instance; `None` if it is never due.
pub(crate) fn schedule_without_instance(
    p: &Processing,
    timer: &TimerModel,
) -> Result<Times<Option<Schedule>>> {
    let value = value_without_instance(p, timer, p.now())?;
    Ok(value.and_then(|value| schedule_from(timer, value.as_ref(), p.now(), &p.config.time_zone)))
}

/// What identifies a timer whose times do not depend on when its process is deployed.
pub(crate) fn anchor(p: &Processing, timer: &TimerModel) -> Result<Option<[i64; 5]>> {
    // The second evaluation tells a time that happens to be the present from `now()`.
    for now in [p.now(), p.now() + 1] {
        let Ok(value) = value_without_instance(p, timer, now)? else {
            break;
        };
        let anchor = match timer {
            TimerModel::Duration(_) => None,
            TimerModel::Date(source) => date(source, value.as_ref(), &p.config.time_zone)
                .ok()
                .map(|date| [date, 1, 0, 0, 0]),
            TimerModel::Cycle(source) => cycle(source, value.as_ref())
                .ok()
                .and_then(|it| it.anchor()),
        };
        // An expression such as `now() + duration("PT1H")` means another time in each version.
        if anchor.is_none_or(|[start, ..]| value.is_none() || reads_variables(timer) || start < now)
        {
            return Ok(anchor);
        }
    }
    Ok(None)
}

fn value_without_instance(
    p: &Processing,
    timer: &TimerModel,
    now: i64,
) -> Result<Times<Option<Value>>> {
    match expression(timer)
        .map(|it| expressions::evaluate_without_instance(p, it, now))
        .transpose()
    {
        Ok(evaluation) => Ok(Ok(evaluation.map(|it| it.value))),
        Err(Stop::Incident(failure)) => Ok(Err(failure.message)),
        Err(Stop::State(error)) => Err(error),
    }
}

/// Whether the times of a start event depend on cluster variables.
pub(crate) fn reads_variables(timer: &TimerModel) -> bool {
    expression(timer).is_some_and(Expression::needs_variables)
}

/// The expression that has to be evaluated for a timer.
fn expression(timer: &TimerModel) -> Option<&Expression> {
    match timer {
        TimerModel::Duration(TimerSource::Expression(expression))
        | TimerModel::Date(TimerSource::Expression(expression))
        | TimerModel::Cycle(TimerSource::Expression(expression)) => Some(expression),
        TimerModel::Duration(TimerSource::Static(_))
        | TimerModel::Date(TimerSource::Static(_))
        | TimerModel::Cycle(TimerSource::Static(_)) => None,
    }
}

/// The times of a timer, or why its expression has no valid result.
type Times<T> = std::result::Result<T, String>;

fn schedule_from(
    timer: &TimerModel,
    value: Option<&Value>,
    now: i64,
    zone: &TimeZone,
) -> Times<Option<Schedule>> {
    Ok(match timer {
        TimerModel::Duration(source) => once(duration(source, value)?.due_after(now, zone)),
        TimerModel::Date(source) => once(date(source, value, zone)?),
        TimerModel::Cycle(source) => repeated(&cycle(source, value)?, now, zone),
    })
}

fn once(due_date: i64) -> Option<Schedule> {
    Some(Schedule {
        due_date,
        repetitions: 1,
        missed_start: None,
    })
}

fn repeated(cycle: &Cycle, now: i64, zone: &TimeZone) -> Option<Schedule> {
    let due_date = cycle.first_due(now, zone)?;
    Some(Schedule {
        due_date,
        repetitions: cycle.repetitions(),
        missed_start: cycle
            .anchor()
            .map(|[start, ..]| start)
            .filter(|start| *start < now),
    })
}

/// Reads the result of an expression, or returns the static value known since the deployment.
fn read<T: Clone>(
    source: &TimerSource<T>,
    value: Option<&Value>,
    read: impl Fn(&Value) -> std::result::Result<T, NotATime>,
) -> Times<T> {
    let expression = match source {
        TimerSource::Static(time) => return Ok(time.clone()),
        TimerSource::Expression(expression) => expression,
    };
    let value = value.expect("an expression is evaluated before its value is read");
    read(value).map_err(|error| match error {
        NotATime::OfType(expected) => format!(
            "Expected result of the expression '{}' to be one of {expected}, but was '{}'.",
            expression.source(),
            value.type_name()
        ),
        NotATime::Invalid(error) => format!(
            "Invalid result of the expression '{}': {error}",
            expression.source()
        ),
    })
}

/// Why a value is not a time.
enum NotATime {
    /// Its type is none of these.
    OfType(&'static str),
    /// It has the right type, but is invalid.
    Invalid(String),
}

impl From<TimerError> for NotATime {
    fn from(error: TimerError) -> NotATime {
        NotATime::Invalid(error.to_string())
    }
}

fn duration(source: &TimerSource<Duration>, value: Option<&Value>) -> Times<Duration> {
    read(source, value, |value| {
        let text = match value {
            Value::String(text) => text.to_string(),
            Value::DaysTimeDuration(duration) => {
                return Ok(Duration::parse(&duration.to_string())?.with_exact_days());
            }
            Value::YearsMonthsDuration(duration) => duration.to_string(),
            _ => return Err(NotATime::OfType("'[DURATION, PERIOD, STRING]'")),
        };
        Ok(Duration::parse(&text)?)
    })
}

/// In epoch milliseconds.
fn date(source: &TimerSource<Date>, value: Option<&Value>, zone: &TimeZone) -> Times<i64> {
    if let (TimerSource::Expression(expression), Some(Value::DateTime(time))) = (source, value) {
        return time
            .epoch_millis_in(&Zone::Region(zone.clone()))
            .ok_or_else(|| {
                format!(
                    "Invalid result of the expression '{}': it is outside of the calendar",
                    expression.source()
                )
            });
    }
    let date = read(source, value, |value| match value {
        Value::String(text) => Ok(Date::parse(text)?),
        _ => Err(NotATime::OfType("'[DATE_TIME, STRING]'")),
    })?;
    Ok(date.due_ms())
}

fn cycle(source: &TimerSource<Cycle>, value: Option<&Value>) -> Times<Cycle> {
    read(source, value, |value| match value {
        Value::String(text) => Ok(Cycle::parse(text)?),
        _ => Err(NotATime::OfType("'STRING'")),
    })
}

/// Writes TIMER CREATED for an event of an element instance.
pub(crate) fn create(
    p: &mut Processing,
    owner: &ElementInstance,
    target: &str,
    schedule: Schedule,
) -> Result<()> {
    let timer = values::Timer {
        element_instance_key: owner.key.0,
        process_instance_key: owner.process_instance_key.0,
        process_definition_key: owner.process.key.0,
        target_element_id: target.to_owned(),
        ..values::Timer::default()
    };
    set(p, timer, schedule)
}

/// Writes TIMER CREATED.
pub(crate) fn set(p: &mut Processing, timer: values::Timer, schedule: Schedule) -> Result<()> {
    let timer = values::Timer {
        due_date: schedule.due_date,
        repetitions: schedule.repetitions,
        planned_date: schedule.missed_start,
        ..timer
    };
    insert(p, timer)
}

/// Writes TIMER CREATED for a timer that has its times.
pub(crate) fn insert(p: &mut Processing, timer: values::Timer) -> Result<()> {
    let key = p.next_key()?;
    timers::create(p.txn, key, &timer);
    p.event(key, TimerIntent::Created, timer);
    Ok(())
}

/// Creates the next timer of an element instance after one was due, if it repeats.
pub(crate) fn create_next(
    p: &mut Processing,
    owner: &ElementInstance,
    timer: &values::Timer,
) -> Step<()> {
    match remainder(timer) {
        Some(rest) => continue_cycle(p, owner, rest),
        None => Ok(()),
    }
}

/// What is left of a cycle after a timer was due, without a due date yet.
fn remainder(timer: &values::Timer) -> Option<values::Timer> {
    let repetitions = match timer.repetitions {
        Cycle::INFINITE => Cycle::INFINITE,
        ..=1 => return None,
        repetitions => repetitions - 1,
    };
    Some(values::Timer {
        repetitions,
        due_date: STALLED,
        planned_date: timer.planned_date.or(Some(timer.due_date)),
        ..timer.clone()
    })
}

fn continue_cycle(p: &mut Processing, owner: &ElementInstance, rest: values::Timer) -> Step<()> {
    let event = owner.process.element_by_id(&rest.target_element_id);
    let Some(Trigger::Timer(model @ TimerModel::Cycle(source))) = event.and_then(|it| it.trigger())
    else {
        return Ok(());
    };
    let cycle = evaluate(p, owner.key, model, |value| cycle(source, value));
    set_next(p, cycle.as_ref().ok(), rest)?;
    cycle.map(drop)
}

/// Creates the next timer of a cycle, which stalls if the cycle is unknown.
fn set_next(p: &mut Processing, cycle: Option<&Cycle>, rest: values::Timer) -> Result<()> {
    let Some(cycle) = cycle else {
        return insert(p, rest);
    };
    match cycle.next_due(rest.planned_date(), p.now(), &p.config.time_zone) {
        Some(due_date) => insert(
            p,
            values::Timer {
                due_date,
                planned_date: None,
                ..rest
            },
        ),
        None => Ok(()),
    }
}

/// Continues the stalled cycles of an element instance, whose incident had this message.
pub(crate) fn resume_cycles(
    p: &mut Processing,
    owner: &ElementInstance,
    message: &str,
) -> Step<()> {
    if owner.state != ElementState::Activated {
        return Ok(());
    }
    let all = timers::of_owner(p.txn, owner.key)?;
    let stalled: Vec<_> = all
        .iter()
        .filter(|(_, it)| it.due_date == STALLED && it.planned_date.is_some())
        .collect();
    for (key, timer) in &stalled {
        timers::delete(p.txn, *key, timer);
        p.event(*key, TimerIntent::Canceled, timer.clone());
        continue_cycle(p, owner, timer.clone())?;
    }
    if !stalled.is_empty() || owner.interrupted_by.is_some() {
        return Ok(());
    }
    // Up to 0.2.0, a failed cycle kept no timer.
    for event in subscriptions::events(owner) {
        if let Some(Trigger::Timer(model @ TimerModel::Cycle(source))) = event.trigger()
            && expression(model).is_some_and(|it| message.contains(&format!("'{}'", it.source())))
            && all.iter().all(|(_, it)| *it.target_element_id != *event.id)
        {
            let cycle = evaluate(p, owner.key, model, |value| cycle(source, value))?;
            if let Some(rest) = estimate_rest(&cycle, p.now(), &p.config.time_zone) {
                create(p, owner, &event.id, rest)?;
            }
        }
    }
    Ok(())
}

/// The rest of a cycle that has fired, but whose progress is unknown. With a start date, these are
/// its future times.
pub(crate) fn estimate_rest(cycle: &Cycle, now: i64, zone: &TimeZone) -> Option<Schedule> {
    let (passed, due_date) = cycle.position(now, zone).or_else(|| {
        Some((
            i64::from(cycle.anchor().is_none()),
            cycle.first_due(now, zone)?,
        ))
    })?;
    let repetitions = match cycle.repetitions() {
        Cycle::INFINITE => Cycle::INFINITE,
        all => i32::try_from(i64::from(all) - passed)
            .ok()
            .filter(|left| *left > 0)?,
    };
    Some(Schedule {
        due_date,
        repetitions,
        missed_start: None,
    })
}

/// The cycle of a start event, if it has a valid one.
pub(crate) fn cycle_without_instance(p: &Processing, timer: &TimerModel) -> Result<Option<Cycle>> {
    let TimerModel::Cycle(source) = timer else {
        return Ok(None);
    };
    Ok(value_without_instance(p, timer, p.now())?
        .and_then(|value| cycle(source, value.as_ref()))
        .ok())
}

/// Creates the next timer of a start event after one was due, if it repeats. Returns why it stalls.
pub(crate) fn create_next_without_instance(
    p: &mut Processing,
    model: &TimerModel,
    timer: &values::Timer,
) -> Result<Option<String>> {
    let (TimerModel::Cycle(source), Some(rest)) = (model, remainder(timer)) else {
        return Ok(None);
    };
    let cycle =
        value_without_instance(p, model, p.now())?.and_then(|value| cycle(source, value.as_ref()));
    set_next(p, cycle.as_ref().ok(), rest)?;
    Ok(cycle.err())
}

/// Writes TIMER CANCELED for an owner's timers of the selected events.
pub(crate) fn cancel_where(
    p: &mut Processing,
    owner: Key,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<()> {
    for (key, timer) in timers::of_owner(p.txn, owner)? {
        if !is_meant(&timer.target_element_id) {
            continue;
        }
        timers::delete(p.txn, key, &timer);
        p.event(key, TimerIntent::Canceled, timer);
    }
    Ok(())
}
