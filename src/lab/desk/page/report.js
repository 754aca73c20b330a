// The report of a finished exam.

import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { capital, clock, count, day, sentence } from "./format.js";
import { codeLine, docs, prose, solutionSteps } from "./text.js";
import { badge, homeLink, icon, meter, notice, place, ring } from "./widgets.js";

/** @typedef {Desk.ExamReport["report"]} Report */

export function reportView({ root, bar }, exam) {
  return {
    async connected() {
      /** @type {[Desk.ExamReport, Desk.Home]} */
      let answers;
      try {
        answers = await Promise.all([call("report", { exam }), call("home", {})]);
      } catch (error) {
        const why = h("p", sentence(error.message));
        return render(root, notice("No report", why, h("div.actions", homeLink())));
      }
      const [{ report, texts }, { readiness }] = answers;
      const task = (one, at) => taskRow(exam, one, report.items[at], texts[at]);
      render(bar, place(`Report: ${report.title}`));
      render(
        root,
        h(
          "div.column",
          h("div.summary", verdict(exam, report), domains(report, readiness)),
          h("section.group", h("h2", "Tasks"), h("div.card", report.tasks.map(task))),
        ),
      );
    },
  };
}

/** @param {Report} report */
function verdict(exam, report) {
  const time = `${Math.ceil(report.used_seconds / 60)} of ${count(report.minutes, "minute")}`;
  const ending = report.ending === "time-up" ? "The time ran out." : `You used ${time}.`;
  const isIncomplete = report.tasks.some((task) => task.failure);
  return h(
    "section.card.verdict",
    h(
      "div.headline",
      ring(Math.floor(report.earned_hundredths / 100), report.passed ? "good" : "bad"),
      h(
        "div",
        h("p.eyebrow", `${report.title} · ${day(report.started_at)}`),
        h("h1", report.passed ? "Passed" : "Not passed"),
        h("p.muted", `The pass mark is ${report.pass_percent}%. ${ending}`),
      ),
    ),
    isIncomplete && h("p.callout.warn", "Some tasks could not be graded; see below."),
    h("div.actions", h("a.button", { href: `#/exam/${exam}` }, "Take it again"), homeLink()),
  );
}

/**
 * @param {Report} report
 * @param {Desk.Readiness} readiness
 */
function domains(report, readiness) {
  /** @param {Report["domains"][number]} score */
  const row = ({ domain, weight, earned_hundredths }) => {
    const percent = earned_hundredths / Math.max(1, weight);
    const title = readiness.domains.find((one) => one.domain === domain)?.title;
    return h(
      "li.level",
      h("span", title ?? capital(domain || "other")),
      meter(percent, percent >= report.pass_percent ? "good" : "warn"),
      h("span.number", `${earned_hundredths / 100} of ${weight}`),
    );
  };
  return h("section.card.totals", h("h2.eyebrow", "By domain"), h("ul", report.domains.map(row)));
}

/**
 * @param {Report["tasks"][number]} task
 * @param {Report["items"][number]} item
 * @param {Desk.ReportTexts} texts
 */
function taskRow(exam, task, item, texts) {
  const isSolved = item.earned_hundredths === item.weight * 100;
  const tone = isSolved ? "good" : item.earned_hundredths > 0 ? "warn" : "bad";
  const retry = async () => {
    location.hash = `#/lab/${await call("retry", { exam, task: task.number })}`;
  };
  const part = (title, ...body) => h("section", h("h3.eyebrow", title), body);
  const finding = (text) => h("li", h("span.sign.bad", icon("close")), text);
  const practise = { href: `#/lab/${task.practise}/start` };
  return h(
    "details.result",
    h(
      "summary.entry",
      h("span.mark", { class: isSolved && "solved" }, task.number),
      h("span.name", h("strong", item.title), h("span.id", task.host)),
      task.flagged && icon("flag", "Flagged"),
      h("span.fact.wide.number", item.report ? clock(task.spent_seconds) : "Not started"),
      badge(`${item.earned_hundredths / 100} of ${item.weight}`, tone),
      icon("right"),
    ),
    h(
      "div.lesson",
      part("The task", prose(texts.text), docs(task.docs)),
      task.failure && h("p.callout.warn", sentence(task.failure)),
      task.missing.length > 0 &&
        part("What was missing", h("ul.findings", task.missing.map(finding))),
      h(
        "div.beside",
        part("What you typed", typed(task.commands)),
        texts.solution.length > 0 && part("A solution", solutionSteps(texts.solution)),
      ),
      texts.review.length > 0 && part("Review", prose(texts.review)),
      h(
        "div.actions",
        h(
          "button",
          { class: !isSolved && "primary", onclick: retry },
          "Retry with the same values",
        ),
        task.practise && h("a.button", practise, `Practise with ${task.practise}`),
      ),
    ),
  );
}

function typed(commands) {
  if (commands.length === 0) return h("p.muted", "Nothing on this task's host.");
  /** @param {Report["tasks"][number]["commands"][number]} command */
  const line = ({ user, node, text }) =>
    codeLine(0, h("span.muted", `${user}@${node} `), text);
  return h("div.block", h("pre", commands.map(line)));
}
