// `metaq console` in front of a cluster with 10,000 topics and groups, which then goes away.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe } from "node:test";

import { inTab } from "./browser.mjs";
import { newDirectory, serve, up } from "./server.mjs";

const TOPICS = 10_000;

describe("a console of its own", () => {
  let metaq, alone;

  before(async () => {
    const data = newDirectory();
    const names = Array.from({ length: TOPICS }, (_, number) => `topic-${String(number).padStart(4, "0")}`);
    const topics = names.map((topicName) => [topicName, { topicName, readQueueNums: 1, writeQueueNums: 1, perm: 6 }]);
    mkdirSync(join(data, "config"));
    writeFileSync(join(data, "config", "topics.json"), JSON.stringify({ topicConfigTable: Object.fromEntries(topics) }));
    metaq = await up({ data });
    await metaq.feed(JSON.stringify({ groups: names.map((name) => ({ name })) }), "cluster", "apply", "-", "--yes");
    alone = await serve("console", "-n", metaq.nameserver);
  });
  after(() => Promise.all([metaq?.stop(), alone?.stop()]));

  inTab("10,000 topics are paged, sorted and searched", () => alone, async (tab) => {
    await tab.open("/topics");
    await tab.sees("1–25 of 10,000");
    await tab.hasRows(25);
    await tab.click("Next");
    await tab.sees("26–50 of 10,000", "topic-0025");
    await tab.click(/^Topic\W*$/);
    await tab.click(/^Topic\W*$/);
    await tab.sees("topic-9999");
    await tab.field("Search topics").fill("-123");
    await tab.hasRows(10);
    await tab.click("Groups");
    await tab.isAt("Groups");
    await tab.sees("1–25 of 10,000");
  });

  inTab("an unreachable cluster is an error on every page", () => alone, async (tab) => {
    await tab.open("/dead-letters");
    await tab.sees("No dead letters");
    await metaq.stop();
    for (const page of ["Dead letters", "Topics", "Groups", "Transactions", "Settings", "Users", "Overview"]) {
      if (page !== "Dead letters") await tab.click(page);
      await tab.isAt(page);
      await tab.top.getByRole("alert").first().waitFor();
      assert.equal(await tab.top.locator(".empty:not(.loading):visible").count(), 0, page);
    }
    await tab.sees("Not healthy");
  }, { refused: /^50[24] GET / });
});
