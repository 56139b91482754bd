// The page of an audit: filters the matrix, and opens the finding that a cell links to.

function setUpFilter() {
  const search = /** @type {HTMLInputElement} */ (document.getElementById("matrix-search"));
  const count = /** @type {HTMLOutputElement} */ (document.getElementById("matrix-count"));
  const rows = Array.from(document.querySelectorAll(".matrix.whole tr[data-service]"), (row) => ({
    row,
    name: row.getAttribute("data-service")?.toLowerCase() ?? "",
  }));
  const apply = () => {
    const text = search.value.trim().toLowerCase();
    let shown = 0;
    for (const { row, name } of rows) {
      const matches = name.includes(text);
      row.toggleAttribute("hidden", !matches);
      shown += Number(matches);
    }
    count.value = `${shown} of ${rows.length} shown`;
  };
  search.addEventListener("input", apply);
  apply();
}

/** Opens a weakness and closes the others, because they share one replay player. @param {HTMLDetailsElement} weakness */
function openWeakness(weakness) {
  for (const other of document.querySelectorAll(".weakness")) other.toggleAttribute("open", other === weakness);
  const player = document.getElementById("replay");
  if (!player || weakness.dataset.run === undefined || weakness.contains(player)) return;
  weakness.append(player);
  document.dispatchEvent(new CustomEvent("ekssim:choose", { detail: { run: Number(weakness.dataset.run) } }));
}

/** Opens the finding or weakness that a URL's fragment names. @param {string} hash */
function openTarget(hash) {
  const target = document.getElementById(hash.slice(1));
  const weakness = target?.closest(".weakness");
  if (!target || !(weakness instanceof HTMLDetailsElement)) return;
  weakness.closest(".rest")?.setAttribute("open", "");
  openWeakness(weakness);
  if (target !== weakness) {
    for (const finding of weakness.querySelectorAll(".finding")) finding.toggleAttribute("open", finding === target);
    target.parentElement?.scrollTo(0, target.offsetTop);
  }
  target.querySelector("summary")?.focus({ preventScroll: true });
  weakness.scrollIntoView();
}

function setUpWeaknesses() {
  for (const weakness of document.querySelectorAll("details")) {
    if (weakness.matches(".weakness")) weakness.addEventListener("toggle", () => weakness.open && openWeakness(weakness));
  }
  document.addEventListener("click", (event) => {
    if (!(event.target instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey) return;
    if (event.target.hash === "#matrix") document.getElementById("whole-matrix")?.setAttribute("open", "");
    if (!/^#(finding|weakness)-/.test(event.target.hash)) return;
    // The browser would scroll to the finding, and past the title and fix of its weakness.
    event.preventDefault();
    history.pushState(null, "", event.target.hash);
    openTarget(event.target.hash);
  });
  addEventListener("hashchange", () => openTarget(location.hash));
  openTarget(location.hash);
}

// The player's script comes earlier, so it is listening by then.
document.addEventListener("DOMContentLoaded", () => {
  setUpFilter();
  setUpWeaknesses();
});
