//! Sizes and copies of directories.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use crate::failure::Failure;

/// Bytes of all files below a directory.
pub fn bytes_below(root: &Path) -> Result<u64, Failure> {
    let failed = |error| Failure::io(format!("read {}", root.display()), error);
    let mut open = vec![root.to_owned()];
    let mut bytes = 0;
    while let Some(directory) = open.pop() {
        let entries = match fs::read_dir(&directory) {
            Err(error) if error.kind() == ErrorKind::NotFound && directory != root => continue,
            entries => entries.map_err(failed)?,
        };
        for entry in entries {
            let entry = entry.map_err(failed)?;
            // Files can disappear meanwhile, such as temporary ones that are renamed.
            match entry.metadata() {
                Ok(data) if data.is_dir() => open.push(entry.path()),
                Ok(data) => bytes += data.len(),
                Err(_) => {}
            }
        }
    }
    Ok(bytes)
}

/// Copies a directory with all files below it.
pub fn copy_below(from: &Path, to: &Path) -> Result<(), Failure> {
    let mut open = vec![(from.to_owned(), to.to_owned())];
    while let Some((from, to)) = open.pop() {
        let failed = |error| Failure::io(format!("copy {}", from.display()), error);
        fs::create_dir_all(&to).map_err(failed)?;
        for entry in fs::read_dir(&from).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let copy = to.join(entry.file_name());
            match entry.file_type().map_err(failed)?.is_dir() {
                true => open.push((entry.path(), copy)),
                false => {
                    fs::copy(entry.path(), &copy).map_err(failed)?;
                    // Otherwise the disk would get it in the middle of a measurement.
                    let synced = fs::File::open(copy).and_then(|copy| copy.sync_all());
                    synced.map_err(failed)?;
                }
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn files_of_all_levels_count() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("a/b")).unwrap();
        fs::write(root.path().join("x"), [0; 3]).unwrap();
        fs::write(root.path().join("a/b/y"), [0; 4]).unwrap();
        assert_eq!(bytes_below(root.path()).unwrap(), 7);
        let copy = root.path().join("copy");
        copy_below(&root.path().join("a"), &copy).unwrap();
        assert_eq!(fs::read(copy.join("b/y")).unwrap(), [0; 4]);
    }
}
