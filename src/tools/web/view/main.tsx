// The page of `winstorm view` and of the playground: its frame and its keyboard shortcuts.
import { computed, effect } from "@preact/signals";
import { render } from "preact";
import { Lanes } from "../shared/Lanes";
import { NetworkMap } from "../shared/NetworkMap";
import type { Mark, Picture } from "../shared/picture";
import { requested } from "./address";
import { EditPanel } from "./EditPanel";
import { Examples, showsExamples } from "./Examples";
import { ExplorePanel } from "./ExplorePanel";
import { faultEditor } from "./Faults";
import { watch } from "./files/browser.ts";
import { Header, Status, saveOrDownload } from "./Header";
import { InspectPanel } from "./InspectPanel";
import { Packets, Player, stepOnce } from "./Player";
import { ResultPanel } from "./ResultPanel";
import { Synopsis } from "./Synopsis";
import { progress, run, runError, showError, version, workspace } from "./scenario";
import {
  isPlaying,
  period,
  seek,
  select,
  selectedFault,
  selection,
  selectLane,
  show,
  showPeriod,
  TABS,
  tab,
  time,
} from "./state";
import { assign, Pending } from "./widgets";

const PANELS = { Result: ResultPanel, Inspect: InspectPanel, Explore: ExplorePanel };

const isRunning = computed(() => progress.value !== undefined);
const showsPicker = computed(() => showsExamples.value || (workspace.launch.value?.file === null && !version.value));

function App() {
  return (
    <>
      <Header />
      {showsPicker.value ? (
        <Examples />
      ) : (
        <main class="workspace" aria-busy={isRunning.value}>
          {run.value && <Synopsis run={run.value} />}
          {run.value ? (
            <Network picture={run.value.picture} />
          ) : (
            <div class="network">{runError.value ? "The map appears when the scenario runs." : <Pending />}</div>
          )}
          <Panels />
        </main>
      )}
      <Status />
    </>
  );
}

function selectMark(mark: Mark) {
  selectedFault.value = mark.fault ?? undefined;
}

function Network({ picture }: { picture: Picture }) {
  return (
    <div class="network">
      <section>
        <NetworkMap
          picture={picture}
          at={time.value}
          selected={selection.value?.node}
          onSelect={select}
          overlay={(layout) => <Packets picture={picture} layout={layout} />}
        />
      </section>
      <Player picture={picture} />
      <section>
        <Lanes
          picture={picture}
          at={time.value}
          selected={selection.value?.lane}
          period={period.value}
          editor={faultEditor.value}
          onSeek={seek}
          onPeriod={showPeriod}
          onSelectMark={selectMark}
          onSelect={selectLane}
        />
      </section>
    </div>
  );
}

function Panels() {
  const Panel = tab.value !== "Edit" && PANELS[tab.value];
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step) return;
    tab.value = TABS.at((TABS.indexOf(tab.value) + step) % TABS.length) ?? tab.value;
    document.getElementById(tab.value)?.focus();
  };
  return (
    <aside>
      <div role="tablist" onKeyDown={onKeyDown}>
        {TABS.map((name, n) => (
          <button
            key={name}
            id={name}
            type="button"
            role="tab"
            title={`Key: ${n + 1}`}
            aria-selected={name === tab.value}
            tabIndex={name === tab.value ? 0 : -1}
            onClick={assign(tab, name)}
          >
            {name}
          </button>
        ))}
      </div>
      <div id="panel" role="tabpanel" aria-labelledby={tab.value} tabIndex={-1}>
        {!Panel ? (
          <EditPanel />
        ) : run.value && !(isRunning.value && tab.value === "Result") ? (
          <Panel run={run.value} />
        ) : (
          <Pending error={runError.value} />
        )}
      </div>
    </aside>
  );
}

const focus = (...selectors: string[]) =>
  selectors
    .map((selector) => document.querySelector<HTMLElement>(selector))
    .find(Boolean)
    ?.focus();

const KEYS: Record<string, () => void> = {
  ...Object.fromEntries(TABS.map((name, n) => [n + 1, () => show(name)])),
  ",": () => stepOnce(-1),
  ".": () => stepOnce(1),
  p: () => {
    isPlaying.value = !isPlaying.value;
  },
  m: () => focus(".node[aria-pressed=true]", ".node"),
  t: () => focus("[type=range]"),
  f: () => focus(".mark[aria-pressed=true]", ".mark.is-fault"),
};

addEventListener("keydown", (event) => {
  const [target, key] = [event.target as Element, event.key.toLowerCase()];
  const isInField = target.closest("input:not([type=range], [type=checkbox]), select");
  const undoKeys: typeof KEYS = isInField
    ? {}
    : { z: () => workspace.travel(event.shiftKey ? 1 : -1), y: () => workspace.travel(1) };
  const plainKeys = isInField || target.closest(".cm-editor") || !run.value ? {} : KEYS;
  const keys: typeof KEYS = event.ctrlKey || event.metaKey ? { ...undoKeys, s: saveOrDownload } : plainKeys;
  if (!keys[key] || event.altKey) return;
  event.preventDefault();
  // Undoing redraws the panel, which would drop the focus.
  if (key in undoKeys && tab.value === "Result" && target.closest("#panel")) show("Result");
  keys[key]();
});
addEventListener("beforeunload", (event) => workspace.unsaved.value.length > 0 && event.preventDefault());

tab.subscribe(() => document.getElementById("panel")?.scrollTo(0, 0));
effect(() => {
  document.title = run.value ? `${run.value.outcome.title} · winstorm` : "winstorm";
  if (runError.value && !run.value) tab.value = "Edit";
});

render(<App />, document.getElementById("app") as HTMLElement);
workspace.start(requested).then(watch, showError);
