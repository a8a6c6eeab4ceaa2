// Who uses what.

import { card } from "./dom.js";
import { bytes, number, rate } from "./format.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { heading, SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/**
 * @typedef {object} Usage
 * @property {string} user
 * @property {string} broker
 * @property {number} bytesPerSecond
 * @property {number} sendsPerSecond
 * @property {number} connections
 * @property {number} topics
 * @property {number} sentBytes
 * @property {number} waitedMillis
 * @property {number} refusals
 * @property {number | null} sendRateLimit
 * @property {number | null} connectionLimit
 * @property {number | null} topicLimit
 */

const ROWS_MAX = 1000;

/** @param {number} used @param {number | null} limit @param {(value: number) => string} show */
const within = (used, limit, show = number, showLimit = show) => (limit === null ? show(used) : `${show(used)} / ${showLimit(limit)}`);

/** @param {View} view */
export function usagePage(view) {
  /** @type {Table<Usage>} */
  const table = new Table([
    { title: "User or address", key: "user", kind: "name" },
    { title: "Broker", key: "broker", kind: "wide" },
    { title: "Sent per second", key: "bytesPerSecond", kind: "number",
      cell: ({ bytesPerSecond, sendRateLimit }) => within(Math.round(bytesPerSecond), sendRateLimit, bytes, rate) },
    { title: "Sends per second", key: "sendsPerSecond", kind: "number wide" },
    { title: "Connections", key: "connections", kind: "number", cell: (row) => within(row.connections, row.connectionLimit) },
    { title: "Topics created", key: "topics", kind: "number wide", cell: (row) => within(row.topics, row.topicLimit) },
    { title: "Sent in all", key: "sentBytes", kind: "number wide", cell: ({ sentBytes }) => bytes(sentBytes) },
    { title: "Waited", key: "waitedMillis", kind: "number wide", cell: ({ waitedMillis }) => t("{0} s", number(waitedMillis / 1000)) },
    { title: "Refused", key: "refusals", kind: "number wide" },
  ], { empty: "Nobody has used the cluster yet.", search: "Search users" });
  return [
    heading(t("Usage")),
    card("", view.panel([table.element], async (get) => table.show(await get("/usage", { max: ROWS_MAX })), SLOW_POLL_MS)),
  ];
}
