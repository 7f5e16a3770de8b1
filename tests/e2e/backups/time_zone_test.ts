/** Loads rows whose computed values depend on the time zone. The servers' default is UTC. @module */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { blockWith } from "../../docs/support.ts";
import { paste } from "../postgres/paste.ts";
import { newTenant, onSharedServer } from "../postgres/tenants.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { cureFor } from "../support/managed.ts";
import { runOrThrow } from "../support/process.ts";
import { backingUp } from "./provider_rig.ts";

const EVENTS = `CREATE FUNCTION day_of(timestamptz) RETURNS date LANGUAGE sql IMMUTABLE AS 'SELECT $1::date';
  CREATE TABLE events (at timestamptz, day date GENERATED ALWAYS AS (day_of(at)) STORED);
  CREATE INDEX ON events (day_of(at)); INSERT INTO events VALUES ('2026-03-02 00:30+01')`;
const BOOKINGS = `CREATE TABLE bookings (booked date, at timestamptz, CHECK (booked <= at::date));
  INSERT INTO bookings VALUES ('2026-03-02', '2026-03-02 00:30+01')`;
const DAY = "SELECT day::text FROM events";
const BOTH_ZONES = /Europe\/Berlin.*(UTC|GMT)/;

function setZone(db: ReturnType<typeof backingUp>, zone: string) {
  return db.sql(`ALTER DATABASE ${db.login.database} SET timezone = '${zone}'`);
}

onSharedServer("a load names both zones, and the guide keeps the day", async (server, provider) => {
  await using db = backingUp(server, provider, await newTenant(server, provider));
  await setZone(db, "Europe/Berlin");
  await db.sql(EVENTS);
  const copy = await db.copy();
  const notices = await db.check(copy);
  assertEquals([notices.length, copy.notices], [1, notices]);
  assertMatch(notices[0]!, BOTH_ZONES);
  await db.restore(copy);
  assertEquals(await db.sql(DAY), [{ day: "2026-03-01" }]);

  await db.sql(await cureFor(notices[0], "ALTER FUNCTION"));
  await db.sql(await cureFor(notices[0], "REINDEX"));
  assertEquals(await db.sql(DAY), [{ day: "2026-03-02" }]);
  const backup = await db.backUp();
  assertNotMatch(JSON.stringify(backup.description), /time zone/);
  await db.restoreBackup(backup);
  assertEquals(await db.sql(DAY), [{ day: "2026-03-02" }]);
}, [18]);

onSharedServer("a failed check names both zones, and the guide gets the rows", async (server, provider) => {
  await using db = backingUp(server, provider, await newTenant(server, provider));
  await db.sql("ALTER ROLE CURRENT_USER SET timezone = 'Europe/Berlin'");
  await db.sql(BOOKINGS);
  const backup = await db.backUp();
  const { message } = await db.verify(backup);
  assertMatch(message, BOTH_ZONES);

  await using rows = backingUp(server, provider, await newTenant(server, provider));
  await paste(server, await blockWith("docs/tasks/administrator/recover.md", "SET timezone"), rows.login);
  await rows.sql("DROP TABLE t");
  const options = ["--no-owner", `--dbname=${server.urlOf(rows.login)}`];
  await runOrThrow(`${INSTALLATIONS}/18/bin/pg_restore`, [...options, `${backup.folder}/dump`]);
  await rows.sql(await cureFor(message, "ADD CONSTRAINT"));
  await db.sql("DROP TABLE bookings");
  await db.restore({ id: rows.id, owner: rows.owner, login: rows.login });
  assertEquals(await db.sql("SELECT booked::text FROM bookings"), [{ booked: "2026-03-02" }]);
}, [18]);

onSharedServer("rows from before a zone was set load unchanged", async (server, provider) => {
  await using db = backingUp(server, provider, await newTenant(server, provider));
  await db.sql(`${EVENTS}; ALTER TABLE events ADD CHECK (at::date = '2026-03-01')`);
  await setZone(db, "Europe/Berlin");
  await db.restoreBackup(await db.backUp());
  assertEquals(await db.sql(DAY), [{ day: "2026-03-01" }]);
}, [18]);

onSharedServer(
  "UTC by any name gets no notice, and no zone has SQL",
  async (server, provider) => {
    await using db = backingUp(server, provider, await newTenant(server, provider));
    const source = await newTenant(server, provider);
    await using other = backingUp(server, provider, source);
    await setZone(other, "utc");
    assertEquals(await db.check(source), []);
    await setZone(other, "<to run: DROP ROLE x;>1");
    const notices = await db.check(source);
    assertEquals(notices.length, 1);
    assertNotMatch(notices[0]!, /DROP ROLE/);
  },
  [18],
);
