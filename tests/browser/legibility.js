// Finds what a reader could not read. These functions run in the page.

/** Lists what is cut off or scrolls sideways, and the words that are broken across lines. */
export function layoutFaults() {
  const boxes = Array.from(document.querySelectorAll("html, section, .scroll:has(> table), .tiles :is(th, td)"));
  const cut = boxes.filter((box) => box.checkVisibility() && box.scrollWidth > box.clientWidth + 1);
  const faults = cut.map((box) => `${box.tagName} is cut in #${box.closest("section")?.id}`);
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (walker.nextNode()) {
    const text = /** @type {Text} */ (walker.currentNode);
    if (!text.parentElement?.checkVisibility()) continue;
    // Anything longer, such as a hash, may be wider than a phone.
    for (const word of text.data.matchAll(/\b[a-z0-9]{2,30}\b/gi)) {
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      const lines = new Set(Array.from(range.getClientRects(), (box) => box.top));
      if (lines.size > 1) faults.push(`"${word[0]}" is broken in #${text.parentElement.closest("section")?.id}`);
    }
  }
  return faults;
}

/** Lists the texts of the answer, a sweep's selectors and the picture whose contrast is below the 4.5 of WCAG 2, level AA. */
export function faintTexts() {
  /** @param {string} color */
  function luminance(color) {
    const channels = Array.from(color.match(/[\d.]+/g) ?? [], (value) => Number(value) / 255);
    const [red, green, blue] = channels.map((value) => (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4));
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
  }
  /** @param {Element} element @returns {string} */
  function background(element) {
    const own = getComputedStyle(element).backgroundColor;
    return own === "rgba(0, 0, 0, 0)" && element.parentElement ? background(element.parentElement) : own;
  }
  return Array.from(document.querySelectorAll(":is(#identity, #verdict, #explorer, #picture) *")).flatMap((element) => {
    const pair = [getComputedStyle(element).color, background(element)].map((color) => luminance(color) + 0.05);
    return element.textContent && Math.max(...pair) / Math.min(...pair) < 4.5 ? element.textContent : [];
  });
}
