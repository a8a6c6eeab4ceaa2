// A broker's settings, and draining it.

import { path } from "./api.js";
import { ask, change } from "./dialog.js";
import { action, card, facts, field, fill, h, input, mono, select } from "./dom.js";
import { Table } from "./table.js";
import { go, heading } from "./view.js";

/** @import {Broker} from "./overview.js" */
/** @import {View} from "./view.js" */
/** @typedef {{key: string, value: string}} Setting */

/** The bit of `brokerPermission` that allows sends. */
const WRITABLE = 2;

/** @param {Broker} broker */
const label = ({ broker, role, address }) => `${broker} (${role}, ${address})`;

/** @param {Broker} broker @param {Setting} setting @param {() => void} done */
function edit(broker, { key, value }, done) {
  const next = input({ value });
  ask(`Change ${key}`, [facts([["Broker", label(broker)], ["Current value", mono(value)]]), field("New value", next)], "Save",
    () => change("PATCH", path`/brokers/${broker.address}/settings`, { settings: [`${key}=${next.value}`] }).then(done));
}

/** @param {Broker} broker @param {boolean} isDrained @param {() => void} done */
function drainButton({ broker }, isDrained, done) {
  const [verb, effect] = isDrained
    ? ["Undrain", `Producers will send to ${broker} again.`]
    : ["Drain", `Producers will stop sending to ${broker}; consumers keep reading. Sends fail for topics that no other broker has.`];
  const run = () => change("POST", path`/brokers/${broker}/${verb.toLowerCase()}`).then(done);
  return action(verb, () => ask(`${verb} ${broker}?`, [h("p", "", effect)], verb, run, !isDrained), isDrained ? "" : "danger");
}

/** @param {View} view @param {URLSearchParams} params */
export function settingsPage(view, params) {
  /** @type {Broker} */
  let broker;
  const [chooser, drain] = [h("div"), h("div")];
  /** @type {Table<Setting>} */
  const table = new Table([
    { title: "Key", key: "key", kind: "wrap half" },
    { title: "Value", key: "value", kind: "wrap", cell: ({ value }) => mono(value) },
    { title: "", kind: "buttons", cell: (row) =>
      Object.assign(action("Change", () => edit(broker, row, view.refresh)), { ariaLabel: `Change ${row.key}` }) },
  ], { empty: "The broker reports no settings.", search: "Search settings" });
  return [heading("Settings", null, chooser, drain), card("", view.panel([table.element], async (get) => {
    const brokers = /** @type {Broker[]} */ (await get("/brokers"));
    if (!brokers.length) throw new Error("no broker is registered");
    const address = params.get("broker") ?? brokers[0].address;
    const choice = select(brokers.map((each) => [each.address, label(each)]));
    choice.onchange = () => go(path`/settings?broker=${choice.value}`);
    fill(chooser, Object.assign(choice, { value: address, ariaLabel: "Broker" }));
    const found = brokers.find((each) => each.address === address);
    if (!found) throw new Error(`no broker is registered at ${address}`);
    broker = found;
    const settings = /** @type {Setting[]} */ (await get(path`/brokers/${address}/settings`));
    const permission = settings.find(({ key }) => key === "brokerPermission");
    fill(drain, broker.id === 0 && permission && drainButton(broker, !(Number(permission.value) & WRITABLE), view.refresh));
    table.show(settings);
  }))];
}
