//! Decision models: every hit policy with every kind of output, and the other boxed expressions of
//! DMN.

use crate::case::{Case, Form, object};
use crate::grammar::Generator;

const POLICIES: &[&str] = &[
    "UNIQUE",
    "FIRST",
    "ANY",
    "RULE ORDER",
    "COLLECT",
    "COLLECT SUM",
    "COLLECT MIN",
    "COLLECT MAX",
    "COLLECT COUNT",
    "PRIORITY",
    "OUTPUT ORDER",
];

/// The outputs of a table's three rules.
const OUTPUTS: &[[&str; 3]] = &[
    ["1", "2", "3"],
    ["2.50", "2.5", "2.5"],
    [r#""b""#, r#""a""#, r#""c""#],
    ["true", "true", "true"],
    ["1", r#""a""#, "null"],
    ["null", "null", "null"],
    ["n + 1", "[1, 2]", "{x: 1}"],
    [
        r#"date("2024-02-29")"#,
        r#"time("10:00")"#,
        r#"duration("P1D")"#,
    ],
    ["missing", "1 / 0", r#"n + "a""#],
    ["", "1", "2"],
];

/// The allowed values and the default of the outputs, and the type of the decision's variable.
struct Declarations {
    allowed: &'static str,
    default: &'static str,
    kind: &'static str,
}

const NONE: Declarations = Declarations {
    allowed: "",
    default: "",
    kind: "",
};

const DECLARATIONS: &[Declarations] = &[
    NONE,
    Declarations {
        allowed: r#""c","b","a""#,
        ..NONE
    },
    Declarations {
        allowed: "3,2,1",
        default: "9",
        ..NONE
    },
    Declarations {
        default: r#""none""#,
        kind: "string",
        ..NONE
    },
    Declarations {
        kind: "number",
        ..NONE
    },
];

/// The rules match values from 1, 2 and 3 on.
const INPUTS: &[&str] = &[
    r#"{"n":0}"#,
    r#"{"n":1}"#,
    r#"{"n":2}"#,
    r#"{"n":3}"#,
    "{}",
    r#"{"n":"a"}"#,
];

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;")
}

fn text(element: &str, text: &str) -> String {
    format!("<{element}><text>{}</text></{element}>", escape(text))
}

/// A model with one decision and those that it requires.
fn model(others: &str, variable: &str, logic: &str) -> String {
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="model" name="model" namespace="model">
{others}<decision id="asked" name="asked">{variable}{logic}</decision>
</definitions>
"#
    )
}

struct Table {
    policy: &'static str,
    inputs: Vec<String>,
    outputs: usize,
    declarations: &'static Declarations,
    /// The input entries of each rule, followed by its output entries.
    rules: Vec<Vec<String>>,
}

impl Table {
    fn model(&self) -> String {
        let Declarations {
            allowed,
            default,
            kind,
        } = *self.declarations;
        let policy = self.policy.replace("COLLECT ", r#"COLLECT" aggregation=""#);
        let mut logic = format!(r#"<decisionTable id="table" hitPolicy="{policy}">"#);
        for input in &self.inputs {
            logic += &format!("<input>{}</input>", text("inputExpression", input));
        }
        for column in 0..self.outputs {
            logic += &format!(r#"<output name="c{column}">"#);
            if !allowed.is_empty() {
                logic += &text("outputValues", allowed);
            }
            if !default.is_empty() {
                logic += &text("defaultOutputEntry", default);
            }
            logic += "</output>";
        }
        for (at, rule) in self.rules.iter().enumerate() {
            let (inputs, outputs) = rule.split_at(self.inputs.len());
            logic += &format!(r#"<rule id="rule{at}">"#);
            logic.extend(inputs.iter().map(|entry| text("inputEntry", entry)));
            logic.extend(outputs.iter().map(|entry| text("outputEntry", entry)));
            logic += "</rule>";
        }
        logic += "</decisionTable>";
        let variable = match kind {
            "" => String::new(),
            kind => format!(r#"<variable name="asked" typeRef="{kind}"/>"#),
        };
        model("", &variable, &logic)
    }
}

/// Boxed expressions other than tables; an empty line separates two models.
const BOXES: &str = include_str!("../cases/boxes.txt");

/// Each combination of model and inputs.
pub(crate) fn systematic() -> Vec<Case> {
    let mut models = Vec::new();
    for policy in POLICIES {
        for entries in OUTPUTS {
            for (outputs, declarations) in
                DECLARATIONS.iter().map(|one| (1, one)).chain([(2, &NONE)])
            {
                let rule = |at: usize| {
                    [
                        vec![format!(">= {}", at + 1)],
                        vec![entries[at].to_owned(); outputs],
                    ]
                    .concat()
                };
                let rules = (0..entries.len()).map(rule).collect();
                let table = Table {
                    policy,
                    inputs: vec!["n".to_owned()],
                    outputs,
                    declarations,
                    rules,
                };
                models.push(table.model());
            }
        }
    }
    for boxed in BOXES.split("\n\n") {
        let (others, logic) = boxed.split_once("===").unwrap_or(("", boxed));
        models.push(model(others, "", logic));
    }
    let cases = models.iter().flat_map(|model| {
        INPUTS.iter().map(|variables| Case {
            variables: object(variables),
            ..Case::new("tables", model.clone(), Form::Model)
        })
    });
    cases.collect()
}

pub(crate) fn random(generator: &mut Generator) -> Case {
    let (inputs, outputs) = (1 + generator.below(2), 1 + generator.below(3) / 2);
    let cells = [
        vec!["%input entry%"; inputs],
        vec!["%output entry%"; outputs],
    ]
    .concat();
    let table = Table {
        policy: POLICIES[generator.below(POLICIES.len())],
        inputs: (0..inputs)
            .map(|_| generator.expand("%input expression%", 1))
            .collect(),
        outputs,
        declarations: DECLARATIONS.get(generator.below(10)).unwrap_or(&NONE),
        rules: (0..=generator.below(4))
            .map(|_| cells.iter().map(|cell| generator.expand(cell, 3)).collect())
            .collect(),
    };
    Case::new("tables", table.model(), Form::Model)
}
