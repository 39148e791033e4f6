"""End-to-end tests of `winstorm view`. Screenshots go to out/pages/shots."""

import math
import pathlib
import re
import subprocess
import tempfile
import time
import unittest

import networks
from driver import PATIENCE, WINSTORM, digest_of, expect, factory, photograph, served
from files import FileTests  # noqa: F401 (unittest runs the tests that this module imports)

TWO_HOSTS = pathlib.Path("scenarios/basics/two-hosts.toml").read_text()
ROOMS = pathlib.Path("tests/suite/data/rooms.toml").read_text()
TWO_SITES = """title = "two sites"
duration = "1h"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24", island = "10.3.0.0/24" }
link.wan = { joins = ["north", "south"], delay = "20ms" }
host.wins = { on = "north", wins = true }
host.files = { on = "north", boot = "1min", nbt.servers = ["wins"] }
host."pc-{1..6}" = { on = "south", boot = "1min", nbt.servers = ["wins"] }
workload.day.lookups = { hosts = "pc-*", names = "files", every = "1min", from = "5min" }
"""

# Returns the labels that are shortened or cut off, or less than 11 pixels high on screen.
ILLEGIBLE = """(labels) => labels
  .filter((label) => label.textContent.includes("…") || label.scrollWidth > label.clientWidth
    || label.getBoundingClientRect().height < 11)
  .map((label) => label.textContent)"""

# Returns the texts of the synopsis, the map and the timeline that have an ellipsis, that a box around them
# cuts off, or in which a line ends within a word. The map and the timeline as a whole may be scrolled.
CLIPPED = """() => [...document.querySelectorAll(".synopsis, .node, .lane")].flatMap((part) => {
  const found = [], range = document.createRange();
  const walker = document.createTreeWalker(part, NodeFilter.SHOW_TEXT);
  for (let text; (text = walker.nextNode()); ) {
    if (!text.parentElement.checkVisibility()) continue;
    const edges = [];
    for (let box = text.parentElement; part.contains(box); box = box.parentElement)
      if (getComputedStyle(box).overflow !== "visible") edges.push(box.getBoundingClientRect());
    const isCut = (word) => {
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      const { left, right, top, bottom, height } = range.getBoundingClientRect();
      // A font's box is higher than its letters.
      return range.getClientRects().length > 1 || edges.some((edge) => left < edge.left - 0.5
        || right > edge.right + 0.5 || top + height / 6 < edge.top || bottom - height / 6 > edge.bottom);
    };
    if (text.data.includes("…") || [...text.data.matchAll(/[^\\s-]+/g)].some(isCut)) found.push(text.data);
  }
  return found;
})"""


def middle(box):
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def common_area(a, b):
    """Returns the area that two bounding boxes share, in whole square pixels."""
    width = min(a["x"] + a["width"], b["x"] + b["width"]) - max(a["x"], b["x"])
    height = min(a["y"] + a["height"], b["y"] + b["height"]) - max(a["y"], b["y"])
    return round(max(width, 0) * max(height, 0))


