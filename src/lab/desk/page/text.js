// A lab's texts, which arrive as trees, and its solutions. Code in them is copied by a click.

import { h } from "./dom.js";
import { announce } from "./messages.js";
import { icon, iconButton } from "./widgets.js";

/** @type {Set<Exclude<Desk.Node, string>["tag"]>} */
const PLAIN_TAGS = new Set(["p", "ul", "li", "blockquote", "em", "strong", "br"]);

export async function copy(value) {
  // Browsers offer `navigator.clipboard` only on loopback addresses and over HTTPS.
  if (navigator.clipboard) return navigator.clipboard.writeText(value);
  const fill = (event) => {
    event.clipboardData.setData("text/plain", value);
    event.preventDefault();
  };
  addEventListener("copy", fill, { once: true });
  if (!document.execCommand("copy")) throw new Error("the browser refused to copy");
}

/** After a click with the mouse, the user wants to go on typing. The keyboard's focus stays. */
export function returnToTerminal(click) {
  if (click.detail > 0) dispatchEvent(new Event("return-to-terminal"));
}

const copier = (value) => async (event) => {
  await copy(value);
  announce(value.length > 60 ? "Copied" : `Copied ${value}`);
  returnToTerminal(event);
};

/** Not a `button`, so that it can be selected with the text around it. */
export function copyable(value) {
  const onclick = copier(value);
  const onkeydown = (event) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    onclick(event);
  };
  return h("code.copy", { role: "button", tabindex: 0, title: "Copy", onclick, onkeydown }, value);
}

export function codeBlock(source) {
  const code = source.trimEnd();
  const lines = code.split("\n").map((text) => codeLine(text.search(/\S|$/), text));
  return h("div.block", h("pre", lines), iconButton("copy", "Copy", copier(code)));
}

/** A line that wraps goes on to the right of its `indent`, so that YAML keeps its shape. */
export const codeLine = (indent, ...text) =>
  h("span.code-line", { style: `--hang: ${Math.min(indent, 24) + 4}ch` }, text, "\n");

function link(href, ...children) {
  if (!/^https?:\/\//i.test(href)) return children;
  return h("a", { href, target: "_blank", rel: "noopener noreferrer" }, children);
}

/** @param {Desk.Node} node */
function part(node) {
  if (typeof node === "string") return node;
  if (node.tag === "code") return copyable(node.children.join(""));
  if (node.tag === "pre") return codeBlock(node.children.join(""));
  const children = node.children.map(part);
  if (node.tag === "a") return link(node.href, children);
  if (node.tag === "ol") return h("ol", { start: node.start }, children);
  return PLAIN_TAGS.has(node.tag) ? h(node.tag, children) : children;
}

/** @param {Desk.Node[]} text */
export const prose = (text) => text.length > 0 && h("div.prose", text.map(part));

/** Links to documentation, each named by its site and the end of its path. */
export function docs(urls) {
  const item = (url) => {
    const [site, ...path] = url.split(/[?#]/)[0].split("/").slice(2).filter(Boolean);
    const page = path.at(-1)?.replace(/[-_]/g, " ");
    return h("li", link(url, page ? `${site}: ${page}` : site, icon("link")));
  };
  return urls.length > 0 && h("ul.docs", { "aria-label": "Documentation" }, urls.map(item));
}

/** @param {Desk.Step[]} steps */
export function solutionSteps(steps) {
  /** @param {Desk.Step["commands"][number]} command */
  const command = ({ typed, repeats }) => [
    codeBlock(typed),
    repeats && h("p.muted.small", "Repeat this until it succeeds."),
  ];
  return h(
    "div.steps",
    steps.map((step) => [prose(step.reason), step.commands.map(command)]),
  );
}
