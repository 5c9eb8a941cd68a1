import { Fragment } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { LogTopic } from "#console/protocol.ts";
import { rulerLength, useLogBox, useScrollToLog } from "../browser/log-box.ts";
import { showsTimestamps, wrapsLines } from "../browser/preferences.ts";
import { outage } from "../live/connection.ts";
import { type Log, useLog } from "../live/log.ts";
import { plainText } from "../model/ansi.ts";
import { lastIndexWhere, layOutLog } from "../model/log-document.ts";
import { findMatches } from "../model/log-search.ts";
import { ErrorMessage } from "./error-message.tsx";
import { LogRow, timestampColumns } from "./log-row.tsx";
import { LogToolbar } from "./log-toolbar.tsx";

/**
 * The height of a row in pixels. The stylesheet has the same value. Click targets need at least 24 (WCAG 2.2, 2.5.8).
 */
const rowHeight = 24;

/** The number of lines that are rendered above and below the visible lines. */
const overscanLines = 20;

/** The number of rows that stay visible above a line that the log jumps to. */
const contextRows = 4;

interface Props {
  readonly topic: LogTopic;
  /** The line that the URL names, starting at 1. */
  readonly line: number | undefined;
  /** Whether the URL names this log. The page then scrolls to the log's error, even if the URL has no line. */
  readonly isLinked?: boolean;
  readonly onLine: (line: number) => void;
  /**
   * Whether the program has failed. The log then opens at a line that looks like an error, if it has no `::error::`
   * line.
   */
  readonly failed?: boolean;
  /** Replaces the error if the Run does not exist. */
  readonly whyMissing?: string | undefined;
}

