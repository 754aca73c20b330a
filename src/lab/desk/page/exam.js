// A running exam: the clock, the list of tasks with their flags, and one task at a time.

import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { clock } from "./format.js";
import { confirm } from "./messages.js";
import { session } from "./storage.js";
import { copyable, docs, prose, returnToTerminal } from "./text.js";
import { icon, iconButton, place } from "./widgets.js";
import { workbench } from "./workbench.js";

const WARNING_MINUTES = [5, 15, 30];

/** @param {Desk.RunId} run */
export function examDesk(page, run) {
  const bench = workbench(page.root, run);
  /** @type {Desk.ExamState} */
  let exam = null;
  let endsAt = 0;
  // The task that is shown and the last warning that was dismissed, for this attempt.
  const key = () => `exam ${run.name} ${exam.view.seed}`;
  const remembered = () => ({ number: 1, dismissed: null, ...session.get(key()) });
  const remember = (fields) => {
    session.set(key(), { ...remembered(), ...fields });
    draw();
  };
  const finish = async () => {
    if (await confirm("End the exam?", exam.finish_question, "End and grade")) {
      await call("finish", { exam: run.name });
    }
  };

  function draw() {
    const { view } = exam;
    const { number, dismissed } = remembered();
    const task = view.tasks[number - 1] ?? view.tasks[0];
    const seconds = (endsAt - Date.now()) / 1000;
    const warning = WARNING_MINUTES.find((limit) => limit < view.minutes && seconds <= limit * 60);
    const tone = warning && (warning === 5 ? "bad" : "warn");
    const timer = { role: "timer", "aria-label": "Time left", class: tone };
    render(
      page.bar,
      place(view.title),
      h("span.clock", timer, icon("clock"), clock(seconds), h("span.muted", "left")),
      h("button", { onclick: finish }, "End the exam"),
    );
    const dismiss = iconButton("close", "Dismiss", () => remember({ dismissed: warning }));
    const alert = h(
      "div.callout",
      { class: tone },
      `Less than ${warning} minutes are left.`,
      dismiss,
    );
    const go = (number, click) => {
      remember({ number });
      returnToTerminal(click);
    };
    render(
      bench.tasks,
      h("div.warning", { role: "alert" }, warning !== undefined && warning !== dismissed && alert),
      h(
        "nav.numbers",
        { "aria-label": "Tasks" },
        view.tasks.map((one) => numberButton(one, task, go)),
      ),
      taskPage(task, exam, run),
      footer(task, view.tasks.length, go),
    );
  }

  // The server sends the time every second; this keeps the clock going without a connection.
  const ticker = setInterval(draw, 1000);
  return {
    /** @param {Desk.RunState} state */
    update(state) {
      exam = state.exam;
      const end = Date.now() + exam.view.seconds_left * 1000;
      if (Math.abs(end - endsAt) > 1500) endsAt = end;
      draw();
      if (!exam.view.ending) bench.terminals.update(state);
    },
    close() {
      clearInterval(ticker);
      bench.close();
    },
  };
}

/**
 * @param {Desk.TaskView} task
 * @param {Desk.TaskView} current
 */
function numberButton({ number, flagged, visited }, current, go) {
  const label = [`Task ${number}`, flagged && "flagged", visited && "visited"]
    .filter(Boolean)
    .join(", ");
  const attributes = {
    class: visited && "visited",
    title: label,
    "aria-label": label,
    "aria-current": number === current.number,
    onclick: (click) => go(number, click),
  };
  return h("button", attributes, number, flagged && icon("flag"));
}

/**
 * @param {Desk.TaskView} task
 * @param {Desk.ExamState} exam
 * @param {Desk.RunId} run
 */
function taskPage(task, { view, texts, intro }, run) {
  const flag = (click) => {
    returnToTerminal(click);
    return call("flag", { exam: run.name, task: task.number, flagged: !task.flagged });
  };
  const asRoot = view.has_users && [", then ", copyable("sudo -i")];
  return h(
    "div.scroll.question",
    { key: task.number, tabindex: 0, role: "group", "aria-label": "Text" },
    h(
      "div.heading",
      h("h1", `Task ${task.number}`),
      h("span.muted", `${task.weight}% of the exam`),
      h("button.slim.flag", { "aria-pressed": task.flagged, onclick: flag }, icon("flag"), "Flag"),
    ),
    h("p.callout.accent", "Work on its host: ", copyable(`ssh ${task.host}`), asRoot),
    prose(texts[task.number - 1]),
    docs(task.docs),
    h(
      "details.about",
      h("summary", icon("right"), "About this exam"),
      prose(intro),
      h(
        "p",
        `You need ${view.pass_percent}% to pass. On a host, `,
        view.has_users && [copyable("sudo -i"), " makes you root, and "],
        copyable("exit"),
        " takes you back.",
      ),
    ),
  );
}

/** @param {Desk.TaskView} task */
function footer({ number }, total, go) {
  const step = (to, ...label) => {
    const isOutside = to < 1 || to > total;
    const onclick = (click) => isOutside || go(to, click);
    return h("button", { "aria-disabled": isOutside, onclick }, label);
  };
  return h(
    "div.footer",
    step(number - 1, icon("left"), "Previous"),
    h("p.muted", { role: "status" }, `Task ${number} of ${total}`),
    step(number + 1, "Next", icon("right")),
  );
}
