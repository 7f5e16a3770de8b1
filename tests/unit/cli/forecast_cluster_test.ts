import { assertEquals, assertRejects } from "@std/assert";
import { FINALIZER } from "../../../src/api/constants.ts";
import { ForecastCluster } from "../../../src/cli/plan/forecast_cluster.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { terminatingResource } from "../../support/builders.ts";
import { CALL } from "../../support/provider_calls.ts";

const KEY = { namespace: "default", name: "orders" };
const errorKind = async (call: Promise<unknown>) => (await assertRejects(() => call, KubeError)).kind;

Deno.test("A planned patch applies completely or not at all, and can finish a deletion", async () => {
  const actions: string[] = [];
  const forecast = new ForecastCluster({ record: ({ action }) => actions.push(action) });
  const { cluster } = forecast;
  forecast.put(terminatingResource());
  const remove = { op: "remove", path: "/metadata/finalizers/0" } as const;
  const stale = { op: "test", path: "/metadata/resourceVersion", value: "1" } as const;
  assertEquals(await errorKind(cluster.patch(KEY, [remove, stale], CALL)), "invalid");
  assertEquals([(await cluster.get(KEY, CALL)).metadata.finalizers, actions], [[FINALIZER], []]);
  await cluster.patch(KEY, [remove], CALL);
  assertEquals([await errorKind(cluster.get(KEY, CALL)), actions], ["notFound", ["release"]]);
});

Deno.test("Without a cluster, an unknown resource is unavailable rather than deleted", async () => {
  const { cluster } = new ForecastCluster({ record() {} });
  assertEquals(await errorKind(cluster.get(KEY, CALL)), "unavailable");
});
