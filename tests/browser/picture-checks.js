// Compares the picture of each kind of page with its result.json.

import assert from "node:assert/strict";
import { briefText } from "./answer-checks.js";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {{text: string, value?: number, unit?: string, verdict?: string}} Cell */
/** @typedef {{name: string, cells: Cell[], verdict?: string, why?: string, chosen?: boolean, minor?: boolean}} Row */
/** @typedef {(page: Page, result: {rows: Row[], columns: {heading: string}[], [field: string]: any}) => Promise<void>} Check */

/** Reads the lines of the picture. A verdict is read from its symbol, not from its color. @param {Page} page */
function readLines(page) {
  return page.locator("#picture .line").evaluateAll((lines) => lines.map((line) => ({
    name: line.querySelector("b")?.textContent,
    tag: line.querySelector("mark")?.textContent,
    text: line.textContent ?? "",
    width: line.querySelector(".bar")?.getBoundingClientRect().width ?? 0,
    marks: Array.from(line.querySelectorAll(".figure"), (figure) => ({
      value: figure.hasAttribute("data-value") ? Number(figure.getAttribute("data-value")) : undefined,
      verdict: { "✓": "met", "✗": "missed", "?": "open", "!": "noted" }[getComputedStyle(figure, "::before").content[1]],
    })),
  })));
}

/** Checks that the bars, and any line across them, are drawn to one scale. @param {Page} page @param {number} [threshold] */
async function readBars(page, threshold = NaN) {
  const lines = await readLines(page);
  const left = await page.locator(".track").first().evaluate((track) => parseFloat(getComputedStyle(track, "::after").left) + 1);
  const drawn = [[threshold, left], ...lines.map((line) => [line.marks[0].value ?? NaN, line.width])].filter(([value]) => value >= 0);
  const [[largest, longest]] = drawn.toSorted((a, b) => b[0] - a[0]);
  assert.ok(drawn.length > (Number.isNaN(threshold) ? 1 : 2) && longest > 200);
  for (const [value, width] of drawn) assert.ok(Math.abs(width - (longest * value) / largest) <= 2, `${value} is ${width} px long`);
  return lines;
}

/** @param {{value?: number, verdict?: string}} cell */
const markOf = ({ value, verdict }) => ({ value, verdict });
/** @param {Page} page */
const headings = (page) => page.locator("#picture thead th").allTextContents();

/** @type {Check} */
export async function replay(page, result) {
  const answer = JSON.stringify(result.short_answer);
  const [, zone] = /only NAT gateway, in (\S+), is unreachable/.exec(answer) ?? assert.fail(answer);
  const [, service, minutes] = /down for 30 s or more","(\S+), (\d+)m/.exec(answer) ?? assert.fail(answer);
  assert.match(await page.locator(".rp-caption").innerText(), new RegExp(`^Zone ${zone} is down. ${service} is down`));
  const [, replayed] = new RegExp(`${service} is down for (\\d+)m`).exec((await page.locator("#rp-heading").getAttribute("title")) ?? "") ?? [];
  assert.ok(Math.abs(Number(replayed) - Number(minutes)) <= 1, `${replayed} minutes`);
  assert.equal(await page.locator('[data-count="down"]').innerText(), "1");
}

/** @type {Check} */
export async function matrix(page, { audit }) {
  /** @type {{service: string, incidents: string[], downtime_s: number, decides: boolean}[]} */
  const findings = audit.findings;
  const lines = await readLines(page);
  const failing = lines.filter((line) => line.marks.some((mark) => mark.verdict === "missed")).map((line) => line.name);
  assert.deepEqual(new Set(failing), new Set(findings.filter((it) => it.decides).map((it) => it.service)));
  const inZoneOutage = findings.filter((it) => it.decides && it.incidents.join() === "zone-outage");
  assert.ok(inZoneOutage.length > 0);
  const column = (await headings(page)).indexOf("zone outage");
  for (const { service, downtime_s: downtime } of inZoneOutage) {
    const tile = page.locator("#picture .line", { hasText: service }).locator("td").nth(column);
    assert.equal(Number(await tile.locator(".figure").getAttribute("data-value")), downtime);
  }
}

/** @type {Check} */
export async function alternatives(page, { rows, columns }) {
  assert.equal(rows.length, 2);
  const expected = columns.map(({ heading }, at) => ({ heading, cells: rows.map((row) => row.cells[at]) }))
    .filter(({ heading, cells }) => /over their limit/.test(heading) || cells.some((cell) => cell.text !== "never"));
  assert.deepEqual(await headings(page), expected.map((column) => column.heading));
  assert.deepEqual((await readLines(page)).map((line) => line.marks), rows.map((_, at) => expected.map((column) => markOf(column.cells[at]))));
  assert.equal(await page.locator("svg.chart, select, input").count(), 0);
}

