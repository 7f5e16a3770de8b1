import { assertEquals, assertStringIncludes } from "@std/assert";
import { checkLiveness, checkReadiness, type ProbeState } from "../../../src/cli/runtime/probes.ts";
import { ManualClock } from "../../support/manual_clock.ts";

interface Changes {
  readonly identified?: boolean;
  readonly identityError?: string;
  readonly synced?: boolean;
  readonly reason?: string;
  readonly attemptAgoMs?: number;
  readonly contactAgoMs?: number;
  readonly lagMs?: number;
  readonly accountError?: string;
  readonly holder?: string;
  readonly leaseError?: string;
}

function stateWith(changes: Changes = {}): ProbeState {
  const clock = new ManualClock({ monotonic: 10_000_000 });
  const now = clock.monotonic();
  return {
    clock,
    loop: { lagMs: () => changes.lagMs ?? 0 },
    holder: () => changes.holder,
    leaseError: () => changes.leaseError,
    operator: {
      get clusterId(): string {
        if (changes.identified === false) throw new Error("not known yet");
        return "c-1";
      },
      identityError: changes.identityError,
      shorthand: {
        identity: { failure: changes.accountError ? { message: changes.accountError } : undefined },
      },
      reflector: {
        synced: changes.synced ?? true,
        reason: changes.reason,
        lastAttempt: now - (changes.attemptAgoMs ?? 0),
        lastContact: now - (changes.contactAgoMs ?? 0),
        size: 3,
      },
    },
  };
}

const HOURS_AGO = { contactAgoMs: 7_200_000, attemptAgoMs: 7_200_000 };

type Case = [
  name: string,
  phase: Parameters<typeof checkLiveness>[1],
  changes: Changes,
  ok: boolean,
  detail?: string,
];

Deno.test("Liveness fails only if a restart would help", () => {
  const cases: Case[] = [
    ["API outage", "working", { ...HOURS_AGO, attemptAgoMs: 20_000, synced: false }, true],
    ["API outage at startup", "working", { ...HOURS_AGO, identified: false }, true],
    ["idle standby", "standby", HOURS_AGO, true],
    ["stuck watch", "working", { contactAgoMs: 700_000, attemptAgoMs: 700_000 }, false, "700 s"],
    ["stuck event loop", "standby", { lagMs: 31_000 }, false, "31 s"],
  ];
  for (const [name, phase, changes, ok, detail = ""] of cases) {
    const { healthy, reasons } = checkLiveness(stateWith(changes), phase);
    assertEquals([healthy, reasons.length], [ok, ok ? 0 : 1], name);
    assertStringIncludes(reasons.join(), detail);
  }
});

Deno.test("Readiness depends on the watch and the Lease, and reports the cause", () => {
  const cases: Case[] = [
    ["in sync", "working", { contactAgoMs: 12_000 }, true, "12 s"],
    ["not in sync", "working", { synced: false, reason: "no CRD" }, false, "no CRD"],
    ["silent watch", "working", { contactAgoMs: 200_000 }, false, "200 s"],
    ["no cluster ID yet", "working", { identified: false }, false],
    [
      "unreadable cluster ID",
      "working",
      { identified: false, identityError: "forbidden" },
      false,
      "forbidden",
    ],
    ["provider outage", "working", { accountError: "no route" }, true, "no route"],
    ["known leader", "standby", { holder: "pod-b", synced: false }, true, "pod-b"],
    ["no leader yet", "standby", {}, true],
    ["Lease never read", "standby", { leaseError: "forbidden" }, false, "forbidden"],
    ["Lease read earlier", "standby", { leaseError: "refused", holder: "pod-b" }, true, "refused"],
    ["shutdown", "stopping", {}, false],
  ];
  for (const [name, phase, changes, ok, detail = ""] of cases) {
    const { ready, reasons } = checkReadiness(stateWith(changes), phase);
    assertEquals(ready, ok, name);
    assertStringIncludes(reasons.join(), detail);
  }
});
