//! Checks the expressions of admission policies and webhooks.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use kube_api::object::{at, list, text};
use kube_api::resources::Resource;
use kube_api::schema;
use serde_json::{Value as Json, json};
use validation::FieldError;

use crate::check::{Declarations, check};
use crate::types::{BOOL, INT, STRING, Type};
use crate::value::Value;

/// Further errors are dropped, so that a huge policy can't cause a far larger response.
const MAX_ERRORS: usize = 100;

/// A value for `authorizer` or `authorizer.requestResource`, with these parts of a question.
pub fn authorizer(parts: &[(&str, &str)]) -> Value {
    let parts = parts
        .iter()
        .map(|&(name, text)| (name.to_owned(), text.into()));
    Value::Authorization(Arc::new(parts.collect()))
}

/// Lists what is wrong with the match conditions in a configuration of webhooks.
pub fn check_webhooks(configuration: &Json) -> Vec<FieldError> {
    let mut compiler = Compiler::new(Type::Dyn, None);
    for (index, hook) in list(configuration, "webhooks").iter().enumerate() {
        compiler.conditions(hook, &format!("webhooks[{index}]"));
    }
    compiler.into_errors()
}

/// Lists what is wrong with the expressions of a validating or mutating policy.
pub fn check_policy(policy: &Json) -> Vec<FieldError> {
    let spec = &policy["spec"];
    let mut compiler = Compiler::new(Type::Dyn, spec.get("paramKind").map(|_| Type::Dyn));
    compiler.conditions(spec, "spec");
    compiler.variables(spec);
    compiler.validations(spec);
    let wanted = [STRING, Type::plain("null")];
    compiler.each(
        spec,
        "spec",
        ["auditAnnotations", "valueExpression"],
        &wanted,
    );
    compiler.scope.has_patch_types = true;
    let patch = Type::list(Type::object("JSONPatch", None));
    for (field, wanted) in [
        (
            "applyConfiguration.expression",
            Type::object("Object", None),
        ),
        ("jsonPatch.expression", patch),
    ] {
        compiler.each(spec, "spec", ["mutations", field], &[wanted]);
    }
    compiler.into_errors()
}

/// The `expressionWarnings` of a ValidatingAdmissionPolicy: where its validations don't fit the
/// schemas of the kinds that it matches, or of its parameters.
pub fn type_warnings(policy: &Json, kinds: &[&Resource], params: Option<&Resource>) -> Vec<Json> {
    let spec = &policy["spec"];
    let params = spec
        .get("paramKind")
        .map(|_| params.map_or(Type::Dyn, type_of));
    let mut found: Vec<(String, String)> = Vec::new();
    for kind in kinds {
        let mut compiler = Compiler::new(type_of(kind), params.clone());
        compiler.variables(spec);
        compiler.problems.clear();
        compiler.validations(spec);
        for Problem { path, why, .. } in compiler.problems {
            let Cause::Compilation(why) = why else {
                continue;
            };
            let warning = format!(
                "{}/{}, Kind={}: {why}\n",
                kind.group, kind.version, kind.kind
            );
            match found.iter_mut().find(|(own, _)| *own == path) {
                Some((_, earlier)) => *earlier += &format!("\n{warning}"),
                None => found.push((path, warning)),
            }
        }
    }
    let entry = |(path, warning)| json!({"fieldRef": path, "warning": warning});
    found.into_iter().map(entry).collect()
}

fn type_of(kind: &Resource) -> Type {
    let Some(schema) = kind.structural() else {
        return kind.shape().map_or(Type::Dyn, |shape| {
            builtin_type(&schema::Type::Struct(shape))
        });
    };
    let Some(Type::Object(object)) = Type::from_schema(schema, &kind.kind, true) else {
        return Type::Dyn;
    };
    // Unlike rules, policies see all metadata.
    let mut fields = object.fields.clone().unwrap_or_default();
    let metadata = kube_api::resources::CONFIG_MAPS.shape();
    let metadata = metadata.and_then(|shape| shape.fields.get("metadata").map(builtin_type));
    fields.extend(metadata.map(|found| ("metadata".to_owned(), found)));
    Type::object(&object.name, Some(fields))
}

fn builtin_type(kind: &schema::Type) -> Type {
    use schema::Type as Schema;
    match kind {
        Schema::Any | Schema::IntOrString | Schema::Quantity | Schema::Time => Type::Dyn,
        Schema::Text | Schema::Bytes => STRING,
        Schema::Integer(_) => INT,
        Schema::Boolean => BOOL,
        Schema::Number => Type::plain("double"),
        Schema::List(item) => Type::list(builtin_type(item)),
        Schema::Map(value) => Type::map(STRING, builtin_type(value)),
        Schema::Struct(shape) => {
            let fields = shape.fields.iter();
            let fields = fields.map(|(name, kind)| (name.clone(), builtin_type(kind)));
            Type::object(shape.short_name(), Some(fields.collect()))
        }
    }
}

/// An object type whose `strings` are separated by spaces.
fn object(name: &str, strings: &str, others: &[(&str, Type)]) -> Type {
    let strings = strings.split_whitespace().map(|field| (field, STRING));
    let fields = strings.chain(others.iter().cloned());
    let fields = fields.map(|(field, kind)| (field.to_owned(), kind));
    Type::object(&format!("kubernetes.{name}"), Some(fields.collect()))
}

static REQUEST: LazyLock<Type> = LazyLock::new(|| {
    let kind = object("GroupVersionKind", "group version kind", &[]);
    let resource = object("GroupVersionResource", "group version resource", &[]);
    let lists = [
        ("groups", Type::list(STRING)),
        ("extra", Type::map(STRING, Type::list(STRING))),
    ];
    let others = [
        ("kind", kind.clone()),
        ("requestKind", kind),
        ("resource", resource.clone()),
        ("requestResource", resource),
        ("userInfo", object("UserInfo", "username uid", &lists)),
        ("dryRun", BOOL),
        ("options", Type::Dyn),
    ];
    let strings = "subResource requestSubResource name namespace operation";
    object("AdmissionRequest", strings, &others)
});

