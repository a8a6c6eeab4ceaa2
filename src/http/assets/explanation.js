// Why a group is behind, at the top of its page.

import { path, query } from "./api.js";
import { fill, h, link, prose } from "./dom.js";
import { t } from "./language.js";
import { SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/** @typedef {{cause: string, what: string, evidence: string[], next: string, topic: string | null, queue: string | null,
 *   offset: number | null}} Finding */

/** The list of messages that begins with this one.
 * @param {string} topic @param {string} queue @param {number} offset */
export const messageAt = (topic, queue, offset) => `/messages${query({ topic, queue, start: `offset:${offset}` })}`;

/** @param {Finding} finding */
function notice({ cause, what, evidence, next, topic, queue, offset }) {
  const facts = h("ul", "", ...evidence.map((line) => h("li", "", ...prose(line))));
  const text = h("div", "", h("strong", "", ...prose(what)), facts, h("p", "", h("b", "", t("Next: ")), ...prose(next)));
  const message = topic && queue && offset !== null && link(messageAt(topic, queue, offset), t("Open the message"));
  return h("div", `notice ${cause === "unknown" ? "calm" : "warn"}`, text, message);
}

/** @param {View} view @param {string} group */
export function explanationPanel(view, group) {
  const place = h("div", "findings");
  let shown = "";
  return view.panel([place], async (get) => {
    // The rest of the page reports a group that cannot be read.
    /** @type {{summary: string, findings: Finding[]} | null} */
    const found = await get(path`/groups/${group}/explanation`).catch(() => null);
    if (JSON.stringify(found) === shown) return;
    shown = JSON.stringify(found);
    const isWell = found && !found.findings.length;
    fill(place, isWell && h("div", "notice good", h("strong", "", ...prose(found.summary))), ...(found?.findings ?? []).map(notice));
  }, SLOW_POLL_MS);
}
