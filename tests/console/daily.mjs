// An operator's daily jobs, in English and in Chinese: explaining a lag, searching, dead letters, and the cluster as a file.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe } from "node:test";

import { hostile, inTab } from "./browser.mjs";
import { joinGroup, newDirectory, up } from "./server.mjs";

const NO_TRACE = /^40[49] GET .*\/trace$/;
const MESSAGES = 100_000;

/** @param {number} count @param {(number: number) => string} line */
const lines = (count, line) => Array.from({ length: count }, (_, number) => `${line(number)}\n`).join("");

describe("daily jobs", () => {
  let metaq, members;
  const test = (name, body, options) => inTab(name, () => metaq, body, options);
  const downloaded = async (tab, name) => {
    const [download] = await Promise.all([tab.page.waitForEvent("download"), tab.click(name)]);
    return readFileSync(await download.path(), "utf8");
  };

  before(async () => {
    metaq = await up();
    await metaq.feed(`topics: [{name: Orders, queues: 2, type: fifo, attributes: {reserve.time: 168}}, {name: Large, queues: 4}]
groups: [{name: billing}, {name: mixed}]`, "cluster", "apply", "-", "--yes");
    await metaq.run("group", "reset", "billing", "Orders", "--to", "begin", "--yes");
    await metaq.run("send", "Orders", hostile("waiting"), "--queue", "1");
    await metaq.feed(lines(MESSAGES, (number) => (number % 400 ? `order ${number}` : hostile("needle"))), "send", "Large", "--quiet");
    await metaq.run("topic", "create", "%DLQ%billing", "--queues", "1");
    await metaq.feed(lines(270, (number) => `letter ${number} ${hostile("dead")}`), "send", "%DLQ%billing", "--quiet");
    const join = (tags) => joinGroup(metaq.broker, { clientID: hostile(tags), groupName: "mixed", topic: "Orders", subString: tags });
    members = [await join("paid"), await join("shipped")];
  });
  after(() => {
    members?.forEach((socket) => socket.destroy());
    return metaq.stop();
  });

  test("a group's page says why it is behind, and leads to the message", async (tab) => {
    await tab.open("/groups/mixed");
    await tab.sees("The members subscribe differently", `Member ${hostile("paid")} subscribes to Orders paid.`);
    await tab.open("/groups/billing");
    await tab.sees("No consumer is connected, and the lag is 1 message.", "Next: Start its consumers");
    await tab.hasTile("Dead letters", "270");
    await tab.click(/^\d.*s$/, tab.rows("broker-a/1"));
    await tab.rows(hostile("waiting")).waitFor();
  });

  test("a parent's page takes a message for a lite topic, and lists the name with its lag", async (tab) => {
    await metaq.run("topic", "create", "Chat", "--type", "lite");
    await metaq.run("group", "create", "workers", "--lite", "Chat", "--wildcard");
    await tab.open("/topics/Chat");
    await tab.sees("0 in all. The table has the largest lags.");
    await tab.click("Send message");
    await tab.submit({ Body: "hello", "Lite topic": "room-42" }, "Send");
    await tab.rows("room-42").getByRole("link", { name: "workers" }).waitFor();
    await tab.sees("1 in all. The table has the largest lags.");
  });

  test("a whole topic is searched, with a pause, a cancel and paging", async (tab) => {
    await tab.open("/messages");
    await tab.click("By content");
    await tab.submit({ Topic: "Large", "Body contains": hostile("needle") }, "Search");
    await tab.sees(/^Paused: read [\d,]+ of 100,000 messages, found 100$/, "1–25 of 100");
    await tab.page.route("**/search?*", () => {}, { times: 1 });
    await tab.click("Continue");
    await tab.click("Cancel");
    await tab.sees(/^Cancelled: .* found 100$/);
    await tab.click("Continue");
    await tab.sees(/^Paused: .* found 200$/);
    await tab.click("Continue");
    await tab.sees("Finished: read 100,000 of 100,000 messages, found 250", "1–25 of 250");
  });

  test("dead letters are paged, marked, discarded and exported", async (tab) => {
    await tab.open("/dead-letters/billing");
    await tab.click("Redrive", tab.rows("letter 0 "));
    await tab.click("Redrive", tab.page.getByRole("dialog"));
    await tab.sees("sent 1 dead letter");
    await tab.rows("letter 0 ").waitFor({ state: "detached" });
    for (const page of ["Page 2", "Page 3"]) {
      await tab.click("Next");
      await tab.sees(page);
    }
    await tab.hasRows(70);
    await tab.rows("letter 0 ", /redriven/, "Redrive again").waitFor();
    await tab.submit({ "Body contains": "letter 26" }, "Filter");
    await tab.hasRows(11);
    await tab.click("Discard…");
    await tab.click("Preview");
    await tab.sees("This will discard 11 dead letters of group billing.");
    await tab.click("Discard");
    await tab.sees("No dead letters match.");
    await tab.field("State").selectOption("discarded");
    await tab.click("Filter");
    await tab.hasRows(11);
    await metaq.feed(await downloaded(tab, "Export"), "send", "Kept", "--input", "json");
    assert.equal((await metaq.json("topic", "show", "Kept")).messages, 11);
    assert.equal((await metaq.json("dlq", "list"))[0].new, 258);
  });

  test("the cluster's file is downloaded, edited and applied", async (tab) => {
    const [label, user] = ["Topics, groups and rights", hostile("user")];
    await tab.open("/definition");
    await tab.field(label).waitFor();
    const file = await downloaded(tab, "Download");
    assert.equal(file, await metaq.run("cluster", "export"));
    await tab.submit({ [label]: `topics:\n- ${JSON.stringify(hostile("key"))}: 1` }, "Preview");
    await tab.sees(hostile("key"), "line 2");
    await tab.click("Close");
    await tab.submit({ [label]: `${file.replace("168", "200")}users: [{name: ${JSON.stringify(user)}}]` }, "Preview");
    await tab.rows("topic Orders", "reserve.time", "168", "200").first().waitFor();
    await tab.rows(user).waitFor();
    await tab.click("Apply");
    await tab.sees("done: create 1 user, update 1 topic");
    await tab.open("/topics/Orders");
    await tab.hasTile("Queues", "2");
    await tab.sees(/^FIFO$/, "reserve.time=200");
  }, { refused: /^400 POST .*definition$/ });

  test("a body in GBK is read as text", async (tab) => {
    const file = join(newDirectory(), "body");
    writeFileSync(file, Buffer.concat([Buffer.from("b6a9b5a5", "hex"), Buffer.from(hostile("gbk"))]));
    await metaq.run("send", "Legacy", "--file", file);
    await tab.open("/messages?topic=Legacy");
    await tab.click(/^订单/);
    await tab.top.locator("pre").getByText(`订单${hostile("gbk")}`).waitFor();
  }, { refused: NO_TRACE });

  test("every page and form speaks Chinese, by the browser's language and by the switch", async (tab) => {
    const pages = {
      "": ["每秒消息数"],
      topics: ["Large", "创建主题"],
      "topics/Orders": ["reserve.time=", "修改", "发送消息", "删除"],
      groups: ["billing", "创建消费组"],
      "groups/billing": [/^没有在线的消费者，已堆积 \d 条消息。$/, "修改", "重置位点", "删除"],
      "groups/mixed": [`成员 ${hostile("paid")} 订阅了 Orders paid。`],
      "messages?topic=Legacy": ["订单", /^订单/],
      "messages?topic=Large&mode=By+content&contains=needle": ["已暂停"],
      "dead-letters": ["billing"],
      "dead-letters/billing": ["第 1 页", "重投…", "丢弃…", "重投"],
      transactions: ["没有未决事务。"],
      definition: ["主题、消费组和权限", "预览"],
      settings: ["第 1–25 条", "停写"],
      users: ["已启用", "创建用户"],
    };
    for (const [route, [text, ...buttons]] of Object.entries(pages)) {
      await tab.open(`/${route}`);
      await tab.sees(text);
      await tab.look(route);
      for (const name of buttons) {
        await tab.click(name);
        await tab.page.locator("dialog[open]").waitFor();
        await tab.look(`${route} ${buttons.indexOf(name)}`);
        await tab.page.keyboard.press("Escape");
      }
    }
    assert.deepEqual(await tab.untranslated(), []);
    await tab.click("English");
    await tab.isAt("Users");
    assert.equal(await tab.page.locator("html").getAttribute("lang"), "en");
    for (const route of Object.keys(pages)) {
      await tab.open(`/${route}`);
      await tab.look(`en ${route}`);
    }
  }, { locale: "zh-CN", refused: NO_TRACE });

  test("each sentence of an explanation or of health has its Chinese pattern", async (tab) => {
    const inFolder = (folder) => readdirSync(folder).map((file) => join(folder, file));
    const files = [...["src/admin/groups/explain", "src/admin/brokers/health"].flatMap(inFolder),
      "src/admin/messages/explain.rs", "src/admin/brokers/health.rs", "src/admin/brokers/controllers.rs"];
    // A backslash at the end of a line continues a literal.
    const source = (file) => readFileSync(file, "utf8").replace(/\\\n\s*/g, "");
    const patterns = files.flatMap((file) => [...source(file).matchAll(/sentence!\(\s*"([^"]*)"/g)].map(([, text]) => text));
    await tab.open("/");
    const chinese = new Map(await tab.page.evaluate(async () => [...(await import("/assets/zh-findings.js")).FINDINGS]));
    assert.deepEqual([...chinese.keys()].sort(), [...new Set(patterns)].sort());
    const places = (text) => (text.match(/\{\d\}/g) ?? []).sort();
    chinese.forEach((text, pattern) => assert.deepEqual(places(text), places(pattern), pattern));
  }, { locale: "zh-CN" });

  test("the reason of a failed connection is in Chinese too", async (tab) => {
    const reasons = {
      "the TLS handshake timed out": "TLS 握手超时",
      "the TLS handshake failed: the peer closed the connection": "TLS 握手失败：对端关闭了连接",
      "connecting timed out at 10.0.0.3:9876": "连接 10.0.0.3:9876 超时",
      "Connection refused (os error 111)": "连接被拒绝（系统错误 111）",
      "No route to host (os error 113) at 10.0.0.3:9876": "没有到该主机的路由（系统错误 113，地址 10.0.0.3:9876）",
      "no connection within 3000 ms": "3000 毫秒内未能建立连接",
    };
    await tab.open("/");
    for (const [english, chinese] of Object.entries(reasons)) {
      const error = `no NameServer responded: cannot connect to c:9876: ${english}`;
      const shown = await tab.page.evaluate(async (text) => (await import("/assets/language.js")).sentence(text), error);
      assert.equal(shown, `没有 NameServer 响应：无法连接 c:9876：${chinese}`);
    }
  }, { locale: "zh-CN" });

  for (const [locale, title, waits] of [["en-US", "Groups in trouble", /is due in/], ["zh-CN", "有问题的消费组", /后到期/]]) {
    test(`groups in trouble and a waiting message, with a client id that is no advice, in ${locale}`, async (tab) => {
      const group = `twins-${locale}`;
      const clientID = `\`rm -rf\`\u202e${hostile("id")}`;
      const joining = () => joinGroup(metaq.broker, { clientID, groupName: group, topic: "Orders", subString: "*" });
      members.push(await joining(), await joining());
      for (const route of ["/", "/groups", `/groups/${group}`]) {
        await tab.open(route);
        await tab.page.locator("bdi", { hasText: `\`rm -rf\`\\u{202e}${hostile("id")}` }).first().waitFor();
        assert.equal(await tab.page.locator("code", { hasText: /^rm -rf$/ }).count(), 0);
        if (route === "/") await tab.sees(title);
        await tab.look(`${locale} trouble ${route}`);
      }
      const [sent] = [await metaq.json("send", "Large", hostile("later"), "--delay", "50m")].flat();
      await tab.open(`/messages/${sent.id}?topic=Large`);
      await tab.sees(waits);
      await tab.look(`${locale} waiting message`);
    }, { locale, refused: NO_TRACE });
  }
});
