// What all pages share: the console's words, dialogs, logins and narrow screens. And the pages at an election, and behind a balancer.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { after, before, describe } from "node:test";

import { inTab, Tab } from "./browser.mjs";
import { nodesAt, up } from "./server.mjs";

const LONG = `Long${"x".repeat(110)}`;
const DEFINITION = "Topics, groups and rights";

/** A balancer that sends each request to the node at `target`. */
async function balancer(target) {
  const server = createServer((asked, response) => {
    const passed = request(self.target + asked.url, { method: asked.method, headers: asked.headers, agent: false }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode, answer.headers));
    });
    asked.pipe(passed.on("error", () => response.writeHead(502).end()));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const self = { url: `http://127.0.0.1:${server.address().port}`, target, stop: () => server.close().closeAllConnections() };
  return self;
}

describe("the frame", () => {
  let metaq, run, admin;

  before(async () => {
    metaq = await up({ flags: ["--secure"], settings: ["sessionsMax=9000"] });
    const secret = join(metaq.data, "secrets", "admin");
    const login = ["--user", "admin", "--secret-file", secret, "--tls-ca", join(metaq.data, "tls", "cert.pem")];
    run = (line) => metaq.run(...line.split(" "), ...login);
    admin = { User: "admin", Secret: readFileSync(secret, "utf8").trim() };
    for (const line of ["topic create Orders -q 1", `topic create ${LONG}`, "group create g", "group reset g Orders --to begin --yes",
      "send Orders a", "group pause g"]) await run(line);
  });
  after(() => metaq?.stop());

  const logIn = async (tab, route) => {
    await tab.open(route);
    await tab.submit(admin, "Log in");
    await tab.sees(/^admin$/);
  };
  const width = async (locator) => (await locator.first().boundingBox()).width;

  inTab("errors and findings name fields and buttons, and a dialog opens once and returns the focus", () => metaq, async (tab) => {
    await logIn(tab, "/groups/g");
    await tab.page.getByRole("link", { name: "Groups › g › Resume" }).waitFor();
    await tab.click("Resume");
    await tab.click("Resume");
    await tab.page.locator("button:focus", { hasText: "Pause" }).waitFor();

    await tab.open("/topics/Orders");
    await tab.click("Send message");
    await tab.submit({ Body: "b", Properties: "novalue" }, "Send");
    await tab.sees("the property novalue is not NAME=VALUE");
    await tab.click("Cancel");

    await tab.page.getByRole("button", { name: "Delete", exact: true }).dblclick();
    await tab.sees("with 1 message");
    assert.equal(await tab.page.locator("dialog").count(), 1);
    await run("send Orders late");
    await tab.click("Delete topic");
    await tab.sees("the plan is out of date", "with 2 messages");
    assert.equal(JSON.parse(await run("topic show Orders --json")).messages, 2);

    const terms = await tab.page.evaluate(async (lines) => {
      const { termFor } = await import("/assets/terms.js");
      return lines.map(termFor);
    }, ["metaq topic update %DLQ%g --perm rw", "metaq group missed g --dismiss", "metaq topic update T --queues 2 --force", "--force"]);
    assert.deepEqual(terms, [
      { text: "Topics › %DLQ%g › Change (Permission: rw)", route: "/topics/%25DLQ%25g" },
      { text: "Groups › g › Dismiss all", route: "/groups/g" },
      null,
      null,
    ]);
  }, { refused: /^40[019] / });

  inTab("a setting that deletes asks first, and one that a flag would undo is refused", () => metaq, async (tab) => {
    await logIn(tab, "/settings");
    await tab.page.getByRole("button", { name: "Next" }).dblclick();
    await tab.sees("26–50 of");
    await tab.field("Search settings").fill("sessionsMax");
    await tab.click("Change sessionsMax");
    await tab.submit({ "New value": "9001" }, "Save");
    await tab.sees("which would undo this change");
    await tab.click("Cancel");

    await tab.field("Search settings").fill("fileReservedTime");
    await tab.click("Change fileReservedTime");
    await tab.submit({ "New value": "0" }, "Save");
    await tab.sees("are deleted for good");
    assert.match(await run("cluster config broker-a -k fileReservedTime"), /^fileReservedTime +72$/m);
    await tab.click("Change setting");
    await tab.rows("fileReservedTime", "0 h").waitFor();
    await tab.click("Drain");
    await tab.sees("stop routing sends");
    await tab.click("Drain");
    await tab.sees("Undrain");
    await tab.click("Overview");
    await tab.rows("broker-a", "master", "drained").waitFor();
    await run("broker undrain broker-a");

    await tab.click("Changes");
    assert.ok(await width(tab.rows(LONG).locator("td").last()) > 200);
    assert.ok(await tab.page.locator(".scroll").evaluate((table) => table.scrollWidth <= table.clientWidth));
    await tab.look("changes with a long name");
    await tab.click("中文");
    await tab.field("搜索变更").fill("已停写");
    await tab.hasRows(1);
  }, { refused: /^40[19] / });

  inTab("an edited definition outlasts a login, and a login in one tab shows in the other", () => metaq, async (tab) => {
    await logIn(tab, "/definition");
    const [chooser] = await Promise.all([tab.page.waitForEvent("filechooser"), tab.click("Open file…")]);
    await chooser.setFiles({ name: "cluster.yaml", mimeType: "text/yaml", buffer: Buffer.from("topics: [{name: Opened}]") });
    await tab.sees("Discard edits");
    const [download] = await Promise.all([tab.page.waitForEvent("download"), tab.click("Download")]);
    assert.equal(readFileSync(await download.path(), "utf8"), await run("cluster export"));
    await tab.page.context().clearCookies();
    await tab.click("Preview");
    await tab.submit(admin, "Log in");
    await tab.sees("Discard edits");
    assert.equal(await tab.field(DEFINITION).inputValue(), "topics: [{name: Opened}]");

    const other = new Tab(await tab.page.context().newPage(), tab.url);
    await other.open("/users");
    await other.click("Log out");
    await tab.isAt("Log in");
    await other.submit({ User: "ann", Secret: (await run("user create ann")).trim() }, "Log in");
    await tab.sees(/^ann$/, "You have no right to see this");
  }, { refused: /^40[13] / });

  inTab("a narrow screen cuts off no tab and no name, and a finding has its whole width", () => metaq, async (tab) => {
    await run("group pause g");
    await logIn(tab, "/messages");
    const fits = async (part) => assert.ok(await tab.page.locator(part).evaluate((it) => it.scrollWidth <= it.clientWidth), part);
    await fits(".switcher");
    await fits("#who");
    await tab.look("narrow messages");
    await run("send %DLQ%g letter --queue 0");
    await tab.open("/dead-letters/g");
    await tab.rows("letter").getByText("not redriven").waitFor();
    await fits(".scroll");
    await tab.look("narrow letters");
    await run("user create bob");
    await run("acl grant bob Pub Topic:Orders --from 192.0.2.0/24");
    await tab.open("/users/bob");
    await tab.sees("192.0.2.0/24");
    await fits(".scroll");
    await tab.look("narrow rights");
    await tab.open("/groups/g");
    assert.ok(await width(tab.page.locator(".findings .notice > div")) > 200);
    await tab.open("/");
    await tab.page.locator("summary").first().click();
    assert.ok(await width(tab.page.locator("td.long:visible")) > 280);
    await tab.look("narrow overview");
  }, { width: 360, refused: /^401 / });
});

