// The messages that a consumer group has missed, on its page.

import { path } from "./api.js";
import { confirmPlan } from "./dialog.js";
import { action, card, h, link } from "./dom.js";
import { messageAt } from "./explanation.js";
import { number } from "./format.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { SLOW_POLL_MS } from "./view.js";

/** @import {Column} from "./table.js" */
/** @import {View} from "./view.js" */
/** @typedef {{topic: string, broker: string, queue: number | null, liteTopic: string | null, from: number, to: number,
 *   count: number, cause: string, time: number}} MissedRange */

/** @type {Record<string, string>} */
const CAUSES = {
  retention: "Deleted by retention",
  removedQueue: "The queue was removed",
  refusedSendBack: "A retry was refused",
  notFollowed: "A client did not follow the broker",
  lateStart: "The group's start arrived late",
  seek: "A pull consumer jumped",
};

/** @param {MissedRange} row */
const queueOf = ({ broker, queue, liteTopic }) => `${broker}/${queue ?? liteTopic ?? "*"}`;

/** @param {MissedRange} row */
const isStored = ({ cause }) => cause !== "retention";

/** It links to the messages, unless the page of messages cannot read them.
 * @param {MissedRange} row */
const firstOffset = (row) =>
  isStored(row) && row.cause !== "removedQueue" ? link(messageAt(row.topic, queueOf(row), row.from), number(row.from)) : number(row.from);

/** @param {Column<MissedRange>["cell"]} [from] the cell of the first offset @returns {Column<MissedRange>[]} */
const columns = (from) => [
  { title: "Topic", key: "topic", kind: "wrap" },
  { title: "Queue", cell: queueOf },
  { title: "From", key: "from", kind: "number wide", cell: from },
  { title: "To", key: "to", kind: "number wide" },
  { title: "Messages", key: "count", kind: "number" },
  { title: "Cause", key: "cause", kind: "wrap", cell: ({ cause }) => t(CAUSES[cause] ?? cause) },
];

/** It is hidden while no missed message is known.
 * @param {View} view @param {string} group */
export function missedCard(view, group) {
  /** @type {MissedRange[]} */
  let ranges = [];
  const table = new Table([
    ...columns(firstOffset),
    { title: "Time", key: "time", kind: "time wide" },
  ], { empty: "" });
  const redeliver = action("Redeliver", () => {
    const cause = [...new Set(ranges.filter(isStored).map((row) => row.cause))];
    return confirmPlan("Redeliver", ["POST", path`/groups/${group}/missed/redeliver`, { cause }], columns(), view.refresh);
  }, "primary");
  const dismiss = action("Dismiss all", () =>
    confirmPlan("Dismiss all", ["POST", path`/groups/${group}/missed/dismiss`], columns(), view.refresh), "danger");
  const actions = h("div", "actions foot", dismiss, redeliver);
  const section = Object.assign(card("Missed messages", view.panel([table.element, actions], async (get) => {
    // The rest of the page reports a group or a master that cannot be read.
    ranges = await get(path`/groups/${group}/missed`, { partial: true }).catch(() => ranges);
    section.hidden = !ranges.length;
    redeliver.hidden = !ranges.some(isStored);
    table.show(ranges);
  }, SLOW_POLL_MS)), { hidden: true });
  return section;
}
