// The overview: health, brokers, rates and lag.

import { path } from "./api.js";
import { Chart } from "./chart.js";
import { confirmPlan } from "./dialog.js";
import { action, badge, card, fill, h, link, mono, tile } from "./dom.js";
import { troubleCard } from "./explanation.js";
import { bytes, number, sum, time, version } from "./format.js";
import { sentence, t } from "./language.js";
import { isAlarm, isDenied, isOutage, OutageAlert } from "./outage.js";
import { allWritten } from "./sentence.js";
import { standbysCard } from "./standbys.js";
import { Table } from "./table.js";
import { heading, POLL_MS, SLOW_POLL_MS } from "./view.js";

/** @import {Group} from "./groups.js" */
/** @import {View} from "./view.js" */
/** @typedef {{state: string, kind: string, name: string | null, address: string, what: string, denied: boolean,
 *   host: string | null, sentences: import("./sentence.js").Sentence[]}} Check */
/** @typedef {{cluster: string, broker: string, id: number | null, role: string | null, address: string,
 *   memberId: number | null, epoch: number | null, inSync: string | null, isInSync: boolean | null, slaves: number | null,
 *   lag: string | null, version: string | null, state: string, drained: boolean | null}} Broker */
/** @typedef {{broker: string, id: number, address: string, up: string, upSeconds: number | null,
 *   inPerSecond: number | null, outPerSecond: number | null,
 *   inToday: number | null, outToday: number | null, logBytes: number | null, diskRatio: number | null,
 *   tierBytes: number | null, backupAgeMillis: number | null}} Stats */
/** @typedef {Pick<Broker, "broker" | "address" | "state"> & Partial<Broker & Omit<Stats, "id">> &
 *   {isFailing?: boolean, mayAct?: boolean}} BrokerRow */
/** @typedef {{broker: string, state: string, master: string | null, hosts: string[], vacated: string[],
 *   lacks: string[]}} ReplicaGroup */

const LAGGING_MAX = 5;
const NO_ACCESS = "no access";
/** @type {Map<string, "" | "good" | "warn">} */
const TONES = new Map([["up", "good"], ["joining", "warn"], [NO_ACCESS, ""]]);

/** Messages a second between two polls, from each process's own counter, since an election changes the ids. The brokers' own
 * rates are averages that trail by ten seconds, and so serve only where a counter cannot: at first, and when it has begun anew.
 * @param {Stats[]} now @param {Stats[]} before @param {number} seconds @param {"in" | "out"} way */
function rate(now, before, seconds, way) {
  return sum(now.filter((stats) => way === "out" || stats.id === 0), (stats) => {
    const old = before.find(({ address }) => address === stats.address);
    const count = (stats[`${way}Today`] ?? NaN) - (old?.[`${way}Today`] ?? NaN);
    // A new master's count jumps once, when it adds the day's earlier messages from its log.
    if (!before.length || count < 0 || (way === "in" && old?.inToday === 0) || old?.id !== stats.id) return stats[`${way}PerSecond`];
    return count / seconds || 0;
  });
}

/** @param {View} view */
function ratesPanel(view) {
  const chart = new Chart("In", "Out");
  let before = { at: 0, stats: /** @type {Stats[]} */ ([]) };
  const note = h("p", "muted foot", t("The topics' averages over the last minute."));
  return view.panel([chart.element, note], async (get) => {
    const [stats, at] = [/** @type {Stats[]} */ (await get("/stats")), performance.now()];
    chart.addPast((minute) => [minute.inPerSecond, minute.outPerSecond]);
    note.hidden = stats.some((each) => each.inToday !== null);
    if (!note.hidden) {
      const own = /** @type {{inPerSecond: number, outPerSecond: number}[]} */ (await get("/stats/topics"));
      return chart.add(sum(own, (topic) => topic.inPerSecond), sum(own, (topic) => topic.outPerSecond));
    }
    const seconds = (at - before.at) / 1000;
    chart.add(rate(stats, before.stats, seconds, "in"), rate(stats, before.stats, seconds, "out"));
    before = { at, stats };
  }, POLL_MS, { keepsContent: true });
}

