// Opens each kind of page on a desktop, on a phone and on paper, and checks its frame and its opening picture.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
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

const OUTAGE = [shopFile("zone-outage.toml"), ...SHOP];
const NO_CAPACITY = ["suite-1/zone-lost-no-capacity", ...SHOP, "--set", "network.nat=HighlyAvailable", "--replications", "4"];
/** Each command, with the check of its picture and the parts that its page must have between the verdict and the scope. */
const PAGES = [
  { command: ["run", ...OUTAGE, "--sensitivity", "off"], check: pictures.replay, parts: ["opening", "replay", "over-time", "findings", "actions", "incidents"] },
  {
    command: ["audit", ...SHOP, "--set", "service_limits.other=10s", "--replications", "6"],
    check: pictures.matrix,
    parts: ["picture", "findings", "actions", "incidents", "weaknesses", "matrix"],
  },
  { command: ["advise", ...OUTAGE, "--replications", "6"], check: pictures.alternatives, parts: ["picture", "actions", "incidents", "table-1"] },
  { command: ["compare", ...OUTAGE, "--try", "network.nat=HighlyAvailable", "--replications", "4"], check: pictures.comparison, parts: ["picture", "overlays", "cost-items", "table-1"] },
  { command: ["size", ...NO_CAPACITY, "--nodes", "6..9"], check: pictures.costSteps },
  { command: ["sweep", ...NO_CAPACITY, "nodes=5,9"], check: pictures.sweep },
  { command: ["headroom", ...SHOP, "--traffic-grows", "3x"], check: pictures.limits, parts: ["picture", "actions", "table-1"] },
  { command: ["benchmark", "three-zones", "single-nat", "--replications", "2"], check: pictures.benchmark },
  { command: ["diff", shopFile("manifests"), changed, "-f", shopFile("cluster.yaml"), "--scenario", "zone-outage"], check: pictures.diff },
  { command: ["availability", ...SHOP, "--target", "99.99%", "--replications", "2"], check: pictures.availability },
  { command: ["calibrate", ...OUTAGE, "workload.recovery=8m", "--set", "network.nat=HighlyAvailable", "--replications", "2"], check: pictures.calibration, parts: ["picture"] },
];

for (const { command, check, parts = ["picture", "table-1"] } of PAGES) {
  test(`the page of ${command[0]} opens with its picture, fits a phone, and prints its answer on one sheet`, async (context) => {
    const folder = join(root, command[0]);
    await ekssim(...command, "--quiet", "--out", folder);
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
    assert.match(await page.locator("#reproduce").innerText(), /No real zone outage has been compared with the model/);
    await check(page, JSON.parse(readFileSync(join(folder, "result.json"), "utf8")));

    /** @param {string} selector @param {"top" | "bottom"} side */
    const edge = (selector, side) => page.locator(selector).last().evaluate((part, side) => part.getBoundingClientRect()[side] + scrollY, side);
    const end = await edge("#picture, main > #replay .rp-diagram", "bottom");
    // Only the table that a run opens with may push the end of the picture off the first screen.
    const table = (await edge("#verdict, #opening", "bottom")) - (await edge("#verdict", "bottom"));
    assert.ok(table <= 200, `the opening table takes ${table} px`);
    assert.ok(end - table <= DESKTOP.height, `the picture ends at ${end} px`);
    for (const colorScheme of /** @type {const} */ (["dark", "light"])) {
      await page.emulateMedia({ colorScheme });
      assert.deepEqual(await page.evaluate(faintTexts), [], colorScheme);
    }

    await page.emulateMedia({ media: "print" });
    await resize(page, SHEET);
    const bottom = await edge(command[0] === "benchmark" ? "#scorecard" : "#findings, #actions", "bottom");
    assert.ok(bottom <= SHEET.height, `the answer and the actions end at ${bottom} px`);

    await page.emulateMedia({ media: "screen" });
    await page.locator(".folded > details, .rest").evaluateAll((all) => all.forEach((it) => it.setAttribute("open", "")));
    for (const size of [DESKTOP, PHONE]) {
      await resize(page, size);
      assert.deepEqual(await page.evaluate(layoutFaults), [], `at ${size.width} px`);
    }
    assert.ok((await edge(`#${parts[0]}`, "top")) < PHONE.height * 0.6);
    assert.deepEqual(problems, []);
  });
}

/** @param {import("playwright-core").Page} page @param {{width: number, height: number}} size */
async function resize(page, size) {
  await page.setViewportSize(size);
  await page.evaluate(() => dispatchEvent(new Event("resize")));
}
