//! Checks rules of the repository that the compiler does not know. `cargo run --package xtask --
//! tidy` is part of ./test.

mod builds;
mod circles;
mod dependencies;
mod documents;
mod durable;
mod layers;
mod levels;
mod modules;
mod notices;
mod purity;
mod repository;
mod sizes;

use std::path::Path;
use std::process::ExitCode;

use crate::repository::Repository;

const HELP: &str = "\
Usage: cargo run --package xtask -- tidy|notices

  tidy    checks the layers of the crates and of the engine's modules, modules that use each other
          in a circle, who may name which library, licences and sources of libraries, what pure
          crates must not use, sizes of files, what the documents claim about tests, their links and
          the length of their lines, that files are replaced through skep_system::durable, that
          every stored or sent code has a feature level, and that ./test reuses the build of ./run
  notices prints the third-party notices that ./distribution packs

Exit codes: 0 in order, 1 something is not, 2 wrong arguments.";

fn main() -> ExitCode {
    match std::env::args().nth(1).as_deref() {
        Some("tidy") => tidy(),
        Some("notices") => notices(),
        Some("--help") => {
            println!("{HELP}");
            ExitCode::SUCCESS
        }
        _ => {
            eprintln!("{HELP}");
            ExitCode::from(2)
        }
    }
}

fn notices() -> ExitCode {
    match notices::generate(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")) {
        Ok(notices) => {
            print!("{notices}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn tidy() -> ExitCode {
    let repository = match Repository::read() {
        Ok(repository) => repository,
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::FAILURE;
        }
    };
    let mut problems = layers::problems(&repository);
    problems.extend(builds::problems(&repository));
    problems.extend(modules::problems(&repository));
    problems.extend(circles::problems(&repository));
    problems.extend(purity::problems(&repository));
    problems.extend(durable::problems(&repository));
    problems.extend(levels::problems(&repository));
    problems.extend(sizes::problems(&repository));
    match dependencies::problems(repository.root()) {
        Ok(found) => problems.extend(found),
        Err(error) => problems.push(error),
    }
    problems.extend(documents::problems(&repository));
    problems.extend(documents::prose::problems(&repository));
    for problem in &problems {
        eprintln!("{problem}");
    }
    match problems.len() {
        0 => {
            println!("{} crates are tidy", repository.crates.len());
            ExitCode::SUCCESS
        }
        count => {
            eprintln!("error: {count} problem(s)");
            ExitCode::FAILURE
        }
    }
}
