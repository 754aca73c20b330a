// Errors, short confirmations and questions.

import { create, h, render } from "./dom.js";
import { sentence } from "./format.js";
import { icon, iconButton } from "./widgets.js";

const STATUS_MS = 3000;
const errors = new Set();
let statusTimer;

/** Shows an error until it is dismissed. */
export function showError(error) {
  errors.add(sentence(String(error?.message ?? error)));
  drawErrors();
}

export function dismissErrors() {
  errors.clear();
  drawErrors();
}

function drawErrors() {
  const item = (text) => {
    const dismiss = iconButton("close", "Dismiss", () => errors.delete(text) && drawErrors());
    return h("div.error", { key: text }, icon("alert"), h("p", text), dismiss);
  };
  render(document.getElementById("errors"), [...errors].slice(-3).map(item));
}

/** Shows `text` for a moment, and has screen readers say it. */
export function announce(text) {
  const status = document.getElementById("status");
  render(status, h("p", { key: performance.now() }, text));
  clearTimeout(statusTimer);
  statusTimer = setTimeout(() => render(status), STATUS_MS);
}

/** Shows a dialog, and resolves to the `value` of the button that closed it. */
export function dialog(title, body, buttons) {
  const form = h("form", { method: "dialog" }, h("h2", title), body, h("div.actions", buttons));
  const element = /** @type {HTMLDialogElement} */ (
    create(h("dialog", { "aria-label": title }, form))
  );
  document.body.append(element);
  element.showModal();
  return new Promise((resolve) => {
    element.onclose = () => {
      element.remove();
      resolve(element.returnValue);
    };
  });
}

/** Resolves to whether the user chose `action`. */
export async function confirm(title, question, action) {
  const buttons = [
    h("button", { autofocus: true, "aria-describedby": "question" }, "Cancel"),
    h("button.primary", { value: "yes" }, action),
  ];
  return (await dialog(title, h("p", { id: "question" }, question), buttons)) === "yes";
}
