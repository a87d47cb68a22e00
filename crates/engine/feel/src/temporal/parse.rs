//! Parses temporal text: the lexical forms of XML Schema, with FEEL's `@Region/City`.
//!
//! Every function returns `None` for text that does not have the right form or is not a real date
//! or time.

use super::{Date, DateTime, DaysTimeDuration, Time, YearsMonthsDuration, Zone};
use crate::dialect::Dialect;
use crate::value::Value;

/// Maximum length of a temporal value; a longer text is rejected without parsing.
const TEXT_BYTES_MAX: usize = 128;

struct Reader<'a> {
    rest: &'a str,
}

impl<'a> Reader<'a> {
    fn eat(&mut self, c: char) -> Option<()> {
        self.rest = self.rest.strip_prefix(c)?;
        Some(())
    }

    /// Between `min` and `max` digits.
    fn digits(&mut self, min: usize, max: usize) -> Option<&'a str> {
        let length = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        if length < min || length > max {
            return None;
        }
        let (digits, rest) = self.rest.split_at(length);
        self.rest = rest;
        Some(digits)
    }

    fn two(&mut self) -> Option<u8> {
        let (digits, rest) = self.rest.split_at_checked(2)?;
        if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        self.rest = rest;
        digits.parse().ok()
    }

    fn date(&mut self) -> Option<Date> {
        let negative = self.eat('-').is_some();
        let digits = self.digits(4, 9)?;
        // XML Schema allows no leading zero in a year with more than four digits.
        if digits.len() > 4 && digits.starts_with('0') {
            return None;
        }
        let year: i32 = digits.parse().ok()?;
        self.eat('-')?;
        let month = self.two()?;
        self.eat('-')?;
        let day = self.two()?;
        Date::new(if negative { -year } else { year }, month, day)
    }

    fn time(&mut self) -> Option<Time> {
        let hour = self.two()?;
        self.eat(':')?;
        let minute = self.two()?;
        let second = if self.eat(':').is_some() {
            self.two()?
        } else {
            0
        };
        let nanos = if self.eat('.').is_some() {
            self.fraction()?
        } else {
            0
        };
        let zone = self.zone()?;
        Time::new(hour, minute, second, nanos, zone)
    }

    /// The end of the day, `24:00:00`; for a time without a date it stands for the beginning.
    fn midnight(&mut self) -> Option<Time> {
        let mut ahead = Reader {
            rest: self.rest.strip_prefix("24:00")?,
        };
        if let Some(rest) = ahead.rest.strip_prefix(":00") {
            ahead.rest = rest;
        }
        let zone = ahead.zone()?;
        ahead.end()?;
        self.rest = "";
        Time::new(0, 0, 0, 0, zone)
    }

    /// A fraction of a second; digits after nanoseconds are cut off.
    fn fraction(&mut self) -> Option<u32> {
        let digits = self.digits(1, TEXT_BYTES_MAX)?;
        let kept = &digits[..digits.len().min(9)];
        let value: u32 = kept.parse().ok()?;
        Some(value * 10u32.pow(9 - kept.len() as u32))
    }

    fn zone(&mut self) -> Option<Zone> {
        match self.rest.chars().next() {
            None => Some(Zone::Local),
            Some('Z' | 'z') => {
                self.rest = &self.rest[1..];
                self.region_or(Zone::Offset(0))
            }
            Some('@') => {
                let zone = Zone::parse(&self.rest[1..])?;
                self.rest = "";
                Some(zone)
            }
            Some(sign @ ('+' | '-')) => {
                self.rest = &self.rest[1..];
                let seconds = self.offset()?;
                let zone = Zone::offset(if sign == '-' { -seconds } else { seconds })?;
                self.region_or(zone)
            }
            Some(_) => None,
        }
    }

    /// Java's format has the region in brackets after the offset: `+01:00[Europe/Berlin]`.
    fn region_or(&mut self, offset: Zone) -> Option<Zone> {
        let Some(name) = self.rest.strip_prefix('[') else {
            return Some(offset);
        };
        self.rest = "";
        Zone::parse(name.strip_suffix(']')?)
    }

    fn offset(&mut self) -> Option<i32> {
        let hours = i32::from(self.two()?);
        self.eat(':')?;
        let minutes = i32::from(self.two()?);
        let seconds = if self.eat(':').is_some() {
            i32::from(self.two()?)
        } else {
            0
        };
        (minutes < 60 && seconds < 60).then_some(hours * 3600 + minutes * 60 + seconds)
    }

    fn end(self) -> Option<()> {
        self.rest.is_empty().then_some(())
    }
}

fn reader(text: &str) -> Option<Reader<'_>> {
    (text.len() <= TEXT_BYTES_MAX).then_some(Reader { rest: text })
}

/// Removes the sign that Java writes before a year of more than four digits.
pub(super) fn without_plus(text: &str) -> &str {
    let is_long = |rest: &&str| rest.bytes().take_while(u8::is_ascii_digit).count() > 4;
    text.strip_prefix('+').filter(is_long).unwrap_or(text)
}

pub(crate) fn parse_date(text: &str, dialect: Dialect) -> Option<Date> {
    let mut reader = reader(match dialect {
        Dialect::Zeebe => without_plus(text),
        Dialect::Standard => text,
    })?;
    let date = reader.date()?;
    reader.end()?;
    Some(date)
}

pub(crate) fn parse_time(text: &str) -> Option<Time> {
    let mut reader = reader(text)?;
    let _ = reader.eat('T');
    let time = reader.midnight().or_else(|| reader.time())?;
    reader.end()?;
    Some(time)
}

pub(crate) fn parse_date_time(text: &str, dialect: Dialect) -> Option<DateTime> {
    match dialect {
        Dialect::Zeebe => DateTime::parse(text),
        Dialect::Standard => strict_date_time(text),
    }
}

