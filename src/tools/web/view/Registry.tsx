// The values in a host's registry, each with a proposed edit, so that an experiment needs no typing.
import type { RegistryData, RegistryRow, RegistryTable } from "./api";
import { act, editedKey, time } from "./state";
import { Disclosure, List, Name, Notes } from "./widgets";

export function Registry({ host, table }: { host: string; table: RegistryTable }) {
  const checkpointed = table.rows.filter(({ checkpoint }) => checkpoint);
  const row = (value: Partial<RegistryRow>) => [<Value key={JSON.stringify(value)} host={host} row={value} />];
  return (
    <>
      {checkpointed.length > 0 && <h3>Checkpointed registry values</h3>}
      <List items={checkpointed} limit={4} row={row} />
      <Disclosure summary={checkpointed.length ? "Other registry values" : "Registry values"}>
        <List items={[{}, ...table.rows.slice(checkpointed.length)]} row={row} />
        <Notes lines={[table.count > table.rows.length && "Use the filter below to find further values."]} />
      </Disclosure>
    </>
  );
}

/** A form that sets one value. With an empty `row`, it also asks for the key and the value's name. */
function Value({ host, row }: { host: string; row: Partial<RegistryRow> }) {
  const { key, name, data = { kind: "dword", value: 0 }, checkpoint = "" } = row;
  const onSubmit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const [path, value, text] = [key ?? form.get("key"), name ?? form.get("value"), String(form.get("data")).trim()];
    // A string stays a string, and so does any other input that does not look like a TOML value.
    const toml = data.kind !== "string" && /^(\d+$|0x[\da-f]+$|["'[]|{.*=)/i.test(text) ? text : quote(text);
    const keys = `set_registry = { on = ${quote(host)}, key = ${quote(String(path))}, value = ${quote(String(value))}, data = ${toml} }`;
    editedKey.value = checkpoint;
    act(`${host}: Set ${value} to ${toml}`, { kind: "step", keys, at: time.value });
  };
  return (
    <form class="tools" onSubmit={onSubmit}>
      {key === undefined ? (
        <>
          <input name="key" required aria-label="Key" placeholder="Software\Example" size={16} />
          <input name="value" aria-label="Value name" placeholder="Value name" size={10} />
        </>
      ) : (
        <span class="value">
          {key === checkpoint ? <Name name={key} /> : key} <b>{name || "(default)"}</b> = {row.text}
        </span>
      )}
      <button type="submit" aria-label={`Set ${name ?? "the value"} to`}>
        Set to
      </button>
      <input name="data" required aria-label="New data" size={10} defaultValue={proposal(data)} />
    </form>
  );
}

const quote = (text: string) => (/^[^']*\\[^']*$/.test(text) ? `'${text}'` : JSON.stringify(text));

/** Returns data of the same type that is easy to tell from the old data. */
function proposal(data: RegistryData) {
  switch (data.kind) {
    case "dword":
      return String((data.value + 1000) % 2 ** 32);
    case "binary": {
      const bytes = data.value.map((byte) => byte.toString(16).padStart(2, "0"));
      return `{ hex = "${bytes.join(" ")} ff" }`;
    }
    case "multi_string":
      return '["edited"]';
    default:
      return "edited";
  }
}
