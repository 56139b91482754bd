"use strict";
// Shows the stored row of a sweep that has the selected values. All text is copied as text.
(() => {
  const form = /** @type {HTMLFormElement} */ (document.getElementById("selectors"));
  const panel = /** @type {HTMLElement} */ (document.getElementById("selected"));
  const table = /** @type {HTMLDetailsElement} */ (document.getElementById("combinations"));
  const selects = Array.from(form.querySelectorAll("select"));
  const rows = new Map(Array.from(table.querySelectorAll("tbody tr"), (row) => [row.getAttribute("data-key"), row]));

  /** @param {string} tag @param {string} className @param {(string | Node)[]} children */
  function element(tag, className, ...children) {
    const created = Object.assign(document.createElement(tag), { className });
    created.append(...children);
    return created;
  }

  function showSelectedRow() {
    const row = rows.get(selects.map((select) => select.value).join(" "));
    panel.className = row?.className ?? "";
    if (!row) return panel.replaceChildren(element("p", "", "The sweep has no row with these values."));
    /** @param {string} selector */
    const text = (selector) => row.querySelector(selector)?.textContent ?? "";
    const figures = Array.from(row.querySelectorAll(".n"), (cell) => {
      return element("li", "", element("b", "", cell.textContent ?? ""), cell.getAttribute("data-heading") ?? "");
    });
    panel.replaceChildren(
      element("p", "", element("span", "outcome", text(".outcome")), " ", text(".why")),
      element("ul", "figures", ...figures),
      element("code", "code", text(".code")),
    );
  }

  form.addEventListener("change", showSelectedRow);
  form.addEventListener("submit", (event) => event.preventDefault());
  const chosen = table.querySelector("[data-chosen]")?.getAttribute("data-key")?.split(" ") ?? [];
  chosen.forEach((value, index) => (selects[index].value = value));
  form.hidden = false;
  table.open = false;
  showSelectedRow();
})();
