// What the pages say about settings, retention, names and single messages.

import assert from "node:assert/strict";
import { after, before, describe } from "node:test";

import { hostile, inTab } from "./browser.mjs";
import { up } from "./server.mjs";

const NO_TRACE = /^40[49] GET .*\/trace$/;

describe("details", () => {
  let metaq;
  const test = (name, body, options) => inTab(name, () => metaq, body, options);

  before(async () => {
    metaq = await up({ settings: ["transactionCheckMax=9"] });
    await metaq.run("topic", "create", "shop-orders", "--queues", "1");
    await metaq.run("send", "shop-orders", hostile("order"), "--key", "order-1");
    await metaq.run("send", "shop-orders", "half", "--key", "order-2", "-p", "TRAN_MSG=true", "-p", "PGROUP=shop-checkout-service");
    await metaq.run("send", "shop-timeouts", "first", "second", "--delay", "30m");
    await metaq.run("group", "create", "shop-shipping");
    await metaq.run("group", "reset", "shop-shipping", "shop-orders", "--to", "begin", "--yes");
  });
  after(() => metaq.stop());

  test("a setting is found by its meaning, and shows its unit, default and effect", async (tab) => {
    await tab.open("/settings");
    await tab.rows("transactionCheckMax", "Back-checks of one transaction", "92147483647at once").waitFor();
    await tab.look("settings");
    await tab.field("Search settings").fill("retention");
    await tab.rows("fileReservedTime", "72 h", "at once").waitFor();
    await tab.click("Change fileReservedTime");
    await tab.sees("hours that a segment is kept", "Default72 h", "Unit: h", "at once");
    await tab.look("setting");
    await tab.click("Cancel");
    await tab.field("Search settings").fill("authenticationEnabled");
    await tab.rows(/^authenticationEnabled/, "only in the file").waitFor();
    assert.equal(await tab.rows(/^authenticationEnabled/).getByRole("button").count(), 0);
  });

  test("a topic's page has its rates, its newest messages and its retention, which a field changes", async (tab) => {
    await tab.open("/topics/shop-orders");
    await tab.sees(/^In [\d.]+$/, hostile("order"), /^72 h$/);
    await tab.look("topic");
    for (const [hours, shown] of [["168", /^168 h$/], ["", /^72 h$/]]) {
      await tab.click("Change");
      await tab.submit({ "Retention in hours": hours }, "Save");
      await tab.sees(shown);
    }
  });

  test("views without messages say how many wait elsewhere, and lead to them", async (tab) => {
    await tab.open("/topics/shop-orders");
    await tab.hasTile("In open transactions", "1");
    await tab.open("/topics/shop-timeouts");
    await tab.hasTile("Waiting", "2next due [\\d :-]+");
    await tab.look("waiting topic");
    await tab.click("Browse");
    await tab.sees(/not due yet: 2 messages; the next is due in/);
    await tab.look("waiting browse");
    await tab.open("/topics");
    await tab.click("2", tab.rows("shop-timeouts"));
    await tab.isAt("Messages");
    await tab.hasRows(2);
    await tab.look("waiting list");
    await tab.rows().getByRole("button").first().click();
    await tab.sees(/is due in/, /^(first|second)$/);
  }, { refused: NO_TRACE });

  test("names stay whole, and a transaction has its key", async (tab) => {
    const lines = (name) => tab.rows().getByText(name, { exact: true }).first().evaluate((element) => {
      const text = document.createRange();
      text.selectNodeContents(element);
      return text.getClientRects().length;
    });
    await tab.open("/groups");
    await tab.sees("in trouble");
    await tab.look("names of groups");
    assert.deepEqual([await lines("shop-shipping"), await lines("shop-orders")], [1, 1]);
    await tab.open("/transactions");
    await tab.rows("order-2", "Commit").waitFor();
    await tab.look("names of transactions");
    assert.equal(await lines("shop-checkout-service"), 1);
  }, { width: 1440 });

  test("a message is copied, and resent after a preview", async (tab) => {
    await metaq.run("topic", "create", "Copies", "--queues", "1");
    await tab.page.context().grantPermissions(["clipboard-read"]);
    await tab.open("/messages?topic=shop-orders");
    await tab.click(hostile("order"));
    await tab.click("Copy");
    await tab.sees("Copied");
    assert.equal(await tab.page.evaluate(() => navigator.clipboard.readText()), hostile("order"));
    await tab.look("message with buttons");

    await tab.click("Resend…");
    await tab.field("Send to").selectOption("group");
    await tab.submit({ Group: "shop-shipping" }, "Preview");
    await tab.sees("has no connected consumer");
    await tab.click("Close");
    await tab.field("Send to").selectOption("topic");
    await tab.submit({ Topic: "Copies" }, "Preview");
    await tab.sees("This will send a copy of the message to topic Copies.", hostile("order"));
    await tab.look("resend");
    assert.equal((await metaq.json("topic", "show", "Copies")).messages, 0);
    await tab.click("Resend");
    await tab.sees(/^sent \w+ to broker-a\/0$/);
    const { body, keys } = await metaq.json("tail", "Copies");
    assert.deepEqual([body, keys], [hostile("order"), ["order-1"]]);
  }, { refused: /^40[49] (GET .*\/trace|POST .*\/resend)$/ });

  test("these pages and forms are in Chinese", async (tab) => {
    const pages = {
      settings: ["立即生效", "修改 transactionCheckMax"],
      "topics/shop-orders": ["未决事务中", "修改"],
      "topics/shop-timeouts": ["等待投递"],
      "messages?topic=shop-timeouts": [/尚未到期的延时消息：2 条/],
      "messages?topic=shop-timeouts&mode=Waiting": ["到期时间"],
      "messages?topic=shop-orders": ["order-1", hostile("order"), "复制", "重新发送…", "预览"],
    };
    for (const [route, [text, ...clicks]] of Object.entries(pages)) {
      await tab.open(`/${route}`);
      await tab.sees(text);
      await tab.look(`zh ${route}`);
      for (const [at, name] of clicks.entries()) {
        await tab.click(name);
        await tab.look(`zh ${route} ${at}`);
      }
    }
    await tab.sees("向主题 shop-orders 发送该消息的副本");
    assert.deepEqual(await tab.untranslated(), []);
  }, { locale: "zh-CN", refused: NO_TRACE });
});
