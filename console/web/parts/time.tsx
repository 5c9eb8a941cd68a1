import { ticking } from "../browser/clock.ts";
import { outage } from "../live/connection.ts";
import { ago, lasted } from "../model/times.ts";

interface MomentProps {
  readonly time: string | undefined;
}

const inBothZones = (time: string) =>
  `${new Date(time).toLocaleString()}\n${new Date(time).toISOString().replace("T", " ").slice(0, 19)} UTC`;

/** A moment: how long ago, on hover in the local zone and in UTC. */
export function Ago({ time }: MomentProps) {
  if (time === undefined) return null;
  return (
    <time dateTime={time} title={inBothZones(time)}>
      {ago(time, ticking.value)} ago
    </time>
  );
}

/** A moment in the local zone. */
export function At({ time }: MomentProps) {
  if (time === undefined) return null;
  return (
    <time dateTime={time} title={inBothZones(time)}>
      {new Date(time).toLocaleTimeString()}
    </time>
  );
}

/** Returns the current time. During an outage the time stops, because work that was running may have finished since. */
export const lastKnownTime = (): number => outage.value?.since ?? ticking.value;

interface Times {
  readonly startTime?: string;
  readonly completionTime?: string;
}

/** How long something took, or has been going on. */
export function Duration({ of }: { readonly of: Times | undefined }) {
  if (of?.startTime === undefined) return null;
  // What has ended does not change any more, and is not drawn again each second.
  return <span class="time">{lasted(of, of.completionTime === undefined ? lastKnownTime() : 0)}</span>;
}
