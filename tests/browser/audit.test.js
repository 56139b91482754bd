// Uses the page of a real audit in Chromium, as a reader would.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { SHOP, ekssim, launchChromium, openReport, watchForProblems } from "./harness.js";

test("a finding in the matrix opens its fix, command and replay", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "ekssim-audit-"));
  const browser = await launchChromium();
  context.after(async () => {
    await browser.close();
    rmSync(folder, { recursive: true });
  });
  await ekssim("audit", ...SHOP, "--quiet", "--out", folder);
  const { audit } = JSON.parse(readFileSync(join(folder, "result.json"), "utf8"));
  const page = await browser.newPage();
  const problems = watchForProblems(page);
  await openReport(page, folder);

  const [finding] = audit.findings;
  await page.locator("#whole-matrix > summary").click();
  await page.getByRole("searchbox").fill(finding.service);
  const shown = page.locator(".matrix.whole tr[data-service]:visible");
  assert.deepEqual(await shown.evaluateAll((rows) => rows.map((row) => row.getAttribute("data-service"))), [finding.service]);

  await page.locator('#picture a[href="#finding-0"]').click();
  const weakness = page.locator(".weakness[open]");
  const text = await weakness.innerText();
  assert.ok(text.includes(audit.weaknesses[0].fix) && text.includes(finding.command), text);
  await weakness.getByRole("toolbar", { name: "Architecture diagram" }).waitFor();
  assert.ok((await weakness.locator(".rp-caption").innerText()).includes(`${finding.service} is down`));
  await weakness.locator("#rp-time").fill("65");
  assert.match(await weakness.locator(".rp-clock").innerText(), /1:05/);
  assert.deepEqual(problems, []);
});
