// The list of shipped examples and documented failures.
import { signal, useSignal } from "@preact/signals";
import type { Example } from "./api";
import { showError, workspace } from "./scenario";
import { Link, Pending, store, useAnswer } from "./widgets";

const FEATURED = [
  "wins/primary-failover.toml",
  "cluster/offline-edit-lost.toml",
  "cluster/failover.toml",
  "browser/master-dies.toml",
];

export const showsExamples = signal(false);

function choose(name: string, isExample: boolean) {
  workspace.open(name, isExample).then(() => {
    showsExamples.value = false;
  }, showError);
}

export function Examples() {
  const { answer, error } = useAnswer("examples", {});
  const [filter, file] = [useSignal(""), workspace.launch.value?.file];
  if (!answer)
    return (
      <main class="examples">
        <Pending error={error} />
      </main>
    );
  const found = answer.filter((example) =>
    Object.values(example).join(" ").toLowerCase().includes(filter.value.toLowerCase()),
  );
  const featured = FEATURED.flatMap((name) => found.filter((example) => example.name === name)).map((example) => ({
    ...example,
    section: "Start here",
  }));
  return (
    <main class="examples">
      <p>
        winstorm simulates name resolution and cluster failover in Windows networks. Open a scenario, break something
        with a click, and see what changes.
      </p>
      <p class="tools">
        <input type="search" aria-label="Find a scenario" placeholder="Find a scenario" onInput={store(filter)} />
        {file && <Link onClick={() => choose(file, false)}>Open {file} again</Link>}
      </p>
      <Sections
        title="Examples"
        examples={[...featured, ...found.filter((example) => !example.symptom && !FEATURED.includes(example.name))]}
      />
      <Sections title="Documented failures" examples={found.filter((example) => example.symptom)} />
    </main>
  );
}

function Sections({ title, examples }: { title: string; examples: Example[] }) {
  return (
    <section>
      <h2>
        {title} ({examples.length})
      </h2>
      {[...Map.groupBy(examples, (example) => example.section)].map(([section, all], n) => (
        <details key={section} open={n === 0 || examples.length < 30}>
          <summary>
            {section} ({all.length})
          </summary>
          <ul>
            {all.map((example) => (
              <li key={example.name}>
                <Link onClick={() => choose(example.name, true)}>{example.symptom ?? example.title}</Link>{" "}
                <small class="soft">{example.name}</small>
              </li>
            ))}
          </ul>
        </details>
      ))}
    </section>
  );
}
