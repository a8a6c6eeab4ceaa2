// A broker's settings, and draining it.

import { call, path } from "./api.js";
import { ask, change, confirmPlan } from "./dialog.js";
import { action, badge, card, facts, field, fill, h, input, mono, select, withQuotations } from "./dom.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { go, heading } from "./view.js";

/** @import {Broker} from "./overview.js" */
/** @import {View} from "./view.js" */
/** @typedef {{key: string, value: string, inEffect?: string, meaning: string | null, unit: string | null,
 *   default: string | null, change: string | null}} Setting The last four are null at Apache's brokers. */

/** The bit of `brokerPermission` that allows sends. */
const WRITABLE = 2;

/** @param {Broker} broker */
const label = ({ broker, role, address }) => `${broker} (${t(role ?? "member")}, ${address})`;

/** The badge of each kind of change. @type {Record<string, [string, "" | "good" | "warn"]>} */
const CHANGES = { live: ["at once", "good"], restart: ["after a restart", "warn"], "startup only": ["only in the file", ""] };

/** @param {Setting} setting */
const effect = ({ change }) => change && badge(...(CHANGES[change] ?? ["unknown", ""]));

/** @param {Setting} setting */
const differs = (setting) => setting.default !== null && setting.value !== setting.default;

/** @param {string} value @param {string | null} unit */
const withUnit = (value, unit) => (unit && /^\d+$/.test(value) ? `${value} ${t(unit)}` : value);

/** @param {Setting} setting */
function valueOf({ value, inEffect, unit }) {
  const saved = withUnit(value, unit);
  return mono(inEffect === undefined ? saved : t("{0} ({1} after a restart)", withUnit(inEffect, unit), saved));
}

/** @param {Setting} setting */
const defaultOf = (setting) => setting.default !== null && mono(withUnit(setting.default, setting.unit));

/** @param {Setting} setting */
const meaningOf = ({ meaning }) => meaning && h("p", { className: "muted", lang: "en" }, ...withQuotations(meaning, mono));

/** Saves a setting. If the server's plan names a loss, it asks first, and returns false.
 * @param {string} address @param {string} pair `KEY=VALUE` @param {() => void} done */
async function save(address, pair, done) {
  const [route, params] = [path`/brokers/${address}/settings`, { settings: [pair] }];
  const { data, confirm } = await call("PATCH", route, { ...params, dryRun: true });
  if (data.every((/** @type {{loss: string | null}} */ row) => !row.loss)) {
    // A plan that is out of date, or that another node behind a balancer has made, is shown like any other.
    const isSaved = await change("PATCH", route, { ...params, confirm }).then(() => true, (error) => {
      if (!error.plan) throw error;
      return false;
    });
    if (isSaved) return done();
  }
  await confirmPlan("Change setting", ["PATCH", route, params], [
    { title: "Address", cell: (row) => mono(row.address) },
    { title: "Before", key: "old", kind: "wrap" },
    { title: "After", key: "new", kind: "wrap" },
  ], done);
  return false;
}

/** @param {Broker} broker @param {Setting} setting @param {() => void} done */
function edit(broker, setting, done) {
  const { key, value, unit } = setting;
  const next = input({ value });
  const known = facts([
    ["Broker", label(broker)],
    ["Current value", valueOf(setting)],
    ["Default", defaultOf(setting)],
    ["Takes effect", effect(setting)],
  ]);
  const entry = field("New value", next);
  if (unit) entry.append(h("small", "", t("Unit: {0}", t(unit))));
  const everywhere = input({ type: "checkbox" });
  ask(t("Change {0}", key), [meaningOf(setting), known, entry, field("At all brokers", everywhere)], "Save", () =>
    save(everywhere.checked ? "all" : broker.address, `${key}=${next.value}`, done));
}

/** @param {Broker} broker @param {boolean} isDrained @param {() => void} done */
function drainButton({ broker }, isDrained, done) {
  if (!isDrained) return action("Drain", () => confirmPlan("Drain", ["POST", path`/brokers/${broker}/drain`], [], done), "danger");
  const run = () => change("POST", path`/brokers/${broker}/undrain`).then(done);
  const outcome = h("p", "", t("Producers will send to {0} again.", broker));
  return action("Undrain", () => ask(t("{0}?", t("Undrain")), [outcome], "Undrain", run));
}

/** @param {View} view @param {URLSearchParams} params */
export function settingsPage(view, params) {
  /** @type {Broker} */
  let broker;
  const [chooser, drain] = [h("div"), h("div")];
  /** @type {Table<Setting & {searched: string}>} */
  const table = new Table([
    { title: "Key", key: "searched", kind: "wrap half", cell: (row) => h("div", "", h("strong", "", row.key), meaningOf(row)) },
    { title: "Value", key: "value", kind: "wrap", cell: (row) => (differs(row) ? h("b", "", valueOf(row) || "–") : valueOf(row)) },
    { title: "Default", kind: "wrap wide", cell: (row) => defaultOf(row) },
    { title: "Takes effect", key: "change", kind: "wide", cell: (row) => effect(row) },
    { title: "", kind: "buttons", cell: (row) => row.change !== "startup only" &&
      Object.assign(action("Change", () => edit(broker, row, view.refresh)), { ariaLabel: t("Change {0}", row.key) }) },
  ], { empty: "The broker reports no settings.", search: "Search settings" });
  return [heading(t("Settings"), null, chooser, drain), card("", view.panel([table.element], async (get) => {
    const brokers = /** @type {Broker[]} */ (await get("/brokers"));
    if (!brokers.length) throw new Error("no broker is registered");
    const address = params.get("broker") ?? brokers[0].address;
    const choice = select(brokers.map((each) => [each.address, label(each)]), null, String);
    choice.onchange = () => go(path`/settings?broker=${choice.value}`);
    fill(chooser, Object.assign(choice, { value: address, ariaLabel: t("Broker") }));
    const found = brokers.find((each) => each.address === address);
    if (!found) throw new Error(`no broker is registered at ${address}`);
    broker = found;
    const settings = /** @type {Setting[]} */ (await get(path`/brokers/${address}/settings`));
    const permission = settings.find(({ key }) => key === "brokerPermission");
    fill(drain, broker.id === 0 && permission && drainButton(broker, !(Number(permission.value) & WRITABLE), view.refresh));
    const rows = settings.map((setting) => ({ ...setting, searched: `${setting.key} ${setting.meaning ?? ""}` }));
    table.show(rows.toSorted((a, b) => Number(differs(b)) - Number(differs(a))));
  }))];
}
