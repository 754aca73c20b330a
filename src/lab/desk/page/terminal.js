// One terminal: xterm.js on a WebSocket of its own. The server restores the screen when it attaches.

import { CLOSE, RETRY_MS, openSocket } from "./connection.js";
import { create, h } from "./dom.js";
import { setting } from "./settings.js";
import { copy } from "./text.js";
// @ts-ignore: the server supplies this file.
import { FitAddon } from "./xterm/addon-fit.mjs";
// @ts-ignore: the server supplies this file.
import { Terminal } from "./xterm/xterm.mjs";

// The server takes no message longer than 64 KiB.
const PIECE_BYTES = 16384;

const THEME = {
  background: "#10141c",
  // Bright enough to be readable when it is dimmed to half.
  foreground: "#eaeef6",
  cursor: "#9db4ff",
  selectionBackground: "#34436b",
  black: "#262d3b",
  red: "#f4868b",
  green: "#7fd6a4",
  yellow: "#e9c77b",
  blue: "#8aa9ff",
  magenta: "#cfa3f5",
  cyan: "#74d0dd",
  white: "#d9dfea",
  brightBlack: "#8590a5",
  brightRed: "#ffa3a7",
  brightGreen: "#9ce8bc",
  brightYellow: "#f7dc9c",
  brightBlue: "#a9c0ff",
  brightMagenta: "#e0bfff",
  brightCyan: "#98e3ed",
  brightWhite: "#ffffff",
};

/** Adds the terminal `id` to `parent`. `onChange` is called when `isTakenOver` changes. */
export function openTerminal(parent, id, node, onChange) {
  const element = create(h("div.screen", { role: "tabpanel", "aria-label": `Shell on ${node}` }));
  parent.append(element);
  const listening = new AbortController();
  const { terminal, fit } = screen(element, listening.signal);
  terminal.textarea.setAttribute("aria-label", `Terminal on ${node}. F6 leaves it.`);
  const link = attach(terminal, id, onChange);
  const observer = new ResizeObserver(fit);
  observer.observe(element);
  return {
    size: link.size,
    isTakenOver: link.isTakenOver,
    takeBack() {
      link.connect();
      onChange();
      terminal.focus();
    },
    focus: () => terminal.focus(),
    setVisible: (isVisible) => element.classList.toggle("behind", !isVisible),
    close() {
      listening.abort();
      observer.disconnect();
      link.close();
      terminal.dispose();
      element.remove();
    },
  };
}

function screen(element, signal) {
  const options = () => ({
    fontSize: setting("fontSize"),
    screenReaderMode: setting("screenReader") === "on",
  });
  const terminal = new Terminal({
    ...options(),
    fontFamily: getComputedStyle(element).getPropertyValue("--mono"),
    theme: THEME,
    minimumContrastRatio: 4.5,
    scrollback: 5000,
  });
  const addon = new FitAddon();
  const fit = () => addon.fit();
  terminal.loadAddon(addon);
  terminal.open(element);
  fit();
  const applySettings = () => {
    Object.assign(terminal.options, options());
    fit();
  };
  addEventListener("settings", applySettings, { signal });
  handleKeys(terminal, signal);
  return { terminal, fit };
}

function handleKeys(terminal, signal) {
  let isControlDown = false;
  terminal.attachCustomKeyEventHandler((event) => {
    isControlDown = event.ctrlKey;
    const shortcut = event.ctrlKey && event.shiftKey && event.key.toLowerCase();
    if (shortcut === "c" && event.type === "keydown") {
      event.preventDefault();
      if (terminal.hasSelection()) copy(terminal.getSelection());
    }
    return event.key !== "F6" && shortcut !== "c" && shortcut !== "v";
  });
  terminal.textarea.addEventListener("blur", () => (isControlDown = false));
  // Ctrl+W deletes a word in a shell, but closes a browser's tab. A page can only have it ask first.
  addEventListener("beforeunload", (event) => isControlDown && event.preventDefault(), { signal });
}

/** Connects `terminal` to the server's, and again whenever the connection is lost. */
function attach(terminal, id, onChange) {
  const size = () => ({ columns: terminal.cols, rows: terminal.rows });
  let [socket, retry, isTakenOver] = [null, null, false];
  // What is typed while a terminal opens or is taken back is kept. After a lost connection it is
  // dropped, since the user couldn't see what it would do.
  let early = [];
  const send = (data, to = socket) => to.readyState === WebSocket.OPEN && to.send(data);
  /** @param {Desk.Control} message */
  const control = (message, to = socket) => send(JSON.stringify(message), to);
  /** @returns {Desk.Attach} */
  const hello = () => ({ terminal: id, ...size() });

  function type(bytes) {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      if (early) early.push(piece);
      else send(piece);
    }
  }

  function connect() {
    if (isTakenOver) early = [];
    isTakenOver = false;
    const own = openSocket("terminal", hello);
    socket = own;
    own.onopen = () => {
      early?.forEach((bytes) => send(bytes));
      early = null;
    };
    own.onmessage = ({ data }) => {
      const written = () => control({ type: "written", bytes: data.byteLength }, own);
      terminal.write(new Uint8Array(data), written);
    };
    own.onclose = ({ code }) => {
      isTakenOver = code === CLOSE.takenOver;
      if (isTakenOver) onChange();
      if (!Object.values(CLOSE).includes(code)) retry = setTimeout(connect, RETRY_MS);
    };
  }

  terminal.onData((text) => type(new TextEncoder().encode(text)));
  terminal.onBinary((text) => type(Uint8Array.from(text, (letter) => letter.charCodeAt(0))));
  terminal.onResize(() => control({ type: "resize", ...size() }));
  connect();
  return {
    size,
    connect,
    isTakenOver: () => isTakenOver,
    close() {
      clearTimeout(retry);
      socket.onclose = socket.onmessage = null;
      socket.close();
    },
  };
}
