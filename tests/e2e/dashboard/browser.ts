/**
 * Drives Chromium and records page errors and requests.
 *
 * @module
 */
import { type Browser, type BrowserContext, type Page, puppeteer } from "./vendor.ts";

/** Defaults to the path of Debian's package. */
const EXECUTABLE = Deno.env.get("CHROMIUM") ?? "/usr/bin/chromium";

/** A color scheme and viewport size. */
export interface Display {
  readonly scheme?: "light" | "dark";
  readonly width?: number;
  readonly height?: number;
}

/** A page with its recorded errors and requests. */
export interface MonitoredPage {
  readonly page: Page;
  /** Script errors, Content Security Policy violations and requests to other hosts. */
  readonly errors: string[];
  /** Every requested URL. */
  readonly requests: string[];
}

/** Launches a headless browser. */
export async function openBrowser(): Promise<Browser> {
  return await puppeteer.launch({
    executablePath: EXECUTABLE,
    args: ["--no-sandbox", "--disable-dev-shm-usage", "--force-color-profile=srgb"],
  });
}

/** Opens a page and starts recording. */
export async function openPage(
  browser: Browser | BrowserContext,
  display: Display = {},
): Promise<MonitoredPage> {
  const page = await browser.newPage();
  const errors: string[] = [];
  const requests: string[] = [];
  page.on("pageerror", (error) => errors.push(`error: ${error}`));
  page.on("console", (message) => {
    // Network errors are expected when a page or server closes.
    if (message.type() === "error" && !/net::ERR_|Failed to load resource/.test(message.text())) {
      errors.push(`console: ${message.text()}`);
    }
  });
  page.on("request", (request) => {
    requests.push(request.url());
    const { protocol, hostname } = new URL(request.url());
    if (protocol !== "data:" && hostname !== "127.0.0.1") errors.push(`request: ${request.url()}`);
  });
  await page.setViewport({ width: display.width ?? 1_440, height: display.height ?? 900 });
  await page.emulateMediaFeatures([{ name: "prefers-color-scheme", value: display.scheme ?? "light" }]);
  return { page, errors, requests };
}

/** Returns the text of the first matching element, or `""`. */
export async function textOf(page: Page, selector: string): Promise<string> {
  return await page.$eval(selector, (element) => element.textContent ?? "").catch(() => "");
}

/** Waits until the matching element contains `text`. */
export async function waitForText(page: Page, text: string, selector = "body"): Promise<void> {
  await page.waitForFunction(
    (selector: string, text: string) =>
      document.querySelector(selector)?.textContent?.includes(text) ?? false,
    { timeout: 30_000 },
    selector,
    text,
  );
}

/** Waits until the table row with the given index has the focus. */
export async function waitForFocus(page: Page, row: number): Promise<void> {
  await page.waitForFunction(
    (row: string) => document.activeElement?.closest("[data-row]")?.getAttribute("data-row") === row,
    {},
    String(row),
  );
}
