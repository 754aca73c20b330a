//! Decides what each part of a scenario becomes in a lab.

use std::path::Path;

use grade::quote;
use lab_format::defaults::MAX_TITLE_CHARS;

use crate::{
    assets,
    draft::{Draft, Machines, Setup, Task},
    index::{self, Index, Page},
    markdown::{self, Code, Document, Section},
    note::Kind,
    source::Source,
    text,
};

const UNTAINT: &str = "kubectl taint node controlplane node-role.kubernetes.io/control-plane-";

/// Where the setup scripts are on the node, below their paths in the lab.
const SCRIPTS: &str = "/opt/killercoda";

struct Converter<'a> {
    source: Source<'a>,
    /// The node that runs the scripts.
    node: &'static str,
    setup: Vec<Setup>,
    /// The branches of `start-step`.
    cases: String,
}

/// Converts the scenario in `dir`. The error says why it can't become a lab.
pub(crate) fn convert(dir: &Path, index: &Index) -> Result<Draft, String> {
    let (mut source, details) = (Source::new(dir), &index.details);
    let machines = machines(&mut source, &index.backend.imageid)?;
    let node = machines.nodes()[0];
    let mut setup = assets::setup(&mut source, &details.assets, machines.nodes())?;
    if machines == Machines::OneNode {
        let script = UNTAINT.into();
        setup.insert(0, Setup::Run { node, script });
    }
    for field in index.unused_fields() {
        source.note(Kind::Field, index::FILE, &format!("`{field}` is left out"));
    }
    let minutes = minutes(&mut source, index);
    let mut converter = Converter {
        source,
        node,
        setup,
        cases: String::new(),
    };
    let mut at_start = Vec::from_iter(converter.scripts("intro", &details.intro));
    let Document { body, folded } = converter.document(&details.intro.text);
    let mut first = Task::default();
    add_folded(&mut first, &folded);
    let tasks = converter.tasks(&details.steps, first, &mut at_start);
    let finish = converter.document(&details.finish.text);
    let mut review = vec![details.finish.title.as_str(), &finish.body.text];
    for section in &finish.folded {
        review.extend([section.summary.as_str(), &section.text]);
    }
    let difficulty = match index.difficulty.as_str() {
        "" => String::new(),
        difficulty => format!("Difficulty: {difficulty}"),
    };
    let intro = [
        &index.description,
        &difficulty,
        &details.intro.title,
        &body.text,
    ];
    converter.start(at_start);
    Ok(Draft {
        title: one_line(&index.title),
        intro: paragraphs(&intro.map(String::as_str)),
        review: paragraphs(&review),
        minutes,
        machines,
        uses_policies: converter.source.uses_policies,
        addons: converter.source.addons.expected(),
        setup: converter.setup,
        tasks,
        notes: converter.source.notes(),
        files: converter.source.copies,
    })
}

fn machines(source: &mut Source<'_>, image: &str) -> Result<Machines, String> {
    let is = |prefix| image.starts_with(prefix);
    let (machines, difference) = if is("kubernetes-kubeadm-1node") {
        return Ok(Machines::OneNode);
    } else if is("kubernetes-kubeadm-2nodes") {
        return Ok(Machines::TwoNodes);
    } else if is("kubernetes-k3s-1node") {
        let what = "a kubeadm node, without k3s's files, Traefik, load balancer and storage";
        (Machines::OneNode, what)
    } else if is("ubuntu") {
        let what = "a machine named etcd1, with your own programs and without Docker";
        (Machines::Plain, what)
    } else {
        return Err(format!(
            "the backend `{image:.80}` is not supported; expected kubernetes-kubeadm-1node, \
             kubernetes-kubeadm-2nodes, kubernetes-k3s-1node or ubuntu"
        ));
    };
    let message = format!("`{image}` becomes {difference}");
    source.note(Kind::Backend, index::FILE, &message);
    Ok(machines)
}

fn minutes(source: &mut Source<'_>, index: &Index) -> Option<u32> {
    let time = index.time.as_ref()?.to_string();
    let minutes = index::minutes(&time);
    if minutes.is_none() {
        let message = format!("`time` is left out: {time:.40} is not 1 to 600 minutes");
        source.note(Kind::Field, index::FILE, &message);
    }
    minutes
}