def wait_until_idle(process):
    """Waits until `process` uses no processor time for half a second."""
    def ticks():
        return pathlib.Path(f"/proc/{process.pid}/stat").read_text().split()[13:15]
    for _ in range(PATIENCE // 500):
        before = ticks()
        time.sleep(0.5)
        if ticks() == before:
            return
    raise AssertionError("the server is still working")


class Tests(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "office.toml"
        self.file.write_text(TWO_HOSTS)

    def view(self, *arguments):
        return self.enterContext(served(*arguments))

    def test_who_loses_what_if_a_server_of_the_factory_goes(self):
        view = self.view(factory(self.folder))
        place = view.node("wins-b").bounding_box()
        view.act("wins-b", "Cut power")
        loss = view.panel.locator(".loss", has_text="press-1").first
        expect(loss).to_contain_text(re.compile("cannot resolve.*LABEL_PRINTER<20>"))
        expect(view.panel).to_contain_text("The scenario estimates")
        expect(view.panel.locator("tr", has_text="Failed lookups").first).to_contain_text("worse")
        expect(view.node("wins-b")).to_contain_text("✕ off")
        self.assertEqual(view.node("wins-b").bounding_box(), place)
        photograph(view, "factory")
        loss.get_by_text("Why?").click()
        expect(view.panel.locator(".why p b").first).to_contain_text("wins-b")
        moment = view.panel.locator(".why td time").first
        moment.click()
        expect(view.page.get_by_label("Time", exact=True)).to_have_value(re.compile(moment.inner_text()))
        photograph(view, "why")
        view.button("HISTORIAN<20>").click()
        expect(view.panel.locator(".history tr", has_text="wins-b").first).to_contain_text("the host is off")
        photograph(view, "name")

    def test_an_offline_registry_edit_is_lost_without_typing(self):
        view = self.view()
        view.button("a registry edit made while the resource is offline is lost").click()
        view.settle()
        view.enter("Time", "00:06")
        expect(view.node("node-1")).to_contain_text(re.compile("◆.*stock"))
        view.act("group stock", "Take offline")
        view.act("node-1", "Set Limit to")
        def state(place):
            return view.panel.locator(".history tr", has_text=place).first.locator("td").nth(2)
        expect(state("node-1")).to_have_text("1001")
        expect(state("quorum disk")).to_have_text("1")
        view.act("group stock", "Bring online")
        expect(state("node-1")).to_have_text("1")
        expect(view.panel.locator(".history")).to_contain_text("node-1 loses Limit = 1001")
        photograph(view, "cluster")
        view.act("group stock", "Move to node-2")
        expect(view.node("group stock")).to_contain_text("⇄ on node-2")
        view.act("cable node-1", "Pull the cable")
        expect(view.node("cable node-1")).to_contain_text("↯")
        expect(view.node("cable node-2")).not_to_contain_text("↯")
        view.act("disk quorum", "Fail")
        expect(view.node("disk quorum")).to_contain_text("↯")

    def test_edit_error_undo_and_save(self):
        view = self.view(self.file, "--seed", "7")
        first = view.digest()
        view.act("files", "Crash")
        expect(view.panel).to_contain_text("Verdict: PASS → FAIL")
        second = view.digest()
        view.tab("Edit")
        view.page.get_by_label("Scenario text").press("Control+End")
        view.page.keyboard.insert_text('lsats = "1min"')
        expect(view.page.locator(".cm-lintRange-error")).to_have_text("lsats")
        expect(view.status).to_contain_text("1 error. The page shows the last good run")
        photograph(view, "edit")
        self.assertEqual(view.digest(), second)
        for button, digest in [("Undo", second), ("Undo", first), ("Redo", second)]:
            view.button(button).click()
            self.assertEqual(view.digest(), digest)
        self.assertEqual(self.file.read_text(), TWO_HOSTS)
        view.button("Save").click()
        expect(view.status).to_have_text(re.compile("^Saved"))
        self.assertTrue(self.file.read_text().startswith(TWO_HOSTS.replace("title =", "seed = 7\ntitle =")))
        self.assertEqual(digest_of(self.file), second)

    def test_a_changed_file_is_reloaded_and_never_overwritten(self):
        self.file.write_text("title = ")
        view = self.view(self.file)
        expect(view.panel).to_contain_text("error line 1")
        self.file.write_text(TWO_HOSTS)
        view.act("files", "Pause")
        self.file.write_text(TWO_HOSTS + "# theirs\n")
        expect(view.status).to_contain_text("has changed on disk")
        view.button("Save").click()
        expect(view.status).to_contain_text("was not saved")
        view.page.once("dialog", lambda it: it.accept("mine.toml"))
        view.button("Save as…").click()
        expect(view.status).to_contain_text("Saved mine.toml")
        self.assertEqual(self.file.read_text(), TWO_HOSTS + "# theirs\n")
        self.assertEqual(digest_of(self.folder / "mine.toml"), view.digest())

    def test_the_slider_needs_no_request_and_states_have_symbols(self):
        view = self.view("scenarios/wins/primary-failover.toml")
        view.node("wins-b").click()
        expect(view.panel).to_contain_text("Tables at")
        view.button("Whole run").click()
        slider, sent = view.page.get_by_role("slider").bounding_box(), len(view.requests)
        def move(hour):
            return view.page.mouse.move(slider["x"] + 8 + (slider["width"] - 16) * hour / 24, slider["y"] + 9, steps=10)
        move(3)
        view.page.mouse.down()
        move(9.3)
        expect(view.node("wins-a")).to_contain_text("✕ off")
        expect(view.node("wins-b")).to_contain_text("✓ serving")
        expect(view.node("client-n{1..100}")).to_contain_text(re.compile(r"⇄ \d\d"))
        self.assertEqual(view.requests[sent:], [])
        view.page.mouse.up()
        expect(view.panel).to_contain_text("Tables at 09:")
        expect(view.page.locator(".flow")).to_have_count(2)
        photograph(view, "tables")
        view.enter("Time", "00:10")
        expect(view.node("wins-b")).to_contain_text("≠")
        view.button("Examples").click()
        photograph(view, "examples")
        view.open_example("browser/master-dies")
        view.enter("Time", "00:50")
        expect(view.page.locator(".map")).to_contain_text(re.compile("★[^★]*master browser"))

    def test_playback_and_dropping_a_packet_by_keyboard(self):
        view = self.view(self.file)
        keyboard, caption = view.page.keyboard, view.page.locator(".caption")

        def activate(locator):
            locator.wait_for()
            for _ in range(100):
                if locator.evaluate("(it) => it === document.activeElement"):
                    return keyboard.press("Enter")
                keyboard.press("Tab")
            self.fail(f"Tab does not reach {locator}")

        activate(view.node("client"))
        for key in ["t", "0", "Home", "PageUp", "."]:
            keyboard.press(key)
        expect(caption).to_contain_text(re.compile("skipped .* of idle time client looks up FILES"))
        keyboard.press(".")
        keyboard.press(".")
        expect(caption).to_contain_text("positive response")
        keyboard.type(",m")
        activate(view.button("query"))
        expect(view.panel.locator(".fields table")).to_contain_text("FILES<20>")
        photograph(view, "packet")
        activate(view.button("Drop this message"))
        expect(view.panel).to_contain_text("client waited more than 1 s for FILES<20>")
        keyboard.press("Control+z")
        expect(view.panel).to_contain_text("client no longer waited for FILES<20>")
        keyboard.press("p")
        expect(view.status).to_contain_text("no later event")

    def test_a_sweep_a_search_and_shrinking_open_as_runs(self):
        view = self.view("scenarios/swarms/names.toml")
        for job, result in [("Sweep", "FAIL"), ("Shrink", "FAIL")]:
            before = view.digest()
            view.tab("Explore")
            view.page.get_by_label("seeds 1 to").fill("20")
            view.button(job).click()
            expect(view.panel.locator(".job")).to_contain_text(re.compile(f"of {job.lower()} .*Finished"))
            photograph(view, job.lower())
            view.panel.locator(".job td", has_text=result).first.get_by_role("button").click()
            expect(view.page.locator("#digest")).not_to_have_text(before)
            expect(view.verdict).to_have_text("FAIL")
        expect(view.page.locator("header")).to_contain_text("-shrink-2.toml (unsaved)")
        view = self.view(self.file)
        view.tab("Explore")
        view.button("Find single points of failure").click()
        view.button("wins (WINS server): survives").click()
        expect(view.page.locator(".mark.is-fault")).to_contain_text("wins loses power")

    def test_canceling_a_new_request_and_closing_the_tab_stop_the_work(self):
        view = self.view("scenarios/wins/primary-failover.toml")
        view.tab("Explore")
        view.page.get_by_label("seeds 1 to").fill("100000")
        view.button("Sweep").click()
        view.button("seed 1").wait_for()
        view.button("Cancel").click()
        expect(view.panel).to_contain_text(re.compile("Canceled.*seed 1"))
        wait_until_idle(view.server)

        short = pathlib.Path("scenarios/cluster/offline-edit-lost.toml").read_text()
        self.file.write_text(short)
        view = self.view(self.file)
        view.settle()
        self.file.write_text(short.replace('"30min"', '"1000d"'))
        expect(view.status).to_contain_text("Running")
        view.button("Undo").click()
        wait_until_idle(view.server)
        view.button("Redo").click()
        expect(view.status).to_contain_text("Running")
        view.page.close()
        wait_until_idle(view.server)

    def test_an_old_result_does_not_replace_newer_text(self):
        view = self.view(self.file)
        view.tab("Explore")
        view.button("Sweep").click()
        view.page.locator('.point[aria-label^="seed 2:"]').click()
        expect(view.page.locator("header")).to_contain_text("office.toml (unsaved)")
        view.act("files", "Crash")
        view.tab("Explore")
        view.page.locator('.point[aria-label^="seed 3:"]').click()
        expect(view.page.locator("header")).to_contain_text("office-sweep-1.toml")
        view.button("Save").click()
        expect(view.status).to_contain_text("Saved")
        self.assertEqual(self.file.read_text(), TWO_HOSTS)
        may_close = view.page.evaluate("() => dispatchEvent(new Event('beforeunload', { cancelable: true }))")
        self.assertFalse(may_close, "the crash in office.toml is not saved")

    def test_a_longer_run_shows_expired_leases_and_a_plan_opens(self):
        view = self.view(factory(self.folder))
        view.act("dc-1", "Cut power")
        view.button("Run twice as long").click()
        expect(view.panel).to_contain_text("client-{1..12}, panel-{1..3} cannot resolve")
        for _ in range(2):
            view.button("Undo").click()
        expect(view.page.get_by_label("Time", exact=True)).to_have_value("02:00:00.000")
        view.digest()
        view.page.get_by_label("plan").select_option("without-wins-b")
        expect(view.panel).to_contain_text("press-1 cannot resolve")

    def test_replication_partners_have_their_own_graph(self):
        view = self.view("scenarios/wins/topologies/hub.toml")
        expect(view.node("subnet site-4")).to_be_in_viewport()
        photograph(view, "sites")
        view.button("WINS replication partners").click()
        expect(view.page.locator(".node")).to_have_count(5)
        expect(view.page.locator(".flow")).to_have_count(8)
        photograph(view, "replication")

    def test_markup_in_names_is_shown_as_text(self):
        text = TWO_HOSTS.replace("two hosts", "<s>two").replace("the client finds", "<s>finds")
        self.file.write_text(text + '[[fault]]\nlabel = "<s>cut"\nat = "4min"\ncrash = "files"\n')
        view = self.view(self.file)
        view.node("wins").click()
        for tab in ["Inspect", "Result", "Explore", "Edit"]:
            view.tab(tab)
            view.settle()
            expect(view.page.locator("s")).to_have_count(0)
        expect(view.page.locator("h1")).to_contain_text("<s>two")

    def test_5000_hosts_fold_into_a_small_page(self):
        view = self.view("scenarios/storms/power-return.toml")
        view.node("east-{1..2500}").click()
        view.page.get_by_label("Find a host").fill("2499")
        view.button("east-2499").click()
        view.button("Cut power").click()
        expect(view.panel.locator("h2")).to_contain_text("east-2499: Cut power")
        view.button("Whole run").click()
        view.page.get_by_role("slider").press("End")
        expect(view.node("east-{1..2500}")).to_contain_text("✕ 1 off")
        self.assertLess(view.page.locator("*").count(), 2000)
        photograph(view, "storm")

    def test_a_host_stays_marked_while_it_lacks_a_name_and_the_plan_is_named(self):
        view = self.view(factory(self.folder), "--set", "vary.plan=switch-off")
        plan = view.page.get_by_label("plan")
        expect(plan).to_have_value("vary.plan=switch-off")
        expect(view.page.locator(".synopsis")).to_contain_text(re.compile("21 hosts .* to the end of the run"))
        for moment in ["02:45", "03:30", "03:31", "04:10", "04:40"]:
            view.enter("Time", moment)
            expect(view.time()).to_have_value(f"{moment}:00.000")
            counts = re.findall(r"! (\d*) ?cannot resolve", view.page.inner_text(".world"))
            self.assertEqual(sum(int(count or 1) for count in counts), 21, moment)
        photograph(view, "switch-off")
        plan.select_option("without-wins-b")
        expect(view.page.locator(".synopsis")).to_contain_text("WINS stopped on wins-b")
        expect(view.page).to_have_url(re.compile("without-wins-b"))
        view.page.on("dialog", lambda dialog: dialog.accept())
        view.page.reload()
        expect(plan).to_have_value("vary.plan=without-wins-b")
        plan.select_option("")
        expect(view.page.locator(".synopsis")).to_contain_text("No fault in this run")

    def test_a_hub_of_40_is_a_whole_star_with_its_damage_in_sight(self):
        self.file.write_text(networks.hub(40, failed=31))
        view = self.view(self.file)
        view.settle()
        window, sites = view.page.locator(".viewport").bounding_box(), view.page.locator(".node.is-subnet")
        boxes = [site.bounding_box() for site in sites.all()]
        self.assertEqual(len(boxes), 41)
        for index, box in enumerate(boxes):
            self.assertEqual(common_area(box, window), common_area(box, box))
            self.assertFalse(any(common_area(box, other) for other in boxes[:index]))
        self.assertEqual(sites.locator("b").evaluate_all(ILLEGIBLE), [])
        self.assertLess(math.dist(middle(boxes[0]), middle(window)), window["height"] / 8)
        expect(view.page.locator(".node.faulty")).to_have_text(re.compile("branch-31"))
        expect(view.page.locator(".flow")).to_have_count(0)
        expect(view.page.locator(".legend span")).to_have_text(["↯ fault", "! problem", "✓ serving", "● link"])
        photograph(view, "hub")

        view.act("link line-7", "Cut the link")
        self.assertEqual([site.bounding_box() for site in sites.all()], boxes)
        view.page.mouse.move(*middle(boxes[31]))
        for _ in range(3):
            view.page.mouse.wheel(0, -200)
        expect(view.node("wins-31")).to_be_in_viewport()
        before = view.node("wins-31").bounding_box()
        view.drag(*middle(before), -100, 50)
        self.assertAlmostEqual(view.node("wins-31").bounding_box()["x"], before["x"] - 100, delta=1)
        expect(view.node("wins-31")).to_have_attribute("aria-pressed", "false")

    def test_200_sites_open_on_the_damage_and_the_keyboard_reaches_the_others(self):
        self.file.write_text(networks.hub(199, failed=131).replace('"4h"', '"3h"'))
        view = self.view(self.file)
        expect(view.node("wins-131")).to_be_in_viewport()
        expect(view.node("wins-40")).not_to_be_in_viewport()
        view.node("wins-40").focus()
        expect(view.node("wins-40")).to_be_in_viewport()
        view.page.keyboard.press("0")
        expect(view.page.locator(".node.is-subnet")).to_have_count(200)
        expect(view.page.locator(".node.faulty")).to_be_in_viewport()
        photograph(view, "200-sites")
        view.button("Damage").click()
        expect(view.node("wins-131")).to_be_in_viewport()

    def test_a_site_that_is_cut_off_shows_its_cut_its_split_brain_and_its_victims(self):
        cut = 'partition = ["main", ["annex", "office", "internet"]]'
        self.file.write_text(f'{ROOMS}[[fault]]\nat = "00:10"\nlasts = "10min"\n{cut}\n')
        view = self.view(self.file)
        view.settle()
        # The sites are in the order of their names.
        site = view.page.locator(".frame.is-site").last.bounding_box()
        node = view.node("db-1").bounding_box()
        self.assertEqual(common_area(site, node), common_area(node, node))
        self.assertEqual([cut.bounding_box() for cut in view.page.locator(".world .cut").all()], [site])
        self.assertEqual(view.page.locator(".node b").evaluate_all(ILLEGIBLE), [])
        expect(view.page.locator("h1")).to_contain_text("Split brain at 00:10:36")
        expect(view.page.locator(".node.split-brain")).to_contain_text("db-1 and db-2")
        expect(view.node("cloud")).to_contain_text("witness with a vote")
        expect(view.page.locator(".synopsis")).to_contain_text("Host pc in subnet office")
        expect(view.panel.locator("time").first).to_have_text("00:10:00")
        photograph(view, "split-brain")
        view.enter("Time", "00:25")
        expect(view.page.locator(".world .cut, .map .split-brain")).to_have_count(0)
        view.act("site annex", "Cut power")
        expect(view.node("db-2")).to_contain_text("✕ off")

    def test_a_row_of_the_survival_table_opens_on_its_failure(self):
        self.file.write_text(ROOMS)
        subprocess.run([WINSTORM, "survive", self.file, "--out", self.folder / "out"], capture_output=True)
        [row] = [row for row in self.folder.glob("out/rows/*.toml") if '= "office-router"' in row.read_text()]
        from_file, clicked = self.view(row), self.view(self.file)
        clicked.tab("Explore")
        clicked.button("Find single points of failure").click()
        clicked.page.get_by_role("button", name="router office-router").first.click()
        for view in [from_file, clicked]:
            expect(view.page.locator(".synopsis")).to_contain_text(re.compile("office-router.*Host pc"))
            expect(view.node("link office-main")).to_contain_text("↯")

    def test_a_cut_link_is_repaired_or_deleted_on_the_map(self):
        self.file.write_text(TWO_SITES)
        view = self.view(self.file)
        expect(view.page.locator(".synopsis")).to_contain_text("No fault in this run")
        view.enter("Time", "00:20")
        view.act("link wan", "Cut the link")
        view.enter("Time", "00:35")
        view.node("link wan").click()
        view.button("Lose 20 % of packets").wait_for()
        expect(view.button("Cut the link")).to_have_count(0)
        photograph(view, "repair")
        view.button("End now").click()
        expect(view.node("link wan")).not_to_contain_text("↯")
        self.assertIn('at = "00:20"\nlasts = "15min"\nlink_down = "wan"', view.text())
        view.node("link wan").click()
        view.button("Delete").click()
        expect(view.page.locator(".mark.is-fault")).to_have_count(0)
        self.assertEqual(view.text(), TWO_SITES)
        view.button("Undo").click()
        self.assertIn('lasts = "15min"', view.text())

    def test_the_main_scenario_opens_on_its_outage_and_the_timeline_zooms(self):
        view = self.view("scenarios/wins/primary-failover.toml")
        expect(view.page.locator(".synopsis strong")).to_have_text(["4.6 s"])
        expect(view.page.locator(".synopsis")).to_contain_text(re.compile("wins-a loses power.*200 hosts"))
        expect(view.node("wins-a")).to_contain_text("✕ off")
        expect(view.page.get_by_role("tab")).to_have_count(4)
        outage = view.page.locator(".mark.is-fault")
        self.assertGreater(outage.bounding_box()["width"], 250)
        photograph(view, "main")
        view.button("Whole run").click()
        narrow = outage.bounding_box()
        self.assertLess(narrow["width"], 20)
        view.page.mouse.move(narrow["x"], narrow["y"] + 30)
        view.page.mouse.wheel(0, -200)
        expect(view.page).not_to_have_url(re.compile("from=00:00&"))
        wider = outage.bounding_box()
        self.assertGreater(wider["width"], narrow["width"] * 1.5)
        self.assertAlmostEqual(wider["x"], narrow["x"], delta=2)
        moment = view.time().input_value()
        view.drag(wider["x"], wider["y"] + 30, 80)
        self.assertAlmostEqual(outage.bounding_box()["x"], wider["x"] + 80, delta=2)
        expect(view.time()).to_have_value(moment)
        outage.click()
        expect(view.time()).to_have_value("09:00:00.000")
        self.assertGreater(outage.bounding_box()["width"], 400)

        view.node("wins-b").click()
        outage.click()
        view.enter("Time", "09:12")
        expect(view.page).to_have_url(re.compile("time=09:12&.*wins-b"))
        framed = outage.bounding_box()
        view.page.reload()
        expect(view.time()).to_have_value("09:12:00.000")
        expect(view.panel.locator("h2")).to_have_text("wins-b")
        expect(outage).to_have_attribute("aria-pressed", "true")
        self.assertEqual(outage.bounding_box(), framed)

    def test_labels_are_whole(self):
        templates = sorted(pathlib.Path("src/cli/templates").glob("*.toml"))
        self.assertGreaterEqual(len(templates), 12)
        for file in [*templates, "scenarios/wins/primary-failover.toml"]:
            with self.subTest(file), served(file) as view:
                view.settle()
                self.assertEqual(view.page.evaluate(CLIPPED), [])
                view.button("Whole run").dispatch_event("click")
                self.assertEqual(view.page.evaluate(CLIPPED), [])

    def test_labels_are_whole_after_a_second_fault_and_keep_their_meaning(self):
        view = self.view("scenarios/wins/primary-failover.toml")
        view.settle()
        view.enter("Time", "09:10")
        view.node("link leased-line").click()
        view.page.get_by_label("A fault lasts").select_option("10 minutes")
        view.act("link leased-line", "Cut the link")
        view.enter("Time", "09:18")
        expect(view.time()).to_have_value("09:18:00.000")
        self.assertEqual(view.page.evaluate(CLIPPED), [])
        clients = view.node("client-n{1..100}")
        expect(clients).to_contain_text(re.compile(r"! \d+ cannot resolve.*⇄ \d+ failed over"))
        expect(clients).to_have_attribute("title", re.compile("failed over to wins-b"))
        self.assertGreater(view.page.locator(".lane i[title$='! cannot resolve a name']").count(), 0)
        self.assertLess(view.page.locator(".synopsis").bounding_box()["height"], 900 / 5)
        photograph(view, "two-faults")

    def test_a_fault_is_dragged_and_each_drag_is_an_edit_of_the_text(self):
        fault = '\n[[fault]]\nat = "{}" # kept\nlasts = "{}"\nlink_down = "wan"\n'.format
        self.file.write_text(TWO_SITES + fault("00:20", "10min"))
        view = self.view(self.file)
        view.button("Whole run").click()
        bar, minute = view.page.locator(".mark.is-fault"), view.page.locator(".cursor").bounding_box()["width"] / 60

        def drag(share, minutes, at, lasts):
            box = bar.bounding_box()
            view.drag(box["x"] + 2 + (box["width"] - 4) * share, middle(box)[1], minutes * minute)
            expect(view.page.locator(".synopsis")).to_contain_text(re.compile(f"from {at}:00 .*{lasts[:-3]} min"))
            self.assertEqual(view.text(), TWO_SITES + fault(at, lasts))

        drag(0.5, 10, "00:30", "10min")
        drag(1, 5, "00:30", "15min")
        drag(0, -5, "00:25", "20min")
        drag(0.5, 40, "00:40", "20min")
        expect(view.status).to_contain_text("The run ends at 01:00")
        view.page.keyboard.press("Control+z")
        self.assertEqual(view.text(), TWO_SITES + fault("00:25", "20min"))
        view.panel.focus()
        for key in ["f", "Enter"]:
            view.page.keyboard.press(key)
        view.enter("End of the fault", "00:26")
        expect(view.page.locator(".synopsis")).to_contain_text("(1 min)")
        bar.press("Delete")
        expect(bar).to_have_count(0)
        self.assertEqual(view.text(), TWO_SITES)

    def test_a_fault_that_cannot_be_dragged_says_why(self):
        (self.folder / "more.toml").write_text('[[fault]]\nat = "00:20"\nlasts = "10min"\nlink_down = "wan"\n')
        own = '[[fault]]\nbetween = "00:40..00:41"\nlasts = "10min"\ncrash = "files"\n'
        self.file.write_text('include = ["more.toml"]\n' + TWO_SITES + own)
        view = self.view(self.file)
        view.button("Whole run").click()
        for bar, reason in zip(view.page.locator(".mark.is-fault").all(), ["included file .*more.toml", "start is random"], strict=True):
            view.drag(*middle(bar.bounding_box()), 50)
            expect(view.status).to_contain_text(re.compile(f"cannot be dragged, because .*{reason}"))
        expect(view.button("Undo")).to_be_disabled()

    def test_a_sweep_is_a_curve_whose_points_open_their_runs(self):
        self.file.write_text(TWO_SITES + '[[fault]]\nat = "00:20"\nlasts = "10min"\nlink_down = "wan"\n')
        view = self.view(self.file)
        view.tab("Explore")
        expect(view.page.locator("#settings option[value='fault.1.lasts']")).to_have_count(1)
        view.page.get_by_label("Setting").fill("fault.1.lasts")
        expect(view.page.get_by_label("Values")).to_have_value("5min..20min step 5min")
        view.page.get_by_label("seeds 1 to").fill("3")
        view.button("Sweep").click()
        view.page.get_by_label("Metric").select_option(label="Lookups answered correctly")
        expect(view.page.locator(".point")).to_have_count(12)
        expect(view.page.locator(".median")).to_have_count(1)
        def point(lasts):
            return view.page.locator(f'.point[aria-label^="fault.1.lasts={lasts}, seed 2:"]')
        self.assertGreater(point("20min").bounding_box()["y"], point("5min").bounding_box()["y"])
        point("15min").press("Enter")
        expect(view.page.locator(".synopsis")).to_contain_text("from 00:20:00 to 00:35:00")
        expect(view.page.locator("header")).to_contain_text("fault.1.lasts=15min")
        photograph(view, "curve")
        digest = digest_of(self.file, "--seed", "2", "--set", "fault.1.lasts=15min")
        self.assertEqual(view.digest(), digest)
        expect(view.page).to_have_url(re.compile("seed=2"))
        view.page.on("dialog", lambda dialog: dialog.accept())
        view.page.reload()
        self.assertEqual(view.digest(), digest)

    def test_an_error_never_hides_its_own_line(self):
        long = TWO_HOSTS + "# a comment\n" * 200 + '[[fault]]\nat = "4min"\n'
        self.file.write_text(long)
        view = self.view(self.file)
        self.file.write_text(long + 'crash = "files"')
        view.settle()
        view.tab("Edit")
        view.page.get_by_label("Scenario text").press("Control+End")
        view.page.keyboard.press("ArrowLeft")
        view.page.keyboard.type("x")
        expect(view.status).to_contain_text("1 error")
        expect(view.page.locator(".cm-lintRange-error")).to_be_in_viewport(ratio=1)
        photograph(view, "error")
        self.file.write_text(long + 'crash = "nobody"\n' + "# a comment\n" * 200)
        expect(self.view(self.file).page.locator(".cm-lintRange-error")).to_be_in_viewport(ratio=1)

    def test_inserting_several_lines_at_once_changes_no_other_line(self):
        long = TWO_HOSTS + "".join(f"# comment {number}\n" for number in range(400))
        self.file.write_text(long)
        view = self.view(self.file)
        view.text()
        view.page.keyboard.insert_text("# one\n# two\n")
        view.page.keyboard.type("# three")
        view.button("Save").click()
        expect(view.status).to_contain_text("Saved")
        self.assertEqual(self.file.read_text(), long + "# one\n# two\n# three")


unittest.main(verbosity=2, warnings="ignore")
