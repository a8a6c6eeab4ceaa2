// The overview's alert and the other pages' banner, which name failed hosts and servers.
// A NameServer drops a dead broker from its routes, so lists omit its data without an error.

import { fill, h, link, mono } from "./dom.js";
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

/** Whether a check says that a whole host does not respond. The checks that it explains have its address as their `host`.
 * @param {Check} check */
const isHost = (check) => check.kind === "host";

/** Whether a check has a line in the alert and the banner. A host has one even if the cluster goes on without it.
 * @param {Check} check */
export const isAlarm = (check) => isHost(check) || (isOutage(check) && !check.host);

/** @param {Check} check */
const finding = ({ name, kind, address, sentences }) =>
  h("p", "", h("b", "", name ?? t(kind)), " ", mono(address), "\n", ...allWritten(sentences));

/** Fills `place` only if its text changes, which keeps the reader's selection.
 * @param {HTMLElement} place @param {HTMLElement[]} lines */
function update(place, lines) {
  if (place.textContent !== lines.map((line) => line.textContent).join("")) fill(place, ...lines);
}

function newFold() {
  const content = h("div", "findings");
  return { content, element: h("details", "", h("summary", "", t("Checks that this explains")), content) };
}

/** The red alert of the overview. Below a host, the checks that it explains are folded. */
export class OutageAlert {
  element = h("div", "failures");
  #shown = "";
  /** By host. They outlast the alert's lines, so an open fold stays open. @type {Map<string, ReturnType<typeof newFold>>} */
  #folds = new Map();

  /** @param {Check[]} checks */
  show(checks) {
    const alarms = checks.filter(isAlarm);
    this.#folds = new Map(alarms.filter(isHost).map(({ address }) => [address, this.#folds.get(address) ?? newFold()]));
    for (const [host, { content }] of this.#folds) update(content, checks.filter((check) => check.host === host).map(finding));

    // An unchanged alert stays in place, or screen readers would announce it at every poll.
    const said = JSON.stringify(alarms);
    if (said === this.#shown) return;
    this.#shown = said;
    const lines = alarms.flatMap((check) => [finding(check), isHost(check) && this.#folds.get(check.address)?.element]);
    fill(this.element, alarms.length > 0 && h("div", { className: "notice bad", role: "alert" }, h("div", "findings", ...lines)));
  }
}

/** Keeps `place` filled with the failed checks of the cluster.
 * @param {View} view @param {HTMLElement} place */
export function watchOutages(view, place) {
  let shown = "";
  fill(place);
  // The panel is not shown: if health cannot be read, each page has an error of its own.
  view.panel([], async (get) => {
    const failed = /** @type {Check[]} */ (await get("/health")).filter(isAlarm);
    // A host's sentences name it.
    const lines = failed.slice(0, NAMED_MAX)
      .map((check) => h("p", "", !isHost(check) && `${check.name ?? t(check.kind)}: `, ...allWritten(check.sentences)));
    if (failed.length > NAMED_MAX) lines.push(h("p", "", t("and {0} more", failed.length - NAMED_MAX)));
    const title = failed.some(isOutage)
      ? t("The cluster is not healthy, so this page may be incomplete")
      : t("A host does not respond, so this page may be slow or incomplete");
    const said = title + String(lines.map((line) => line.textContent));
    if (said === shown) return;
    shown = said;
    const text = h("div", "", h("strong", "", title), ...lines);
    fill(place, failed.length > 0 && h("div", { className: "notice bad", role: "alert" }, text, link("/", t("Details"))));
  }, OUTAGE_POLL_MS);
}
