// Makes docs/audit.png and docs/replay.png: the top of an audit of the example shop, and the replay of the README's run.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32, deflateSync } from "node:zlib";
import { ekssim, launchChromium, openReport } from "./harness.js";

// The paths are relative to the example's folder, because the pictures show them.
const PICTURES = [
  { name: "audit", example: "shop", command: ["audit", "."], shown: "#verdict, #picture" },
  { name: "replay", example: "three-tier", command: ["run", "zone-outage", "design.toml"], shown: "#replay" },
];

/** Runs in the page. Returns PNG scanlines without a filter, with six bits for each color. @param {string} base64 */
async function decode(base64) {
  const image = await createImageBitmap(new Blob([Uint8Array.from(atob(base64), (char) => char.charCodeAt(0))]));
  const { width, height } = image;
  const canvas = /** @type {OffscreenCanvasRenderingContext2D} */ (new OffscreenCanvas(width, height).getContext("2d"));
  canvas.drawImage(image, 0, 0);
  const rows = Array.from({ length: height }, (_, y) => canvas.getImageData(0, y, width, 1).data.filter((_, at) => at % 4 < 3));
  return { width, height, scanlines: rows.map((row) => String.fromCharCode(0, ...row.map((value) => value | 3))).join("") };
}

/** Chromium's PNG filters suit photographs. Without them, this picture is a third smaller. @param {Awaited<ReturnType<typeof decode>>} pixels */
function encode({ width, height, scanlines }) {
  /** @param {number} value */
  const u32 = (value) => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
  /** @param {string} type @param {Buffer[]} data */
  const chunk = (type, ...data) => {
    const body = Buffer.concat([Buffer.from(type), ...data]);
    return Buffer.concat([u32(body.length - type.length), body, u32(crc32(body))]);
  };
  const eightBitRgb = Buffer.from([8, 2, 0, 0, 0]);
  return Buffer.concat([
    Buffer.from("89504e470d0a1a0a", "hex"),
    chunk("IHDR", u32(width), u32(height), eightBitRgb),
    chunk("IDAT", deflateSync(Buffer.from(scanlines, "latin1"), { level: 9 })),
    chunk("IEND"),
  ]);
}

const folder = mkdtempSync(join(tmpdir(), "ekssim-picture-"));
const browser = await launchChromium();
try {
  const page = await browser.newPage({ viewport: { width: 1120, height: 1400 } });
  for (const { name, example, command, shown } of PICTURES) {
    process.chdir(join(import.meta.dirname, "../../examples", example));
    await ekssim(...command, "--quiet", "--out", join(folder, name));
    await openReport(page, join(folder, name));
    await page.addStyleTag({ content: `main { padding: 1px 12px 12px } main > :not(${shown}), #rp-keys, .rp-hint { display: none }` });
    await page.evaluate(() => dispatchEvent(new Event("resize")));
    const screenshot = await page.locator("main").screenshot();
    const pixels = await page.evaluate(decode, screenshot.toString("base64"));
    writeFileSync(join(import.meta.dirname, `../../docs/${name}.png`), encode(pixels));
  }
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
