//! Expected values follow the reference's own behaviour (kubectl 1.32.3).

use super::Template;
use serde_json::json;

fn render(text: &str, lenient: bool) -> Result<String, String> {
    let value = json!({
        "kind": "Deployment", "apiVersion": "apps/v1",
        "metadata": {"name": "x", "labels": {"app": "x"}, "created": null},
        "spec": {"replicas": 1, "containers": [{"name": "y", "image": "i"}, {"name": "z"}]},
        "data": {"a": "Yg=="},
    });
    let template = Template::parse(text).map_err(|e| e.to_string())?;
    let mut out = String::new();
    let done = template.render(&value, lenient, &mut out);
    done.map(|()| out).map_err(|e| e.to_string())
}

#[test]
fn templates_render_like_go() {
    for (text, want) in [
        ("a {{.kind}} b", "a Deployment b"),
        (
            "{{.foo}}|{{.foo.bar}}|{{.metadata.created}}",
            "<no value>|<no value>|<no value>",
        ),
        (
            "{{.spec.replicas}} {{.metadata.labels}} {{.spec.containers}}",
            "1 map[app:x] [map[image:i name:y] map[name:z]]",
        ),
        ("{{range .spec.containers}}{{.name}};{{end}}", "y;z;"),
        (
            "{{range $i, $c := .spec.containers}}{{$i}}={{$c.name}} {{end}}",
            "0=y 1=z ",
        ),
        (
            "{{range $k,$v := .data}}{{\"### \"}}{{$k}}{{\"\\n\"}}{{$v|base64decode}}{{end}}",
            "### a\nb",
        ),
        ("{{range .foo}}a{{else}}none{{end}}", "none"),
        (
            "{{range .spec.containers}}{{if eq .name \"z\"}}{{break}}{{end}}{{.name}}{{end}}",
            "y",
        ),
        (
            "{{if .foo}}a{{else if eq .kind \"Pod\"}}b{{else}}c{{end}}",
            "c",
        ),
        (
            "{{with .metadata}}{{.name}}{{$.kind}}{{end}}",
            "xDeployment",
        ),
        (
            "{{$x := 1}}{{range .spec.containers}}{{$x = .name}}{{end}}{{$x}}",
            "z",
        ),
        ("a {{- \" b \" -}} c {{/* no */}}", "a b c "),
        (
            "{{(index .spec.containers 0).image}} {{index .metadata.labels \"app\"}}",
            "i x",
        ),
        (
            "{{len .kind}} {{.kind | len}} {{print 1 2 \"a\" \"b\" 3}}",
            "10 10 1 2ab3",
        ),
        (
            "{{not true}} {{and 1 0}} {{or 0 \"z\"}} {{lt 1 2}} {{ne .kind \"a\"}}",
            "false 0 z true true",
        ),
        (
            "{{printf \"%-4s|%3d|%q|%s|%.2f|%%\" \"ab\" 3 \"c\" 4 1.5}}",
            "ab  |  3|\"c\"|%!s(int64=4)|1.50|%",
        ),
        (
            "{{slice .kind 1 3}}{{html \"<a>\"}}{{exists .metadata \"name\"}}",
            "ep&lt;a&gt;true",
        ),
    ] {
        assert_eq!(render(text, true).as_deref(), Ok(want), "{text}");
    }
}

#[test]
fn errors_match_go() {
    for (text, want) in [
        ("{{.kind", "1: unclosed action"),
        ("{{foo .kind}}", "1: function \"foo\" not defined"),
        ("\n{{range .items}}{{.}}", "2: unexpected EOF"),
        ("{{end}}", "1: unexpected {{end}}"),
        ("{{$y}}", "1: undefined variable \"$y\""),
        (
            "{{.kind.x}}",
            "1:7: executing \"output\" at <.kind.x>: can't evaluate field x in type interface {}",
        ),
        (
            "a{{.metadata.created.x}}",
            "1:12: executing \"output\" at <.metadata.created.x>: nil pointer evaluating interface {}.x",
        ),
        (
            "{{range .kind}}a{{end}}",
            "1:8: executing \"output\" at <.kind>: range can't iterate over Deployment",
        ),
        (
            "{{index .spec.containers 5}}",
            "1:2: executing \"output\" at <index .spec.containers 5>: error calling index: index out of range: 5",
        ),
        (
            "{{\"a\" \"b\"}}",
            "1:2: executing \"output\" at <\"a\">: can't give argument to non-function \"a\"",
        ),
        (
            "{{eq 1 1.0}}",
            "1:2: executing \"output\" at <eq 1 1.0>: error calling eq: incompatible types for comparison",
        ),
    ] {
        let want = format!("template: output:{want}");
        assert_eq!(render(text, true), Err(want), "{text}");
    }
    let strict = render("{{.foo}}", false).unwrap_err();
    assert!(
        strict.ends_with("at <.foo>: map has no entry for key \"foo\""),
        "{strict}"
    );
}
