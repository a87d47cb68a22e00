//! Crash marker: a file that says what is being evaluated, for the next start in case this process
//! crashes.
//!
//! A panic is caught; a stack overflow or running out of memory is not. Such a crash takes the
//! whole node down, and would do so again after every start, since the command comes again. So the
//! subject of each evaluation is written down before it, and erased after it. A subject that the
//! next start finds in the file counts as one crash. After the second crash the process instance is
//! banned; a command without an instance, such as a creation, is refused. One crash proves nothing:
//! a process that is killed from outside is likely to be evaluating something.
//!
//! The marker has to survive the process, not the machine: it is written to the page cache and
//! costs no flush. Layout: `docs/internals/formats/note.md`.
//!
//! **Invariants**
//! - An unreadable marker counts as empty: it is a hint, and never stops a start.
//! - A suspect is cleared as soon as an evaluation of it ends.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use skep_engine::{Subject, Watch};
use skep_protocol::{Intent, Key};
use tracing::{error, warn};

const MAGIC: &[u8; 8] = b"SKEPNOT\n";
const VERSION: u32 = 1;

/// Offset of the slot for the current evaluation.
const SLOT_AT: usize = 12;
const SLOT_BYTES: usize = 28;
/// Offset of the suspects.
const SUSPECTS_AT: usize = 64;
const SUSPECT_BYTES: usize = 32;
/// Number of suspects kept, the latest ones.
const SUSPECTS_MAX: usize = 8;
const LIST_BYTES: usize = SUSPECTS_MAX * SUSPECT_BYTES;
const CHECKSUM_BYTES: usize = 4;
const FILE_BYTES: usize = 512;

const _: () = assert!(SLOT_AT + SLOT_BYTES + CHECKSUM_BYTES <= SUSPECTS_AT);
const _: () = assert!(SUSPECTS_AT + LIST_BYTES + CHECKSUM_BYTES <= FILE_BYTES);

/// Crashes of one subject after which its process instance is banned, or a command without an
/// instance refused.
const DEATHS_MAX: u16 = 2;

/// Records which evaluation is running.
pub trait CrashMarker: Watch + Send {
    /// The latest evaluation has ended.
    fn completed(&mut self);

    /// Clears the marker: no evaluation is running.
    fn clear(&mut self);

    /// Subjects that have crashed the process too often.
    fn crash_loops(&self) -> Vec<Subject>;
}

/// For replicas whose crashes are not tracked.
#[derive(Debug)]
pub(crate) struct NoCrashMarker;

impl Watch for NoCrashMarker {
    fn begins(&mut self, _: &Subject) {}
}

impl CrashMarker for NoCrashMarker {
    fn completed(&mut self) {}
    fn clear(&mut self) {}
    fn crash_loops(&self) -> Vec<Subject> {
        Vec::new()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Suspect {
    subject: Subject,
    deaths: u16,
}

/// A crash marker in a file.
#[derive(Debug)]
pub struct CrashMarkerFile {
    path: PathBuf,
    file: File,
    current: Option<Subject>,
    is_written: bool,
    suspects: Vec<Suspect>,
    has_failed: bool,
}

impl CrashMarkerFile {
    /// Opens the marker at `path`, and counts a subject that it contains as crashed.
    ///
    /// # Errors
    /// If the file cannot be created, read or written.
    pub fn open(path: &Path) -> io::Result<CrashMarkerFile> {
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        let mut bytes = Vec::new();
        (&mut file)
            .take(FILE_BYTES as u64)
            .read_to_end(&mut bytes)?;
        let (current, mut suspects) = match decode(&bytes) {
            Ok(found) => found,
            Err(_) if bytes.is_empty() => (None, Vec::new()),
            Err(reason) => {
                warn!(path = %path.display(), reason, "the crash marker of the last process is ignored");
                (None, Vec::new())
            }
        };
        if let Some(subject) = current {
            count_death(&mut suspects, subject);
        }
        file.write_all_at(&encode(None, &suspects), 0)?;
        file.sync_all()?;
        Ok(CrashMarkerFile {
            path: path.to_owned(),
            file,
            current: None,
            is_written: false,
            suspects,
            has_failed: false,
        })
    }

    /// Writes to the file. The partition works without it too, so a failure is only logged.
    fn write(&mut self, bytes: &[u8], at: usize) {
        if let Err(error) = self.file.write_all_at(bytes, at as u64)
            && !self.has_failed
        {
            self.has_failed = true;
            warn!(path = %self.path.display(), %error, "the crash marker cannot be written");
        }
    }
}

fn count_death(suspects: &mut Vec<Suspect>, subject: Subject) {
    let known = suspects
        .iter()
        .position(|suspect| suspect.subject.is_same(&subject));
    let deaths = known.map_or(0, |at| suspects.remove(at).deaths);
    suspects.insert(
        0,
        Suspect {
            subject,
            deaths: deaths.saturating_add(1),
        },
    );
    suspects.truncate(SUSPECTS_MAX);
    error!(
        intent = subject.intent.name(),
        key = subject.key.0,
        process_instance = subject.process_instance.0,
        deaths = suspects[0].deaths,
        "the broker's process ended during this evaluation"
    );
}

impl Watch for CrashMarkerFile {
    fn begins(&mut self, subject: &Subject) {
        self.current = Some(*subject);
        self.is_written = true;
        self.write(&slot(Some(*subject)), SLOT_AT);
    }
}

impl CrashMarker for CrashMarkerFile {
    fn completed(&mut self) {
        let Some(subject) = self.current.take() else {
            return;
        };
        if self
            .suspects
            .iter()
            .any(|suspect| suspect.subject.is_same(&subject))
        {
            self.suspects
                .retain(|suspect| !suspect.subject.is_same(&subject));
            let list = list(&self.suspects);
            self.write(&list, SUSPECTS_AT);
        }
    }

    fn clear(&mut self) {
        if std::mem::take(&mut self.is_written) {
            self.write(&slot(None), SLOT_AT);
        }
    }

    fn crash_loops(&self) -> Vec<Subject> {
        let suspects = self
            .suspects
            .iter()
            .filter(|suspect| suspect.deaths >= DEATHS_MAX);
        suspects.map(|suspect| suspect.subject).collect()
    }
}

fn encode(current: Option<Subject>, suspects: &[Suspect]) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&slot(current));
    bytes.resize(SUSPECTS_AT, 0);
    bytes.extend_from_slice(&list(suspects));
    bytes.resize(FILE_BYTES, 0);
    bytes
}