/** A growing log. Only the visible lines are rendered, so it stays fast with many lines. */
export function LogView({ topic, line, isLinked = false, onLine, failed = false, whyMissing }: Props) {
  const log = useLog(topic);
  const { content, version } = log;
  const box = useRef<HTMLDivElement>(null);
  const { height, columns } = useLogBox(box);
  const [scrollTop, setScrollTop] = useState(0);
  const [toggled, setToggled] = useState<ReadonlyMap<number, boolean>>(new Map());
  /**
   * The highlighted line, and the selected index in `hits`. A new object makes the log scroll there, unless that
   * position is already visible.
   */
  const [cursor, setCursor] = useState<{ readonly number: number; readonly hit: number }>();
  const [search, setSearch] = useState("");
  const hits = useMemo(() => findMatches(content.lines, search), [version, search]);
  const hitSet = useMemo(() => new Set(hits), [hits]);
  const followsEnd = useRef(line === undefined);
  const wasTouched = useRef(false);
  const seeksMatch = useRef(false);

  const isOpen = (group: number) => toggled.get(group) ?? content.isOpenByDefault(group);
  const setOpen = (group: number, open: boolean) => setToggled((before) => new Map(before).set(group, open));
  const numberColumns = String(content.count).length + 4;
  const gutter = numberColumns + (showsTimestamps.value ? timestampColumns : 0) + 1;
  const wrapAt = wrapsLines.value ? Math.max(1, columns - gutter) : Number.POSITIVE_INFINITY;
  const { lines, rows, attemptStarts } = useMemo(
    () => layOutLog(content.lines, isOpen, wrapAt),
    [version, toggled, wrapAt],
  );
  const indexOfLine = (number: number) => lastIndexWhere(lines, (one) => one.number <= number);
  const indexAt = (pixels: number) => lastIndexWhere(rows, (row) => row * rowHeight <= pixels);
  const topOf = (index: number) => (rows[index] ?? 0) * rowHeight;

  const reveal = (number: number | undefined, hit = hits.indexOf(number ?? 0)) => {
    if (number === undefined) return;

    const group = content.lineAt(number)?.group;
    followsEnd.current = false;
    if (group !== undefined) setOpen(group, true);

    setCursor({ number, hit });
  };

  const toggle = (group: number) => {
    followsEnd.current = false;
    setOpen(group, !isOpen(group));
  };

  // Rewrapping changes the position of every line, so the log scrolls back to the line that was at the top.
  const topLine = useRef(1);
  useLayoutEffect(() => box.current?.scrollTo({ top: topOf(indexOfLine(topLine.current)) }), [wrapAt]);
  useLayoutEffect(() => {
    if (followsEnd.current) box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [lines, height]);
  const scrollToCursor = () => {
    if (cursor === undefined || box.current === null) return;

    seeksMatch.current = true;
    const index = indexOfLine(cursor.number);
    const { scrollTop: from, clientHeight } = box.current;
    const isVisible = topOf(index) >= from && topOf(index + 1) <= from + clientHeight;
    if (isVisible) return;

    const top = topOf(index) - contextRows * rowHeight;
    topLine.current = lines[indexAt(top)]?.number ?? 1;
    box.current.scrollTo({ top });
  };

  useLayoutEffect(scrollToCursor, [cursor]);
  // The log shrinks when content above it arrives, which would hide its last lines.
  useLayoutEffect(() => {
    if (!wasTouched.current) scrollToCursor();
  }, [height, wrapAt]);
  // A line can be wider or taller than the log. Its match has a position only after the log has scrolled to the line.
  useLayoutEffect(() => {
    const row = seeksMatch.current && box.current?.querySelector(".line.current");
    if (!row) return;

    seeksMatch.current = false;
    row.querySelector("mark.current")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  });

  const linked = line !== undefined && content.count >= line ? line : undefined;
  useLayoutEffect(() => reveal(linked), [linked]);
  const firstError = firstErrorOf(log, failed);
  useScrollToLog(box, line === undefined && isLinked ? firstError : linked);
  useLayoutEffect(() => {
    if (line === undefined && !wasTouched.current) reveal(firstError);
  }, [firstError]);
  useLayoutEffect(() => reveal(hits[0]), [search, hits[0]]);

  const current = cursor && content.lineAt(cursor.number);
  const onKeyDown = (event: KeyboardEvent) => {
    const from = cursor === undefined ? indexAt(scrollTop) : indexOfLine(cursor.number);
    const by = cursor === undefined ? 0 : 1;
    const to = { ArrowDown: from + by, ArrowUp: from - by, Home: 0, End: lines.length - 1 }[event.key];
    if (to !== undefined) reveal(lines[to]?.number);
    else if (event.key !== "Enter" || current === undefined) return;
    else if (current.command === "group") toggle(current.number);
    else onLine(current.number);

    event.preventDefault();
  };

  const onScroll = ({ currentTarget: element }: { readonly currentTarget: HTMLDivElement }) => {
    const isAtEnd = element.scrollHeight - element.scrollTop - element.clientHeight < rowHeight;
    // A jump to a line can land at the end of what has arrived so far, which is not a request to follow the log.
    followsEnd.current = isAtEnd && (followsEnd.current || wasTouched.current);
    topLine.current = lines[indexAt(element.scrollTop)]?.number ?? 1;
    setScrollTop(element.scrollTop);
  };

  const touch = () => {
    wasTouched.current = true;
  };

  const hit = cursor !== undefined && hits[cursor.hit] === cursor.number ? cursor.hit : -1;
  const step = (by: 1 | -1) => {
    const next = (by === 1 ? hit + 1 : Math.max(hit, 0) - 1 + hits.length) % hits.length;
    reveal(hits[next], next);
  };

  const count = content.count;
  const missingNotice = log.error?.code === 404 ? whyMissing : undefined;
  const isLive = !log.ended && log.error === undefined && outage.value === undefined;
  const counted = search === "" ? `${count} line${count === 1 ? "" : "s"}` : `${hit + 1} of ${hits.length}`;
  const first = Math.max(0, indexAt(scrollTop) - overscanLines);
  const end = Math.min(lines.length, indexAt(scrollTop + height) + overscanLines);
  return (
    <section class="log" aria-label="Log" onWheel={touch} onPointerDown={touch} onKeyDown={touch}>
      <LogToolbar
        lines={content.lines}
        fileName={`${topic.name}.log`}
        search={search}
        status={isLive ? `${counted} · live` : counted}
        onSearch={setSearch}
        onStep={step}
      />
      {missingNotice !== undefined && <p class="notice">{missingNotice}</p>}
      {log.error !== undefined && missingNotice === undefined && <ErrorMessage error={log.error} />}
      <div
        class={wrapsLines.value ? "lines wrap" : "lines"}
        ref={box}
        style={{ maxHeight: `${height}px` }}
        role="log"
        aria-live="off"
        aria-label="Output. Use the arrow keys to select a line, and Enter to link to it or to unfold it."
        onScroll={onScroll}
        onKeyDown={onKeyDown}
      >
        <span class="ruler" style={{ width: `${rulerLength}ch` }} />
        <div style={{ paddingTop: `${topOf(first)}px`, paddingBottom: `${topOf(lines.length) - topOf(end)}px` }}>
          {lines.slice(first, end).map((logLine) => (
            <Fragment key={logLine.number}>
              {attemptStarts.has(logLine.number) && <div class="attempt-start">Attempt {logLine.attempt}</div>}
              <LogRow
                line={logLine}
                numberColumns={numberColumns}
                showsTime={showsTimestamps.value}
                search={hitSet.has(logLine.number) ? search : ""}
                currentMatch={logLine.number === hits[hit] ? hit - hits.indexOf(logLine.number) : undefined}
                isCurrent={logLine.number === cursor?.number}
                isOpen={logLine.command === "group" && isOpen(logLine.number)}
                onLink={() => onLine(logLine.number)}
                onToggle={() => toggle(logLine.number)}
              />
            </Fragment>
          ))}
        </div>
        {count === 0 && log.error === undefined && (
          <p class="dim empty">{log.ended ? "The Run produced no output." : "No output yet."}</p>
        )}
      </div>
      <span class="unseen" aria-live="polite">
        {wasTouched.current && current && `Line ${current.number}: ${plainText(current.display)}`}
      </span>
    </section>
  );
}

/**
 * A running program keeps following the end of its log, and an `::error::` line can still come after a likely error.
 */
function firstErrorOf({ content, ended }: Log, failed: boolean): number | undefined {
  if (!ended && !failed) return undefined;
  return content.firstError ?? (ended && failed ? content.errors.errorLine : undefined);
}
