"""End-to-end tests of `winstorm view`. Screenshots go to out/pages/shots."""

import pathlib
import re
import tempfile
import time
import unittest

from driver import PATIENCE, digest_of, expect, factory, served

TWO_HOSTS = pathlib.Path("scenarios/basics/two-hosts.toml").read_text()


def photograph(view, name):
    view.settle()
    for width in [800, 1280]:
        view.page.set_viewport_size({"width": width, "height": 800})
        for scheme in ["dark", "light"]:
            view.page.emulate_media(color_scheme=scheme)
            view.page.screenshot(path=f"out/pages/shots/view-{name}-{width}-{scheme}.png", animations="disabled")
        assert view.page.evaluate("() => document.documentElement.scrollWidth") <= width


def wait_until_idle(process):
    """Waits until `process` uses no processor time for half a second."""
    ticks = lambda: pathlib.Path(f"/proc/{process.pid}/stat").read_text().split()[13:15]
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
        expect(view.node("node-1")).to_contain_text(re.compile("◆.*stock"))
        view.act("group stock", "Take offline")
        view.act("node-1", "Set Limit to")
        state = lambda place: view.panel.locator(".history tr", has_text=place).first.locator("td").nth(2)
        expect(state("node-1")).to_have_text("1001")
        expect(state("quorum disk")).to_have_text("1")
        view.act("group stock", "Bring online")
        expect(state("node-1")).to_have_text("1")
        expect(view.panel.locator(".history")).to_contain_text("node-1 loses Limit = 1001")
        photograph(view, "cluster")
        view.act("group stock", "Move to node-2")
        expect(view.node("group stock")).to_contain_text("⇄ on node-2")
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
        slider, sent = view.page.get_by_role("slider").bounding_box(), len(view.requests)
        move = lambda hour: view.page.mouse.move(slider["x"] + 8 + (slider["width"] - 16) * hour / 24, slider["y"] + 9, steps=10)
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
        for key in ["t", "Home", "PageUp", "."]:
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
            view.button(job).click()
            expect(view.panel.locator(".job")).to_contain_text(re.compile(f"of {job.lower()} .*Finished"))
            photograph(view, job.lower())
            view.panel.locator(".job td", has_text=result).first.get_by_role("button").click()
            expect(view.page.locator("#digest")).not_to_have_text(before)
            expect(view.verdict).to_have_text("FAIL")
        expect(view.page.locator("header")).to_contain_text("-shrink-2.toml (unsaved)")
        view = self.view(self.file)
        view.tab("Explore")
        view.button("Search").click()
        view.button("Permanent failure of server wins").click()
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
        view.button("seed 2").click()
        expect(view.page.locator("header")).to_contain_text("office.toml (unsaved)")
        view.act("files", "Crash")
        view.tab("Explore")
        view.button("seed 3").click()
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
        view.panel.get_by_text("Open an alternative").click()
        view.panel.get_by_text("=without-wins-b").click()
        expect(view.panel).to_contain_text("press-1 cannot resolve")

    def test_replication_partners_have_their_own_graph(self):
        view = self.view("scenarios/wins/topologies/hub-and-spoke.toml")
        view.button("Fit to window").click()
        expect(view.node("wins-6")).to_be_in_viewport()
        photograph(view, "sites")
        view.button("Replication").click()
        expect(view.page.locator(".node")).to_have_count(6)
        expect(view.page.locator(".flow")).to_have_count(10)
        photograph(view, "replication")

    def test_markup_in_names_is_shown_as_text(self):
        text = TWO_HOSTS.replace("two hosts", "<s>two").replace("the client finds", "<s>finds")
        self.file.write_text(text + '[[fault]]\nlabel = "<s>cut"\nat = "4min"\ncrash = "files"\n')
        view = self.view(self.file)
        view.node("wins").click()
        for tab in ["Inspect", "Result", "Messages", "Edit"]:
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
        view.page.get_by_role("slider").press("End")
        expect(view.node("east-{1..2500}")).to_contain_text("✕ 1 off")
        self.assertLess(view.page.locator("*").count(), 2000)
        photograph(view, "storm")


unittest.main(verbosity=2, warnings="ignore")
