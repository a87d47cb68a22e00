//! Starts this program again in the same process, as after a restore of the running cluster.
//!
//! The system replaces the program, so nothing of the run before is left: no thread, no lock, no
//! port. Process id, output and environment stay, and whoever supervises the process notices
//! nothing.

use std::convert::Infallible;
use std::env;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::{Code, Failure};

/// On Linux: this program, even if its file has been replaced since it was started.
const THIS_PROGRAM: &str = "/proc/self/exe";

/// Starts again with the same arguments. Returns only if that fails.
pub fn start_again() -> Result<Infallible, Failure> {
    let program = match env::current_exe() {
        Ok(path) if path.exists() || !cfg!(target_os = "linux") => path,
        _ => PathBuf::from(THIS_PROGRAM),
    };
    let mut arguments = env::args_os();
    let name = arguments.next();
    let name = name.unwrap_or_else(|| Path::new("skep").into());
    let error = Command::new(program)
        .arg0(name)
        .args(arguments)
        .env(skep_broker::RESTARTED, "1")
        .exec();
    let text = format!(
        "the broker has to start again, after a restore or a change of role, and cannot do so itself: {error}. Start it"
    );
    Err(Failure::new(Code::Start, text))
}
