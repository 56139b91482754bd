(function () {
  var picture = document.getElementById("picture");
  if (picture) {
    picture.addEventListener("change", function () {
      document.querySelectorAll("#pictures figure").forEach(function (figure, at) { figure.hidden = at !== picture.selectedIndex; });
    });
  }

  // The controls pick a row of the main table, and a click on a row sets them.
  var knobs = Array.from(document.querySelectorAll("#knobs select"));
  if (!knobs.length) { return; }
  var rows = Array.from(document.querySelectorAll("#table-1 tr[data-key]"));
  var heads = document.querySelectorAll("#table-1 th");
  var picked = document.getElementById("picked");
  function add(name, nodes) {
    picked.appendChild(document.createElement("dt")).textContent = name;
    picked.appendChild(document.createElement("dd")).append(...nodes);
  }
  function show() {
    var key = knobs.map(function (knob) { return knob.selectedIndex; }).join(",");
    var row = rows.find(function (row) { return row.dataset.key === key; });
    rows.forEach(function (other) { other.classList.toggle("picked", other === row); });
    picked.replaceChildren();
    if (!row) { return add("not run", ["The result does not depend on this combination."]); }
    Array.from(row.cells).slice(1).filter(function (cell) { return cell.textContent; }).forEach(function (cell) { add(heads[cell.cellIndex].textContent, cell.cloneNode(true).childNodes); });
  }
  function pick(row) {
    row.dataset.key.split(",").forEach(function (position, at) { knobs[at].selectedIndex = Number(position); });
    show();
  }
  knobs.forEach(function (knob) { knob.addEventListener("change", show); });
  rows.forEach(function (row) { row.addEventListener("click", function () { pick(row); }); });
  pick(document.querySelector("#table-1 tr.chosen") || rows[0]);
})();
