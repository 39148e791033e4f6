// Small components and hooks that several panels use.
import type { Signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { clock, grouped } from "../shared/format";
import { ask, type Requests, type TimedEvent, type Verdict } from "./api";
import { seek, selectName } from "./state";

/** Sends a request whenever it changes, and cancels the previous one. The old answer stays while the new one is pending. */
export function useAnswer<K extends keyof Requests>(kind: K, parameters: Requests[K][0]) {
  const key = JSON.stringify(parameters);
  const [state, setState] = useState<{ key?: string; answer?: Requests[K][1]; error?: string }>({});
  useLayoutEffect(() => {
    const controller = new AbortController();
    ask(kind, JSON.parse(key), { signal: controller.signal }).then(
      (answer) => setState({ key, answer }),
      (error: Error) => controller.signal.aborted || setState({ key, error: error.message }),
    );
    return () => controller.abort();
  }, [kind, key]);
  return { ...state, isPending: state.key !== key };
}

/** Returns an event handler that stores `value` in `target`. */
export const assign =
  <T,>(target: Signal<T>, value: T) =>
  () => {
    target.value = value;
  };

/** Returns an event handler that stores the text of a form control in `target`. */
export const store = (target: Signal<string>) => (event: { currentTarget: { value: string } }) => {
  target.value = event.currentTarget.value;
};

export const Pending = ({ error }: { error?: string }) =>
  error ? (
    <p class="fail">{error}</p>
  ) : (
    <p class="soft" aria-busy="true">
      Working…
    </p>
  );

/** Paragraphs of secondary text, in which backticks enclose code. */
export const Notes = ({ lines }: { lines: (string | false)[] }) =>
  lines.map(
    (line) =>
      line && (
        <p key={line} class="soft">
          {line.split("`").map((part, n) => (n % 2 ? <code key={n}>{part}</code> : part))}
        </p>
      ),
  );

export const Link = ({ onClick, children }: { onClick(): void; children: ComponentChildren }) => (
  <button type="button" class="link" onClick={onClick}>
    {children}
  </button>
);

export const Moment = ({ at }: { at: number }) => (
  <Link onClick={() => seek(at)}>
    <time>{clock(at).replace(/\.000$/, "")}</time>
  </Link>
);

export const Name = ({ name }: { name: string }) => <Link onClick={() => selectName(name)}>{name}</Link>;

export const VerdictWord = ({ verdict }: { verdict: Verdict | null }) => (
  <b class={`verdict ${verdict ?? "soft"}`}>{(verdict ?? "done").toUpperCase()}</b>
);

interface ListProps<T> {
  items: T[];
  /** The number of items that are shown at first. */
  limit?: number;
  columns?: string[];
  row(item: T, index: number): ComponentChildren[];
}

/** A table that shows its first rows, and more on request. */
export function List<T>({ items, limit = 10, columns, row }: ListProps<T>) {
  const [wanted, setShown] = useState(limit);
  // A few remaining rows are not worth a click.
  const shown = items.length <= wanted * 1.5 ? items.length : wanted;
  return (
    items.length > 0 && (
      <div class="wide">
        <table class="rows">
          {columns && (
            <thead>
              <tr>
                {columns.map((column) => (
                  <th key={column}>{column}</th>
                ))}
              </tr>
            </thead>
          )}
          <tbody>
            {items.slice(0, shown).map((item, n) => (
              <tr key={n}>
                {row(item, n).map((cell, n) => (
                  <td key={n}>{cell}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
        {items.length > shown && (
          <Link onClick={() => setShown(shown + 100)}>Show more ({grouped(items.length - shown)} left)</Link>
        )}
      </div>
    )
  );
}

export const Events = ({ events, limit }: { events: TimedEvent[]; limit?: number }) => (
  <List
    items={events}
    limit={limit}
    row={(event) => [
      <Moment at={event.at} />,
      <>
        <b>{event.who}</b> {event.what}
      </>,
    ]}
  />
);

/** A `details` element whose content exists only while it is open. */
export function Disclosure({ summary, children }: { summary: string; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{summary}</summary>
      {isOpen && children}
    </details>
  );
}

/** A text field that reports its text on Enter or on leaving it other than by Escape, and otherwise shows `value`. */
export function Field({
  value,
  onCommit,
  ...rest
}: {
  value: string;
  size: number;
  "aria-label": string;
  placeholder?: string;
  onCommit(text: string): void;
}) {
  const [draft, setDraft] = useState<string>();
  return (
    <input
      {...rest}
      value={draft ?? value}
      onInput={(event) => setDraft(event.currentTarget.value)}
      onBlur={() => setDraft(undefined)}
      onKeyDown={(event) => {
        if (event.key !== "Escape") return;
        // Leaving the field with its old text reports nothing, and lets the page's shortcuts work again.
        event.currentTarget.value = value;
        event.currentTarget.blur();
      }}
      onChange={(event) => {
        onCommit(event.currentTarget.value.trim());
        setDraft(undefined);
      }}
    />
  );
}
