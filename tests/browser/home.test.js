import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import test from "node:test";

import { answer, button, examine, shows, startDesk, withPage } from "./support.js";

/** Three weeks of practice: the lab, how many days ago, and the percentage earned. */
const RESULTS = [
  ["etcd-backup-restore", 20, 100],
  ["pod-wont-start", 19, 100],
  ["roll-back", 17, 100],
  ["expose", 16, 100],
  ["web-server-settings", 14, 100],
  ["service-without-endpoints", 13, 100],
  ["rbac-for-a-team", 11, 100],
  ["pending-claim", 10, 100],
  ["read-the-streams", 8, 100],
  ["self-healing", 7, 100],
  ["closed-by-default", 6, 50],
  ["node-not-ready", 4, 100],
  ["apiserver-wont-start", 3, 100],
  ["front-door", 2, 100],
  ["find-the-hog", 1, 100],
  ["default-class", 0, 100],
];

function writeResults(home) {
  const dir = path.join(home, "progress/labs");
  fs.mkdirSync(dir, { recursive: true });
  for (const [lab, days, percent] of RESULTS) {
    const at = new Date(Date.now() - days * 86_400_000 - 60_000).toISOString();
    const best = { points: 1, earned_hundredths: percent, solved: percent === 100, at };
    const attempts = [{ started_at: at, seed: 1, worked_seconds: 600, ...best }];
    fs.writeFileSync(path.join(dir, `${lab}.json`), JSON.stringify({ ...best, attempts }));
  }
}

test("the overview shows readiness, and finds labs", async (t) => {
  const { url, home } = await startDesk(t);
  await withPage(url, async (page) => {
    await page.getByRole("link", { name: "Start the lab" }).waitFor();
    assert.equal(new URL(page.url()).hash, "#/", "the token has left the address");
    assert.equal(await page.locator(".ring").textContent(), "0%");
    await examine(page, "home-new");

    writeResults(home);
    await page.reload();
    await page
      .getByRole("img", { name: /^Readiness went from \d+% .* to [1-9]\d% today/ })
      .waitFor();
    await examine(page, "home");

    const names = () => page.locator(".entry .id").allTextContents();
    await page.keyboard.type("/etcd rest");
    assert.ok(
      (await names()).includes("external-etcd-restore") && !(await names()).includes("roll-back"),
    );
    await page.getByLabel("Status").selectOption("solved");
    assert.deepEqual(await names(), ["etcd-backup-restore"]);
    await page.getByLabel("Domain", { exact: true }).selectOption("storage");
    await button(page, "Clear the filters").click();
    assert.ok((await names()).includes("roll-back"));
    assert.equal(await page.getByLabel("Status").inputValue(), "");

    await page.getByRole("tab", { name: "Labs" }).press("End");
    await page.getByRole("tabpanel", { name: "Exams" }).waitFor();
    await page.locator(".domain summary").first().click();
    await examine(page, "home-exams");

    await button(page, "Settings and keys").click();
    await examine(page, "settings");
    await page.getByLabel("Theme").selectOption("dark");
    await answer(page, "Done");
    await page.reload();
    await shows(page, "Readiness");
    assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), "dark");
  });
});

test("errors are shown in words", async (t) => {
  const { url } = await startDesk(t);
  await withPage(`${url}&open=/lab/no-such-lab/start`, async (page) => {
    await shows(page.getByRole("alert"), /no lab .no-such-lab/);
    await examine(page, "error");
    await page.goto(`${url.origin}/#/report/cka-1`);
    await shows(page, "you haven't finished it yet");
    await page.goto(`${url.origin}/#/nowhere`);
    await shows(page, "There is no such page");
  });
});

test("a page without the right token gets nothing", async (t) => {
  const { url } = await startDesk(t);
  await withPage(url.origin, async (page) => {
    await shows(page, "This tab has no valid token");
    await examine(page, "refused");
    await page.goto(String(url));
    await shows(page, "Readiness");
  });
  await withPage(`${url.origin}/#token=${"0".repeat(32)}`, (page) => shows(page, "no valid token"));
});

test("a page on another loopback port is refused, even with the token", async (t) => {
  const { url } = await startDesk(t);
  const other = http.createServer((_, response) => response.end("another page"));
  await once(other.listen(0, "127.0.0.1"), "listening");
  t.after(() => other.close());
  const knock = ([address, token]) =>
    new Promise((resolve) => {
      const socket = new WebSocket(address);
      socket.onopen = () => socket.send(JSON.stringify({ token }));
      socket.onmessage = ({ data }) => resolve(JSON.parse(data).type);
      socket.onclose = ({ code }) => resolve(code);
    });
  const target = [`ws://${url.host}/socket`, url.hash.replace("#token=", "")];
  await withPage(url, async (page) => assert.equal(await page.evaluate(knock, target), "welcome"));
  await withPage(`http://127.0.0.1:${other.address().port}`, async (page, problems) => {
    assert.equal(await page.evaluate(knock, target), 1006, "the handshake fails");
    assert.deepEqual(problems.splice(0), [target[0]], "contacts with other hosts are noticed");
  });
});
