// Compares the answer at the top of a page with its result.json, and checks that the rest is folded.

import assert from "node:assert/strict";

/** @typedef {import("playwright-core").Page} Page */

/** Returns a stored figure as an answer shows it: with the mark of a miss, and without its interval. @param {{text: string, verdict?: string}} cell */
export function briefText({ text, verdict }) {
  const [figure] = text.split(/ [±([]/);
  return verdict === "missed" ? `✗ ${figure}` : verdict === "open" ? `${figure} (unsure)` : figure;
}

/**
 * @param {Page} page
 * @param {{verdict: string | null, short_answer: {conclusion: string[]}}} result
 * @param {string[]} headings
 */
export async function assertAnswer(page, { verdict, short_answer: answer }, headings) {
  const shown = await page.locator("#verdict > :visible").evaluateAll((all) => all.map((part) => part.id || part.tagName));
  assert.deepEqual(shown, ["H2", "opening", "parts"]);
  assert.deepEqual(await page.locator("#verdict .word").allTextContents(), verdict ? [verdict.toUpperCase()] : []);
  const headline = (await page.locator("#verdict h2 > span").last().textContent()) ?? "";
  assert.ok(headline.toLowerCase().startsWith(answer.conclusion[0].toLowerCase()), headline);
  assert.ok((await page.locator("#opening tbody tr:visible").count()) > 0);
  assert.deepEqual(await page.locator("#parts dt:visible").allTextContents(), headings);
}

/** Checks that the answer marks this row and no other. @param {Page} page @param {string | undefined} name */
export async function assertChoice(page, name) {
  assert.deepEqual(await page.locator("#opening th:has(mark:visible)").allTextContents(), name ? [`${name} chosen`] : []);
}

/** @param {{recommended: string | null}} result */
export const recommendedAlternative = ({ recommended }) => recommended ?? assert.fail("no alternative passes");
/** @param {{rows: {name: string, chosen?: boolean}[]}} result */
export const chosenSize = ({ rows }) => rows.find((row) => row.chosen)?.name ?? assert.fail("no size is chosen");
/** An architecture that only looks best is marked in the chart alone. @param {{choice: {architecture: string, decided: boolean}}} result */
export const decidedArchitecture = ({ choice }) => (choice.decided ? choice.architecture : undefined);

/** Checks that one chart or the replay is shown, and that everything after it is folded. @param {Page} page */
export async function assertRestIsFolded(page) {
  const drawings = page.locator(":is(.bars, .tiles, .matrix, svg.chart, svg.vpc-drawing, .rp-diagram):visible");
  assert.match(String(await drawings.evaluateAll((all) => all.map((it) => it.closest("section")?.id))), /^(picture|replay)$/);
  const later = page.locator("main > :is(#picture, #replay) ~ section");
  const unfolded = await later.evaluateAll((all) => all.filter((it) => !it.querySelector(":scope > details") || it.querySelector(":scope > details[open]")).map((it) => it.id));
  assert.deepEqual(unfolded, []);
}
