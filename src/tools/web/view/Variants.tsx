// Names the variant of the scenario that is open, and offers the others.
import type { VariedSetting } from "./api";
import type { Version } from "./files/history.ts";
import { type ShownRun, showError, workspace } from "./scenario";
import { useAnswer } from "./widgets";

interface Props {
  base: Version;
  /** The overrides with which `base` is open. */
  picks: string[];
  seed: string;
}

export function Variants({ run: { version, varied, outcome } }: { run: ShownRun }) {
  const { variant } = version;
  if (variant)
    return (
      <>
        <MenusOfBase base={variant.base} picks={variant.picks} seed={outcome.seed} />
        {variant.text !== version.text && <span class="soft">with your edits</span>}
      </>
    );
  return <Menus base={version} picks={[]} seed={outcome.seed} varied={varied} />;
}

/** The text of a variant has no `vary` table, so the choices are those of its base. */
function MenusOfBase(props: Props) {
  const { answer = [] } = useAnswer("variants", { source: workspace.sourceOf(props.base) });
  return <Menus {...props} varied={answer} />;
}

function Menus({ base, picks, seed, varied }: Props & { varied: VariedSetting[] }) {
  const isOf = (setting: VariedSetting, pick: string) => setting.variants.some((variant) => variant.pick === pick);
  const choose = (setting: VariedSetting, pick: string) => {
    // A sweep may have set the path to a value that the `vary` table does not list.
    const kept = picks.filter((old) => !isOf(setting, old) && !old.startsWith(`${setting.name}=`));
    workspace.chooseVariant(base, { picks: pick ? [...kept, pick] : kept, seed }).catch(showError);
  };
  const others = picks.filter((pick) => !varied.some((setting) => isOf(setting, pick)));
  return (
    <span class="variants">
      {varied.map((setting) => (
        <label key={setting.name}>
          {setting.name}{" "}
          <select
            value={picks.find((pick) => isOf(setting, pick)) ?? ""}
            onChange={(event) => choose(setting, event.currentTarget.value)}
          >
            <option value="">none chosen</option>
            {setting.variants.map(({ name, pick }) => (
              <option key={pick} value={pick}>
                {name}
              </option>
            ))}
          </select>
        </label>
      ))}
      {others.length > 0 && <code>{others.join(", ")}</code>}
    </span>
  );
}