/** @param {View} view */
function lagPanel(view) {
  const [chart, lagging] = [new Chart("All groups"), h("div", "chips")];
  return view.panel([chart.element, lagging], async (get) => {
    const groups = /** @type {Group[]} */ (await get("/groups"));
    chart.add(sum(groups, (group) => group.lag));
    chart.addPast((minute) => [minute.lag]);
    const worst = groups.filter((group) => group.lag > 0).sort((a, b) => b.lag - a.lag).slice(0, LAGGING_MAX);
    fill(lagging, ...worst.map(({ group, lag }) => link(path`/groups/${group}`, `${group} · ${number(lag)}`)));
  }, SLOW_POLL_MS, { keepsContent: true });
}

/** @param {number | null | undefined} ratio */
const disk = (ratio) => typeof ratio === "number" &&
  h("span", "", h("meter", { value: ratio, high: 0.85, optimum: 0, ariaLabel: t("Disk used") }), ` ${Math.round(ratio * 100)}%`);

/** The master has id 0 in the routes, and keeps its member id.
 * @param {BrokerRow} row */
function role({ role, id, memberId, epoch }) {
  if (!memberId) return role && h("span", "badge", id ? `${t(role)} ${id}` : t(role));
  return h("span", { title: t("Epoch {0}", epoch) }, h("span", "badge", `${t(role ?? "member")} ${memberId}`));
}

/** @param {BrokerRow} row */
function stateBadge({ state, drained, isFailing }) {
  if (state === "up" && drained) return badge("drained", "warn");
  return state === "up" && isFailing ? badge("failing", "bad") : badge(state, TONES.get(state) ?? "bad");
}

/** The button that a member of a group with failover has, if any.
 * @param {BrokerRow} row @param {() => void} done */
function memberAction({ broker, memberId: id, isInSync, state, mayAct }, done) {
  /** @param {string} verb @param {string} route */
  const offer = (verb, route) => action(verb, () => confirmPlan(verb, ["POST", route, { id }], [
    { title: "Broker", key: "broker" },
    { title: "Member", key: "id" },
    { title: "Address", cell: ({ address }) => mono(address) },
  ], done));
  if (!id || !mayAct) return null;
  if (state === "down") return offer("Forget", path`/brokers/${broker}/forget`);
  return isInSync && offer("Make master", path`/brokers/${broker}/promote`);
}

/** @param {() => void} refresh @returns {Table<BrokerRow>} */
function brokersTable(refresh) {
  return new Table([
    { title: "Broker", key: "broker", cell: (row) => link(path`/settings?broker=${row.address}`, row.broker) },
    { title: "Role", key: "role", cell: role },
    { title: "State", key: "state", cell: stateBadge },
    { title: "Cluster", key: "cluster", kind: "wide" },
    { title: "Address", key: "address", kind: "wide", cell: (row) => mono(row.address) },
    { title: "In sync", kind: "wide", cell: (row) =>
      row.slaves !== 0 && [row.inSync, row.lag].flatMap((text) => (text ? sentence(text) : [])).join(t(", lag ")) },
    { title: "Uptime", kind: "wide", cell: (row) => row.state === "up" && sentence(row.up ?? "") },
    { title: "Protocol", key: "version", kind: "wide", cell: (row) => version(row.version) },
    { title: "Disk", key: "diskRatio", kind: "number wide", cell: (row) => disk(row.diskRatio) },
    { title: "", kind: "buttons", cell: (row) => memberAction(row, refresh) },
  ], { empty: "" });
}

/** It is hidden while the cluster has one replica group, which the table of brokers shows.
 * @param {View} view */
function replicaGroupsCard(view) {
  /** @type {Table<ReplicaGroup>} */
  const table = new Table([
    { title: "Broker", key: "broker" },
    { title: "State", key: "state", cell: (row) => badge(row.state, row.state === "up" ? "good" : "bad") },
    { title: "Master on", key: "master", cell: (row) => row.master && mono(row.master) },
    { title: "Hosts", kind: "wide", cell: (row) =>
      mono(row.hosts.map((host) => (row.vacated.includes(host) ? t("{0} (vacated)", host) : host)).join(", ")) },
    { title: "Missed changes", kind: "wrap", cell: (row) => row.lacks.map((change) => sentence(change)).join(", ") },
  ], { empty: "" });
  const element = card("Replica groups", view.panel([table.element], async (get) => {
    const groups = /** @type {ReplicaGroup[]} */ (await get("/replica-groups"));
    table.show(groups);
    element.hidden = groups.length < 2;
  }, SLOW_POLL_MS));
  element.hidden = true;
  return element;
}

