//! Finds and reads the resources of a deployment.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use skep_gateway::proto;

use crate::failure::{Code, Failure};
use crate::text;

/// Nesting of folders; also stops at links that lead back to a parent folder.
const DEPTH_MAX: usize = 32;

/// The kinds of resources. The gateway determines the kind by the file name extension, this command
/// by the content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Bpmn,
    Dmn,
    Form,
}

impl Kind {
    const ALL: [Kind; 3] = [Kind::Bpmn, Kind::Dmn, Kind::Form];

    fn extension(self) -> &'static str {
        match self {
            Kind::Bpmn => "bpmn",
            Kind::Dmn => "dmn",
            Kind::Form => "form",
        }
    }

    fn of_name(path: &Path) -> Option<Kind> {
        let extension = path.extension()?;
        let mut kinds = Kind::ALL.into_iter();
        kinds.find(|kind| extension.eq_ignore_ascii_case(kind.extension()))
    }

    fn of_content(bytes: &[u8]) -> Option<Kind> {
        if let Ok(xml) = skep_xml::text(bytes)
            && let Ok(tree) = skep_xml::tree(&xml)
        {
            let namespace = tree.root_element().tag_name().namespace()?;
            let kinds = [(Kind::Bpmn, "/spec/BPMN/"), (Kind::Dmn, "/spec/DMN/")];
            let found = kinds.iter().find(|(_, part)| namespace.contains(part));
            return found.map(|(kind, _)| *kind);
        }
        let form: serde_json::Value = serde_json::from_str(&skep_text::decode(bytes).ok()?).ok()?;
        form.get("components")?.is_array().then_some(Kind::Form)
    }
}

/// The given files, and all resources in the given folders.
pub fn resources(
    given: &[PathBuf],
    warnings: &mut Vec<String>,
) -> Result<Vec<proto::Resource>, Failure> {
    let mut resources = Vec::new();
    let mut seen = HashSet::new();
    for path in given {
        if !path.is_dir() {
            resources.push(resource(path, read(path)?));
            continue;
        }
        let mut found = Vec::new();
        find(path, 0, &mut found)?;
        if found.is_empty() && given.len() > 1 {
            warnings.push(format!("{} has no .bpmn, .dmn or .form file", shown(path)));
        }
        for path in found {
            let content = read(&path)?;
            // Builds copy models to other folders, but a process may be deployed only once.
            if seen.insert(content.clone()) {
                resources.push(resource(&path, content));
            }
        }
    }
    if resources.is_empty() {
        let text = "there is no process, decision or form in these folders: no file ends in .bpmn, .dmn or .form";
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(resources)
}

/// Finds the files below a folder whose names have the extension of a resource, in order of their
/// names.
fn find(folder: &Path, depth: usize, found: &mut Vec<PathBuf>) -> Result<(), Failure> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|error| unreadable(folder, &error))?;
    let mut paths: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths.sort();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with('.') || name == "node_modules" {
            continue;
        }
        if path.is_dir() {
            if depth < DEPTH_MAX {
                find(&path, depth + 1, found)?;
            }
        } else if Kind::of_name(&path).is_some() {
            found.push(path);
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let content = std::fs::read(path).map_err(|error| unreadable(path, &error))?;
    if text::is_blank(&content) {
        let text = format!("{} is empty; nothing was deployed", shown(path));
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(content)
}

fn shown(path: &Path) -> String {
    text::line(&path.to_string_lossy())
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(Code::Usage, format!("read {}: {error}", shown(path)))
}

/// The resource as the gateway expects it, with the extension that matches its content.
fn resource(path: &Path, content: Vec<u8>) -> proto::Resource {
    let named = Kind::of_name(path);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // If the content is not recognised, the name decides, so that the gateway reports what is wrong
    // with it.
    let name = match Kind::of_content(&content).or(named) {
        Some(kind) if named.is_some() => {
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            format!("{stem}.{}", kind.extension())
        }
        Some(kind) => format!("{name}.{}", kind.extension()),
        None => name.into_owned(),
    };
    proto::Resource { name, content }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BPMN: &[u8] = b"<b:definitions xmlns:b='http://www.omg.org/spec/BPMN/20100524/MODEL'/>";
    const DMN: &[u8] = b"<definitions xmlns='https://www.omg.org/spec/DMN/20191111/MODEL/'/>";
    const FORM: &[u8] = br#"{"id": "f", "components": []}"#;

    fn name(path: &str, content: &[u8]) -> String {
        resource(Path::new(path), content.to_vec()).name
    }

    #[test]
    fn file_types_are_detected_by_content_and_not_by_case() {
        assert_eq!(name("a/ORDER.BPMN", BPMN), "ORDER.bpmn");
        assert_eq!(name("order.bpmn20.xml", BPMN), "order.bpmn20.xml.bpmn");
        assert_eq!(name("rules", DMN), "rules.dmn");
        assert_eq!(name("rules.bpmn", DMN), "rules.dmn");
        assert_eq!(name("ask.json", FORM), "ask.json.form");
        assert_eq!(name("broken.Dmn", b"<x"), "broken.dmn");
        assert_eq!(name("notes.txt", b"hello"), "notes.txt");
    }

    #[test]
    fn folder_yields_each_resource_once() {
        let folder = tempfile::tempdir().unwrap();
        let write = |path: &str, content: &[u8]| {
            let path = folder.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        };
        write("src/order.bpmn", BPMN);
        write("target/order.bpmn", BPMN);
        write("src/rules.dmn", DMN);
        write("src/pom.xml", b"<project/>");
        write(".git/old.bpmn", b"<old/>");
        let found = resources(&[folder.path().to_owned()], &mut Vec::new()).unwrap();
        let names: Vec<_> = found.iter().map(|found| found.name.as_str()).collect();
        assert_eq!(names, ["order.bpmn", "rules.dmn"]);
    }

    #[test]
    fn a_folder_without_anything_to_deploy_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let failure = resources(&[folder.path().to_owned()], &mut Vec::new()).unwrap_err();
        assert!(failure.to_string().contains(".bpmn"), "{failure}");
    }
}
