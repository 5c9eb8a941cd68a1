import type { ActivityEntry } from "../model/activity.ts";
import { At } from "./time.tsx";

/** A drain can move hundreds of jobs at once. */
const maxEntries = 100;

export function Activity({ title, entries }: { readonly title: string; readonly entries: readonly ActivityEntry[] }) {
  if (entries.length === 0) return null;
  return (
    <section class="card activity" aria-label={title}>
      <h3>{title}</h3>
      {entries.slice(0, maxEntries).map(({ time, text }, index) => (
        <p key={index}>
          <At time={time} /> <span>{text}</span>
        </p>
      ))}
      {entries.length > maxEntries && <p class="dim">Only the latest {maxEntries} entries are shown.</p>}
    </section>
  );
}
