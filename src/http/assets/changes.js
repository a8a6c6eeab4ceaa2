// Who has changed what.

import { modal } from "./dialog.js";
import { badge, card, facts, h, mono, opener } from "./dom.js";
import { time } from "./format.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { heading, SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/**
 * @typedef {object} Change
 * @property {number} time
 * @property {string} broker
 * @property {string | null} user
 * @property {string} address
 * @property {string} request
 * @property {string} kind
 * @property {string} name
 * @property {string | null} topic
 * @property {string} what
 * @property {string | null} error
 * @property {Record<string, string>} old
 * @property {Record<string, string>} new
 */

const ROWS_MAX = 1000;

/** @param {Change} change */
const subject = ({ name, topic }) => (topic ? `${name} · ${topic}` : name);

/** @param {Change} change */
function open(change) {
  /** @type {Table<{field: string, old?: string, new?: string}>} */
  const table = new Table([
    { title: change.kind === "offsets" ? "Queue" : "Field", key: "field", kind: "wrap" },
    { title: "Before", key: "old", kind: "wrap" },
    { title: "After", key: "new", kind: "wrap" },
  ], { empty: "Nothing has changed." });
  const fields = Object.keys({ ...change.old, ...change.new });
  table.show(fields.map((field) => ({ field, old: change.old[field], new: change.new[field] })));
  modal(subject(change), h("div", "stack", facts([
    ["Time", time(change.time)],
    ["User", change.user ?? "–"],
    ["Address", change.address],
    ["Request", mono(change.request)],
    ["Outcome", change.error ?? t("succeeded")],
  ]), table.element), "plan");
}

/** @param {Change} change */
function summary({ what, error }) {
  if (error !== null) return badge("failed", "bad");
  return ["created", "deleted", "nothing"].includes(what) ? t(what) : what;
}

/** @param {View} view */
export function changesPage(view) {
  /** @type {Table<Change>} */
  const table = new Table([
    { title: "Time", key: "time", kind: "time" },
    { title: "User", key: "user", kind: "wrap" },
    { title: "Address", key: "address", kind: "wide" },
    { title: "Broker", key: "broker", kind: "wide" },
    { title: "Type", key: "kind", kind: "wide", cell: ({ kind }) => badge(kind) },
    { title: "Name", key: "name", kind: "wrap", cell: (change) => opener(subject(change), () => open(change)) },
    { title: "Outcome", key: "what", kind: "wrap", cell: summary },
  ], { empty: "No changes are recorded.", search: "Search changes" });
  const load = async (/** @type {import("./view.js").Get} */ get) => table.show((await get("/changes", { last: ROWS_MAX })).reverse());
  return [heading(t("Changes")), card("", view.panel([table.element], load, SLOW_POLL_MS))];
}
