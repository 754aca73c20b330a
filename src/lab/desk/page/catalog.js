// The searchable list of labs, drills and exams.

import { h } from "./dom.js";
import { capital, count } from "./format.js";
import { session } from "./storage.js";
import { badge, icon, tabs } from "./widgets.js";

const NO_FILTER = { words: "", track: "", domain: "", difficulty: "", status: "" };
/** @type {Desk.EntryKind[]} */
const KINDS = ["lab", "drill", "exam"];

const spaced = (text) => ` ${text.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, " ")}`;

/**
 * As in `kubedrill list`, each word must begin a word of the name, the title or a competency.
 * @param {Desk.Entry} entry
 */
function matches(entry, filter) {
  const text = spaced([entry.lab, entry.title, ...entry.competencies].join(" "));
  /** @param {keyof Desk.Entry} field */
  const fits = (field) => !filter[field] || entry[field] === filter[field];
  const isInTrack = !filter.track || entry.tracks.includes(filter.track);
  return (
    filter.words.split(/\s+/).every((word) => text.includes(spaced(word).trimEnd())) &&
    fits("status") &&
    (entry.kind === "exam" || (isInTrack && fits("domain") && fits("difficulty")))
  );
}

/** @param {Desk.Home} home */
export function catalogSection(home, redraw) {
  const filter = { kind: "lab", ...NO_FILTER, ...session.get("filter") };
  const change = (fields) => {
    session.set("filter", { ...filter, ...fields });
    redraw();
  };
  const found = Map.groupBy(
    home.catalog.entries.filter((entry) => matches(entry, filter)),
    (entry) => entry.kind,
  );
  const tab = (id) => ({
    id,
    label: [`${capital(id)}s `, h("span.tally", found.get(id)?.length ?? 0)],
  });
  const entries = found.get(filter.kind) ?? [];
  const group = ([title, members]) =>
    h("section.group", { key: title }, h("h3", title), h("ul.card", members.map(row)));
  const clear = h("button", { onclick: () => change(NO_FILTER) }, "Clear the filters");
  return h(
    "section.catalog",
    h("h2.unseen", "Catalogue"),
    h(
      "div.toolbar",
      tabs("Kind", KINDS.map(tab), filter.kind, (kind) => change({ kind })),
    ),
    filters(home, filter, change),
    h("p.unseen", { role: "status" }, count(entries.length, filter.kind)),
    h(
      "div",
      { role: "tabpanel", "aria-label": `${capital(filter.kind)}s` },
      filter.kind === "drill" && entries.length > 0 && drillOffer(filter.domain),
      [...groups(home, filter, entries)].map(group),
      entries.length === 0 && h("div.empty", h("p", `No ${filter.kind} matches.`), clear),
    ),
  );
}

/** @param {Desk.Home} home */
function filters({ catalog, readiness }, filter, change) {
  const select = (field, choices) => {
    const option = ([value, label]) =>
      h("option", { key: filter[field], value, selected: value === filter[field] }, label);
    const onchange = ({ target }) => change({ [field]: target.value });
    const attributes = { key: field, "aria-label": capital(field), onchange };
    return h("select", attributes, [["", `Any ${field}`], ...choices].map(option));
  };
  /** @param {(Desk.Difficulty | Desk.Status)[]} values */
  const named = (values) => values.map((value) => [value, capital(value)]);
  const tracks = catalog.tracks.filter(({ id }) => id).map(({ id, title }) => [id, title]);
  const search = {
    type: "search",
    "aria-label": "Search",
    placeholder: "Search by title or topic",
    value: filter.words,
    oninput: ({ target }) => change({ words: target.value }),
  };
  return h(
    "div.filters",
    h("div.search", icon("search"), h("input", search)),
    filter.kind !== "exam" && [
      select("track", tracks),
      select(
        "domain",
        readiness.domains.map(({ domain, title }) => [domain, title]),
      ),
      select("difficulty", named(["easy", "medium", "hard"])),
    ],
    select("status", named(["new", "started", "solved"])),
  );
}

/**
 * Labs are grouped as in their track, and drills by domain.
 * @param {Desk.Home} home
 */
function groups({ catalog, readiness }, filter, entries) {
  const tracks = catalog.tracks.filter(({ id }) => !filter.track || id === filter.track);
  const sections = tracks.flatMap(({ id, title, groups }) =>
    groups.map(({ labs, about }) => ({
      labs,
      about: [id && title, capital(about)].filter(Boolean).join(" · "),
    })),
  );
  /** @param {Desk.Entry} entry */
  const heading = ({ kind, lab, domain, state }) => {
    if (state === "running") return "Running now";
    if (kind === "exam") return "Against the clock, without hints or checks";
    const group = sections.find(({ labs }) => labs.includes(lab));
    const area = readiness.domains.find((one) => one.domain === domain);
    return capital((kind === "lab" ? group?.about : area?.title) || "Others");
  };
  /** @param {Desk.Entry} entry */
  const running = (entry) => Number(entry.state === "running");
  return Map.groupBy(
    entries.toSorted((a, b) => running(b) - running(a)),
    heading,
  );
}

function drillOffer(domain) {
  const href = domain ? `#/drill/${domain}` : "#/drill";
  return h(
    "div.callout.accent.offer",
    h("p", "One short task after another, each with a par time. Your weakest topics come first."),
    h("a.button.primary", { href }, domain ? "Drill this domain" : "Start drills"),
  );
}

/** @param {Desk.Entry} entry */
function row(entry) {
  const { kind, lab, title, status, state, minutes, difficulty, attempts } = entry;
  const isExam = kind === "exam";
  // A saved run first asks whether to resume it.
  const href = isExam ? `#/exam/${lab}` : `#/lab/${lab}${state ? "" : "/start"}`;
  const mark = { role: "img", "aria-label": status, class: status };
  const report = { href: `#/report/${lab}`, "aria-label": `Report of ${title}` };
  return h(
    "li.entry",
    { key: lab },
    h("span.mark", mark, status === "solved" && icon("check")),
    h("span.name", h("a", { href }, title), h("span.id", lab)),
    isExam && attempts.length > 0 && h("a.report", report, "Report"),
    result(entry),
    difficulty && h("span.fact", capital(difficulty)),
    h("span.fact.number", minutes === null ? "" : `${minutes} min`),
  );
}

/** @param {Desk.Entry} entry */
function result({ kind, state, status, best, has_users }) {
  if (!has_users) return badge("Needs subordinate user IDs", "warn");
  if (state === "running") return badge("Running", "accent");
  if (state && (status !== "solved" || kind === "exam")) return badge("Unfinished", "warn");
  if (!best) return null;
  const percent = Math.floor(best.earned_hundredths / Math.max(1, best.points));
  return badge(`Best ${percent}%`, best.solved && "good");
}
