// The overview: health, brokers, rates and lag.

import { path } from "./api.js";
import { Chart } from "./chart.js";
import { badge, card, fill, h, link, mono, tile } from "./dom.js";
import { bytes, number, sum } from "./format.js";
import { Table } from "./table.js";
import { heading, POLL_MS, SLOW_POLL_MS } from "./view.js";

/** @import {Group} from "./groups.js" */
/** @import {View} from "./view.js" */
/** @typedef {{state: string, kind: string, name: string | null, address: string, what: string}} Check */
/** @typedef {{cluster: string, broker: string, id: number, role: string, address: string, inSync: string | null,
 *   slaves: number | null, lag: string | null, version: string | null, state: string}} Broker */
/** @typedef {{broker: string, id: number, up: string, inPerSecond: number | null, outPerSecond: number | null,
 *   inToday: number | null, outToday: number | null, logBytes: number | null, diskRatio: number | null}} Stats */

const LAGGING_MAX = 5;

/** Messages a second between two polls. The brokers' own rates are averages that trail by ten seconds.
 * @param {Stats[]} now @param {Stats[]} before @param {number} seconds @param {"in" | "out"} way */
function rate(now, before, seconds, way) {
  return sum(now.filter((stats) => way === "out" || stats.id === 0), (stats) => {
    const old = before.find(({ broker, id }) => broker === stats.broker && id === stats.id);
    const count = (stats[`${way}Today`] ?? NaN) - (old?.[`${way}Today`] ?? NaN);
    return count >= 0 ? count / seconds : stats[`${way}PerSecond`];
  });
}

/** @param {View} view */
function ratesPanel(view) {
  const chart = new Chart("In", "Out");
  let before = { at: 0, stats: /** @type {Stats[]} */ ([]) };
  return view.panel([chart.element], async (get) => {
    const [stats, at] = [/** @type {Stats[]} */ (await get("/stats")), performance.now()];
    if (stats.every((each) => each.inToday === null)) throw new Error("no broker answers");
    const seconds = (at - before.at) / 1000;
    chart.add(rate(stats, before.stats, seconds, "in"), rate(stats, before.stats, seconds, "out"));
    before = { at, stats };
  }, POLL_MS);
}

/** @param {View} view */
function lagPanel(view) {
  const [chart, lagging] = [new Chart("All groups"), h("div", "chips")];
  return view.panel([chart.element, lagging], async (get) => {
    const groups = /** @type {Group[]} */ (await get("/groups"));
    chart.add(sum(groups, (group) => group.lag));
    const worst = groups.filter((group) => group.lag > 0).sort((a, b) => b.lag - a.lag).slice(0, LAGGING_MAX);
    fill(lagging, ...worst.map(({ group, lag }) => link(path`/groups/${group}`, `${group} · ${number(lag)}`)));
  }, SLOW_POLL_MS);
}

/** @param {number | null | undefined} ratio */
const disk = (ratio) => typeof ratio === "number" &&
  h("span", "", h("meter", { value: ratio, high: 0.85, optimum: 0, ariaLabel: "Disk used" }), ` ${Math.round(ratio * 100)}%`);

/** @param {View} view @param {(brokers: Broker[], stats: Stats[]) => void} report */
function brokersPanel(view, report) {
  /** @type {Table<Broker & Partial<Stats>>} */
  const table = new Table([
    { title: "Broker", key: "broker", cell: (row) => link(path`/settings?broker=${row.address}`, row.broker) },
    { title: "Role", key: "role", cell: (row) => badge(row.id ? `${row.role} ${row.id}` : row.role) },
    { title: "State", key: "state", cell: (row) => badge(row.state, row.state === "up" ? "good" : "bad") },
    { title: "Cluster", key: "cluster", kind: "wide" },
    { title: "Address", key: "address", kind: "wide", cell: (row) => mono(row.address) },
    { title: "In sync", kind: "wide", cell: (row) => row.slaves !== 0 && [row.inSync, row.lag].filter(Boolean).join(", lag ") },
    { title: "Uptime", kind: "wide", cell: (row) => row.state === "up" && row.up },
    { title: "Version", key: "version", kind: "wide" },
    { title: "Disk", key: "diskRatio", kind: "number wide", cell: (row) => disk(row.diskRatio) },
  ], { empty: "" });
  return view.panel([table.element], async (get) => {
    /** @type {[Broker[], Stats[]]} */
    const [brokers, stats] = await Promise.all([get("/brokers"), get("/stats")]).catch((error) => {
      report([], []);
      throw error;
    });
    report(brokers, stats);
    if (!brokers.length) throw new Error("no broker is registered");
    table.show(brokers.map((row) => ({ ...stats.find(({ broker, id }) => broker === row.broker && id === row.id), ...row })));
  }, SLOW_POLL_MS);
}

/** @param {View} view @param {HTMLElement} verdict */
function healthPanel(view, verdict) {
  const tone = (/** @type {string} */ state) => (state === "ok" ? "good" : state === "warning" ? "warn" : "bad");
  /** @type {Table<Check>} */
  const table = new Table([
    { title: "State", key: "state", cell: (row) => badge(row.state.toLowerCase(), tone(row.state)) },
    { title: "Server", key: "name", cell: (row) => row.name ?? row.kind },
    { title: "Address", key: "address", kind: "wide", cell: (row) => mono(row.address) },
    { title: "Details", key: "what", kind: "wrap" },
  ], { empty: "" });
  return view.panel([table.element], async (get) => {
    const checks = /** @type {Check[]} */ (await get("/health").catch((error) => {
      fill(verdict, badge("Health unknown", "bad"));
      throw error;
    }));
    const has = (/** @type {string} */ state) => checks.some((check) => check.state === state);
    fill(verdict, has("FAILED") ? badge("Not healthy", "bad") : has("warning") ? badge("Warnings", "warn") : badge("Healthy", "good"));
    table.show(checks);
  }, SLOW_POLL_MS);
}

/** @param {View} view */
export function overviewPage(view) {
  const [verdict, tiles] = [h("span", "verdict"), h("div", "tiles")];
  /** @param {Broker[]} brokers @param {Stats[]} stats */
  const summarize = (brokers, stats) => {
    const masters = stats.filter(({ id }) => id === 0);
    const known = (/** @type {string} */ text) => (brokers.length ? text : "–");
    fill(tiles,
      tile("Brokers up", known(`${brokers.filter(({ state }) => state === "up").length} of ${brokers.length}`)),
      tile("Messages in today", known(number(sum(masters, (each) => each.inToday)))),
      tile("Messages out today", known(number(sum(stats, (each) => each.outToday)))),
      tile("Commit logs", known(bytes(sum(masters, (each) => each.logBytes)))));
  };
  summarize([], []);
  return [
    heading("Overview", null, verdict),
    tiles,
    h("div", "columns", card("Messages per second", ratesPanel(view)), card("Consumer lag", lagPanel(view))),
    card("Brokers", brokersPanel(view, summarize)),
    card("Health", healthPanel(view, verdict)),
  ];
}
