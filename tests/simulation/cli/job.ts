/** A job is a batch of simulation runs that is sent to one worker thread. @module */
import { type Batch, runSeeds } from "../harness/batch.ts";
import { groups, runGroup } from "../harness/exhaustive.ts";
import type { Pins } from "../harness/plans/pins.ts";

/**
 * The work for one worker thread. A "seeds" job runs a range of seeds. A "schedules" job (`--exhaustive`)
 * reruns one short script of user actions, crashing the operator at a different call each time.
 */
export type Job =
  | {
    readonly kind: "seeds";
    readonly from: number;
    readonly count: number;
    readonly pins: Pins;
    readonly digests: boolean;
    readonly timelines: boolean;
  }
  | { readonly kind: "schedules"; readonly group: number; readonly sample: number };

/** Describes a job for error messages. */
export function nameOf(job: Job): string {
  if (job.kind === "seeds") return `seeds ${job.from} to ${job.from + job.count - 1}`;
  return `the schedules "${groups()[job.group]?.name}"`;
}

export async function runJob(job: Job): Promise<Batch> {
  if (job.kind === "schedules") return await runGroup(job.group, job.sample);
  const { from, count, pins, digests, timelines } = job;
  return await runSeeds(from, count, { pins, digests, timelines });
}
