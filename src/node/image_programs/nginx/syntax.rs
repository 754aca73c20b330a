//! Reads configuration files into a tree, and checks directives against `directives.txt`.

use std::path::Path;
use std::{fs, io, str::Chars};

use crate::process::{strerror, unsupported};
use crate::web::files;

const MAX_DEPTH: usize = 32;

#[derive(Default)]
pub(crate) struct Directive {
    pub name: String,
    pub args: Vec<String>,
    pub children: Vec<Directive>,
    /// `FILE:LINE`.
    location: String,
}

impl Directive {
    pub(crate) fn all(&self, name: &str) -> Vec<&Self> {
        self.children
            .iter()
            .filter(|child| child.name == name)
            .collect()
    }

    pub(crate) fn child(&self, name: &str) -> Option<&Self> {
        self.children.iter().find(|child| child.name == name)
    }

    /// Empty if there is no such argument.
    pub(crate) fn arg(&self, index: usize) -> &str {
        self.args.get(index).map_or("", String::as_str)
    }

    pub(crate) fn has(&self, arg: &str) -> bool {
        self.args.iter().any(|given| given == arg)
    }

    /// The files that this block's directives come from, in order.
    pub(crate) fn files(&self) -> Vec<&str> {
        let mut files: Vec<_> = self
            .location
            .rsplit_once(':')
            .map(|(file, _)| file)
            .into_iter()
            .collect();
        for file in self.children.iter().flat_map(Self::files) {
            if !files.contains(&file) {
                files.push(file);
            }
        }
        files
    }

    pub(crate) fn error(&self, message: &str) -> String {
        format!("{message} in {}", self.location)
    }

    pub(crate) fn unsupported(&self, what: &str) -> String {
        self.error(&unsupported("nginx", what))
    }
}

/// Nested blocks, outermost first.
#[derive(Clone)]
pub(crate) struct Scope<'a>(pub Vec<&'a Directive>);

impl<'a> Scope<'a> {
    pub(crate) fn with(&self, block: &'a Directive) -> Self {
        Self([&self.0[..], &[block]].concat())
    }

    pub(crate) fn block(&self) -> &'a Directive {
        self.0[self.0.len() - 1]
    }

    /// The directives of the innermost block that has any of this name.
    pub(crate) fn all(&self, name: &str) -> Vec<&'a Directive> {
        self.0
            .iter()
            .rev()
            .map(|block| block.all(name))
            .find(|found| !found.is_empty())
            .unwrap_or_default()
    }

    pub(crate) fn value(&self, name: &str) -> Option<&'a str> {
        Some(self.all(name).first()?.arg(0))
    }

    pub(crate) fn values(&self, name: &str) -> Vec<String> {
        self.all(name)
            .iter()
            .flat_map(|directive| directive.args.clone())
            .collect()
    }
}

/// `(2: No such file or directory)`.
pub(crate) fn errno(error: &io::Error) -> String {
    format!(
        "({}: {})",
        error.raw_os_error().unwrap_or(0),
        strerror(error)
    )
}

pub(crate) fn failed(call: &str, path: &Path, error: &io::Error) -> String {
    format!("{call}() {path:?} failed {}", errno(error))
}

/// Reads the directives of `-g`, and then the main file.
pub(crate) fn read(file: &Path, globals: &str) -> Result<Directive, String> {
    let (mut main, dir) = (
        Directive {
            name: "main".into(),
            ..Directive::default()
        },
        file.parent().unwrap_or(file),
    );
    let text = fs::read_to_string(file).map_err(|error| failed("open", file, &error))?;
    for (text, file) in [(globals, None), (&text, Some(file))] {
        Parser {
            rest: text.chars(),
            line: 1,
            file,
            dir,
            depth: 0,
        }
        .block(&mut main, None)?;
    }
    Ok(main)
}

struct Parser<'a> {
    rest: Chars<'a>,
    line: usize,
    /// `None` for the command line.
    file: Option<&'a Path>,
    /// What includes are relative to.
    dir: &'a Path,
    depth: usize,
}

