"""Prints the table of results/view/README.md: how soon the page of `winstorm view` responds."""

import statistics
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.append("tests/page")
from driver import factory, served

ROUNDS = 5

# Clicks a button, or moves the slider to `share`, and returns the seconds until `text` is drawn and nothing is pending.
TIMED = """async (element, { share, events, text }) => {
  const drawn = () => new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
  const start = performance.now();
  if (events) element.value = element.max * share;
  for (const name of events ?? ["click"]) element.dispatchEvent(new Event(name));
  const isDone = () => document.querySelector("#panel").textContent.includes(text) && !document.querySelector("[aria-busy=true]");
  do await new Promise((done) => setTimeout(done, 2));
  while (text && !isDone());
  await drawn();
  return (performance.now() - start) / 1000;
}"""


def measure(title, file, server):
    clicks, tables = [], []
    with served(file) as view:
        slider = view.page.get_by_role("slider")
        seek = lambda share, events, text: slider.evaluate(TIMED, {"share": share, "events": events, "text": text})
        frames = [seek(n / 50, ["input"], "") for n in range(50)]
        seek(0.5, ["input", "change"], "")
        for n in range(ROUNDS):
            view.node(server).click()
            view.settle()
            tables.append(seek(1, ["input", "change"], "Tables at"))
            # Each round acts at another time, so that the run is not among the recent ones.
            seek(0.4 + n / 50, ["input", "change"], "Tables at")
            clicks.append(view.button("Cut power").evaluate(TIMED, {"text": "Who lost which names"}))
            view.button("Undo").click()
            view.settle()
    print(f"| {title} |", *(f"{statistics.median(it):.3f} ({max(it):.3f}) |" for it in [clicks, tables, frames]), flush=True)


print("| scenario | click to changes | tables at the end of the run | one move of the slider |\n|---|---|---|---|")
with tempfile.TemporaryDirectory() as folder:
    measure("the factory of `docs/retire`, 24 hosts", factory(folder), "wins-b")
measure("`cluster/failover`", "scenarios/cluster/failover.toml", "node-1")
measure("`wins/primary-failover`, 216 hosts (the main job)", "scenarios/wins/primary-failover.toml", "wins-b")
measure("`storms/power-return`, 5,000 hosts", "scenarios/storms/power-return.toml", "wins-e")
