//! Progress of an import, on standard error: a bar on a terminal, elsewhere a line for every tenth of
//! a long step.

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use skep_zeebe_import::{Progress, Step};

const TEMPLATE: &str = "{msg} {wide_bar} {percent}% {eta}";

fn name(step: Step) -> &'static str {
    match step {
        Step::Reading => "reading",
        Step::Converting => "converting",
        Step::Uploading => "uploading",
    }
}

pub fn shown() -> Progress {
    if !std::io::stderr().is_terminal() {
        let last = AtomicU64::new(0);
        return Arc::new(move |step, done, total| {
            let tenth = done.saturating_mul(10) / total.max(1);
            if last.swap(tenth, Ordering::Relaxed) < tenth && done < total {
                eprintln!("{}: {}0%", name(step), tenth);
            }
        });
    }
    let style = ProgressStyle::with_template(TEMPLATE).expect("the template is valid");
    let bar = ProgressBar::new(1)
        .with_style(style)
        .with_finish(ProgressFinish::AndClear);
    Arc::new(move |step, done, total| {
        if done == 0 {
            bar.reset();
            bar.set_message(name(step));
        }
        bar.set_length(total);
        bar.set_position(done);
    })
}
