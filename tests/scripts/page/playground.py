"""Opens the playground from a file, and compares its digests with those of the program.

    playground.py PLAYGROUND.HTML
"""

import pathlib
import re
import sys

from driver import View, digest_of, expect

view = View(pathlib.Path(sys.argv[1]).resolve().as_uri())
for name in ["cluster/failover", "client/lmhosts", "dhcp/server-dies", "retire/switch-off", "browser/master-dies", "wins/primary-failover"]:
    view.open_example(f"{name}.toml")
    assert view.digest() == digest_of(f"scenarios/{name}.toml"), name
    view.button("Examples").click()

view.open_example("basics/two-hosts.toml")
view.tab("Explore")
view.page.get_by_label("seeds 1 to").fill("100000")
view.button("Sweep").click()
view.button("seed 1").wait_for()
view.button("Cancel").click()
view.page.get_by_label("seeds 1 to").fill("3")
for job in ["Sweep", "Search", "Shrink"]:
    if job == "Shrink":
        view.act("files", "Crash")
        view.panel.get_by_text("Why?").first.click()
        expect(view.panel.locator(".why")).to_contain_text("crash")
        view.tab("Explore")
    view.button(job).click()
    expect(view.panel.locator(".job")).to_contain_text(re.compile(f"of {job.lower()} .*Finished"))
with view.page.expect_download() as download:
    view.button("Download").click()
assert view.digest() == digest_of(download.value.path())
view.close()
print("the playground's digests equal those of the program")
