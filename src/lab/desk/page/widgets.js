// Small parts that several views use.

import { h } from "./dom.js";

const ICONS = {
  check: "m3.5 8.5 3 3 6-7",
  close: "m4 4 8 8m0-8-8 8",
  plus: "M8 3v10M3 8h10",
  left: "M10 3.5 5.5 8l4.5 4.5",
  right: "M6 3.5 10.5 8 6 12.5",
  down: "M3.5 6 8 10.5 12.5 6",
  up: "M3.5 10 8 5.5l4.5 4.5",
  flag: "M3.5 14V2.5h9l-2 3.25 2 3.25h-9",
  clock: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2m0 3v3l2 1.5",
  copy: "M5.5 5.5h8v8h-8zm-3 5v-8h8",
  hint: "M6.5 14h3M6 11.5c0-2-2-2.5-2-5.5a4 4 0 0 1 8 0c0 3-2 3.5-2 5.5z",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9m3.5 8 3 3",
  settings: "M2 4.5h7m3 0h2M2 11.5h2m3 0h7M9 2.5h3v4H9zm-5 7h3v4H4z",
  folder: "M2 3.5h4l1.5 2H14v7H2z",
  key: "M4 2h5l3 3v9H4zm5 0v3h3",
  link: "M6 4h6v6m0-6-8 8",
  back: "M2.5 3v3.5H6m-3.2 0A5.5 5.5 0 1 1 3 10.5",
  alert: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2m0 3v3.5m0 2.5v0",
};

/** With a `label`, it is read out; otherwise it is decoration. */
export function icon(name, label) {
  const role = label ? { role: "img", "aria-label": label } : { "aria-hidden": true };
  return h("svg.icon", { viewBox: "0 0 16 16", ...role }, h("path", { d: ICONS[name] }));
}

export const iconButton = (name, label, onclick) =>
  h("button.quiet.square", { onclick, title: label, "aria-label": label }, icon(name));

/** `tone` is `good`, `warn`, `bad` or `accent`, here and in the style sheets. */
export const badge = (text, tone) => h("span.badge", { class: tone }, text);

/** A bar that repeats a number next to it. */
export const meter = (percent, tone) =>
  h("span.meter", { class: tone }, h("span", { style: `width: ${percent}%` }));

export function ring(percent, tone) {
  const circle = { cx: 50, cy: 50, r: 44, pathLength: 100 };
  const arc = percent > 0 && h("circle.arc", { ...circle, "stroke-dasharray": `${percent} 100` });
  return h(
    "div.ring",
    { class: tone },
    h("svg", { viewBox: "0 0 100 100", "aria-hidden": true }, h("circle", circle), arc),
    h("strong", percent, h("small", "%")),
  );
}

/** A list of tabs, each `{ id, label }`. The arrow keys move between them. */
export function tabs(name, items, selected, select) {
  const onkeydown = (event) => {
    const at = items.findIndex(({ id }) => id === selected);
    const to = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: -1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    const index = (to + items.length) % items.length;
    event.currentTarget.children[index].focus();
    select(items[index].id, { byArrow: true });
  };
  const tab = ({ id, label }) => {
    const state = { "aria-selected": id === selected, tabindex: id === selected ? 0 : -1 };
    return h("button", { key: id, role: "tab", ...state, onclick: () => select(id, {}) }, label);
  };
  return h("div.tabs", { role: "tablist", "aria-label": name, onkeydown }, items.map(tab));
}

/** A button that opens a list of actions, each `[label, action]`. */
export function menu(label, actions) {
  const close = (details) => {
    details.open = false;
    details.firstChild.focus();
  };
  const item = ([text, action]) => {
    const onclick = ({ target }) => {
      close(target.closest("details"));
      return action();
    };
    return h("button.quiet", { onclick }, text);
  };
  const onkeydown = ({ key, currentTarget }) => {
    if (key === "Escape") close(currentTarget);
  };
  const list = h("div", actions.filter(Boolean).map(item));
  return h("details.menu", { onkeydown }, h("summary.button.quiet", label), list);
}

for (const type of ["pointerdown", "focusin"]) {
  document.addEventListener(type, ({ target }) => {
    for (const open of document.querySelectorAll(".menu[open]")) {
      open.toggleAttribute("open", open.contains(/** @type {Node} */ (target)));
    }
  });
}

/** A card in the middle of an otherwise empty page. */
export const notice = (title, ...body) => h("section.card.notice", h("h1", title), body);

export const waiting = (text) => h("p.waiting", { role: "status" }, h("span.spinner"), text);

export const homeLink = () => h("a.button", { href: "#/" }, "Back to the overview");

/** Says where the user is, in the top bar and in the browser's tab. */
export function place(title) {
  document.title = `${title} · kubedrill`;
  return h("span.place", title);
}
