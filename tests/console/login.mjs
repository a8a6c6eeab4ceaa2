// The login, users and rights, against `metaq up --secure`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe } from "node:test";

import { hostile, inTab } from "./browser.mjs";
import { up } from "./server.mjs";

describe("with access control", () => {
  let metaq, admin;

  before(async () => {
    metaq = await up({ flags: ["--secure"] });
    admin = { User: "admin", Secret: readFileSync(join(metaq.data, "secrets", "admin"), "utf8").trim() };
  });
  after(() => metaq.stop());

  inTab("a login opens the page that was asked for, until the session ends", () => metaq, async (tab) => {
    assert.match(metaq.url, /^https:/);
    await tab.open("/topics");
    await tab.submit({ User: hostile("user"), Secret: hostile("secret") }, "Log in");
    await tab.top.getByRole("alert").waitFor();
    await tab.submit(admin, "Log in");
    await tab.sees("No topics yet", /^admin$/);
    await tab.page.reload();
    await tab.sees("No topics yet");
    await tab.page.context().clearCookies();
    await tab.click("Groups");
    await tab.isAt("Log in");
  }, { refused: /^401 / });

  inTab("a team sees its own topics and groups, and no error", () => metaq, async (tab) => {
    const ca = join(metaq.data, "tls", "cert.pem");
    const login = ["--user", "admin", "--secret-file", join(metaq.data, "secrets", "admin"), "--tls-ca", ca];
    const run = (line) => metaq.run(...line.split(" "), ...login);
    const secret = (await run("user create team")).trim();
    await run("acl grant team Pub,Sub Topic:billing Group:billing");
    for (const name of ["billing", "foreign"]) {
      for (const line of ["send NAME x", "group create NAME", "group reset NAME billing --to begin --yes"]) {
        await run(line.replace("NAME", name));
      }
    }
    await tab.open("/");
    await tab.submit({ User: "team", Secret: secret }, "Log in");
    const pages = {
      "": ["billing · 1", "The topics' averages over the last minute."],
      topics: ["billing"],
      "topics/billing": ["no access"],
      groups: ["billing"],
      "groups/billing": ["No consumer is connected, and the lag is 1 message."],
      "messages?topic=billing": [/^x$/],
      "dead-letters": ["Only what you have a right to is shown."],
      transactions: ["You have no right to see this"],
      definition: ["You have no right to see this"],
      users: ["You have no right to see this"],
    };
    for (const [route, texts] of Object.entries(pages)) {
      await tab.open(`/${route}`);
      await tab.sees(...texts);
      await tab.look(`team ${route}`);
      assert.equal(await tab.page.getByRole("alert").count(), 0, route);
      assert.equal(await tab.rows("foreign").count(), Number(route === "topics/billing"), route);
    }
    await run("user delete team --yes");
  }, { refused: /^40[13] / });

  inTab("a user is created, has only its own rights, and is deleted", () => metaq, async (tab) => {
    const name = "<b>ann&\"'";
    const logInAs = async (user) => {
      await tab.click("Log out");
      await tab.isAt("Log in");
      await tab.submit(user, "Log in");
      await tab.isAt(name);
    };
    await tab.open("/users");
    await tab.submit(admin, "Log in");
    await tab.click("Create user");
    await tab.submit({ Name: name }, "Create");
    const secret = await tab.field("Secret").inputValue();
    await tab.click("Close");
    await tab.click(name);
    await tab.click("Grant");
    await tab.field("Pub").check();
    await tab.field("Sub").check();
    await tab.submit({ Resources: "Topic:Orders Group:bill*" }, "Grant");
    await tab.rows("Group:bill*", "Allow", "Pub, Sub").waitFor();
    await tab.click("Revoke", tab.rows("Topic:Orders"));
    await tab.sees("This will remove the entry");
    await tab.click("Revoke");
    await tab.hasRows(1);

    await logInAs({ User: name, Secret: secret });
    await tab.click("Overview");
    await tab.sees("Health unknown");
    await tab.rows("broker-a", "master", "no access").waitFor();
    await tab.click("Topics");
    await tab.click("Create topic");
    const [refusal] = await Promise.all([
      tab.page.waitForResponse((response) => response.request().method() === "POST"),
      tab.submit({ Name: "Forbidden" }, "Create"),
    ]);
    assert.equal(refusal.status(), 403);
    await tab.sees((await refusal.json()).error.replaceAll("`", ""));
    assert.equal(await tab.page.getByText("The cluster is not healthy").count(), 0);
    await tab.open(`/users/${encodeURIComponent(name)}`);
    await tab.isAt(name);

    await logInAs(admin);
    await tab.click("Delete");
    await tab.click("Delete user");
    await tab.isAt("Users");
    await tab.hasRows(1);
  }, { refused: /^40[13] / });
});
