//! Explains why a message found no receiver, by the subscriptions that nearly match it.
//!
//! A fixed number of short searches yields the candidates, however many subscriptions there are.
//! They run with the caller's rights, so other tenants appear only to their members.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use serde_json::json;
use skep_gateway::limits::{NEAR_MATCH_CHARS_MAX, NEAR_MATCHES_MAX};
use skep_query::{Condition, Entity, Pattern, Test, Value};

use super::{Indexes, Row, counted};
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, answers};

const ENTITY: Entity = Entity::MessageSubscription;
const SUBSCRIPTION: &str = "messageSubscriptionKey";
const KEY: &str = "correlationKey";
const HIDDEN: &str = "***";
/// Names with at most this distance are taken for misspellings.
const MISSPELLING: f64 = 0.4;

answers! {
    /// The nearest subscriptions first.
    NearMatches { items: Vec<NearMatch> }
    /// A subscription that has not received a message.
    NearMatch {
        /// Some of `name`, `correlationKey`, `tenantId`, `businessId` and `closed`.
        differences: Vec<&'static str>,
        reason: String,
        /// As in the search for message subscriptions.
        subscription: Document,
    }
}

/// How a subscription differs from a message.
struct Difference {
    field: &'static str,
    /// From 0 for another case to 1 for an unrelated value.
    distance: f64,
    explanation: String,
}

fn text<'a>(row: &'a Row, field: &str) -> &'a str {
    row.text(field).unwrap_or_default()
}

fn one_of<T: Into<Value>>(field: &str, values: impl IntoIterator<Item = T>) -> Condition {
    Condition::Field(
        field.to_owned(),
        Test::OneOf(values.into_iter().map(Into::into).collect()),
    )
}

/// Lists the near matches of the message in the path.
pub async fn list(asked: Asked, (): ()) -> Result<Json<NearMatches>, Problem> {
    let (indexes, key) = (asked.indexes(), asked.key()?);
    let message = indexes.known(Entity::Message, key, &[]).await?;
    let mut conditions = candidates(&message);
    conditions.push(similar_start_events(&indexes, text(&message, "name")).await?);
    let searches = conditions
        .into_iter()
        .map(|one| indexes.some(ENTITY, one, NEAR_MATCHES_MAX * 2));
    let found = try_join_all(searches).await?.into_iter().flatten();
    let found: BTreeMap<i64, Row> = found
        .filter_map(|row| Some((row.key(SUBSCRIPTION)?, row)))
        .collect();
    let awaited = one_of("row", found.keys().copied());
    let awaited = values_of(&indexes, Entity::WaitState, awaited, "row").await?;
    let (correlations, of_message) = (
        Entity::CorrelatedMessageSubscription,
        Condition::is("messageKey", key),
    );
    // Only one instance of each process gets a message.
    let served = values_of(&indexes, correlations, of_message, "processDefinitionId").await?;
    let mut ranked = Vec::new();
    for (key, row) in found {
        let is_open = is_start_event(&row) || awaited.contains(&key.into());
        let differences = differences(&message, &row, is_open);
        if (is_open || differences.len() == 1 || has_missed(&message, &row, &differences))
            && !served.contains(&text(&row, "processDefinitionId").into())
        {
            let rank: f64 = differences.iter().map(|it| 0.25 + it.distance).sum();
            ranked.push((rank, item(&message, &row, &differences)));
        }
    }
    ranked.sort_by(|a, b| a.0.total_cmp(&b.0));
    let items = ranked
        .into_iter()
        .take(NEAR_MATCHES_MAX)
        .map(|(_, item)| item)
        .collect();
    Ok(Json(NearMatches { items }))
}

