//! A case as the judge reads it, and its evaluation by Skep.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use skep_dmn::{Dialect, Model};
use skep_feel::{Environment, Expression, Scope, Value};

use crate::mappings::MappingCase;

/// The variables that a case has if it names them.
const VARIABLES: &str = r#"{"n":3,"f":2.5,"d":10.0,"s":"abc","yes":true,"z":null,"l":[3,1,2],"e":[],
    "c":{"a":1,"b":{"c":2},"z":null},"two words":5,
    "people":[{"name":"Ann","age":31,"tags":["x"]},{"name":"Bob","tags":[]},{"name":null,"age":7}]}"#;

#[derive(Serialize, Deserialize)]
pub(crate) struct Case {
    /// Results are counted by class.
    pub(crate) class: String,
    pub(crate) source: String,
    #[serde(flatten)]
    pub(crate) form: Form,
    pub(crate) variables: Map<String, Json>,
}

/// The meaning of a case's source.
#[derive(Serialize, Deserialize)]
#[serde(tag = "form", rename_all = "lowercase")]
pub(crate) enum Form {
    Expression,
    /// Unary tests for the value of the expression `input`.
    Tests {
        input: String,
    },
    /// A DMN model with the decision `asked`.
    Model,
    /// The expression that Zeebe builds for these mappings.
    Mappings(MappingCase),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    Refused(String),
    Failed(String),
    /// As a variable stores it.
    Value(Json),
}

pub(crate) fn refused(error: impl ToString) -> Outcome {
    Outcome::Refused(error.to_string())
}

pub(crate) fn failed(error: impl ToString) -> Outcome {
    Outcome::Failed(error.to_string())
}

/// The judge's clock shows the same time.
pub(crate) fn environment() -> Environment {
    Environment::at_epoch_millis(1_700_000_000_000, 1)
}

pub(crate) fn object(json: &str) -> Map<String, Json> {
    serde_json::from_str(json).expect("the generators write valid JSON")
}

impl Case {
    pub(crate) fn new(class: &str, source: String, form: Form) -> Case {
        let input = if let Form::Tests { input } = &form {
            input
        } else {
            ""
        };
        let words: Vec<&str> = [&source, input]
            .iter()
            .flat_map(|text| text.split(|c: char| !c.is_alphabetic()))
            .collect();
        let mut variables = object(VARIABLES);
        variables.retain(|name, _| name.split(' ').all(|word| words.contains(&word)));
        Case {
            class: class.to_owned(),
            source,
            form,
            variables,
        }
    }

    pub(crate) fn evaluate(&self) -> Outcome {
        let scope = |name: &str| Value::from_json(&self.variables.get(name)?.to_string()).ok();
        match self.value(&scope) {
            Ok(value) => serde_json::from_str(&value.to_json()).map_or_else(failed, Outcome::Value),
            Err(outcome) => outcome,
        }
    }

    fn value(&self, scope: &dyn Scope) -> Result<Value, Outcome> {
        match &self.form {
            Form::Expression => value_of(&Expression::parse(&self.source).map_err(refused)?, scope),
            Form::Tests { input } => {
                let tests = Expression::parse_unary_tests(&self.source).map_err(refused)?;
                let input = value_of(&Expression::parse(input).map_err(refused)?, scope)
                    .unwrap_or(Value::Null);
                value_of(&tests, &|name: &str| {
                    if name == "?" {
                        Some(input.clone())
                    } else {
                        scope.variable(name)
                    }
                })
            }
            Form::Model => {
                let model = Model::parse("model.dmn", self.source.as_bytes(), Dialect::Zeebe)
                    .map_err(refused)?;
                let decision = model
                    .decision("asked")
                    .ok_or_else(|| refused("no decision 'asked'"))?;
                model
                    .evaluate(decision, scope, &environment())
                    .result
                    .map_err(|failure| failed(&failure.error.cause))
            }
            Form::Mappings(mappings) => mappings.evaluate(scope),
        }
    }
}

fn value_of(expression: &Expression, scope: &dyn Scope) -> Result<Value, Outcome> {
    Ok(expression
        .evaluate(scope, &environment())
        .map_err(|error| failed(error.cause))?
        .value)
}
