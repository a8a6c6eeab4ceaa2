// Dead letters: the groups that have some, and those of one group.

import { path } from "./api.js";
import { LISTED_BYTES, preview } from "./body.js";
import { ask, confirmPlan } from "./dialog.js";
import { action, badge, card, field, h, input, link, mono } from "./dom.js";
import { number } from "./format.js";
import { messageColumns } from "./message.js";
import { Table } from "./table.js";
import { heading, SLOW_POLL_MS } from "./view.js";

/** @import {Params} from "./api.js" */
/** @import {Message} from "./message.js" */
/** @import {View} from "./view.js" */

/** The most dead letters that are redriven at once: a plan lists them all. */
const LETTERS_MAX = 1000;
const LISTED = 100;

/** @param {string} group @param {Params} params @param {() => void} done */
const redrive = (group, params, done) =>
  confirmPlan("Redrive", ["POST", path`/dead-letters/${group}/redrive`, { ...params, bodyMax: LISTED_BYTES }], [
    { title: "Stored", key: "stored", kind: "time wide" },
    { title: "Topic", key: "topic" },
    { title: "Body", kind: "clip", cell: ({ body, bodyTruncated }) => mono(preview({ body, bodyTruncated })) },
  ], done);

/** @param {string} group @param {Params} filter @param {() => void} done */
function redriveMany(group, filter, done) {
  const toTopic = input({ placeholder: "The group's retry topic" });
  const max = input({ type: "number", min: "1", max: String(LETTERS_MAX), required: true, value: String(LISTED) });
  const again = input({ type: "checkbox" });
  const choice = Object.values(filter).some(Boolean)
    ? h("p", "", "Redrives the dead letters that match the filter, including those redriven before.")
    : field("Include those redriven before", again);
  ask(`Redrive for ${group}`, [field("At most", max), field("Send to topic", toTopic), choice], "Preview", async () => {
    await redrive(group, { ...filter, max: max.valueAsNumber, toTopic: toTopic.value, again: again.checked }, done);
    return false;
  });
}

/** @param {View} view */
export function deadLettersPage(view) {
  /** @type {Table<{group: string, messages: number, new: number, newest: number | null}>} */
  const table = new Table([
    { title: "Group", key: "group", kind: "wrap", cell: ({ group }) => link(path`/dead-letters/${group}`, group) },
    { title: "Messages", key: "messages", kind: "number" },
    { title: "Not redriven", key: "new", kind: "number", cell: (row) => badge(number(row.new), row.new ? "warn" : "") },
    { title: "Newest", key: "newest", kind: "time wide" },
  ], { empty: "No dead letters. A message lands here when a group has failed all its retries.", search: "Search groups" });
  return [
    heading("Dead letters"),
    card("", view.panel([table.element], async (get) => table.show(await get("/dead-letters")), SLOW_POLL_MS)),
  ];
}

/** @param {View} view @param {URLSearchParams} _ @param {string} group */
export function groupDeadLettersPage(view, _, group) {
  const [topic, key, tag, contains] = [input(), input(), input(), input({ type: "search" })];
  /** @type {Params} */
  let filter = {};
  const form = h("form", "search", h("div", "row", field("Body contains", contains), field("Topic", topic), field("Key", key),
    field("Tag", tag), h("button", "", "Filter")));
  form.onsubmit = (event) => {
    event.preventDefault();
    filter = { topic: topic.value, key: key.value, tag: tag.value, contains: contains.value };
    view.refresh();
  };
  const [stored, , , ...rest] = messageColumns(`%DLQ%${group}`);
  /** @type {Table<Message>} */
  const table = new Table([
    stored,
    { title: "Topic", key: "topic", kind: "wide" },
    ...rest,
    { title: "", kind: "buttons", cell: ({ offsetId }) => action("Redrive", () => redrive(group, { id: offsetId }, view.refresh)) },
  ], { empty: "No dead letters match." });
  const more = h("p", "muted foot", `These are the oldest ${LISTED}. Filter to see others.`);
  return [
    heading(group, ["/dead-letters", "Dead letters"], action("Redrive…", () => redriveMany(group, filter, view.refresh), "primary")),
    card("", form),
    card("", view.panel([table.element, more], async (get) => {
      const letters = await get(path`/dead-letters/${group}`, { ...filter, max: LISTED, bodyMax: LISTED_BYTES });
      more.hidden = letters.length < LISTED;
      table.show(letters);
    })),
  ];
}
