// Describes elements as plain objects, and makes the document match them. Elements that stay are
// reused, so they keep their focus, selection and scroll position. Strings only ever become text.

const SVG = "http://www.w3.org/2000/svg";
const descriptions = new WeakMap();

/**
 * Describes an element, as in `h("a.button", { href }, "Start")`. The attributes are optional.
 * `onclick` and the like are handlers, and `key` tells the items of a list apart.
 */
export function h(selector, ...children) {
  const [first] = children;
  const hasAttributes = first?.constructor === Object && !("selector" in first);
  const attributes = hasAttributes ? children.shift() : {};
  return { selector, attributes, children };
}

/** Makes a new element from a description. */
export function create(description) {
  const holder = document.createElement("div");
  render(holder, description);
  return /** @type {HTMLElement} */ (holder.firstChild);
}

/** Makes `parent` contain `children`. Lists are flattened; null, undefined and false are skipped. */
export function render(parent, ...children) {
  const wanted = children.flat(Infinity).filter((child) => child != null && child !== false);
  const unused = Map.groupBy(parent.childNodes, (node) => identity(descriptions.get(node)));
  const nodes = wanted.map((child) => unused.get(identity(child))?.shift() ?? blank(parent, child));
  for (const node of [...unused.values()].flat()) node.remove();
  let place = parent.firstChild;
  nodes.forEach((node, at) => {
    update(node, wanted[at]);
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  });
}

function identity(child) {
  if (child === undefined) return "foreign";
  return child.selector ? `${child.selector} ${child.attributes.key}` : "text";
}

function blank(parent, child) {
  if (!child.selector) return document.createTextNode("");
  const [tag] = child.selector.split(".");
  const isDrawing = tag === "svg" || parent.namespaceURI === SVG;
  return isDrawing ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function update(node, child) {
  const before = descriptions.get(node);
  descriptions.set(node, child);
  if (!child.selector) {
    if (child !== before) node.data = child;
    return;
  }
  const [old, now] = [before ? attributesOf(before) : {}, attributesOf(child)];
  for (const name in { ...old, ...now }) {
    if (old[name] !== now[name]) setAttribute(node, name, now[name]);
  }
  render(node, child.children);
}

function attributesOf({ selector, attributes }) {
  const classes = [...selector.split(".").slice(1), attributes.class].filter(Boolean);
  return { ...attributes, key: null, class: classes.join(" ") || null };
}

function setAttribute(node, name, value) {
  if (name.startsWith("on") || name === "value") node[name] = value ?? null;
  else if (value == null || (value === false && !name.startsWith("aria-")))
    node.removeAttribute(name);
  else node.setAttribute(name, value);
}
