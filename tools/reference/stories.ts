/**
 * The stories at the start of docs/reference/statechart.md. Each one runs the operator against the mock cloud, and draws
 * the states that the actor passed through. Only the words are written by hand.
 *
 * @module
 */
import { ActorHistory } from "../../src/actor/history/history.ts";
import { diagramStates, flatten } from "../../src/dashboard/chart/chart.ts";
import { type Arrow, type Box, type Diagram, LINE, WIDTH, wrap } from "../../src/dashboard/chart/diagram.ts";
import { definingPath, stepOf, topOf } from "../../src/statechart/path.ts";
import { statePathOf } from "../../src/statechart/snapshot.ts";
import { type Accounts, GOLD, withAccounts } from "../../tests/support/accounts.ts";
import { requestTransfer } from "../../tests/support/transfers/requests.ts";
import { twoServers } from "../../tests/support/transfers/two_servers.ts";
import type { Process, ProcessDeps } from "../../tests/support/world.ts";

/** The world of a story. The class is ready, and the operator has run for longer than a consistency window. */
interface Stage {
  readonly world: Accounts["world"];
  readonly cloud: ReturnType<Accounts["cloud"]>;
  readonly operator: Process;
  /** Starts another operator. With `deps`, it uses those instead of the class "gold". */
  readonly startOperator: (deps?: ProcessDeps) => Process;
  /** Adds a step that happens outside the actor. States before the first such step are not drawn. */
  readonly tell: (title: string, text: string) => void;
}

/** A path through the statechart. */
export interface Story {
  readonly title: string;
  /** The name of the picture's file, without an extension. */
  readonly name: string;
  readonly summary: string;
  /** What the actor does in each state, by path. The run must enter exactly these states. */
  readonly words: Readonly<Record<string, string>>;
  readonly play: (stage: Stage) => Promise<void>;
}

const NAME = "orders";

async function apply({ world }: Stage): Promise<void> {
  world.cluster.create("default", NAME);
  await world.available(NAME);
}

/** The stories, in the order of the page. */
export const STORIES: readonly Story[] = [
  {
    title: "A create",
    name: "create",
    summary: "The finalizer comes first, so the database cannot be left behind.",
    words: {
      "Pending.addingFinalizer": "Adds the finalizer. Kubernetes now waits for the operator on deletion.",
      "Creating.requesting": "Asks for a database, tagged with the resource's UID.",
      "Creating.recordingId": "Writes the database's ID to the status.",
      "Creating.provisioning": "Checks at growing intervals until the database is usable.",
      "Available.inSync": "Reports Ready. From now on, one shared poll watches the database.",
    },
    async play(stage) {
      stage.tell("You", "Apply the manifest.");
      await apply(stage);
    },
  },
  {
    title: "A drift is repaired",
    name: "drift",
    summary: "The poll puts the database in the actor's cache, and the actor compares it with the spec.",
    words: {
      "Drifted.spec.updating":
        "Sees the difference, checks that it still owns the database, and sends the fix.",
      "Drifted.spec.awaitingUpdate": "Waits until the provider has applied it.",
      "Available.inSync": "The database matches the spec again.",
    },
    async play(stage) {
      const { world, cloud, tell } = stage;
      await apply(stage);
      tell("Someone", "Changes the database's size at the provider.");
      cloud.edit(cloud.databases()[0]!.id, { sizeGb: 5 });
      await world.run(600_000);
    },
  },
  {
    title: "A deletion is undone",
    name: "undo",
    summary:
      "On a database server, a deletion only locks the database. It is dropped when the recovery window ends.",
    words: {
      "Deleting.locking": "Disables the logins and records when to drop the database.",
      "Deleting.removingFinalizer": "Deletes the Secret and lets the resource go.",
      "Finalized": "The actor stops. The data is still on the server.",
      "Pending.addingFinalizer": "A new actor adds the finalizer.",
      "Pending.unlocking": "Finds the database of this namespace and name, and takes it back.",
      "Creating.recordingId": "Writes the database's ID to the status. Nothing is created.",
      "Available.inSync": "Reports Ready, with all the data.",
    },
    async play(stage) {
      await apply(stage);
      stage.tell("You", "Delete the resource by mistake.");
      await stage.world.delete(NAME);
      stage.tell("You", "Apply the manifest again.");
      await apply(stage);
    },
  },
  {
    title: "A crash during a create",
    name: "crash",
    summary: "The status has no ID, but a database may exist. The new actor searches before it creates.",
    words: {
      "Pending.addingFinalizer": "Adds the finalizer.",
      "Creating.requesting": "Asks for a database, tagged with the resource's UID.",
      "Pending.suspended":
        "In the new process, a new actor starts from the resource and waits for its class.",
      "Pending.awaitingConsistency": "Searches by that tag for as long as the request could take effect.",
      "Creating.recordingId": "Finds the database and writes its ID to the status.",
      "Available.inSync": "Reports Ready. There is exactly one database.",
    },
    async play({ world, cloud, operator, startOperator, tell }) {
      tell("You", "Apply the manifest.");
      world.cluster.create("default", NAME);
      await world.waitFor(() => cloud.databases().length > 0, 10_000, 1);
      tell("Crash", "The provider creates the database, but the operator dies before the response.");
      operator.crash();
      startOperator();
      await world.available(NAME);
      world.assertSafe();
    },
  },
  {
    title: "A move to another server",
    name: "move",
    summary:
      "The application keeps running until the Job is ready, and the move can be canceled until its commit.",
    words: {
      "Available.transferring.accepting":
        "Records the request on the old server, so that it works only once.",
      "Available.transferring.preparing": "Makes an empty database on the new server, and creates the Job.",
      "Available.transferring.starting": "Waits until the Job has logged in to both servers.",
      "Available.transferring.stoppingWriters": "Stops the logins. The application is down from here.",
      "Available.transferring.filling": "Waits while the Job copies the data.",
      "Available.transferring.committing":
        "Closes the old database for good. This is the point of no return.",
      "Available.transferring.finishing": "Opens the new database, and records its ID.",
      "Available.transferring.cleaningUp": "Removes the Job and its logins, and reports the result.",
      "Available.inSync": "Reports Ready, with the new address.",
    },
    async play(stage) {
      const { world, operator, startOperator, tell } = stage;
      operator.crash();
      world.cloud.configure({ undelete: true });
      const { transfers, deps } = twoServers(world);
      startOperator(deps);
      await apply(stage);
      tell("You", "Run kubectl edb move, and confirm.");
      requestTransfer(transfers, NAME, { kind: "Move" });
      await world.waitFor(() => world.get(NAME)?.status?.transfer?.phase === "Complete");
      await world.run(1_000);
    },
  },
];