/** @param {Check[]} checks */
function verdictOf(checks) {
  if (checks.some(isOutage)) return badge("Not healthy", "bad");
  if (checks.some(isDenied)) return badge("Health unknown");
  return checks.some(({ state }) => state === "warning") ? badge("Warnings", "warn") : badge("Healthy", "good");
}

/** @returns {Table<Check>} */
function checksTable() {
  const tone = (/** @type {string} */ state) => (state === "ok" ? "good" : state === "warning" ? "warn" : "bad");
  return new Table([
    { title: "State", key: "state", cell: (row) => (isDenied(row) ? badge(NO_ACCESS) : badge(row.state.toLowerCase(), tone(row.state))) },
    { title: "Server", key: "name", cell: (row) => row.name ?? t(row.kind) },
    { title: "Address", key: "address", kind: "wide", cell: (row) => mono(row.address) },
    { title: "Details", key: "what", kind: "wrap long", cell: (row) => !isDenied(row) && h("span", "", ...allWritten(row.sentences)) },
  ], { empty: "" });
}

/** Failures and hosts that are down are an alert, and warnings a table below it. The other checks fold away.
 * @param {View} view @param {HTMLElement} verdict @param {(checks: Check[]) => void} report */
function healthPanel(view, verdict, report) {
  const [failures, warnings, others, count] = [new OutageAlert(), checksTable(), checksTable(), h("summary")];
  const folded = h("details", "", count, others.element);
  return view.panel([failures.element, warnings.element, folded], async (get) => {
    const checks = /** @type {Check[]} */ (await get("/health").catch((error) => {
      fill(verdict, badge("Health unknown", "bad"));
      throw error;
    }));
    fill(verdict, verdictOf(checks));
    failures.show(checks);

    const warned = checks.filter((check) => check.state === "warning" && !isAlarm(check) && !check.host);
    warnings.show(warned).hidden = warned.length === 0;

    const [passed, denied] = [checks.filter(({ state }) => state === "ok"), checks.filter(isDenied)];
    fill(count, t("Checks passed: {0}", passed.length), denied.length > 0 && ` · ${t("No access: {0}", denied.length)}`);
    others.show([...denied, ...passed]);
    folded.hidden = passed.length + denied.length === 0;
    report(checks);
  }, SLOW_POLL_MS);
}

/** Adds what only the health checks know: brokers that have died and are no longer registered, those that refuse the user, and
 * those whose host is down. The routes drop the members of such a host one by one, but they all read "down" from the start.
 * A broker that responds to the console is failing if its check fails, as when clients cannot reach it.
 * @param {BrokerRow[]} registered @param {Check[]} checks @returns {BrokerRow[]} */
function withHealth(registered, checks) {
  const denied = new Set(checks.filter(isDenied).map(({ address }) => address));
  const failed = new Set(checks.filter((check) => check.kind === "broker" && isOutage(check)).map(({ address }) => address));
  // A user who may not even read a broker's state may not change its role.
  const mayAct = denied.size === 0 && registered.every(({ state }) => state !== NO_ACCESS);
  const onDownHost = new Set(checks.filter(({ host }) => host).map(({ address }) => address));
  /** @param {BrokerRow} row */
  const stateOf = ({ address, state }) => {
    if (denied.has(address)) return NO_ACCESS;
    return state !== "up" && onDownHost.has(address) ? "down" : state;
  };
  // A replica group whose members have all unregistered has only a check of its own.
  const isLost = (/** @type {Check} */ { kind, name, address }) => (kind === "broker"
    ? registered.every((row) => row.address !== address)
    : kind === "replicas" && !checks.some((check) => check.kind === "broker" && check.name === name));
  const lost = checks.filter((check) => isOutage(check) && isLost(check));
  return [
    ...registered.map((row) => ({ ...row, state: stateOf(row), isFailing: failed.has(row.address), mayAct })),
    ...lost.map(({ name, address }) => ({ broker: name ?? address, address, state: "down" })),
  ];
}

