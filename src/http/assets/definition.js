// The cluster as a file: its topics, groups and users' rights, to download or to apply.

import { download } from "./body.js";
import { confirmPlan } from "./dialog.js";
import { action, badge, button, card, field, h, input, mono } from "./dom.js";
import { t } from "./language.js";
import { heading } from "./view.js";

/** @import {Column} from "./table.js" */
/** @import {View} from "./view.js" */
/** @typedef {{kind: string, name: string, action: string, field: string | null, old: string | null, new: string | null,
 *   brokers: string[]}} Difference */

/** @type {Column<Difference>[]} */
const COLUMNS = [
  { title: "Action", key: "action", cell: (row) => badge(row.action, row.action === "delete" ? "bad" : "") },
  { title: "Name", key: "name", kind: "name", cell: (row) => `${t(row.kind)} ${row.name}` },
  { title: "Change", kind: "wrap", cell: (row) =>
    h("span", "", row.field && `${row.field}: `, mono(row.old), row.field && row.old && " → ", mono(row.new) ?? (row.field && "–")) },
  { title: "Brokers", key: "brokers", kind: "wrap wide" },
];

/** @param {View} view */
export function definitionPage(view) {
  const [text, prune] = [h("textarea", { rows: 24, spellcheck: false, wrap: "off" }), input({ type: "checkbox" })];
  const preview = () =>
    confirmPlan("Apply", ["POST", "/definition", { definition: text.value, prune: prune.checked }], COLUMNS, view.refresh);
  const form = h("div", "stack search",
    field("Topics, groups and rights", text, "YAML or JSON, without secrets. An omitted field gets its default, but a safeguard stays."),
    h("div", "actions", field("Delete what the file does not name", prune), h("span", "grow"),
      button("Download", () => download([text.value], "cluster.yaml")), action("Preview", preview, "primary")));
  return [heading(t("Definition")), card("", view.panel([form], async (get) => (text.value = await get("/definition"))))];
}
