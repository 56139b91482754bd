// Uses the selectors on the page of a real sweep in Chromium, and compares what they show with its result.json.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { briefText } from "./answer-checks.js";
import { ekssim, launchChromium, openReport, watchForProblems } from "./harness.js";
import { layoutFaults } from "./legibility.js";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {{settings: [string, string][], verdict: string, why?: string, cells: {text: string, value: number, verdict?: string}[]}} Row */
/** @typedef {{heading: string, columns: {name: string, heading: string}[], rows: Row[]}} Table */
/** @typedef {Table & {row_commands: string[], requests_of: string, details: Table[]}} Result */

const SCENARIO = join(import.meta.dirname, "sweep.toml");
const PHONE = { width: 390, height: 844 };

const scratch = mkdtempSync(join(tmpdir(), "ekssim-sweep-"));
const browser = await launchChromium();
after(async () => {
  await browser.close();
  rmSync(scratch, { recursive: true });
});

/** @param {string} name @param {string} scenario @param {string[]} settings */
async function sweep(name, scenario, ...settings) {
  const folder = join(scratch, name);
  await ekssim("sweep", scenario, ...settings, "--replications", "2", "--quiet", "--out", folder);
  return { folder, result: /** @type {Result} */ (JSON.parse(readFileSync(join(folder, "result.json"), "utf8"))) };
}

/**
 * Every test also checks that its page logs no error, opens no dialog and loads nothing.
 * @param {string} name
 * @param {{folder: string, result: Result}} swept
 * @param {import("playwright-core").BrowserContextOptions} options
 * @param {(page: Page, result: Result) => Promise<void>} body
 */
function pageTest(name, { folder, result }, options, body) {
  test(name, async (context) => {
    const page = await browser.newPage(options);
    context.after(() => page.close());
    page.setDefaultTimeout(15_000);
    const problems = watchForProblems(page);
    await openReport(page, folder);
    await body(page, result);
    assert.deepEqual(problems, []);
  });
}

/** Returns what the page should show of a row. Every column of these sweeps varies, so none is left out. @param {Result} result @param {number} index */
function storedRow({ rows, columns, details, requests_of: service, row_commands: commands }, index) {
  const row = rows[index];
  const requests = details.find((table) => table.heading === service) ?? assert.fail(`no table of ${service}`);
  const lost = requests.rows[index].cells[requests.columns.findIndex((column) => column.name === "time_lost")];
  return {
    verdict: row.verdict,
    why: row.verdict === "met" ? "" : row.why,
    figures: [[`time lost, ${service}`, briefText(lost)], ...columns.map(({ heading }, at) => [heading, briefText(row.cells[at])])],
    command: commands[index],
  };
}

/** @param {Page} page */
function readPanel(page) {
  return page.locator("#selected:visible").evaluate((panel) => {
    const verdict = panel.querySelector(".outcome")?.textContent ?? "";
    return {
      verdict,
      why: panel.querySelector("p")?.textContent?.slice(verdict.length).trim(),
      figures: Array.from(panel.querySelectorAll("li"), (figure) => [figure.lastChild?.textContent, figure.querySelector("b")?.textContent]),
      command: panel.querySelector("code")?.textContent,
    };
  });
}

/** @param {Page} page @param {Row} row */
async function choose(page, row) {
  for (const [at, [, label]] of row.settings.entries()) await page.locator("#selectors select").nth(at).selectOption({ label });
}

/** Returns the path and the value of each selector. @param {Page} page */
function readSettings(page) {
  return page.locator("#selectors label").evaluateAll((labels) => labels.map((label) => {
    const path = Array.from(label.childNodes, (node) => (node instanceof HTMLSelectElement ? "" : node.textContent)).join("");
    return [path, label.querySelector("select")?.selectedOptions[0].textContent];
  }));
}

/** @param {Page} page @param {Result} result */
async function assertEveryRowCanBeChosen(page, result) {
  for (const [index, row] of result.rows.entries()) {
    await choose(page, row);
    assert.deepEqual(await readSettings(page), row.settings);
    assert.deepEqual(await readPanel(page), storedRow(result, index));
    assert.equal(await page.locator("#selected").getAttribute("class"), row.verdict);
  }
}

/** @param {Page} page @param {Result} result */
async function assertTableHasEveryRow(page, result) {
  const shown = [];
  for (const row of await page.locator("#combinations tr:visible").all()) shown.push(await row.locator("th, td").allTextContents());
  const headings = [...result.rows[0].settings.map(([path]) => path), "verdict", ...storedRow(result, 0).figures.map(([heading]) => heading), "cause", "command"];
  const rows = result.rows.map((row, index) => {
    const { verdict, figures, why, command } = storedRow(result, index);
    return [...row.settings.map(([, value]) => value), verdict, ...figures.map(([, text]) => text), why, command];
  });
  assert.deepEqual(await page.locator("#combinations th").allTextContents(), headings);
  // A table that is too wide is stacked, and then has no row of headings.
  assert.deepEqual(shown.slice(-rows.length), rows);
}

