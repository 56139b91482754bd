// Uses the replay of real reports in Chromium, as a reader would.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { ekssim, launchChromium, openReport, watchForProblems } from "./harness.js";

/** @typedef {import("playwright-core").Page} Page */

/** Instants of zone-outage.toml, in seconds. The zone is down from 120 to 720. */
const [BEFORE, TOLERATING, UNSCHEDULABLE, END] = [65, 305, 665, 1195];

const scratch = mkdtempSync(join(tmpdir(), "ekssim-browser-"));
const browser = await launchChromium();
// All tests share one tab, because starting a renderer costs more than most of them.
const tab = await browser.newPage();
const problems = watchForProblems(tab);
tab.setDefaultTimeout(15_000);
after(async () => {
  await browser.close();
  rmSync(scratch, { recursive: true });
});

/** @param {string} name @param {string[]} settings */
async function simulate(name, ...settings) {
  const folder = join(scratch, [name, ...settings].join("-"));
  const options = [...settings.flatMap((setting) => ["--set", setting]), "--replications", "1", "--sensitivity", "off"];
  await ekssim("run", join(import.meta.dirname, `${name}.toml`), ...options, "--quiet", "--out", folder);
  return folder;
}

/** @param {string} folder */
function readRecord(folder) {
  return JSON.parse(readFileSync(join(folder, "record.json"), "utf8"));
}

/** @param {string} name @param {string | Buffer} record */
async function renderRecord(name, record) {
  const folder = join(scratch, name);
  writeFileSync(`${folder}.json`, record);
  await ekssim("report", `${folder}.json`, "--out", folder);
  return folder;
}

/**
 * Every test also checks that its page logs no error and loads nothing.
 * @param {string} name
 * @param {string | Promise<string>} folder The report, which may still be written while earlier tests run.
 * @param {(page: Page, folder: string) => Promise<void>} body
 */
function pageTest(name, folder, body) {
  test(name, async () => {
    const path = await folder;
    await tab.setViewportSize({ width: 1280, height: 1400 });
    await tab.emulateMedia({ media: "screen" });
    await openReport(tab, path);
    await body(tab, path);
    assert.deepEqual(problems.splice(0), []);
  });
}

/** @param {Page} page @param {string | RegExp} name */
const button = (page, name) => page.locator("#replay").getByRole("button", { name, exact: true });
/** @param {Page} page @param {number} seconds */
const scrub = (page, seconds) => page.locator("#rp-time").fill(String(seconds));
/** @param {Page} page */
const sliderSeconds = async (page) => Number(await page.locator("#rp-time").inputValue());
/** @param {Page} page @param {string} selector */
const textOf = (page, selector) => page.locator(`.rp-stages ${selector}`).first().innerText();
/** @param {Page} page */
const focusedLabel = (page) => page.evaluate(() => document.activeElement?.getAttribute("aria-label") ?? "");

/**
 * Compares the diagram and its tiles with the series of the simulated run, which are measured apart from the replay.
 * A series holds means, so the instant has to be in a window without a change.
 * @param {Page} page
 * @param {string} folder
 * @param {number} seconds
 */
async function assertCountsMatchRecord(page, folder, seconds) {
  /** @type {Series[]} */
  const series = readRecord(folder).records[0].series;
  const expected = ["pods.serving", "pods.pending", "nodes.ready"].map((name) => {
    const own = series.find((candidate) => candidate.name === name);
    return own?.values[Math.floor(seconds / own.window_s)];
  });
  await scrub(page, seconds);
  const { drawn, tiles } = await page.evaluate(() => {
    const names = ["serving", "pending", "ready"];
    /** @param {string} name */
    const marks = (name) => Array.from(document.querySelectorAll(`.rp-parts [data-${name}]`), (mark) => Number(mark.getAttribute(`data-${name}`)));
    return {
      drawn: names.map((name) => marks(name).reduce((a, b) => a + b, 0)),
      tiles: names.map((name) => Number(document.querySelector(`[data-count="${name}"]`)?.textContent?.replaceAll(",", ""))),
    };
  });
  assert.deepEqual({ drawn, tiles }, { drawn: expected, tiles: expected }, `at ${seconds} s`);
  return expected;
}

const outage = await simulate("zone-outage");

pageTest("the replay opens during the outage, and its counts equal the record's", outage, async (page) => {
  const opening = await sliderSeconds(page);
  assert.ok(opening > 120 && opening < 720, `opens at ${opening} s`);
  assert.match(await textOf(page, ".rp-caption"), /^Zone eu-west-1a is down\./);
  for (const part of ["client", "nlb", "api", "etcd", "eni", "nat", "lb", "database"]) {
    assert.ok(await page.locator(`.rp-part-${part}`).first().isVisible(), part);
  }
  assert.equal(await button(page, /^etcd member .*: leader$/).count(), 1);

  assert.deepEqual(await assertCountsMatchRecord(page, outage, BEFORE), [11, 0, 3]);
  assert.equal(await page.locator(".rp-parts .rp-pod-lost").count(), 0);
  const [serving, pending] = await assertCountsMatchRecord(page, outage, UNSCHEDULABLE);
  assert.ok(Number(serving) < 11 && Number(pending) > 0);
  assert.deepEqual(await assertCountsMatchRecord(page, outage, END), [11, 0, 3]);
});