/** @type {Check} */
export async function comparison(page, { rows, recommended, comparison: { table } }) {
  /** @type {Row[]} */
  const stored = table.rows;
  /** @type {string[]} */
  const columns = table.columns.map((/** @type {{heading: string}} */ column) => column.heading);
  const lines = await readBars(page);
  const costs = stored.map((row) => [row.name, markOf({ ...row.cells[columns.indexOf("monthly cost")], verdict: row.verdict })]);
  assert.deepEqual(lines.map((line) => [line.name, ...line.marks]), costs);
  assert.deepEqual(lines.map((line) => Boolean(line.tag)), rows.map((row) => row.name === recommended));

  // The other figures are in the answer. A missed target that has no column there is in the note below the table.
  const shown = await page.locator("#opening thead th").allTextContents();
  assert.match(shown.join(), /^time lost,p99.*replicas back after.*monthly cost/);
  const note = await page.locator("#opening p").innerText();
  for (const [index, row] of stored.entries()) {
    const figures = await page.locator("#opening tbody tr").nth(index).locator("td.n").allTextContents();
    for (const [at, cell] of row.cells.entries()) {
      const column = shown.findIndex((heading) => columns[at].startsWith(heading));
      if (column >= 0) assert.equal(figures[column], briefText(cell));
      else if (cell.verdict === "missed") assert.ok(note.includes(briefText({ text: cell.text })), `${columns[at]} of ${row.name}`);
    }
  }
  assert.equal(await page.locator("#overlays .wide svg").count(), 4);
  await page.locator("#cost-items summary").click();
  assert.match(await page.locator("#cost-items").innerText(), /NAT gateways.*\+ \d+ USD/s);
}

/** @type {Check} */
export async function costSteps(page, { rows, current_usd_a_month: today }) {
  const lines = await readBars(page, today);
  /** @param {Row} row */
  const cost = (row) => Math.round(row.cells.find((cell) => cell.unit === "usd")?.value ?? 0);
  const sorted = rows.toSorted((a, b) => cost(b) - cost(a));
  assert.deepEqual(
    lines.map(({ name, tag, marks: [mark] }) => [name, Boolean(tag), mark.value ?? 0, mark.verdict]),
    sorted.map((row) => [row.name, Boolean(row.chosen), cost(row), row.verdict]),
  );
  sorted.forEach((row, at) => assert.ok(row.chosen || lines[at].text.includes(row.why ?? ""), row.name));
}

/** @type {Check} */
export async function sweep(page, { rows }) {
  const expected = rows.map((row) => [row.name, markOf({ ...row.cells[0], verdict: row.verdict })]);
  assert.deepEqual((await readBars(page, 600)).map((line) => [line.name, ...line.marks]), expected);
}

/** @type {Check} */
export async function limits(page, { rows, headroom }) {
  const lines = await readBars(page, headroom.required_growth);
  assert.deepEqual([lines[0].tag, lines[0].marks], ["runs out first", [{ value: headroom.growth, verdict: "missed" }]]);
  const expected = rows.map((row) => [row.name, { value: row.cells[1].value ?? headroom.horizon, verdict: row.verdict }]);
  assert.deepEqual(lines.map((line) => [line.name, ...line.marks]), expected.slice(0, lines.length));
}

/** @type {Check} */
export async function benchmark(page, { columns, choice }) {
  const mark = choice.decided ? "chosen" : "looks best";
  const names = columns.map(({ heading }) => (heading === choice.architecture ? `${heading} (${mark})` : heading));
  assert.equal(names.filter((name) => name.endsWith(`(${mark})`)).length, 1);
  const labels = (await page.locator("#picture .wide text").allTextContents()).map((text) => text.trim());
  assert.deepEqual(["Time lost in a year against cost", ...names].filter((text) => !labels.includes(text)), []);
  assert.deepEqual(await page.locator("#scorecard thead th").allTextContents(), names);
  const zoneLoss = page.locator("#scorecard tr", { hasText: "a zone is lost recovery time" });
  const [threeZones, singleNat] = await zoneLoss.locator(".figure").evaluateAll((all) => all.map((it) => Number(it.dataset.value)));
  assert.ok(threeZones < 600 && singleNat > 1800, `${threeZones} s and ${singleNat} s`);
}

/** @type {Check} */
export async function diff(page, { rows: [worst], cost }) {
  const lines = await readLines(page);
  assert.deepEqual([lines[0].name, lines[0].marks], [worst.name, worst.cells.slice(1, 4).map(markOf)]);
  assert.match(lines[0].text, /worse.*replicas 3 to 1/);
  assert.deepEqual(lines.at(-1)?.marks.map((mark) => mark.value), [cost.before, cost.after, undefined]);
}

/** @type {Check} */
export async function availability(page, { minutes_allowed, whole_year: year }) {
  const lines = await readBars(page, 60 * minutes_allowed);
  const minutes = [year.ordinary_year_minutes, year.bad_year_minutes, year.minutes_a_year.value];
  assert.deepEqual(lines.slice(0, 3).map((line) => line.marks[0].value), minutes.map((value) => 60 * value));
  const [, percent] = /The chance of .*? is ([\d.]+) %/.exec(await page.locator("#verdict h2").innerText()) ?? [];
  assert.ok(Math.abs(Number(percent) - 100 * year.chance.value) <= 0.1, percent);
}

/** @type {Check} */
export async function calibration(page, { measured, simulated, rows }) {
  const lines = await readBars(page, measured);
  assert.deepEqual(lines.map((line) => line.marks[0].value), [measured, simulated, ...rows.map((row) => row.cells[2].value)]);
}
