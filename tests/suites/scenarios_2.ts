import { dropPermissions, loadSuite } from "../support/suites.ts";

await loadSuite("scenarios_2");
dropPermissions();
