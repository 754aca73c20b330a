import assert from "node:assert/strict";
import test from "node:test";

import {
  button,
  enter,
  examine,
  prompt,
  run,
  screenShows,
  shows,
  startDesk,
  until,
  withPage,
} from "./support.js";

const PKI = "/etc/kubernetes/pki/etcd";
const MANIFESTS = "/etc/kubernetes/manifests";

test("the first lab is solved by typing, with vim and a reload in the middle", async (t) => {
  const { url } = await startDesk(t);
  await withPage(url, async (page) => {
    const pods = (name) => page.getByRole("button", { name: new RegExp(`^default/${name}-`) });
    const hasPods = (name, count) =>
      until(
        () => `${count} Pods of ${name}`,
        async () => (await pods(name).count()) === count,
      );

    await page.getByRole("link", { name: "Back up and restore etcd" }).click();
    await prompt(page);
    await run(page, "kubectl create deployment before --image=nginx --replicas=2");
    await run(page, "kubectl rollout status deployment/before");
    await hasPods("before", 2);
    await shows(page.locator(".member"), "leader");
    await examine(page, "lab");

    await run(
      page,
      `export ETCDCTL_CACERT=${PKI}/ca.crt ETCDCTL_CERT=${PKI}/server.crt ETCDCTL_KEY=${PKI}/server.key`,
    );
    await run(page, "etcdctl --endpoints=https://127.0.0.1:2379 snapshot save /opt/etcd-backup.db");
    await run(page, "kubectl delete deployment before");
    await run(page, "kubectl create deployment after --image=nginx --replicas=2");
    await hasPods("after", 2);
    await hasPods("before", 0);
    await run(page, "kubectl rollout status deployment/after");
    await until(
      () => page.locator(".tasks").innerText(),
      async () => {
        await button(page, "Check").click();
        return (await page.locator(".score").textContent()).startsWith("3 of 5 tasks");
      },
    );
    await button(page, "Check").waitFor();
    await examine(page, "lab-checked");

    // The keyspace has the deleted Deployment at an earlier revision, and its history.
    await page.getByRole("tab", { name: "Keyspace" }).click();
    await page.getByRole("button", { name: /^deployments\// }).click();
    await page.getByRole("button", { name: /^default\// }).click();
    await page.getByTitle("/registry/deployments/default/after").click();
    await shows(page.getByLabel("Value"), "kind: Deployment");
    const created = await page
      .getByRole("button", { name: /created$/ })
      .locator(".label")
      .textContent();
    await examine(page, "keyspace");
    await page.getByLabel("At revision").fill(String(created - 1));
    await shows(page, `This key doesn't exist at revision ${created - 1}`);
    await page.getByLabel("At revision").fill("");
    await page.getByTitle("/registry/deployments/default/after").waitFor();

    await page.getByRole("tab", { name: "Cluster" }).click();
    await page.locator(".screen:not(.behind)").click();
    await run(
      page,
      "etcdutl snapshot restore /opt/etcd-backup.db --data-dir /var/lib/etcd-restore",
    );
    await run(page, `mv ${MANIFESTS}/kube-apiserver.yaml /root/`);
    await run(page, "while pgrep -x kube-apiserver >/dev/null; do sleep 0.2; done");
    await enter(page, `vim ${MANIFESTS}/etcd.yaml`);
    await screenShows(page, /^kind: Pod$/m);
    await page.keyboard.type("/path: .var.lib.etcd$\nA-res");
    await screenShows(page, /path: \/var\/lib\/etcd-res$[^]*-- INSERT --/m);
    await page.reload();
    await screenShows(page, /path: \/var\/lib\/etcd-res$[^]*-- INSERT --/m);
    await page.keyboard.type("tore");
    await page.keyboard.press("Escape");
    await page.keyboard.type(":wq\n");
    // The shell's screen was kept behind vim's.
    await screenShows(page, /vim \/etc\/kubernetes[^]*#$/);

    await shows(page, /etcd went back from revision \d+ to \d+/);
    await hasPods("before", 2);
    await hasPods("after", 0);
    await run(page, `mv /root/kube-apiserver.yaml ${MANIFESTS}/`);
    await run(page, "until kubectl get --raw /readyz &>/dev/null; do sleep 0.5; done");
    await run(page, "kubectl wait --for=condition=Available deployment/before --timeout=150s");
    await shows(page, "API server ready");

    // A check that is typed reaches the page, too.
    await until(
      () => "a solved lab",
      async () => {
        await run(page, "check; true");
        return (await page.locator(".score").textContent()).startsWith("Solved");
      },
    );
    await shows(page, "Solved · 10 of 10 points");
    await shows(page, "Why it worked");
    await examine(page, "lab-solved");

    // The picture for the book.
    await enter(page, "clear");
    await screenShows(page, /^\S+#$/);
    await enter(page, "kubectl get nodes");
    await screenShows(page, /node01[^]*#$/);
    await enter(page, "etcdutl snapshot status /opt/etcd-backup.db -w table");
    await screenShows(page, /TOTAL KEYS[^]*#$/);
    await enter(page, "kubectl get deployments,pods");
    await screenShows(page, /pod\/before[^]*#$/);
    await enter(page, `grep -B1 -A2 etcd-restore ${MANIFESTS}/etcd.yaml`);
    await screenShows(page, /path: \/var\/lib\/etcd-restore[^]*#$/);
    await page.locator(".task", { hasText: "Restore the snapshot" }).evaluate((task) => {
      task.querySelector("details").open = true;
      task.scrollIntoView();
    });
    await examine(page, "lab-restored");
    assert.equal(await page.locator(".error").count(), 0);
  });
});
