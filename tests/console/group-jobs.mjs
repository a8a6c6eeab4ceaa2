// Pausing a consumer group, limiting its rate, and skipping the message at which it is stuck.

import assert from "node:assert/strict";
import { after, before, describe } from "node:test";

import { hostile, inTab } from "./browser.mjs";
import { hangInGroup, up } from "./server.mjs";

/** The labels that the tests use, in each language. */
const LABELS = {
  "en-US": { pause: "Pause", resume: "Resume", paused: "paused", change: "Change", save: "Save", rate: "Rate limit",
    limited: "at most 250/s", unlimited: "No limit", skip: "Skip", plan: "This will make a dead letter", deadLetters: "Dead letters" },
  "zh-CN": { pause: "暂停", resume: "恢复", paused: "已暂停", change: "修改", save: "保存", rate: "限速",
    limited: "限速 250 条/秒", unlimited: "不限", skip: "跳过", plan: "的消息转为死信，并让消费组", deadLetters: "死信" },
};

describe("a group's jobs", () => {
  let metaq;

  before(async () => {
    metaq = await up();
    await metaq.run("topic", "create", "Orders", "--queues", "1");
    await metaq.run("send", "Orders", hostile("poison"), "fine");
  });
  after(() => metaq.stop());

  async function create(group) {
    await metaq.run("group", "create", group);
    await metaq.run("group", "reset", group, "Orders", "--to", "begin", "--yes");
  }

  /** In Chinese, the server's reports have to be translated too. */
  async function assertTranslated(tab, locale) {
    assert.deepEqual(await tab.untranslated(), []);
    if (locale === "zh-CN") assert.doesNotMatch(await tab.page.locator("#toasts").innerText(), /\bgroup\b(?! [a-z]+ )/);
  }

  for (const [locale, labels] of Object.entries(LABELS)) {
    inTab(`it is paused, limited and let go again, in ${locale}`, () => metaq, async (tab) => {
      const group = `slowed-${locale}`;
      const settings = () => metaq.json("group", "show", group).then(({ paused, rate }) => [paused, rate]);
      const confirm = async (verb) => {
        await tab.click(verb);
        await tab.click(verb, tab.page.getByRole("dialog"));
        await tab.page.getByRole("button", { name: verb, exact: true }).first().waitFor({ state: "hidden" });
        await assertTranslated(tab, locale);
      };
      await create(group);
      await tab.open(`/groups/${group}`);
      await confirm(labels.pause);
      await tab.click(labels.change);
      await tab.look(`${locale} rate field`);
      await tab.submit({ [labels.rate]: "250" }, labels.save);
      await tab.sees(labels.limited);
      await tab.look(`${locale} paused group`);
      assert.deepEqual(await settings(), [true, 250]);

      await tab.open("/groups");
      await tab.rows(group, labels.paused, labels.limited).waitFor();
      await tab.look(`${locale} paused in the list`);
      await tab.click(group);
      await confirm(labels.resume);
      await tab.click(labels.change);
      await tab.submit({ [labels.rate]: "" }, labels.save);
      await tab.sees(labels.unlimited);
      assert.deepEqual(await settings(), [false, null]);
      await assertTranslated(tab, locale);
    }, { locale });

    inTab(`its stuck message is shown, and skipped after a question, in ${locale}`, () => metaq, async (tab) => {
      const group = `stuck-${locale}`;
      const lag = async () => (await metaq.json("group", "show", group)).lag;
      await create(group);
      const member = await hangInGroup(metaq.broker, { clientID: "hanging", groupName: group, topic: "Orders" });
      // By default a member counts as stuck only after 30 s.
      await tab.page.route("**/explanation", (route) => route.continue({ url: `${route.request().url()}?patience=1s` }));
      await tab.open(`/groups/${group}`);
      await tab.sees(`${labels.skip}…`);
      await tab.look(`${locale} stuck group`);
      await tab.click(`${labels.skip}…`);
      await tab.sees(labels.plan, hostile("poison"));
      await tab.look(`${locale} skip`);
      assert.equal(await lag(), 2);
      await tab.click(labels.skip);
      await tab.hasTile(labels.deadLetters, "1");
      assert.equal(await lag(), 1);
      await assertTranslated(tab, locale);
      member.destroy();
    }, { locale });
  }
});
