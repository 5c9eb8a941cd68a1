import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { LogTopic } from "#console/protocol.ts";
import { outage } from "../live/connection.ts";
import { type LogLine, useLog } from "../live/log.ts";
import { piecesOf, plainText } from "../model/ansi.ts";
import { ErrorMessage } from "./error-message.tsx";

/** Height of a line in pixels; the style sheet has the same. Targets have at least 24 (WCAG 2.2, 2.5.8). */
const lineHeight = 24;

/** Lines that are drawn above and below what can be seen. */
const spare = 20;

interface Props {
  readonly topic: LogTopic;
  /** The line that the address names, from 1. */
  readonly line: number | undefined;
  readonly onLine: (line: number) => void;
}

/** A log as it grows. Only the lines that can be seen are drawn, so it may have any number. */
export function LogView({ topic, line, onLine }: Props) {
  const log = useLog(topic);
  const [search, setSearch] = useState("");
  const found = useFound(log.lines, log.version, search);
  const [at, setAt] = useState(0);
  const box = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, height: 600 });
  const sticks = useRef(line === undefined);

  const show = (index: number) => {
    sticks.current = false;
    box.current?.scrollTo({ top: Math.max(0, (index - 4) * lineHeight) });
  };
  const go = (by: number) => {
    if (found.length === 0) return;
    const next = (at + by + found.length) % found.length;
    setAt(next);
    show(found[next] ?? 0);
  };

  useLayoutEffect(() => {
    if (sticks.current && box.current !== null) box.current.scrollTop = box.current.scrollHeight;
  }, [log.version]);
  const isThere = line !== undefined && log.lines.length >= line;
  useEffect(() => {
    if (isThere) show(line - 1);
  }, [isThere]);
  useEffect(() => {
    setAt(0);
    if (search !== "" && found[0] !== undefined) show(found[0]);
  }, [search]);
  useEffect(() => {
    const element = box.current;
    if (element === null) return;
    const observer = new ResizeObserver(() => setView({ top: element.scrollTop, height: element.clientHeight }));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);

  const onScroll = ({
    currentTarget: { scrollTop, clientHeight, scrollHeight },
  }: {
    currentTarget: HTMLDivElement;
  }) => {
    sticks.current = scrollHeight - scrollTop - clientHeight < lineHeight * 2;
    setView({ top: scrollTop, height: clientHeight });
  };
  const first = Math.max(0, Math.floor(view.top / lineHeight) - spare);
  const shown = log.lines.slice(first, Math.ceil((view.top + view.height) / lineHeight) + spare);
  const hits = useMemo(() => new Set(found), [found]);
  const digits = String(log.lines.length).length;

  return (
    <section class="log" aria-label="Log">
      <div class="log-bar">
        <input
          type="search"
          placeholder="Search the log"
          aria-label="Search the log"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
          onKeyDown={({ key, shiftKey }) => key === "Enter" && go(shiftKey ? -1 : 1)}
        />
        <span class="dim" role="status">
          {search === ""
            ? `${log.lines.length} line${log.lines.length === 1 ? "" : "s"}`
            : `${found.length === 0 ? 0 : at + 1} of ${found.length}`}
          {!log.ended && log.error === undefined && outage.value === undefined && " · live"}
        </span>
      </div>
      {log.error !== undefined && <ErrorMessage error={log.error} />}
      <div class="lines" ref={box} onScroll={onScroll} role="log" aria-live="off">
        <div style={{ height: `${log.lines.length * lineHeight}px` }}>
          <div style={{ transform: `translateY(${first * lineHeight}px)` }}>
            {shown.map((one, index) => {
              const number = first + index + 1;
              const isCurrent = number === line || found[at] === number - 1;
              return (
                <div
                  key={number}
                  class={`line ${one.stream}${hits.has(number - 1) ? " hit" : ""}${isCurrent ? " current" : ""}`}
                >
                  <button
                    type="button"
                    class="number"
                    style={{ width: `${digits + 2}ch` }}
                    title={one.time}
                    onClick={() => onLine(number)}
                  >
                    {number}
                  </button>
                  <Text line={one} />
                </div>
              );
            })}
          </div>
        </div>
        {log.lines.length === 0 && log.error === undefined && (
          <p class="dim empty">{log.ended ? "The Run produced no output." : "No output yet."}</p>
        )}
      </div>
    </section>
  );
}

function Text({ line }: { readonly line: LogLine }) {
  return (
    <code>
      {piecesOf(line.text).map(({ text, classes, color }, index) =>
        classes === "" && color === undefined ? (
          text
        ) : (
          <span key={index} class={classes} {...(color !== undefined && { style: { color } })}>
            {text}
          </span>
        ),
      )}
    </code>
  );
}

/** Indexes of the lines that have the text, in any case. */
function useFound(lines: readonly LogLine[], version: number, search: string): readonly number[] {
  return useMemo(() => {
    if (search === "") return [];
    const wanted = search.toLowerCase();
    return lines.flatMap(({ text }, index) => (plainText(text).toLowerCase().includes(wanted) ? [index] : []));
  }, [lines, version, search]);
}
