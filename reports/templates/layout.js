"use strict";
// Fits the page to its window: long names wrap at their punctuation, and a table that is too wide becomes a list.
(() => {
  /** A flag or a zone, which must not wrap at a hyphen, or a name that may be wider than its column. */
  const TOKEN = /(?<!\S)(--\S+|\S+-\d[a-z]\S*|\S{22,})/;
  const TILES_WIDTH_MIN = 600;

  /** @param {Element} root */
  function markTokens(root) {
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    const texts = [];
    while (walker.nextNode()) texts.push(/** @type {Text} */ (walker.currentNode));
    for (const text of texts) {
      if (text.parentElement?.closest("script, style, svg, #replay") || !TOKEN.test(text.data)) continue;
      text.replaceWith(...text.data.split(TOKEN).map((part, at) => (at % 2 === 1 ? token(part) : part)));
    }
  }

  /** A word that wraps only if it is longer than a line, and then at its punctuation. @param {string} word */
  function token(word) {
    const span = Object.assign(document.createElement("span"), { className: "token" });
    for (const part of word.split(/(?<=[/.:=_,])(?=[a-z])/i)) span.append(part, document.createElement("wbr"));
    return span;
  }

  /** Gives each cell the heading above it. Positions decide, because cells can span rows. @param {HTMLTableElement} table */
  function labelCells(table) {
    const headings = new Map(Array.from(table.tHead?.rows[0].cells ?? [], (cell) => [cell.offsetLeft, cell.innerText]));
    const cells = Array.from(table.querySelectorAll("td")).filter((cell) => cell.colSpan === 1 && !cell.matches(".outcome"));
    const labels = cells.map((cell) => headings.get(cell.offsetLeft));
    cells.forEach((cell, at) => labels[at] && cell.setAttribute("data-heading", labels[at]));
  }

  function stackWideTables() {
    const tables = Array.from(document.querySelectorAll("table")).filter((table) => {
      return table.matches(".scroll > :not(.cards)") && !table.closest("details:not([open])");
    });
    for (const table of tables) table.classList.remove("stacked");
    const tooWide = tables.filter((table) => table.offsetWidth > (table.parentElement?.clientWidth ?? 0) + 1);
    tooWide.forEach(labelCells);
    for (const table of tooWide) table.classList.add("stacked");
  }

  /** The tiles of a scorecard wrap, each with its own heading, if a word does not fit into its column. */
  function wrapTiles() {
    for (const table of document.querySelectorAll(".tiles")) {
      table.classList.remove("wrapped");
      const isCut = Array.from(table.querySelectorAll("th, td")).some((cell) => cell.scrollWidth > cell.clientWidth + 1);
      table.classList.toggle("wrapped", isCut || table.clientWidth < TILES_WIDTH_MIN);
    }
  }

  markTokens(document.body);
  wrapTiles();
  addEventListener("resize", wrapTiles);
  document.addEventListener("toggle", wrapTiles, true);
  // A benchmark is a report, which is printed whole.
  addEventListener("beforeprint", () => document.querySelectorAll("details.printed").forEach((it) => it.setAttribute("open", "")));
  // Ten architectures fit on paper in small type, whatever the window's width.
  addEventListener("beforeprint", () => document.querySelector("#scorecard .tiles:not(:has(th:nth-child(12)))")?.classList.remove("wrapped"));
  addEventListener("afterprint", wrapTiles);
  stackWideTables();
  addEventListener("resize", stackWideTables);
  document.addEventListener("toggle", stackWideTables, true);
})();
