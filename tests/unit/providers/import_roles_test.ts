/** Which roles of an imported PostgreSQL database count as the application's. @module */
import { assertEquals } from "@std/assert";
import {
  canActAsOwner,
  databaseUsedBy,
  type GuestFacts,
  isApplicationRole,
  type RoleFacts,
  type SessionFacts,
  type TableCounts,
} from "../../../src/providers/postgres/users/import/roles.ts";

type Facts = Partial<Omit<RoleFacts, "tables"> & TableCounts & { belongsToAdministrator: boolean }>;

const CREATOR = { wasGrantedCreate: true };
const ONLY_USER = { belongsToAdministrator: true, owned: 4, writable: 4 };

/** The database has four tables, unless a row says otherwise. */
const ROLES: Record<"the application's" | "a guest", Record<string, Facts>> = {
  "the application's": {
    "is a member of the owner": { isMemberOfOwner: true, inheritsFromOwner: true, filtered: 1 },
    "may create tables, and owns more than it only reads": { ...CREATOR, owned: 2, writable: 2, readOnly: 1 },
    "may create schemas, and writes every table": { ...CREATOR, mayCreateSchemas: true, writable: 4 },
    "may create schemas in an empty database": { ...CREATOR, mayCreateSchemas: true, total: 0 },
    "owns every table of an administrator's database": ONLY_USER,
  },
  "a guest": {
    "owns a table without a grant of CREATE": { belongsToAdministrator: true, owned: 1, writable: 1 },
    "only reads as many tables as it owns": { ...CREATOR, owned: 1, writable: 1, readOnly: 1 },
    "is limited by a policy": { ...CREATOR, owned: 3, writable: 4, filtered: 1 },
    "writes every table, but owns none and may create no schema": { ...CREATOR, writable: 4 },
    "may create schemas, but cannot write every table": { ...CREATOR, mayCreateSchemas: true, writable: 3 },
    "owns every table of an ordinary role's database": { ...ONLY_USER, belongsToAdministrator: false },
    "owns every table, but has another database": { ...ONLY_USER, hasOtherDatabase: true },
    "has no grant in an administrator's empty database": { belongsToAdministrator: true, total: 0 },
  },
};

for (const [verdict, rows] of Object.entries(ROLES)) {
  for (const [what, facts] of Object.entries(rows)) {
    Deno.test(`in an import, a role that ${what} is ${verdict}`, () => {
      const role = {
        isMemberOfOwner: false,
        inheritsFromOwner: false,
        wasGrantedCreate: false,
        mayCreateSchemas: false,
        hasOtherDatabase: false,
        tables: { total: 4, owned: 0, writable: 0, readOnly: 0, filtered: 0, ...facts },
        ...facts,
      };
      assertEquals(
        isApplicationRole(role, { belongsToAdministrator: false, ...facts }),
        verdict !== "a guest",
      );
    });
  }
}

const NEIGHBOR: GuestFacts = {
  hasApplicationGrant: false,
  hasAnyGrant: false,
  hasServerWideRights: false,
  mayUsePublicTables: false,
  hasOtherDatabase: true,
  isTenant: false,
};

const GUESTS: [who: string, facts: Partial<GuestFacts>, uses: string][] = [
  ["another database's login", {}, "another"],
  ["a tenant with the application's grant", { isTenant: true, hasApplicationGrant: true }, "this"],
  ["a tenant with a guest's grant", { isTenant: true, hasAnyGrant: true }, "another"],
  ["a login with a guest's grant", { hasAnyGrant: true }, "unknown"],
  ["a monitoring login", { hasServerWideRights: true }, "unknown"],
  ["a connected reader of public tables", { mayUsePublicTables: true }, "unknown"],
  ["a login without any grant", { hasOtherDatabase: false }, "unknown"],
];

for (const [who, facts, uses] of GUESTS) {
  Deno.test(`in an import, the database of ${who} is "${uses}"`, () => {
    assertEquals(databaseUsedBy({ ...NEIGHBOR, ...facts }), uses);
  });
}

Deno.test("in an import, an old login acts as the owner role only if it loses nothing", () => {
  const plain: SessionFacts = {
    canLogIn: true,
    hasSpecialRights: false,
    hasOwnSchema: false,
    hasRoleSetting: false,
    usesOtherObjects: false,
  };
  assertEquals(canActAsOwner(plain, { forcesRowSecurity: false }), true);
  assertEquals(canActAsOwner(plain, { forcesRowSecurity: true }), false);
  for (const [fact, value] of Object.entries(plain)) {
    assertEquals(canActAsOwner({ ...plain, [fact]: !value }, { forcesRowSecurity: false }), false, fact);
  }
});
