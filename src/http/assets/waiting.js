// A topic's delayed and timed messages that are not due yet.

import { path, query } from "./api.js";
import { h, link, opener, tile } from "./dom.js";
import { cut, number, time } from "./format.js";
import { t } from "./language.js";
import { openMessage } from "./message.js";
import { Table } from "./table.js";

/** @import {View} from "./view.js" */
/** @typedef {{waiting: number | null, nextDue: number | null, halfMessages: number | null}} Counts Null if a broker does not say. */
/** @typedef {{due: number | null, broker: string, id: string, offsetId: string, tag: string | null, keys: string[]}} Waiting */

/** The mode of the page of messages that lists them. */
export const WAITING_MODE = "Waiting";

/** Their number, as a link to their list.
 * @param {string} topic @param {number | null} count */
export const waitingLink = (topic, count) =>
  (count ? link(`/messages${query({ topic, mode: WAITING_MODE })}`, number(count)) : number(count));

/** A tile for each kind of message that the topic has outside its queues.
 * @param {string} topic @param {Counts} counts */
export const waitingTiles = (topic, { waiting, nextDue, halfMessages }) => [
  Boolean(waiting) && tile("Waiting", waitingLink(topic, waiting), t("next due {0}", time(nextDue))),
  Boolean(halfMessages) && tile("In open transactions", link("/transactions", number(halfMessages))),
];

/** @param {View} view @param {string} topic */
export function waitingPanel(view, topic) {
  /** @type {Table<Waiting>} */
  const table = new Table([
    { title: "Due", key: "due", kind: "time" },
    { title: "Broker", key: "broker", kind: "wide" },
    { title: "Tag", key: "tag", kind: "wide", cell: ({ tag }) => tag && h("span", "badge", cut(tag, 16)) },
    { title: "Keys", key: "keys", kind: "wide", cell: ({ keys }) => cut(keys.join(" "), 24) },
    { title: "Id", key: "id", kind: "clip", cell: ({ id, offsetId }) => opener(id, () => openMessage(offsetId, topic)) },
  ], { empty: "No delayed messages are waiting.", search: "Filter these messages" });
  return view.panel([table.element], async (get) => table.show(await get(path`/topics/${topic}/waiting`)));
}