fn slot(current: Option<Subject>) -> [u8; SLOT_BYTES + CHECKSUM_BYTES] {
    let mut bytes = [0; SLOT_BYTES + CHECKSUM_BYTES];
    if let Some(subject) = current {
        let (value_type, intent) = subject.intent.codes();
        bytes[..3].copy_from_slice(&[1, value_type, intent]);
        bytes[4..SLOT_BYTES].copy_from_slice(&numbers(&subject));
    }
    let checksum = crc32c::crc32c(&bytes[..SLOT_BYTES]);
    bytes[SLOT_BYTES..].copy_from_slice(&checksum.to_le_bytes());
    bytes
}

fn numbers(subject: &Subject) -> [u8; 24] {
    let mut bytes = [0; 24];
    bytes[..8].copy_from_slice(&subject.key.0.to_le_bytes());
    bytes[8..16].copy_from_slice(&subject.process_instance.0.to_le_bytes());
    bytes[16..].copy_from_slice(&subject.content.to_le_bytes());
    bytes
}

fn list(suspects: &[Suspect]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(LIST_BYTES + CHECKSUM_BYTES);
    for suspect in suspects {
        let (value_type, intent) = suspect.subject.intent.codes();
        bytes.extend_from_slice(&suspect.deaths.to_le_bytes());
        bytes.extend_from_slice(&[value_type, intent, 0, 0, 0, 0]);
        bytes.extend_from_slice(&numbers(&suspect.subject));
    }
    bytes.resize(LIST_BYTES, 0);
    bytes.extend_from_slice(&crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

type Decoded = (Option<Subject>, Vec<Suspect>);

fn decode(bytes: &[u8]) -> Result<Decoded, &'static str> {
    if bytes.len() != FILE_BYTES || &bytes[..MAGIC.len()] != MAGIC {
        return Err("it is not a crash marker");
    }
    if bytes[MAGIC.len()..SLOT_AT] != VERSION.to_le_bytes() {
        return Err("another version wrote it");
    }
    let slot = checked(&bytes[SLOT_AT..][..SLOT_BYTES + CHECKSUM_BYTES])?;
    let current = match slot[0] {
        0 => None,
        _ => Some(subject(slot[1], slot[2], &slot[4..])?),
    };
    let list = checked(&bytes[SUSPECTS_AT..][..LIST_BYTES + CHECKSUM_BYTES])?;
    let mut suspects = Vec::new();
    for entry in list.as_chunks::<SUSPECT_BYTES>().0 {
        let deaths = u16::from_le_bytes([entry[0], entry[1]]);
        if deaths > 0 {
            let subject = subject(entry[2], entry[3], &entry[8..])?;
            suspects.push(Suspect { subject, deaths });
        }
    }
    Ok((current, suspects))
}

/// Returns the bytes before the checksum, if the checksum matches.
fn checked(bytes: &[u8]) -> Result<&[u8], &'static str> {
    let (content, checksum) = bytes.split_at(bytes.len() - CHECKSUM_BYTES);
    if crc32c::crc32c(content).to_le_bytes() != checksum {
        return Err("checksum does not match");
    }
    Ok(content)
}

fn subject(value_type: u8, intent: u8, numbers: &[u8]) -> Result<Subject, &'static str> {
    let intent = Intent::from_codes(value_type, intent).map_err(|_| "another version wrote it")?;
    let number =
        |at: usize| i64::from_le_bytes(numbers[at..at + 8].try_into().expect("eight bytes"));
    let (key, process_instance) = (Key(number(0)), Key(number(8)));
    let content = number(16) as u64;
    Ok(Subject::noted(intent, key, content, process_instance))
}

#[cfg(test)]
mod tests;
