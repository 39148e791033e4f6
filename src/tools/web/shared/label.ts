// Shortens the names on the map to the room that they have.

/** The number of characters at the end of a name that are kept longest, because similar names differ there. */
const TAIL = 3;

const canvas = document.createElement("canvas").getContext("2d");
const knownWidths = new Map<string, number>();

/** Returns the width of `text` in bold type, as a multiple of the font size. */
export function widthOf(text: string): number {
  const known = knownWidths.get(text);
  if (known !== undefined || !canvas) return known ?? 0;
  canvas.font = "bold 100px system-ui, sans-serif";
  const width = canvas.measureText(text).width / 100;
  knownWidths.set(text, width);
  return width;
}

/** Returns `text`, without as much of its middle as is needed to fit into `room` times the font size. */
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
