// A topic's rates and its newest messages, on its page.

import { path } from "./api.js";
import { LISTED_BYTES } from "./body.js";
import { Chart } from "./chart.js";
import { card } from "./dom.js";
import { messageColumns } from "./message.js";
import { Table } from "./table.js";
import { SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */

const NEWEST_MAX = 5;

/** @param {View} view @param {string} topic */
export function ratesCard(view, topic) {
  const chart = new Chart("In", "Out");
  return card("Messages per second", view.panel([chart.element], async (get) => {
    const [rates] = /** @type {{inPerSecond: number, outPerSecond: number}[]} */ (await get("/stats/topics", { topic }));
    chart.element.hidden = !rates;
    if (!rates) return;
    chart.add(rates.inPerSecond, rates.outPerSecond);
    chart.addPast((minute) => [minute.inPerSecond, minute.outPerSecond], { topic });
  }, SLOW_POLL_MS, { keepsContent: true }));
}

/** It does not poll, because brokers count each read as messages out.
 * @param {View} view @param {string} topic */
export function newestCard(view, topic) {
  const table = new Table(messageColumns(topic), { empty: "No message is in the topic's queues." });
  return card("Newest messages", view.panel([table.element], async (get) => {
    const found = await get(path`/topics/${topic}/messages`, { last: NEWEST_MAX, max: NEWEST_MAX, bodyMax: LISTED_BYTES });
    table.show(found.reverse());
  }));
}
