// Starts a headless Chromium for the dashboard's tests and screenshots, with its background networking turned off.
"use strict";
const path = require("node:path");
const { chromium } = require("playwright-core");

const FLAGS = [
  "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
  "--disable-sync", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

function launch(executablePath, options) {
  return chromium.launch({ executablePath, args: FLAGS, ...options });
}

/**
 * Opens a tab. The returned array "problems" collects script errors, requests to other origins, and console messages,
 * which include Content-Security-Policy violations. If DASHBOARD_FILES names a folder, the scripts and the style sheet
 * come from there, so that you can change them without rebuilding the server.
 */
async function openTab(browser, origin, options) {
  const page = await browser.newPage(options), problems = [], folder = process.env.DASHBOARD_FILES;
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("console", (line) => line.text().startsWith("Failed to load resource") || problems.push(line.text()));
  page.on("request", (request) => request.url().startsWith(`${origin}/`) || problems.push(request.url()));
  if (folder) {
    await page.route(/\.(mjs|css)$/, (route) =>
      route.fulfill({ path: path.join(folder, path.basename(route.request().url())) }));
  }
  return { page, problems };
}

module.exports = { launch, openTab };
