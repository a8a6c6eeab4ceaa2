// Users, and the rights of one.

import { call, path, session } from "./api.js";
import { ask, change, confirmPlan, modal } from "./dialog.js";
import { action, badge, card, facts, field, fill, h, input, link, mono, warning } from "./dom.js";
import { number, rate } from "./format.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { go, heading } from "./view.js";

/** @import {View} from "./view.js" */
/** @typedef {{user: string, type: string, enabled: boolean, rotating: boolean, brokers: string[],
 *   sendRate: number | null, connections: number | null, topics: number | null}} User */
/** @typedef {{resource: string, decision: string, actions: string[], from: string[], brokers: string[]}} Right */

const ACTIONS = ["Pub", "Sub", "Create", "Update", "Delete", "Get", "List", "All"];

/** @param {string} user @param {string} value */
function showSecret(user, value, className = "") {
  const secret = input({ value, readOnly: true });
  modal(t("Secret of {0}", user), field("Secret", secret, "Copy it now. It is not shown again."), className);
  secret.focus();
  secret.select();
}

/** @param {() => void} done */
function create(done) {
  const [name, isSuper] = [input({ required: true }), input({ type: "checkbox" })];
  const dialog = ask(t("Create user"), [field("Name", name), field("Super user, with all rights", isSuper)], "Create", async () => {
    const value = await change("POST", "/users", { name: name.value, super: isSuper.checked });
    dialog.close();
    showSecret(name.value, value);
    done();
  });
}

/** @param {string} user @param {() => void} done */
function replaceSecret(user, done) {
  const effect = t("{0} will get a new secret. Clients with an earlier one are refused at once.", user);
  const isOwn = user === session.user;
  const dialog = ask(t("{0}?", t("New secret")), [h("p", "", effect)], "New secret", async () => {
    const secret = await change("PATCH", path`/users/${user}`, { resetSecret: true });
    dialog.close();
    // One's own new secret can end the login, and its dialog has to outlast that.
    showSecret(user, secret, isOwn ? "lasting" : "");
    if (isOwn) await call("POST", "/session", { user, secret });
    done();
  }, true);
}

/** @param {string} user @param {"Disable" | "Enable"} verb @param {() => void} done */
async function setStatus(user, verb, done) {
  /** @type {{broker: string, master: string | null}[]} */
  const groups = await call("GET", "/replica-groups").then(({ data }) => data, () => []);
  const down = groups.filter(({ master }) => !master).map(({ broker }) => broker).join(", ");
  const gap = down && warning(t("{0} is down. Without automatic failover it misses this change, so repeat it when it is back.", down));
  const effect = verb === "Disable"
    ? t("{0} will be refused at once, also on open connections. It keeps its secret and its rights.", user)
    : t("{0} will be served again, with its secret and its rights.", user);
  const run = () => change("PATCH", path`/users/${user}`, { status: verb.toLowerCase() }).then(done);
  ask(t("{0}?", t(verb)), [h("p", "", effect), gap], verb, run, verb === "Disable");
}

/** @param {string} user @param {() => void} done */
function grant(user, done) {
  const [resources, deny] = [input({ required: true, placeholder: "Topic:Orders Group:billing" }), input({ type: "checkbox" })];
  const boxes = ACTIONS.map((value) => input({ type: "checkbox", value }));
  ask(t("Grant to {0}", user), [
    field("Resources", resources, "Topic:NAME, Group:NAME, Cluster:NAME or *, separated by spaces. A name may end in *."),
    h("fieldset", "", h("legend", "", t("Actions")), ...boxes.map((box) => h("label", "check", h("span", "", box.value), box))),
    field("Deny these actions instead", deny),
  ], "Grant", async () => {
    const actions = boxes.filter((box) => box.checked).map((box) => box.value).join(",");
    if (!actions) throw new Error(t("choose at least one action"));
    await change("POST", path`/users/${user}/grant`, { actions, resource: resources.value.trim().split(/\s+/), deny: deny.checked });
    done();
  });
}

/** @param {string} user @param {Right} right @param {() => void} done */
function revoke(user, { resource, decision, actions, from }, done) {
  const effect = t('This will remove the entry "{0} {1}" of {2} for {3}, from {4}.',
    t(decision), actions.join(", "), user, resource, from.join(", ") || t("anywhere"));
  const params = { actions: actions.join(","), resource: [resource], deny: decision === "Deny", from: from.join(",") || "anywhere" };
  const run = () => change("POST", path`/users/${user}/revoke`, params).then(done);
  ask(t("{0}?", t("Revoke")), [h("p", "", effect)], "Revoke", run, true);
}

/** The limits as `user update` takes them. One that is not set is empty.
 * @param {User} user */
const limitsOf = ({ sendRate, connections, topics }) =>
  ({ sendRate: sendRate ? rate(sendRate) : "", connections: String(connections ?? ""), topics: String(topics ?? "") });

