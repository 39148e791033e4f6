// Keeps what the user is looking at in the fragment of the page's address, so that a reload or a bookmark returns to it.
import { batch, effect } from "@preact/signals";
import { exactClock, parseClock } from "../shared/format";
import { run } from "./scenario";
import {
  filterName,
  historyName,
  period,
  seek,
  selected,
  selectedFault,
  settledTime,
  showPeriod,
  showsMessages,
  TABS,
  tab,
} from "./state";

/** The pause in milliseconds after which the address is updated. Browsers limit the rate of updates. */
const DELAY = 150;

const current = () => new URLSearchParams(location.hash.slice(1));
const initial = current();

/** The example, overrides and seed that the address had when the page was loaded. */
export const requested = { example: initial.get("example"), picks: initial.getAll("set"), seed: initial.get("seed") };

/** Shows what `fields` describe. Fields that are missing or do not fit the run change nothing. */
function restore(fields: URLSearchParams) {
  const [at, from, until] = ["time", "from", "until"].map((key) => parseClock(fields.get(key) ?? ""));
  if (at !== undefined) seek(at);
  batch(() => {
    if (from !== undefined && until !== undefined && from < until) showPeriod({ from, until });
    const node = fields.get("node");
    selected.value = node ? { node, host: fields.get("host") ?? undefined } : undefined;
    selectedFault.value = fields.get("fault") ?? undefined;
    historyName.value = filterName.value = fields.get("name") ?? "";
    showsMessages.value = fields.has("messages");
    tab.value = TABS.find((name) => name === fields.get("tab")) ?? tab.value;
  });
}

function describe() {
  const version = run.value?.version;
  const fields = {
    example: version?.is_example && version.name,
    seed: version?.variant && run.value?.outcome.seed,
    time: exactClock(settledTime.value),
    from: exactClock(period.value.from),
    until: exactClock(period.value.until),
    node: selected.value?.node,
    host: selected.value?.host,
    fault: selectedFault.value,
    name: historyName.value,
    tab: tab.value !== "Result" && tab.value,
    messages: showsMessages.value && "1",
  };
  const pairs = [...Object.entries(fields), ...(version?.variant?.picks ?? []).map((pick) => ["set", pick])];
  // Colons and slashes are legal in a fragment, and keep it readable.
  const encode = (value: string) => encodeURIComponent(value).replaceAll("%3A", ":").replaceAll("%2F", "/");
  return pairs.flatMap(([key, value]) => (value ? `${key}=${encode(value)}` : [])).join("&");
}

let isRestored = false;
effect(() => {
  if (!run.value) return;
  if (!isRestored) {
    isRestored = true;
    // This runs after the effect that opens the run at its damage.
    queueMicrotask(() => restore(initial));
  }
  const fragment = describe();
  const timer = setTimeout(() => history.replaceState(null, "", `#${fragment}`), DELAY);
  return () => clearTimeout(timer);
});

addEventListener("hashchange", () => run.value && restore(current()));
