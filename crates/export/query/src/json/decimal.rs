//! Exact comparison of JSON numbers of any size.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

/// A number in the normal form `0.digits × 10^exponent`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Decimal {
    sign: i8,
    exponent: i64,
    digits: String,
}

impl Decimal {
    /// Parses a JSON number.
    pub fn parse(text: &str) -> Option<Decimal> {
        let (sign, unsigned) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        if !unsigned.starts_with(|first: char| first.is_ascii_digit()) {
            return None;
        }
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
        let exponent = i64::from(exponent.parse::<i32>().ok()?);
        let all = [whole, fraction].concat();
        if fraction.is_empty()
            || (whole.len() > 1 && whole.starts_with('0'))
            || !all.bytes().all(|byte| byte.is_ascii_digit())
        {
            return None;
        }
        Some(match all.trim_start_matches('0') {
            "" => Decimal::default(),
            significant => Decimal {
                sign,
                exponent: exponent + significant.len() as i64 - fraction.len() as i64,
                digits: significant.trim_end_matches('0').to_owned(),
            },
        })
    }

    /// The digits without leading and trailing zeros; none for zero.
    pub fn digits(&self) -> &str {
        &self.digits
    }

    pub(super) fn compare(&self, other: &Decimal) -> Ordering {
        let magnitude = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        self.sign.cmp(&other.sign).then(match self.sign {
            -1 => magnitude.reverse(),
            _ => magnitude,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_ordered_exactly() {
        let ascending =
            "-1e400 -10 -9.5 -0.01 -0 1e-9 0.5 9 19.90 2E1 9007199254740992 9007199254740993";
        let numbers: Vec<_> = ascending
            .split(' ')
            .map(|text| Decimal::parse(text).unwrap())
            .collect();
        for (i, a) in numbers.iter().enumerate() {
            for (j, b) in numbers.iter().enumerate() {
                assert_eq!(a.compare(b), i.cmp(&j), "{a:?} {b:?}");
            }
        }
        for text in [
            "",
            "-",
            "1.",
            ".5",
            "007",
            "1e",
            "1,5",
            "\"1\"",
            "1e99999999999",
        ] {
            assert_eq!(Decimal::parse(text), None, "{text}");
        }
    }
}
