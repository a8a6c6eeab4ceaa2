// Browsing, following and finding messages. The search is in the URL, so it can be shared.

import { call, path, query } from "./api.js";
import { LISTED_BYTES } from "./body.js";
import { action, card, field, fill, h, input, select, switcher } from "./dom.js";
import { instant } from "./format.js";
import { t } from "./language.js";
import { messageColumns } from "./message.js";
import { contentSearch } from "./search.js";
import { Table } from "./table.js";
import { send } from "./topic.js";
import { go, heading, POLL_MS } from "./view.js";
import { WAITING_MODE, waitingPanel } from "./waiting.js";

/** @import {Message} from "./message.js" */
/** @import {Topic} from "./topics.js" */
/** @import {Get, View} from "./view.js" */

const SUGGESTIONS_MAX = 50;
const COUNTS = ["50", "100", "500", "1000"];

/** Suggests the topics that contain what has been typed.
 * @param {HTMLInputElement} topic */
function suggestions(topic) {
  const list = h("datalist", { id: "topics" });
  topic.setAttribute("list", list.id);
  topic.addEventListener("focus", async () => {
    // Without suggestions the name can still be typed, and the search reports what is wrong.
    const topics = /** @type {Topic[]} */ (await call("GET", "/topics").then(({ data }) => data, () => []));
    const suggest = () => {
      const found = topics.filter((row) => row.topic.toLowerCase().includes(topic.value.toLowerCase()));
      fill(list, ...found.slice(0, SUGGESTIONS_MAX).map((row) => h("option", { value: row.topic })));
    };
    topic.oninput = suggest;
    suggest();
  }, { once: true });
  return list;
}

/** @param {URLSearchParams} params */
function searchForm(params) {
  /** @param {string} name @param {Partial<HTMLInputElement>} [props] */
  const text = (name, props) => input({ name, value: params.get(name) ?? "", ...props });
  const [topic, id] = [text("topic", { type: "search" }), text("id", { required: true })];
  const times = ["From", "To"].map((name) => field(name, text(name.toLowerCase(), { type: "datetime-local", step: "1" })));
  const offset = params.get("start")?.match(/^offset:(\d+)$/);
  const starts = [["", t("Newest")], ["begin", t("Oldest")], ...(offset ? [[offset[0], t("Offset {0}", offset[1])]] : [])];
  const start = Object.assign(select(/** @type {[string, string][]} */ (starts), params.get("start"), String), { name: "start" });
  const max = Object.assign(select(COUNTS.map((count) => [count, count]), params.get("max")), { name: "max" });
  const filters = [
    field("Tags", text("tag", { placeholder: "paid || shipped" })),
    field("SQL filter", text("sql", { placeholder: "price > 10" })),
    field("Queue", text("queue", { placeholder: t("All") })),
    field("Limit", max),
  ];
  /** @type {Record<string, HTMLElement[]>} */
  const fields = {
    Browse: [field("Begin with", start), ...filters],
    Follow: filters,
    "By time": [...times, h("div", "break"), ...filters],
    "By content": [field("Body contains", text("contains", { required: true })), h("div", "break"), ...times, filters[2]],
    "By key": [field("Key", text("key", { required: true })), ...times],
    "By id": [field("Message id", id)],
    [WAITING_MODE]: [],
  };
  const [row, mode] = [h("div", "row"), input({ type: "hidden", name: "mode" })];
  const [topicField, submit] = [field("Topic", topic), h("button", "primary")];
  const modes = switcher(Object.keys(fields), Object.keys(fields).find((name) => name === params.get("mode")) ?? "Browse", (name) => {
    mode.value = name;
    topic.required = name !== "By id";
    fill(submit, t(name === "Follow" ? "Start" : "Search"));
    fill(row, topicField, ...fields[name], submit);
  });
  const form = h("form", "stack search", modes, row, mode, suggestions(topic));
  form.onsubmit = (event) => {
    event.preventDefault();
    const given = [...new FormData(form)];
    const values = Object.fromEntries(given.map(([name, value]) => [name, name === "contains" ? `${value}` : `${value}`.trim()]));
    go(mode.value === "By id" ? path`/messages/${values.id}` + query({ topic: values.topic }) : `/messages${query(values)}`);
  };
  return form;
}

/** @param {Get} get @param {string} topic @param {URLSearchParams} params @returns {Promise<Message[]>} */
async function search(get, topic, params) {
  const { key, tag, sql, queue, start, max = COUNTS[0] } = Object.fromEntries(params);
  const [from, to] = [instant(params.get("from")) || start, instant(params.get("to"))];
  if (key) return get("/messages", { topic, key, from, to, bodyMax: LISTED_BYTES });
  const wanted = { tag, sql, queue, from, to, max, last: !from && max, bodyMax: LISTED_BYTES };
  const found = await get(path`/topics/${topic}/messages`, wanted) ?? [];
  return from ? found : found.reverse();
}

/** @param {View} view @param {URLSearchParams} params */
export function messagesPage(view, params) {
  const topic = params.get("topic");
  const form = card("", searchForm(params));
  if (!topic) return [heading(t("Messages")), form, card("", h("p", "empty", t("Choose a topic to see its messages.")))];
  const follows = params.get("mode") === "Follow";
  const stopped = query({ ...Object.fromEntries(params), mode: "" });
  const live = follows && h("span", "live", t("Following "), h("a", { href: `#/messages${stopped}` }, t("Stop")));
  const table = new Table(messageColumns(topic), {
    empty: follows ? "Waiting for messages…" : "No messages found.",
    search: "Filter these messages",
    tools: [live],
  });
  const results = () => {
    if (params.get("mode") === WAITING_MODE) return waitingPanel(view, topic);
    if (params.get("contains")) return contentSearch(view, topic, params);
    return view.panel([table.element], async (get) => table.show(await search(get, topic, params)), follows ? POLL_MS : 0);
  };
  return [
    heading(t("Messages"), [path`/topics/${topic}`, topic], action("Send message", () => send(topic, view.refresh))),
    form,
    card("", results()),
  ];
}
