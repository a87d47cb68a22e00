//! Parsing of times, and due dates.

use jiff::Timestamp;

use super::*;

const UTC: TimeZone = TimeZone::UTC;

/// 2024-03-30T12:00:00Z, the day before the end of March in a leap year.
fn noon() -> i64 {
    Date::parse("2024-03-30T12:00:00Z").unwrap().due_ms()
}

fn at(text: &str) -> i64 {
    Date::parse(text).unwrap().due_ms()
}

#[test]
fn durations_are_counted_from_where_they_begin() {
    for (text, due) in [
        ("PT0S", "2024-03-30T12:00:00Z"),
        ("PT15M", "2024-03-30T12:15:00Z"),
        ("PT1.5S", "2024-03-30T12:00:01.500Z"),
        ("PT0,25S", "2024-03-30T12:00:00.250Z"),
        ("P1D", "2024-03-31T12:00:00Z"),
        ("P2W", "2024-04-13T12:00:00Z"),
        ("P1M", "2024-04-30T12:00:00Z"),
        ("P11M", "2025-02-28T12:00:00Z"),
        ("P1Y2M3DT4H5M6S", "2025-06-02T16:05:06Z"),
        ("-PT1H", "2024-03-30T11:00:00Z"),
        ("PT-1H", "2024-03-30T11:00:00Z"),
        ("-P1DT-1H", "2024-03-29T13:00:00Z"),
        ("PT-0.5S", "2024-03-30T11:59:59.500Z"),
        ("PT36H", "2024-04-01T00:00:00Z"),
    ] {
        assert_eq!(
            Duration::parse(text).unwrap().due_after(noon(), &UTC),
            at(due),
            "{text}"
        );
    }
}

#[test]
fn durations_beyond_the_calendar_are_due_at_its_end() {
    let end_ms = Timestamp::MAX.as_millisecond();
    assert_eq!(
        Duration::parse("P10000Y").unwrap().due_after(noon(), &UTC),
        end_ms
    );
    assert_eq!(
        Duration::parse("P1D").unwrap().due_after(i64::MAX, &UTC),
        end_ms
    );
    assert_eq!(
        Duration::parse("PT1H").unwrap().due_after(i64::MAX, &UTC),
        i64::MAX
    );
}

#[test]
fn invalid_durations_are_refused() {
    for text in [
        "",
        "P",
        "PT",
        "P1",
        "1D",
        "PT5",
        "P1H",
        "PT1D",
        "P1DT",
        "PT1H1H",
        "PT1M1H",
        "P1.5D",
        "PTS",
        "PT1.S",
        "PT.5S",
        "PT1.1234567890S",
        "P99999999Y",
        "PT99999999999999999999S",
        "P1DTT1H",
        "PT1Hä",
        "five minutes",
        "P١D",
    ] {
        assert!(Duration::parse(text).is_err(), "{text}");
    }
    let error = Duration::parse("5m").unwrap_err().to_string();
    let expected = "'5m' is no duration, such as PT15M or P1DT12H: it does not begin with P";
    assert_eq!(error, expected);
}

#[test]
fn dates_need_a_zone_or_an_offset() {
    for text in [
        "2024-03-30T12:00:00Z",
        "2024-03-30T12:00Z",
        "2024-03-30T14:00:00+02:00",
        "2024-03-30T13:00:00+01:00[Europe/Berlin]",
        "2024-03-30T13:00:00[Europe/Berlin]",
        "2024-03-30T13:00:00@Europe/Berlin",
        " 2024-03-30T12:00:00.000Z ",
    ] {
        assert_eq!(Date::parse(text).map(Date::due_ms), Ok(noon()), "{text}");
    }
    for text in [
        "",
        "2024-03-30",
        "2024-03-30T12:00:00",
        "2024-02-30T12:00:00Z",
        "tomorrow",
        "@",
    ] {
        assert!(Date::parse(text).is_err(), "{text}");
    }
}

