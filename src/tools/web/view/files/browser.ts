// The parts of file handling that need the browser: the timer, downloads and the notices about them.
import { signal } from "@preact/signals";
import { notice, showError, workspace } from "../scenario";

/** The interval at which files are checked for changes, in milliseconds. */
const POLL_INTERVAL = 500;

export const isDisconnected = signal(false);

/** Follows changes that other programs make to files, for as long as the page is open. */
export async function watch(): Promise<never> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL));
    if (document.hidden) continue;
    isDisconnected.value = await workspace.poll().then(
      () => false,
      () => true,
    );
  }
}

/** Saves the current text to its file, or as the new `file`. */
export function save(file?: string): void {
  workspace.save(file).then((name) => {
    if (name) notice.value = { text: `Saved ${name}.` };
  }, showError);
}

/** Passes the current text to the browser as a download. */
export function download(): void {
  const version = workspace.version.value;
  if (!version) return;
  const link = {
    href: URL.createObjectURL(new Blob([version.text])),
    download: workspace.fileOf(version).split("/").at(-1),
  };
  Object.assign(document.createElement("a"), link).click();
  workspace.downloaded(version);
  notice.value = { text: `Downloaded ${link.download}. Any files that it names must be in the same folder.` };
}