/** The age is that of the master whose backup is furthest behind.
 * @param {BrokerRow[]} masters Those that have a bucket. */
function bucketTiles(masters) {
  const ages = masters.flatMap((row) => row.backupAgeMillis ?? []);
  return masters.length === 0 ? [] : [
    tile("In the bucket", bytes(sum(masters, (row) => row.tierBytes ?? 0))),
    tile("Backup age", ages.length ? t("{0} s", number(Math.max(...ages) / 1000)) : "–"),
  ];
}

/** Why the count of deliveries is too low, if it is: each broker counts them for itself, in memory.
 * @param {BrokerRow[]} rows */
function gapOfToday(rows) {
  if (rows.some(({ state }) => state !== "up")) return t("without brokers that are down");
  const started = Date.now() - 1000 * Math.min(...rows.map((row) => row.upSeconds ?? Infinity));
  return started > new Date().setHours(0, 0, 0, 0) && t("complete since {0}", time(started).slice(11, 16));
}

/** The size of each replica group's log: its master's, or without one its longest copy.
 * @param {BrokerRow[]} up */
function logSizes(up) {
  const size = (/** @type {BrokerRow} */ { broker }) => {
    const members = up.filter((row) => row.broker === broker);
    return members.find(({ id }) => id === 0)?.logBytes ?? Math.max(...members.map((row) => row.logBytes ?? 0));
  };
  return [...new Map(up.map((row) => [row.broker, size(row)])).values()];
}

/** @param {BrokerRow[]} rows */
function summary(rows) {
  const up = rows.filter(({ state }) => state === "up");
  const masters = up.filter(({ id }) => id === 0);
  const isCounted = rows.length > 0 && rows.every(({ state }) => state !== NO_ACCESS);
  const known = (/** @type {string} */ text) => (up.length ? text : "–");
  const working = up.filter((row) => !row.isFailing).length;
  const gap = isCounted && up.length > 0 && gapOfToday(rows);
  return [
    tile("Brokers up", isCounted ? h("b", working < rows.length ? "bad" : "", t("{0} of {1}", working, rows.length)) : "–"),
    tile("Messages in today", masters.length ? number(sum(masters, (row) => row.inToday ?? 0)) : "–",
      isCounted && rows.some(({ broker }) => !masters.some((master) => master.broker === broker)) && t("without brokers that are down")),
    tile("Messages out today", known(number(sum(up, (row) => row.outToday ?? 0))), gap),
    tile("Commit logs", known(bytes(sum(logSizes(up), (size) => size)))),
    ...bucketTiles(masters.filter((row) => typeof row.tierBytes === "number")),
  ];
}

/** @param {View} view */
export function overviewPage(view) {
  const [verdict, tiles, table] = [h("span", "verdict"), h("div", "tiles", ...summary([])), brokersTable(view.refresh)];
  /** @type {BrokerRow[] | null} */
  let registered = null;
  /** @type {Check[]} */
  let checks = [];
  const showBrokers = () => {
    const rows = registered ? withHealth(registered, checks) : [];
    table.show(rows);
    fill(tiles, ...summary(rows));
  };
  const brokersPanel = view.panel([table.element], async (get) => {
    /** @type {[Broker[], Stats[]]} */
    const [brokers, stats] = await Promise.all([get("/brokers"), get("/stats")]).catch((error) => {
      registered = null;
      showBrokers();
      throw error;
    });
    registered = brokers.map((row) => ({ ...stats.find(({ address }) => address === row.address), ...row }));
    showBrokers();
    if (!brokers.length) throw new Error("no broker is registered");
  }, SLOW_POLL_MS);
  const charts = h("div", "columns", card("Messages per second", ratesPanel(view)), card("Consumer lag", lagPanel(view)));
  const ofBrokers = [charts, troubleCard(view), replicaGroupsCard(view), card("Brokers", brokersPanel)];
  return [
    heading(t("Overview"), null, verdict),
    tiles,
    card("Health", healthPanel(view, verdict, (latest) => {
      checks = latest;
      showBrokers();
    })),
    // A standby knows nothing but its own lag.
    standbysCard(view, () => [tiles, ...ofBrokers].forEach((element) => element.remove())),
    ...ofBrokers,
  ];
}
