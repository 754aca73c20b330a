// A series of drills. Its domain and the drills done so far last as long as the browser's tab.

import { call } from "./connection.js";
import { h, render } from "./dom.js";
import { sentence } from "./format.js";
import { session } from "./storage.js";
import { homeLink, notice } from "./widgets.js";

/** `#/drill` and `#/drill/DOMAIN` begin a series, and `#/drill/next` continues it. */
export function drillView({ root }, domain = null) {
  const series = domain === "next" ? session.get("drills") : { domain, done: [] };
  const end = (why) =>
    render(root, notice("No more drills", h("p", why), h("div.actions", homeLink())));
  return {
    async connected() {
      session.set("drills", series);
      try {
        const name = await call("next_drill", { domain: series?.domain, done: series?.done });
        if (root.isConnected) location.replace(`#/lab/${name}/start`);
      } catch (error) {
        end(sentence(error.message));
      }
    },
  };
}

/** Deletes the run of the drill `name`, whose result stays, and goes on to the next one. */
export async function nextDrill(name) {
  const { domain = null, done = [] } = session.get("drills") ?? {};
  session.set("drills", { domain, done: [...done, name] });
  await call("stop", { run: { kind: "lab", name } });
  location.hash = "#/drill/next";
}
