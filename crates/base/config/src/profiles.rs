//! Spring's profile conditions, which decide whether a document of a file applies.

/// Evaluates a condition such as `prod`, `!dev`, `prod & (eu | us)`, or a list of them. Returns
/// `None` if it is invalid.
pub(crate) fn holds(condition: &str, active: &[String]) -> Option<bool> {
    let mut text = condition.to_owned();
    // Replace the innermost parentheses by a name that is always or never active.
    while let Some(close) = text.find(')') {
        let open = text[..close].rfind('(')?;
        let holds = without_parentheses(&text[open + 1..close], active)?;
        text.replace_range(open..=close, if holds { "\u{1}" } else { "\u{2}" });
    }
    match text.contains('(') {
        true => None,
        false => without_parentheses(&text, active),
    }
}

fn without_parentheses(text: &str, active: &[String]) -> Option<bool> {
    let mut any = false;
    for alternative in text.split([',', '|']) {
        let mut all = true;
        for one in alternative.split('&') {
            let name = one.trim().trim_start_matches('!').trim();
            if name.is_empty() {
                return None;
            }
            let is_active = name == "\u{1}" || active.iter().any(|one| one == name);
            let negations = one.matches('!').count();
            all &= is_active == (negations % 2 == 0);
        }
        any |= all;
    }
    Some(any)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_hold_as_springs_profile_expressions_do() {
        let active = ["prod".to_owned(), "eu".to_owned()];
        for (condition, expected) in [
            ("prod", Some(true)),
            ("dev", Some(false)),
            ("!dev", Some(true)),
            ("!prod", Some(false)),
            ("dev, eu", Some(true)),
            ("prod & us", Some(false)),
            ("prod & (eu | us)", Some(true)),
            ("!(prod & eu)", Some(false)),
            ("", None),
            ("prod &", None),
            ("(prod", None),
            ("prod)", None),
        ] {
            assert_eq!(holds(condition, &active), expected, "{condition}");
        }
    }
}
