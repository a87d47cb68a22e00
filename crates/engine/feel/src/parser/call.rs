//! Positional and named arguments of calls.

use std::sync::Arc;

use super::{Parsed, Parser};
use crate::ast::{Call, Judgement, Node, NodeId};
use crate::builtins::{self, Builtin};
use crate::lexer::{Token, TokenKind};

/// The arguments as written.
pub(super) struct Arguments {
    pub(super) values: Vec<NodeId>,
    /// Set for named arguments.
    pub(super) names: Option<Vec<Arc<str>>>,
}

/// The functions that a call may refer to.
pub(super) struct Candidates {
    pub(super) name: Arc<str>,
    pub(super) callees: Box<[NodeId]>,
    pub(super) builtin: Option<&'static Builtin>,
}

impl Candidates {
    /// The function that a node evaluates to.
    pub(super) fn of_node(name: Arc<str>, callee: NodeId) -> Candidates {
        Candidates {
            name,
            callees: Box::new([callee]),
            builtin: None,
        }
    }
}

impl Parser<'_> {
    /// The functions with a name at the current position.
    pub(super) fn candidates(&mut self, name: &str) -> Parsed<Candidates> {
        // Camunda's older names of `all` and `any`.
        let builtin = builtins::find(match name {
            "and" => "all",
            "or" => "any",
            name => name,
        });
        Ok(Candidates {
            name: name.into(),
            callees: self.callees(name, builtin.is_some())?,
            builtin,
        })
    }

    /// Parses the arguments of a call.
    pub(super) fn call(&mut self, candidates: Candidates) -> Parsed<NodeId> {
        let arguments = self.arguments()?;
        self.add_call(candidates, arguments, Judgement::Lenient)
    }

    /// If the only candidate is built in, its signature is selected now.
    pub(super) fn add_call(
        &mut self,
        candidates: Candidates,
        arguments: Arguments,
        judgement: Judgement,
    ) -> Parsed<NodeId> {
        let Candidates {
            name,
            callees,
            builtin,
        } = candidates;
        let Arguments { values, names } = arguments;
        let Some(builtin) = builtin.filter(|_| callees.is_empty()) else {
            return self.add(Node::Call(Box::new(Call {
                callees,
                builtin,
                name,
                arguments: values.into(),
                names: names.map(Into::into),
                judgement,
            })));
        };
        self.add(match builtin.resolve(names.as_deref(), &values) {
            Some((signature, arguments)) => Node::Builtin {
                signature,
                arguments: arguments.into(),
            },
            None => Node::NoFunction {
                name,
                arguments: values.len(),
            },
        })
    }

    /// The body of a Java or PMML function.
    pub(super) fn external_body(&mut self) -> Parsed<NodeId> {
        self.add(Node::Builtin {
            signature: &builtins::EXTERNAL,
            arguments: Box::default(),
        })
    }

    fn arguments(&mut self) -> Parsed<Arguments> {
        self.expect_symbol("(")?;
        let before = std::mem::replace(&mut self.in_range_end, false);
        let mut values = Vec::new();
        let mut names: Vec<Arc<str>> = Vec::new();
        while !self.is_symbol(")") {
            if let Some(name) = self.argument_name()? {
                names.push(name);
            }
            values.push(self.expression()?);
            if !self.is_symbol(")") {
                self.expect_symbol(",")?;
            }
        }
        self.in_range_end = before;
        self.advance()?;
        if names.is_empty() {
            return Ok(Arguments {
                values,
                names: None,
            });
        }
        if names.len() != values.len() {
            return Err(self.invalid_at(
                self.token.start,
                "arguments are given either all by name or all by position",
            ));
        }
        Ok(Arguments {
            values,
            names: Some(names),
        })
    }

    /// Reads `name:` if it comes next.
    fn argument_name(&mut self) -> Parsed<Option<Arc<str>>> {
        let start = self.token;
        if start.kind == TokenKind::QuotedName && self.peek()?.kind == TokenKind::Symbol(":") {
            let name = self.quoted_name();
            self.advance()?;
            self.advance()?;
            return Ok(Some(name));
        }
        if !self.words_before_colon()? {
            self.move_to(start);
            return Ok(None);
        }
        self.move_to(start);
        let name = self.new_name(&[":"])?;
        self.expect_symbol(":")?;
        Ok(Some(name))
    }

    fn words_before_colon(&mut self) -> Parsed<bool> {
        // Parameter names have few words; the limit keeps the lookahead cheap.
        for _ in 0..ARGUMENT_NAME_TOKENS_MAX {
            match self.token {
                Token {
                    kind: TokenKind::Name | TokenKind::Number,
                    ..
                } => {}
                Token {
                    kind: TokenKind::Symbol("-" | "'" | "+"),
                    ..
                } => {}
                Token {
                    kind: TokenKind::Symbol(":"),
                    ..
                } => return Ok(true),
                _ => return Ok(false),
            }
            self.token = self.lexer.next()?;
        }
        Ok(false)
    }
}

const ARGUMENT_NAME_TOKENS_MAX: usize = 12;
