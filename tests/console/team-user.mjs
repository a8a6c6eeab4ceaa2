// Every page as the team's user of docs/teams.md, with the rights that are printed there.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe } from "node:test";

import { inTab } from "./browser.mjs";
import { up } from "./server.mjs";

const REFUSED = "You have no right to see this";
const FILTERED = "Only what you have a right to is shown.";

/** The arguments of the manual's grants, behind the user's name. */
const GRANTS = [...readFileSync("docs/teams.md", "utf8").matchAll(/^metaq acl grant shop (.*)$/gm)]
  .map(([, line]) => line.replace(/ +#.*/, "").replaceAll("'", "").split(" "));
const isOnDeadLetters = (grant) => grant.some((word) => word.includes("%DLQ%"));

describe("a team's user", () => {
  let metaq, run, message;
  const secrets = {};

  before(async () => {
    assert.ok(GRANTS.some(isOnDeadLetters) && !GRANTS.every(isOnDeadLetters));
    metaq = await up({ flags: ["--secure"] });
    const login = ["--user", "admin", "--secret-file", join(metaq.data, "secrets", "admin"), "--tls-ca", join(metaq.data, "tls/cert.pem")];
    run = (line) => metaq.run(...line.split(" "), ...login);
    const users = { shop: GRANTS, "shop-without-dlq": GRANTS.filter((grant) => !isOnDeadLetters(grant)), stranger: [] };
    for (const [user, grants] of Object.entries(users)) {
      secrets[user] = (await run(`user create ${user}`)).trim();
      for (const grant of grants) await run(`acl grant ${user} ${grant.join(" ")}`);
    }
    message = JSON.parse(await run("send shop-orders first-order --json"));
    await run("send shop-timeouts later --delay 30m");
    await run("send foreign-topic x");
    for (const group of ["shop-billing", "shop-shipping", "foreign-group"]) {
      await run(`group create ${group}`);
      await run(`group reset ${group} ${group.startsWith("shop") ? "shop-orders" : "foreign-topic"} --to begin --yes`);
    }
    for (const group of ["shop-shipping", "foreign-group"]) {
      await run(`topic create %DLQ%${group} --queues 1`);
      await run(`send %DLQ%${group} undeliverable`);
    }
  });
  after(() => metaq?.stop());

  async function logIn(tab, user, labels = ["User", "Secret", "Log in"]) {
    await tab.open("/");
    await tab.submit({ [labels[0]]: user, [labels[1]]: secrets[user] }, labels[2]);
    await tab.page.locator("#who", { hasText: user }).waitFor();
  }

  /** Opens a page, and waits until all its parts have loaded. */
  async function load(tab, route) {
    await tab.page.goto("about:blank");
    await tab.open(`/${route}`);
    await tab.page.locator("h1").waitFor();
    await tab.page.waitForFunction(() => !document.querySelector(".loading"));
  }

  /** The texts of each page. */
  const pages = (hasDeadLetters) => ({
    "": ["shop-billing · 1", FILTERED],
    topics: ["shop-orders", "shop-timeouts", FILTERED],
    "topics/shop-orders": ["shop-billing", "first-order", "72 h", /^In [\d.]+$/],
    "topics/shop-timeouts": [/^next due /],
    groups: ["shop-billing", "shop-shipping", FILTERED],
    "groups/shop-billing": ["No consumer is connected, and the lag is 1 message.", "Lag per queue", /^Lag 1$/, "Reset offsets"],
    "groups/shop-shipping": ["Lag per queue", hasDeadLetters ? "Dead letters1" : "Dead letters–no access"],
    messages: ["Choose a topic"],
    "messages?topic=shop-orders": ["first-order"],
    "messages?topic=shop-timeouts&mode=Waiting": ["broker-a"],
    [`messages/${message.id}?topic=shop-orders`]: ["first-order", "shop-billing"],
    "dead-letters": [FILTERED, hasDeadLetters ? /^shop-shipping$/ : "shop-shipping–no access"],
    "dead-letters/shop-shipping": [hasDeadLetters ? "undeliverable" : REFUSED],
    transactions: [REFUSED],
    definition: [REFUSED],
    settings: [REFUSED],
    users: [REFUSED],
    "users/shop": [REFUSED],
    usage: [FILTERED],
    changes: [FILTERED],
  });

  for (const user of ["shop", "shop-without-dlq"]) {
    inTab(`${user} sees on every page what is its own, and no error`, () => metaq, async (tab) => {
      const all = pages(user === "shop");
      await logIn(tab, user);
      const sections = await tab.page.locator("nav a").evaluateAll((links) => links.map(({ hash }) => hash.slice(2)));
      assert.deepEqual(sections.filter((section) => !(section in all)), []);
      for (const [route, texts] of Object.entries(all)) {
        await load(tab, route);
        await tab.sees(...texts);
        await tab.look(`${user} ${route}`);
        assert.equal(await tab.page.getByRole("alert").count(), 0, route);
        assert.doesNotMatch(await tab.page.locator("main").innerText(), /foreign|No dead letters/, route);
      }
    }, { refused: /^40[13] |^40[49] GET .*\/trace$/ });
  }

  inTab("the manual's rights suffice for a pause and a redrive", () => metaq, async (tab) => {
    await logIn(tab, "shop");
    await tab.open("/groups/shop-shipping");
    for (const [verb, result] of [["Pause", "paused group"], ["Resume", "resumed group"]]) {
      await tab.click(verb);
      await tab.click(verb, tab.page.getByRole("dialog"));
      await tab.sees(result);
    }
    await tab.open("/dead-letters/shop-shipping");
    await tab.click("Redrive", tab.rows("undeliverable"));
    await tab.click("Redrive", tab.page.getByRole("dialog"));
    await tab.sees("sent 1 dead letter");
  }, { refused: /^401 |^403 GET / });

  inTab("a list that rights have emptied does not say that there is nothing", () => metaq, async (tab) => {
    await logIn(tab, "stranger");
    for (const route of ["topics", "groups", "dead-letters", "changes"]) {
      await load(tab, route);
      await tab.sees(FILTERED);
      await tab.look(`stranger ${route}`);
      assert.equal(await tab.page.locator(".empty:visible").count(), 0, route);
    }
  }, { refused: /^40[13] / });

  inTab("its pages and refusals are in Chinese", () => metaq, async (tab) => {
    await logIn(tab, "shop-without-dlq", ["用户", "密钥", "登录"]);
    for (const route of Object.keys(pages(false))) {
      await load(tab, route);
      await tab.look(`zh shop ${route}`);
      assert.deepEqual(await tab.untranslated(), [], route);
      assert.doesNotMatch(await tab.page.locator("main").innerText(), /\b(or|the|right)\b/, route);
    }
  }, { locale: "zh-CN", refused: /^40[13] |^40[49] GET .*\/trace$/ });
});
