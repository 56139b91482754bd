// Runs ekssim, and opens its reports in Chromium. EKSSIM is the program's path, and CHROMIUM overrides the browser on PATH.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";

/** The exit status of a run that misses an objective. */
const MISSED = 99;

/** @param {string} name */
export const shopFile = (name) => join(import.meta.dirname, "../../examples/shop", name);
export const SHOP = ["cluster.yaml", "manifests"].flatMap((name) => ["-f", shopFile(name)]);

/** @param {string[]} args @returns {Promise<void>} */
export function ekssim(...args) {
  const program = process.env.EKSSIM;
  if (!program) throw new Error("Set EKSSIM to the path of the ekssim binary.");
  // npm changes the directory, so a relative path starts where the user ran it.
  const path = resolve(process.env.INIT_CWD ?? ".", program);
  return new Promise((succeed, fail) => {
    execFile(path, args, (error) => (error && error.code !== MISSED ? fail(error) : succeed()));
  });
}

export function launchChromium() {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const candidates = ["chromium", "chromium-browser", "google-chrome"].flatMap((name) => folders.map((folder) => join(folder, name)));
  const executablePath = process.env.CHROMIUM ?? candidates.find(existsSync);
  if (!executablePath) throw new Error("Install Chromium, or set CHROMIUM to its path.");
  const offline = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--no-first-run", ...offline] });
}

/** @param {import("playwright-core").Page} page @param {string} folder */
export async function openReport(page, folder) {
  await page.goto(pathToFileURL(join(folder, "report.html")).href);
}

/**
 * Collects a page's console errors, exceptions, dialogs, and requests for anything but a report.
 * @param {import("playwright-core").Page} page
 */
export function watchForProblems(page) {
  /** @type {string[]} */
  const problems = [];
  page.on("console", (message) => ["error", "warning"].includes(message.type()) && problems.push(message.text()));
  page.on("pageerror", (error) => problems.push(String(error.stack)));
  page.on("request", (request) => /^file:.*\/report\.html$/.test(request.url()) || problems.push(`request for ${request.url()}`));
  page.on("dialog", (dialog) => {
    problems.push(`dialog ${dialog.message()}`);
    return dialog.dismiss();
  });
  return problems;
}
