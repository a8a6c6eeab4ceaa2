// A cluster with a standby, seen from both sites.

import assert from "node:assert/strict";
import { after, before, describe } from "node:test";

import { inTab } from "./browser.mjs";
import { nodesAt, up } from "./server.mjs";

describe("with a standby", () => {
  let nodes, standby;

  before(async () => {
    nodes = await nodesAt(["127.0.0.1", "127.0.0.1", "127.0.0.1"]);
    await nodes[0].run("cluster", "health", "--watch", "--exit-when-healthy");
    standby = await up({ flags: ["--standby", "d", "--peers", nodes.map((node) => node.nameserver).join(";")] });
  });
  after(() => Promise.all([standby, ...(nodes ?? [])].map((server) => server?.stop())));

  for (const [locale, title, row] of [
    ["en-US", "Log behind", /dbroker-acopying[\d.]+ s0 B/],
    ["zh-CN", "日志落后", /dbroker-a复制中[\d.]+ 秒0 B/],
  ]) {
    inTab(`the overview says how far it is behind, in ${locale}`, () => nodes[0], async (tab) => {
      await tab.open("/");
      await tab.page.getByRole("table").filter({ hasText: title }).filter({ hasText: row }).waitFor();
      await tab.look(`standby-${locale}`);
    }, { locale });

    inTab(`its own console shows only that and its health, in ${locale}`, () => standby, async (tab) => {
      await tab.open("/");
      await tab.page.getByRole("table").filter({ hasText: title }).filter({ hasText: row }).waitFor();
      assert.equal(await tab.page.locator(".card:visible").count(), 2);
      await tab.look(`at-standby-${locale}`);
    }, { locale, refused: /^(409|50\d) GET / });
  }
});
