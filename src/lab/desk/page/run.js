// A lab or an exam through all its phases. While it runs, `lab.js` or `exam.js` fills the page.

import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { examDesk } from "./exam.js";
import { capital, day, sentence } from "./format.js";
import { labDesk } from "./lab.js";
import { confirm } from "./messages.js";
import { forgetTimeline } from "./timeline.js";
import { homeLink, notice, place, waiting } from "./widgets.js";

/** @typedef {(options?: Omit<Desk.Fields<"start">, "run">) => Promise<null>} Start */

const EXAM_RULES = [
  "You sit at the host base. Each task names a host: go there with ssh, and come back with exit.",
  "Do the tasks in any order, flag them, and come back to them.",
  "There are no hints or checks. The report shows what was missing, and the solutions.",
  "The clock keeps running if you close this page.",
];

/** @param {Desk.RunId} run */
export function runView(page, run, startsAtOnce) {
  /** @type {Desk.Entry} */
  let entry = null;
  let [desk, before] = [null, null];
  if (startsAtOnce) history.replaceState(null, "", `#/lab/${run.name}`);
  const close = () => {
    desk?.close();
    desk = null;
  };
  const show = (card) => {
    close();
    render(page.bar, place(entry?.title ?? run.name));
    render(page.root, card);
    page.root.querySelector(".primary")?.focus();
  };
  const fail = (error) => show(failure(run, entry, error.message));
  /** @type {Start} */
  const start = (options) => call("start", { run, ...options });

  /** @param {Desk.RunState} state */
  function state(state) {
    if (state.run.kind !== run.kind || state.run.name !== run.name) return;
    const { phase } = state;
    const hasChanged = before !== null && before !== phase.type;
    const shouldStart = startsAtOnce && before === null && state.downloads.length === 0;
    before = phase.type;
    if (phase.type === "running") {
      if (!(run.kind === "lab" ? state.lab : state.exam)) return desk || show(busy(run, entry, "connecting"));
      desk ??= (run.kind === "lab" ? labDesk : examDesk)(page, run);
      return desk.update(state);
    }
    forgetTimeline(run.name);
    const next = phase.type === "saved" && phase.next;
    if (phase.type === "starting" || phase.type === "stopping") show(busy(run, entry, phase.step));
    else if (shouldStart) start().catch(fail);
    else if (hasChanged && phase.type === "finished") location.replace(`#/report/${run.name}`);
    else if (hasChanged && next) location.hash = `#/lab/${next}`;
    else show(briefing(state, entry, start));
  }

  async function connected() {
    try {
      const { entries } = (await call("home", {})).catalog;
      const isExam = run.kind === "exam";
      entry = entries.find(({ lab, kind }) => lab === run.name && (kind === "exam") === isExam);
      if (page.root.isConnected) await call("watch", { run });
    } catch (error) {
      fail(error);
    }
  }

  return {
    connected,
    state,
    close() {
      close();
      // Without a connection, nothing is being watched.
      call("watch", { run: null }).catch(() => {});
    },
  };
}

/**
 * @param {Desk.RunId} run
 * @param {Desk.Entry} entry
 */
const busy = (run, entry, step) => notice(entry?.title ?? run.name, waiting(capital(step)));

const problem = (message) => h("p.callout.bad.verbatim", { role: "alert" }, sentence(message));

/**
 * @param {Desk.RunId} run
 * @param {Desk.Entry} entry
 */
const failure = (run, entry, message) =>
  notice(entry?.title ?? run.name, problem(message), h("div.actions", homeLink()));

/**
 * The page of a run that isn't running.
 * @param {Desk.RunState} state
 * @param {Desk.Entry} entry
 * @param {Start} start
 */
function briefing({ run, phase, downloads }, entry, start) {
  const isExam = run.kind === "exam";
  const isSaved = phase.type === "saved" || (phase.type === "failed" && phase.is_saved);
  const download = downloads.length > 0;
  const canDoWithout = download && isExam;
  const facts = [
    capital(entry?.kind ?? run.kind),
    entry?.minutes && `${isExam ? "" : "about "}${entry.minutes} minutes`,
    entry?.difficulty,
  ];
  const discarding = (title, action, work) => async () => {
    if (await confirm(title, "What you did in this run is deleted. Its results stay.", action)) {
      await work();
    }
  };
  const again = discarding("Begin again?", "Begin again", () => start({ again: true, download }));
  const remove = discarding("Delete this run?", "Delete", () => call("stop", { run }));
  const label = isSaved ? "Resume" : `Start the ${entry?.kind ?? run.kind}`;
  const hasReport = isExam && (phase.type === "finished" || entry?.attempts.length > 0);
  return notice(
    entry?.title ?? run.name,
    h("p.muted", facts.filter(Boolean).join(" · ")),
    phase.type === "failed" && problem(phase.message),
    phase.type === "saved" && h("p", `Your run of ${day(phase.started_at)} is saved.`),
    isExam &&
      h(
        "ul.rules",
        EXAM_RULES.map((rule) => h("li", rule)),
      ),
    download && h("p", "This machine lacks programs that it needs. Starting downloads them:"),
    downloads.map(({ name, url }) => h("p.callout.verbatim", h("strong", name), ` from ${url}`)),
    canDoWithout && h("p", "Without them, the tasks that need them are replaced or left out."),
    h(
      "div.actions",
      h("button.primary", { onclick: () => start({ download }) }, label),
      canDoWithout && h("button", { onclick: () => start({}) }, "Go on without them"),
      isSaved && h("button", { onclick: again }, "Begin again"),
      isSaved && h("button", { onclick: remove }, "Delete"),
      hasReport && h("a.button", { href: `#/report/${run.name}` }, "Last report"),
      homeLink(),
    ),
  );
}
