// The panes of a running lab or exam: tasks on the left, terminals on the right, and in a lab the
// inspector below them.

import { create, h } from "./dom.js";
import { preferences } from "./storage.js";
import { terminalTabs } from "./terminals.js";

const STEP_PERCENT = 2;

export function workbench(root, run, inspector) {
  const pane = (selector, label) => create(h(selector, { "aria-label": label, tabindex: -1 }));
  const [tasks, shells] = [pane("section.tasks", "Tasks"), pane("section.shells", "Terminals")];
  const [bench, right] = [create(h("div.workbench")), create(h("div.right"))];
  right.append(shells);
  if (inspector) right.append(splitter(right, "inspector", "horizontal", 31), inspector);
  bench.append(tasks, splitter(bench, "tasks", "vertical", 33), right);
  root.replaceChildren(bench);

  const terminals = terminalTabs(shells, run);
  const panes = [tasks, shells, inspector].filter(Boolean);
  const nextPane = (event) => {
    if (event.key !== "F6" || document.querySelector("dialog")) return;
    event.preventDefault();
    const at = panes.findIndex((one) => one.contains(document.activeElement));
    const next = panes.at(event.shiftKey ? Math.max(at, 0) - 1 : (at + 1) % panes.length);
    if (next === shells) terminals.focus();
    else (next.querySelector(".scroll") ?? next).focus();
  };
  const listening = new AbortController();
  addEventListener("keydown", nextPane, { signal: listening.signal });
  addEventListener("return-to-terminal", terminals.focus, { signal: listening.signal });
  return {
    tasks,
    terminals,
    close() {
      listening.abort();
      terminals.close();
    },
  };
}

/** A handle that sets the share of `parent` that the pane `name` has, as the CSS variable `--name`. */
function splitter(parent, name, orientation, initialPercent) {
  const isVertical = orientation === "vertical";
  let percent = preferences.get(name) ?? initialPercent;
  const set = (wanted) => {
    percent = Math.round(Math.min(70, Math.max(20, wanted)) * 10) / 10;
    parent.style.setProperty(`--${name}`, `${percent}%`);
    handle.setAttribute("aria-valuenow", String(percent));
    preferences.set(name, percent);
  };
  const steps = isVertical ? { ArrowLeft: -1, ArrowRight: 1 } : { ArrowDown: -1, ArrowUp: 1 };
  const handle = create(
    h("div.splitter", {
      role: "separator",
      tabindex: 0,
      "aria-orientation": orientation,
      "aria-label": `Size of the ${name}`,
      onkeydown: ({ key }) => steps[key] && set(percent + steps[key] * STEP_PERCENT),
      ondblclick: () => set(initialPercent),
      onpointerdown: ({ pointerId }) => handle.setPointerCapture(pointerId),
      onpointermove: ({ pointerId, x, y }) => {
        if (!handle.hasPointerCapture(pointerId)) return;
        const box = parent.getBoundingClientRect();
        set(100 * (isVertical ? (x - box.left) / box.width : (box.bottom - y) / box.height));
      },
    }),
  );
  set(percent);
  return handle;
}
