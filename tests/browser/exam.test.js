import assert from "node:assert/strict";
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
  screenShows,
  shows,
  startDesk,
  withPage,
} from "./support.js";

test("an exam with a flag, a return to an earlier task, and the clock running out", async (t) => {
  const { url } = await startDesk(t, TEST_LABS);
  await withPage(`${url}&open=/exam/tiny`, async (page) => {
    const word = () => page.locator(".question > .prose .copy").first().textContent();
    const goToHost = async () => {
      // A click copies the command, and the terminal takes the focus.
      const command = page.getByRole("button", { name: /^ssh / });
      await command.click();
      await clipboardHas(page, await command.textContent());
      await page.locator(".xterm-helper-textarea:focus").waitFor({ state: "attached" });
      await page.keyboard.press("Control+Shift+V");
      await screenShows(page, /ssh host\d+$/);
      await page.keyboard.press("Enter");
      await screenShows(page, /@(?!base)\S+ ?[#$]$/);
    };

    await button(page, "Start the exam").waitFor();
    await examine(page, "exam-briefing");
    await button(page, "Start the exam").click();
    await prompt(page);
    assert.match(await page.getByRole("timer").textContent(), /^(2:00:00|1:5\d:\d\d)left$/);
    assert.equal(await page.getByRole("button", { name: /Check|Hint|Solution/ }).count(), 0);
    await button(page, "Flag").click();
    await button(page, "Next").click();
    await shows(page, "/tmp/second");
    await page.locator(".xterm-helper-textarea:focus").waitFor({ state: "attached" });
    const second = await word();
    await goToHost();
    await run(page, "echo a wrong answer >/tmp/second");
    await enter(page, "exit");
    await screenShows(page, /@base\S* ?[#$]$/);

    await page.reload();
    await shows(page, "Task 2 of 2");
    await prompt(page);
    await button(page, "Task 2, visited").waitFor();
    await button(page, "Task 1, flagged").click();
    await goToHost();
    await run(page, `echo ${await word()} >/tmp/first`);
    await enter(page, "finish --in 1700");
    await screenShows(page, /minutes left in the exam/);
    await shows(page.getByRole("alert"), "Less than 30 minutes are left.");
    await examine(page, "exam");
    await button(page, "End the exam").click();
    await shows(page, "1 task is flagged");
    await answer(page, "Cancel");

    await page.locator(".screen:not(.behind)").click();
    await enter(page, "finish --in 3; vim");
    await page.getByRole("heading", { name: "Passed", exact: true }).waitFor();
    await shows(page, "The time ran out.");
    assert.equal(await page.locator(".ring").textContent(), "70%");
    await page.reload();
    await page.getByText("The second note").click();
    await shows(page, "echo a wrong answer");
    await shows(page, "What was missing");
    await shows(page.locator(".steps"), second);
    await examine(page, "report");

    await button(page.locator(".result[open]"), "Retry with the same values").click();
    await prompt(page);
    await run(page, `echo ${second} >/tmp/second`);
    await button(page, "Check").click();
    await shows(page, "Solved");
  });
});

test("an exam can be ended early, and taken again", async (t) => {
  const { url } = await startDesk(t, TEST_LABS);
  await withPage(`${url}&open=/exam/tiny`, async (page) => {
    for (const _ of ["first", "second"]) {
      await button(page, "Start the exam").click();
      await button(page, "End the exam").click();
      await answer(page, "End and grade");
      await page.getByRole("heading", { name: "Not passed" }).waitFor();
      await page.getByRole("link", { name: "Take it again" }).click();
    }
  });
});
