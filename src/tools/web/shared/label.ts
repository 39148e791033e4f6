// Fits the labels of the map and the timeline into the room that they have.

/** The number of characters at the end of a name that are kept longest, because similar names differ there. */
const TAIL = 3;
/** The places at which a label may end: after its symbol or its count of hosts, and before a further phrase. */
const ENDS = /(?<=^\W(?: [\d,]+)?) (?!of )|[,:] | \(| (?:a|for|in|on|to|with) |$/g;

const canvas = document.createElement("canvas").getContext("2d");
const knownWidths = new Map<string, number>();

/** Returns the width of `text`, as a multiple of the font size. */
export function widthOf(text: string, weight: "bold" | "normal" = "bold"): number {
  const known = knownWidths.get(weight + text);
  if (known !== undefined || !canvas) return known ?? 0;
  canvas.font = `${weight} 100px system-ui, sans-serif`;
  const width = canvas.measureText(text).width / 100;
  knownWidths.set(weight + text, width);
  return width;
}

/** Breaks `text` between words into at most `count` rows of `room` times the font size, if that is possible. */
export function wrap(text: string, room: number, count: number): string[] | undefined {
  const fits = (row: string) => widthOf(row, "normal") <= room;
  const rows: string[] = [];
  for (const word of text.split(" ")) {
    if (rows.length && fits(`${rows.at(-1)} ${word}`)) rows.push(`${rows.pop()} ${word}`);
    else rows.push(word);
  }
  return rows.length <= count && rows.every(fits) ? rows : undefined;
}

/** Returns the rows of as many whole phrases of `text` as can be wrapped. That may be only its symbol, or nothing. */
export function shorten(text: string, room: number, count = 1): string[] {
  for (const end of [...text.matchAll(ENDS)].reverse()) {
    const rows = wrap(text.slice(0, end.index), room, count);
    if (rows) return rows;
  }
  return [];
}

/** Returns the label of a bar of the timeline that is `pixels` wide. Its font size and indent are in components.css. */
export const barLabel = (text: string, pixels: number) => shorten(text, (pixels - 6) / 12).join("");

/** Returns the name `text`, without as much of its middle as is needed to fit into `room` times the font size. */
export function elide(text: string, room: number): string {
  if (widthOf(text) <= room) return text;
  // The range of a group of hosts, as in `pc-7-{1..30}`, is the part that says least.
  const characters = [...text.replace(/\{\d+\.\.\d+\}$/, "*")];
  let shortened = characters.join("");
  for (let kept = characters.length - 2; kept >= TAIL && widthOf(shortened) > room; kept--) {
    const tail = Math.max(Math.floor(kept / 2), TAIL);
    shortened = `${characters.slice(0, kept - tail).join("")}…${characters.slice(-tail).join("")}`;
  }
  return shortened;
}
