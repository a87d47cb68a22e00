//! Runs the user's command for a job.
//!
//! **Invariant**: variables reach the command only on its standard input. No shell is involved.

use std::io::{self, Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::value::RawValue;
use skep_gateway::proto;

use super::outcome::Outcome;
use crate::client::WorkArguments;
use crate::failure::{Code, Failure};
use crate::text;

/// Just below the size limit of gateway messages.
const OUTPUT_BYTES_MAX: usize = (4 << 20) - 1024;
/// The end of standard error that becomes the job's error message.
const MESSAGE_BYTES_MAX: usize = 2_000;

/// The command, and what its exit statuses mean.
pub struct Program<'a> {
    arguments: &'a WorkArguments,
    errors: Vec<(i32, &'a str)>,
}

struct Finished {
    status: ExitStatus,
    /// Longer than the limit if there was more.
    output: Vec<u8>,
    message: String,
}

/// Splits `STATUS=CODE`.
pub fn status_and_code(given: &str) -> Option<(i32, &str)> {
    let (status, code) = given.split_once('=')?;
    let status: u8 = status.parse().ok()?;
    (status > 0 && !code.is_empty()).then_some((status.into(), code))
}

impl<'a> Program<'a> {
    pub fn new(arguments: &'a WorkArguments) -> Result<Program<'a>, Failure> {
        let errors = arguments.throw.iter().map(|given| status_and_code(given));
        let errors = errors.collect::<Option<_>>().ok_or_else(|| {
            let text = "with a command, --throw takes an exit status from 1 to 255 and an error code, such as 3=CARD_DECLINED";
            Failure::new(Code::Usage, text)
        })?;
        Ok(Program { arguments, errors })
    }

    /// Runs the command until it ends, times out, or `abort` is ready. Fails if it cannot be started.
    pub async fn run(
        &self,
        job: &proto::ActivatedJob,
        abort: impl Future<Output = ()>,
    ) -> Result<Outcome, Failure> {
        let child = self.spawn(job).map_err(|error| {
            let name = text::line(&self.arguments.command[0].to_string_lossy());
            Failure::new(
                Code::Usage,
                format!("run {name}: {error}. The job was returned"),
            )
        })?;
        let (group, input) = (Pid::from_child(&child), job.variables.clone());
        let running = tokio::task::spawn_blocking(move || communicate(child, &input));
        let limit = self.arguments.timeout;
        let outcome = tokio::select! {
            biased;
            finished = running => match finished.map_err(io::Error::other).flatten() {
                Ok(finished) => return Ok(self.outcome(job, finished)),
                Err(error) => Outcome::Fail(format!("The command's output cannot be read: {error}")),
            },
            () = tokio::time::sleep(limit) => Outcome::Fail(format!("The command did not end within {limit:?}; see --timeout")),
            () = abort => Outcome::Return,
        };
        // It may have ended just now.
        let _ = kill_process_group(group, Signal::KILL);
        Ok(logged(job, outcome))
    }

    fn spawn(&self, job: &proto::ActivatedJob) -> io::Result<Child> {
        Command::new(&self.arguments.command[0])
            .args(&self.arguments.command[1..])
            .env("SKEP_JOB_KEY", job.key.to_string())
            .env("SKEP_JOB_TYPE", &job.r#type)
            .env("SKEP_JOB_RETRIES", job.retries.to_string())
            .env("SKEP_JOB_HEADERS", &job.custom_headers)
            .env(
                "SKEP_PROCESS_INSTANCE_KEY",
                job.process_instance_key.to_string(),
            )
            .env("SKEP_ELEMENT_ID", &job.element_id)
            .env("SKEP_TENANT_ID", &job.tenant_id)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // So that Ctrl-C does not reach it, and a timeout also ends its children.
            .process_group(0)
            .spawn()
    }

    fn outcome(
        &self,
        job: &proto::ActivatedJob,
        Finished {
            status,
            output,
            message,
        }: Finished,
    ) -> Outcome {
        let error = self
            .errors
            .iter()
            .find(|(one, _)| status.code() == Some(*one));
        let outcome = match (error, variables(&output)) {
            (None, _) if !status.success() && message.is_empty() => {
                Outcome::Fail(format!("The command failed ({status})"))
            }
            (None, _) if !status.success() => Outcome::Fail(message),
            (_, Err(problem)) => Outcome::Incident(format!(
                "The command ran, but its standard output {problem}"
            )),
            (None, Ok(variables)) => Outcome::Complete(variables),
            (Some((_, code)), Ok(variables)) => Outcome::Throw {
                code: (*code).to_owned(),
                message,
                variables,
            },
        };
        logged(job, outcome)
    }
}

fn logged(job: &proto::ActivatedJob, outcome: Outcome) -> Outcome {
    if let Outcome::Fail(message) | Outcome::Incident(message) = &outcome {
        let last = message.lines().last().unwrap_or_default();
        eprintln!("job {} failed: {}", job.key, text::line(last));
    }
    outcome
}

fn variables(output: &[u8]) -> Result<String, &'static str> {
    if output.len() > OUTPUT_BYTES_MAX {
        return Err("exceeds 4 MiB");
    }
    let json = skep_text::decode(output).map_err(|_| "is not UTF-8")?;
    match serde_json::from_str::<&RawValue>(&json) {
        Ok(value) if value.get().starts_with('{') => Ok(value.get().to_owned()),
        _ if json.trim().is_empty() => Ok("{}".to_owned()),
        _ => Err("is not one JSON object. Print other text to standard error"),
    }
}

/// Serves all three pipes at once, since the command may block on any of them.
fn communicate(mut child: Child, input: &str) -> io::Result<Finished> {
    let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (Some(mut stdin), Some(mut stdout), Some(stderr)) = pipes else {
        unreachable!("all three are piped");
    };
    std::thread::scope(|scope| {
        // A command need not read its input.
        scope.spawn(move || stdin.write_all(format!("{input}\n").as_bytes()));
        let message = scope.spawn(|| forward(stderr));
        let mut output = Vec::new();
        stdout
            .by_ref()
            .take(OUTPUT_BYTES_MAX as u64 + 1)
            .read_to_end(&mut output)?;
        io::copy(&mut stdout, &mut io::sink())?;
        let message = message.join().unwrap_or_default();
        Ok(Finished {
            status: child.wait()?,
            output,
            message,
        })
    })
}

/// Copies the command's standard error to ours, and returns its end.
fn forward(mut from: impl Read) -> String {
    let (mut buffer, mut end) = ([0; 8192], Vec::new());
    while let Ok(count @ 1..) = from.read(&mut buffer) {
        // A closed standard error must not fail the job.
        let _ = io::stderr().write_all(&buffer[..count]);
        end.extend_from_slice(&buffer[..count]);
        end.drain(..end.len().saturating_sub(MESSAGE_BYTES_MAX));
    }
    String::from_utf8_lossy(&end).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_empty_or_one_object() {
        assert_eq!(variables(b" \n").as_deref(), Ok("{}"));
        assert_eq!(
            variables(b"\xef\xbb\xbf{\"a\": 1.10}\r\n").as_deref(),
            Ok("{\"a\": 1.10}")
        );
        for wrong in [&b"[1]"[..], b"{} {}", b"paying\n{}", b"{\"a\": \"\xe9\"}"] {
            assert!(variables(wrong).is_err());
        }
    }
}
