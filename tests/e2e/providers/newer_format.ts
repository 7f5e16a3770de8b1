/** Runs the operator on records that a newer operator wrote. */
import { assertEquals } from "@std/assert";
import { editRecords, records, type Tests } from "../../contract/provider/sql/subject.ts";
import { TestCluster } from "./cluster.ts";

export const NEWER_FORMAT_TESTS: Tests = {
  async "the operator waits for an upgrade if a record has a newer format"(f) {
    await using cluster = await TestCluster.start({ provider: f.provider.name }, { servers: f.url });
    cluster.spec = f.spec;
    const names = ["live", "deleted", "undone", "wiped"];
    const ids = await Promise.all(names.map((name) => cluster.create(name)));
    const secret = await cluster.secret("live");
    await cluster.delete("undone");
    await cluster.operator!.end();
    await editRecords(f, '"format":1', '"format":2');
    const before = [await records(f), await f.leftovers()];

    await cluster.rotatePassword("live", "1");
    await cluster.delete("deleted", { wait: false });
    await cluster.apply("undone");
    await cluster.wipeStatus("wiped");
    await cluster.restart();
    await cluster.create("neighbor", { recoveryWindow: "0s" });
    await cluster.delete("neighbor");
    assertEquals((await cluster.reports("undone", ["DatabaseExists", "Available"])).providerId, undefined);
    for (const name of names) {
      await cluster.reports(
        name,
        ["ObserveFailed", "ProviderUnavailable", "DatabaseExists", "CreateFailed"],
        "upgrade the operator",
      );
    }
    assertEquals([await records(f), await f.leftovers(), await cluster.secret("live")], [...before, secret]);

    await editRecords(f, '"format":2', '"format":1');
    await cluster.restart();
    await cluster.gone("deleted");
    for (const i of [0, 2, 3]) assertEquals((await cluster.ready(names[i]!)).providerId, ids[i]);
  },
};
