"use strict";
// A checkbox for each column of figures in a table that compares.
document.querySelectorAll("table.pickable").forEach(function (table) {
  var heads = Array.from(table.tHead.querySelectorAll("th.n"));
  if (heads.length < 2) { return; }
  var boxes = document.createElement("p");
  boxes.className = "knobs quiet";
  heads.forEach(function (head) {
    var box = Object.assign(document.createElement("input"), { type: "checkbox", checked: true });
    box.addEventListener("change", function () {
      Array.from(table.rows).forEach(function (row) {
        if (row.cells[head.cellIndex]) { row.cells[head.cellIndex].hidden = !box.checked; }
      });
    });
    boxes.appendChild(document.createElement("label")).append(box, " " + head.textContent);
  });
  table.parentNode.before(boxes);
});
