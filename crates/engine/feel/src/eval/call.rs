//! Calls of built-in and user-defined functions.

use std::sync::Arc;

use super::kinds::conforms;
use super::{Evaluated, Evaluator, Frame, Stop};
use crate::ast::{Call, FunctionDefinition, Judgement, Kind, Node, NodeId};
use crate::builtins::{Args, Refusal, Signature};
use crate::dialect::Dialect;
use crate::error::{Failure, WarningKind};
use crate::function::{Body, Closure, Function};
use crate::value::Value;

/// Number of arguments that are passed without an allocation.
const INLINE_ARGUMENTS: usize = 4;

/// The function that a call has selected.
enum Target {
    Function(Arc<Function>),
    Builtin(&'static Signature),
}

impl Evaluator<'_> {
    pub(super) fn builtin(
        &mut self,
        frame: &Frame<'_>,
        signature: &'static Signature,
        arguments: &[Option<NodeId>],
    ) -> Evaluated {
        if arguments.len() <= INLINE_ARGUMENTS {
            let mut values = [const { Value::Null }; INLINE_ARGUMENTS];
            for (value, argument) in values.iter_mut().zip(arguments) {
                let Some(argument) = argument else { continue };
                match self.part(frame, *argument)? {
                    Some(given) => *value = given,
                    None => return Ok(Value::Null),
                }
            }
            return self.run_builtin(signature, &values[..arguments.len()]);
        }
        let mut values = Vec::with_capacity(arguments.len());
        for argument in arguments {
            let Some(argument) = argument else {
                values.push(Value::Null);
                continue;
            };
            match self.part(frame, *argument)? {
                Some(given) => values.push(given),
                None => return Ok(Value::Null),
            }
        }
        self.run_builtin(signature, &values)
    }

    pub(crate) fn run_builtin(
        &mut self,
        signature: &'static Signature,
        values: &[Value],
    ) -> Evaluated {
        let before = self.held_bytes;
        let answer = (signature.run)(self, Args::new(values, signature, self.dialect));
        self.release(before, answer.as_ref().unwrap_or(&Value::Null));
        match answer {
            Ok(value) => Ok(value),
            Err(Refusal::Stop(stop)) => Err(stop),
            Err(Refusal::Null(reason)) => {
                Ok(self.null(WarningKind::FunctionInvocationFailure, || reason))
            }
            Err(Refusal::Silent) => Ok(Value::Null),
        }
    }

    pub(super) fn no_function(&mut self, name: &str, arguments: usize) -> Value {
        self.null(WarningKind::NoFunctionFound, || {
            format!("No function found with name '{name}' and {arguments} such parameters")
        })
    }

    pub(super) fn call(&mut self, frame: &Frame<'_>, call: &Call) -> Evaluated {
        match self.prepared(frame, call)? {
            Some((Target::Function(function), values)) => self.invoke(&function, values),
            Some((Target::Builtin(signature), values)) => self.run_builtin(signature, &values),
            None => Ok(Value::Null),
        }
    }

    /// The function of a call with its arguments; `None`, after a warning, if they do not fit. This
    /// has left the stack when the function runs, which may call itself.
    #[inline(never)]
    fn prepared(
        &mut self,
        frame: &Frame<'_>,
        call: &Call,
    ) -> Evaluated<Option<(Target, Vec<Value>)>> {
        let function = self.callee(frame, call)?;
        let mut values = Vec::with_capacity(call.arguments.len());
        for argument in &call.arguments {
            values.push(self.eval(frame, *argument)?);
        }
        if let Some(function) = function {
            if let Some(names) = &call.names {
                values = in_order(&function, names, &values);
            }
            if call.judgement == Judgement::Strict && self.dialect == Dialect::Zeebe {
                check_arguments(&function, &values)?;
            }
            return Ok(Some((Target::Function(function), values)));
        }
        if let Some(builtin) = call.builtin
            && let Some((signature, values)) = builtin.resolve(call.names.as_deref(), &values)
        {
            let values = values.into_iter().map(Value::from).collect();
            return Ok(Some((Target::Builtin(signature), values)));
        }
        self.no_function(&call.name, values.len());
        Ok(None)
    }

    /// The first candidate that is a function and accepts the arguments.
    fn callee(&mut self, frame: &Frame<'_>, call: &Call) -> Evaluated<Option<Arc<Function>>> {
        for callee in &call.callees {
            match (
                self.if_defined(frame, *callee)?,
                frame.program.node(*callee),
            ) {
                (Some(Value::Function(function)), _) => {
                    if accepts(self.dialect, &function, call) {
                        return Ok(Some(function));
                    }
                }
                (_, Node::Path { names, .. }) if self.dialect == Dialect::Zeebe => {
                    let name = names.last().unwrap_or(&call.name).to_string();
                    return Err(Stop::new(Failure::NoMethod { name }));
                }
                _ => self.charge(1)?,
            }
        }
        Ok(None)
    }

