// Transactions that are neither committed nor rolled back.

import { path } from "./api.js";
import { confirmPlan } from "./dialog.js";
import { action, badge, card, fill, h, mono, opener } from "./dom.js";
import { t } from "./language.js";
import { contentCards, drawer } from "./message.js";
import { Table } from "./table.js";
import { heading, SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/** @typedef {{state: string, group: string | null, id: string, topic: string | null, keys: string[], asked: number,
 *   sent: number}} Transaction */

/** @param {string} id */
const open = (id) => drawer("Half message", (view) => {
  const place = h("div", "stack");
  return view.panel([place], async (get) => fill(place, ...contentCards(await get(path`/transactions/${id}`))));
});

/** @param {string} verb @param {string} route @param {() => void} done */
const end = (verb, route, done) => confirmPlan(verb, ["POST", route], [
  { title: "Id", kind: "wrap", cell: ({ id }) => mono(id) },
  { title: "Topic", key: "topic", kind: "name" },
  { title: "Keys", key: "keys", kind: "wrap" },
  { title: "Producer group", key: "group", kind: "name" },
], done);

/** @param {View} view */
export function transactionsPage(view) {
  /** @type {Table<Transaction>} */
  const table = new Table([
    { title: "Id", key: "id", kind: "clip", cell: ({ id }) => opener(id, () => open(id)) },
    { title: "State", key: "state", cell: ({ state }) => badge(state, state === "open" ? "warn" : "bad") },
    { title: "Topic", key: "topic", kind: "wide name" },
    { title: "Keys", key: "keys", kind: "wide wrap" },
    { title: "Producer group", key: "group", kind: "wide name" },
    { title: "Checks", key: "asked", kind: "number wide" },
    { title: "Sent", key: "sent", kind: "time wide" },
    { title: "", kind: "buttons", cell: ({ id }) => h("div", "",
      action("Commit", () => end("Commit", path`/transactions/${id}/commit`, view.refresh)),
      action("Roll back", () => end("Roll back", path`/transactions/${id}/rollback`, view.refresh), "danger")) },
  ], { empty: "No open transactions.", search: "Search transactions" });
  return [
    heading(t("Transactions")),
    card("", view.panel([table.element], async (get) => table.show(await get("/transactions")), SLOW_POLL_MS)),
  ];
}
