//! The types of expressions, of schemas and of functions.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::{Arc, LazyLock};

use kube_api::object::{entries, flag, text};
use serde_json::Value as Json;

/// Larger types count as `dyn`, because a short expression can double one many times.
const MAX_PARTS: usize = 64;

#[derive(Clone)]
pub(crate) enum Type {
    /// Known only at run time.
    Dyn,
    /// Fits anything: the items of `[]`, and an expression that has an error.
    Unknown,
    /// A type parameter of a function: 0 or 1.
    Parameter(usize),
    /// A name and its arguments: `int`, `list<int>`, `net.IP`.
    Named(&'static str, Vec<Type>),
    Object(Arc<Object>),
}

pub(crate) struct Object {
    pub name: String,
    /// `None` if it has any field, of any type.
    pub fields: Option<BTreeMap<String, Type>>,
}

pub(crate) const BOOL: Type = Type::plain("bool");
pub(crate) const INT: Type = Type::plain("int");
pub(crate) const STRING: Type = Type::plain("string");

impl Type {
    pub(crate) const fn plain(name: &'static str) -> Type {
        Type::Named(name, Vec::new())
    }

    pub(crate) fn list(item: Type) -> Type {
        Type::Named("list", vec![item])
    }

    pub(crate) fn map(key: Type, value: Type) -> Type {
        Type::Named("map", vec![key, value])
    }

    pub(crate) fn optional(value: Type) -> Type {
        Type::Named("optional", vec![value])
    }

    pub(crate) fn object(name: &str, fields: Option<BTreeMap<String, Type>>) -> Type {
        let name = name.to_owned();
        Type::Object(Arc::new(Object { name, fields }))
    }

    /// Reads the notation of `functions.txt`, and leaves the rest of the text.
    fn read(text: &mut &'static str, each: &'static str) -> Type {
        let end = text.find(['<', '>', ',', ')']).unwrap_or(text.len());
        let name;
        (name, *text) = text.split_at(end);
        let mut args = Vec::new();
        if text.starts_with('<') {
            args = Type::read_list(text, each);
        }
        match name {
            "dyn" => Type::Dyn,
            "A" => Type::Parameter(0),
            "B" => Type::Parameter(1),
            "N" | "O" => Type::plain(each),
            _ => Type::Named(name, args),
        }
    }

    /// Reads types in brackets.
    fn read_list(text: &mut &'static str, each: &'static str) -> Vec<Type> {
        let mut all = Vec::new();
        *text = &text[1..];
        while !text.starts_with(['>', ')']) {
            *text = text.trim_start_matches(',');
            all.push(Type::read(text, each));
        }
        *text = &text[1..];
        all
    }

    /// The type of the values of a structural schema; `None` if rules can't use them.
    pub(crate) fn from_schema(schema: &Json, name: &str, is_root: bool) -> Option<Type> {
        Some(match (text(schema, "type"), text(schema, "format")) {
            _ if flag(schema, "x-kubernetes-int-or-string") => Type::Dyn,
            ("boolean", _) => BOOL,
            ("integer", _) => INT,
            ("number", _) => Type::plain("double"),
            ("string", "byte") => Type::plain("bytes"),
            ("string", "duration") => Type::plain("duration"),
            ("string", "date" | "date-time") => Type::plain("timestamp"),
            ("string", _) => STRING,
            ("array", _) => {
                let name = format!("{name}.@idx");
                Type::list(Type::from_schema(&schema["items"], &name, false)?)
            }
            ("object", _) if schema["additionalProperties"].is_object() => {
                let (values, name) = (&schema["additionalProperties"], format!("{name}.@elem"));
                Type::map(STRING, Type::from_schema(values, &name, false)?)
            }
            ("object", _) => {
                let fields = entries(schema, "properties").filter_map(|(field, schema)| {
                    let name = format!("{name:.1024}.{field:.256}");
                    Some((field.clone(), Type::from_schema(schema, &name, false)?))
                });
                let mut fields = BTreeMap::from_iter(fields);
                if is_root || flag(schema, "x-kubernetes-embedded-resource") {
                    let strings = |names: [&str; 2]| names.map(|name| (name.to_owned(), STRING));
                    let metadata = Some(strings(["name", "generateName"]).into());
                    let metadata = Type::object(&format!("{name}.metadata"), metadata);
                    fields.extend(strings(["apiVersion", "kind"]));
                    fields.insert("metadata".to_owned(), metadata);
                }
                Type::object(name, Some(fields))
            }
            _ => return None,
        })
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self, Type::Dyn | Type::Unknown)
    }

    /// The arguments, if it is the type `name`.
    pub(crate) fn arguments(&self, name: &str) -> Option<&[Type]> {
        match self {
            Type::Named(own, args) if *own == name => Some(args),
            _ => None,
        }
    }

    /// Whether they are the same type, as far as they are known.
    pub(crate) fn is_same(&self, other: &Type) -> bool {
        match (self, other) {
            (Type::Unknown, _) | (_, Type::Unknown) | (Type::Dyn, Type::Dyn) => true,
            (Type::Object(a), Type::Object(b)) => a.name == b.name,
            (Type::Named(a, left), Type::Named(b, right)) => {
                a == b && left.iter().zip(right).all(|(a, b)| a.is_same(b))
            }
            _ => false,
        }
    }

