//! The preview of a rewind as text.

use skep_admin::rewinds::{Counted, Named, Preview, Reason};

use crate::table::table;
use crate::text::{counted, line};

pub fn shown(preview: &Preview, drops_messages: bool) -> String {
    let mut text = String::new();
    let count = preview.running_count + preview.ended_count;
    if count > 0 {
        let mut rows = vec![
            ["PROCESS", "VERSION", "RETURNS TO", "INSTANCES"]
                .map(str::to_owned)
                .to_vec(),
        ];
        rows.extend(preview.points.iter().map(|Counted { what, count }| {
            vec![
                what.process_definition_id.clone(),
                what.process_definition_version.to_string(),
                what.element_id.clone(),
                count.to_string(),
            ]
        }));
        text += &table(&rows);
        text += &format!(
            "{} can be rewound: {} running, and {} ended, which get new keys\n",
            counted(count, "instance"),
            preview.running_count,
            preview.ended_count
        );
    }
    let messages = match drops_messages {
        true => "Messages that are dropped",
        false => "Messages that are delivered again",
    };
    text += &named("Jobs that are repeated", &preview.repeated_jobs);
    text += &named("User tasks that are repeated", &preview.repeated_user_tasks);
    text += &named(messages, &preview.consumed_messages);
    for Counted { what, count } in &preview.warnings {
        text += &format!(
            "Warning for {}: {}\n",
            counted(count, "instance"),
            line(&what.detail)
        );
    }
    text + &reasons("Skipped", &preview.skipped) + &reasons("Refused", &preview.refused)
}

fn named(title: &str, all: &[Counted<Named>]) -> String {
    let all = all
        .iter()
        .map(|one| format!("{} {}", one.count, line(&one.what.name)));
    match Vec::from_iter(all).join(", ") {
        all if all.is_empty() => all,
        all => format!("{title}: {all}\n"),
    }
}

fn reasons(title: &str, all: &[Counted<Reason>]) -> String {
    let lines = all.iter().map(|Counted { what, count }| {
        let (key, detail) = (what.process_instance_key.0, line(&what.detail));
        format!(
            "{title}: {}, such as {key}: {detail}\n",
            counted(count, "instance")
        )
    });
    lines.collect()
}
