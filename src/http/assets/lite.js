// The lite topics of a parent, on its page.

import { path } from "./api.js";
import { card, fill, h, link } from "./dom.js";
import { number } from "./format.js";
import { sentence, t } from "./language.js";
import { Table } from "./table.js";

/** @import {ApiError} from "./api.js" */
/** @import {Get} from "./view.js" */
/** @typedef {{name: string, broker: string, end: number, lastMessage: number, group: string | null, lag: number | null,
 *   inFlight: number | null, subscribers: string[]}} Lag */

/** The card is hidden for a topic of another type. */
export function liteCard() {
  const summary = h("p", "muted");
  /** @type {Table<Lag>} */
  const table = new Table([
    { title: "Name", key: "name", kind: "name" },
    { title: "Broker", key: "broker", kind: "wide" },
    { title: "End", key: "end", kind: "number wide" },
    { title: "Newest", key: "lastMessage", kind: "time wide" },
    { title: "Group", key: "group", kind: "name", cell: ({ group }) => group && link(path`/groups/${group}`, group) },
    { title: "Lag", key: "lag", kind: "number" },
    { title: "In flight", key: "inFlight", kind: "number wide" },
    { title: "Subscribers", key: "subscribers", kind: "wrap wide" },
  ], { empty: "No lite topics are listed." });
  const element = card("Lite topics", summary, table.element);
  /** @param {Get} get @param {string} topic @param {string | null} type */
  const show = async (get, topic, type) => {
    element.hidden = type !== "lite";
    if (element.hidden) return;
    /** @param {{names: number, lags: Lag[]}} found */
    const known = ({ names, lags }) => {
      fill(summary, t("{0} in all. The table has the largest lags.", number(names)));
      table.show(lags);
    };
    // Only masters know them, and the rest of the page works without one.
    /** @param {ApiError} error */
    const unknown = (error) => {
      fill(summary, sentence(error.message));
      table.show([]);
    };
    await get(path`/topics/${topic}/lite`).then(known, unknown);
  };
  return { element, show };
}
