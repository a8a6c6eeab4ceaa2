// The lifetime of a page or a drawer: what it loads and polls stops when it closes.

import { call, isFiltered, warnings } from "./api.js";
import { failure, fill, h, link, warning } from "./dom.js";
import { escaped } from "./format.js";
import { t } from "./language.js";

/** @import {Params} from "./api.js" */
/** @import {Child} from "./dom.js" */
/** @typedef {(route: string, params?: Params) => Promise<any>} Get Reads an operation's data. */

export const POLL_MS = 2000;
export const SLOW_POLL_MS = 5000;
/** A pause is at least this many times as long as the load before it, which spares large clusters. */
const PAUSE_PER_LOAD = 4;

export class View {
  #closed = new AbortController();
  /** @type {Set<() => unknown>} */
  #loaders = new Set();

  close() {
    this.#closed.abort();
  }

  /** Aborts when the view closes. */
  get signal() {
    return this.#closed.signal;
  }

  /** Loads all panels again. */
  refresh = () => this.#loaders.forEach((load) => load());

  /** Shows `content` once `work` has filled it. If `work` fails, shows the error in its place, or with `keepsContent` above it.
   * If rights have filtered an answer, the panel says so, and a table that is directly in it omits its text for "none".
   * @param {Child[]} content @param {(get: Get) => Promise<unknown>} work @param {number} [everyMs] */
  panel(content, work, everyMs, { keepsContent = false } = {}) {
    const status = h("div", "status", h("p", "empty loading", t("Loading…")));
    const filtered = h("p", { className: "muted foot", hidden: true }, t("Only what you have a right to is shown."));
    const body = h("div", { className: "stack", hidden: true }, ...content, filtered);
    let [timer, newest, shown] = [0, 0, /** @type {string | null} */ (null)];
    const load = async () => {
      clearTimeout(timer);
      if (this.#closed.signal.aborted) return;
      const [turn, began, notes] = [++newest, performance.now(), /** @type {string[]} */ ([])];
      const isStale = () => turn !== newest || this.#closed.signal.aborted;
      /** @type {Get} */
      const get = async (route, params) => {
        const answer = await call("GET", route, params, this.#closed.signal);
        if (isStale()) throw new Error("a newer load has begun");
        notes.push(...answer.notes);
        return answer.data;
      };
      const error = await work(get).then(() => null, (/** @type {unknown} */ thrown) => thrown);
      if (isStale()) return;
      // An unchanged alert stays in place, or screen readers would announce it at every poll.
      const summary = String(error ?? warnings(notes));
      if (summary !== shown) fill(status, ...(error ? [failure(error, load)] : [...new Set(warnings(notes))].map(warning)));
      shown = summary;
      filtered.hidden = !isFiltered(notes);
      body.classList.toggle("filtered", !filtered.hidden);
      if (!error || !keepsContent) body.hidden = Boolean(error);
      if (everyMs) timer = setTimeout(poll, Math.max(everyMs, PAUSE_PER_LOAD * (performance.now() - began)));
    };
    const poll = () => {
      if (document.hidden && !this.#closed.signal.aborted) timer = setTimeout(poll, everyMs);
      else load();
    };
    this.#loaders.add(load);
    load();
    return h("div", "panel", status, body);
  }
}

/** The head of a page.
 * @param {string} title @param {[route: string, title: string] | null} parent @param {Child[]} actions */
export function heading(title, parent = null, ...actions) {
  document.title = `${escaped(title)} · metaq`;
  return h("header", "", h("div", "", parent && link(parent[0], parent[1]), h("h1", "", title)), h("div", "actions", ...actions));
}

/** @param {string} route */
export function go(route) {
  if (location.hash === `#${route}`) dispatchEvent(new Event("hashchange"));
  else location.hash = route;
}
