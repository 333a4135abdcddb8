
// The sections of the Go packages. A browser has six connections to a host, and other tabs need some. So at most three
// requests are open: one of look, one of the timeline, and one of serve, which takes turns between updates and the poll
// that carries all watches.
const pollPause = 200, staleAfter = 3000 /* above confirmTime */, maxWatches = 200 /* maxLiveQueries */, shownChars = 20000;
const maxPollBytes = 256 << 10; // maxLiveBytes
let listedModules = ""; // the canisters whose methods are shown
let unreadPrograms = []; // the names of the Go packages whose methods are not known
let forms = new Map(); // by JSON of [program, exported name]
const updates = []; // the clicks that wait for their turn
let interrupt = new AbortController(); // ends the current poll or pause

// movedForms has the results of savedForms that no form shows yet, by the keys of forms. They are from the page that has
// moved here, or of a program that is not listed now, as during the replica's restart.
const movedForms = new Map();
try {
  for (const saved of JSON.parse(window.name)) movedForms.set(saved.key, saved);
  at("moved").hidden = false;
} catch {} // the page has not moved
window.name = "";

const isEdited = form => form.input.value !== form.method.form.example;

// savedForms returns the edited arguments, and the updates that may have run. Those of an earlier move may still be unshown.
function savedForms() {
  const save = ([key, f]) => ({ key, args: isEdited(f) ? f.input.value : undefined, unknownArgs: f.call.mayHaveRun ? f.call.args : undefined });
  return [...movedForms.values(), ...[...forms].filter(([, f]) => f.input).map(save)];
}

function styled(tag, className, ...children) {
  const e = document.createElement(tag);
  e.className = className;
  e.append(...children);
  return e;
}

// copyButton copies the text of code. Browsers offer the clipboard only over HTTPS and on loopback: elsewhere it selects the text.
function copyButton(code) {
  const button = element("button", "Copy");
  button.onclick = async () => {
    getSelection().selectAllChildren(code);
    try {
      await navigator.clipboard.writeText(code.textContent);
      button.textContent = "Copied";
    } catch {
      button.textContent = "Selected";
    }
    setTimeout(() => button.textContent = "Copy", 2 * every);
  };
  return button;
}

const modulesOf = canisters => JSON.stringify(canisters.map(c => [c.id, c.name, c.module]));
const listPrograms = async () => (await ask("/v2/json?view=dashboard")).programs;

// showPrograms redraws the sections only after a module has changed, so that a selection stays.
async function showPrograms(canisters, events) {
  const modules = modulesOf(canisters);
  const programs = modules === listedModules ? null : await listPrograms().catch(() => null); // a replica that is not serving has no list
  if (programs) {
    listedModules = modules;
    unreadPrograms = programs.filter(p => p.error).map(p => p.name);
    const earlier = forms, saved = savedForms(), focused = document.activeElement;
    forms = new Map();
    at("packages").replaceChildren(...programs.map(p => programSection(p, earlier)));
    for (const s of saved) if (!forms.has(s.key)) movedForms.set(s.key, s); // a replica that replays its log lacks programs
    if (focused.isConnected) focused.focus({ preventScroll: true }); // the new forms have taken over the old controls
    noteOtherModules(canisters.filter(c => !programs.some(p => p.name === c.name))); // the events need the new forms
    interrupt.abort();
  }

  const where = events.leads ? `calls on ${events.node} since it started` : `calls on ${events.node} since it started; the leader runs the queries`;
  for (const note of document.querySelectorAll(".where")) note.textContent = plain(where);
  const counted = new Map(events.calls.map(c => [JSON.stringify([c.program, c.export]), c]));
  for (const [key, form] of forms) if (form.counts) showCounts(form.counts, counted.get(key) ?? { calls: 0, errors: 0, panics: 0 });
}

function showCounts(into, { calls, errors, panics }) {
  const count = (n, noun, style) => styled("span", n ? style : "", `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`);
  into.replaceChildren(count(calls, "call", ""), ", ", count(errors, "error", "open"), ", ", count(panics, "panic", "bad"));
}

function programSection(program, earlier) {
  const title = element("h2", program.name);
  title.append(" ", styled("small", "where"));
  if (program.error) return styled("section", "package", title, styled("p", "open", plain(program.error)));

  const invariants = program.methods.filter(m => m.form.is_invariant);
  const judged = invariants.length ? styled("ul", "invariants", ...invariants.map(m => invariantItem(program, m)))
    : styled("p", "hint", "No invariant judges its state.");
  const methods = program.methods.filter(m => !invariants.includes(m)).map(m => methodRow(program, m, earlier));
  return styled("section", "package", title, judged, styled("div", "methods", ...methods));
}

// newForm registers a method. args are the arguments that its watch has, or null if it has none.
function newForm(program, method, args) {
  const form = { program: program.name, method, args, seen: "", output: styled("output", "") };
  forms.set(JSON.stringify([program.name, method.form.export]), form);
  return form;
}

function invariantItem(program, method) {
  const form = newForm(program, method, "[]");
  form.output.textContent = "…";
  return styled("li", "", element("code", method.name), " ", form.output);
}