impl Converter<'_> {
    fn document(&mut self, file: &str) -> Document {
        let text = self.source.text(file).unwrap_or_default();
        let document = markdown::parse(&text);
        let sections = document.folded.iter().chain([&document.body]);
        for code in sections.flat_map(|section| &section.code) {
            self.source.scan(file, &code.text);
        }
        if text.contains("{{TRAFFIC_") {
            let message = "ports are not published; use `curl` on the node instead of its links";
            self.source.note(Kind::Text, file, message);
        }
        if text.contains("![") || text.contains("<img") {
            self.source.note(Kind::Text, file, "pictures are left out");
        }
        document
    }

    /// Puts the page's scripts on the node, and returns the command that runs them, if it has any.
    fn scripts(&mut self, step: &str, page: &Page) -> Option<String> {
        let pairs = [
            [&page.course_data, &page.code],
            [&page.background, &page.foreground],
        ];
        let mut calls = Vec::new();
        for pair in pairs {
            let [background, foreground] = pair.map(|file| self.source.copy(file));
            if let Some(copy) = &foreground {
                self.note_shell_state(pair[1], copy);
            }
            if background.is_some() || foreground.is_some() {
                let paths = [background, foreground].map(|file| quote(&self.upload(file)));
                calls.push(format!("run {}", paths.join(" ")));
            }
        }
        if calls.is_empty() {
            return None;
        }
        self.cases += &format!("  {step}) {} ;;\n", calls.join("; "));
        Some(format!("start-step {step}"))
    }

    fn note_shell_state(&mut self, file: &str, copy: &str) {
        let text = String::from_utf8_lossy(&self.source.copies[copy]).into_owned();
        let mut programs = text.lines().flat_map(text::programs);
        if programs.any(|name| matches!(name, "cd" | "export" | "alias" | "source")) {
            let message = "it runs in a shell of its own, so its `cd`, `export`, `alias` and \
                           `source` don't reach the student's";
            self.source.note(Kind::Setup, file, message);
        }
    }

    /// The path of a script on the node; empty without a script.
    fn upload(&mut self, file: Option<String>) -> String {
        let Some(file) = file else {
            return String::new();
        };
        let to = format!("{SCRIPTS}/{file}");
        self.setup.push(Setup::Copy {
            node: self.node,
            file,
            to: to.clone(),
        });
        to
    }

    /// Installs `start-step`, and runs the `commands` during the setup.
    fn start(&mut self, commands: Vec<String>) {
        if self.cases.is_empty() {
            return;
        }
        let (node, file, to) = (self.node, "start-step.sh", "/usr/local/bin/start-step");
        let text = include_str!("start-step.sh").replace("@CASES@", &self.cases);
        self.source.copies.insert(file.into(), text.into());
        self.setup.push(Setup::Copy {
            node,
            file: file.into(),
            to: to.into(),
        });
        let scripts = [format!("chmod +x {to}")].into_iter().chain(commands);
        self.setup
            .extend(scripts.map(|script| Setup::Run { node, script }));
    }

    /// One task for each step with a verifier. The other steps are joined to the next such step, or
    /// to the last. Without any verifier, each step is a task.
    fn tasks(&mut self, steps: &[Page], mut task: Task, at_start: &mut Vec<String>) -> Vec<Task> {
        let verifiers = steps
            .iter()
            .map(|step| self.source.copy_verifier(&step.verify));
        let verifiers: Vec<Option<String>> = verifiers.collect();
        let last_graded = verifiers.iter().rposition(Option::is_some);
        self.note_grading(verifiers.iter().flatten().count());
        let mut tasks = Vec::new();
        for (at, (step, verifier)) in steps.iter().zip(verifiers).enumerate() {
            let number = at + 1;
            let title = match one_line(&step.title) {
                title if title.is_empty() => format!("Step {number}"),
                title => title,
            };
            let ends_task = match last_graded {
                Some(last) => (verifier.is_some() && at < last) || number == steps.len(),
                None => true,
            };
            if verifier.is_some() || last_graded.is_none() {
                task.paragraphs.push(title.clone());
                (task.id, task.title) = (format!("step{number}"), title);
                task.verifier = verifier;
            } else {
                task.paragraphs.push(format!("{title} (not graded)"));
                let message = format!("step {number} has no verifier, and is shown with another");
                self.source.note(Kind::Ungraded, index::FILE, &message);
            }
            match self.scripts(&number.to_string(), step) {
                Some(command) if at == 0 => at_start.push(command),
                Some(command) => self.defer(&mut task, number, &command),
                None => {}
            }
            self.add_text(&mut task, step, steps.len() == 1);
            if ends_task {
                tasks.push(std::mem::take(&mut task));
            }
        }
        if tasks.is_empty() {
            task.id = "explore".into();
            task.paragraphs.push("This scenario has no steps.".into());
            tasks.push(task);
        }
        self.note_solution(&tasks);
        tasks
    }

    /// Leaves a later step's scripts to the student: they may rely on the earlier steps, or undo them.
    fn defer(&mut self, task: &mut Task, number: usize, command: &str) {
        let request = format!("When you have done the earlier steps, run `{command}` first.");
        task.paragraphs.push(request);
        task.deferred.push(number);
        task.commands += &format!("{command}\n");
        let message = format!(
            "the scripts of step {number} can't run when it opens; students and submissions must \
             run `{command}`"
        );
        self.source.note(Kind::Setup, index::FILE, &message);
    }

    /// Adds a step's text, hints and solution.
    fn add_text(&mut self, task: &mut Task, step: &Page, is_only_step: bool) {
        let Document { body, folded } = self.document(&step.text);
        // Many texts start with their title.
        let title = format!("{}\n\n", one_line(&step.title));
        let text = body.text.strip_prefix(&title).unwrap_or(&body.text);
        task.paragraphs.push(text.to_owned());
        add_folded(task, &folded);
        let solutions = folded.iter().filter(|section| section.is_solution());
        let written = commands(solutions.flat_map(|section| &section.code));
        let commands = match self.solution_file(task, step, is_only_step) {
            Some(script) => script,
            None if !written.is_empty() => written,
            None => commands(body.code.iter().filter(|code| code.is_clickable)),
        };
        task.has_solution |= !commands.is_empty();
        task.commands += &commands;
    }

    /// The commands in the step's `solution`, or in a `solution.sh` that can only be this step's.
    fn solution_file(
        &mut self,
        task: &mut Task,
        step: &Page,
        is_only_step: bool,
    ) -> Option<String> {
        let beside = match step.text.rsplit_once('/') {
            Some((dir, _)) if is_only_step || dir.ends_with(|last: char| last.is_ascii_digit()) => {
                format!("{dir}/solution.sh")
            }
            None if is_only_step => "solution.sh".to_owned(),
            _ => String::new(),
        };
        let file = match step.solution.as_str() {
            "" if self.source.dir.join(&beside).is_file() => &beside,
            file => file,
        };
        if Path::new(file).extension().is_some_and(|end| end == "md") {
            let Document { body, folded } = self.document(file);
            let sections = Vec::from_iter([&body].into_iter().chain(&folded));
            let texts = sections.iter().map(|section| section.text.clone());
            task.explanations
                .extend(texts.filter(|text| !text.is_empty()));
            return Some(commands(sections.iter().flat_map(|section| &section.code)));
        }
        let copy = self.source.copy(file)?;
        let script = String::from_utf8_lossy(&self.source.copies[&copy]);
        // In a subshell, its `exit` and `set -e` leave the later steps alone.
        Some(format!("(\n{}\n)\n", script.trim_end()))
    }

    fn note_grading(&mut self, verifiers: usize) {
        let mut note = |kind, message| self.source.note(kind, index::FILE, message);
        if verifiers == 0 {
            let message = "no step has a verifier, so every task fails until you give it a check";
            return note(Kind::Ungraded, message);
        }
        note(
            Kind::Grading,
            "verifiers run inside the node, where students can read them and forge their results",
        );
        if verifiers > 1 {
            note(
                Kind::Grading,
                "all steps are graded together, so a step that undoes an earlier one costs its points",
            );
        }
    }

    fn note_solution(&mut self, tasks: &[Task]) {
        let unsolved = tasks.iter().filter(|task| !task.has_solution);
        let unsolved: Vec<&str> = unsolved.map(|task| task.id.as_str()).collect();
        if !unsolved.is_empty() {
            let message = format!("no solution was found for {}", unsolved.join(", "));
            self.source.note(Kind::Solution, index::FILE, &message);
        }
        if unsolved.len() < tasks.len() {
            let message = "the solution is assembled from the scenario's commands and untested; \
                           it may open an editor, or not wait for Pods";
            self.source.note(Kind::Solution, index::FILE, message);
        }
    }
}

fn add_folded(task: &mut Task, folded: &[Section]) {
    for section in folded {
        let text = paragraphs(&[section.summary.trim(), &section.text]);
        match section.is_solution() {
            true => task.explanations.push(text),
            false => task.hints.push(text),
        }
    }
}

fn commands<'a>(code: impl Iterator<Item = &'a Code>) -> String {
    let shell = code.filter(|code| code.is_shell);
    shell.map(|code| code.text.as_str()).collect()
}

fn paragraphs(texts: &[&str]) -> String {
    let texts = texts.iter().copied().filter(|text| !text.is_empty());
    Vec::from_iter(texts).join("\n\n")
}

fn one_line(text: &str) -> String {
    let line = Vec::from_iter(text.split_whitespace()).join(" ");
    format!("{line:.MAX_TITLE_CHARS$}")
}
