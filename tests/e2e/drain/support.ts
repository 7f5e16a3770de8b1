/** What the tests of drains share. @module */
import { READER, type Rig } from "../move/rig.ts";

export const SPECS = {
  plain: { extensions: ["pg_trgm"] },
  named: {
    databaseName: "db_shop",
    username: "db_shop_owner",
    users: [{ ...READER, username: "db_shop_reader" }, { name: "migrator", access: "Owner" }],
  },
  retained: { deletionPolicy: "Retain" },
  rotating: { rotation: { overlap: "1d" }, users: [READER] },
  protected: { deletionProtection: true, driftPolicy: "Report" },
};

export const CLASS = { allowed: { extensions: ["pg_trgm"] }, parameters: { connectionLimit: "30" } };

export function drainCommand({ from }: Rig): string {
  return `kubectl edb drain shared 127.0.0.1:${from.port} --version 18`;
}

/** Holds up the write of a record that matches a pattern in the table `traps`, until that pattern is removed. */
export const TRAP = `CREATE TABLE public.traps (pattern text); GRANT SELECT ON public.traps TO PUBLIC;
CREATE FUNCTION public.trap() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  WHILE EXISTS (SELECT FROM public.traps WHERE NEW.record ~ pattern) LOOP
    PERFORM set_config('application_name', 'trapped', true), pg_sleep(0.05);
  END LOOP; RETURN NEW; END $$;
CREATE TRIGGER trap BEFORE INSERT ON externaldatabase.records FOR EACH ROW EXECUTE FUNCTION public.trap()`;
export const TRAPPED = "FROM pg_stat_activity WHERE application_name = 'trapped'";