/// If the text has an offset and a region, the offset determines the instant.
pub(super) fn strict_date_time(text: &str) -> Option<DateTime> {
    if let Some((head, name)) = text.split_once('[') {
        let instant = strict_date_time(head).filter(|it| matches!(it.zone(), Zone::Offset(_)))?;
        return instant.in_zone(Zone::parse(name.strip_suffix(']')?)?);
    }
    let mut reader = reader(text)?;
    let date = reader.date()?;
    reader.eat('T')?;
    // 24:00:00 is the end of the day, that is, midnight of the next day.
    let end_of_day = reader.rest.strip_prefix("24:00:00");
    if let Some(rest) = end_of_day {
        reader.rest = rest;
        let zone = reader.zone()?;
        reader.end()?;
        return Some(date.add_days(1)?.at_midnight().with_zone(zone));
    }
    let time = reader.time()?;
    reader.end()?;
    Some(DateTime::new(date, time))
}

/// Parses a duration of either type.
pub(crate) fn parse_duration(text: &str) -> Option<Value> {
    let mut reader = reader(text)?;
    let sign: i128 = if reader.eat('-').is_some() { -1 } else { 1 };
    reader.eat('P')?;
    let mut fields = DurationFields::default();
    while !reader.rest.is_empty() && !reader.rest.starts_with('T') {
        fields.date_field(&mut reader)?;
    }
    if reader.eat('T').is_some() {
        let before = fields.count;
        while !reader.rest.is_empty() {
            fields.time_field(&mut reader)?;
        }
        if fields.count == before {
            return None;
        }
    }
    fields.finish(sign)
}

/// Parses the further forms of Java's `Duration`: lower case, plus signs and a decimal comma.
pub(crate) fn parse_java_duration(text: &str) -> Option<Value> {
    let text = reader(text)?.rest.to_ascii_uppercase().replace(',', ".");
    let is_sign = |at: usize| match at {
        0 => text.starts_with("+P"),
        _ => {
            text[..at].ends_with(char::is_alphabetic)
                && text[at + 1..].starts_with(char::is_numeric)
        }
    };
    let kept = text
        .char_indices()
        .filter(|(at, c)| *c != '+' || !is_sign(*at));
    let plain: String = kept.map(|(_, c)| c).collect();
    parse_duration(&plain).filter(|value| matches!(value, Value::DaysTimeDuration(_)))
}

/// The amount of a field, which may have its own sign.
fn signed(reader: &mut Reader<'_>) -> Option<i128> {
    let negative = reader.eat('-').is_some();
    let amount: i128 = reader.digits(1, 19)?.parse().ok()?;
    Some(if negative { -amount } else { amount })
}

/// The fields of a duration; `rank` ensures that they are in order.
#[derive(Default)]
struct DurationFields {
    months: i128,
    nanos: i128,
    has_months: bool,
    has_time: bool,
    rank: u8,
    count: u8,
}

impl DurationFields {
    fn step(&mut self, rank: u8) -> Option<()> {
        if rank <= self.rank {
            return None;
        }
        self.rank = rank;
        self.count += 1;
        Some(())
    }

    fn date_field(&mut self, reader: &mut Reader<'_>) -> Option<()> {
        let amount = signed(reader)?;
        let unit = reader.rest.chars().next()?;
        reader.eat(unit)?;
        const DAY: i128 = 86_400 * 1_000_000_000;
        let (rank, months, nanos) = match unit {
            'Y' => (1, amount * 12, 0),
            'M' => (2, amount, 0),
            'D' => (4, 0, amount * DAY),
            _ => return None,
        };
        self.step(rank)?;
        self.has_months |= rank <= 2;
        self.has_time |= rank > 2;
        self.months += months;
        self.nanos += nanos;
        Some(())
    }

    fn time_field(&mut self, reader: &mut Reader<'_>) -> Option<()> {
        let negative = reader.rest.starts_with('-');
        let amount = signed(reader)?;
        let fraction = match reader.eat('.') {
            // XML Schema allows a point without digits here.
            Some(()) if reader.rest.starts_with('S') => Some(0),
            Some(()) => Some(reader.fraction()?),
            None => None,
        };
        let unit = reader.rest.chars().next()?;
        reader.eat(unit)?;
        let (rank, seconds) = match unit {
            'H' => (5, 3600),
            'M' => (6, 60),
            'S' => (7, 1),
            _ => return None,
        };
        if fraction.is_some() && unit != 'S' {
            return None;
        }
        self.step(rank)?;
        self.has_time = true;
        let fraction = i128::from(fraction.unwrap_or(0));
        self.nanos +=
            amount * seconds * 1_000_000_000 + if negative { -fraction } else { fraction };
        Some(())
    }

    fn finish(self, sign: i128) -> Option<Value> {
        match (self.has_months, self.has_time) {
            (true, false) => {
                let months = i64::try_from(sign * self.months).ok()?;
                Some(Value::YearsMonthsDuration(
                    YearsMonthsDuration::from_months(months),
                ))
            }
            (false, true) => {
                DaysTimeDuration::from_nanos(sign * self.nanos).map(Value::DaysTimeDuration)
            }
            // A mixture has no fixed length, so it is not a value in FEEL.
            _ => None,
        }
    }
}

/// Parses the content of an `@"…"` literal.
pub(crate) fn parse_literal(text: &str, dialect: Dialect) -> Option<Value> {
    if let Some(date) = parse_date(text, dialect) {
        return Some(Value::Date(date));
    }
    if let Some(date_time) = parse_date_time(text, dialect) {
        return Some(Value::from(date_time));
    }
    if let Some(time) = parse_time(text) {
        return Some(Value::from(time));
    }
    parse_duration(text)
}
