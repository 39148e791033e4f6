"""Tests that `winstorm view` loses no edit, its own or another editor's. Screenshots go to out/pages/shots."""

import contextlib
import pathlib
import re
import tempfile
import unittest

from driver import View, digest_of, expect, photograph, served

ORIGINAL = pathlib.Path("scenarios/basics/two-hosts.toml").read_text()
MINE = "# mine\n"
THEIRS = "# theirs\n"
CRASH = '[[fault]]\nat = "1min"\ncrash = "files"\n'


def type_line(view, line=MINE):
    view.text()
    view.page.keyboard.insert_text(line)


def undo(view, times):
    for _ in range(times):
        view.page.keyboard.press("Control+z")


def await_polls(view):
    """Waits until the page has acted on a poll that began after this call."""
    for _ in range(3):
        with view.page.expect_response(lambda response: '"poll"' in (response.request.post_data or "")):
            pass


def asks_before_closing(view):
    return not view.page.evaluate("() => dispatchEvent(new Event('beforeunload', { cancelable: true }))")


class FileTests(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "office.toml"
        self.file.write_text(ORIGINAL)

    def view(self, *options):
        view = self.enterContext(served(self.file, *options))
        view.settle()
        return view

    def append(self, text):
        with self.file.open("a") as file:
            file.write(text)

    def save(self, view):
        """Clicks Save, and waits until it has succeeded or was refused."""
        view.button("Save").click()
        expect(view.status).to_contain_text(re.compile("Saved office|was not saved"))

    def test_an_undone_edit_can_be_redone_after_the_file_has_changed(self):
        view = self.view()
        type_line(view)
        self.append(THEIRS)
        expect(view.status).to_contain_text("office.toml has changed on disk")
        undo(view, 2)
        await_polls(view)
        self.assertTrue(view.button("Redo").is_enabled())
        view.button("Load it").click()
        expect(view.panel).to_contain_text(THEIRS)
        view.button("Redo").click()
        self.assertEqual(view.text(), ORIGINAL + MINE)

    def test_undoing_past_a_change_on_disk_does_not_let_save_overwrite_it(self):
        view = self.view()
        type_line(view)
        self.save(view)
        self.append(THEIRS)
        expect(view.panel).to_contain_text(THEIRS)
        undo(view, 2)
        self.save(view)
        self.assertEqual(self.file.read_text(), ORIGINAL + MINE + THEIRS)
        expect(view.status).to_contain_text("office.toml was not saved")
        photograph(view, "refused")

    def test_both_versions_survive_loading_undoing_and_saving(self):
        view = self.view()
        type_line(view)
        self.append(THEIRS)
        view.button("Load it").click()
        expect(view.panel).to_contain_text(THEIRS)
        undo(view, 1)
        self.save(view)
        self.assertEqual(self.file.read_text(), ORIGINAL + THEIRS)
        view.page.once("dialog", lambda dialog: dialog.accept("mine.toml"))
        view.button("save your version under another name").click()
        expect(view.status).to_contain_text("Saved mine.toml")
        self.assertEqual((self.folder / "mine.toml").read_text(), ORIGINAL + MINE)
        self.assertFalse(asks_before_closing(view))

    def test_an_edit_survives_an_example_and_opening_the_file_again(self):
        view = self.view()
        type_line(view)
        view.button("Examples").click()
        view.open_example("cluster/failover.toml")
        view.button("Examples").click()
        view.button("Open office.toml again").click()
        expect(view.page.locator(".examples")).to_have_count(0)
        self.assertEqual(view.text(), ORIGINAL + MINE)
        self.assertTrue(asks_before_closing(view))

        view.button("Examples").click()
        view.open_example("cluster/failover.toml")
        expect(view.status).to_contain_text("Your version of office.toml is not saved")
        photograph(view, "unsaved")
        view.button("Return to it").click()
        self.assertEqual(view.text(), ORIGINAL + MINE)
        undo(view, 1)
        view.button("discard it").click()
        self.assertFalse(asks_before_closing(view))

    def test_closing_a_run_that_nobody_edited_asks_nothing(self):
        view = self.view("--set", "duration=5h")
        self.assertFalse(asks_before_closing(view))
        view.tab("Explore")
        view.button("Sweep").click()
        view.page.locator('.point[aria-label^="seed 2:"]').click()
        expect(view.page.get_by_label("Seed", exact=True)).to_have_value("2")
        self.assertFalse(asks_before_closing(view))
        type_line(view)
        self.assertTrue(asks_before_closing(view))

    def test_a_file_with_overrides_is_reloaded_unless_it_was_edited(self):
        view = self.view("--set", "duration=5h")
        expect(view.verdict).to_have_text("PASS")
        self.append(CRASH)
        expect(view.verdict).to_have_text("FAIL")
        self.assertEqual(view.digest(), digest_of(self.file, "--set", "duration=5h"))
        type_line(view)
        self.file.write_text(ORIGINAL)
        expect(view.status).to_contain_text("office.toml has changed on disk")
        self.assertIn(MINE, view.text())
        view.button("Load it").click()
        expect(view.verdict).to_have_text("PASS")
        self.assertEqual(view.digest(), digest_of(self.file, "--set", "duration=5h"))
        self.assertTrue(asks_before_closing(view))

    def test_a_file_with_overrides_is_reloaded_when_an_included_file_changes(self):
        included = self.folder / "more.toml"
        included.write_text("")
        self.file.write_text('include = ["more.toml"]\n' + ORIGINAL)
        view = self.view("--set", "duration=5h")
        included.write_text(CRASH)
        expect(view.verdict).to_have_text("FAIL")
        self.assertEqual(view.digest(), digest_of(self.file, "--set", "duration=5h"))

    def test_a_tab_does_not_overwrite_what_another_has_saved(self):
        first = self.view()
        second = self.enterContext(contextlib.closing(View(first.url)))
        type_line(first)
        type_line(second, THEIRS)
        self.save(second)
        first.button("Load it").click()
        expect(first.panel).to_contain_text(THEIRS)
        undo(first, 1)
        self.save(first)
        self.assertEqual(self.file.read_text(), ORIGINAL + THEIRS)

    def test_the_seed_of_the_command_line_does_not_replace_a_later_one(self):
        view = self.view("--seed", "7")
        seed = view.page.get_by_label("Seed", exact=True)
        self.append(CRASH)
        expect(view.verdict).to_have_text("FAIL")
        expect(seed).to_have_value("7")
        self.file.write_text("seed=9\n" + ORIGINAL)
        expect(view.verdict).to_have_text("PASS")
        self.save(view)
        self.assertEqual(self.file.read_text(), "seed=9\n" + ORIGINAL)
        # The file's own seed is that of the start again, but this time it is the user's choice.
        view.text()
        view.page.get_by_label("Scenario text").press("Control+a")
        view.page.keyboard.insert_text(ORIGINAL)
        self.save(view)
        view.page.reload()
        self.assertEqual(view.text(), ORIGINAL)

    def test_an_edited_example_is_unsaved_until_it_is_downloaded(self):
        view = self.enterContext(served())
        view.open_example("basics/two-hosts.toml")
        type_line(view)
        self.assertTrue(asks_before_closing(view))
        with view.page.expect_download() as download:
            view.button("Download").click()
        self.assertEqual(pathlib.Path(download.value.path()).read_text(), ORIGINAL + MINE)
        self.assertFalse(asks_before_closing(view))

    def test_the_page_keeps_the_text_of_a_deleted_file(self):
        view = self.view()
        self.file.unlink()
        expect(view.status).to_contain_text("office.toml can no longer be read")
        self.assertTrue(asks_before_closing(view))
        self.save(view)
        self.assertEqual(self.file.read_text(), ORIGINAL)
