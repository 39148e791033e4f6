"""Starts `winstorm view` and drives its page in headless Chromium. WINSTORM names the program."""

import atexit
import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess

from playwright.sync_api import expect, sync_playwright

WINSTORM = os.environ.get("WINSTORM", "target/release/winstorm")
# A limit for a hung test, in milliseconds. It is not a target for speed.
PATIENCE = int(os.environ.get("WINSTORM_PATIENCE", 120_000))
expect.set_options(timeout=PATIENCE)


@functools.cache
def browser():
    playwright = sync_playwright().start()
    atexit.register(playwright.stop)
    return playwright.chromium.launch(executable_path=shutil.which("chromium"))


def digest_of(file, *options):
    """Returns the digest that `winstorm run` prints."""
    command = [WINSTORM, "run", file, *options, "--format", "json"]
    return json.loads(subprocess.run(command, capture_output=True).stdout)["digest"]


def factory(folder, program=WINSTORM):
    """Imports the factory of docs/guide/retire, and returns the scenario's path."""
    file, exports = pathlib.Path(folder, "factory.toml"), sorted(pathlib.Path("docs/guide/retire").glob("*.txt"))
    subprocess.run([program, "import", *exports, "--out", file], check=True, capture_output=True)
    return file


class View:
    """The page at `url`. `requests` lists the kinds of request that it has sent, other than polls."""

    def __init__(self, url):
        self.page = browser().new_page(viewport={"width": 1440, "height": 900})
        self.page.set_default_timeout(PATIENCE)
        self.url, self.requests, self.problems = url, [], []
        self.page.on("pageerror", lambda error: self.problems.append(error.stack))
        self.page.on("console", lambda it: it.type == "error" and self.problems.append(it.text))
        self.page.on("request", self.record)
        self.page.goto(url)
        self.panel, self.status = self.page.locator("#panel"), self.page.locator(".status")
        self.verdict = self.page.locator("h1 .verdict")

    def record(self, request):
        if not request.url.startswith((self.url, "blob:")):
            self.problems.append(f"the page fetches {request.url}")
        self.requests += set(json.loads(request.post_data or "{}")) - {"poll"}

    def button(self, name):
        return self.page.get_by_role("button", name=name, exact=True).first

    def node(self, name):
        return self.page.locator(f".node[aria-label^={json.dumps(name + ';')}]")

    def tab(self, name):
        self.page.get_by_role("tab", name=name).click()

    def enter(self, label, text):
        field = self.page.get_by_role("textbox", name=label, exact=True)
        field.fill(text)
        field.press("Enter")

    def time(self):
        return self.page.get_by_label("Time", exact=True)

    def text(self):
        """Returns the scenario's text, which must be short enough for the editor to draw all of it."""
        self.settle()
        self.tab("Edit")
        self.page.get_by_label("Scenario text").press("Control+End")
        return "\n".join(self.page.locator(".cm-line").all_text_contents())

    def drag(self, x, y, dx, dy=0):
        self.page.mouse.move(x, y)
        self.page.mouse.down()
        self.page.mouse.move(x + dx, y + dy, steps=5)
        self.page.mouse.up()

    def settle(self):
        self.verdict.wait_for()
        expect(self.page.locator("[aria-busy=true]")).to_have_count(0)

    def act(self, node, action):
        """Clicks a node and one of its actions, and waits for the changes."""
        self.node(node).click()
        self.button(action).click()
        expect(self.panel.locator("h2")).to_have_text(re.compile(re.escape(f"{node}: {action}")))
        self.settle()

    def open_example(self, name):
        self.page.get_by_label("Find a scenario").fill(name)
        self.page.locator(".examples li button").first.click()
        expect(self.page.locator(".examples")).to_have_count(0)
        self.settle()

    def digest(self):
        self.settle()
        self.tab("Result")
        return self.page.inner_text("#digest")

    def close(self):
        self.page.close()
        assert not self.problems, self.problems


def photograph(view, name):
    view.settle()
    for width in [800, 1440]:
        view.page.set_viewport_size({"width": width, "height": 900})
        for scheme in ["dark", "light"]:
            view.page.emulate_media(color_scheme=scheme)
            view.page.screenshot(path=f"out/pages/shots/view-{name}-{width}-{scheme}.png", animations="disabled")
        assert view.page.evaluate("() => document.documentElement.scrollWidth") <= width


@contextlib.contextmanager
def served(*arguments, program=WINSTORM):
    """Yields the View of `winstorm view ARGUMENTS`, whose `server` is the process."""
    command = [program, "view", "--no-open", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
        try:
            with contextlib.closing(View(server.stdout.readline().strip())) as view:
                view.server = server
                yield view
        finally:
            server.kill()
