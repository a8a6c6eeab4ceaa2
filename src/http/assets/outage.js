// The banner that names failed servers. A NameServer drops a dead broker from its routes, so lists omit its data without an error.

import { fill, h, link } from "./dom.js";
import { t } from "./language.js";
import { allWritten } from "./sentence.js";

/** @import {Check} from "./overview.js" */
/** @import {View} from "./view.js" */

const OUTAGE_POLL_MS = 10_000;
const NAMED_MAX = 3;

/** Whether a check failed only because the user may not ask that server.
 * @param {Check} check */
export const isDenied = (check) => check.denied;

/** @param {Check} check */
export const isOutage = (check) => check.state === "FAILED" && !isDenied(check);

/** Keeps `place` filled with the failed checks of the cluster.
 * @param {View} view @param {HTMLElement} place */
export function watchOutages(view, place) {
  let shown = "";
  fill(place);
  // The panel is not shown: if health cannot be read, each page has an error of its own.
  view.panel([], async (get) => {
    const failed = /** @type {Check[]} */ (await get("/health")).filter(isOutage);
    const lines = failed.slice(0, NAMED_MAX)
      .map(({ name, kind, sentences }) => h("p", "", `${name ?? t(kind)}: `, ...allWritten(sentences)));
    if (failed.length > NAMED_MAX) lines.push(h("p", "", t("and {0} more", failed.length - NAMED_MAX)));
    const said = String(lines.map((line) => line.textContent));
    if (said === shown) return;
    shown = said;
    const text = h("div", "", h("strong", "", t("The cluster is not healthy, so this page may be incomplete")), ...lines);
    fill(place, failed.length > 0 && h("div", { className: "notice bad", role: "alert" }, text, link("/", t("Details"))));
  }, OUTAGE_POLL_MS);
}
