//! Turns a template into expressions.
//!
//! `hcl-edit` leaves the markers `~` to its caller, and neither indentation nor escapes are removed inside a directive.
//! So the literal text is taken from the source again. HCL strips one line at a time, and then removes the indentation.

use super::{Expression, Loop, Node, Parsed, Parser};
use crate::sources::Position;
use hcl_edit::Span;
use hcl_edit::template::{Directive, Element, ForTemplateExpr, Strip, Template};
use std::vec::IntoIter;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Quoting {
    Quoted,
    /// A file, or `<<`.
    Lines,
    /// `<<-`
    IndentedLines,
}

enum Token<'p> {
    Text(String),
    Control(Control<'p>, Strip),
}

enum Control<'p> {
    Interpolation(&'p Parsed),
    If {
        condition: &'p Parsed,
        has_else: bool,
    },
    For(&'p ForTemplateExpr),
    /// `else`, `endif` or `endfor`.
    End,
}

impl Parser<'_> {
    pub(super) fn template(&self, template: &Template, quoting: Quoting, position: Position) -> Expression {
        let mut tokens = Vec::new();
        self.add_tokens(template, quoting, &mut tokens);
        // `"${list}"` is the list itself.
        if let [Token::Control(Control::Interpolation(only), _)] = tokens[..] {
            return self.expression(only);
        }
        for at in 1..tokens.len() {
            match &mut tokens[at - 1..=at] {
                [Token::Text(text), Token::Control(_, strip)] if strip.strip_start() => *text = text.trim_end().into(),
                [Token::Control(_, strip), Token::Text(text)] if strip.strip_end() => *text = text.trim_start().into(),
                _ => {}
            }
        }
        if quoting == Quoting::IndentedLines {
            remove_indentation(&mut tokens);
        }
        self.parts_until_end(&mut tokens.into_iter(), position)
    }

    fn add_tokens<'p>(&self, template: &'p Template, quoting: Quoting, tokens: &mut Vec<Token<'p>>) {
        for element in template.iter() {
            match element {
                Element::Literal(literal) => {
                    let source = literal.span().and_then(|span| self.text.get(span)).unwrap_or(literal);
                    if quoting == Quoting::Quoted {
                        let parsed = hcl_edit::parser::parse_expr(&format!("\"{source}\"")).ok();
                        tokens
                            .push(Token::Text(parsed.as_ref().and_then(Parsed::as_str).unwrap_or(literal).to_owned()));
                    } else {
                        let text = source.replace("$${", "${").replace("%%{", "%{");
                        tokens.extend(text.split_inclusive('\n').map(|line| Token::Text(line.to_owned())));
                    }
                }
                Element::Interpolation(it) => tokens.push(Token::Control(Control::Interpolation(&it.expr), it.strip)),
                Element::Directive(directive) => match &**directive {
                    Directive::If(it) => {
                        let start = Control::If { condition: &it.if_expr.cond_expr, has_else: it.else_expr.is_some() };
                        tokens.push(Token::Control(start, it.if_expr.strip));
                        self.add_tokens(&it.if_expr.template, quoting, tokens);
                        if let Some(otherwise) = &it.else_expr {
                            tokens.push(Token::Control(Control::End, otherwise.strip));
                            self.add_tokens(&otherwise.template, quoting, tokens);
                        }
                        tokens.push(Token::Control(Control::End, it.endif_expr.strip));
                    }
                    Directive::For(it) => {
                        tokens.push(Token::Control(Control::For(&it.for_expr), it.for_expr.strip));
                        self.add_tokens(&it.for_expr.template, quoting, tokens);
                        tokens.push(Token::Control(Control::End, it.endfor_expr.strip));
                    }
                },
            }
        }
    }

    fn parts_until_end(&self, tokens: &mut IntoIter<Token<'_>>, position: Position) -> Expression {
        let (mut parts, placed) = (Vec::new(), |node| Expression::new(node, position));
        loop {
            parts.push(match tokens.next() {
                None | Some(Token::Control(Control::End, _)) => break,
                Some(Token::Text(text)) => placed(Node::Literal(text.into())),
                Some(Token::Control(Control::Interpolation(expression), _)) => self.expression(expression),
                Some(Token::Control(Control::If { condition, has_else }, _)) => {
                    let then = self.parts_until_end(tokens, position);
                    let otherwise = if has_else {
                        self.parts_until_end(tokens, position)
                    } else {
                        placed(Node::Literal("".into()))
                    };
                    placed(Node::Conditional([self.expression(condition), then, otherwise].into()))
                }
                Some(Token::Control(Control::For(head), _)) => {
                    let texts = Loop {
                        key_name: head.key_var.as_ref().map(|name| name.as_str().to_owned()),
                        value_name: head.value_var.as_str().to_owned(),
                        collection: self.expression(&head.collection_expr),
                        key: None,
                        value: self.parts_until_end(tokens, position),
                        condition: None,
                        is_grouped: false,
                    };
                    placed(Node::Joined(placed(Node::For(texts.into())).into()))
                }
            });
        }
        placed(Node::Template(parts))
    }
}

fn remove_indentation(tokens: &mut [Token<'_>]) {
    let (mut lines, mut starts_line) = (Vec::new(), true);
    for token in tokens {
        match token {
            Token::Control(..) if starts_line => return,
            Token::Control(..) => {}
            Token::Text(text) => {
                let ends_line = text.ends_with('\n');
                if starts_line && !(ends_line && text.trim().is_empty()) {
                    lines.push(text);
                }
                starts_line = ends_line;
            }
        }
    }
    let shared = lines.iter().map(|line| line.chars().take_while(|it| it.is_whitespace()).count()).min().unwrap_or(0);
    for line in lines {
        *line = line.chars().skip(shared).collect();
    }
}
