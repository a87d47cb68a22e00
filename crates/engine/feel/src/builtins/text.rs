//! Converts values to text for `string()` and `to json()`.

use std::fmt::Write;

use crate::dialect::Dialect;
use crate::json::write_string;
use crate::temporal::{Time, Zone, zeebe};
use crate::value::Value;

/// Writes a value that is not a string. The recursion is as deep as the value is nested.
pub(super) fn write(dialect: Dialect, value: &Value, out: &mut String) {
    match value {
        Value::List(list) => {
            out.push('[');
            for (at, item) in list.items().iter().enumerate() {
                separate(at, out);
                write(dialect, item, out);
            }
            out.push(']');
        }
        Value::Context(context) => {
            out.push('{');
            for (at, (key, item)) in context.entries().iter().enumerate() {
                separate(at, out);
                write_key(dialect, key, out);
                write(dialect, item, out);
            }
            out.push('}');
        }
        Value::Range(range) => {
            out.push(if range.start.included { '[' } else { '(' });
            write_end(dialect, &range.start.value, out);
            out.push_str("..");
            write_end(dialect, &range.end.value, out);
            out.push(if range.end.included { ']' } else { ')' });
        }
        Value::String(text) => write_quoted(dialect, text, out),
        plain => write_plain(dialect, plain, out).expect("writing to a String can't fail"),
    }
}

/// Writes JSON. Other than in a variable, a number keeps its decimal places, and what JSON does not
/// know is a text. The recursion is as deep as the value is nested.
pub(super) fn write_json(dialect: Dialect, value: &Value, out: &mut String) {
    match value {
        Value::List(list) => {
            out.push('[');
            for (at, item) in list.items().iter().enumerate() {
                if at > 0 {
                    out.push(',');
                }
                write_json(dialect, item, out);
            }
            out.push(']');
        }
        Value::Context(context) => {
            out.push('{');
            for (at, (key, item)) in context.entries().iter().enumerate() {
                if at > 0 {
                    out.push(',');
                }
                write_string(out, key);
                out.push(':');
                write_json(dialect, item, out);
            }
            out.push('}');
        }
        scalar => write_scalar(dialect, scalar, out),
    }
}

/// Apart from the recursion, whose stack frames stay small.
#[inline(never)]
fn write_scalar(dialect: Dialect, value: &Value, out: &mut String) {
    match value {
        Value::Number(number) => number
            .write_with_scale(out)
            .expect("writing to a String can't fail"),
        Value::Time(time) => {
            let zone = time.offset_seconds().map_or(Zone::Local, Zone::Offset);
            write_string(out, &Time::clone(time).with_zone(zone).to_string());
        }
        Value::DaysTimeDuration(duration) => write_string(out, &zeebe::java_duration(*duration)),
        Value::YearsMonthsDuration(duration) => write_string(out, &zeebe::java_period(*duration)),
        Value::Range(_) | Value::Function(_) => {
            let mut text = String::new();
            write(dialect, value, &mut text);
            write_string(out, &text);
        }
        plain => plain.write_json(out),
    }
}

fn separate(at: usize, out: &mut String) {
    if at > 0 {
        out.push_str(", ");
    }
}

/// Zeebe's text is meant for people: quotes inside quotes are not escaped.
fn write_quoted(dialect: Dialect, text: &str, out: &mut String) {
    out.push('"');
    match dialect {
        Dialect::Zeebe => out.push_str(text),
        Dialect::Standard => out.push_str(&text.replace('\\', "\\\\").replace('"', "\\\"")),
    }
    out.push('"');
}

fn write_key(dialect: Dialect, key: &str, out: &mut String) {
    let plain = |c: char| c.is_alphanumeric() || c == '_' || c == ' ';
    if dialect == Dialect::Zeebe {
        out.push_str(key);
        out.push(':');
        return;
    }
    if !key.is_empty() && key.chars().all(plain) {
        out.push_str(key);
    } else {
        write_quoted(dialect, key, out);
    }
    out.push_str(": ");
}

fn write_end(dialect: Dialect, value: &Value, out: &mut String) {
    if !value.is_null() {
        write(dialect, value, out);
    }
}

fn write_plain(dialect: Dialect, value: &Value, out: &mut String) -> std::fmt::Result {
    match (dialect, value) {
        (_, Value::Boolean(value)) => write!(out, "{value}"),
        (Dialect::Zeebe, Value::Number(value)) => value.write_with_scale(out),
        (_, Value::Number(value)) => write!(out, "{value}"),
        (Dialect::Zeebe, Value::Date(value)) => zeebe::write_date(*value, out),
        (_, Value::Date(value)) => write!(out, "{value}"),
        (_, Value::Time(value)) => write!(out, "{value}"),
        // Without its offset it would be read back as the first occurrence.
        (_, Value::DateTime(value)) if value.is_repeated() => zeebe::write_date_time(value, out),
        (Dialect::Zeebe, Value::DateTime(value)) => {
            zeebe::write_date(value.date(), out)?;
            write!(out, "T{}", value.time())
        }
        (_, Value::DateTime(value)) => write!(out, "{}T{}", value.date(), value.time()),
        (Dialect::Zeebe, Value::DaysTimeDuration(value)) => zeebe::write_days(*value, out),
        (_, Value::DaysTimeDuration(value)) => write!(out, "{value}"),
        (Dialect::Zeebe, Value::YearsMonthsDuration(value)) => zeebe::write_months(*value, out),
        (_, Value::YearsMonthsDuration(value)) => write!(out, "{value}"),
        (_, Value::Function(value)) => write!(out, "{value:?}"),
        _ => out.write_str("null"),
    }
}
