// Opens each kind of page on a desktop, on a phone and on paper, and checks the frame that they share.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ekssim, launchChromium, openReport, watchForProblems } from "./harness.js";

const root = mkdtempSync(join(tmpdir(), "ekssim-frame-"));
const browser = await launchChromium();
after(async () => {
  await browser.close();
  rmSync(root, { recursive: true });
});

const SHOP = ["cluster.yaml", "manifests"].flatMap((name) => ["-f", join(import.meta.dirname, "../../examples/shop", name)]);
/** The printable area of an A4 sheet with margins of 12 mm, in CSS pixels. */
const SHEET = { width: 703, height: 1032 };
const PHONE = { width: 390, height: 844 };

/** Each command, with the parts that its page must have between the answer and the scope. */
const PAGES = [
  { command: ["run", "zone-outage"], parts: ["actions", "incidents", "replay"] },
  { command: ["audit", "--set", "service_limits.other=10s", "--replications", "6"], parts: ["actions", "incidents", "weaknesses", "matrix"] },
  { command: ["advise", "zone-outage", "--replications", "6"], parts: ["actions", "incidents", "pictures", "table-1"] },
  { command: ["size", "zone-outage", "--nodes", "6..9", "--replications", "2"], parts: ["pictures", "table-1"] },
  { command: ["headroom"], parts: ["actions", "pictures", "table-1"] },
];

for (const { command, parts } of PAGES) {
  test(`the page of ${command[0]} has the frame, fits a phone, and prints its answer on one sheet`, async () => {
    const folder = join(root, command[0]);
    await ekssim(...command, ...SHOP, "--quiet", "--out", folder);
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    const problems = watchForProblems(page);
    await openReport(page, folder);

    const expected = ["identity", "verdict", ...parts, "reproduce"];
    const found = await page.locator("main > header, main > section").evaluateAll((all) => all.map((part) => part.id));
    assert.deepEqual(found.filter((id) => expected.includes(id)), expected);
    assert.match(await page.locator("#identity").innerText(), /Cluster shop, eu-west-1, Kubernetes 1\.\d+, 9 nodes.*manifests \(hash \w{12}\)/s);
    assert.match(await page.locator("#reproduce").innerText(), /No real zone outage has been compared with the model/);

    const scrolling = () => page.locator("html, #verdict .scroll, #actions .scroll, #incidents .scroll, .matrix.folded, #pictures figure")
      .evaluateAll((all) => all.filter((it) => it.scrollWidth > it.clientWidth + 1).map((it) => it.closest("section")?.id ?? it.tagName));
    assert.deepEqual(await scrolling(), []);
    await page.setViewportSize(PHONE);
    assert.deepEqual(await scrolling(), []);

    await page.setViewportSize(SHEET);
    await page.emulateMedia({ media: "print" });
    const bottom = await page.locator("#verdict, #actions").last().evaluate((part) => part.getBoundingClientRect().bottom + scrollY);
    assert.ok(bottom <= SHEET.height, `the answer and the actions end at ${bottom} px`);
    assert.deepEqual(problems, []);
  });
}
