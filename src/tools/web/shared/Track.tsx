import type { ComponentChildren } from "preact";

interface Props {
  title: string;
  /** What to show instead of the title. */
  label?: ComponentChildren;
  children: ComponentChildren;
}

/** A row of the timeline: a label, and an area in which the children are placed along the time axis. */
export function Track({ title, label, children }: Props) {
  return (
    <div class="lane">
      <b title={title}>{label || title}</b>
      <div>{children}</div>
    </div>
  );
}
