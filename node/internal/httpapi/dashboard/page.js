"use strict";
// The page asks its replica every second. Names and texts come from users: they go into the page as text only.
const every = 1000, kept = 120 /* the width of the drawings */, eventsKept = 200;
const at = id => document.getElementById(id);
const history = []; // {time, counts} for each look
let nextLine = 1, logStarted; // the next line of the log, and the start of the process that numbers the lines
let clusterVerdict = ["open", "asking the replicas"]; // the style and the text that judge has returned last
let isVerdictDue = false; // the header waits for a redraw
let shownCanisters = [];
const otherModules = new Set(); // the short hashes of the modules that are known not to be Go packages
const otherPrograms = new Set(); // the IDs of the programs that have such a module
const eventLines = new WeakMap(); // the log line of each item in the list of events

// plain escapes the control codes other than line feed and tab, and the codes that reorder text.
function plain(text) {
  return String(text).replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu,
    c => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
}

function row(body, cells) {
  const line = body.insertRow();
  for (const [text, style, full] of cells) {
    const cell = line.insertCell();
    cell.textContent = plain(text ?? "");
    if (style) cell.className = style;
    if (full) cell.title = plain(full);
  }
}

function bytes(n) {
  for (const unit of ["bytes", "KiB", "MiB"]) {
    if (n < 1024) return `${n < 10 && n % 1 ? n.toFixed(1) : Math.round(n)} ${unit}`;
    n /= 1024;
  }
  return `${n.toFixed(1)} GiB`;
}

// judge says in one sentence how the cluster is.
function judge(replicas) {
  const up = replicas.filter(r => r.status && r.status.state === "running");
  const diverged = replicas.filter(r => r.status && r.status.state === "diverged");
  const roots = new Map();
  for (const { status } of up) {
    if (roots.has(status.round) && roots.get(status.round) !== status.root) return ["bad", `Two replicas have different roots after round ${status.round}.`];
    roots.set(status.round, status.root);
  }
  if (diverged.length) return ["bad", `${diverged.map(r => r.id).join(", ")} has another state than the leader. cluster replay finds the cause.`];
  if (!up.some(r => r.status.role === "leader")) return ["bad", `${up.length} of ${replicas.length} replicas run, and none leads: messages wait.`];
  const cutOff = up.filter(r => !r.status.leader);
  if (cutOff.length) return ["open", `${up.length} of ${replicas.length} replicas run. No leader is known to ${cutOff.map(r => r.id).join(", ")}.`];
  if (up.length < replicas.length) return ["open", `${up.length} of ${replicas.length} replicas run. Messages are answered.`];
  if (up.some(r => r.status.joining)) return ["open", "All replicas run. One is still being brought up to date."];
  return ["good", replicas.length === 1 ? "The one replica runs." : `All ${replicas.length} replicas run and agree.`];
}

function state(r, newest) {
  if (!r.status) return [r.error, "bad"];
  const s = r.status;
  if (s.state !== "running") return [`${s.state}: ${s.reason || ""}`, "bad"];
  if (s.disk_warning) return [s.disk_warning, "open"];
  if (s.joining) return ["joining", "open"];
  if (!s.leader) return ["knows no leader", "open"];
  if (s.clock_warning) return [s.clock_warning, "open"];
  if (newest - s.round > 100) return ["catching up", "open"];
  return ["running", "good"];
}

function showReplicas(replicas) {
  const newest = Math.max(0, ...replicas.map(r => r.status ? r.status.round : 0));
  const body = at("replicas").tBodies[0];
  body.replaceChildren();
  for (const r of replicas) {
    const s = r.status;
    row(body, s ? [[r.id, "", r.http], [s.role], [s.term, "number"], [s.round, "number"], [newest - s.round, "number"], [s.root.slice(0, 12), "", s.root], [s.checkpoints.count ? `round ${s.checkpoints.round}` : "none yet"], state(r, newest)]
      : [[r.id, "", r.http], ["–"], ["–", "number"], ["–", "number"], ["–", "number"], ["–"], ["–"], state(r, newest)]);
  }
}

