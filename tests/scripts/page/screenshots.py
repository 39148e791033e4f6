"""Takes the pictures of `winstorm view` and of a survival page. Run it with `cargo xtask screenshots`."""

import subprocess
import tempfile

import networks
from driver import WINSTORM, browser, served


def take(view, selector, above, path):
    """Takes a picture of an element that ends above a row of the timeline, and so cuts no row in half."""
    box = view.page.locator(selector).bounding_box()
    bottom = view.page.locator(".lane", has_text=above).bounding_box()["y"]
    view.page.screenshot(path=path, clip={**box, "height": bottom - box["y"]})


with served("src/cli/templates/failover.toml") as view:
    # The README shows this picture about 850 pixels wide, so a larger window would make its text too small.
    view.page.set_viewport_size({"width": 1120, "height": 760})
    view.page.reload()
    view.settle()
    take(view, "#app", above="WINS answers", path="docs/images/view.png")

with tempfile.NamedTemporaryFile("w", prefix="hub-", suffix=".toml") as hub:
    hub.write(networks.hub(40, failed=31))
    hub.flush()
    with served(hub.name) as view:
        view.settle()
        take(view, ".network", above="records", path="docs/images/view-hub.png")

with served() as view:
    view.open_example("cluster/offline-edit-lost")
    view.enter("Time", "00:06")
    view.act("group stock", "Take offline")
    view.act("node-1", "Set Limit to")
    view.act("group stock", "Bring online")
    view.page.screenshot(path="docs/images/tutorial-view.png")

with tempfile.TemporaryDirectory() as folder:
    scenario = f"{folder}/prod.toml"
    subprocess.run([WINSTORM, "import", "docs/guide/your-cluster/cluster.json", "--out", scenario], check=True)
    subprocess.run([WINSTORM, "survive", scenario, "--depth", "2", "--out", f"{folder}/out"], check=True)
    page = browser().new_page(viewport={"width": 1140, "height": 900})
    page.goto(f"file://{folder}/out/report.html")
    page.screenshot(path="docs/images/survival-page.png")