static NAMESPACE: LazyLock<Type> = LazyLock::new(|| {
    let (time, finalizers) = (Type::plain("timestamp"), ("finalizers", Type::list(STRING)));
    let metadata = [
        ("labels", Type::map(STRING, STRING)),
        ("annotations", Type::map(STRING, STRING)),
        ("creationTimestamp", time.clone()),
        ("deletionTimestamp", time.clone()),
        ("deletionGracePeriodSeconds", INT),
        ("generation", INT),
        finalizers.clone(),
    ];
    let names = "name generateName namespace UID resourceVersion";
    let changed = [("lastTransitionTime", time)];
    let condition = object("NamespaceCondition", "status type message reason", &changed);
    let conditions = [("conditions", Type::list(condition))];
    let parts = [
        ("metadata", object("NamespaceMetadata", names, &metadata)),
        ("spec", object("NamespaceSpec", "", &[finalizers])),
        ("status", object("NamespaceStatus", "phase", &conditions)),
    ];
    object("Namespace", "", &parts)
});

struct Problem {
    path: String,
    source: String,
    why: Cause,
}

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error("compilation failed: {0}")]
    Compilation(String),
    #[error("must evaluate to {0} but got {1}")]
    ResultType(String, String),
}

struct Compiler {
    scope: Declarations,
    problems: Vec<Problem>,
}

impl Compiler {
    fn new(object: Type, params: Option<Type>) -> Compiler {
        let authorizer = Type::plain("kubernetes.authorization.Authorizer");
        let own_resource = Type::plain("kubernetes.authorization.ResourceCheck");
        let mut scope = Declarations::default()
            .with("object", object.clone())
            .with("oldObject", object)
            .with("request", REQUEST.clone())
            .with("namespaceObject", NAMESPACE.clone())
            .with("authorizer", authorizer)
            .with(crate::syntax::REQUEST_RESOURCE, own_resource);
        if let Some(params) = params {
            scope = scope.with("params", params);
        }
        Compiler {
            scope,
            problems: Vec::new(),
        }
    }

    fn into_errors(self) -> Vec<FieldError> {
        let error = |found: Problem| {
            FieldError::invalid(found.path, &found.source.into(), &found.why.to_string())
        };
        self.problems.into_iter().map(error).collect()
    }

    /// Checks that an expression has one of the `wanted` types, if any, and returns its type.
    fn compile(&mut self, path: String, source: &str, wanted: &[Type]) -> Type {
        // The kind's validation reports missing expressions.
        if source.trim().is_empty() || self.problems.len() >= MAX_ERRORS {
            return Type::Dyn;
        }
        let why = match (
            check(source, &self.scope).map(|checked| checked.result),
            wanted,
        ) {
            (Err(why), _) => Cause::Compilation(why),
            (Ok(found), _) if wanted.is_empty() || wanted.iter().any(|own| own.is_same(&found)) => {
                return found;
            }
            (Ok(found), [only]) => Cause::ResultType(only.to_string(), found.to_string()),
            (Ok(found), _) => {
                Cause::ResultType("one of [string null_type]".to_owned(), found.to_string())
            }
        };
        let source = source.to_owned();
        self.problems.push(Problem { path, source, why });
        Type::Dyn
    }

    /// Checks the expression at `field` in each item of a list of `parent`, which is at `path`.
    fn each(&mut self, parent: &Json, path: &str, [items, field]: [&str; 2], wanted: &[Type]) {
        for (index, item) in list(parent, items).iter().enumerate() {
            let path = format!("{path}.{items}[{index}].{field}");
            self.compile(path, text(item, field).trim(), wanted);
        }
    }

    fn conditions(&mut self, parent: &Json, path: &str) {
        self.each(parent, path, ["matchConditions", "expression"], &[BOOL]);
    }

    /// Checks the variables, and declares each for what follows it.
    fn variables(&mut self, spec: &Json) {
        let declare = |fields| {
            (
                "variables".into(),
                Type::object("kubernetes.variables", Some(fields)),
            )
        };
        let mut fields = BTreeMap::new();
        for (index, variable) in list(spec, "variables").iter().enumerate() {
            self.scope.variables.push(declare(fields));
            let path = format!("spec.variables[{index}].expression");
            let found = self.compile(path, text(variable, "expression"), &[]);
            let found = without_objects(found);
            // Taking the fields back avoids a copy for each variable.
            fields = match self.scope.variables.pop() {
                Some((_, Type::Object(object))) => Arc::try_unwrap(object)
                    .map_or_else(|shared| shared.fields.clone(), |own| own.fields),
                _ => None,
            }
            .unwrap_or_default();
            fields.insert(text(variable, "name").to_owned(), found);
        }
        if !at(spec, "variables").is_null() {
            self.scope.variables.push(declare(fields));
        }
    }

    fn validations(&mut self, spec: &Json) {
        for (index, validation) in list(spec, "validations").iter().enumerate() {
            for (field, wanted) in [("expression", BOOL), ("messageExpression", STRING)] {
                let path = format!("spec.validations[{index}].{field}");
                self.compile(path, text(validation, field), &[wanted]);
            }
        }
    }
}

/// As in Kubernetes, objects in a variable have any field.
fn without_objects(kind: Type) -> Type {
    match kind {
        Type::Named(name, args) => {
            Type::Named(name, args.into_iter().map(without_objects).collect())
        }
        _ => Type::Dyn,
    }
}
