//! A noun with its verbs. Without a verb, it runs the default one, which is `list` for most.

use clap::{Args, Command, Subcommand};

use crate::failure::{Code, Failure};

/// A verb of `V`, or else the arguments `L` of the default verb.
#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub struct Noun<V: Subcommand, L: Args> {
    #[command(subcommand)]
    pub verb: Option<V>,
    #[command(flatten)]
    pub default: L,
}

impl<V: Subcommand, L: Args> Noun<V, L> {
    /// The verb, or else the default one, if that takes no word that could be a mistyped verb.
    pub fn into_verb(self, default: fn(L) -> V) -> V {
        self.verb.unwrap_or_else(|| default(self.default))
    }
}

/// Fails if a noun without a verb is followed by a word that may be meant as one, and that names
/// nothing in the cluster. An empty list would tell a script that the verb has succeeded.
pub async fn refuse_unknown_verb<V: Subcommand>(
    noun: &'static str,
    words: impl IntoIterator<Item = &String>,
    is_known: impl AsyncFn(&str) -> Result<bool, Failure>,
) -> Result<(), Failure> {
    for word in words {
        let is_misplaced = V::has_subcommand(word);
        let may_be_verb = is_misplaced || is_plain(word);
        if !may_be_verb || is_known(word).await? {
            continue;
        }
        let command = V::augment_subcommands(Command::new(noun));
        let verbs = Vec::from_iter(command.get_subcommands().map(Command::get_name)).join(", ");
        let problem = match is_misplaced {
            true => format!("the verb '{word}' must directly follow 'skep {noun}'"),
            false => format!(
                "'{word}' is not a verb of 'skep {noun}' ({verbs}), and matches nothing as a filter"
            ),
        };
        let text = format!("{problem}. To filter by it, use 'skep {noun} list {word}'");
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(())
}

fn is_plain(word: &str) -> bool {
    (word.bytes()).all(|byte| byte.is_ascii_alphabetic() || matches!(byte, b'-' | b'_'))
}
