//! Every value that is written to a variable, by `string()` or by `to json()` is read back.
//!
//! As in Zeebe, a written duration has whole seconds and a fraction has the precision of a double.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use jiff::Timestamp;
use jiff::tz::TimeZone;
use proptest::prelude::*;
use skep_feel::{
    Date, DateTime, DaysTimeDuration, Environment, Expression, Time, Value, YearsMonthsDuration,
    Zone,
};

fn evaluate(source: &str, value: &Value) -> Value {
    let scope = |name: &str| match name {
        "stored" => Some(Value::from_json(&value.to_json()).unwrap()),
        _ => Some(value.clone()),
    };
    let expression = Expression::parse(source).unwrap();
    let environment = Environment::at_epoch_millis(0, 0);
    expression.evaluate(&scope, &environment).unwrap().value
}

fn assert_read_back(function: &str, value: &Value) {
    let written = value.to_json();
    for text in ["stored", "string(x)", "from json(to json(x))"] {
        // As in Zeebe, `to json` omits the region of a time, and writes no months as `P0D`.
        let is_lossy = written == r#""P0Y""# || function == "time" && written.contains('@');
        if is_lossy && text.contains("to json") {
            continue;
        }
        let read = evaluate(
            &format!("[{function}({text}), {function}({text}) = x]"),
            value,
        );
        assert_eq!(read.to_json(), format!("[{written},true]"), "{text}");
    }
}

fn regions() -> Vec<TimeZone> {
    let names = jiff::tz::db().available();
    names
        .map(|name| TimeZone::get(name.as_str()).unwrap())
        .collect()
}

fn dates() -> impl Strategy<Value = Date> {
    let years = prop_oneof![1800..2100, -2..2, 9998..10_002, -999_999_999..=999_999_999];
    (years, 1..=12u8, 1..=31u8).prop_filter_map("no date", |(y, m, d)| Date::new(y, m, d))
}

fn times() -> impl Strategy<Value = Time> {
    let zones = prop_oneof![
        Just(Zone::Local),
        Just(Zone::Offset(0)),
        (-64_800..=64_800).prop_map(Zone::Offset),
        // As in Java, the region `GMT+0` is read as `GMT`.
        proptest::sample::select(regions())
            .prop_map(|it| Zone::parse(it.iana_name().unwrap()).unwrap()),
    ];
    let nanos = prop_oneof![Just(0), Just(120_000_000), 0..1_000_000_000u32];
    (
        0..24u8,
        0..60u8,
        prop_oneof![Just(0), 0..60u8],
        nanos,
        zones,
    )
        .prop_map(|(h, m, s, nanos, zone)| Time::new(h, m, s, nanos, zone).unwrap())
}

fn numbers() -> impl Strategy<Value = Value> {
    let texts = prop_oneof![
        "-?[1-9][0-9]{0,33}",
        "-?[1-9][0-9]{0,14}e-?[0-9]{1,3}",
        proptest::num::f64::NORMAL.prop_map(|double| format!("{double:e}")),
    ];
    texts.prop_map(|text| Value::Number(text.parse().unwrap()))
}

fn json_values() -> impl Strategy<Value = Value> {
    let scalars = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::Boolean),
        "(?s).{0,12}".prop_map(Value::from),
        numbers(),
    ];
    scalars.prop_recursive(3, 24, 4, |inner| {
        let entry = ("(?s).{0,4}".prop_map(Into::into), inner.clone());
        prop_oneof![
            proptest::collection::vec(inner, 0..4).prop_map(|items| Value::list(items).unwrap()),
            proptest::collection::vec(entry, 0..4).prop_map(|all| Value::context(all).unwrap()),
        ]
    })
}

proptest! {
    #[test]
    fn dates_and_times_are_read_back(date in dates(), time in times()) {
        assert_read_back("date", &Value::Date(date));
        assert_read_back("time", &Value::from(time.clone()));
        assert_read_back("date and time", &Value::from(DateTime::new(date, time)));
    }

    #[test]
    fn durations_are_read_back(amount in prop_oneof![-30..30i64, any::<i64>()]) {
        let days = DaysTimeDuration::from_seconds(amount);
        assert_read_back("duration", &Value::DaysTimeDuration(days));
        let months = YearsMonthsDuration::from_months(amount);
        assert_read_back("duration", &Value::YearsMonthsDuration(months));
    }

    #[test]
    fn numbers_are_read_back_from_strings(number in numbers()) {
        assert_eq!(evaluate("number(string(x)) = x", &number).to_json(), "true");
    }

    #[test]
    fn json_values_are_read_back(value in json_values()) {
        let read = evaluate("[stored = x, from json(to json(x)) = x]", &value);
        assert_eq!(read.to_json(), "[true,true]");
    }
}

#[test]
fn now_is_read_back_in_every_zone_around_clock_changes() {
    let winter: Timestamp = "2027-01-05T10:00:00Z".parse().unwrap();
    let regions = regions();
    assert!(regions.len() > 500);
    for zone in regions {
        let changes = zone.preceding(winter).take(2).map(|it| it.timestamp());
        for second in changes.chain([winter]).map(Timestamp::as_second) {
            for second in [second - 1, second] {
                let now = Timestamp::from_second(second).unwrap();
                let now = DateTime::from_zoned(&now.to_zoned_datetime(zone.clone()));
                assert_eq!(now.epoch_millis(), Some(second * 1000), "{now:?}");
                assert_read_back("date and time", &Value::from(now));
            }
        }
    }
}

#[test]
fn expressions_read_the_formats_of_the_apis() {
    for text in [
        "2027-01-05T10:00Z[UTC]",
        "2027-01-05T10:00:00Z[Europe/London]",
        "2027-01-05T10:00:00Z[Europe/Berlin]",
        "2027-01-05T11:00:00[Europe/Berlin]",
        "2027-01-05T11:00:00+01:00@Europe/Berlin",
        "2027-01-05T11:00+01:00[GMT+01:00]",
        "2027-01-05T11:00:00.000+0100",
        "2027-01-05 11:00:00+01",
        "20270105t100000z",
    ] {
        let source = r#"date and time(x) - @"2027-01-05T10:00:00Z""#;
        assert_eq!(
            evaluate(source, &Value::from(text)).to_json(),
            "\"P0D\"",
            "{text}"
        );
    }
}