/// Whether a closed subscription has outlasted the publication, and only its key was misspelt.
fn has_missed(message: &Row, subscription: &Row, differences: &[Difference]) -> bool {
    let time = |row, field| text(row, field).parse::<jiff::Timestamp>().ok();
    matches!(differences, [first, _] if first.field == KEY)
        && text(subscription, "messageSubscriptionState") == "DELETED"
        && variants(text(message, KEY)).contains(text(subscription, KEY))
        && time(subscription, "lastUpdatedDate") >= time(message, "publicationDate")
}

async fn values_of(
    indexes: &Indexes,
    entity: Entity,
    condition: Condition,
    field: &str,
) -> Result<BTreeSet<Value>, Problem> {
    let groups = indexes
        .count(entity, counted(entity, condition, &[field]))
        .await?;
    Ok(groups.into_iter().flat_map(|group| group.values).collect())
}

/// Conditions for the subscriptions that share the name or the key.
fn candidates(message: &Row) -> Vec<Condition> {
    // An exact test for open subscriptions would join all wait states. One that has had a message
    // is still open if it does not interrupt.
    let may_wait = || {
        one_of(
            "messageSubscriptionState",
            ["CREATED", "MIGRATED", "CORRELATED"],
        )
    };
    let waits = || one_of("messageSubscriptionState", ["CREATED", "MIGRATED"]);
    let same_name = || Condition::is("messageName", text(message, "name"));
    let key = text(message, KEY);
    let mut all = vec![same_name().and(waits())];
    if !matches!(key, "" | HIDDEN) {
        let same_key = || Condition::is(KEY, key);
        let variants = || one_of(KEY, variants(key).iter().map(String::as_str));
        let deleted = Condition::is("messageSubscriptionState", "DELETED");
        let containing = Condition::Field(
            KEY.to_owned(),
            Test::ILike(Pattern::containing(&normalized(key))),
        );
        // A typo in the first half leaves the second, which usually tells keys apart.
        let half = key.chars().count() / 2;
        let tail: String = key.chars().skip(half).take(NEAR_MATCH_CHARS_MAX).collect();
        let with_tail = Condition::Field(KEY.to_owned(), Test::Like(Pattern::containing(&tail)));
        all.extend([
            same_key().and(same_name()),
            same_key().and(waits()),
            same_key().and(may_wait()),
            variants().and(same_name()).and(may_wait()),
            variants().and(same_name()).and(deleted),
            containing.and(same_name()).and(waits()),
            with_tail.and(same_name()).and(waits()),
        ]);
    }
    all
}

async fn similar_start_events(indexes: &Indexes, name: &str) -> Result<Condition, Problem> {
    let starts = Condition::is("messageSubscriptionType", "START_EVENT")
        .and(!Condition::is("messageSubscriptionState", "DELETED"));
    let mut names = values_of(indexes, ENTITY, starts.clone(), "messageName").await?;
    names.retain(|other| distance(name, other.text().unwrap_or_default()) <= MISSPELLING);
    Ok(starts.and(one_of("messageName", names)))
}

fn unquoted(text: &str) -> &str {
    text.trim_matches(|letter: char| letter.is_whitespace() || matches!(letter, '"' | '\''))
}

fn normalized(text: &str) -> String {
    unquoted(text)
        .chars()
        .take(NEAR_MATCH_CHARS_MAX)
        .flat_map(char::to_lowercase)
        .collect()
}

fn distance(a: &str, b: &str) -> f64 {
    let (a, b) = (normalized(a), normalized(b));
    let edits = 1.0 - strsim::normalized_damerau_levenshtein(&a, &b);
    // A missing prefix or suffix is one mistake, however long it is.
    let is_word_of = |word: &str, text: &str| {
        !word.is_empty()
            && text
                .split(|letter: char| !letter.is_alphanumeric())
                .any(|it| it == word)
    };
    if is_word_of(&a, &b) || is_word_of(&b, &a) {
        edits / 10.0
    } else {
        edits
    }
}

