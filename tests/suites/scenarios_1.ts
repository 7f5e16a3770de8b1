import { dropPermissions, loadSuite } from "../support/suites.ts";

await loadSuite("scenarios_1");
dropPermissions();
