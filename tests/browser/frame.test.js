// Opens each kind of page on a desktop, on a phone and on paper, and checks its frame, its answer and its picture.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import * as answers from "./answer-checks.js";
import { SHOP, ekssim, launchChromium, openReport, shopFile, watchForProblems } from "./harness.js";
import { faintTexts, layoutFaults } from "./legibility.js";
import * as pictures from "./picture-checks.js";

const root = mkdtempSync(join(tmpdir(), "ekssim-frame-"));
const browser = await launchChromium();
after(async () => {
  await browser.close();
  rmSync(root, { recursive: true });
});

/** The printable area of an A4 sheet with margins of 12 mm, in CSS pixels. */
const SHEET = { width: 703, height: 1032 };
const PHONE = { width: 390, height: 844 };
const DESKTOP = { width: 1280, height: 900 };

const changed = join(root, "changed");
cpSync(shopFile("manifests"), changed, { recursive: true });
writeFileSync(join(changed, "cart.yaml"), readFileSync(join(changed, "cart.yaml"), "utf8").replace("replicas: 3", "replicas: 1"));

const OUTAGE = [shopFile("zone-outage.toml"), ...SHOP, "--set", "service_limits=false"];
const NO_CAPACITY = ["suite-1/zone-lost-no-capacity", ...SHOP, "--set", "network.nat=HighlyAvailable", "--replications", "4"];
const COMPARE = ["compare", ...OUTAGE, "--try", "network.nat=HighlyAvailable", "--replications", "4"];
/**
 * Each command, with the check of its picture and the parts that its page must have between the answer and the scope.
 * `choice` finds the row that the answer has to mark.
 */
const PAGES = [
  { command: ["run", ...OUTAGE, "--sensitivity", "off"], check: pictures.replay, parts: ["replay", "actions", "findings", "incidents", "over-time"] },
  {
    command: ["audit", ...SHOP, "--set", "service_limits.other=10s", "--replications", "6"],
    check: pictures.matrix,
    parts: ["picture", "actions", "incidents", "weaknesses", "matrix"],
  },
  { command: ["advise", ...OUTAGE, "--replications", "6"], check: pictures.alternatives, parts: ["picture", "actions", "incidents", "table-1"] },
  { command: COMPARE, check: pictures.comparison, parts: ["picture", "overlays", "cost-items", "table-1"] },
  {
    name: "compare with a passing alternative",
    command: [...COMPARE, "--objective", "service.downtime<=10m"],
    check: pictures.comparison,
    choice: answers.recommendedAlternative,
    parts: ["picture", "overlays", "cost-items", "table-1"],
  },
  { command: ["size", ...NO_CAPACITY, "--nodes", "6..9"], check: pictures.costSteps, choice: answers.chosenSize },
  { command: ["sweep", ...NO_CAPACITY, "nodes=5,9"], check: pictures.sweep, choice: () => "9", parts: ["explorer", "picture", "table-1"] },
  // The table of headroom says what happens at each limit, so its answer has no Why.
  { command: ["headroom", ...SHOP, "--traffic-grows", "3x"], check: pictures.limits, headings: ["Do", "Judged"], parts: ["picture", "actions", "table-1"] },
  { command: ["benchmark", "three-zones", "single-nat", "--replications", "2"], check: pictures.benchmark, choice: answers.decidedArchitecture },
  { command: ["diff", shopFile("manifests"), changed, "-f", shopFile("cluster.yaml"), "--scenario", "zone-outage"], check: pictures.diff },
  { command: ["availability", ...SHOP, "--target", "99.99%", "--replications", "2"], check: pictures.availability },
  { command: ["calibrate", ...OUTAGE, "workload.recovery=8m", "--set", "network.nat=HighlyAvailable", "--replications", "2"], check: pictures.calibration, parts: ["picture"] },
];

for (const { command, name = command[0], check, choice, headings = ["Why", "Do", "Judged"], parts = ["picture", "table-1"] } of PAGES) {
  test(`the page of ${name} opens with its answer and one picture, fits a phone, and prints them on one sheet`, async (context) => {
    const folder = join(root, name.replaceAll(" ", "-"));
    await ekssim(...command, "--quiet", "--out", folder);
    const result = JSON.parse(readFileSync(join(folder, "result.json"), "utf8"));
    const page = await browser.newPage({ viewport: DESKTOP });
    context.after(() => page.close());
    const problems = watchForProblems(page);
    await openReport(page, folder);

    const expected = ["identity", "verdict", ...parts, "reproduce"];
    const found = await page.locator("main > header, main > section").evaluateAll((all) => all.map((part) => part.id));
    assert.deepEqual(found.filter((id, at) => at < 3 || expected.includes(id)), expected);
    if (parts.includes("actions")) {
      assert.match(await page.locator("#identity").innerText(), /Cluster shop, eu-west-1, Kubernetes 1\.\d+, 9 nodes.*manifests \(hash \w{12}\)/s);
    }
    assert.match(await page.locator("#accuracy:visible").innerText(), /No real zone outage has been compared with the model/);
    await answers.assertAnswer(page, result, headings);
    await answers.assertChoice(page, choice?.(result));
    await answers.assertRestIsFolded(page);
    await check(page, result);

    const answer = await bounds(page, "#verdict");
    assert.ok(answer.bottom <= DESKTOP.height, `the answer ends at ${answer.bottom} px`);
    const { height: table } = await bounds(page, "#opening");
    assert.ok(table <= 200, `the opening table takes ${table} px`);
    const picture = (await bounds(page, "#picture, main > #replay .rp-diagram")).bottom - (await bounds(page, "#picture, main > #replay")).top;
    assert.ok(picture <= DESKTOP.height, `the picture takes ${picture} px`);
    for (const colorScheme of /** @type {const} */ (["dark", "light"])) {
      await page.emulateMedia({ colorScheme });
      assert.deepEqual(await page.evaluate(faintTexts), [], colorScheme);
    }

    await page.emulateMedia({ media: "print" });
    await resize(page, SHEET);
    // A replay prints as key frames, which take further sheets.
    const { bottom } = await bounds(page, "#verdict, #picture");
    assert.ok(bottom <= SHEET.height, `on paper, the answer and its picture end at ${bottom} px`);
    if (name === "benchmark") {
      await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
      const { height } = await bounds(page, "#scorecard");
      assert.ok(height <= SHEET.height, `on paper, the scorecard takes ${height} px`);
    }

    await page.emulateMedia({ media: "screen" });
    await page.locator(".folded > details, .rest, #combinations").evaluateAll((all) => all.forEach((it) => it.setAttribute("open", "")));
    for (const size of [DESKTOP, PHONE]) {
      await resize(page, size);
      assert.deepEqual(await page.evaluate(layoutFaults), [], `at ${size.width} px`);
    }
    assert.ok((await bounds(page, "#opening")).top < PHONE.height * 0.6);
    assert.deepEqual(problems, []);
  });
}

/**
 * Measures the last match from the top of the page. A hidden part would fit anywhere, so it is an error.
 * @param {import("playwright-core").Page} page @param {string} selector
 */
async function bounds(page, selector) {
  const box = (await page.locator(selector).last().boundingBox()) ?? assert.fail(`${selector} is hidden`);
  const top = box.y + (await page.evaluate(() => scrollY));
  return { top, bottom: top + box.height, height: box.height };
}

/** @param {import("playwright-core").Page} page @param {{width: number, height: number}} size */
async function resize(page, size) {
  await page.setViewportSize(size);
  await page.evaluate(() => dispatchEvent(new Event("resize")));
}
