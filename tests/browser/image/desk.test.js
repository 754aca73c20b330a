// `.ci/platform podman` loads the image, and runs this with the book's options.

import { execFileSync, spawnSync } from "node:child_process";
import test from "node:test";

import { button, prompt, run, until, withPage } from "../support.js";

const podman = (line) => execFileSync("podman", line.split(" "), { encoding: "utf8" }).trim();

/** Opens the first lab in a new container, runs `command` there, and removes the container. */
async function inNewContainer(command, { resume } = {}) {
  const options = `-p 127.0.0.1:7680:7680 ${process.env.CONTAINER_OPTIONS}`;
  const id = podman(`run --detach --tty ${options} localhost/kubedrill`);
  const log = () => spawnSync("podman", ["logs", id]).output.join("");
  try {
    const [url] = await until(log, () => /http:\S+token[=\w-]+/.exec(log()));
    await withPage(url, async (page) => {
      await page.getByRole("link", { name: "Back up and restore etcd" }).first().click();
      if (resume) await button(page, "Resume").click();
      await prompt(page);
      await run(page, command);
    });
  } finally {
    podman(`rm --force ${id}`);
  }
}

test("work in the desk survives a new container", async () => {
  await inNewContainer("kubectl create configmap kept && touch /root/kept");
  await inNewContainer("kubectl get configmap kept && test -e /root/kept", { resume: true });
});
