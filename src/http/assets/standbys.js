// The overview's table of standbys.

import { path } from "./api.js";
import { confirmPlan } from "./dialog.js";
import { action, badge, card } from "./dom.js";
import { bytes, number } from "./format.js";
import { sentence, t } from "./language.js";
import { Table } from "./table.js";
import { SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/** @typedef {{standby: string, broker: string, state: string, behindMillis: number | null, behindBytes: number | null,
 *   offsetsBehindMillis: number | null, isLocal: boolean, trouble: string | null}} StandbyCopy */

/** @param {number | null} millis */
const seconds = (millis) => (millis === null ? "–" : t("{0} s", number(millis / 1000)));

/** @param {StandbyCopy} row @param {() => void} done */
function forgetButton({ standby, state, isLocal }, done) {
  const columns = [{ title: "Standby", key: "standby" }, { title: "Broker", key: "broker" }];
  return state === "silent" && !isLocal &&
    action("Forget", () => confirmPlan("Forget", ["DELETE", path`/standbys/${standby}`], columns, done));
}

/** It is hidden while there is no standby. `onLocal` is called if this console is a standby's own.
 * @param {View} view @param {() => void} onLocal */
export function standbysCard(view, onLocal) {
  /** @type {Table<StandbyCopy>} */
  const table = new Table([
    { title: "Standby", key: "standby" },
    { title: "Broker", key: "broker" },
    { title: "State", key: "state", cell: (row) => badge(row.state, row.state === "copying" ? "good" : "warn") },
    { title: "Messages behind", kind: "number", cell: (row) => seconds(row.behindMillis) },
    { title: "Log behind", kind: "number", cell: (row) => (row.behindBytes === null ? "–" : bytes(row.behindBytes)) },
    { title: "Offsets behind", kind: "number wide", cell: (row) => seconds(row.offsetsBehindMillis) },
    { title: "Details", kind: "wrap", cell: (row) => row.trouble && sentence(row.trouble) },
    { title: "", kind: "buttons", cell: (row) => forgetButton(row, view.refresh) },
  ], { empty: "" });
  const element = card("Standbys", view.panel([table.element], async (get) => {
    const copies = /** @type {StandbyCopy[]} */ (await get("/standbys"));
    table.show(copies);
    element.hidden = copies.length === 0;
    if (copies.some(({ isLocal }) => isLocal)) onLocal();
  }, SLOW_POLL_MS));
  element.hidden = true;
  return element;
}
