// The overview: what to do next, readiness, its course over time, and the catalogue.

import { catalogSection } from "./catalog.js";
import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { day, sentence } from "./format.js";
import { copyable } from "./text.js";
import { icon, meter, notice, ring } from "./widgets.js";

export function homeView({ root }) {
  /** @type {Desk.Home} */
  let home;
  const draw = () => {
    const { catalog, readiness } = home;
    const side = h("div.stack", nextStep(readiness, catalog), progress(readiness.history));
    render(
      root,
      h(
        "div.column",
        h("h1.unseen", "Overview"),
        catalog.warnings.map((warning) => h("p.callout.warn", sentence(warning))),
        h("div.summary", side, levels(readiness)),
        h("p", h("a.button", { href: "#/lab/playground/start" }, "Open a playground")),
        catalogSection(home, draw),
      ),
    );
  };
  const search = (event) => {
    if (event.key !== "/" || event.target.closest("input, dialog")) return;
    event.preventDefault();
    root.querySelector("[type=search]")?.focus();
  };
  addEventListener("keydown", search);
  return {
    async connected() {
      try {
        home = await call("home", {});
      } catch (error) {
        return render(root, notice("The labs can't be listed", h("p", sentence(error.message))));
      }
      draw();
    },
    close: () => removeEventListener("keydown", search),
  };
}

/**
 * @param {Desk.Readiness} readiness
 * @param {Desk.Catalog} catalog
 */
function nextStep({ next, domains }, { entries }) {
  const isExam = next.action === "exam" || (next.action === "shell" && next.kind === "exam");
  const name = (isExam || next.action === "start" || next.action === "shell") && next.name;
  const entry = entries.find(({ lab, kind }) => lab === name && (kind === "exam") === isExam);
  const card = (title, why, action) =>
    h("section.card.next", h("h2.eyebrow", "Next step"), h("h3", title), h("p", why), action);
  const go = (href, label) => h("a.button.primary.large", { href }, label, icon("right"));
  if (next.action === "drill") {
    const { title } = domains.find(({ domain }) => domain === next.domain);
    return card(title, sentence(next.why), go(`#/drill/${next.domain}`, "Start drills"));
  }
  if (!entry) {
    const title = next.action === "doctor" ? "Check this machine" : "Well done";
    return card(title, sentence(next.why), next.command && h("p", copyable(next.command)));
  }
  const href = isExam ? `#/exam/${entry.lab}` : `#/lab/${entry.lab}/start`;
  // The engine's reason is written for the command line, where the title has no line of its own.
  const why = next.why.replace(`${entry.title}, `, "").replace("Try: about", "This takes about");
  return card(
    entry.title,
    next.action === "shell" ? "It is running, just as you left it." : sentence(why),
    go(href, entry.state ? "Continue" : `${isExam ? "Open" : "Start"} the ${entry.kind}`),
  );
}

/** @param {Desk.Readiness} readiness */
function levels({ level, domains }) {
  /** @param {Desk.CompetencyLevel} competency */
  const competency = ({ title, level, practice }) =>
    h(
      "li.level",
      practice ? h("a", { href: `#/lab/${practice}` }, title) : h("span", title),
      meter(level),
      h("span.number", `${level}%`),
    );
  /** @param {Desk.DomainLevel} domain */
  const domain = ({ title, weight, level, competencies }) =>
    h(
      "details.domain",
      { name: "domain" },
      h(
        "summary.level",
        h("span", icon("right"), title, h("span.muted.small", ` ${weight}% of the exam`)),
        meter(level),
        h("span.number", `${level}%`),
      ),
      h("ul", competencies.map(competency)),
    );
  const about =
    "From your recent, unaided results, weighted as in the CKA. It shows where to practise; " +
    "it doesn't predict your score.";
  return h(
    "section.card.readiness",
    h("div.headline", ring(level), h("div", h("h2", "Readiness"), h("p.muted", about))),
    domains.map(domain),
  );
}

/** @param {Desk.Day[]} history */
function progress(history) {
  const card = (...body) => h("section.card.progress", h("h2.eyebrow", "Progress"), body);
  if (history.length === 0) {
    return card(
      h("p.empty", "Your readiness is drawn here, day by day, from your first check on."),
    );
  }
  const days = history.length === 1 ? [history[0], history[0]] : history;
  const [first, last] = [days[0], days.at(-1)];
  const top = Math.max(20, Math.ceil(Math.max(...days.map(({ level }) => level)) / 20) * 20);
  /** @param {Desk.Day} day */
  const point = ({ level }, at) => `${(100 * at) / (days.length - 1)},${100 - (100 * level) / top}`;
  const points = days.map(point).join(" ");
  const label = `Readiness went from ${first.level}% on ${day(first.date)} to ${last.level}% today`;
  return card(
    h(
      "div.chart",
      { role: "img", "aria-label": label },
      h("div.scale", h("span", `${top}%`), h("span", "0")),
      h(
        "svg",
        { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        h("path.grid", { d: "M0 0H100M0 50H100M0 100H100" }),
        h("polygon.area", { points: `0,100 ${points} 100,100` }),
        h("polyline.line", { points }),
      ),
      h("div.days", h("span", day(first.date)), h("span", `Today, ${last.level}%`)),
    ),
  );
}
