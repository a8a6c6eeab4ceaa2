// A topic's messages in pages, and as they arrive. The server's cursors are offsets, so a new message shifts no page.

import { ApiError, path } from "./api.js";
import { LISTED_BYTES, readable } from "./body.js";
import { button, fill, h, warning } from "./dom.js";
import { number } from "./format.js";
import { t } from "./language.js";
import { messageColumns } from "./message.js";
import { Table } from "./table.js";
import { POLL_MS } from "./view.js";

/** @import {Child} from "./dom.js" */
/** @import {Message} from "./message.js" */
/** @import {Get, View} from "./view.js" */
/** @typedef {{tag?: string, sql?: string, queue?: string, from?: string, to?: string, max: number}} Selection */
/** @typedef {{messages: Message[], left: number, next: string | null, end: string}} Page */

/** The most messages of one request, and of a list that grows. */
export const LISTED_MAX = 1000;

/** @param {Get} get @param {string} topic @param {import("./api.js").Params} params @returns {Promise<Page>} */
const read = (get, topic, params) => get(path`/topics/${topic}/search`, { ...params, bodyMax: LISTED_BYTES });

/** Pages from the newest message back, or with `from` onwards from there.
 * @param {View} view @param {string} topic @param {Selection} selection */
export function pagedMessages(view, topic, selection) {
  const newestFirst = !selection.from;
  const table = new Table(messageColumns(topic), { empty: "No messages found.", search: "Filter this page", pageRows: LISTED_MAX });
  /** Each page up to the shown one: its cursor, and the number of messages before it. */
  let pages = [{ cursor: "", first: 0 }];
  /** Null on the last page. @type {typeof pages[0] | null} */
  let following = null;
  let shown = pages;
  /** It goes from the page that is shown, so a double click turns only one.
   * @param {typeof pages} to */
  const turn = (to) => {
    pages = to;
    view.refresh();
  };
  const previous = button("Previous", () => turn(shown.slice(0, -1)));
  const next = button("Next", () => following && turn([...shown, following]));
  const range = h("span");
  const scope = h("p", "muted foot", t("The filter and the sorting cover only this page. By content searches all messages."));
  const pager = h("div", "", h("div", "pager", range, previous, next), scope);

  return view.panel([h("div", "", table.element, pager)], async (get) => {
    const { cursor, first } = pages[pages.length - 1];
    const readAt = (/** @type {string} */ at) => read(get, topic, { ...selection, newestFirst, [newestFirst ? "before" : "after"]: at });
    let page = await readAt(cursor);
    // A rare filter leaves pages without a match.
    while (!page.messages.length && page.next) page = await readAt(page.next);
    const last = first + page.messages.length;
    shown = pages;
    following = page.next ? { cursor: page.next, first: last } : null;
    table.show(page.messages.map(readable));
    // Not every unread message matches a filter.
    const isBound = page.left > 0 && Boolean(selection.tag || selection.sql);
    const figures = [Math.min(first + 1, last), last, last + page.left].map(number);
    fill(range, t(isBound ? "{0}–{1} of at most {2}" : "{0}–{1} of {2}", ...figures));
    previous.disabled = pages.length === 1;
    next.disabled = !following;
    pager.hidden = previous.disabled && next.disabled;
  });
}

/** Lists the newest messages, and adds all that arrive.
 * @param {View} view @param {string} topic @param {Selection} selection @param {Child} control */
export function followedMessages(view, topic, selection, control) {
  const table = new Table(messageColumns(topic), { empty: "Waiting for messages…", search: "Filter these messages", tools: [control] });
  const gaps = h("div", "status");
  const scope = h("p", "muted foot", t("Only the newest of the topic's messages are listed, at most {0}.", number(LISTED_MAX)));
  /** @type {Message[]} */
  let messages = [];
  let after = "";
  let leftOut = 0;
  let isPart = false;

  /** @param {unknown} error @returns {never} */
  const beginAgain = (error) => {
    // The cursor is refused if the topic's queues have changed.
    if (after && error instanceof ApiError && error.status === 409) {
      messages = [];
      after = "";
      fill(gaps, warning(t("The topic's queues have changed, so the list has begun again.")));
    }
    throw error;
  };

  return view.panel([h("div", "", gaps, table.element, scope)], async (get) => {
    const max = after ? LISTED_MAX : selection.max;
    const page = await read(get, topic, { ...selection, newestFirst: true, after, max }).catch(beginAgain);
    if (after && page.left) {
      leftOut += page.left;
      fill(gaps, warning(t("Up to {0} messages were left out, because too many arrived at once. Browse has them all.", number(leftOut))));
    }
    after = page.end;
    isPart ||= page.left > 0 || page.messages.length + messages.length > LISTED_MAX;
    scope.hidden = !isPart;
    messages = [...page.messages.map(readable), ...messages].slice(0, LISTED_MAX);
    table.show(messages);
  }, POLL_MS);
}
