'use strict';
// The data of the run: its events as columns of numbers, and the indexes derived from them.
const data = JSON.parse(document.getElementById('data').textContent);
const { names, whats, texts, rows } = data.trace;
const count = rows.length;
const at = new Float64Array(count), node = new Uint16Array(count);
{
  let now = 0;
  rows.forEach((row, i) => { now += row[0]; at[i] = now / 1e6; node[i] = row[1]; });
}
const end = Math.max(count ? at[count - 1] : 0, 1e-3);
const sender = i => rows[i][2], kind = i => rows[i][3], what = i => whats[rows[i][4]], text = i => texts[rows[i][5]];
const carries = (i, message) => rows[i].includes(message, 6);
const seconds = t => t.toFixed(6);
const who = i => (sender(i) < 0 ? '' : names[sender(i)] + ' -> ') + names[node[i]];
const line = i => seconds(at[i]).padStart(11) + ' ' + who(i).padEnd(22) + ' ' + text(i);

/// Returns the index of the first event at or after the time `t`.
function first(t) {
  let low = 0, high = count;
  while (low < high) { const middle = (low + high) >> 1; if (at[middle] < t) low = middle + 1; else high = middle; }
  return low;
}

// Kinds of events, in the order of `transcript::Kind`.
const KINDS = ['turn', 'client', 'net', 'disk', 'other'];
/// The events of each kind, in order.
const ofKind = KINDS.map((_, k) => { const found = []; for (let i = 0; i < count; i++) if (kind(i) === k) found.push(i); return Uint32Array.from(found); });
const violated = (() => { for (let i = 0; i < count; i++) if (what(i) === 'violated' || what(i) === 'panic') return i; return -1; })();

// Episodes: spans of time in which a machine was down, paused, or under a fault.
const episodes = [];
{
  const down = new Map(), paused = new Map();
  const close = (open, style, n, t) => { if (open.has(n)) { episodes.push({ node: n, from: open.get(n), to: t, style, label: '' }); open.delete(n); } };
  for (const i of ofKind[0]) {
    const n = node[i], name = what(i);
    if (name === 'killed' || name === 'power cut' || name === 'os crash') { close(paused, 'paused', n, at[i]); if (!down.has(n)) down.set(n, at[i]); }
    else if (name === 'restarted') close(down, 'down', n, at[i]);
    else if (name === 'paused') paused.set(n, paused.get(n) ?? at[i]);
    else if (name === 'resumed') close(paused, 'paused', n, at[i]);
  }
  for (const n of [...down.keys()]) close(down, 'down', n, end);
  for (const n of [...paused.keys()]) close(paused, 'paused', n, end);
  for (const [label, from, to, machines] of data.faults) {
    const touched = machines.map(name => names.indexOf(name)).filter(n => n > 0);
    for (const n of touched.length ? touched : [0]) episodes.push({ node: n, from, to: Math.min(to, end), style: 'fault', label });
  }
}

const queues = new Map(); // queue -> its acknowledged and its consumed offsets by time
const progress = names.map(() => []); // per broker: time, messages acknowledged and consumed so far
for (const [queue, columns] of Object.entries(data.offsets)) {
  const broker = names.indexOf(queue.split('/')[0]);
  queues.set(queue, columns.map((steps, column) => {
    let most = 0;
    if (broker > 0) for (const [micros] of steps) progress[broker].push([micros / 1e6, column]);
    return steps.map(([micros, offset]) => [micros / 1e6, most = Math.max(most, offset + 1)]);
  }));
}
progress.forEach((steps, n) => {
  const totals = [0, 0];
  progress[n] = steps.sort((a, b) => a[0] - b[0]).map(([t, column]) => { totals[column]++; return [t, ...totals]; });
});

/// The last step at or before a time; 0 before the first.
function stepAt(steps, t) {
  let low = 0, high = steps.length;
  while (low < high) { const middle = (low + high) >> 1; if (steps[middle][0] <= t) low = middle + 1; else high = middle; }
  return low ? steps[low - 1][1] : 0;
}
