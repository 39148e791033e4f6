// Tells a drag with the mouse or a finger from a click.

/** The distance in pixels that the pointer must move before a press becomes a drag. */
const THRESHOLD = 4;

interface Handlers {
  /** Receives the distance in pixels from the point at which the press began. */
  onMove(dx: number, dy: number): void;
  /** Called when a drag ends. It is canceled by Escape, or by the browser. */
  onEnd?(isCanceled: boolean): void;
  /** Called instead if the pointer is released without having moved. */
  onTap?(): void;
}

/** Follows the press that begins with `down`. A drag does not end in a click on the element under the pointer. */
export function followDrag(down: PointerEvent, { onMove, onEnd, onTap }: Handlers) {
  if (down.button !== 0) return;
  const listeners = new AbortController();
  const options = { signal: listeners.signal, capture: true };
  let [hasMoved, isCanceled] = [false, false];
  const cancel = () => {
    if (hasMoved && !isCanceled) onEnd?.(true);
    isCanceled = true;
  };
  const move = (event: PointerEvent) => {
    const [dx, dy] = [event.clientX - down.clientX, event.clientY - down.clientY];
    hasMoved ||= Math.hypot(dx, dy) >= THRESHOLD;
    if (hasMoved && !isCanceled) onMove(dx, dy);
  };
  const release = () => {
    if (!hasMoved) onTap?.();
    else if (!isCanceled) onEnd?.(false);
    isCanceled = true;
    // The click follows the release in the same task.
    if (hasMoved) addEventListener("click", (event) => event.stopPropagation(), options);
    setTimeout(() => listeners.abort());
  };
  addEventListener("pointermove", move, options);
  addEventListener("pointerup", release, options);
  addEventListener("keydown", (event) => event.key === "Escape" && cancel(), options);
  addEventListener(
    "pointercancel",
    () => {
      cancel();
      listeners.abort();
    },
    options,
  );
}

/** Returns the factor by which one turn of the wheel, or a pinch on a touchpad, magnifies. */
export function wheelZoom(event: WheelEvent) {
  const pixels = event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? event.deltaY : event.deltaY * 30;
  return 2 ** (-Math.max(-200, Math.min(pixels, 200)) / 240);
}
