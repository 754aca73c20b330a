// Takes the token from the address, connects, and shows the view that the address names.
//
// A view is a function of `{ root, bar }` (the elements that it fills) and the rest of the route.
// It returns `connected`, which is called now and after each lost connection, and optionally
// `state` for pushed states, and `close`.

import { connect } from "./connection.js";
import { create, h, render } from "./dom.js";
import { drillView } from "./drills.js";
import { homeView } from "./home.js";
import { dismissErrors, showError } from "./messages.js";
import { reportView } from "./report.js";
import { runView } from "./run.js";
import { applySettings, showSettings } from "./settings.js";
import { session } from "./storage.js";
import { homeLink, iconButton, notice, waiting } from "./widgets.js";

/** @type {[string, (page: any, ...route: string[]) => object][]} */
const ROUTES = [
  ["", homeView],
  ["lab", (page, name, action) => runView(page, { kind: "lab", name }, action === "start")],
  ["exam", (page, name) => runView(page, { kind: "exam", name }, false)],
  ["drill", drillView],
  ["report", reportView],
];
const VIEWS = new Map(ROUTES);

const [main, bar, banner] = ["view", "bar", "connection"].map((id) => document.getElementById(id));
let view = null;
let status = "connecting";

/** Moves the token out of the address, so that it is in no bookmark or screenshot. */
function takeToken() {
  const given = new URLSearchParams(location.hash.slice(1));
  if (!given.has("token")) return false;
  session.set("token", given.get("token"));
  history.replaceState(null, "", `#${given.get("open") ?? "/"}`);
  return true;
}

function refusedView({ root }) {
  const advice = [
    "Open the whole address that ",
    h("code", "kubedrill desk"),
    " printed, including the part after the #. It changes each time the desk starts.",
  ];
  render(root, notice("This tab has no valid token", h("p", advice)));
  return {};
}

function unknownView({ root }) {
  render(root, notice("There is no such page", h("div.actions", homeLink())));
  return {};
}

function route() {
  const [, name = "", ...rest] = location.hash.split("/");
  view?.close?.();
  // Each view gets elements of its own, so a late answer can't draw over the next view.
  const page = { root: create(h("div.page", waiting("Loading…"))), bar: create(h("div.bar")) };
  main.replaceChildren(page.root);
  bar.replaceChildren(page.bar);
  document.title = "kubedrill";
  if (view) main.focus();
  view = (status === "refused" ? refusedView : (VIEWS.get(name) ?? unknownView))(page, ...rest);
  if (status === "connected") view.connected?.();
}

function setStatus(next) {
  if (status === "lost" && next !== "lost") dismissErrors();
  status = next;
  const lost = "The connection to kubedrill is lost. Is it still running? Trying again…";
  render(banner, status === "lost" && h("p", h("span.spinner"), lost));
  if (status === "connected") view.connected?.();
  if (status === "refused") route();
}

// An action that fails needs no handler of its own: its error is shown from here.
addEventListener("unhandledrejection", ({ reason }) => showError(reason));
addEventListener("error", ({ error }) => error && showError(error));
addEventListener("hashchange", () => (takeToken() ? location.reload() : route()));

applySettings();
const settings = iconButton("settings", "Settings and keys", showSettings);
render(document.getElementById("settings"), settings);
takeToken();
if (!session.get("token")) status = "refused";
route();
if (status !== "refused") {
  connect({
    connected: () => setStatus("connected"),
    lost: () => setStatus("lost"),
    refused: () => setStatus("refused"),
    state: (state) => view.state?.(state),
  });
}
