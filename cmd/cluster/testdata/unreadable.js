// The value of this script has a line for each kind of element that is too wide, cut off or too faint.
{
  for (const details of document.querySelectorAll("details:not(#calls)")) details.open = true;
  const found = new Map(), root = document.documentElement;
  const report = (e, fault) => found.set(`${e.localName}.${e.getAttribute("class") ?? ""} ${fault}`, e.textContent.slice(0, 40));

  // paint returns the relative luminance of colours that lie on each other, as WCAG 2 defines it.
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const paint = colours => {
    for (const colour of colours) {
      canvas.fillStyle = colour;
      canvas.fillRect(0, 0, 1, 1);
    }
    const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map(v => v / 255)
      .map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const backgrounds = e => e ? [...backgrounds(e.parentElement), getComputedStyle(e).backgroundColor] : ["#fff"];
  const checkContrast = (e, colour) => {
    const both = [paint(backgrounds(e)), paint([...backgrounds(e), colour])];
    const contrast = (Math.max(...both) + 0.05) / (Math.min(...both) + 0.05);
    if (contrast < 4.5) report(e, `has a contrast of ${contrast.toFixed(2)}`);
  };

  if (root.scrollWidth > root.clientWidth) report(root, `is ${root.scrollWidth} px wide`);
  for (const e of document.body.querySelectorAll("*")) {
    const style = getComputedStyle(e), before = getComputedStyle(e, "::before");
    const hasText = [...e.childNodes].some(n => n.nodeType === Node.TEXT_NODE && n.data.trim());
    if (!e.checkVisibility()) continue;

    if (e instanceof SVGElement) {
      const box = e.getBoundingClientRect(), chart = e.ownerSVGElement?.getBoundingClientRect();
      if (hasText && (box.left < chart.left - 1 || box.right > chart.right + 1)) report(e, "is cut off");
      if (hasText && !e.style.fill) checkContrast(e, style.fill); // the others lie on bars
      continue;
    }
    if (hasText) checkContrast(e, style.color);
    if (before.content !== "none") checkContrast(e, before.color);

    // Only source code keeps its lines, and scrolls.
    const isCut = style.overflowX !== "visible" && e.scrollWidth > e.clientWidth + 1;
    if (isCut && !e.matches(".source")) report(e, "is cut off");
  }
  [...found].map(([fault, text]) => `${fault}: ${JSON.stringify(text)}`).join("\n");
}
