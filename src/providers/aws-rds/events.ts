/**
 * Reads the events of an RDS instance, which are the only place where RDS says why it rolled a change back.
 *
 * @module
 */
import { DescribeEventsCommand, type Event } from "@aws-sdk/client-rds";
import { printable } from "../classify.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import { byId } from "./describe.ts";

/** RDS keeps events for 14 days. */
const MAX_MINUTES = 14 * 24 * 60 - 1;
const MAX_PAGES = 5;

/** The categories of events that can explain a failed change, most telling first. */
const CATEGORIES = ["failure", "maintenance", "configuration change", "notification"];

/** Returns the messages of an instance's recent events, by category and then newest first. */
export async function recentEvents(
  clients: AwsClients,
  call: Call,
  id: string,
  seconds: number,
): Promise<string[]> {
  const { identifier } = await byId(clients, call, id);
  const Duration = Math.min(MAX_MINUTES, Math.ceil(seconds / 60) + 1);
  const events: Event[] = [];
  for (let page = 0, Marker: string | undefined; page === 0 || (Marker && page < MAX_PAGES); page++) {
    const input = { SourceType: "db-instance", SourceIdentifier: identifier, Duration, Marker } as const;
    const command: DescribeEventsCommand = new DescribeEventsCommand(input);
    const response = await clients.rds(call, (client, options) => client.send(command, options));
    events.push(...response.Events ?? []);
    Marker = response.Marker;
  }
  const ranked = [
    ...CATEGORIES.flatMap((name) => events.filter((e) => e.EventCategories?.includes(name)).reverse()),
    ...events.filter((e) => !e.EventCategories?.length).reverse(),
  ];
  return [...new Set(ranked.map(({ Message = "" }) => printable(Message, 300)))];
}
