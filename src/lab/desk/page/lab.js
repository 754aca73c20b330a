// A running lab or drill: its tasks with hints, checks and solutions.

import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { nextDrill } from "./drills.js";
import { capital, clock, count } from "./format.js";
import { inspector } from "./inspector.js";
import { announce, confirm } from "./messages.js";
import { docs, prose, returnToTerminal, solutionSteps } from "./text.js";
import { badge, icon, menu, meter, place } from "./widgets.js";
import { workbench } from "./workbench.js";

/** @typedef {Desk.RunState & { phase: { type: "running" } }} Running */

/**
 * @typedef {object} Context What the parts of a task need.
 * @property {string} name
 * @property {Desk.LabState} lab
 * @property {Map<string, Desk.Step[]>} solutions Those that are shown, by the task's id.
 * @property {() => void} draw
 */

/** @param {Desk.CheckReport} check */
const hasPassed = (check) => check.verdict === "passed";
/** @param {Desk.TaskReport} task */
const isSolved = (task) => task.checks.every(hasPassed);

/** @param {Desk.RunId} run */
export function labDesk(page, run) {
  const below = inspector(run.name);
  const bench = workbench(page.root, run, below.element);
  const solutions = new Map();
  /** @type {Running} */
  let state = null;
  let [receivedAt, grade] = [0, undefined];

  const drawBar = () => {
    const seconds = state.lab.worked_seconds + (Date.now() - receivedAt) / 1000;
    const time = state.lab.tasks.length > 0 && timer(seconds, state.lab);
    render(page.bar, place(state.lab.title), time, labMenu(state));
  };
  const draw = () => {
    const { lab } = state;
    const context = { name: run.name, lab, solutions, draw };
    const review =
      lab.review.length > 0 && h("section.review", h("h2", "Review"), prose(lab.review));
    const isPlayground = lab.tasks.length === 0;
    const intro = isPlayground
      ? h("p", `There are no tasks and no grade. Your machines: ${state.nodes.join(", ")}.`)
      : prose(lab.intro);
    const body = [
      h("div.intro", h("h1", lab.title), intro),
      lab.tasks.map((task, at) => taskSection(task, at, context)),
      review,
    ];
    const scroll = h("div.scroll", { tabindex: 0, role: "group", "aria-label": "Text" }, body);
    render(bench.tasks, scroll, !isPlayground && footer(state));
  };
  const ticker = setInterval(drawBar, 1000);
  return {
    /** @param {Running} next */
    update(next) {
      if (next.lab.worked_seconds !== state?.lab.worked_seconds) receivedAt = Date.now();
      state = next;
      drawBar();
      draw();
      bench.terminals.update(state);
      const latest = JSON.stringify(state.lab.report?.tasks.map(isSolved));
      if (latest !== grade) {
        bench.tasks.querySelector(".task.current, .review")?.scrollIntoView({ block: "start" });
      }
      grade = latest;
    },
    close() {
      clearInterval(ticker);
      below.close();
      bench.close();
    },
  };
}

/**
 * @param {number} seconds
 * @param {Desk.LabState} lab
 */
function timer(seconds, { minutes, tasks, is_drill: isDrill }) {
  const times = tasks.map((task) => task.solved_after_seconds);
  const shown = times.includes(null) ? seconds : Math.max(...times);
  const tone = isDrill && shown > minutes * 60 && "warn";
  return h(
    "span.clock",
    { role: "timer", "aria-label": "Time spent", class: tone },
    icon("clock"),
    clock(shown),
    h("span.muted", isDrill ? `par ${minutes}:00` : `of about ${minutes} min`),
  );
}

/** @param {Running} state */
function labMenu({ run, phase }) {
  const reset = async () => {
    const question = "The cluster is built again, with the same values. Your work on it is lost.";
    if (await confirm("Start over?", question, "Start over"))
      await call("reset", { lab: run.name });
  };
  const remove = async () => {
    const question = "The cluster and your work on it are deleted. Your results stay.";
    if (!(await confirm("Delete this run?", question, "Delete"))) return;
    await call("stop", { run });
    location.hash = "#/";
  };
  return menu(
    ["Lab", icon("down")],
    [
      !phase.elsewhere && ["Save and switch off", () => call("leave", { run })],
      ["Start over", reset],
      ["Delete this run", remove],
    ],
  );
}

