//! Writes temporal values like Zeebe: dates and times in Java's format, durations in whole seconds.

use std::fmt::{Result, Write};

use super::{Date, DateTime, DaysTimeDuration, Time, YearsMonthsDuration, Zone};

/// A year with more than four digits has a sign.
pub(crate) fn write_date(date: Date, out: &mut String) -> Result {
    if date.year() > 9999 {
        out.push('+');
    }
    write!(out, "{date}")
}

/// The format of variables: a local time omits seconds that are 0, and a fraction has three, six or
/// nine digits.
pub(crate) fn write_time(time: &Time, out: &mut String) -> Result {
    if !matches!(time.zone(), Zone::Local) {
        return write!(out, "{time}");
    }
    write!(out, "{:02}:{:02}", time.hour(), time.minute())?;
    let (second, nanos) = (time.second(), time.nanosecond());
    if second > 0 || nanos > 0 {
        write!(out, ":{second:02}")?;
    }
    match nanos {
        0 => Ok(()),
        _ if nanos % 1_000_000 == 0 => write!(out, ".{:03}", nanos / 1_000_000),
        _ if nanos % 1_000 == 0 => write!(out, ".{:06}", nanos / 1_000),
        _ => write!(out, ".{nanos:09}"),
    }
}

/// The format of variables: `2024-07-01T14:30:00+02:00[Europe/Berlin]`.
pub(crate) fn write_date_time(moment: &DateTime, out: &mut String) -> Result {
    if moment.date().year() > 9999 {
        out.push('+');
    }
    write!(out, "{moment}")?;
    match moment.zone().name() {
        Some(region) => write!(out, "[{region}]"),
        None => Ok(()),
    }
}

pub(crate) fn write_days(duration: DaysTimeDuration, out: &mut String) -> Result {
    // Rounded down, as in Java.
    let seconds = duration.total_nanos().div_euclid(1_000_000_000);
    if seconds == 0 {
        return out.write_str("P0D");
    }
    let size = seconds.unsigned_abs();
    out.push_str(if seconds < 0 { "-P" } else { "P" });
    write_field(size / 86_400, 'D', out)?;
    if !size.is_multiple_of(86_400) {
        out.push('T');
        write_field(size / 3600 % 24, 'H', out)?;
        write_field(size / 60 % 60, 'M', out)?;
        write_field(size % 60, 'S', out)?;
    }
    Ok(())
}

pub(crate) fn write_months(duration: YearsMonthsDuration, out: &mut String) -> Result {
    let months = duration.months();
    if months == 0 {
        return out.write_str("P0Y");
    }
    let size = u128::from(months.unsigned_abs());
    out.push_str(if months < 0 { "-P" } else { "P" });
    write_field(size / 12, 'Y', out)?;
    write_field(size % 12, 'M', out)
}

/// The format of Java's `Duration`: no days, and a sign for each field.
pub(crate) fn java_duration(duration: DaysTimeDuration) -> String {
    let seconds = duration.total_seconds();
    let mut text = format!(
        "PT{}{}",
        signed_field(seconds / 3600, 'H'),
        signed_field(seconds / 60 % 60, 'M')
    );
    let nanos = duration.total_nanos() % 60_000_000_000;
    if nanos != 0 || seconds == 0 {
        let sign = if nanos < 0 { "-" } else { "" };
        let rest = format!(
            "{sign}{}.{:09}",
            seconds.unsigned_abs() % 60,
            nanos.abs() % 1_000_000_000
        );
        text.push_str(rest.trim_end_matches('0').trim_end_matches('.'));
        text.push('S');
    }
    text
}

/// The format of Java's `Period`.
pub(crate) fn java_period(duration: YearsMonthsDuration) -> String {
    match duration.months() {
        0 => "P0D".to_owned(),
        months => format!(
            "P{}{}",
            signed_field(months / 12, 'Y'),
            signed_field(months % 12, 'M')
        ),
    }
}

fn signed_field(amount: i64, unit: char) -> String {
    match amount {
        0 => String::new(),
        _ => format!("{amount}{unit}"),
    }
}

/// A field that is 0 is omitted.
fn write_field(amount: u128, unit: char, out: &mut String) -> Result {
    match amount {
        0 => Ok(()),
        _ => write!(out, "{amount}{unit}"),
    }
}
