// The banner that names failed servers. A NameServer drops a dead broker from its routes, so lists omit its data without an error.

import { fill, h, link, prose } from "./dom.js";
import { sentence, t } from "./language.js";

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
    const lines = failed.slice(0, NAMED_MAX).map(({ name, kind, what }) => `${name ?? t(kind)}: ${sentence(what)}`);
    if (failed.length > NAMED_MAX) lines.push(t("and {0} more", failed.length - NAMED_MAX));
    if (String(lines) === shown) return;
    shown = String(lines);
    const text = h("div", "", h("strong", "", t("The cluster is not healthy, so this page may be incomplete")),
      ...lines.map((line) => h("p", "", ...prose(line))));
    fill(place, failed.length > 0 && h("div", { className: "notice bad", role: "alert" }, text, link("/", t("Details"))));
  }, OUTAGE_POLL_MS);
}