const MARKUP = `</select></script><img src=x onerror=alert(1)>"'&amp;`;
// The path of a setting ends at its first equals sign.
const MARKUP_PATH = `deployments.other.labels.<img/src><b>"'&amp;`;

/** Sweeps a setting with markup in its path and in a value, for a service with markup in its name. */
function sweepMarkup() {
  const scenario = join(scratch, "markup.toml");
  const renamed = readFileSync(SCENARIO, "utf8").replaceAll('"web"', JSON.stringify(MARKUP)).replace("replicas = 3", "replicas = 1");
  writeFileSync(scenario, `${renamed}\n[[deployments]]\nname = "other"\nreplicas = 3\nspread_zones = true\n`);
  return sweep("markup", scenario, "nodes=3,4", `${MARKUP_PATH}=plain,${MARKUP}`);
}

// Both sweeps run before the first test. If the tests so far ended during an await, `after` would close the browser.
const marked = await sweepMarkup();
// The cheapest passing row is neither the first nor the last, so the selectors cannot start on it by accident.
const plain = await sweep("plain", SCENARIO, "nodes=4,3", "deployments.web.replicas=1,2,3", "network.nat=Single,HighlyAvailable");

pageTest("the selectors start at the cheapest row that passes", plain, {}, async (page, result) => {
  /** @param {Row} row */
  const cost = (row) => Math.round(row.cells.at(-1)?.value ?? NaN);
  const [cheapest] = result.rows.filter((row) => row.verdict === "met").toSorted((a, b) => cost(a) - cost(b));
  assert.deepEqual(await readSettings(page), cheapest.settings);
  assert.deepEqual(await readPanel(page), storedRow(result, result.rows.indexOf(cheapest)));
  assert.ok(await page.locator("#combinations table").isHidden());
});

pageTest("each combination shows its stored verdict, figures, cost and command", plain, {}, async (page, result) => {
  assert.equal(result.rows.length, 12);
  assert.deepEqual(new Set(result.rows.map((row) => row.verdict)), new Set(["met", "missed"]));
  assert.equal(result.columns.at(-1)?.heading, "monthly cost");
  await assertEveryRowCanBeChosen(page, result);
});

pageTest("the keyboard alone reaches each combination, and opens the table", plain, {}, async (page, result) => {
  const paths = result.rows[0].settings.map(([path]) => path);
  const values = paths.map((_, at) => [...new Set(result.rows.map((row) => row.settings[at][1]))]);
  await page.keyboard.press("Tab");
  for (const [index, row] of result.rows.entries()) {
    if (index > 0) for (let back = 1; back < paths.length; back++) await page.keyboard.press("Shift+Tab");
    for (const [at, [path, value]] of row.settings.entries()) {
      if (at > 0) await page.keyboard.press("Tab");
      assert.equal(await page.getByRole("combobox", { name: path }).and(page.locator(":focus")).count(), 1, path);
      for (const key of ["Home", ...Array(values[at].indexOf(value)).fill("ArrowDown")]) await page.keyboard.press(key);
    }
    assert.deepEqual(await readPanel(page), storedRow(result, index));
  }
  // A screen reader announces the changes of a status.
  assert.equal(await page.locator("#selected").getAttribute("role"), "status");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await assertTableHasEveryRow(page, result);
});

pageTest("without scripts, the table of all rows replaces the selectors", plain, { javaScriptEnabled: false }, async (page, result) => {
  assert.ok(await page.locator("#selectors").isHidden());
  await assertTableHasEveryRow(page, result);
});

pageTest("markup in a setting and in a name stays text in the selectors, the panel and the table", marked, {}, async (page, result) => {
  assert.deepEqual(result.rows[1].settings[1], [MARKUP_PATH, MARKUP]);
  const { why, figures, command } = storedRow(result, 1);
  for (const text of [why, figures[0][0], command]) assert.match(text ?? "", /<img src=x onerror=alert\(1\)>"'/);
  await assertEveryRowCanBeChosen(page, result);
  await page.locator("#combinations > summary").click();
  await assertTableHasEveryRow(page, result);
  assert.equal(await page.locator("img").count(), 0);
});

for (const [name, swept] of Object.entries({ "a sweep": plain, "a sweep with long values": marked })) {
  pageTest(`${name} fits a phone, with each row chosen and with the table open`, swept, { viewport: PHONE }, async (page, result) => {
    // The markup is wider than a phone and has no place to wrap, so its words may break.
    const faults = async () => (await page.evaluate(layoutFaults)).filter((fault) => swept === plain || !fault.includes("is broken"));
    for (const row of result.rows) {
      await choose(page, row);
      assert.deepEqual(await faults(), [], row.settings.join(" "));
    }
    await page.locator("#combinations > summary").click();
    await page.locator("#combinations .stacked").waitFor();
    assert.deepEqual(await faults(), []);
  });
}

pageTest("without scripts, the page is no wider than a phone", plain, { viewport: PHONE, javaScriptEnabled: false }, async (page) => {
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
});
