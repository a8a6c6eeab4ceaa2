// A master dies, and the NameServer drops it. Or it falls silent, and stays in the routes. Or a whole host falls silent.

import assert from "node:assert/strict";
import { after, before, describe } from "node:test";

import { inTab } from "./browser.mjs";
import { master, nodesAt, up } from "./server.mjs";

describe("with a dead broker", () => {
  let metaq, second;

  before(async () => {
    metaq = await up();
    second = await master("broker-b", metaq.nameserver);
  });
  after(() => Promise.all([metaq?.stop(), second?.stop()]));

  inTab("the overview lists it as down, and no list passes for complete", () => metaq, async (tab) => {
    await tab.open("/");
    await tab.hasTile("Brokers up", "2 of 2");
    const health = tab.page.locator(".card").first();
    await health.getByText(/^Checks passed: \d+$/).waitFor();
    const passed = health.getByText("ok", { exact: true }).first();
    assert.equal(await passed.isVisible(), false);
    await health.locator("summary").click();
    await passed.waitFor();

    await second.stop();
    await tab.page.reload();
    await tab.hasTile("Brokers up", "1 of 2");
    await tab.sees("Not healthy", /^down$/, "Replica groups");
    assert.match(await health.getByRole("alert").textContent(), /broker-b 127\.0\.0\.1:\d+\n/);
    await tab.look("outage");
    const groups = tab.page.getByRole("table").filter({ hasText: "Missed changes" });
    assert.match(await groups.textContent(), /broker-aup127\.0\.0\.1.*broker-bdown/);
    for (const page of ["Topics", "Groups", "Messages", "Dead letters", "Transactions", "Settings", "Users"]) {
      await tab.click(page);
      await tab.isAt(page);
      assert.match(await tab.top.getByRole("alert").first().textContent(), /may be incomplete.*broker-b: master is down/, page);
    }
  }, { refused: /^50[24] GET / });
});

describe("with a silent broker", () => {
  let metaq, others;

  before(async () => {
    metaq = await up();
    others = await Promise.all(["broker-b", "broker-c"].map((name) => master(name, metaq.nameserver)));
    await metaq.run("topic", "create", "Orders");
    others[1].pause();
  });
  after(() => Promise.all([metaq, ...(others ?? [])].map((server) => server?.stop())));

  for (const [locale, brokersUp] of [["en-US", "Brokers up"], ["zh-CN", "在线 Broker"]]) {
    inTab(`the overview names it, and the other pages load, in ${locale}`, () => metaq, async (tab) => {
      await tab.open("/");
      await tab.page.locator(".tile").filter({ hasText: brokersUp }).filter({ hasText: /2.*3/ }).waitFor();
      await tab.page.locator(".card").first().getByRole("alert").filter({ hasText: `broker-c ${others[1].broker}` }).waitFor();
      await tab.look(`silent-${locale}`);
      await tab.open("/topics");
      await tab.rows("Orders").waitFor();
      await tab.page.getByRole("alert").filter({ hasText: "broker-c" }).first().waitFor();
      await tab.look(`silent-topics-${locale}`);
    }, { locale, refused: /^50[24] GET / });
  }
});

describe("with a silent host", () => {
  const SILENT = "127.0.0.3";
  /** Beside a silent host a load takes seconds, and the pause after it four times as long. */
  const TWO_POLLS_MS = 90_000;
  let nodes;

  before(async () => {
    nodes = await nodesAt(["127.0.0.1", "127.0.0.2", SILENT], "--groups", "3");
    await nodes[0].run("cluster", "health", "--watch", "--exit-when-healthy", "--expect-brokers", "9");
    nodes[2].pause();
  }, { timeout: 120_000 });
  after(() => Promise.all((nodes ?? []).map((node) => node.stop())));

  for (const [locale, kind, down] of [["en-US", "host", "down"], ["zh-CN", "主机", "已宕机"]]) {
    inTab(`one line names it, the rest is folded, and other pages have a banner, in ${locale}`, () => nodes[0], async (tab) => {
      tab.page.setDefaultTimeout(TWO_POLLS_MS);
      await tab.open("/");
      const health = tab.page.locator(".card").first();
      const alert = health.getByRole("alert").filter({ hasText: new RegExp(`^${kind} ${SILENT}\\s`) });
      await alert.waitFor();
      await health.locator("p:visible, tr:visible").filter({ hasText: `${SILENT}:` }).first().waitFor({ state: "detached" });
      await tab.look(`host-${locale}`);
      await alert.locator("summary").click();
      await alert.locator("details p", { hasText: `broker-a ${SILENT}:` }).first().waitFor();

      const members = tab.page.locator(".card").last().locator("tr", { hasText: `${SILENT}:` });
      await members.getByText(down, { exact: true }).nth(2).waitFor();
      assert.equal(await members.count(), 3);

      for (const route of ["/topics", "/groups", "/changes"]) {
        await tab.open(route);
        await tab.page.locator("main > .status").getByRole("alert").filter({ hasText: SILENT }).waitFor();
      }
      await tab.look(`host-banner-${locale}`);
      assert.deepEqual(await tab.page.evaluate(async () => [...(await import("/assets/language.js")).untranslated]), []);
    }, { locale, refused: /^50[24] GET / });
  }
});
