// A read-only browser of etcd's keys, their changes, and their values at any revision.

import { call } from "./connection.js";
import { h } from "./dom.js";
import { count, sentence, size } from "./format.js";
import { icon, iconButton, waiting } from "./widgets.js";

/** @type {Record<Desk.Encoding, string>} */
const ENCODINGS = {
  protobuf: "protobuf, shown as YAML",
  json: "JSON, shown as YAML",
  encrypted: "encrypted",
  text: "text",
  binary: "binary",
};

/**
 * @template Answer
 * @typedef {Partial<Answer> & { error?: string }} OrError
 */

/** The part of `key` up to its last slash, not counting one at the end. */
const parent = (key) => key.slice(0, key.slice(0, -1).lastIndexOf("/") + 1);

export function keyspace(lab, redraw) {
  // `revision` applies to the list, and `valueRevision` to the chosen key. Null means now.
  let query = {
    prefix: "",
    from: null,
    revision: null,
    node: null,
    key: null,
    valueRevision: null,
  };
  /** @type {OrError<Desk.Keys>} */
  let keys = null;
  let [history, historyFor, isFirst] = [null, null, true];
  const failed = ({ message }) => ({ error: message });

  async function refresh() {
    const asked = query;
    const { prefix, from, revision, node, key, valueRevision } = asked;
    const listed = await call("keys", {
      lab,
      query: { prefix, from, revision, node, directories: true },
    }).catch(failed);
    if (asked !== query) return;
    keys = listed;
    // Begin where the keys first differ, which is usually /registry/.
    const only = isFirst && keys.entries?.length === 1 && keys.entries[0];
    if (only && only.type === "directory") return change({ prefix: only.prefix });
    isFirst &&= Boolean(keys.error);
    redraw();
    // A key's history is read again only if it can have changed.
    const entry = keys.entries?.find((one) => one.type === "key" && one.key === key);
    const version = JSON.stringify([asked, entry, keys.source?.cluster_id]);
    if (key === null || version === historyFor) return;
    /** @type {OrError<Desk.History>} */
    const read = await call("history", {
      lab,
      query: { key, node, revision: valueRevision ?? revision },
    }).catch(failed);
    if (asked !== query) return;
    [history, historyFor] = [read, read.error ? null : version];
    redraw();
  }

  function set(fields) {
    if ("key" in fields) [history, historyFor] = [null, null];
    query = { ...query, ...fields };
  }

  function change(fields) {
    set(fields);
    redraw();
    return refresh();
  }

  return {
    refresh,
    reveal(key) {
      [keys, isFirst] = [null, false];
      set({ prefix: parent(key), from: null, revision: null, key, valueRevision: null });
    },
    /** @param {Desk.Cluster} cluster */
    view: (cluster) =>
      h(
        "div.keyspace",
        controls(query, keys, cluster?.members ?? [], change),
        h("div.listing", listing(query, keys, change)),
        query.key === null
          ? h("p.empty", "Choose a key to see its value and its history.")
          : keyView(query, history, change),
      ),
  };
}

const enter = (prefix) => ({ prefix, from: null, key: null });

/**
 * @param {*} query
 * @param {OrError<Desk.Keys>} keys
 * @param {Desk.Member[]} members
 */
function controls({ prefix, revision, node }, keys, members, change) {
  const nodes = [...new Set(members.map((member) => member.node).filter(Boolean))];
  const prefixField = {
    "aria-label": "Prefix",
    placeholder: "All keys",
    spellcheck: "false",
    value: prefix,
    oninput: ({ target }) => change(enter(target.value)),
  };
  const revisionField = {
    type: "number",
    min: 1,
    placeholder: keys?.source ? `${keys.source.revision} (now)` : "now",
    value: revision,
    oninput: ({ target }) =>
      change({ revision: Math.trunc(target.valueAsNumber) || null, valueRevision: null }),
  };
  const onchange = ({ target }) => change({ node: nodes[target.selectedIndex - 1] ?? null });
  const option = (name) => h("option", { selected: name === node }, name);
  return h(
    "div.controls",
    iconButton("up", "Up one level", () => change(enter(parent(prefix)))),
    h("input.prefix", prefixField),
    keys?.source && h("span.muted", count(keys.count, "key")),
    h("label", "At revision", h("input", revisionField)),
    nodes.length > 1 &&
      h("select", { "aria-label": "Member", onchange }, ["Any member", ...nodes].map(option)),
  );
}

/** @param {OrError<Desk.Keys>} keys */
function listing(query, keys, change) {
  if (!keys) return waiting("Reading…");
  if (keys.error) return h("p.empty", sentence(keys.error));
  if (keys.entries.length === 0) return h("p.empty", "No key has this prefix.");
  const directory = query.prefix.slice(0, query.prefix.lastIndexOf("/") + 1);
  const label = (name) =>
    h("span.label", name.startsWith(directory) ? name.slice(directory.length) : name);
  // The rows have no keys of their own, so the focus stays in the list when it changes.
  const row = (attributes, ...children) => h("li", h("button.row", attributes, children));
  const turn = (fields) => (event) => {
    event.currentTarget.closest("ul").querySelector("button").focus();
    return change(fields);
  };
  /** @param {Desk.KeyEntry} entry */
  const item = (entry) => {
    if (entry.type === "directory") {
      const { prefix, count } = entry;
      return row(
        { onclick: turn(enter(prefix)) },
        icon("folder"),
        label(prefix),
        h("span.muted", count),
      );
    }
    const { key, mod_revision } = entry;
    const onclick = () => change({ key, valueRevision: null });
    const attributes = { title: key, "aria-current": key === query.key, onclick };
    return row(attributes, icon("key"), label(key), h("span.muted", `rev ${mod_revision}`));
  };
  return h(
    "ul",
    { "aria-label": "Keys" },
    query.from !== null && row({ onclick: turn({ from: null }) }, "Back to the first keys"),
    keys.entries.map(item),
    keys.next !== null && row({ onclick: turn({ from: keys.next }) }, "More keys"),
  );
}

/** @param {OrError<Desk.History>} history */
function keyView(query, history, change) {
  if (!history) return waiting("Reading…");
  if (history.error) return h("p.empty", sentence(history.error));
  const { value, changes, more_changes, compacted } = history;
  const current = query.valueRevision ?? value?.mod_revision;
  /** @param {Desk.Change} change */
  const item = ({ revision, kind }) => {
    const attributes = {
      "aria-current": revision === current,
      onclick: () => change({ valueRevision: revision }),
    };
    return h(
      "li",
      { key: revision },
      h("button.row", attributes, h("span.label", revision), h("span.muted", kind)),
    );
  };
  const facts = value && [
    size(value.size_bytes),
    ENCODINGS[value.encoding],
    value.lease && `lease ${value.lease}`,
    value.is_truncated && "only the beginning",
  ];
  const when = query.valueRevision ?? query.revision;
  return h(
    "div.detail",
    h(
      "ul.changes",
      { "aria-label": "History" },
      changes.map(item),
      more_changes > 0 && h("li.rest", count(more_changes, "older change")),
      compacted > 0 && h("li.rest", `Compacted at ${compacted}`),
    ),
    h(
      "div.value",
      { key: query.key, tabindex: 0, role: "group", "aria-label": "Value" },
      value
        ? [h("p.muted", facts.filter(Boolean).join(" · ")), h("pre", value.text)]
        : h("p.empty", `This key doesn't exist ${when ? `at revision ${when}` : "now"}.`),
    ),
  );
}
