//! Builds the overlays of `overlays.txt`, and compares with `kubectl kustomize`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use regex_lite::Regex;
use testkit::Transcript;

use crate::{Files, Restriction, build};

/// The disk, and a repository with two files.
struct Disk;

impl Files for Disk {
    fn canonical(&self, path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    fn is_directory(&self, path: &Path) -> bool {
        path.is_dir()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        fs::read(path)
    }

    fn download(&self, url: &str) -> Result<Vec<u8>, String> {
        match url.strip_prefix("https://raw.githubusercontent.com/shop/config/v1/") {
            Some("overlay/kustomization.yaml") => {
                Ok("{resources: [../base], namePrefix: a-}".into())
            }
            Some("base/kustomization.yaml") => Ok("resources: [pod.yaml]".into()),
            Some("base/pod.yaml") => Ok("{kind: Pod, metadata: {name: web}}".into()),
            Some("thief/kustomization.yaml") => Ok("resources: [/etc/passwd]".into()),
            _ => Err(format!("no {url}")),
        }
    }
}

/// Writes the files of a case. Text before the first `-- PATH` is `top/kustomization.yaml`.
fn write(directory: &Path, case: &str) {
    let case = format!("top/kustomization.yaml\n{case}");
    for file in case.split("\n-- ") {
        let (name, content) = file.split_once('\n').unwrap_or((file, ""));
        let path = directory.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let content = format!("{}\n", content.trim_end());
        let bytes = content.split("\\xff").map(str::as_bytes);
        fs::write(path, Vec::from_iter(bytes).join(&0xff)).unwrap();
    }
}

fn ours(top: &Path, restriction: Restriction) -> String {
    let built = build(&Disk, top.to_str().unwrap(), restriction, "v5.8.1");
    let warnings = String::from_iter(built.warnings.iter().map(|line| format!("{line}\n")));
    match built.manifests {
        Ok(manifests) => testkit::outcome(Some(0), &manifests, &warnings),
        Err(why) => {
            let why = why.strip_suffix('\n').unwrap_or(&why);
            testkit::outcome(Some(1), "", &format!("{warnings}error: {why}\n"))
        }
    }
}

fn theirs(top: &Path, restriction: Restriction) -> String {
    let mut command = Command::new(testkit::reference("k1.37/kubectl"));
    command.arg("kustomize").arg(top).env("GOGC", "off");
    if restriction == Restriction::None {
        command.arg("--load-restrictor=LoadRestrictionsNone");
    }
    let output = command.output().unwrap();
    let [out, err] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    testkit::outcome(output.status.code(), &out, &err)
}

#[test]
fn overlays_equal_the_reference() {
    let mut cases = include_str!("overlays.txt").split("\n== ").skip(1);
    let shared = cases.next().unwrap().split_once('\n').unwrap().1;
    let cases = Vec::from_iter(cases.map(|case| case.split_once('\n').unwrap_or((case, ""))));
    assert!(cases.len() >= 100);
    // Upstream prints a generator with its memory addresses, and a log line with its time.
    let varying =
        Regex::new(r#"(from generator) (?:&\{.*\}|"\w+")(: id )|(?m:^)[I\d].*?(well-defined)"#)
            .unwrap();
    let sides: [fn(&Path, Restriction) -> String; 2] = [theirs, ours];
    testkit::compare("kubectl/overlays", sides, |side| {
        Transcript::from_iter(cases.iter().map(|(name, case)| {
            let temporary = tempfile::tempdir().unwrap();
            let directory = temporary.path().canonicalize().unwrap();
            write(&directory, shared);
            write(&directory, case);
            let restriction = match name.ends_with("without the restriction") {
                true => Restriction::None,
                false => Restriction::RootOnly,
            };
            let answer = side(&directory.join("top"), restriction);
            let answer = answer.replace(directory.to_str().unwrap(), "DIR");
            (name, varying.replace_all(&answer, "$1$2$3").into_owned())
        }))
    });
}

fn answer(case: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), case);
    ours(&directory.path().join("top"), Restriction::RootOnly)
}

#[test]
#[rustfmt::skip]
fn remote_bases_are_downloaded_and_the_rest_is_refused_by_name() {
    for (case, expected) in [
        ("resources: ['github.com/shop/config/overlay?ref=v1']", "name: a-web"),
        ("resources: ['https://github.com/shop/config.git//base?ref=v1']", "name: web"),
        ("resources: ['git@github.com:shop/config/base?timeout=9&version=v1']", "name: web"),
        ("resources: [https://raw.githubusercontent.com/shop/config/v1/base/pod.yaml]", "name: web"),
        ("resources: [github.com/shop/config/base]", "no https://raw.githubusercontent.com/shop/config/HEAD/base/kustomization.yaml"),
        ("resources: ['github.com/shop/config/thief?ref=v1']", "security; file '/etc/passwd'"),
        ("resources: [https://example.org/a.yaml]", "no https://example.org/a.yaml"),
        ("resources: [https://example.org/a.git/base]", "only from github.com"),
        ("helmCharts: [{name: web}]", "'helmCharts' is not supported"),
        ("openapi: {path: a.json}", "'openapi' is not supported"),
        ("generators: ['{apiVersion: a.example/v1, kind: Sops, metadata: {name: a}}']", "the plug-in Sops (a.example/v1) is not supported"),
        ("generators: ['{apiVersion: builtin, kind: HelmChartInflationGenerator, metadata: {name: a}}']", "HelmChartInflationGenerator (builtin) is not supported"),
    ] {
        let answer = answer(case);
        assert!(answer.contains(expected), "{case}: {answer}");
    }
}

#[test]
fn a_patch_cannot_grow_an_object_without_end() {
    let copies = ["{op: copy, from: /data, path: /data/a}"; 200].join(", ");
    let answer = answer(&format!(
        "configMapGenerator: [{{name: a, literals: [b=c]}}]\npatches: [{{target: {{name: a}}, patch: '--- [{copies}]'}}]"
    ));
    assert!(answer.contains("too deeply nested"), "{answer}");
}

#[test]
fn small_inputs_cannot_exhaust_the_memory() {
    let (text, groups) = ("x".repeat(100_000), "(a?)".repeat(20_000));
    let list = format!(
        "\n-- top/a.yaml\n{{apiVersion: v1, kind: A, metadata: {{name: a}}, all: [{}]}}",
        ["a"; 1000].join(", ")
    );
    let replacement = |path: &str, value: &str| {
        format!(
            "resources: [a.yaml]\nreplacements: [{{sourceValue: {value}, targets: [{{select: {{kind: A}}, fieldPaths: ['{path}']}}]}}]{list}"
        )
    };
    let maps = Vec::from_iter((0..100).map(|at| format!("{{name: a{at}}}"))).join(", ");
    for (case, expected) in [
        (replacement("all.*", &text), "too large"),
        (replacement(&format!("all.[={groups}]"), "b"), "size limit"),
        (format!("images: [{{name: '{groups}'}}]"), "size limit"),
        (
            format!(
                "configMapGenerator: [{maps}]\ncommonAnnotations: {{a: {}}}",
                text.repeat(7)
            ),
            "too large",
        ),
    ] {
        let answer = answer(&case);
        assert!(answer.contains(expected), "{case:.100}: {answer:.300}");
    }
}