#[test]
fn intervals_repeat_without_drift() {
    let cycle = Cycle::parse("R3/PT10S").unwrap();
    assert_eq!(cycle.repetitions(), 3);
    let first = cycle.first_due(noon(), &UTC).unwrap();
    assert_eq!(first, noon() + 10_000);
    // The second repetition is due ten seconds after the first was due, even if the first was
    // triggered late.
    assert_eq!(
        cycle.next_due(first, first + 7_000, &UTC),
        Some(first + 10_000)
    );
    assert_eq!(
        Cycle::parse("R/PT10S").unwrap().repetitions(),
        Cycle::INFINITE
    );
    assert_eq!(
        Cycle::parse("R-1/PT10S").unwrap().repetitions(),
        Cycle::INFINITE
    );
    assert_eq!(
        Cycle::parse("R0/PT10S").unwrap().first_due(noon(), &UTC),
        None
    );
}

#[test]
fn an_overdue_interval_is_not_made_up_for() {
    for (text, late_ms, next_ms) in [
        ("R/PT10S", 9_999, 10_000),
        ("R/PT10S", 10_000, 20_000),
        ("R3/PT10S", 35_000, 45_000),
        ("R/P1D", 90_000_000, 176_400_000),
        // A zero interval is allowed here because the cycle ends.
        ("R3/PT0S", 5_000, 5_000),
    ] {
        let cycle = Cycle::parse(text).unwrap();
        let next = cycle.next_due(noon(), noon() + late_ms, &UTC);
        assert_eq!(next, Some(noon() + next_ms), "{text} {late_ms}");
    }
}

/// The next due dates after a time, as local times.
fn times(cycle: &str, zone: &str, after: &str, count: usize) -> Vec<String> {
    let (cycle, zone) = (Cycle::parse(cycle).unwrap(), TimeZone::get(zone).unwrap());
    let first = cycle.first_due(at(after), &zone);
    std::iter::successors(first, |&due| cycle.next_due(due, due, &zone))
        .take(count)
        .map(|due| {
            let time = Timestamp::from_millisecond(due).unwrap();
            let zoned = time.to_zoned_datetime(zone.clone());
            zoned.strftime("%d %H:%M%:::z").to_string()
        })
        .collect()
}

#[test]
fn cron_ranges_wrap_around_in_the_date_fields() {
    for (range, list) in [
        ("* * FRI-MON", "* * FRI,SAT,SUN,MON"),
        ("? * 6-0", "? * SAT,SUN"),
        ("* * 3-2", "* * 1-7"),
        ("* * FRI-TUE/2", "* * FRI,SUN,TUE"),
        ("30-2 * *", "30,31,1,2 * *"),
        ("1 NOV-FEB *", "1 11,12,1,2 *"),
        ("1 11-4/2 *", "1 11,1,3 *"),
    ] {
        let parse = |date| Cycle::parse(&format!("0 0 0 {date}")).unwrap();
        let (wrapping, listed) = (parse(range), parse(list));
        let mut after = 0;
        for _ in 0..20 {
            let due = wrapping.first_due(after, &TimeZone::UTC);
            assert_eq!(due, listed.first_due(after, &TimeZone::UTC), "{range}");
            after = due.unwrap();
        }
    }
}

#[test]
fn cron_goes_by_the_clocks_of_its_time_zone() {
    let day = "2026-06-01T00:00:00Z";
    for (zone, expected) in [
        ("Asia/Tokyo", ["02 09:00+09", "03 09:00+09"]),
        ("America/New_York", ["01 09:00-04", "02 09:00-04"]),
        ("Asia/Kolkata", ["01 09:00+05:30", "02 09:00+05:30"]),
        ("UTC", ["01 09:00+00", "02 09:00+00"]),
    ] {
        assert_eq!(times("0 0 9 * * *", zone, day, 2), expected);
    }
}

#[test]
fn a_day_without_the_time_has_it_an_hour_later() {
    // On the 29th of March 2026, 02:00 in Berlin is 03:00.
    let before = "2026-03-28T00:00:00Z";
    for (cron, expected) in [
        (
            "0 30 2 * * *",
            ["28 02:30+01", "29 03:30+02", "30 02:30+02"],
        ),
        ("0 0 3 * * *", ["28 03:00+01", "29 03:00+02", "30 03:00+02"]),
        (
            "0 30 2 29 * *",
            ["29 03:30+02", "29 02:30+02", "29 02:30+02"],
        ),
    ] {
        assert_eq!(times(cron, "Europe/Berlin", before, 3), expected, "{cron}");
    }
    let half_hours = times("0 */30 * * * *", "Europe/Berlin", "2026-03-29T00:00:00Z", 4);
    assert_eq!(
        half_hours,
        ["29 01:30+01", "29 03:00+02", "29 03:30+02", "29 04:00+02"]
    );
    // If midnight does not exist, the day is not skipped.
    let cairo = times("0 0 0 * * *", "Africa/Cairo", "2026-04-23T00:00:00Z", 2);
    assert_eq!(cairo, ["24 01:00+03", "25 00:00+03"]);
}

