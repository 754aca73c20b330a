// The tabs of a run's terminals. The server owns the list, so it is the same after a reload.

import { call } from "./connection.js";
import { create, h, render } from "./dom.js";
import { session } from "./storage.js";
import { openTerminal } from "./terminal.js";
import { icon, iconButton, menu, tabs } from "./widgets.js";

export function terminalTabs(pane, run) {
  const [strip, screens, note] = ["div.strip", "div.screens", "div.note"].map((one) =>
    create(h(one)),
  );
  pane.append(strip, screens, note);
  /** @type {Map<number, ReturnType<typeof openTerminal>>} */
  const open = new Map();
  /** @type {Desk.RunState} */
  let state = null;
  let wanted = session.get("terminal");
  let shown = null;
  let opening = 0;
  let wantsFocus = true;
  // The answer that names a new terminal may come before the state that lists it.
  let unlisted = null;
  const isOpening = () => opening > 0 || unlisted !== null;

  async function add(node) {
    const size = open.get(shown)?.size() ?? { columns: 80, rows: 24 };
    opening += 1;
    try {
      unlisted = (await call("open_terminal", { run, node, ...size })).id;
      select(unlisted, {});
    } finally {
      opening -= 1;
      draw();
    }
  }

  function select(id, { byArrow = false }) {
    [wanted, wantsFocus] = [id, !byArrow];
    session.set("terminal", id);
    draw();
  }

  function draw() {
    if (open.has(unlisted)) unlisted = null;
    shown = open.has(wanted) ? wanted : [...open.keys()].at(-1);
    for (const [id, terminal] of open) terminal.setVisible(id === shown);
    /** @param {Desk.TerminalInfo} terminal */
    const label = ({ node }, at) => [h("span.tally", at + 1), ` ${node}`];
    const items = state.terminals.map((one, at) => ({ id: one.id, label: label(one, at) }));
    const hangUp = () => call("close_terminal", { terminal: shown });
    const onNode = (node) => [`On ${node}`, () => add(node)];
    render(
      strip,
      items.length > 0 && tabs("Terminals", items, shown, select),
      state.nodes.length > 1
        ? menu(icon("plus", "New terminal"), state.nodes.map(onNode))
        : iconButton("plus", "New terminal", () => add()),
      h("span.escape", h("kbd", "F6"), " leaves the terminal"),
      items.length > 0 && iconButton("close", "Close this terminal", hangUp),
    );
    render(note, obstacle());
    if (wantsFocus && shown !== undefined && (shown === wanted || !isOpening())) {
      wantsFocus = false;
      if (!document.querySelector("dialog")) focus();
    }
  }

  function obstacle() {
    const offer = (text, label, onclick) => [h("p", text), h("button", { onclick }, label)];
    const terminal = open.get(shown);
    if (terminal?.isTakenOver()) {
      return offer("This terminal is open in another window.", "Use it here", terminal.takeBack);
    }
    return !terminal && !isOpening() && offer("No shell is open.", "Open a terminal", () => add());
  }

  function focus() {
    const button = note.querySelector("button");
    (button ?? open.get(shown) ?? pane).focus();
  }

  function update(next) {
    const isFirst = state === null;
    state = next;
    for (const [id, terminal] of open) {
      if (state.terminals.some((one) => one.id === id)) continue;
      wantsFocus ||= pane.contains(document.activeElement);
      terminal.close();
      open.delete(id);
    }
    for (const { id, node } of state.terminals) {
      if (!open.has(id)) open.set(id, openTerminal(screens, id, node, draw));
    }
    // Only once, or a shell that ends at once would be opened again and again.
    if (isFirst && open.size === 0) add();
    draw();
  }

  return { update, focus, close: () => open.forEach((terminal) => terminal.close()) };
}