function showCanisters(replicas) {
  const leader = replicas.find(r => r.status && r.status.role === "leader") || replicas.find(r => r.status);
  const found = leader ? leader.status.canisters : [];
  shownCanisters = found;
  const body = at("canisters").tBodies[0];
  body.replaceChildren();
  for (const c of found) row(body, [[c.name], [c.life], [bytes(c.memory_bytes), "number"], [c.queued + c.outstanding, "number"], [c.module.slice(0, 12), "", c.module]]);
  at("canisters").hidden = found.length === 0;
  at("none").hidden = found.length !== 0;
}

function element(tag, text) {
  const e = document.createElement(tag);
  e.textContent = plain(text);
  return e;
}

// rate compares one process with itself, since each counts messages from its own start. It takes the one that was furthest: another may be catching up.
function rate(before, after, field) {
  for (const a of [...before.counts].sort((x, y) => y.round - x.round)) {
    const b = after.counts.find(c => c.process === a.process);
    if (b) return Math.max(0, (b[field] - a[field]) / ((after.time - before.time) / 1000 || 1));
  }
  return 0;
}

// showRates draws what was done in each second.
function showRates(replicas, time) {
  const up = replicas.filter(r => r.status);
  if (!up.length) return;
  history.push({ time, counts: up.map(({ status: s }) => ({ process: `${s.node} ${s.started}`, round: s.round, messages: s.messages })) });
  if (history.length > kept + 1) history.shift();
  for (const [name, field] of [["rounds", "round"], ["messages", "messages"]]) {
    const rates = history.slice(1).map((after, i) => rate(history[i], after, field));
    if (!rates.length) continue;
    const last = rates.slice(-3), top = Math.max(1, ...rates);
    at(name).textContent = Math.round(last.reduce((a, b) => a + b, 0) / last.length).toLocaleString("en");
    at(name + "Line").firstElementChild.setAttribute("d", rates.map((r, i) => `${i ? "L" : "M"}${kept - rates.length + i + 1} ${(29 - 27 * r / top).toFixed(1)}`).join(""));
  }
}

// inPageWords gives a line of the replica's own log the page's word for a program. Values stay as they are.
function inPageWords(text) {
  return text.replace(/"(?:[^"\\]|\\.)*"|(^| )canister(?=s?[ =])/g,
    (found, space) => found[0] === '"' ? found : space + "program");
}

// inGoWords removes the word "canister" from the log line of a trap. The method gets its name in Go if it has a form.
// The program's own message stays as it is.
function inGoWords({ name, text }) {
  const start = /^(trapped|out of fuel) in canister_(?:update_|query_)?(\S+): (growth was refused [^:]*: )?(?:canister trapped: )?/;
  const inGo = (found, how, exported, growth = "") => `${how} in ${forms.get(JSON.stringify([name, exported]))?.method.name ?? exported}: ${growth}`;
  return start.test(text) ? text.replace(start, inGo).replace(/\nat canister_\S+$/, "") : text;
}

// eventText returns the text of a log line. It has the Internet Computer's terms only if its program is known not to be
// a Go package: the program may be gone, or not listed yet.
function eventText(line) {
  if (line.canister) return otherPrograms.has(line.canister) ? line.text : inGoWords(line);
  return inPageWords(line.text.replace(/^(module installed .*) principal=\S+(?= module=(\w+))/,
    (found, before, module) => otherModules.has(module) ? found : before));
}

// noteOtherModules records programs that are not Go packages, and updates the events that were listed before.
function noteOtherModules(canisters) {
  otherPrograms.clear();
  for (const c of canisters) {
    otherModules.add(c.module.slice(0, 12));
    otherPrograms.add(c.id);
  }
  for (const item of at("events").children) item.lastChild.textContent = plain(eventText(eventLines.get(item)));
}

// eventTime has the date too, unless that is today.
function eventTime(date) {
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString("en-GB") : date.toLocaleString("en-GB");
}