    /// Calls a function with positional arguments; null with a warning if they do not fit.
    pub(crate) fn invoke(&mut self, function: &Function, values: Vec<Value>) -> Evaluated {
        match &function.body {
            Body::Defined(closure) => self.invoke_closure(closure, values),
            Body::Builtin(builtin) => {
                let found = builtin.signatures.iter().find(|s| s.takes(values.len()));
                match found {
                    Some(signature) => self.run_builtin(signature, &values),
                    None => Ok(self.no_function(builtin.name, values.len())),
                }
            }
        }
    }

    fn invoke_closure(&mut self, closure: &Closure, values: Vec<Value>) -> Evaluated {
        let base = self.locals.len();
        if !self.bind(closure, values) {
            return Ok(Value::Null);
        }
        let frame = Frame {
            program: &closure.program,
            captured: &closure.captured,
            base,
        };
        let before = self.held_bytes;
        let result = self.eval(&frame, closure.definition().body);
        self.release(before, result.as_ref().unwrap_or(&Value::Null));
        self.locals.truncate(base);
        result
    }

    /// Puts the arguments of a function on the stack of locals; false, after a warning, if they do
    /// not fit.
    #[inline(never)]
    fn bind(&mut self, closure: &Closure, values: Vec<Value>) -> bool {
        let definition = closure.definition();
        if values.len() != definition.parameters.len() {
            self.no_function("function", values.len());
            return false;
        }
        let base = self.locals.len();
        for (parameter, value) in definition.parameters.iter().zip(values) {
            let value = match &parameter.kind {
                Some(kind) => match self.argument(value, kind) {
                    Some(value) => value,
                    None => {
                        self.locals.truncate(base);
                        self.null(WarningKind::FunctionInvocationFailure, || {
                            format!("parameter '{}' has another type", parameter.name)
                        });
                        return false;
                    }
                },
                None => value,
            };
            self.locals.push(value);
        }
        true
    }

    /// Converts an argument to the parameter's type; Zeebe only checks the type.
    fn argument(&self, value: Value, kind: &Kind) -> Option<Value> {
        match self.dialect {
            Dialect::Zeebe => conforms(&value, kind).then_some(value),
            Dialect::Standard => kind.convert(value),
        }
    }

    pub(super) fn function_value(
        &mut self,
        frame: &Frame<'_>,
        node: NodeId,
        definition: &FunctionDefinition,
    ) -> Evaluated {
        let mut captured = Vec::with_capacity(definition.captures.len());
        for capture in &definition.captures {
            captured.push(match frame.program.node(*capture) {
                Node::Global(slot) => self.global_if_found(frame, *slot),
                Node::Captured {
                    index,
                    global: Some(_),
                } => frame.captured[usize::from(*index)].clone(),
                _ => Some(self.eval(frame, *capture)?),
            });
        }
        self.charge_elements(captured.len())?;
        let function = Function::closure(frame.program.clone(), node, captured.into())?;
        Ok(Value::Function(Arc::new(function)))
    }
}

/// A boxed call of a function fails if an argument does not have the declared type.
fn check_arguments(function: &Function, values: &[Value]) -> Evaluated<()> {
    let Body::Defined(closure) = &function.body else {
        return Ok(());
    };
    let parameters = &closure.definition().parameters;
    let mut pairs = parameters.iter().zip(values);
    let wrong = pairs.find_map(|(parameter, value)| {
        let kind = parameter.kind.as_ref()?;
        (!conforms(value, kind)).then(|| Failure::Type {
            expected: kind.name(),
            found: value.type_name(),
        })
    });
    wrong.map_or(Ok(()), |failure| Err(Stop::new(failure)))
}

/// In Zeebe, a call in a text may omit named arguments.
fn accepts(dialect: Dialect, function: &Function, call: &Call) -> bool {
    let Body::Defined(closure) = &function.body else {
        return call.names.is_none();
    };
    let parameters = &closure.definition().parameters;
    let is_complete = parameters.len() == call.arguments.len();
    let Some(names) = &call.names else {
        return is_complete;
    };
    let is_parameter = |name: &Arc<str>| parameters.iter().any(|it| it.name == *name);
    (is_complete || dialect == Dialect::Zeebe && call.judgement == Judgement::Lenient)
        && names.iter().all(is_parameter)
}

/// Orders named arguments like the parameters; omitted ones are null.
fn in_order(function: &Function, names: &[Arc<str>], values: &[Value]) -> Vec<Value> {
    let argument = |parameter: &str| {
        let at = names.iter().position(|name| **name == *parameter);
        at.map_or(Value::Null, |at| values[at].clone())
    };
    function.parameters().into_iter().map(argument).collect()
}
