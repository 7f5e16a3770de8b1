/** The contract of the settings that a provider declares for `spec.parameters`. */
import { assert, assertEquals } from "@std/assert";
import { PROVIDERS } from "../../../../src/providers/index.ts";
import type { Database } from "../../../../src/providers/provider.ts";
import { driftOf, modifyRequestOf } from "../../../../src/resource/model/drift.ts";
import { CALL } from "../../../support/provider_calls.ts";
import type { Contract } from "../fixture.ts";

const password = "first-Password-0123456789";

/** The operator does not compare a setting that is not reported, so only this test notices that one is ignored. */
export async function settingsContract(t: Deno.TestContext, contract: Contract): Promise<void> {
  const { fixture: { provider, settings: examples = {} }, created, eventually } = contract;
  const declared = {
    ...PROVIDERS.find(({ name }) => name === provider.name)?.settings,
    ...(await provider.info(CALL)).settings,
  };

  await t.step("has example values for exactly the settings that it declares", () => {
    assertEquals(Object.keys(examples).sort(), Object.keys(declared).sort(), "Update the fixture's settings");
  });

  for (const [name, { values: [first, second], read }] of Object.entries(examples)) {
    const stateOf = ({ configuration }: Database) => configuration?.settings?.[name];
    const createWith = (value: string) => created({ password, settings: { [name]: value } });

    const assertHas = async (database: Database, value: string) => {
      assertEquals(
        { applied: String(await read(database)), reported: stateOf(database)?.actual },
        { applied: value, reported: value },
      );
    };

    const updateTo = async (database: Database, value: string) => {
      const { id, engine, version, sizeGb } = database;
      const spec = { engine, version, sizeGb, parameters: { [name]: value } };
      await provider.update(id, modifyRequestOf(driftOf(spec, database).change, spec, database), CALL);
      return await eventually(`${name} to change`, async () => {
        const current = await provider.get(id, CALL);
        return current.state === "Available" && stateOf(current)?.pending === undefined && current;
      });
    };

    await t.step(`applies and reports the setting ${name}`, async () => {
      assert(first !== second, "A single value could be the default");
      const database = await createWith(first);
      await assertHas(database, first);
      const isImmutable = stateOf(database)?.immutable;
      await assertHas(await (isImmutable ? createWith(second) : updateTo(database, second)), second);
    });
  }
}
