// The list of consumer groups.

import { path } from "./api.js";
import { ask, change } from "./dialog.js";
import { action, badge, card, field, input, link } from "./dom.js";
import { groupFields } from "./group.js";
import { t } from "./language.js";
import { Table } from "./table.js";
import { go, heading, SLOW_POLL_MS } from "./view.js";

/** @import {View} from "./view.js" */
/** @typedef {{group: string, members: number, model: string | null, topics: string[], perSecond: number, lag: number}} Group */

function create() {
  const name = input({ required: true });
  const { fields, values } = groupFields(null);
  ask(t("Create group"), [field("Name", name, "Letters, digits, _, -, % and |"), ...fields], "Create", async () => {
    await change("POST", "/groups", { group: name.value, ...values() });
    go(path`/groups/${name.value}`);
  });
}

/** @param {View} view */
export function groupsPage(view) {
  const all = input({ type: "checkbox", onchange: view.refresh });
  /** @type {Table<Group>} */
  const table = new Table([
    { title: "Group", key: "group", kind: "wrap", cell: ({ group }) => link(path`/groups/${group}`, group) },
    { title: "State", cell: ({ members }) => (members ? badge("online", "good") : badge("offline")) },
    { title: "Topics", key: "topics", kind: "wrap wide", cell: ({ group, topics }) =>
      topics.filter((topic) => topic !== `%RETRY%${group}`).join(", ") },
    { title: "Members", key: "members", kind: "number wide" },
    { title: "Out/s", key: "perSecond", kind: "number wide" },
    { title: "Lag", key: "lag", kind: "number" },
  ], {
    empty: "No groups yet. A group appears when its first consumer connects.",
    search: "Search groups",
    tools: [field("System groups", all)],
  });
  return [
    heading(t("Groups"), null, action("Create group", create, "primary")),
    card("", view.panel([table.element], async (get) => table.show(await get("/groups", { all: all.checked })), SLOW_POLL_MS)),
  ];
}
