// A desk with a home of its own, a page in a browser, and ways to wait for what it shows.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import readline from "node:readline";
import { after } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import axe from "axe-core";
import { chromium, firefox } from "playwright-core";

const TIMEOUT_MS = 180_000;
// Emulating a GPU would cost more than the tests.
const FLAGS = ["--disable-gpu", "--disable-software-rasterizer"];
const SMALL = { width: 1280, height: 720 };
const LARGE = { width: 1440, height: 860 };
const { KUBEDRILL: program, CHROMIUM, FIREFOX, SCREENSHOTS } = process.env;

export const TEST_LABS = path.join(import.meta.dirname, "labs");

let browser;
after(async () => (await browser)?.close());

/** Calls `condition` until it returns something true. `what` describes it if it never does. */
export async function until(what, condition) {
  const deadline = Date.now() + TIMEOUT_MS;
  for (;;) {
    const result = await condition();
    if (result) return result;
    if (Date.now() > deadline) assert.fail(`gave up waiting for ${await what()}`);
    await pause(200);
  }
}

/** Runs `kubedrill desk` until the test ends. `labs` are added to the built-in ones. */
export async function startDesk(test, labs) {
  const home = fs.mkdtempSync(path.join(os.tmpdir(), "kubedrill-browser-"));
  // The lab's users pass through it.
  fs.chmodSync(home, 0o755);
  const env = { ...process.env, KUBEDRILL_HOME: home, KUBEDRILL_LABS: labs };
  const options = { env, cwd: home, stdio: ["ignore", "pipe", "inherit"] };
  const desk = spawn(program, ["desk", "--port=0", "--no-open", "--format=json"], options);
  const exited = once(desk, "exit");
  test.after(async () => {
    desk.kill();
    await exited;
    // Only kubedrill can delete the files of a lab's users.
    const sessions = path.join(home, "sessions");
    for (const lab of fs.existsSync(sessions) ? fs.readdirSync(sessions) : []) {
      if (!lab.includes(".")) execFileSync(program, ["stop", lab], options);
    }
    fs.rmSync(home, { recursive: true });
  });
  for await (const line of readline.createInterface(desk.stdout)) {
    return { url: new URL(JSON.parse(line).url), home };
  }
  assert.fail("the desk ended without printing its address");
}

/**
 * Runs `steps` on a new page at `url`. Fails if that page throws an error, violates its content
 * security policy, opens an alert, or contacts another host.
 */
export async function withPage(url, steps) {
  browser ??= FIREFOX
    ? firefox.launch({ executablePath: FIREFOX, channel: "moz-firefox" })
    : chromium.launch({ executablePath: CHROMIUM, args: FLAGS });
  const context = await (
    await browser
  ).newContext({
    viewport: SMALL,
    reducedMotion: "reduce",
    permissions: FIREFOX ? [] : ["clipboard-read", "clipboard-write"],
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  const page = await context.newPage();
  const problems = [];
  const contact = (request) => {
    if (new URL(request.url()).host !== new URL(url).host) problems.push(request.url());
  };
  page.on("request", contact).on("websocket", contact);
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("console", (line) => /Content.Security/.test(line.text()) && problems.push(line.text()));
  page.on("dialog", (dialog) => problems.push(dialog.message()) && dialog.dismiss());
  try {
    await page.goto(String(url));
    await steps(page, problems);
    assert.deepEqual(problems, []);
  } catch (error) {
    console.error(problems, await page.locator("body").innerText());
    throw error;
  } finally {
    await context.close();
  }
}

export const button = (within, name) => within.getByRole("button", { name, exact: true });

export const shows = (within, text) =>
  within.getByText(text).filter({ visible: true }).first().waitFor();

/** Clicks a button of the dialog that is open. */
export const answer = (page, name) => button(page.getByRole("dialog"), name).click();

/** The text on the screen of the visible terminal. */
export async function screen(page) {
  const rows = await page.locator(".screen:not(.behind) .xterm-rows > div").allTextContents();
  return rows
    .map((row) => row.replaceAll("\u00a0", " ").trimEnd())
    .join("\n")
    .trimEnd();
}

export const screenShows = (page, pattern) =>
  until(
    async () => `${pattern} in:\n${await screen(page)}`,
    async () => pattern.test(await screen(page)),
  );

export const clipboardHas = (page, text) =>
  until(
    () => `${text} in the clipboard`,
    async () => (await page.evaluate(() => navigator.clipboard.readText())) === text,
  );

export const prompt = (page) => screenShows(page, /[#$]$/);

/** Types a line, wherever the focus is. Its start comes in one piece, as from an input method. */
export async function enter(page, line) {
  // Firefox's protocol can only press keys.
  await page.keyboard[FIREFOX ? "type" : "insertText"](line.slice(0, -3));
  await page.keyboard.type(`${line.slice(-3)}\n`);
}

let commands = 0;

/** Types a command into the terminal, waits for its end, and asserts that it succeeded. */
export async function run(page, command) {
  commands += 1;
  await enter(page, `${command}; echo "status ${commands}: $?"`);
  await screenShows(page, new RegExp(`status ${commands}: \\d+\n[^]*[#$]$`));
  assert.match(await screen(page), new RegExp(`status ${commands}: 0\n`));
}

/**
 * Asserts that the page fits a small window and has no serious accessibility finding, in light and
 * dark. Takes screenshots if `SCREENSHOTS` names a directory.
 */
export async function examine(page, name) {
  const shoot = (variant) =>
    SCREENSHOTS && page.screenshot({ path: path.join(SCREENSHOTS, `${name}-${variant}.png`) });
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await shoot(colorScheme);
    // The themes differ only in their colours, so the other rules run once.
    const only = colorScheme === "dark" && { runOnly: ["color-contrast", "link-in-text-block"] };
    const options = { resultTypes: ["violations"], ...only };
    const { violations } = await page.evaluate((options) => axe.run(options), options);
    const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
    const findings = serious.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`),
    );
    assert.deepEqual(findings, [], `${name}, ${colorScheme}`);
  }
  const tooWide = await page
    .locator("html, .page, .scroll")
    .evaluateAll((all) =>
      all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.className),
    );
  assert.deepEqual(tooWide, [], `${name} scrolls sideways`);
  if (SCREENSHOTS) {
    await page.setViewportSize(LARGE);
    // A terminal follows the window's size in the frames after.
    for (const _ of [1, 2, 3]) await page.evaluate(() => new Promise(requestAnimationFrame));
    await shoot("large");
    await page.setViewportSize(SMALL);
  }
}