#[test]
fn a_time_that_a_day_has_twice_comes_once() {
    // On the 25th of October 2026, 03:00 in Berlin is 02:00 again.
    let before = "2026-10-24T12:00:00Z";
    for (cron, expected) in [
        (
            "0 30 2 * * *",
            ["25 02:30+02", "26 02:30+01", "27 02:30+01"],
        ),
        ("0 0 3 * * *", ["25 03:00+01", "26 03:00+01", "27 03:00+01"]),
        (
            "0 0 2,3 * * *",
            ["25 02:00+02", "25 03:00+01", "26 02:00+01"],
        ),
    ] {
        assert_eq!(times(cron, "Europe/Berlin", before, 3), expected, "{cron}");
    }
    // A broker that restarts in the second of the two hours does not trigger it again.
    let again = times("0 30 2 * * *", "Europe/Berlin", "2026-10-25T01:10:00Z", 1);
    assert_eq!(again, ["26 02:30+01"]);
}

#[test]
fn hourly_cycles_run_in_both_hours_when_clocks_go_back() {
    for cron in ["0 0 * * * *", "@hourly", "0 */60 1-3 * * *"] {
        let hours = times(cron, "Europe/Berlin", "2026-10-24T23:30:00Z", 3);
        assert_eq!(
            hours,
            ["25 02:00+02", "25 02:00+01", "25 03:00+01"],
            "{cron}"
        );
    }
}

#[test]
fn years_of_changing_clocks_are_searched_at_once() {
    let leap_days = times(
        "0 30 2 29 2 MON",
        "Europe/Berlin",
        "2026-01-01T00:00:00Z",
        2,
    );
    assert_eq!(leap_days, ["29 02:30+01", "29 02:30+01"]);
    assert!(times("0 0 0 30 2 *", "Europe/Berlin", "2026-01-01T00:00:00Z", 1).is_empty());
    // Samoa had no 30th of December 2011.
    let samoa = times("0 0 12 * * *", "Pacific/Apia", "2011-12-29T00:00:00Z", 3);
    assert_eq!(samoa, ["29 12:00-10", "31 12:00+14", "01 12:00+14"]);
}

#[test]
fn days_and_months_follow_the_time_zone() {
    let before = "2026-03-28T12:00:00Z";
    let days = times("R/P1D", "Europe/Berlin", before, 2);
    assert_eq!(days, ["29 13:00+02", "30 13:00+02"]);
    assert_eq!(
        times("R/PT24H", "Europe/Berlin", before, 1),
        ["29 14:00+02"]
    );
    // The zone of the start takes precedence.
    let start = "R/2026-03-28T20:00:00[Europe/Berlin]/P1D";
    assert_eq!(
        times(start, "UTC", before, 2),
        ["28 19:00+00", "29 18:00+00"]
    );
}

#[test]
fn first_due_date_is_the_start_or_now_if_it_has_passed() {
    let cycle = Cycle::parse("R2/2024-04-01T00:00:00Z/P1M").unwrap();
    let first = cycle.first_due(noon(), &UTC).unwrap();
    assert_eq!(first, at("2024-04-01T00:00:00Z"));
    assert_eq!(
        cycle.next_due(first, first, &UTC),
        Some(at("2024-05-01T00:00:00Z"))
    );
    let past = Cycle::parse("R2/2020-04-01T00:00:00Z/P1M").unwrap();
    assert_eq!(past.first_due(noon(), &UTC), Some(noon()));
}

