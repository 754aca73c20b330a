import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import test from "node:test";

import {
  TEST_LABS,
  answer,
  button,
  clipboardHas,
  enter,
  examine,
  prompt,
  run,
  screen,
  screenShows,
  shows,
  startDesk,
  withPage,
} from "./support.js";

/** Passes connections on to the desk at `url`, except between `cut` and `mend`. */
async function startProxy(t, url) {
  const sockets = new Set();
  let isCut = false;
  const server = net.createServer((client) => {
    if (isCut) return client.destroy();
    const desk = net.connect(url.port, url.hostname);
    for (const [from, to] of [
      [client, desk],
      [desk, client],
    ]) {
      sockets.add(from);
      from.on("error", () => to.destroy()).pipe(to);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return {
    url: `http://127.0.0.1:${server.address().port}/${url.hash}`,
    cut() {
      isCut = true;
      sockets.forEach((socket) => socket.destroy());
    },
    mend: () => (isCut = false),
  };
}

test("in a lab", async (t) => {
  const { url } = await startDesk(t, TEST_LABS);
  const inLab = (name, steps, address = url) =>
    t.test(name, () =>
      withPage(`${address}&open=/lab/markup/start`, async (page, problems) => {
        await prompt(page);
        await steps(page, problems);
      }),
    );

  await inLab("markup is shown, not run", async (page) => {
    await button(page, "Hint 1 of 2 free").click();
    await shows(page, "<iframe src=http://frames.example></iframe>");
    await button(page, "Check").click();
    await shows(page, "<u>the note</u> is written");
    for (const text of ["<img src=x onerror=alert(1)>", "<script>alert(2)</script>", "alert(3)>"]) {
      await shows(page.getByRole("main"), text);
    }
    assert.equal(await page.locator("main :is(img, script, iframe, b, u, a)").count(), 0);
  });

  await inLab("a node can't set the clipboard or the title, or show a link", async (page) => {
    const state = () =>
      page.evaluate(async () => [document.title, await navigator.clipboard.readText()]);
    await page.evaluate(() => navigator.clipboard.writeText("mine"));
    const before = await state();
    const link = String.raw`\e]8;;javascript:alert(5)\a%s\e]8;;\a`;
    await run(page, String.raw`printf '\e]52;c;aGk=\a\e]0;forged\a${link}\n' link-$((1 + 1))`);
    await page.getByText("link-2", { exact: true }).click({ force: true });
    assert.deepEqual(await state(), before);
  });

  await inLab("a long paste arrives whole", async (page) => {
    await enter(page, "stty -echo; echo reading-$((1 + 1)); wc -c; stty echo");
    await screenShows(page, /reading-2/);
    await page.evaluate(() => navigator.clipboard.writeText(`${"x".repeat(99)}\n`.repeat(2000)));
    await page.keyboard.press("Control+Shift+V");
    await page.keyboard.press("Control+D");
    await screenShows(page, /^200000$/m);
  });

  await inLab("a hint names its cost first, and a solution asks first", async (page) => {
    await button(page, "Hint 2 of 2 costs 25%").click();
    await shows(page, "0.5 of 2 points");
    await examine(page, "question");
    await answer(page, "Cancel");
    await button(page, "Hint 2 of 2 costs 25%").click();
    assert.equal(await page.getByText("Quote it.").count(), 0);
    await answer(page, "Take the hint");
    await shows(page, "Quote it.");
    await button(page, "Solution").click();
    await answer(page, "Show it");
    await shows(page, "The shell needs quotes around <b>.");
    await examine(page, "lab-help");
  });

  await inLab("the keyboard alone leaves the terminal, copies a value and checks", async (page) => {
    const press = async (...keys) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    const focused = () => page.locator(":focus").textContent();
    await page.keyboard.type("echo '");
    await press("Shift+F6", "Tab");
    assert.equal(await focused(), "<b>bold</b>");
    await press("Enter");
    await clipboardHas(page, "<b>bold</b>");
    await press("F6", "Control+Shift+V");
    await screenShows(page, /echo '<b>bold<\/b>$/);
    await run(page, "' >/tmp/note");
    await press("Shift+F6");
    for (let tabs = 0; tabs < 20 && (await focused()) !== "Check"; tabs += 1) await press("Tab");
    await press("Enter");
    await shows(page, "Solved · 1.5 of 2 points");
  });

  await inLab("terminals have tabs, which outlast a reload", async (page) => {
    const tabs = page.getByRole("tablist", { name: "Terminals" }).getByRole("tab");
    await page.getByLabel("New terminal").click();
    await button(page, "On etcd2").click();
    await screenShows(page, /root@etcd2.*#$/);
    await run(page, "echo second-$((1 + 1))");
    await page.reload();
    await screenShows(page, /second-2/);
    assert.deepEqual(await tabs.allTextContents(), ["1 etcd1", "2 etcd2"]);
    await enter(page, "exit");
    await screenShows(page, /root@etcd1.*#$/);
    await button(page, "Close this terminal").click();
    await button(page, "Open a terminal").click();
    await prompt(page);
  });

  await inLab("a second window takes the terminal over, and gives it back", async (page) => {
    await withPage(`${url}&open=/lab/markup`, prompt);
    await button(page, "Use it here").click();
    await run(page, "true");
  });

  const proxy = await startProxy(t, url);
  const lostConnection = async (page, problems) => {
    await run(page, "kept=before");
    proxy.cut();
    await shows(page, "The connection to kubedrill is lost");
    await button(page, "Check").click();
    await shows(page, "There is no connection to kubedrill.");
    assert.deepEqual(problems.splice(0), ["there is no connection to kubedrill"]);
    await examine(page, "lost");
    await withPage(`${url}&open=/lab/markup`, async (other) => {
      await prompt(other);
      await run(other, "echo $kept-and-meanwhile");
    });
    proxy.mend();
    await page.getByText("The connection to kubedrill is lost").waitFor({ state: "detached" });
    assert.equal(await page.locator(".error").count(), 0);
    await screenShows(page, /before-and-meanwhile/);
    await page.locator(".screen:not(.behind)").click();
    await run(page, "test $kept = before");
    assert.equal((await screen(page)).match(/before-and-meanwhile/g).length, 1);
  };
  await inLab("a lost connection is shown, and nothing is lost", lostConnection, proxy.url);

  await inLab("the page responds during 50 MB of output", async (page) => {
    // The output goes on until the page has been used, however fast or slow the machine is.
    const parts = "for n in {0..9}; do yes $(printf x%098d $n) | head -c 5000000; done";
    await enter(page, `${parts}; yes more-$((1 + 1))`);
    // Each part has its own time limit.
    const partShows = (part) => screenShows(page, new RegExp(`x0{97}[${part}-9]$|more-2`, "m"));
    await partShows(0);
    await button(page, "Settings and keys").click();
    await answer(page, "Done");
    await page.locator(".screen:not(.behind)").click();
    for (let part = 1; part <= 9; part += 1) await partShows(part);
    await screenShows(page, /more-2/);
    await page.keyboard.press("Control+C");
    await prompt(page);
    await run(page, "true");
  });

  await inLab("it can be saved, resumed, started over and deleted", async (page) => {
    const choose = async (action) => {
      await page.locator("#bar summary").click();
      await button(page, action).click();
    };
    await run(page, "touch /root/kept");
    await choose("Save and switch off");
    await button(page, "Resume").waitFor();
    await examine(page, "saved");
    await button(page, "Resume").click();
    await prompt(page);
    await run(page, "test -e /root/kept");
    await choose("Start over");
    await answer(page, "Start over");
    await screenShows(page, /^(?![^]*kept)[^]*#$/);
    await run(page, "test ! -e /root/kept");
    await choose("Delete this run");
    await answer(page, "Delete");
    await shows(page, "Readiness");
  });
});

test("a drill has a par time, and leads to the next", async (t) => {
  const { url } = await startDesk(t, TEST_LABS);
  await withPage(url, async (page) => {
    await page.getByRole("tab", { name: "Drills" }).click();
    await page.getByRole("link", { name: "A quick note" }).click();
    await prompt(page);
    await shows(page, "par 2:00");
    await run(page, `echo ${await page.locator(".task .copy").first().textContent()} >/tmp/quick`);
    await button(page, "Check").click();
    await shows(page, "Solved");
    await examine(page, "drill");
    await button(page, "Next drill").click();
    await page.waitForURL(/#\/lab\/(?!note-drill)/);
  });
});
