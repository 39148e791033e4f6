"""Opens pages in headless Chromium and fails if they have layout or script errors.

    look.py SHOTS PAGE..

Saves screenshots of each page in SHOTS, at three widths and in the light and dark themes. Checks that no texts
overlap, nothing is wider than the window, every picture has alternative text, no script fails and nothing is
fetched. The first page must be that of primary-failover, in which the script follows a lookup by keyboard.
"""

import pathlib
import shutil
import sys

from playwright.sync_api import sync_playwright

WIDTHS = [390, 768, 1280]

# Collects the visible box of every line of text, and returns the pairs that overlap.
OVERLAPS = """() => {
  const boxes = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node; (node = walker.nextNode()); ) {
    if (!node.data.trim() || !node.parentElement.checkVisibility()) continue;
    const range = document.createRange();
    range.selectNodeContents(node);
    for (let { left, right, top, bottom, height } of range.getClientRects()) {
      // A font's box is higher than its letters.
      [top, bottom] = [top + Math.min(3, height / 6), bottom - Math.min(3, height / 6)];
      for (let up = node.parentElement; up !== document.body; up = up.parentElement) {
        if (getComputedStyle(up).overflow !== "hidden") continue;
        const edge = up.getBoundingClientRect();
        [left, right] = [Math.max(left, edge.left), Math.min(right, edge.right)];
        [top, bottom] = [Math.max(top, edge.top), Math.min(bottom, edge.bottom)];
      }
      if (right > left && bottom > top) boxes.push({ node, left, right, top, bottom });
    }
  }
  boxes.sort((a, b) => a.top - b.top);
  const found = [];
  boxes.forEach((a, i) => {
    for (let b; (b = boxes[++i]) && b.top < a.bottom; ) {
      const common = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      if (a.node !== b.node && common > 1) found.push(`"${a.node.data.trim()}" and "${b.node.data.trim()}" overlap`);
    }
  });
  return found;
}"""

FLAWS = """() => [
  document.documentElement.scrollWidth > innerWidth && "the page is wider than its window",
  ...[...document.querySelectorAll("[role=img]")].map((it) =>
    !it.ariaLabel && !it.querySelector("title") && "a picture has no text"),
  ...[...document.querySelectorAll(".row p, .row > time")].map((it) =>
    it.getBoundingClientRect().left < document.querySelector(".lifelines").getBoundingClientRect().right - 1 &&
    "text lies across the hosts' lines"),
  ...[...document.querySelectorAll("a[href^='#']")].map((it) =>
    !document.getElementById(it.hash.slice(1)) && `${it.hash} leads nowhere`),
].filter(Boolean)"""


def follow_a_lookup(page):
    assert "outage" in page.inner_text(".row.chosen"), "the diagram opens at the fault"
    page.locator(".follow").first.focus()
    page.keyboard.press("Enter")
    story = ""
    for _ in range(12):
        story += page.inner_text("#chosen") + "\n"
        page.keyboard.press("ArrowDown")
    rest = story
    for words in ["sends wins-a a name query", "It is dropped", "sends wins-b a name query", "a positive response", " resolves "]:
        assert words in rest, f"no `{words}` at the expected position in:\n{story}"
        rest = rest.split(words, 1)[1]
    page.keyboard.press("Escape")
    near = page.locator(".row").count()
    page.keyboard.type("---")
    assert page.locator(".row").count() > 10 * near, "zooming out shows more"
    assert not page.evaluate(OVERLAPS), page.evaluate(OVERLAPS)
    page.add_style_tag(content="h1 + p { margin-top: -2rem !important }")
    assert page.evaluate(OVERLAPS), "an injected overlap is detected"


def main(shots, *files):
    complaints = []
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.on("pageerror", lambda error: complaints.append(f"{page.url}: {error}"))
        page.on("request", lambda it: it.is_navigation_request() or complaints.append(f"fetches {it.url}"))
        files = [pathlib.Path(file).resolve() for file in files]
        for file in files:
            for width in WIDTHS:
                page.set_viewport_size({"width": width, "height": 900})
                page.goto(file.as_uri())
                found = page.evaluate(OVERLAPS) + page.evaluate(FLAWS)
                height = page.evaluate("document.documentElement.scrollHeight")
                if file.parent.name == "curve" and height > 4000:
                    found.append(f"a sweep of twelve values is {height} pixels long")
                complaints += [f"{file.parent.name} at {width}: {flaw}" for flaw in found[:5]]
                top = {"x": 0, "y": 0, "width": width, "height": 4000}
                for scheme in ["light", "dark"]:
                    page.emulate_media(color_scheme=scheme)
                    page.screenshot(path=f"{shots}/{file.parent.name}-{width}-{scheme}.png", full_page=True, clip=top)
        print("\n".join(complaints) or f"{len(files)} pages at {WIDTHS} pixels: no problems found")
        page.goto(files[0].as_uri())
        follow_a_lookup(page)
    return bool(complaints)


sys.exit(main(*sys.argv[1:]))