#[test]
fn invalid_cycles_are_refused() {
    for text in [
        "",
        "R",
        "R3",
        "R/",
        "R3/",
        "Rx/PT1S",
        "R-2/PT1S",
        "R99999999999/PT1S",
        "R/PT0S",
        "R/-PT1S",
        "R3/yesterday/PT1S",
        "R3/2024-04-01T00:00:00Z/",
        "PT1S",
        "* * * * *",
        "* * * * * * *",
        "60 * * * * *",
        "* * 24 * * *",
        "* * * 0 * *",
        "* * * * 13 *",
        "* * * * * 8",
        "*/0 * * * * *",
        "5-1 * * * * *",
        "* 58-1 * * * *",
        "* * 22-1 * * *",
        "a * * * * *",
        "* * * * * L",
        "* * * * * 1#6",
        "* * * 32W * *",
        "* * * L-31 * *",
        "@sometimes",
        "0 0 0 -1 * *",
        "1,,2 * * * * *",
    ] {
        assert!(Cycle::parse(text).is_err(), "{text}");
    }
}

#[test]
fn cron_fields_are_all_kept() {
    // The 30th of March 2024 is a Saturday.
    for (text, due) in [
        ("* * * * * *", "2024-03-30T12:00:01Z"),
        ("0 0 9-17 * * MON-FRI", "2024-04-01T09:00:00Z"),
        ("0 */20 * * * *", "2024-03-30T12:20:00Z"),
        ("0 5/20 * * * *", "2024-03-30T12:05:00Z"),
        ("15,45 * * * * *", "2024-03-30T12:00:15Z"),
        ("0 0 0 25 12 ?", "2024-12-25T00:00:00Z"),
        ("0 0 0 L * *", "2024-03-31T00:00:00Z"),
        ("0 0 0 L-3 * *", "2024-04-27T00:00:00Z"),
        ("0 0 0 1W * *", "2024-04-01T00:00:00Z"),
        ("0 0 0 1W 6 *", "2024-06-03T00:00:00Z"),
        ("0 0 0 LW * *", "2024-04-30T00:00:00Z"),
        ("0 0 0 LW 6 *", "2024-06-28T00:00:00Z"),
        ("0 0 0 * * 5L", "2024-04-26T00:00:00Z"),
        ("0 0 0 * * THUL", "2024-04-25T00:00:00Z"),
        ("0 0 0 ? * 5#2", "2024-04-12T00:00:00Z"),
        ("0 0 0 ? * MON#1", "2024-04-01T00:00:00Z"),
        ("0 0 0 13 * FRI", "2024-09-13T00:00:00Z"),
        ("0 0 0 * * 0", "2024-03-31T00:00:00Z"),
        ("0 0 0 * * 7", "2024-03-31T00:00:00Z"),
        ("0 0 0 * * sun-mon", "2024-03-31T00:00:00Z"),
        ("0 0 0 29 FEB *", "2028-02-29T00:00:00Z"),
        ("0 0 0 29 2 MON", "2044-02-29T00:00:00Z"),
        ("0 0 0 1,L * *", "2024-03-31T00:00:00Z"),
        ("@hourly", "2024-03-30T13:00:00Z"),
        ("@daily", "2024-03-31T00:00:00Z"),
        ("@midnight", "2024-03-31T00:00:00Z"),
        ("@weekly", "2024-03-31T00:00:00Z"),
        ("@monthly", "2024-04-01T00:00:00Z"),
        ("@yearly", "2025-01-01T00:00:00Z"),
        ("@annually", "2025-01-01T00:00:00Z"),
    ] {
        let cycle = Cycle::parse(text).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(cycle.first_due(noon(), &UTC), Some(at(due)), "{text}");
        assert_eq!(cycle.repetitions(), Cycle::INFINITE);
    }
}

#[test]
fn cron_goes_on_after_now_and_ends_where_no_day_fits() {
    let cycle = Cycle::parse("0 0 * * * *").unwrap();
    let late = noon() + 3 * 3_600_000 + 1;
    assert_eq!(
        cycle.next_due(noon(), late, &UTC),
        Some(noon() + 4 * 3_600_000)
    );
    // A clock that was set back must not trigger the same second twice.
    assert_eq!(
        cycle.next_due(noon(), noon() - 1, &UTC),
        Some(noon() + 3_600_000)
    );
    assert_eq!(
        Cycle::parse("0 0 0 31 2 *")
            .unwrap()
            .first_due(noon(), &UTC),
        None
    );
    assert_eq!(cycle.first_due(i64::MAX, &UTC), None);
}
