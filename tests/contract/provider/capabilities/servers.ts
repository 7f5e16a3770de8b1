/** The contract of a provider that reports servers. */
import { assert, assertEquals } from "@std/assert";
import { serverOf } from "../../../../src/providers/provider.ts";
import { CALL, classOf } from "../../../support/provider_calls.ts";
import type { Contract } from "../fixture.ts";

export async function serversContract(t: Deno.TestContext, contract: Contract): Promise<void> {
  const { fixture, request } = contract;
  const { provider } = fixture;

  await t.step("names the server of a create before it sends anything, and in the ID", async () => {
    const before = fixture.mutations();
    const recorded: unknown[] = [];
    const record = (server: string) => Promise.resolve(void recorded.push(server, fixture.mutations()));
    const { id } = await provider.create(request(), {
      ...CALL,
      placement: { refusal: () => undefined, record },
    });
    assertEquals(recorded, [serverOf(id), before]);
    assert((await provider.info(CALL)).servers!.some(({ identity }) => identity === serverOf(id)));
  });

  await t.step("creates nothing on a refused server, and lists nothing without a required one", async () => {
    const placement = { refusal: () => "It is unwanted", record: () => Promise.resolve() };
    assertEquals(await classOf(provider.create(request(), { ...CALL, placement })), "retryable");
    assertEquals(await classOf(provider.list({ ...CALL, tags: {}, requiredServers: ["1"] })), "retryable");
  });
}
