//! `skep init`: writes the project of `examples/starter`.
//!
//! **Invariant**: no existing file is changed.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};

use crate::failure::{Code, Failure};
use crate::{output, text};

/// `skep init`.
#[derive(Debug, Args)]
pub struct InitArguments {
    /// Folder of the project; it is created if necessary
    #[arg(value_name = "DIR", default_value = ".")]
    directory: PathBuf,
    /// Language of the worker and the test
    #[arg(long, value_enum, default_value = "python", ignore_case = true)]
    language: Language,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Language {
    /// Python 3.15 or newer.
    Python,
    /// TypeScript on Node.js 26 or newer.
    #[value(alias = "ts")]
    Typescript,
    /// Java 25 or newer, with Maven.
    Java,
}

/// A path in the project, and its content.
type File = (&'static str, &'static str);

macro_rules! files {
    ($folder:literal: $($name:literal),+) => {
        &[$(($name, include_str!(concat!("../../../../examples/starter/", $folder, $name)))),+]
    };
}

const MODELS: &[File] = files!("": "models/expense.bpmn", "models/expense-policy.dmn", "models/expense-claim.form", "models/expense-approval.form");
const README: &str = include_str!("../../../../examples/starter/README.template");
const GITIGNORE: &str = include_str!("../../../../examples/starter/gitignore");

struct Project {
    language: &'static str,
    /// The worker first, then the test.
    files: &'static [File],
    install: &'static str,
    run: &'static str,
    test: &'static str,
}

impl Language {
    fn project(self) -> Project {
        match self {
            Language::Python => Project {
                language: "Python",
                files: files!("python/": "worker.py", "test_expense.py", "requirements.txt"),
                install: "python3 -m venv .venv && .venv/bin/pip install -r requirements.txt",
                run: ".venv/bin/python worker.py",
                test: ".venv/bin/python -m unittest",
            },
            Language::Typescript => Project {
                language: "TypeScript",
                files: files!("typescript/": "src/worker.ts", "src/expense.test.ts", "src/main.ts", "package.json", "tsconfig.json"),
                install: "npm install --ignore-scripts",
                run: "npm start",
                test: "npm test",
            },
            Language::Java => Project {
                language: "Java",
                files: files!("java/": "src/main/java/Worker.java", "src/test/java/ExpenseTest.java", "pom.xml"),
                install: "mvn compile",
                run: "mvn exec:java",
                test: "mvn test",
            },
        }
    }
}

impl Project {
    fn readme(&self) -> String {
        let values = [
            ("{language}", self.language),
            ("{worker}", self.files[0].0),
            ("{tests}", self.files[1].0),
            ("{install}", self.install),
            ("{run}", self.run),
            ("{test}", self.test),
        ];
        values
            .iter()
            .fold(README.to_owned(), |text, (name, value)| {
                text.replace(name, value)
            })
    }
}

/// Writes the project. Files that already have the right content are kept, so it can be repeated.
pub fn run(arguments: &InitArguments) -> Result<(), Failure> {
    let project = arguments.language.project();
    let readme = project.readme();
    let own = [("README.md", readme.as_str()), (".gitignore", GITIGNORE)];
    let mut missing = Vec::new();
    for (name, content) in own.iter().chain(MODELS).chain(project.files) {
        let path = arguments.directory.join(name);
        if path.symlink_metadata().is_err() {
            missing.push((path, content));
        } else if !path.is_file()
            || !std::fs::read(&path).is_ok_and(|found| found == content.as_bytes())
        {
            let text = format!(
                "{} exists; nothing was written. Name a new folder: skep init DIR",
                shown(&path)
            );
            return Err(Failure::new(Code::Usage, text));
        }
    }
    for (path, content) in missing {
        create(&path, content).map_err(|error| {
            Failure::new(Code::Usage, format!("write {}: {error}", shown(&path)))
        })?;
    }
    let Project {
        language,
        install,
        run,
        ..
    } = project;
    output::print_line(format_args!(
        "Wrote a {language} project to {}; its README.md explains the files.\n\
         With 'skep dev' running in another terminal, run in that folder:\n\n  skep deploy models\n  {install}\n  {run}",
        shown(&arguments.directory)
    ))
}

fn create(path: &Path, content: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let written = std::fs::File::create_new(path)?.write_all(content.as_bytes());
    // A partial file would block the next attempt.
    written.inspect_err(|_| drop(std::fs::remove_file(path)))
}

fn shown(path: &Path) -> String {
    text::line(&path.to_string_lossy())
}
