/** The contract of a provider that sets passwords. */
import { assert, assertEquals } from "@std/assert";
import { ALTERNATE, enable, MIGRATOR, other, removal, WRITER } from "../../../support/logins.ts";
import { CALL, failure } from "../../../support/provider_calls.ts";
import type { Contract } from "../fixture.ts";

export async function loginsContract(t: Deno.TestContext, contract: Contract): Promise<void> {
  const { fixture, request, available, created, shared } = contract;
  const { provider, logsIn } = fixture;

  await t.step("sets the initial password and changes it", async () => {
    const [first, second] = fixture.passwords ?? ["Ab3-_q'\\\"$%&~ x1", "second-Password-0123456789"];
    const { id, access, sizeGb, tags } = await created({ password: first });
    assert(access !== undefined);
    assert(/^[a-z][a-z0-9+.-]*$/.test(access.type), access.type);
    assert(access.database !== "" && access.username !== "");
    const passwords = async () => {
      const now = await available(id);
      assertEquals(now.access, access);
      return [await logsIn?.(now, first), await logsIn?.(now, second)];
    };
    const known = (...all: boolean[]) => logsIn === undefined ? [undefined, undefined] : all;
    assertEquals(await passwords(), known(true, false));
    assertEquals((await provider.logins!.setPassword(id, { password: second }, CALL)).id, id);
    assertEquals(await passwords(), known(false, true));
    await provider.logins!.setPassword(id, { password: second }, CALL);
    assertEquals(await passwords(), known(false, true));
    await provider.logins!.setPassword(id, { password: first }, CALL);
    assertEquals(await passwords(), known(true, false));
    const after = await provider.get(id, CALL);
    assertEquals([after.sizeGb, after.tags], [sizeGb, tags]);
    const shown = JSON.stringify([after, (await provider.list({ ...CALL, tags })).items]);
    for (const secret of [first, second]) assert(!shown.includes(JSON.stringify(secret).slice(1, -1)));
  });

  await t.step("sets a password on a database that has none", async () => {
    const { id } = shared;
    await provider.logins!.setPassword(id, { password: "late-Password-0123456789" }, CALL);
    const now = await available(id);
    if (logsIn !== undefined) assertEquals(await logsIn(now, "late-Password-0123456789"), true);
  });

  await t.step("never includes a password in an error", async () => {
    const { id } = shared;
    const password = "no-one-may-read-this-0123456789";
    const errors = await Promise.all([
      failure(provider.create(request({ sizeGb: -1, password }), CALL)),
      failure(provider.create(request({ engine: "no such", sizeGb: -1, password }), CALL)),
      failure(provider.logins!.setPassword("db-unknown", { password }, CALL)),
      failure(provider.logins!.setPassword(id, { password }, { signal: AbortSignal.abort() })),
    ]);
    for (const first of errors) {
      for (let error: unknown = first; error instanceof Error; error = error.cause) {
        assert(!`${error.stack}${JSON.stringify(error)}`.includes(password), error.message);
      }
    }
  });

  if ((await provider.info(CALL)).fields?.includes("users")) {
    await t.step("gives each login its own username, and lists it until it is disabled", async () => {
      const { id, access } = await created();
      const usernames = new Set([access!.username]);
      for (const login of [ALTERNATE, MIGRATOR, other(MIGRATOR)]) {
        usernames.add(await enable(provider, id, login, "a-password-0123456789"));
      }
      const listed = async () =>
        new Set((await provider.get(id, CALL)).access!.logins!.map(({ username }) => username));
      assertEquals([usernames.size, await listed()], [4, usernames]);
      for (const login of [MIGRATOR, MIGRATOR, WRITER]) {
        await provider.logins!.disable!(id, removal(login), CALL);
      }
      assertEquals(await listed(), new Set([...usernames].slice(0, 2)));
    });
  }
}
