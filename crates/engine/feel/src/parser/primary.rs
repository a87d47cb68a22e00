//! Literals, names, and expressions that begin with a keyword: if, for, some, every, function.

use std::sync::Arc;

use super::{Keywords, Parsed, Parser};
use crate::ast::{FunctionDefinition, Iteration, Judgement, Node, NodeId, Parameter};
use crate::builtins;
use crate::dialect::Dialect;
use crate::lexer::{TokenKind, unescape};
use crate::temporal::parse_literal;
use crate::value::Value;

/// Words that continue an expression.
const RESERVED: [&str; 9] = [
    "and",
    "or",
    "then",
    "else",
    "return",
    "satisfies",
    "in",
    "between",
    "of",
];

/// Iterators with the names of their variables.
type Iterations = (Box<[Iteration]>, Vec<Arc<str>>);

impl Parser<'_> {
    pub(super) fn primary(&mut self) -> Parsed<NodeId> {
        match self.token.kind {
            TokenKind::Number => self.number(),
            TokenKind::String => {
                let text = unescape(self.text(self.token), self.dialect);
                self.advance()?;
                self.add(Node::Literal(Value::from(text)))
            }
            TokenKind::Name => self.word(),
            TokenKind::QuotedName => {
                let name = self.quoted_name();
                self.advance()?;
                self.named(&name)
            }
            TokenKind::Symbol("(") => self.parenthesis(),
            TokenKind::Symbol("[") => self.bracket(),
            TokenKind::Symbol("]") => self.open_range(),
            TokenKind::Symbol("{") => self.context(),
            TokenKind::Symbol("@") => self.at_literal(),
            TokenKind::Symbol(_) | TokenKind::End => Err(self.unexpected("an expression")),
        }
    }

    pub(super) fn quoted_name(&self) -> Arc<str> {
        let text = self.text(self.token);
        text[1..text.len() - 1].into()
    }

    fn number(&mut self) -> Parsed<NodeId> {
        let number = self.text(self.token).parse();
        let number =
            number.map_err(|error| self.invalid_at(self.token.start, &format!("{error}")))?;
        self.advance()?;
        self.add(Node::Literal(Value::Number(number)))
    }

    fn at_literal(&mut self) -> Parsed<NodeId> {
        self.advance()?;
        if self.token.kind != TokenKind::String {
            return Err(self.unexpected("a string after '@'"));
        }
        let value = parse_literal(&unescape(self.text(self.token), self.dialect), self.dialect);
        self.advance()?;
        self.add(Node::Literal(value.unwrap_or(Value::Null)))
    }

    fn word(&mut self) -> Parsed<NodeId> {
        let builtin = builtins::find_spaced(self.lexer.source, self.token.start);
        let builtin = builtin.map(|(builtin, end)| (builtin.name.into(), end));
        let spaced = builtin.into_iter().chain(self.spaced_name());
        if let Some((name, end)) = spaced.max_by_key(|(_, end)| *end) {
            self.continue_at(end)?;
            return self.named(&name);
        }
        let word = self.text(self.token);
        let value = match word {
            "true" => Value::Boolean(true),
            "false" => Value::Boolean(false),
            "null" => Value::Null,
            _ if self.keywords == Keywords::Contextual && self.is_keyword_as_variable()? => {
                return self.name();
            }
            "if" => return self.conditional(),
            "for" => return self.iteration(),
            "some" | "every" => return self.quantified(),
            "function" => return self.function(),
            "and" | "or" if self.peek()?.kind == TokenKind::Symbol("(") => return self.name(),
            "?" if self.dialect == Dialect::Zeebe && !self.is_bound(word) => {
                self.advance()?;
                return self.add(Node::Builtin {
                    signature: &builtins::NO_INPUT,
                    arguments: Box::default(),
                });
            }
            _ if RESERVED.contains(&word) => return Err(self.unexpected("an expression")),
            _ => return self.name(),
        };
        self.advance()?;
        self.add(Node::Literal(value))
    }

    /// Whether the current word is a keyword that the next tokens do not continue.
    fn is_keyword_as_variable(&mut self) -> Parsed<bool> {
        let current = self.token;
        let word = self.text(current);
        if !matches!(word, "for" | "some" | "every" | "if") {
            return Ok(matches!(word, "between" | "of"));
        }
        self.advance()?;
        let next = self.text(self.token);
        let is_variable = match self.token.kind {
            TokenKind::End => true,
            TokenKind::Symbol(symbol) => {
                word != "if" || !matches!(symbol, "(" | "[" | "{" | "-" | "@")
            }
            TokenKind::Name => {
                let after = self.peek()?;
                match (next, self.text(after)) {
                    ("instance", after) => after == "of",
                    ("of", _) | (_, "in") => false,
                    ("between", _) | ("and" | "or", "(") => word != "if",
                    _ => RESERVED.contains(&next),
                }
            }
            _ => false,
        };
        self.move_to(current);
        Ok(is_variable)
    }

    fn name(&mut self) -> Parsed<NodeId> {
        let name = self.text(self.token);
        self.advance()?;
        self.named(name)
    }

    /// A variable, or a call of the function with this name.
    fn named(&mut self, name: &str) -> Parsed<NodeId> {
        if !self.is_symbol("(") {
            return self.variable(name);
        }
        let candidates = self.candidates(name)?;
        self.call(candidates)
    }

    fn conditional(&mut self) -> Parsed<NodeId> {
        self.advance()?;
        let condition = self.expression()?;
        self.expect_word("then")?;
        let then = self.expression()?;
        self.expect_word("else")?;
        let otherwise = self.expression()?;
        self.add(Node::If {
            condition,
            then,
            otherwise,
            judgement: Judgement::Lenient,
        })
    }

    fn iteration(&mut self) -> Parsed<NodeId> {
        self.advance()?;
        let partial: Arc<str> = "partial".into();
        self.repeating += 1;
        self.bind(&partial)?;
        let (iterations, names) = self.iterations()?;
        self.expect_word("return")?;
        let reads_before = self.partial_reads;
        let body = self.expression()?;
        names.iter().rev().for_each(|name| self.unbind(name));
        self.unbind(&partial);
        self.repeating -= 1;
        let reads_partial = self.partial_reads > reads_before;
        self.add(Node::For {
            iterations,
            body,
            reads_partial,
        })
    }

    fn quantified(&mut self) -> Parsed<NodeId> {
        let every = self.is_word("every");
        self.advance()?;
        self.repeating += 1;
        let (iterations, names) = self.iterations()?;
        self.expect_word("satisfies")?;
        let body = self.expression()?;
        names.iter().rev().for_each(|name| self.unbind(name));
        self.repeating -= 1;
        self.add(Node::Quantified {
            every,
            iterations,
            body,
            judgement: Judgement::Lenient,
        })
    }

    /// `name in list, …`. In the standard's dialect, each list can use the previous names; in Zeebe
    /// it cannot.
    fn iterations(&mut self) -> Parsed<Iterations> {
        let unseen: Arc<str> = "\0".into();
        let sees_others = self.dialect == Dialect::Standard;
        let mut iterations = Vec::new();
        let mut names = Vec::new();
        loop {
            let name = self.new_name(&["in"])?;
            self.expect_word("in")?;
            let list = self.expression()?;
            let end = if self.eat_symbol("..")? {
                Some(self.expression()?)
            } else {
                None
            };
            iterations.push(Iteration { list, end });
            if sees_others {
                self.bind(&name)?;
            } else {
                self.bind_unseen(&unseen)?;
            }
            names.push(name);
            if !self.eat_symbol(",")? {
                break;
            }
        }
        if !sees_others {
            // The slots stay the same; only now do they get their names.
            names.iter().for_each(|_| self.unbind(&unseen));
            for name in &names {
                self.bind(name)?;
            }
        }
        Ok((iterations.into_boxed_slice(), names))
    }

    fn function(&mut self) -> Parsed<NodeId> {
        self.advance()?;
        self.expect_symbol("(")?;
        let mut parameters = Vec::new();
        while !self.eat_symbol(")")? {
            let name = self.new_name(&[",", ")", ":"])?;
            let kind = if self.eat_symbol(":")? {
                Some(self.kind()?)
            } else {
                None
            };
            parameters.push(Parameter { name, kind });
            if !self.is_symbol(")") {
                self.expect_symbol(",")?;
            }
        }
        let external = self.eat_word("external")?;
        self.open_frame();
        for parameter in &parameters {
            self.bind(&parameter.name)?;
        }
        let mut body = self.expression()?;
        if external {
            body = self.external_body()?;
        }
        let captures = self.close_frame().into_boxed_slice();
        let parameters = parameters.into_boxed_slice();
        self.add(Node::Function(Box::new(FunctionDefinition {
            parameters,
            captures,
            body,
        })))
    }

    fn context(&mut self) -> Parsed<NodeId> {
        let mut entries: Vec<(Arc<str>, NodeId)> = Vec::new();
        while let Some(key) = self.next_key()? {
            self.expect_symbol(":")?;
            let value = self.expression()?;
            self.bind(&key)?;
            if matches!(self.arena.node(value), Node::Function(_)) {
                self.mark_function();
            }
            entries.push((key, value));
            if self.is_symbol("}") {
                break;
            }
            if !self.is_symbol(",") {
                return Err(self.unexpected(","));
            }
        }
        self.advance()?;
        entries.iter().rev().for_each(|(key, _)| self.unbind(key));
        self.add(Node::Context(entries.into_boxed_slice()))
    }

    /// The key after the current brace or comma; `None` at the end of the context.
    fn next_key(&mut self) -> Parsed<Option<Arc<str>>> {
        let bare = match self.dialect {
            Dialect::Zeebe => self.lexer.bare_key(),
            Dialect::Standard => None,
        };
        self.advance()?;
        if let Some(key) = bare {
            return Ok(Some(key.into()));
        }
        match self.token.kind {
            TokenKind::Symbol("}") => Ok(None),
            TokenKind::String => {
                let key = unescape(self.text(self.token), self.dialect);
                self.advance()?;
                Ok(Some(key.into()))
            }
            _ => self.new_name(&[":"]).map(Some),
        }
    }
}
