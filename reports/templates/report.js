(function () {
  // A link to a folded section opens it.
  function unfold(hash) {
    var section = hash && document.getElementById(hash.slice(1));
    if (section && section.classList.contains("folded")) { section.firstElementChild.open = true; }
  }
  unfold(location.hash);

  // One tab of charts at a time; without this script all are shown below each other.
  var buttons = Array.from(document.querySelectorAll("[data-tab]"));
  var panels = Array.from(document.querySelectorAll("[data-panel]"));
  function select(at) {
    buttons.forEach(function (button) { button.setAttribute("aria-selected", String(button.dataset.tab === at)); });
    panels.forEach(function (panel) { panel.hidden = panel.dataset.panel !== at; });
  }
  if (buttons.length > 1) {
    document.querySelector(".tabs").hidden = false;
    document.getElementById("time").classList.add("tabbed");
    buttons.forEach(function (button) { button.addEventListener("click", function () { select(button.dataset.tab); }); });
    select("0");
  } else {
    document.getElementById("time").classList.add("tabbed");
  }

  // A cause that the chosen weight hides is shown when its link is followed.
  document.querySelectorAll(".timeline .cause a").forEach(function (link) {
    link.addEventListener("click", function () {
      var target = document.getElementById(link.getAttribute("href").slice(1));
      if (target && getComputedStyle(target).display === "none") {
        target.closest(".lines").querySelector("input.all").checked = true;
      }
    });
  });

  // The values under the pointer, in every chart that is shown.
  var all = JSON.parse(document.getElementById("values").textContent);
  // A repeated value is stored as [value, count].
  function expanded(values) {
    return values && values.flatMap(function (value) { return Array.isArray(value) ? new Array(value[1]).fill(value[0]) : [value]; });
  }
  all.forEach(function (chart) {
    chart.lines.forEach(function (line) { ["values", "low", "high"].forEach(function (key) { line[key] = expanded(line[key]); }); });
  });
  function digits(value, n) { return String(Number(value.toPrecision(n))); }
  function show(unit, value) {
    if (value === null || value === undefined) { return "no data"; }
    if (unit === "share") { return digits(value * 100, value > 0.99 && value < 1 ? 5 : 3) + " %"; }
    if (unit === "seconds") {
      if (value === 0 || value >= 1) { return digits(value, 3) + " s"; }
      return value >= 0.001 ? digits(value * 1e3, 3) + " ms" : digits(value * 1e6, 3) + " us";
    }
    if (unit === "persecond") { return digits(value, 3) + "/s"; }
    return digits(value, 4) + (unit === "usd" ? " USD" : "");
  }
  function two(n) { return (n < 10 ? "0" : "") + n; }
  function clock(s) { return Math.floor(s / 3600) + ":" + two(Math.floor(s / 60) % 60) + ":" + two(Math.floor(s % 60)); }
  function readOut(chart, seconds, withInterval) {
    var parts = chart.lines.map(function (line) {
      var at = Math.floor(seconds / line.window_s);
      var text = (line.label ? line.label + " " : "") + show(chart.unit, line.values[at]);
      if (withInterval && line.low && line.low[at] !== null && line.low[at] !== undefined) {
        text += " [" + show(chart.unit, Math.max(line.low[at], Math.min(line.values[at], 0))) + ", " + show(chart.unit, line.high[at]) + "]";
      }
      return text;
    });
    var first = chart.lines[0].window_s;
    return clock(Math.floor(seconds / first) * first) + (chart.lines[0].low ? " · all runs: " : " · ") + parts.join(", ");
  }
  var charts = Array.from(document.querySelectorAll("svg.chart[data-x0]:not(#overlays *)")).map(function (svg) {
    var d = svg.dataset;
    var values = all[Number(d.chart)];
    return { svg: svg, cursor: svg.querySelector(".cursor"), output: svg.closest("figure").querySelector("output"), values: values,
      end: values ? values.end_s : Number(d.end),
      x0: Number(d.x0), x1: Number(d.x1), y0: Number(d.y0), y1: Number(d.y1) };
  });
  // The cursors follow the pointer while it is over a chart, and otherwise the replay.
  var replayed = null;
  function mark(seconds) {
    charts.forEach(function (chart) {
      var fraction = seconds / chart.end;
      var isShown = seconds !== null && fraction <= 1 && !chart.svg.closest("[hidden], details:not([open])");
      var x = (chart.x0 + fraction * (chart.x1 - chart.x0)).toFixed(1);
      chart.cursor.setAttribute("d", isShown ? "M" + x + " " + chart.y0 + "V" + chart.y1 : "");
      if (chart.values) { chart.output.textContent = isShown ? readOut(chart.values, Math.min(fraction, 0.999999) * chart.end, seconds !== replayed) : ""; }
    });
  }
  charts.forEach(function (chart) {
    function secondsAt(event) {
      var box = chart.svg.getBoundingClientRect();
      var x = (event.clientX - box.left) / box.width * chart.svg.viewBox.baseVal.width;
      var fraction = (x - chart.x0) / (chart.x1 - chart.x0);
      return fraction >= 0 && fraction <= 1 ? fraction * chart.end : null;
    }
    chart.svg.addEventListener("pointermove", function (event) { mark(secondsAt(event) ?? replayed); });
    chart.svg.addEventListener("pointerleave", function () { mark(replayed); });
    chart.svg.addEventListener("click", function (event) {
      var run = chart.svg.closest("[data-replication]");
      seek(secondsAt(event), run ? Number(run.dataset.replication) : undefined);
    });
  });
  function seek(seconds, replication) {
    if (seconds === null) { return; }
    document.dispatchEvent(new CustomEvent("ekssim:seek", { detail: { seconds: seconds, replication: replication } }));
  }

  // The event list of the replayed run marks the latest event and dims those that are still to come.
  var timelines = Array.from(document.querySelectorAll(".timeline")).map(function (list) {
    return { replication: Number(list.dataset.replication), rows: Array.from(list.querySelectorAll("tr[data-at]")) };
  });
  function follow(seconds, replication) {
    timelines.forEach(function (timeline) {
      var isReplayed = timeline.replication === replication;
      var past = timeline.rows.filter(function (row) { return isReplayed && Number(row.dataset.at) <= seconds; });
      var latest = past.findLast(function (row) { return !row.classList.contains("detail"); });
      timeline.rows.forEach(function (row) {
        row.classList.toggle("future", isReplayed && Number(row.dataset.at) > seconds);
        if (row === latest) { row.setAttribute("aria-current", "true"); } else { row.removeAttribute("aria-current"); }
      });
    });
  }
  timelines.forEach(function (timeline) {
    timeline.rows.forEach(function (row) {
      row.querySelector("button").addEventListener("click", function () { seek(Number(row.dataset.at), timeline.replication); });
    });
  });
  document.addEventListener("ekssim:time", function (event) {
    replayed = event.detail.seconds;
    mark(replayed);
    follow(replayed, event.detail.variant == null ? event.detail.replication : null);
  });
  document.addEventListener("toggle", function () { mark(replayed); }, true);
  buttons.forEach(function (button) { button.addEventListener("click", function () { mark(replayed); }); });
})();
