// A live line chart: the masters' samples of the last hour, then the values that the page has polled.

import { ApiError, call } from "./api.js";
import { fill, h } from "./dom.js";
import { number, short, time } from "./format.js";
import { t } from "./language.js";

/** @typedef {{at: number, inPerSecond: number | null, outPerSecond: number | null, lag: number, isPartial: boolean}} Minute */

const [WIDTH, HEIGHT] = [600, 100];
const [SPAN_MIN_MS, SPAN_MAX_MS] = [30_000, 3_600_000];

/** @param {string} tag @param {Record<string, string>} attributes */
function svg(tag, attributes) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

/** The top of an axis: a round number whose half is whole.
 * @param {number} highest */
function ceiling(highest) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(highest, 2)));
  return unit * ([2, 4, 6, 8].find((step) => step * unit >= highest) ?? 10);
}

export class Chart {
  /** @type {{at: number, values: number[]}[]} */
  #samples = [];
  /** Where the pointer is, from 0 at the left to 1 at the right. @type {number | null} */
  #pointer = null;
  #hasAskedForPast = false;
  /** The time of the newest sample that lacks a replica group. */
  #partialUntil = 0;
  #names;
  #plot = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img" });
  #legend = h("div", "legend");
  #yAxis = h("div", "y");
  #xAxis = h("div", "x");
  #caveat = h("small", { className: "caveat", hidden: true });

  /** @param {string[]} names one for each line, at most two */
  constructor(...names) {
    this.#names = names.map((name) => t(name));
    this.#plot.ariaLabel = t("{0} over time", this.#names.join(t(" and ")));
    this.#plot.onpointermove = this.#plot.onpointerleave = (event) => {
      const { left, width } = this.#plot.getBoundingClientRect();
      this.#pointer = event.type === "pointermove" ? (event.clientX - left) / width : null;
      this.#draw();
    };
    this.element = h("div", "chart", this.#legend, this.#yAxis, this.#plot, this.#xAxis, this.#caveat);
  }

  /** Puts the last hour before the polled values. It asks once, and again at the next call if the cluster did not respond.
   * @param {(minute: Minute) => (number | null)[]} pick a value for each line @param {{group?: string, topic?: string}} [only] */
  async addPast(pick, only) {
    if (this.#hasAskedForPast) return;
    this.#hasAskedForPast = true;
    const answer = await call("GET", "/stats/last-hour", only).catch((error) => {
      this.#hasAskedForPast = error instanceof ApiError && error.status >= 400 && error.status < 500;
      return null;
    });
    const minutes = /** @type {Minute[]} */ (answer?.data ?? []);
    const firstPoll = this.#samples[0]?.at ?? Date.now();
    const past = minutes.filter(({ at }) => at < firstPoll && at >= firstPoll - SPAN_MAX_MS);
    this.#partialUntil = past.findLast((minute) => minute.isPartial)?.at ?? 0;
    this.#samples.unshift(...past.map((minute) => ({ at: minute.at, values: pick(minute).map((value) => value ?? 0) })));
    this.#draw();
  }

  /** @param {number[]} values one for each line */
  add(...values) {
    const at = Date.now();
    this.#samples = [...this.#samples.filter((sample) => sample.at >= at - SPAN_MAX_MS), { at, values }];
    this.#draw();
  }

  #draw() {
    const samples = this.#samples;
    const last = samples.at(-1);
    if (!last) return;
    const span = Math.max(SPAN_MIN_MS, last.at - samples[0].at);
    const start = last.at - span;
    const top = ceiling(Math.max(...samples.flatMap((sample) => sample.values)));
    const x = (/** @type {number} */ at) => (((at - start) / span) * WIDTH).toFixed(1);
    const y = (/** @type {number} */ value) => (HEIGHT - (value / top) * HEIGHT).toFixed(1);
    const pointed = start + (this.#pointer ?? 1) * span;
    const read = samples.reduce((a, b) => (Math.abs(a.at - pointed) < Math.abs(b.at - pointed) ? a : b));
    const lines = this.#names.flatMap((_, line) => {
      const points = samples.map(({ at, values }) => `${x(at)},${y(values[line])}`).join(" ");
      return [
        svg("path", { class: `area line${line}`, d: `M${x(samples[0].at)},${HEIGHT} ${points} V${HEIGHT}` }),
        svg("path", { class: `line line${line}`, d: `M${points}` }),
        svg("path", { class: `dot line${line}`, d: `M${x(read.at)},${y(read.values[line])}h0` }),
      ];
    });
    const grid = [0, HEIGHT / 2, HEIGHT].map((level) => `M0,${level}H${WIDTH}`).join("");
    fill(this.#plot, svg("path", { class: "grid", d: grid }), ...lines);
    fill(this.#yAxis, ...[top, top / 2, 0].map((value) => h("span", "", short(value))));
    fill(this.#xAxis, ...[start, start + span / 2, last.at].map((at) => h("span", "", time(at).slice(11))));
    const values = this.#names.map((name, line) => h("span", `line${line}`, `${name} `, h("b", "", number(read.values[line]))));
    fill(this.#legend, ...values, this.#pointer !== null && h("small", "", time(read.at).slice(11)));
    this.#caveat.hidden = this.#partialUntil < samples[0].at;
    fill(this.#caveat, t("Up to {0}, some replica groups are not counted.", time(this.#partialUntil).slice(11)));
  }
}
