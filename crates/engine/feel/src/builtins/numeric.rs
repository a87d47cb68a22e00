//! Functions for numbers.

use super::{Answer, Args, Builtin, Refusal, fixed, function, impossible, optional};
use crate::dialect::Dialect;
use crate::error::Failure;
use crate::eval::Evaluator;
use crate::limits::{STEPS_OF_A_PRODUCT_SERIES, STEPS_OF_A_SERIES};
use crate::number::{Number, Rounding};
use crate::temporal::DaysTimeDuration;
use crate::value::Value;

/// The scales that decimal128 supports.
const SCALE_MIN: i64 = -6111;
const SCALE_MAX: i64 = 6176;

pub(super) const FUNCTIONS: &[Builtin] = &[
    function(
        "decimal",
        &[
            fixed(&["n", "scale"], decimal),
            fixed(&["n", "scale", "mode"], decimal_in_mode),
        ],
    ),
    function("floor", &[optional(&["n", "scale"], 1, floor)]),
    function("ceiling", &[optional(&["n", "scale"], 1, ceiling)]),
    function("round up", &[fixed(&["n", "scale"], round_up)]),
    function("round down", &[fixed(&["n", "scale"], round_down)]),
    function("round half up", &[fixed(&["n", "scale"], round_half_up)]),
    function(
        "round half down",
        &[fixed(&["n", "scale"], round_half_down)],
    ),
    function("abs", &[fixed(&["n"], abs), fixed(&["number"], abs)]),
    function("modulo", &[fixed(&["dividend", "divisor"], modulo)]),
    function("sqrt", &[fixed(&["number"], sqrt)]),
    function("log", &[fixed(&["number"], log)]),
    function("exp", &[fixed(&["number"], exp)]),
    function("odd", &[fixed(&["number"], odd)]),
    function("even", &[fixed(&["number"], even)]),
    function("random number", &[fixed(&[], random_number)]),
];

pub(super) fn out_of_range() -> Refusal {
    Failure::NumberRange.into()
}

fn round(evaluator: &Evaluator<'_>, args: Args<'_>, rounding: Rounding) -> Answer {
    let number = args.number(0)?;
    let scale = if args.all().len() < 2 {
        0
    } else {
        args.integer(1)?
    };
    if !(SCALE_MIN..=SCALE_MAX).contains(&scale) {
        if evaluator.dialect == Dialect::Zeebe {
            return Err(out_of_range());
        }
        return Err(Refusal::Null(format!(
            "scale {scale} is not in {SCALE_MIN}..{SCALE_MAX}"
        )));
    }
    let rounded = number
        .round(scale as i32, rounding)
        .ok_or_else(out_of_range)?;
    Ok(Value::Number(match evaluator.dialect {
        // The requested number of decimal places is kept.
        Dialect::Zeebe => rounded.with_scale(scale as i32),
        Dialect::Standard => rounded.normalized(),
    }))
}

/// Rounds with the rounding mode that has this name in Java.
fn decimal_in_mode(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mode = args.text(2)?;
    let rounding = match mode.to_ascii_uppercase().as_str() {
        "HALF_EVEN" => Rounding::HalfEven,
        "HALF_UP" => Rounding::HalfUp,
        "HALF_DOWN" => Rounding::HalfDown,
        "UP" => Rounding::Up,
        "DOWN" => Rounding::Down,
        "FLOOR" => Rounding::Floor,
        "CEILING" => Rounding::Ceiling,
        "UNNECESSARY" => {
            let rounded = round(evaluator, args, Rounding::Down)?;
            return match rounded.as_number() == Some(args.number(0)?) {
                true => Ok(rounded),
                false => Err(Refusal::Null("the number needs rounding".to_owned())),
            };
        }
        _ => return Err(Refusal::Null("there is no such way to round".to_owned())),
    };
    round(evaluator, args, rounding)
}

fn decimal(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::HalfEven)
}

fn floor(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::Floor)
}

fn ceiling(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::Ceiling)
}

fn round_up(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::Up)
}

fn round_down(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::Down)
}

fn round_half_up(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::HalfUp)
}

fn round_half_down(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    round(evaluator, args, Rounding::HalfDown)
}

fn abs(_: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    Ok(match args.value(0) {
        Value::DaysTimeDuration(duration) if *duration < DaysTimeDuration::ZERO => duration
            .negate()
            .map(Value::DaysTimeDuration)
            .ok_or(Failure::TemporalRange)?,
        Value::YearsMonthsDuration(duration) if duration.months() < 0 => duration
            .negate()
            .map(Value::YearsMonthsDuration)
            .ok_or(Failure::TemporalRange)?,
        duration @ (Value::DaysTimeDuration(_) | Value::YearsMonthsDuration(_)) => duration.clone(),
        _ => Value::Number(args.number(0)?.abs()),
    })
}

fn modulo(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (dividend, divisor) = (args.number(0)?, args.number(1)?);
    if divisor.is_zero() {
        return Err(impossible(evaluator.dialect, "the divisor is zero"));
    }
    let result = dividend.modulo(divisor);
    result.map(Value::Number).ok_or_else(out_of_range)
}

/// The result of a function that Zeebe computes with doubles.
fn computed(evaluator: &Evaluator<'_>, result: Option<Number>) -> Answer {
    let result = result.ok_or_else(|| impossible(evaluator.dialect, "the result is no number"))?;
    Ok(Value::Number(match evaluator.dialect {
        Dialect::Zeebe => result.as_double(),
        Dialect::Standard => result,
    }))
}

fn sqrt(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    evaluator.charge(STEPS_OF_A_PRODUCT_SERIES)?;
    let root = args.number(0)?.square_root();
    let root = root.ok_or_else(|| Refusal::Null("the number is negative".to_owned()))?;
    computed(evaluator, Some(root))
}

fn log(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    evaluator.charge(STEPS_OF_A_SERIES)?;
    computed(evaluator, args.number(0)?.logarithm())
}

fn exp(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    evaluator.charge(STEPS_OF_A_SERIES)?;
    computed(evaluator, args.number(0)?.exponential())
}

fn is_odd(args: Args<'_>) -> Answer<Option<bool>> {
    let number = args.number(0)?;
    if !number.is_integer() {
        return Ok(None);
    }
    // A number beyond 38 digits ends with zeros.
    Ok(Some(number.to_i128().is_some_and(|whole| whole % 2 != 0)))
}

fn odd(_: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    Ok(Value::Boolean(is_odd(args)? == Some(true)))
}

fn even(_: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    Ok(Value::Boolean(is_odd(args)? == Some(false)))
}

/// At least 0 and less than 1, with 16 digits.
fn random_number(evaluator: &mut Evaluator<'_>, _: Args<'_>) -> Answer {
    const DIGITS: u64 = 10_000_000_000_000_000;
    let drawn = Number::from(evaluator.draw() % DIGITS);
    drawn
        .checked_div(Number::from(DIGITS))
        .map(Value::Number)
        .ok_or_else(out_of_range)
}
