//! Evidence about a store's writers that needs no answer from them.

use std::fs;
use std::io::ErrorKind;

use skep_admin::{Writer, WriterProcess};

/// This process, if `/proc` shows all processes of its namespace.
pub(super) fn own_process() -> Option<WriterProcess> {
    let id = std::process::id();
    let is_complete = fs::read_link("/proc/self").ok()?.to_str()? == id.to_string()
        && fs::metadata("/proc/1/stat").is_ok();
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let ids = fs::read_link("/proc/self/ns/pid").ok()?;
    let namespace = format!("{} {}", boot.trim(), ids.display());
    is_complete.then_some(WriterProcess { namespace, id })
}

/// Whether a writer ran beside this process, and has ended. Host names, paths and inodes prove
/// nothing: a cloned volume in another pod has the same ones.
pub(super) fn has_ended(writer: &Writer, own: &Writer) -> bool {
    let both = writer.process.as_ref().zip(own.process.as_ref());
    both.is_some_and(|(theirs, ours)| {
        let found = fs::metadata(format!("/proc/{}", theirs.id));
        theirs.namespace == ours.namespace && found.is_err_and(|e| e.kind() == ErrorKind::NotFound)
    })
}
