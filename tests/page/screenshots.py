"""Takes the pictures of `winstorm view` for the README and the book. Run it with `cargo xtask screenshots`."""

from driver import served

with served("scenarios/wins/primary-failover.toml") as view:
    view.enter("Time", "09:10")
    view.node("link leased-line").click()
    view.page.get_by_label("A fault lasts").select_option("1 hour")
    view.act("link leased-line", "Cut the link")
    view.enter("Time", "09:25")
    for _ in range(2):
        view.button("Zoom in in time").click()
    view.page.mouse.move(0, 0)
    view.page.screenshot(path="docs/images/view.png")

with served() as view:
    view.open_example("cluster/offline-edit-lost")
    view.act("group stock", "Take offline")
    view.act("node-1", "Set Limit to")
    view.act("group stock", "Bring online")
    view.page.screenshot(path="docs/images/tutorial-view.png")
