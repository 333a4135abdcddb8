// What stands around the chart in a report, and the links into it.
showLegend(legend);
document.getElementById("near")?.addEventListener("click", () => {
  const at = data.problems[0].x, span = Math.max(data.end / 40, Math.min(4, data.end / 4));
  look(at - span * 0.8, at + span * 0.2);
});

// The list of faults, each linked to its time.
document.getElementById("faults").append(...(data.faults.length ? data.faults : [null]).map(f => {
  const row = document.createElement("tr");
  if (!f) { row.insertCell().textContent = "None."; return row; }
  const link = document.createElement("a"), code = document.createElement("code"), number = row.insertCell(), began = row.insertCell(), words = row.insertCell(), count = row.insertCell();
  const around = Math.max((f.b - f.a) / 2, 0.5);
  link.href = `#t=${Math.max(0, f.a - around).toFixed(3)},${(f.b + around).toFixed(3)}`;
  link.textContent = f.n;
  link.title = "Look at it";
  code.textContent = planLine(f);
  began.textContent = f.a.toFixed(3) + " s";
  number.className = began.className = count.className = "number";
  number.append(link);
  words.append(code);
  count.textContent = f.hit ? f.hit + "×" : f.open ? "active" : "no effect";
  if (!f.hit && !f.open) row.className = "idle";
  return row;
}));
if (data.left) document.getElementById("faults").createCaption().textContent = `The newest ${data.faults.length}; ${data.left} earlier ones are in faults.jsonl.`;

// The picture of calls is a page of its own, shown when it is asked for.
const callsBox = document.getElementById("calls");
callsBox.addEventListener("toggle", () => {
  if (callsBox.querySelector("iframe")) return;
  const frame = document.createElement("iframe");
  frame.srcdoc = calls;
  frame.onload = () => { // as high as what is in it, and at the first call that fits no order
    const page = frame.contentDocument;
    frame.title = "porcupine's picture of the calls";
    frame.style.height = clamp(page.querySelector("#canvas").getBoundingClientRect().bottom + 70, 180, Math.max(300, innerHeight * 0.7)) + "px";
    const shown = page.defaultView.Element.prototype, slowly = shown.scrollIntoView;
    shown.scrollIntoView = function () { slowly.call(this, { inline: "center", block: "nearest" }); };
    page.querySelector("#jump-link:not(.inactive)")?.dispatchEvent(new Event("click")); // it is drawn, and has no click()
  };
  callsBox.append(frame);
});
if (location.hash === "#calls") callsBox.open = true;
if (data.marked) document.getElementById("thinned").textContent = `So many events that the lanes leave out those before ${seconds(data.marked)}.`;
for (const e of document.querySelectorAll("pre.tail")) e.scrollTop = e.scrollHeight;
function follow() {
  const stretch = /^#t=([0-9.]+),([0-9.]+)$/.exec(location.hash);
  if (stretch && +stretch[1] < +stretch[2]) look(+stretch[1], +stretch[2]);
  else draw();
}
addEventListener("resize", draw);
addEventListener("hashchange", () => { follow(); chart.scrollIntoView({ block: "nearest" }); });
follow();
