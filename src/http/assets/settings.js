// A broker's settings, and draining it.

import { path } from "./api.js";
import { ask, change, confirmPlan } from "./dialog.js";
import { action, card, facts, field, fill, h, input, mono, select } from "./dom.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { go, heading } from "./view.js";

/** @import {Broker} from "./overview.js" */
/** @import {View} from "./view.js" */
/** @typedef {{key: string, value: string, inEffect?: string}} Setting */

/** The bit of `brokerPermission` that allows sends. */
const WRITABLE = 2;

/** @param {Broker} broker */
const label = ({ broker, role, address }) => `${broker} (${t(role ?? "member")}, ${address})`;

/** @param {Broker} broker @param {Setting} setting @param {() => void} done */
function edit(broker, { key, value }, done) {
  const next = input({ value });
  ask(t("Change {0}", key), [facts([["Broker", label(broker)], ["Current value", mono(value)]]), field("New value", next)], "Save",
    () => change("PATCH", path`/brokers/${broker.address}/settings`, { settings: [`${key}=${next.value}`] }).then(done));
}

/** @param {Broker} broker @param {boolean} isDrained @param {() => void} done */
function drainButton({ broker }, isDrained, done) {
  if (!isDrained) return action("Drain", () => confirmPlan("Drain", ["POST", path`/brokers/${broker}/drain`], [], done), "danger");
  const run = () => change("POST", path`/brokers/${broker}/undrain`).then(done);
  const effect = h("p", "", t("Producers will send to {0} again.", broker));
  return action("Undrain", () => ask(t("{0}?", t("Undrain")), [effect], "Undrain", run));
}

/** @param {View} view @param {URLSearchParams} params */
export function settingsPage(view, params) {
  /** @type {Broker} */
  let broker;
  const [chooser, drain] = [h("div"), h("div")];
  /** @type {Table<Setting>} */
  const table = new Table([
    { title: "Key", key: "key", kind: "wrap half" },
    { title: "Value", key: "value", kind: "wrap", cell: ({ value, inEffect }) =>
      mono(inEffect === undefined ? value : t("{0} ({1} after a restart)", inEffect, value)) },
    { title: "", kind: "buttons", cell: (row) =>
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
    table.show(settings);
  }))];
}