/** @param {Running} state */
function footer({ run, lab, phase, checking }) {
  const points = lab.tasks.reduce((sum, task) => sum + task.points, 0);
  const earned = (lab.report?.earned_hundredths ?? 0) / 100;
  const solved = lab.report?.tasks.filter(isSolved).length;
  const isDone = solved === lab.tasks.length;
  const isChecking = checking !== null;
  const check = async (click) => {
    if (isChecking) return;
    returnToTerminal(click);
    await call("check", { lab: run.name });
    announce("Checked");
  };
  const nextLab = async () => {
    if (!phase.elsewhere) await call("leave", { run });
    location.hash = `#/lab/${lab.next}/start`;
  };
  const headline = isDone ? "Solved" : `${solved} of ${count(lab.tasks.length, "task")}`;
  const score = lab.report
    ? [h("strong", headline), ` · ${earned} of ${count(points, "point")}`]
    : [h("strong", "Not checked yet"), ` · ${count(points, "point")}`];
  const onward = (label, onclick) =>
    h("button", { key: "onward", class: isDone && "primary", onclick }, label, icon("right"));
  return h(
    "div.footer",
    h(
      "div.score",
      h("p", { role: "status" }, score),
      meter((100 * (solved ?? 0)) / lab.tasks.length, "good"),
    ),
    h(
      "button",
      { class: !isDone && "primary", "aria-disabled": isChecking, title: checking, onclick: check },
      isChecking ? [h("span.spinner"), "Checking"] : "Check",
    ),
    lab.is_drill && onward(isDone ? "Next drill" : "Skip", () => nextDrill(run.name)),
    !lab.is_drill && isDone && lab.next && onward("Next lab", nextLab),
  );
}

/**
 * @param {Desk.TaskState} task
 * @param {Context} context
 */
function taskSection(task, at, context) {
  const { report } = context.lab;
  const graded = report?.tasks.find(({ id }) => id === task.id);
  const isDone = Boolean(graded && isSolved(graded));
  const isCurrent = report?.tasks.find((one) => !isSolved(one))?.id === task.id;
  const worth = count(task.points, "point");
  const solution = context.solutions.get(task.id);
  return h(
    "section.task",
    { key: task.id, class: isCurrent && "current" },
    h(
      "div.heading",
      h("span.mark", { class: isDone && "solved" }, isDone ? icon("check", "Solved") : at + 1),
      h("h2", capital(task.id.replaceAll("-", " "))),
      report?.helped?.includes(task.id) && badge("Solution seen", "warn"),
      h(
        "span.muted.small",
        `${task.node} · `,
        graded && `${graded.earned_hundredths / 100} of `,
        worth,
      ),
    ),
    prose(task.text),
    docs(task.docs),
    graded && checks(graded.checks, isCurrent),
    h(
      "div",
      { "aria-live": "polite" },
      task.hints.map((hint, at) =>
        h("div.callout.hint", h("h3.eyebrow", `Hint ${at + 1}`), prose(hint)),
      ),
      solution && h("div.callout", h("h3.eyebrow", "Solution"), solutionSteps(solution)),
    ),
    h("div.help", !isDone && hintButton(task, context), solutionButton(task, context)),
  );
}

/** @param {Desk.CheckReport[]} all */
function checks(all, open) {
  const detail = (label, text) => text && h("p", h("span.muted", label), text);
  /** @param {Desk.CheckReport} check */
  const item = (check) => {
    const { name, verdict } = check;
    const [tone, picture] = { passed: ["good", "check"], failed: ["bad", "close"] }[verdict] ?? [
      "warn",
      "alert",
    ];
    return h(
      "li",
      h("span.sign", { class: tone }, icon(picture, verdict)),
      h(
        "div",
        h("p.what", name),
        check.verdict === "failed" && [
          detail(check.location ? "Found: " : "", check.found),
          detail("Expected: ", check.expected),
          detail("Where: ", check.location),
          detail("", check.cost),
        ],
        check.verdict === "error" && detail("Could not be checked: ", check.reason),
      ),
    );
  };
  const summary = `${all.filter(hasPassed).length} of ${count(all.length, "check")} passed`;
  return h(
    "details.checks",
    { open },
    h("summary", icon("right"), summary),
    h("ul", all.map(item)),
  );
}

/**
 * @param {Desk.TaskState} task
 * @param {Context} context
 */
function hintButton({ id, points, hint_status }, { name }) {
  const { taken, total, next_cost_percent: cost } = hint_status;
  if (cost === null) return null;
  const onclick = async () => {
    const question = `It costs ${cost}% of this task: ${(points * cost) / 100} of ${count(points, "point")}.`;
    if (cost > 0 && !(await confirm("Take this hint?", question, "Take the hint"))) return;
    await call("hint", { lab: name, task: id });
  };
  const price = h("span.muted", cost > 0 ? `costs ${cost}%` : "free");
  return h(
    "button.slim",
    { key: "hint", onclick },
    icon("hint"),
    `Hint ${taken + 1} of ${total} `,
    price,
  );
}

/**
 * @param {Desk.TaskState} task
 * @param {Context} context
 */
function solutionButton({ id }, { name, lab, solutions, draw }) {
  const onclick = async () => {
    if (solutions.delete(id)) return draw();
    let answer = await call("solution", { lab: name, task: id });
    if (answer.type === "confirm") {
      if (!(await confirm("Show the solution?", answer.question, "Show it"))) return;
      answer = await call("solution", { lab: name, task: id, confirmed: true });
    }
    if (answer.type === "steps") solutions.set(id, answer.steps);
    draw();
  };
  const label = solutions.has(id) ? "Hide the solution" : "Solution";
  return lab.has_solution && h("button.slim.quiet", { onclick }, label);
}
