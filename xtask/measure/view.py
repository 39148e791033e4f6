"""Measures how soon the page of `winstorm view` responds. Run it with `cargo xtask measure view`."""

import statistics
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.append("tests/scripts/page")
import networks
from driver import factory, served

ROUNDS = 7

# Clicks a button, or moves the slider to `share`. `window.seconds` becomes the time until `text` is drawn and nothing is pending.
START = """(element, { share, events, text }) => {
  const drawn = () => new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
  const isDone = () => document.querySelector("#panel").textContent.includes(text) && !document.querySelector("[aria-busy=true]");
  window.seconds = (async () => {
    await new Promise((done) => setTimeout(done, 100 - (Date.now() % 100)));
    const start = performance.now();
    if (events) element.value = element.max * share;
    for (const name of events ?? ["click"]) element.dispatchEvent(new Event(name));
    do await new Promise((done) => setTimeout(done, 2));
    while (text && !isDone());
    await drawn();
    return (performance.now() - start) / 1000;
  })();
}"""


def timed(view, element, **options):
    """Acts on `element`, and returns the seconds that the page took."""
    element.element_handle().evaluate(START, options)
    return view.page.evaluate("() => window.seconds")


def cell(seconds):
    """Formats the median and the maximum."""
    return f"{statistics.median(seconds):.3f} ({max(seconds):.3f})"


def measure(title, file, server):
    clicks, tables = [], []
    with served(file) as view:
        view.settle()
        # A page that opens on the whole run shows every host, so zoom in on the server.
        if view.button("Whole run").count():
            view.page.get_by_role("slider").press("0")
            view.page.locator(".node").first.focus()
            while not view.node(server).count():
                view.button("Zoom in on the map").click()
        def seek(share, events, text):
            return timed(view, view.page.get_by_role("slider"), share=share, events=events, text=text)
        frames = [seek(step / 50, ["input"], "") for step in range(50)]
        seek(0.5, ["input", "change"], "")
        for number in range(ROUNDS):
            view.node(server).dispatch_event("click")
            view.settle()
            tables.append(seek(1, ["input", "change"], "Tables at"))
            # Each round acts at another time, so that the run is not among the recent ones.
            seek(0.4 + number / 50, ["input", "change"], "Tables at")
            clicks.append(timed(view, view.button("Cut power"), text="Who lost which names"))
            view.button("Undo").click()
            view.settle()
    print(f"| {title} |", *(f"{cell(seconds)} |" for seconds in [clicks, tables, frames]), flush=True)


print("| scenario | click to changes | tables at the end of the run | one move of the slider |\n|---|---|---|---|")
with tempfile.TemporaryDirectory() as folder:
    measure("the factory of `docs/guide/retire`, 24 hosts", factory(folder), "wins-b")
    measure("`cluster/failover`", "scenarios/cluster/failover.toml", "node-1")
    measure("`wins/primary-failover`, 216 hosts (the main job)", "scenarios/wins/primary-failover.toml", "wins-b")
    with open(f"{folder}/hub.toml", "w") as hub:
        hub.write(networks.hub(40, failed=31))
    measure("a hub with 40 branches, 247 hosts", hub.name, "wins-7")
    measure("`storms/power-return`, 5,000 hosts", "scenarios/storms/power-return.toml", "wins-e")
