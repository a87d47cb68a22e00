//! Compares Skep's FEEL, mappings and DMN with Zeebe's libraries.
//!
//! `generate` writes cases as JSON lines, `judge/Judge.java` adds the libraries' outcome to each,
//! and `compare` evaluates them with Skep. `tools/feel-oracle` connects the three.

mod case;
mod compare;
mod grammar;
mod known;
mod mappings;
mod random;
mod systematic;
mod tables;

use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

use case::Case;

const USAGE: &str = "usage: skep-feel-oracle generate SEED COUNT | systematic | compare < JUDGED";

fn write(cases: impl IntoIterator<Item = Case>) -> io::Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    for case in cases {
        writeln!(out, "{}", serde_json::to_string(&case)?)?;
    }
    out.flush()
}

fn run(arguments: &[&str]) -> io::Result<()> {
    let number = |text: &str| text.parse().map_err(|_| io::Error::other(USAGE));
    match arguments {
        ["generate", seed, count] => write(random::cases(number(seed)?, number(count)?)),
        ["systematic"] => write(systematic::cases().into_iter().chain(tables::systematic())),
        ["compare"] => compare::run(io::stdin().lock()),
        _ => Err(io::Error::other(USAGE)),
    }
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    if let Err(error) = run(&arguments) {
        eprintln!("{error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