// showEvents lists the lines by their times, the newest first. started identifies the replica's process.
function showEvents(report, started = logStarted) {
  const hasMissedLines = started !== logStarted && nextLine > 1; // a new process numbers its lines from 1
  logStarted = started;
  nextLine = hasMissedLines ? 1 : report.next;
  if (hasMissedLines) return;

  // A restart replays rounds. The lines of the earlier process stay, since only they name a deleted program.
  const list = at("events"), sourceOf = l => `${l.canister} ${l.time}`;
  const earlier = new Set(), replaced = new Set(report.replaced);
  for (const item of [...list.children]) {
    const l = eventLines.get(item);
    if (l.started !== started) earlier.add(sourceOf(l));
    else if (replaced.has(l.number)) item.remove();
  }

  at("teller").textContent = report.node;
  for (const l of report.lines.filter(l => !replaced.has(l.number) && !earlier.has(sourceOf(l)))) {
    const date = new Date(l.time);
    const item = document.createElement("li"), time = document.createElement("time"), who = document.createElement("b");
    time.textContent = eventTime(date);
    who.textContent = l.canister ? l.name || `program ${l.canister}` : "";
    if (l.level !== "INFO") item.className = l.level === "ERROR" ? "bad" : "open";
    item.append(time, " ", who, l.canister ? " " : "", plain(eventText(l)));
    eventLines.set(item, { ...l, date, started, since: Math.min(date, new Date(report.logged?.[l.number] ?? date)) });

    let older = list.firstElementChild;
    while (older && eventLines.get(older).date > date) older = older.nextElementSibling;
    list.insertBefore(item, older);
  }

  // The time of rounds may be ahead, so the last item need not be the oldest.
  const newestFirst = [...list.children].sort((a, b) => eventLines.get(b).since - eventLines.get(a).since);
  for (const item of newestFirst.slice(eventsKept)) item.remove();
}

async function ask(path) {
  const answer = await fetch(path, { signal: AbortSignal.timeout(5000) }).catch(err => { moveOn(); throw err; });
  if (!answer.ok) throw new Error(`${path} answers ${answer.status}`);
  return answer.json();
}

// moveOn goes to the dashboard of another replica that answers. The answer's content is not readable from here.
async function moveOn() {
  const siblings = document.body.dataset.siblings.split(" ").filter(Boolean);
  const probes = siblings.map(origin => fetch(origin + "/help", { mode: "no-cors", cache: "no-store", signal: AbortSignal.timeout(2000) }).then(() => origin));
  const origin = await Promise.any(probes).catch(() => null);
  if (origin) moveTo(origin);
}

// moveTo takes the forms along in the window's name, which outlasts the page and, unlike a URL, is in no history.
function moveTo(origin) {
  window.name = JSON.stringify(savedForms());
  location.replace(origin + "/");
}

// showVerdictSoon redraws the header once for all changes of invariants' answers that the running script makes. A
// microtask runs before the browser paints, so the header is never green above a doubt.
function showVerdictSoon() {
  if (!isVerdictDue) queueMicrotask(() => isVerdictDue && showVerdict());
  isVerdictDue = true;
}

function showVerdict() {
  isVerdictDue = false;
  const [style, text] = withPrograms(clusterVerdict);
  document.querySelector("header").className = style;
  if (at("verdict").textContent !== text) at("verdict").textContent = text;
}

async function look() {
  let verdict, own, events;
  try {
    const cluster = await ask("/v1/cluster"); // one at a time: see programs.js
    events = await ask(`/v1/logs?view=dashboard&from=${nextLine}`);
    cluster.replicas.sort((a, b) => a.id.localeCompare(b.id, "en", { numeric: true })); // the same order on every replica
    at("cluster").textContent = cluster.cluster;
    document.title = `${cluster.cluster} · Lockstep`;
    verdict = judge(cluster.replicas);
    showReplicas(cluster.replicas);
    showCanisters(cluster.replicas);
    showRates(cluster.replicas, Date.parse(cluster.time));
    own = cluster.replicas.find(r => r.id === events.node)?.status;
    showEvents(events, own?.started);
  } catch (err) {
    verdict = ["bad", `This replica does not answer (${err.message}). What is below is old.`];
  }

  // The answers may be from before the cluster's trouble.
  if (verdict[0] === "good" && clusterVerdict[0] !== "good") markAllStale();
  clusterVerdict = verdict;
  showVerdict();
  if (own) await showPrograms(own.canisters ?? [], events);
  showVerdict();
  setTimeout(look, every);
}
