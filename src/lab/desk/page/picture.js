// The live picture: etcd's members with the course of the revision, and each node with its Pods.

import { h } from "./dom.js";
import { count, sentence, size } from "./format.js";
import { badge } from "./widgets.js";

/** @type {Record<Desk.Health, string[]>} */
const HEALTH = {
  healthy: ["good", "healthy"],
  alarm: ["warn", "alarm"],
  no_leader: ["warn", "no leader"],
  unreachable: ["bad", "no answer"],
  down: ["bad", "down"],
};

const UNDER_WAY = /^(Pending|ContainerCreating|PodInitializing|Terminating|Running|Init:\d)/;

const dot = (tone) => h("span.dot", { class: tone });

/** @param {Desk.Cluster} cluster */
export function picture(cluster, timeline, showsSystem, openKey) {
  const { nodes, members, pods, more_pods, objects_error } = cluster;
  /** @param {Desk.Pod} pod */
  const isPlaced = (pod) => nodes.some(({ name }) => name === pod.node);
  const list = (own) => podList(own, showsSystem, openKey);
  const unplaced = pods.filter((pod) => !isPlaced(pod));
  /** @param {Desk.ClusterNode} node */
  const machine = (node) => nodeCard(node, list(pods.filter((pod) => pod.node === node.name)));
  return h(
    "div.picture",
    members.length > 0 && etcdCard(members, timeline),
    h(
      "div.machines",
      nodes.map(machine),
      unplaced.length > 0 && h("section.box.unplaced", h("h2", "On no node"), list(unplaced)),
      objects_error && h("p.aside", `Pods are unknown. ${sentence(objects_error)}`),
      more_pods > 0 && h("p.aside", `${count(more_pods, "more Pod")} not shown.`),
    ),
  );
}

/** @param {Desk.Member[]} members */
function etcdCard(members, { revisions }) {
  const ids = new Set(members.map(({ status }) => status?.cluster_id).filter(Boolean));
  const revision = revisions.at(-1);
  /** @param {Desk.Member} member */
  const member = ({ name, id, health, status, error }) => {
    const [tone, word] = HEALTH[health];
    const role = status?.is_leader ? "leader" : status?.is_learner ? "learner" : null;
    const about =
      status &&
      `Member ${id} of cluster ${status.cluster_id}, etcd ${status.version}, term ${status.raft_term}, ${size(status.db_size_bytes)}`;
    return h(
      "li.member",
      { key: name, title: about ?? error },
      dot(tone),
      h("span.label", name),
      role && badge(role, "accent"),
      health !== "healthy" && badge(status?.alarms.join(" ") || word, tone),
      status && h("span.number", h("span.unseen", "revision "), status.revision),
    );
  };
  return h(
    "section.box.etcd",
    h(
      "div.heading",
      h("h2", "etcd"),
      ids.size > 1 && badge(`${ids.size} clusters`, "bad"),
      h("span.revision", revision === null ? "no leader" : ["revision ", h("strong", revision)]),
    ),
    h("ul", members.map(member)),
    course(revisions),
  );
}

/** The revision over time. The stretches without a leader are dotted, and falls are marked. */
function course(revisions) {
  const known = revisions
    .map((revision, at) => ({ revision, at }))
    .filter((one) => one.revision !== null);
  const values = known.map(({ revision }) => revision);
  const low = Math.min(...values);
  const range = Math.max(10, Math.max(...values) - low);
  const point = ({ revision, at }) =>
    `${(100 * at) / Math.max(1, revisions.length - 1)},${92 - (84 * (revision - low)) / range}`;
  const paths = { line: "", gap: "", fall: "" };
  known.slice(1).forEach((to, index) => {
    const from = known[index];
    const kind = to.revision < from.revision ? "fall" : to.at > from.at + 1 ? "gap" : "line";
    paths[kind] += `M${point(from)}L${point(to)}`;
  });
  const area =
    known.length > 1 &&
    `${point(known[0]).split(",")[0]},100 ${known.map(point).join(" ")} ${point(known.at(-1)).split(",")[0]},100`;
  return h(
    "svg.course",
    { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true },
    area && h("polygon.area", { points: area }),
    Object.entries(paths).map(([kind, d]) => h(`path.${kind}`, { d })),
  );
}

/**
 * Shows symptoms, as kubectl would. Which program has stopped is for the learner to find out.
 * @param {Desk.ClusterNode} node
 */
function nodeCard({ name, address, is_up, is_api_ready, status, roles }, pods) {
  const state = is_up ? (status ?? "On") : "Off";
  const tone = { Ready: "good", On: null }[state];
  const isControlPlane = roles.includes("control-plane") || is_api_ready !== null;
  const api = is_api_ready
    ? ["good", "ready"]
    : is_api_ready === null
      ? ["bad", "down"]
      : ["warn", "not ready"];
  return h(
    "section.box.node",
    { key: name },
    h(
      "div.heading",
      h("h2", { title: address }, name),
      badge(
        state.replace(",", ", "),
        tone === undefined ? (state.startsWith("Ready") ? "warn" : "bad") : tone,
      ),
    ),
    h(
      "p.programs",
      isControlPlane ? h("span", dot(api[0]), `API server ${api[1]}`) : h("span", address),
    ),
    pods,
  );
}

/** @param {Desk.Pod} pod */
function podTone({ status, ready }) {
  const [readyCount, total] = ready.split("/");
  if (status === "Completed") return null;
  if (status === "Running" && readyCount === total) return "good";
  return UNDER_WAY.test(status) ? "warn" : "bad";
}

/** Healthy Pods of the system are only counted, unless `showsSystem`. */
function podList(pods, showsSystem, openKey) {
  /** @param {Desk.Pod} pod */
  const isSystem = ({ namespace }) => /^(kube-|local-path-|tigera-)|-system$/.test(namespace);
  const shown = pods.filter((pod) => showsSystem || !isSystem(pod) || podTone(pod) !== "good");
  /** @param {Desk.Pod} pod */
  const item = (pod) => {
    const { namespace, name, status, ready, restarts, key } = pod;
    const tone = podTone(pod);
    const title = `${namespace}/${name}: ${status}, ${ready} ready, ${count(restarts, "restart")}`;
    const state = tone !== "good" && h("span.muted", status === "Running" ? ready : status);
    // A label must contain the visible text, which already says what is wrong.
    const attributes = { title, ...(!state && { "aria-label": title }), onclick: () => openKey(key) };
    return h("li", { key }, h("button.pod", attributes, dot(tone), h("span.label", name), state));
  };
  const hidden = pods.filter((pod) => !shown.includes(pod));
  /** @param {Desk.Pod} pod */
  const tile = ({ name }) => h("span.tile", { title: name });
  return h(
    "ul.pods",
    shown.map(item),
    hidden.length > 0 &&
      h("li.rest", hidden.map(tile), h("span", count(hidden.length, "system Pod"))),
  );
}
