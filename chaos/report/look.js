"use strict";
// What people do with the chart of page.js: look closer, by mouse, finger, keyboard and links. And its legend.

// look shows a stretch of the run and puts it into the address, so that it can be linked to; #t=12,16 shows those seconds.
function look(from, to) {
  const least = Math.min(data.step * 4, data.end), span = clamp(to - from, least, data.end);
  view.from = clamp(from, 0, data.end - span);
  view.to = view.from + span;
  history.replaceState(null, "", span < data.end ? `#t=${view.from.toFixed(3)},${view.to.toFixed(3)}` : "#");
  tip.hidden = true;
  draw();
}
const whole = () => look(0, data.end);

function listen() {
  let from = null, mark = null;
  const at = e => clamp(e.clientX - svg.getBoundingClientRect().left, left, width - right);
  svg.onpointerdown = e => { from = at(e); mark = el("rect", { y: 0, height: "100%", fill: "#2f6fd0", opacity: 0.15 }); svg.setPointerCapture(e.pointerId); };
  svg.onpointermove = e => {
    if (from !== null) { mark.setAttribute("x", Math.min(from, at(e))); mark.setAttribute("width", Math.abs(at(e) - from)); }
    const box = svg.getBoundingClientRect(), px = e.clientX - box.left, py = e.clientY - box.top;
    const found = hits.filter(h => px >= h.x0 && px <= h.x1 && py >= h.y0 && py <= h.y1);
    const hit = found.findLast(h => h.first) || found[found.length - 1];
    tip.hidden = !hit;
    if (!hit) return;
    tip.textContent = hit.text;
    tip.style.left = clamp(e.clientX + 14, 4, Math.max(4, innerWidth - tip.offsetWidth - 8)) + "px";
    tip.style.top = (e.clientY + 20 + tip.offsetHeight > innerHeight ? e.clientY - tip.offsetHeight - 10 : e.clientY + 16) + "px";
  };
  svg.onpointerleave = () => { tip.hidden = true; };
  svg.onpointercancel = () => { from = null; mark?.remove(); };
  svg.onpointerup = e => {
    if (from === null) return;
    const a = Math.min(from, at(e)), b = Math.max(from, at(e));
    from = null;
    mark.remove();
    if (b - a > 5) look(time(a), time(b));
  };
  svg.ondblclick = whole;
}

// The chart with the keyboard: nearer, farther, earlier, later, the whole run.
chart.onkeydown = e => {
  const span = view.to - view.from, middle = (view.from + view.to) / 2;
  const does = { "+": () => look(middle - span / 4, middle + span / 4), "-": () => look(middle - span, middle + span), "0": whole,
    ArrowLeft: () => look(view.from - span / 5, view.to - span / 5), ArrowRight: () => look(view.from + span / 5, view.to + span / 5) };
  const action = does[e.key === "=" ? "+" : e.key];
  if (!action || e.ctrlKey || e.metaKey || e.altKey) return;
  action();
  e.preventDefault();
};
document.getElementById("whole").onclick = whole;

const legend = [
  ["roles", ["leader", colours.leader], ["follower", colours.follower], ["candidate", colours.candidate], ["down", colours.down]],
  ["events", ["start", colours.start, "dot"], ["checkpoint", colours.checkpoint, "small"], ["checkpoint installed", colours.install, "diamond"], ["something refused or cut", colours.note, "dot"], ["wrong", colours.bad, "dot"]],
  ["rounds", ["applied", "var(--stroke)", "line"], ["behind the newest", "#d05a3c", "", 0.35]],
  ["faults", ["had an effect", colours.fault], ["had none", colours.fault, "", 0.45], ["active at the end", colours.fault, "outline"], ["quiet period", "#3c9d6b", "", 0.25]],
  ["calls", ["answered", colours.ok], ["refused", colours.refused], ["unknown", colours.unknown]],
  ["latency", ["median", "var(--stroke)", "line"], ["99th percentile", "var(--stroke-soft)", "line"]]];
const showLegend = groups => document.getElementById("legend").append(...groups.map(([name, ...all]) => {
  const group = document.createElement("div"), title = document.createElement("b");
  title.textContent = name;
  group.append(title, ...all.map(([word, colour, shape, opacity]) => {
    const e = document.createElement("span"), i = document.createElement("i");
    i.style.background = colour;
    if (shape) i.className = shape;
    if (opacity) i.style.opacity = opacity;
    e.append(i, word);
    return e;
  }));
  return group;
}));