function methodRow(program, method, earlier) {
  const command = element("code", method.curl);
  const note = method.parameters.length ? element("small", "with example arguments") : "";
  const curl = styled("details", "", element("summary", "curl"), note, styled("div", "command", command, copyButton(command)));
  const head = styled("div", "head", element("code", `${method.name}(${method.parameters.join(", ")})`), element("small", method.kind));

  // What the user has typed outlasts an upgrade and a move. So do the controls, which may have the focus.
  const key = JSON.stringify([program.name, method.form.export]);
  const before = earlier.get(key), moved = movedForms.get(key);
  movedForms.delete(key);
  const input = before?.input ?? document.createElement("textarea");
  if (!before?.input || !isEdited(before)) input.value = moved?.args ?? method.form.example;
  input.rows = 1;
  input.spellcheck = false;
  input.ariaLabel = `Arguments of ${method.name}, in JSON`;

  const isQuery = method.kind === "query";
  const form = newForm(program, method, isQuery ? input.value : null);
  form.input = input;
  form.counts = styled("small", "counts");
  head.append(form.counts);
  input.oninput = () => labelAnswer(form);
  input.onchange = input.onkeydown = null;

  const alike = before?.method.kind === method.kind ? before : null;
  if (isQuery) watchOnClick(form, alike);
  else runOnClick(form, alike, moved);
  return styled("div", "method", head, styled("div", "call", input, form.button), form.output, curl);
}

// labelAnswer names the arguments of a form's answer while the user has typed others.
function labelAnswer(form) {
  const { args } = form.call;
  if (args === undefined || args === form.input.value) delete form.output.dataset.args;
  else form.output.dataset.args = plain(args.length > 80 ? args.slice(0, 80) + "…" : args);
}

function watchOnClick(form, before) {
  form.button = before?.button ?? element("button", "Watch");
  form.call = { args: form.args };
  form.button.onclick = form.input.onchange = () => {
    form.args = form.call.args = form.input.value;
    labelAnswer(form);
    forget(form);
    interrupt.abort();
  };
  form.input.onkeydown = event => {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    form.button.click();
  };
}

// runOnClick takes over the parts of the form before a redraw, since its update may still be running.
function runOnClick(form, before, moved) {
  const button = form.button = before?.button ?? element("button", "Run");
  form.output = before?.output ?? form.output;
  form.call = before?.call ?? { args: moved?.unknownArgs, mayHaveRun: moved?.unknownArgs !== undefined };
  if (moved?.unknownArgs !== undefined) showAnswer(form, "unknown", "the replica stopped answering");
  labelAnswer(form);

  // An update may have ended before the second click of a double click, or the repeat of a held key.
  button.onkeydown = event => { if (event.repeat && event.key === "Enter") event.preventDefault(); };
  button.onclick = event => {
    if (event.detail > 1 || button.ariaDisabled) return;
    Object.assign(form.call, { args: form.input.value, mayHaveRun: false });
    labelAnswer(form);
    show(form, "", "…");
    button.ariaDisabled = "true"; // a disabled button would lose the focus
    updates.push(() => runUpdate(form, form.call.args).finally(() => button.ariaDisabled = null));
    interrupt.abort();
  };
}

const watches = () => [...forms.values()].filter(f => f.args !== null);

// forget removes a watch's answer, so that an old "true" does not pass for a present one.
function forget(form) {
  form.seen = "";
  show(form, "", "…");
}

// withPrograms adds the programs to the verdict on the replicas, since they may be far below it. The result is good only
// while every program runs, and every invariant is confirmed true.
function withPrograms([style, text]) {
  const invariants = [...forms.values()].filter(f => f.method.form.is_invariant);
  const nameOf = f => `${f.program}.${f.method.name}`;
  const listed = (names, what) => names.length ? `${plain(names[0])} ${names.length === 1 ? "is" : `and ${names.length - 1} more are`} ${what}. ` : "";

  const broken = listed(invariants.filter(f => f.output.matches(".bad")).map(nameOf), "false");
  const stopped = listed(shownCanisters.filter(c => c.life !== "running").map(c => c.name), "not running");
  const unjudged = modulesOf(shownCanisters) === listedModules ? unreadPrograms : shownCanisters.map(c => c.name);
  const unconfirmed = listed([...unjudged, ...invariants.filter(f => !f.output.matches(".good:not(.stale)")).map(nameOf)], "not confirmed");

  if (broken) return ["bad", broken + stopped + text];
  if (style === "bad" || !(stopped || unconfirmed)) return [style, stopped + text];
  return ["open", (stopped || unconfirmed) + text];
}

// A stale answer is grey until a poll confirms it.
const isStale = form => form.output.classList.contains("stale");
const markAllStale = () => watches().forEach(form => setStale(form, true));

function setStale(form, stale) {
  if (form.method.form.is_invariant) showVerdictSoon();
  form.output.classList.toggle("stale", stale);
}