describe("with an advertised address that leads nowhere", () => {
  let metaq, closed;

  before(async () => {
    closed = await balancer("");
    closed.stop();
    metaq = await up({ flags: ["--advertise", new URL(closed.url).host] });
  });
  after(() => metaq?.stop());

  inTab("the overview's verdict is that of the command", () => metaq, async (tab) => {
    await assert.rejects(metaq.run("cluster", "health"));
    await tab.open("/");
    await tab.sees("Not healthy", /^failing$/);
    await tab.hasTile("Brokers up", "0 of 1");
  });
});

describe("three nodes behind a balancer", () => {
  let nodes, front;

  before(async () => {
    nodes = await nodesAt(["127.0.0.1", "127.0.0.1", "127.0.0.1"]);
    await nodes[0].run("cluster", "health", "--watch", "--exit-when-healthy", "--expect-brokers", "3");
    await nodes[0].run("topic", "create", "Old");
    await nodes[0].run("send", "Orders", "a", "b", "c");
    front = await balancer(nodes[0].url);
  }, { timeout: 120_000 });
  after(() => Promise.all([front, ...(nodes ?? [])].map((server) => server?.stop())));

  inTab("a plan that is confirmed at another node is shown anew, and then runs", () => front, async (tab) => {
    await tab.open("/topics/Old");
    await tab.click("Delete");
    await tab.sees("delete topic Old");
    front.target = nodes[1].url;
    await tab.click("Delete topic");
    await tab.sees("check the new one", "delete topic Old");
    await nodes[0].run("topic", "show", "Old");
    await tab.page.locator("dialog form:not([aria-busy])").waitFor();
    await tab.click("Delete topic");
    await tab.isAt("Topics");
  }, { refused: /^409 DELETE |^404 GET / });

  inTab("the pages follow an election, say what their counts lack, and record who has ordered it", () => front, async (tab) => {
    const master = async () => (await nodes[0].json("cluster", "list")).find(({ role }) => role === "master").address;
    const first = await master();
    await tab.open("/");
    await tab.hasTile("Messages in today", "3");
    await tab.click("Make master");
    await tab.sees("the master of broker-a");
    await tab.click("Make master");
    await tab.rows(first, "slave").waitFor();

    await nodes[0].run("cluster", "health", "--watch", "--exit-when-healthy");
    const second = await master();
    front.target = nodes.find(({ broker }) => broker === first).url;
    await nodes.find(({ broker }) => broker === second).stop();
    await tab.click("Changes");
    await tab.rows("replicas", `master: ${first} -> ${second}`).waitFor();
    await tab.click("Overview");
    await tab.hasTile("Brokers up", "2 of 3");
    await tab.hasTile("Messages in today", "3");
    await tab.hasTile("Commit logs", "[\\d.]+ KiB");
    await tab.click("Forget");
    await tab.sees("it can never start on its data folder again");
  }, { refused: /^(409|50[24]) GET / });
});
