/** Runs all browser tests from one module, so that they share one build and one Chromium process. */
import "./chart.ts";
import "./live.ts";
import "./problems.ts";
import "./restore_points.ts";
import "./navigation.ts";
import "./xss.ts";
import "./accessibility.ts";
