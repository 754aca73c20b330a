// The pane below a lab's terminals: the live picture of the cluster, and etcd's keyspace.

import { call, poll } from "./connection.js";
import { create, h, render } from "./dom.js";
import { sentence } from "./format.js";
import { keyspace } from "./keyspace.js";
import { picture } from "./picture.js";
import { preferences } from "./storage.js";
import { record } from "./timeline.js";
import { icon, iconButton, tabs, waiting } from "./widgets.js";

const PAUSE_MS = 1000;
const TABS = [
  { id: "cluster", label: "Cluster" },
  { id: "keyspace", label: "Keyspace" },
];

export function inspector(lab) {
  const element = create(h("section.inspector", { "aria-label": "Inspector", tabindex: -1 }));
  const keys = keyspace(lab, draw);
  /** @type {Desk.Cluster} */
  let cluster = null;
  let [tab, timeline, error] = ["cluster", null, null];
  const isFolded = () => preferences.get("folded") === true;
  const set = (name, value) => {
    preferences.set(name, value);
    draw();
  };
  const select = (id) => {
    tab = id;
    set("folded", false);
    if (tab === "keyspace") keys.refresh();
  };
  const openKey = (key) => {
    keys.reveal(key);
    select("keyspace");
    /** @type {HTMLElement} */ (element.querySelector(".scroll")).focus();
  };

  function draw() {
    const showsSystem = preferences.get("systemPods") === true;
    const toggle = { "aria-pressed": showsSystem, onclick: () => set("systemPods", !showsSystem) };
    const fold = () => set("folded", !isFolded());
    const body = () => {
      if (tab === "keyspace") return keys.view(cluster);
      if (error) return h("p.empty", `The cluster can't be shown. ${sentence(error)}`);
      return cluster ? picture(cluster, timeline, showsSystem, openKey) : waiting("Looking…");
    };
    const panel = { key: tab, role: "tabpanel", "aria-label": tab, tabindex: 0 };
    element.classList.toggle("folded", isFolded());
    render(
      element,
      h(
        "div.strip",
        tabs("Inspector", TABS, tab, select),
        h("p.news", { role: "status" }, timeline?.news && [icon("back"), h("span", timeline.news)]),
        tab === "cluster" && h("button.slim.quiet", toggle, "System Pods"),
        isFolded()
          ? iconButton("up", "Show the inspector", fold)
          : iconButton("down", "Hide the inspector", fold),
      ),
      !isFolded() && h("div.scroll", panel, body()),
    );
  }

  async function refresh() {
    if (isFolded()) return;
    try {
      cluster = await call("cluster", { lab });
      [timeline, error] = [record(lab, cluster.members), null];
    } catch ({ message }) {
      error = message;
    }
    draw();
    if (tab === "keyspace") await keys.refresh();
  }

  draw();
  return { element, close: poll(refresh, PAUSE_MS) };
}