// bytes is the size of the whole text, if the replica has sent only its beginning.
function show(form, style, text, bytes) {
  const size = bytes ? `${bytes.toLocaleString("en")} bytes` : `${text.length.toLocaleString("en")} characters`;
  if (form.method.form.is_invariant) showVerdictSoon();
  form.output.className = style;
  form.output.textContent = plain(bytes || text.length > shownChars ? `${text.slice(0, shownChars)}… (${size})` : text);
}

// readableJSON undoes the escapes of <, > and & that Go adds.
const readableJSON = text => text.replace(/\\(u003c|u003e|u0026|.)/g, (found, code) => code.length > 1 ? JSON.parse(`"${found}"`) : found);

function showAnswer(form, outcome, text, bytes) {
  if (outcome === "ok") text = readableJSON(text);
  if (outcome === "refused") text = inPageWords(text);
  if (outcome === "panic" && !form.method.form.is_invariant) text = text.replace(/^panic: /, "");

  if (!form.method.form.is_invariant) return outcome === "ok" ? show(form, "", text, bytes) : show(form, outcome === "panic" ? "bad" : "open", `${outcome}: ${text}`, bytes);
  if (outcome === "ok") return text === "false" ? show(form, "bad", "false") : show(form, "good", "true");
  const isFalse = outcome === "error" || outcome === "panic";
  show(form, isFalse ? "bad" : "open", `${isFalse ? "false" : "no answer"}: ${text}`, bytes);
}

// runUpdate calls an update in a session of its own, since a browser may repeat a request on a connection that breaks.
async function runUpdate(form, args) {
  const post = (path, options) => fetch(path, { method: "POST", signal: AbortSignal.timeout(60 * every), ...options });
  let outcome = "refused";
  try {
    const opened = await post("/v2/json/sessions"), { session, error } = await opened.json();
    if (!session) throw new Error(error);
    const headers = { "Lockstep-Session": session, "Lockstep-Sequence": 1, "Lockstep-Identity": opened.headers.get("Lockstep-Identity") ?? "" };

    outcome = "unknown";
    form.call.mayHaveRun = true;
    const path = `/v2/json/${encodeURIComponent(form.program)}/update/${encodeURIComponent(form.method.name)}`;
    const text = await (await post(path, { headers, body: args })).text(), answer = JSON.parse(text);
    form.call.mayHaveRun = answer.outcome === "unknown";
    // The result is cut from the text, since JSON.parse rounds large integers.
    showAnswer(form, answer.outcome, answer.error ?? text.slice(text.indexOf('"result":') + 9, text.lastIndexOf(',"status":')));
  } catch (err) {
    showAnswer(form, outcome, err.message);
  }
}

// poll updates or confirms the watched answers. Invariants come first, if there are too many.
async function poll(signal) {
  const all = watches().sort((a, b) => b.method.form.is_invariant - a.method.form.is_invariant);
  const queryOf = f => JSON.stringify({ program: f.program, method: f.method.name, args: f.args, seen: f.seen, is_stale: isStale(f) });
  const watched = [];
  let room = maxPollBytes - 1;
  for (const form of all) {
    const size = new TextEncoder().encode(queryOf(form)).length + 1;
    if (watched.length < maxWatches && size <= room) {
      watched.push(form);
      room -= size;
    } else {
      form.seen = "";
      show(form, "open", `not watched: the page watches ${maxWatches} queries, with ${bytes(maxPollBytes)} of arguments`);
    }
  }
  if (!watched.length) return;

  // A late response has waited for one slow query, so its other answers are old too.
  let isLate = false;
  const late = setTimeout(() => { isLate = true; markAllStale(); }, staleAfter);
  try {
    const body = `[${watched.map(queryOf)}]`;
    const response = await fetch("/dashboard/answers", { method: "POST", body, signal: AbortSignal.any([signal, AbortSignal.timeout(30 * every)]) });
    const answers = await response.json();
    if (!response.ok) throw new Error(answers.error);
    signal.throwIfAborted(); // the arguments may be others by now

    answers.forEach((answer, i) => {
      if (!answer || answer.outcome === "behind") return setStale(watched[i], !!answer);
      showAnswer(watched[i], answer.outcome, answer.text, answer.bytes);
      watched[i].seen = answer.token;
      if (!answer.token) watched[i].args = null;
    });
    if (isLate) markAllStale();
  } catch (err) {
    if (signal.aborted) return;
    for (const form of watched) {
      forget(form);
      show(form, "open", `no answer: ${err.message}`);
    }
    await pause(every, signal);
  } finally {
    clearTimeout(late);
  }
}

function pause(ms, signal) {
  return new Promise(resolve => {
    if (signal.aborted) resolve();
    signal.addEventListener("abort", resolve);
    setTimeout(resolve, ms);
  });
}

// serve runs the clicked updates, and otherwise polls. A hidden page costs the cluster no query.
async function serve() {
  for (;;) {
    interrupt = new AbortController();
    const { signal } = interrupt;
    while (updates.length) {
      markAllStale();
      await updates.shift()();
    }

    if (!document.hidden && !signal.aborted) await poll(signal);
    await pause(pollPause, signal);
  }
}
document.addEventListener("visibilitychange", () => {
  watches().forEach(forget);
  interrupt.abort();
});
serve();
