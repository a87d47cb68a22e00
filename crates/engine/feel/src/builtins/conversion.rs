//! Conversions between text, numbers and other values.

use super::{Answer, Args, Builtin, Refusal, fixed, function, optional, text};
use crate::dialect::Dialect;
use crate::error::Failure;
use crate::eval::Evaluator;
use crate::json::JsonError;
use crate::number::NumberError;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Builtin] = &[
    function("string", &[fixed(&["from"], string)]),
    function(
        "number",
        &[optional(
            &["from", "grouping separator", "decimal separator"],
            1,
            number,
        )],
    ),
    function(
        "from json",
        &[fixed(&["value"], from_json), fixed(&["json"], from_json)],
    ),
    function("to json", &[fixed(&["value"], to_json)]),
];

fn string(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    match args.value(0) {
        Value::Null => Err(Refusal::Silent),
        text @ Value::String(_) => Ok(text.clone()),
        value => {
            evaluator.charge(value.bytes() / 4)?;
            evaluator.check_memory(value.bytes())?;
            let mut out = String::new();
            text::write(evaluator.dialect, value, &mut out);
            Ok(evaluator.text(out)?)
        }
    }
}

fn number(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let given = args.all().len();
    if evaluator.dialect == Dialect::Zeebe && given > 1 && (1..given).all(|at| args.is_absent(at)) {
        return Err(Refusal::Null("a separator is a STRING".to_owned()));
    }
    let grouping = args.text_or(1, "")?;
    let decimal = args.text_or(2, ".")?;
    let groups = args.is_absent(1) || matches!(&*grouping, " " | "," | ".");
    if !groups || !matches!(&*decimal, "." | ",") {
        return Err(Refusal::Null(
            "a separator is neither space, comma nor point".to_owned(),
        ));
    }
    if grouping == decimal && !args.is_absent(2) {
        return Err(Refusal::Null("the separators must differ".to_owned()));
    }
    if let Value::Number(number) = args.value(0)
        && evaluator.dialect == Dialect::Standard
    {
        return Ok(Value::Number(*number));
    }
    let text = args.text(0)?;
    evaluator.charge_bytes(text.len())?;
    let mut plain = text.to_owned();
    if !grouping.is_empty() {
        plain = plain.replace(&*grouping, "");
    }
    if decimal == "," {
        if plain.contains('.') && evaluator.dialect == Dialect::Standard {
            return Err(not_a_number(text));
        }
        plain = plain.replace(',', ".");
    }
    if evaluator.dialect == Dialect::Zeebe {
        plain = from_java_syntax(&plain);
    }
    match plain.parse() {
        Ok(number) => Ok(Value::Number(number)),
        Err(NumberError::Range) => Err(Failure::NumberRange.into()),
        Err(NumberError::Syntax) => Err(not_a_number(text)),
    }
}

/// Java also reads the digits of other scripts, and a point without a fraction.
fn from_java_syntax(text: &str) -> String {
    let mut plain: String = text.chars().map(|c| ascii_digit(c).unwrap_or(c)).collect();
    let end = plain.find(['e', 'E']).unwrap_or(plain.len());
    if let Some(point) = plain.find('.').filter(|point| point + 1 == end) {
        plain.remove(point);
    }
    plain
}

fn ascii_digit(c: char) -> Option<char> {
    /// The zeros of Unicode's decimal digits in the Basic Multilingual Plane.
    const ZEROS: &[u32] = &[
        0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6,
        0xe50, 0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90,
        0x1b50, 0x1bb0, 0x1c40, 0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0,
        0xff10,
    ];
    let code = u32::from(c);
    let zero = ZEROS.iter().take_while(|zero| **zero <= code).last()?;
    char::from_digit(code - zero, 10)
}

fn not_a_number(text: &str) -> Refusal {
    let shown: String = text.chars().take(40).collect();
    Refusal::Null(format!("can't read '{shown}' as a number"))
}

fn from_json(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let text = args.text(0)?;
    evaluator.charge(text.len() as u64)?;
    // A value takes about twelve times the memory of its text.
    evaluator.hold(12 * text.len() as u64)?;
    Value::from_json(text).map_err(|error| match error {
        JsonError::Syntax { .. } => Refusal::Null(error.to_string()),
        limit => Failure::JsonLimit(limit).into(),
    })
}

fn to_json(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    evaluator.charge(args.value(0).bytes() / 4)?;
    evaluator.check_memory(args.value(0).bytes())?;
    let mut out = String::new();
    text::write_json(evaluator.dialect, args.value(0), &mut out);
    Ok(evaluator.text(out)?)
}