/** @param {string} user @param {User[]} rows one for each set of brokers that agree @param {() => void} done */
function setLimits(user, rows, done) {
  const now = limitsOf(rows[0]);
  const placeholder = t("No limit");
  const count = (/** @type {string} */ value) => input({ type: "number", min: "1", value, placeholder });
  const inputs = { sendRate: input({ value: now.sendRate, placeholder }), connections: count(now.connections), topics: count(now.topics) };
  ask(t("Limits of {0}", user), [
    field("Send rate", inputs.sendRate, "Bytes a second, such as 10MB or 512KiB"),
    h("div", "row", field("Connections", inputs.connections), field("Topics it may create", inputs.topics)),
    h("p", "muted", t("Each limit counts at each replica group. An empty field sets no limit.")),
  ], "Save", async () => {
    // A limit that all brokers have already is left out, so somebody else's change of it stays.
    const changed = /** @type {(keyof typeof inputs)[]} */ (Object.keys(inputs))
      .filter((key) => rows.some((row) => limitsOf(row)[key] !== inputs[key].value.trim()))
      .map((key) => [key, inputs[key].value.trim() || "none"]);
    if (changed.length) await change("PATCH", path`/users/${user}`, Object.fromEntries(changed));
    done();
  });
}

/** @param {User} user */
const stateBadge = ({ enabled, rotating }) =>
  (enabled ? badge(rotating ? "rotating its secret" : "enabled", "good") : badge("disabled", "bad"));

/** @param {View} view @param {string} user */
function loginCard(view, user) {
  const [content, buttons] = [h("div"), h("div", "actions foot")];
  return card("Login", view.panel([content, buttons], async (get) => {
    const rows = /** @type {User[]} */ (await get("/users", { name: user }));
    fill(content, ...rows.map((row) => facts([["State", stateBadge(row)], ["Brokers", row.brokers.join(", ")]])));
    fill(buttons, action("New secret", () => replaceSecret(user, view.refresh)),
      rows.some(({ enabled }) => enabled) && action("Disable", () => setStatus(user, "Disable", view.refresh), "danger"),
      rows.some(({ enabled }) => !enabled) && action("Enable", () => setStatus(user, "Enable", view.refresh)));
  }));
}

/** @param {View} view @param {string} user */
function limitsCard(view, user) {
  const [content, buttons] = [h("div"), h("div", "foot")];
  const limit = (/** @type {number | null} */ value, show = number) => (value ? show(value) : t("No limit"));
  return card("Limits", view.panel([content, buttons], async (get) => {
    const rows = /** @type {User[]} */ (await get("/users", { name: user }));
    buttons.hidden = rows.every(({ type }) => type === "super");
    if (buttons.hidden) return fill(content, h("p", "empty", t("A super user has no limits.")));
    fill(content, ...rows.map(({ sendRate, connections, topics, brokers }) => facts([
      ["Send rate", limit(sendRate, (bytes) => `${rate(bytes ?? 0)}/s`)],
      ["Connections", limit(connections)],
      ["Topics it may create", limit(topics)],
      ["At each of", brokers.join(", ")],
    ])));
    fill(buttons, action("Set limits", () => setLimits(user, rows, view.refresh)));
  }));
}

/** @param {View} view */
export function usersPage(view) {
  /** @type {Table<User>} */
  const table = new Table([
    { title: "User", key: "user", kind: "name", cell: ({ user }) => link(path`/users/${user}`, user) },
    { title: "Type", key: "type", cell: ({ type }) => badge(type) },
    { title: "State", cell: stateBadge },
    { title: "Brokers", key: "brokers", kind: "wrap wide" },
  ], { empty: "No users.", search: "Search users" });
  return [
    heading(t("Users"), null, action("Create user", () => create(view.refresh), "primary")),
    !session.loginRequired && !session.user && warning(t("Access control is off: users and rights have no effect until it is enabled.")),
    card("", view.panel([table.element], async (get) => table.show(await get("/users")))),
  ];
}

/** @param {View} view @param {URLSearchParams} _ @param {string} user */
export function userPage(view, _, user) {
  const remove = () => confirmPlan("Delete user", ["DELETE", path`/users/${user}`], [
    { title: "User", key: "user", kind: "name" },
    { title: "Type", key: "type" },
    { title: "Brokers", key: "brokers", kind: "wrap" },
  ], () => go("/users"));
  /** @type {Table<Right>} */
  const table = new Table([
    { title: "Resource", key: "resource", kind: "wrap", cell: ({ resource }) => mono(resource) },
    { title: "Decision", key: "decision", cell: ({ decision }) => badge(decision, decision === "Deny" ? "bad" : "good") },
    { title: "Actions", key: "actions", kind: "wrap" },
    { title: "From addresses", kind: "wrap stacks", cell: ({ from }) => from.join(", ") || t("anywhere") },
    { title: "Brokers", key: "brokers", kind: "wrap wide" },
    { title: "", kind: "buttons", cell: (right) => action("Revoke", () => revoke(user, right, view.refresh), "danger") },
  ], { empty: "No entries. Without any, a normal user may do nothing; a super user needs none." });
  return [
    heading(user, ["/users", t("Users")], action("Delete", remove, "danger"), action("Grant", () => grant(user, view.refresh), "primary")),
    card("Rights", view.panel([table.element], async (get) => table.show(await get(path`/users/${user}/rights`)))),
    loginCard(view, user),
    limitsCard(view, user),
  ];
}