/** A step of a story. A step outside the actor has no path. */
interface Step {
  readonly title: string;
  readonly text: string;
  readonly path: string;
}

/**
 * Runs a story and lays out its steps.
 *
 * @throws {Error} If the states that the actor entered are not the ones that the story has words for.
 */
export async function drawStory(story: Story): Promise<Diagram> {
  const steps = await run(story);
  const entered = new Set(steps.flatMap(({ path }) => path || []));
  const stale = entered.symmetricDifference(new Set(Object.keys(story.words)));
  if (stale.size > 0) throw new Error(`Update the words of "${story.title}" for ${[...stale].join(", ")}`);
  return layOut(steps, story.summary);
}

async function run({ words, play }: Story): Promise<Step[]> {
  const steps: Step[] = [];
  class Recorder extends ActorHistory {
    override step(...args: Parameters<ActorHistory["step"]>): void {
      super.step(...args);
      const path = statePathOf(args[0]);
      if (steps.length === 0 || steps.findLast((step) => step.path !== "")?.path === path) return;
      steps.push({ title: topOf(path), text: words[path] ?? "", path });
    }
  }
  await withAccounts(async (accounts) => {
    const { world } = accounts;
    const cloud = accounts.cloud("gold");
    cloud.configure({ undelete: true, clientTokens: false, readLagMs: 5_000 });
    accounts.classes.apply("gold", GOLD, { isDefault: true });
    const startOperator = (deps?: ProcessDeps) => {
      const history = new Recorder(world.clock);
      return deps === undefined ? accounts.start({ history }) : world.start({ ...deps, history });
    };
    const operator = startOperator();
    await world.run(120_000);
    const tell = (title: string, text: string) => void steps.push({ title, text, path: "" });
    await play({ world, cloud, operator, startOperator, tell });
  });
  return steps;
}

const [BOX_HEIGHT, GAP, MARGIN] = [44 + 4 * LINE, 28, 14];

/** Places the steps in rows that read from left to right. */
function layOut(steps: readonly Step[], description: string): Diagram {
  const columns = steps.length % 3 === 0 ? 3 : 4;
  const width = (WIDTH - 2 * MARGIN + GAP) / columns - GAP;
  const states = diagramStates().flatMap(flatten);
  const boxes = steps.map(({ title, text, path }, index): Box => ({
    x: MARGIN + index % columns * (width + GAP),
    y: 4 + Math.floor(index / columns) * (BOX_HEIGHT + GAP),
    width,
    height: BOX_HEIGHT,
    kind: path === "" ? "reference" : states.find((state) => state.path === definingPath(path))!.kind,
    path,
    title: `${index + 1}. ${title}`,
    note: "",
    lines: wrap(text, width - 24),
    details: [stepOf(definingPath(path))],
  }));
  const arrows = boxes.slice(1).map((b, index): Arrow => {
    const a = boxes[index]!;
    const [center, middle, between] = [width / 2, a.y + BOX_HEIGHT / 2, b.y - GAP / 2];
    const points: Arrow["points"] = a.y === b.y ? [[a.x + width, middle], [b.x, middle]] : [
      [a.x + center, a.y + BOX_HEIGHT],
      [a.x + center, between],
      [b.x + center, between],
      [b.x + center, b.y],
    ];
    return { from: [""], to: b.path, points };
  });
  return { path: "", description, height: boxes.at(-1)!.y + BOX_HEIGHT + MARGIN, boxes, arrows };
}