/// The keys that may have been meant: in another notation, without a prefix or suffix, or with one
/// character omitted or transposed.
fn variants(key: &str) -> BTreeSet<String> {
    let key = unquoted(key);
    let number = key.trim_start_matches('0').trim_end_matches(".0");
    let mut all = BTreeSet::from([
        key.to_owned(),
        key.to_lowercase(),
        key.to_uppercase(),
        number.to_owned(),
    ]);
    let letters: Vec<char> = key.chars().take(NEAR_MATCH_CHARS_MAX).collect();
    for (place, letter) in letters.iter().enumerate() {
        let (head, tail) = (&letters[..place], &letters[place + 1..]);
        all.insert(head.iter().chain(tail).collect());
        if !letter.is_alphanumeric() {
            all.extend([head, tail].map(String::from_iter));
        }
        if let [next, rest @ ..] = tail {
            all.insert(head.iter().chain([next, letter]).chain(rest).collect());
        }
    }
    all
}

fn is_start_event(subscription: &Row) -> bool {
    text(subscription, "messageSubscriptionType") == "START_EVENT"
}

fn differences(message: &Row, subscription: &Row, is_open: bool) -> Vec<Difference> {
    let mut all = Vec::new();
    let mut compare = |field, of_subscription, label| {
        let (sent, awaited) = (text(message, field), text(subscription, of_subscription));
        let (distance, explanation) = match field {
            KEY if [sent, awaited].contains(&HIDDEN) => (
                1.0,
                format!("its {label} cannot be compared, because one is hidden"),
            ),
            _ if sent == awaited => return,
            KEY | "name" => (
                distance(sent, awaited),
                format!("its {label} is '{awaited}', not '{sent}'"),
            ),
            _ => (0.0, format!("its {label} is '{awaited}', not '{sent}'")),
        };
        // Keys are often consecutive numbers, so a similar one says less than a similar name.
        let distance = if field == KEY && distance > 0.0 {
            1.0 + distance
        } else {
            distance
        };
        all.push(Difference {
            field,
            distance,
            explanation,
        });
    };
    compare("name", "messageName", "message name");
    compare("tenantId", "tenantId", "tenant");
    if !is_start_event(subscription) {
        compare(KEY, KEY, "correlation key");
        if message.text("businessId").is_some() {
            compare("businessId", "businessId", "business id");
        }
    }
    if !is_open {
        let cause = match text(subscription, "messageSubscriptionState") {
            "CORRELATED" => "it received another message",
            _ => "its instance moved on, ended or was suspended",
        };
        let explanation = format!(
            "it was closed at {}, when {cause}",
            text(subscription, "lastUpdatedDate")
        );
        all.push(Difference {
            field: "closed",
            distance: 0.0,
            explanation,
        });
    }
    all
}

fn item(message: &Row, subscription: &Row, differences: &[Difference]) -> NearMatch {
    let explanations: Vec<&str> = differences
        .iter()
        .map(|it| it.explanation.as_str())
        .collect();
    let reason = match explanations[..] {
        [_, ..] => format!("The subscription does not match: {}.", explanations.join(", and ")),
        [] if is_start_event(subscription) => "The start event matches, but it was deployed after the publication, or an instance with this correlation key or business id was running.".to_owned(),
        [] if text(message, "state") == "EXPIRED" => "The subscription matches, but was not ready before the message expired; publish with a longer time to live.".to_owned(),
        [] => "The subscription matches; the message is queued or on its way, unless its time to live has passed.".to_owned(),
    };
    NearMatch {
        differences: differences.iter().map(|it| it.field).collect(),
        reason,
        subscription: Document::of(json!(subscription.0).to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_undo_common_mistakes() {
        for sent in [
            " 4711",
            "\"4711\"",
            "004711",
            "4711.0",
            "order-4711",
            "7411",
            "47111",
        ] {
            assert!(variants(sent).contains("4711"), "{sent}");
        }
        assert!(variants(&"é-".repeat(10_000)).len() <= 4 * NEAR_MATCH_CHARS_MAX);
    }
}