pageTest("the replay plays, pauses and steps from change to change", outage, async (page) => {
  await scrub(page, 119);
  await button(page, "Next change").click();
  assert.equal(await sliderSeconds(page), 120);
  assert.match(await textOf(page, ".rp-row-zones"), /down/i);
  await button(page, "Previous change").click();
  assert.doesNotMatch(await textOf(page, ".rp-row-zones"), /down/i);

  await scrub(page, 115);
  await button(page, "Play").click();
  await page.locator(".rp-zone-box.rp-is-bad").waitFor();
  await button(page, "Pause").click();
  const paused = await sliderSeconds(page);
  await page.waitForTimeout(150);
  assert.equal(await sliderSeconds(page), paused);

  await scrub(page, END);
  await page.locator("#replay").getByLabel("Speed").selectOption("120");
  await page.locator("#rp-time").press("Space");
  await button(page, "Play").waitFor();
  assert.equal(await sliderSeconds(page), 1200);
});

pageTest("the charts and the event lists follow the slider, and move it", outage, async (page) => {
  await page.locator("#over-time > details > summary").click();
  const chart = page.locator("svg.chart[data-x0]:not(#overlays *):visible").first();
  await scrub(page, 300);
  const [x0, x1] = await Promise.all(["data-x0", "data-x1"].map(async (name) => Number(await chart.getAttribute(name))));
  const cursor = parseFloat(String(await chart.locator(".cursor").getAttribute("d")).slice(1));
  assert.ok(Math.abs((cursor - x0) / (x1 - x0) - 0.25) < 0.001, `cursor at ${cursor}`);
  await chart.click();
  assert.ok((await sliderSeconds(page)) > 400);

  await page.locator(".rp-events button", { hasText: "loses power" }).click();
  assert.equal(await sliderSeconds(page), 120);
  assert.match(await textOf(page, ".rp-events [aria-current]"), /^0:02:00/);
  assert.equal(await page.locator(".timeline tr[aria-current]").getAttribute("data-at"), "120.0");
});

pageTest("a selected service highlights its pods, and a selected pod says why it waits", outage, async (page) => {
  await scrub(page, BEFORE);
  await button(page, "default/web: 6 of 6 serving").click();
  const highlighted = await page.locator(".rp-match").evaluateAll((pods) => pods.map((pod) => pod.ariaLabel?.replace(/-\d+/, "")));
  assert.deepEqual(highlighted, Array(6).fill("Pod default/web: running"));

  await scrub(page, TOLERATING);
  await button(page, /^Pod default\/web-\d+: on an unreachable node/).first().click();
  assert.match(await textOf(page, ".rp-description"), /until its tolerationSeconds expire/);
  await button(page, /^Pod kube-system\/kube-proxy-\d+: on an unreachable node/).click();
  assert.match(await textOf(page, ".rp-description"), /A DaemonSet pod is not moved/);

  await scrub(page, UNSCHEDULABLE);
  await page.locator(".rp-unscheduled .rp-pod").first().click();
  assert.match(await textOf(page, ".rp-description"), /unschedulable.*Insufficient cpu.*It has no node/s);
  await scrub(page, BEFORE);
  assert.match(await textOf(page, ".rp-description"), /is not created until/);
});

pageTest("the keyboard reaches every pod with few tab stops, and focus survives a redraw", outage, async (page) => {
  await scrub(page, 115);
  await page.locator("#rp-time").press("ArrowRight");
  assert.equal(await sliderSeconds(page), 120);
  await page.keyboard.press("PageDown");
  assert.ok((await sliderSeconds(page)) < 120);
  await scrub(page, UNSCHEDULABLE);
  assert.equal(await page.locator('.rp-stages [tabindex="0"]').count(), 3);

  await page.keyboard.press("Tab");
  assert.match(await focusedLabel(page), /^API client admin/);
  await page.keyboard.press("End");
  await page.keyboard.press("Enter");
  const [pod, state] = (await focusedLabel(page)).split(": ");
  assert.equal(state, "unscheduled");
  assert.ok((await textOf(page, ".rp-description")).startsWith(pod));
  await page.evaluate((seconds) => document.dispatchEvent(new CustomEvent("ekssim:seek", { detail: { seconds } })), END);
  assert.equal(await focusedLabel(page), `${pod}: running`);
  await page.keyboard.press("ArrowUp");
  assert.match(await focusedLabel(page), /^Node general-\d+: Ready/);
  await page.keyboard.press("Escape");
  assert.equal(await page.locator('#replay [aria-pressed="true"]').count(), 0);
  await page.keyboard.press("Tab");
  assert.match(await focusedLabel(page), /serving$/);
});

