const format = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

/** A scheduled time in the local time zone. Hovering over it shows the time in UTC. */
export function Scheduled({ time }: { readonly time: string }) {
  const date = new Date(time);
  return (
    <time dateTime={time} title={`${date.toISOString().replace("T", " ").slice(0, 16)} UTC`}>
      {format.format(date)}
    </time>
  );
}