impl Parser<'_> {
    fn location(&self) -> String {
        self.file.map_or("command line".into(), |file| {
            format!("{}:{}", file.display(), self.line)
        })
    }

    fn unexpected(&self, what: &str) -> String {
        format!("unexpected {what} in {}", self.location())
    }

    fn peek(&self) -> Option<char> {
        self.rest.clone().next()
    }

    fn bump(&mut self) -> Option<char> {
        self.rest
            .next()
            .inspect(|c| self.line += usize::from(*c == '\n'))
    }

    /// Some words, and the `;`, `{` or `}` after them; `None` at the end of the file.
    fn statement(&mut self) -> Result<(Vec<String>, Option<char>), String> {
        let mut words = Vec::new();
        loop {
            match self.peek() {
                None | Some(';' | '{' | '}') => return Ok((words, self.bump())),
                Some('#') => while self.bump().is_some_and(|c| c != '\n') {},
                Some(c) if c.is_ascii_whitespace() => _ = self.bump(),
                Some(_) => words.push(self.word()?),
            }
        }
    }

    fn word(&mut self) -> Result<String, String> {
        let ends = |c: char| c.is_ascii_whitespace() || c == ';' || c == '{';
        let quote = matches!(self.peek(), Some('"' | '\''))
            .then(|| self.bump())
            .flatten();
        let mut word = String::new();
        while let Some(c) = self
            .peek()
            .filter(|c| quote.is_some() || !ends(*c) || (*c == '{' && word.ends_with('$')))
        {
            if self.bump() == quote {
                return match self.peek().filter(|c| !ends(*c) && *c != ')') {
                    Some(c) => Err(self.unexpected(&format!("\"{c}\""))),
                    None => Ok(word),
                };
            }
            match (c == '\\').then(|| self.bump()).flatten() {
                None => word.push(c),
                Some('n') => word.push('\n'),
                Some('r') => word.push('\r'),
                Some('t') => word.push('\t'),
                Some(c @ ('"' | '\'' | '\\')) => word.push(c),
                Some(c) => word.extend(['\\', c]),
            }
        }
        Ok(word)
    }

    fn block(&mut self, parent: &mut Directive, closer: Option<char>) -> Result<(), String> {
        if self.depth > MAX_DEPTH {
            return Err(format!(
                "blocks or includes are nested too deeply in {}",
                self.location()
            ));
        }
        loop {
            let (mut args, end) = self.statement()?;
            match (args.is_empty(), end) {
                (true, _) if end == closer => return Ok(()),
                (true, None) => return Err(self.unexpected("end of file, expecting \"}\"")),
                (_, None) if self.file.is_none() => {
                    return Err(self.unexpected("end of parameter, expecting \";\""));
                }
                (_, None) => return Err(self.unexpected("end of file, expecting \";\" or \"}\"")),
                (true, Some(c)) | (_, Some(c @ '}')) => {
                    return Err(self.unexpected(&format!("\"{c}\"")));
                }
                _ => {}
            }
            let mut directive = Directive {
                name: args.remove(0),
                args,
                children: Vec::new(),
                location: self.location(),
            };
            check(&directive, parent, end == Some('{')).map_err(|why| directive.error(&why))?;
            self.depth += 1;
            if end == Some('{') {
                self.block(&mut directive, Some('}'))?;
            }
            match directive.name.as_str() {
                "include" => self.include(&directive, parent)?,
                _ => parent.children.push(directive),
            }
            self.depth -= 1;
        }
    }

    fn include(&self, directive: &Directive, parent: &mut Directive) -> Result<(), String> {
        for file in files::glob(&self.dir.join(directive.arg(0))) {
            let text = fs::read_to_string(&file)
                .map_err(|error| directive.error(&failed("open", &file, &error)))?;
            Parser {
                rest: text.chars(),
                line: 1,
                file: Some(&file),
                dir: self.dir,
                depth: self.depth,
            }
            .block(parent, None)?;
        }
        Ok(())
    }
}

/// The column of arguments in `directives.txt`.
fn shape(name: &str, context: &str) -> Result<&'static str, String> {
    let rows = include_str!("directives.txt")
        .lines()
        .filter(|row| !row.starts_with('#') && row.contains(name));
    let rows = rows.map(|row| row.split(' ').collect::<Vec<_>>());
    let rows: Vec<_> = rows
        .filter(|row| row.iter().skip(2).any(|known| *known == name))
        .collect();
    if let Some(row) = rows.iter().find(|row| row[0].contains(&context[..1])) {
        return Ok(row[1]);
    }
    let mut others = include_str!("unsupported.txt")
        .lines()
        .skip(1)
        .flat_map(str::split_whitespace);
    Err(if !rows.is_empty() {
        format!("\"{name}\" directive is not allowed here")
    } else if others.any(|other| other == name || (other.ends_with('_') && name.starts_with(other)))
    {
        unsupported("nginx", &format!("\"{name}\" directive"))
    } else {
        format!("unknown directive \"{name}\"")
    })
}

fn check(directive: &Directive, parent: &Directive, is_block: bool) -> Result<(), String> {
    if parent.name == "types" {
        return if is_block {
            Err("unexpected \"{\"".into())
        } else {
            Ok(())
        };
    }
    let (name, value) = (&directive.name, directive.arg(0));
    let shape = shape(name, &parent.name)?;
    let bound = |at: usize| {
        if shape == "flag" {
            1
        } else {
            shape[at..=at].parse().unwrap_or(usize::MAX)
        }
    };
    Err(if is_block && !shape.contains('{') {
        format!("directive \"{name}\" is not terminated by \";\"")
    } else if !is_block && shape.contains('{') {
        format!("directive \"{name}\" has no opening \"{{\"")
    } else if !(bound(0)..=bound(1)).contains(&directive.args.len()) {
        format!("invalid number of arguments in \"{name}\" directive")
    } else if !shape.contains('*') && parent.child(name).is_some() {
        format!("\"{name}\" directive is duplicate")
    } else if shape == "flag" && !matches!(value, "on" | "off") {
        format!("invalid value \"{value}\" in \"{name}\" directive, it must be \"on\" or \"off\"")
    } else {
        return Ok(());
    })
}