pageTest("two variants share the slider, fit a phone and print as key frames", outage, async (page) => {
  await page.locator("#replay").getByLabel("Compare with").selectOption({ label: "Variant: Multi-AZ" });
  await scrub(page, UNSCHEDULABLE);
  const [base, variant] = await page.locator(".rp-stages .rp-stage").all();
  assert.equal((await base.boundingBox())?.y, (await variant.boundingBox())?.y);
  assert.equal(await base.getByRole("button", { name: /^database .*: primary/ }).count(), 0);
  assert.equal(await variant.getByRole("button", { name: /^database .*eu-west-1b: primary/ }).count(), 1);
  await base.getByRole("button", { name: /^default\/worker/ }).click();
  assert.ok((await variant.locator(".rp-match").count()) >= 3);

  await page.setViewportSize({ width: 390, height: 844 });
  await page.waitForFunction(() => document.documentElement.scrollWidth <= innerWidth);

  await page.evaluate(() => dispatchEvent(new Event("beforeprint")));
  await page.emulateMedia({ media: "print" });
  assert.ok(await page.locator(".rp-controls").isHidden());
  assert.equal(await page.locator(".rp-diagram:visible").count(), 8);
  const moments = await page.locator(".rp-frames .rp-moment").allInnerTexts();
  assert.deepEqual([moments[0], moments[7]], ["0:01:59, 1s before the fault", "0:20:00, 18m after the fault"]);
  assert.match(await page.locator(".rp-frames .rp-caption").nth(2).innerText(), /^Zone eu-west-1a is down/);
});

pageTest("a large cluster is aggregated by node group", simulate("large-cluster"), async (page, folder) => {
  assert.match(await textOf(page, ".rp-limits"), /counted by node group and zone/);
  assert.deepEqual(await assertCountsMatchRecord(page, folder, 25), [3008, 0, 66]);
  assert.ok((await page.locator(".rp-parts .rp-pod").count()) < 600);
  assert.match(await textOf(page, ".rp-parts"), /Fargate batch\s+\d+ micro-VM/);
  await assertCountsMatchRecord(page, folder, 75);
  await scrub(page, 130);
  await button(page, /pods on unreachable nodes/).first().click();
  assert.match(await textOf(page, ".rp-description"), /pods \(default\/web\): The pod's node/);
});

const MARKUP = `</script><!--<script><img src=x onerror="alert(1)">'&amp;`;

/** Puts markup into every name and text of the replays, and passes the variant off as the worst run. */
function editedRecord() {
  const record = readRecord(outage);
  const texts = ["name", "text", "client", "place", "reason", "message", "instance_type", "address"];
  /** @type {(key: string, value: unknown) => unknown} */
  const addMarkup = (key, value) => (texts.includes(key) && typeof value === "string" ? value + MARKUP : value);
  record.replays = JSON.parse(JSON.stringify(record.replays), addMarkup);
  Object.assign(record.replays[1].run, { variant: null, role: "worst", replication: 7 });
  // Charts take most of the time to render.
  for (const findings of [record.findings, record.variants[0].findings]) findings.bands = [];
  record.records[0].series = [];
  return renderRecord("edited", JSON.stringify(record));
}

pageTest("markup in names stays text, and the worst run can be chosen", editedRecord(), async (page) => {
  await scrub(page, UNSCHEDULABLE);
  await page.locator(".rp-services button").first().click();
  for (const selector of [".rp-caption", ".rp-row-zones", ".rp-clients", ".rp-card-head b", ".rp-name", ".rp-events", ".rp-description"]) {
    assert.ok((await page.locator(`.rp-stages ${selector}`).first().textContent())?.includes(MARKUP), selector);
  }
  assert.equal(await page.locator("img").count(), 0);

  await page.locator("#rp-run").selectOption({ label: "Worst run: single zone" });
  assert.match(await textOf(page, ".rp-title"), /^Worst run.* replication 7/);
  assert.equal(await sliderSeconds(page), UNSCHEDULABLE);
});

pageTest("a cluster with many nodes opens aggregated, and can show each node", simulate("zone-outage", "nodes=51", "duration=3m"), async (page) => {
  assert.equal(await page.locator(".rp-node").count(), 3);
  await page.locator("#replay").getByLabel("Aggregate by node group").uncheck();
  assert.ok((await page.locator(".rp-node").count()) >= 51);
});

pageTest("the replay opens at the variant that misses, and shows a caller with running pods as down", simulate("missed-variant"), async (page) => {
  assert.match(await textOf(page, ".rp-title"), /^Variant: one replica/);
  assert.equal(await textOf(page, '[data-count="down"]'), "2");
  assert.equal(await button(page, "default/web: down, 2 of 3 serving").count(), 1);
});

const oldRecord = renderRecord("old", gunzipSync(readFileSync(join(import.meta.dirname, "../data/stored/records/plain.json.gz"))));

pageTest("a record of an earlier version opens without a replay", oldRecord, async (page) => {
  assert.ok(await page.locator("h1").isVisible());
  assert.equal(await page.locator('#replay, a[href="#replay"]').count(), 0);
});
