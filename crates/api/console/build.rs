//! Compresses the files of the built page, so that the program carries them as browsers take them.

use std::env::var_os;
use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=dist");
    println!("cargo::rerun-if-changed=build.rs");
    let out = PathBuf::from(var_os("OUT_DIR").ok_or("cargo gives no OUT_DIR")?);
    let entries = fs::read_dir("dist")?.collect::<Result<Vec<_>, _>>()?;
    let mut paths: Vec<PathBuf> = entries.into_iter().map(|entry| entry.path()).collect();
    paths.sort();
    let mut list = "&[\n".to_owned();
    for path in paths {
        let name = path.file_name().and_then(|name| name.to_str());
        let name = name.ok_or("dist has a file whose name is not text")?;
        compress(&path, &out.join(name))?;
        writeln!(
            list,
            "    ({name:?}, include_bytes!(concat!(env!(\"OUT_DIR\"), \"/\", {name:?}))),"
        )?;
    }
    list.push(']');
    fs::write(out.join("list.rs"), list)?;
    Ok(())
}

/// Writes the same bytes for the same file, whenever it was changed.
fn compress(from: &Path, to: &Path) -> Result<(), Box<dyn Error>> {
    let mut encoder = GzEncoder::new(fs::File::create(to)?, Compression::best());
    encoder.write_all(&fs::read(from)?)?;
    encoder.finish()?;
    Ok(())
}