    /// The type that covers both; `None` if one can't stand for the other.
    pub(crate) fn join(&self, other: &Type) -> Option<Type> {
        match (self, other) {
            (Type::Unknown, known) | (known, Type::Unknown) => Some(known.clone()),
            (Type::Dyn, _) | (_, Type::Dyn) => Some(Type::Dyn),
            (Type::Object(a), Type::Object(b)) if a.name == b.name => Some(self.clone()),
            (Type::Named(a, left), Type::Named(b, right)) if a == b => {
                let args = left.iter().zip(right).map(|(a, b)| a.join(b));
                Some(Type::Named(a, args.collect::<Option<_>>()?))
            }
            (Type::Named("null", _), nullable) | (nullable, Type::Named("null", _)) => {
                let is_nullable = match nullable {
                    Type::Named("optional" | "duration" | "timestamp", _) => true,
                    Type::Named(name, _) => name.contains('.'),
                    _ => true,
                };
                is_nullable.then(|| nullable.clone())
            }
            _ => None,
        }
    }

    /// Matches a function's parameter with an argument, and updates what A and B stand for.
    fn bind(&self, argument: &Type, bound: &mut [Type; 2]) -> Option<()> {
        match (self, argument) {
            (Type::Parameter(index), _) => bound[*index] = bound[*index].join(argument)?,
            (Type::Named(_, parameters), Type::Dyn) => {
                for parameter in parameters {
                    parameter.bind(argument, bound)?;
                }
            }
            (Type::Named(a, parameters), Type::Named(b, args)) if a == b => {
                for (parameter, argument) in parameters.iter().zip(args) {
                    parameter.bind(argument, bound)?;
                }
            }
            _ => drop(self.join(argument)?),
        }
        Some(())
    }

    fn substitute(&self, bound: &[Type; 2]) -> Type {
        match self {
            Type::Parameter(index) => bound[*index].clone(),
            Type::Named(name, args) => {
                Type::Named(name, args.iter().map(|arg| arg.substitute(bound)).collect())
            }
            other => other.clone(),
        }
    }

    fn parts(&self) -> usize {
        match self {
            Type::Named(_, args) => 1 + args.iter().map(Type::parts).sum::<usize>(),
            _ => 1,
        }
    }

    pub(crate) fn limited(self) -> Type {
        if self.parts() > MAX_PARTS {
            Type::Dyn
        } else {
            self
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Object(object) => write!(f, "{:.128}", object.name),
            Type::Named(name, args) if args.is_empty() => f.write_str(name),
            Type::Named(name, args) => write!(f, "{name}({})", list(args)),
            _ => f.write_str("dyn"),
        }
    }
}

/// The first 16 types, with commas between them.
pub(crate) fn list(types: &[Type]) -> String {
    Vec::from_iter(types.iter().take(16).map(Type::to_string)).join(", ")
}

/// Whether expressions can use `name` for a type, as in `type(x) == string`.
pub(crate) fn is_name(name: &str) -> bool {
    const NAMES: &str = "bool bytes double int uint string list map null_type type optional_type \
        google.protobuf.Duration google.protobuf.Timestamp net.IP net.CIDR";
    NAMES.split(' ').any(|own| own == name)
}

/// The property that a field's name stands for. Names that aren't identifiers are escaped.
pub(crate) fn unescape(field: &str) -> Cow<'_, str> {
    const KEYWORDS: &str = "true false null in as break const continue else for function if \
        import let loop package namespace return var void while";
    if !field.contains("__") {
        return field.into();
    }
    let word = field.strip_prefix("__").and_then(|w| w.strip_suffix("__"));
    if let Some(word) = word.filter(|word| KEYWORDS.split(' ').any(|own| own == *word)) {
        return word.into();
    }
    let escapes = [
        ("__dot__", "."),
        ("__dash__", "-"),
        ("__slash__", "/"),
        ("__underscores__", "__"),
    ];
    let replace = |field: String, (escape, plain)| field.replace(escape, plain);
    escapes.into_iter().fold(field.to_owned(), replace).into()
}

pub(crate) struct Overload {
    is_method: bool,
    parameters: Vec<Type>,
    result: Type,
}

impl Overload {
    /// The type of a call; `None` if the arguments don't fit.
    pub(crate) fn apply(&self, is_method: bool, args: &[Type]) -> Option<Type> {
        if is_method != self.is_method || args.len() != self.parameters.len() {
            return None;
        }
        let mut bound = [Type::Unknown, Type::Unknown];
        for (parameter, argument) in self.parameters.iter().zip(args) {
            parameter.bind(argument, &mut bound)?;
        }
        Some(self.result.substitute(&bound))
    }
}

/// The overloads of a function; none if there is no such function.
pub(crate) fn overloads(name: &str) -> &'static [Overload] {
    static ALL: LazyLock<HashMap<&str, Arc<[Overload]>>> = LazyLock::new(|| {
        let lines = include_str!("functions.txt").lines();
        let lines = lines.filter(|line| !line.starts_with('#'));
        let mut all = HashMap::new();
        for (names, signatures) in lines.filter_map(|line| line.split_once(' ')) {
            let overloads: Arc<[_]> = signatures.split(' ').flat_map(read_signature).collect();
            all.extend(names.split(',').map(|name| (name, Arc::clone(&overloads))));
        }
        all
    });
    ALL.get(name).map_or(&[], |overloads| overloads)
}

fn read_signature(signature: &'static str) -> impl Iterator<Item = Overload> {
    let uses = |letter| {
        signature
            .split(|c: char| !c.is_alphabetic())
            .any(|word| word == letter)
    };
    let choices = match (uses("N"), uses("O")) {
        (true, _) => "int uint double",
        (_, true) => "int uint double bool string bytes duration timestamp",
        _ => "",
    };
    choices.split(' ').map(move |each| {
        let text = &mut signature.trim_start_matches('.');
        Overload {
            is_method: signature.starts_with('.'),
            parameters: Type::read_list(text, each),
            result: Type::read(text, each),
        }
    })
}
