// The WebSocket for calls and pushed states. `../protocol/mod.rs` defines the messages.

import { session } from "./storage.js";

export const CLOSE = { refused: 4401, ended: 4404, takenOver: 4409 };
export const RETRY_MS = 1000;

const pending = new Map();
let welcomed = null;
let lastId = 0;

/** Opens a WebSocket to the desk, and sends `hello` with the token. */
export function openSocket(path, hello = () => ({})) {
  const url = new URL(path, location.href);
  url.protocol = url.protocol.replace("http", "ws");
  const socket = new WebSocket(url);
  socket.binaryType = "arraybuffer";
  socket.addEventListener("open", () => {
    /** @type {Desk.Hello} */
    const token = { token: session.get("token") };
    socket.send(JSON.stringify({ ...token, ...hello() }));
  });
  return socket;
}

/** Stays connected, unless the token is refused. */
export function connect(on) {
  const socket = openSocket("socket");
  socket.onmessage = ({ data }) => {
    /** @type {Desk.Message} */
    const message = JSON.parse(data);
    const id = message.type === "reply" || message.type === "error" ? message.id : null;
    const caller = pending.get(id);
    pending.delete(id);
    if (message.type === "welcome") {
      welcomed = socket;
      on.connected();
    } else if (message.type === "state") on.state(message);
    else if (message.type === "reply") caller?.resolve(message.result);
    else if (caller) caller.reject(new Error(message.message));
    else throw new Error(message.message);
  };
  socket.onclose = ({ code }) => {
    welcomed = null;
    for (const { reject } of pending.values()) {
      reject(new Error("the connection to kubedrill was lost before it answered"));
    }
    pending.clear();
    if (code === CLOSE.refused) return on.refused();
    on.lost();
    setTimeout(() => connect(on), RETRY_MS);
  };
}

/**
 * Sends a request, and resolves to its result.
 * @template {Desk.Call["type"]} Type
 * @param {Type} type
 * @param {Desk.Fields<Type>} fields
 * @returns {Promise<Desk.Result<Type>>}
 */
export function call(type, fields) {
  return new Promise((resolve, reject) => {
    if (!welcomed) throw new Error("there is no connection to kubedrill");
    pending.set(++lastId, { resolve, reject });
    /** @type {Pick<Desk.Call, "id" | "type">} */
    const header = { id: lastId, type };
    welcomed.send(JSON.stringify({ ...header, ...fields }));
  });
}

/** Calls `work` again and again, one call at a time, while the page is visible. Returns `stop`. */
export function poll(work, pauseMs) {
  let timer;
  let isStopped = false;
  const step = async () => {
    if (!document.hidden) await work();
    if (!isStopped) timer = setTimeout(step, pauseMs);
  };
  step();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}
