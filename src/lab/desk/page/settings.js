// The dialog with the settings and the keys.

import { h } from "./dom.js";
import { dialog } from "./messages.js";
import { preferences } from "./storage.js";

const DEFAULTS = { theme: "system", fontSize: 13, screenReader: "off" };

const KEYS = [
  ["F6", "Leave the terminal; go on to the next pane"],
  ["Shift F6", "Go to the previous pane"],
  ["Ctrl Shift C", "Copy from the terminal (⌘ C on a Mac)"],
  ["Ctrl Shift V", "Paste into the terminal (⌘ V on a Mac)"],
  ["Shift PageUp", "Scroll the terminal back"],
  ["/", "Search, in the overview"],
];

export const setting = (name) => preferences.get(name) ?? DEFAULTS[name];

/** Applies the theme, and tells the terminals with the event `settings`. */
export function applySettings() {
  document.documentElement.dataset.theme = setting("theme");
  dispatchEvent(new Event("settings"));
}

function choice(label, name, values) {
  const onchange = ({ target }) => {
    preferences.set(name, values[target.selectedIndex]);
    applySettings();
  };
  const option = (value) => h("option", { selected: value === setting(name) }, value);
  return h("label.setting", label, h("select", { onchange }, values.map(option)));
}

export function showSettings() {
  const keys = (names) => names.split(" ").map((name) => h("kbd", name));
  const body = [
    choice("Theme", "theme", ["system", "light", "dark"]),
    choice("Size of the terminal's text", "fontSize", [12, 13, 14, 15, 16, 18, 20, 24]),
    choice("Terminal output for screen readers", "screenReader", ["off", "on"]),
    h(
      "dl.keys",
      KEYS.map(([names, effect]) => [h("dt", keys(names)), h("dd", effect)]),
    ),
  ];
  return dialog("Settings and keys", body, h("button.primary", "Done"));
}
