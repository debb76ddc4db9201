#!/usr/bin/env python3
"""Builds the documentation's site and follows every link in it: to pages, places in pages, pictures and files.
Nothing that a page needs may come from elsewhere, because a node may stand where nothing else is reached.

usage: site_test.py TOP [OUTPUT]     (OUTPUT: keep the site there)
"""

import html.parser
import pathlib
import shutil
import subprocess
import sys
import tempfile
import urllib.parse

SKIP = 77


class Page(html.parser.HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.places, self.links, self.parts = {"", "top"}, [], []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self.places.update(attributes[name] for name in ("id", "name") if attributes.get(name))
        if tag == "a" and "href" in attributes:
            self.links.append(attributes["href"])
        elif tag in ("img", "script") and attributes.get("src"):
            self.parts.append(attributes["src"])
        elif tag == "link" and attributes.get("rel") != "canonical":
            self.parts.append(attributes.get("href", ""))


def check(site):
    pages = {path: Page(path) for path in site.rglob("*.html") if path.name != "404.html"}
    wrong = []
    for path, page in pages.items():
        here = path.relative_to(site)
        for link in page.links + page.parts:
            target = urllib.parse.urlsplit(link)
            if target.scheme or target.netloc:
                if link in page.parts:
                    wrong.append(f"{here} loads {link}")
                continue
            to = (path.parent / urllib.parse.unquote(target.path)).resolve() if target.path else path
            if to.is_dir():
                to /= "index.html"
            if not to.exists():
                wrong.append(f"{here} leads to {link}, which is not there")
            elif to in pages and urllib.parse.unquote(target.fragment) not in pages[to].places:
                wrong.append(f"{here} leads to {link}, where there is no such place")
    return pages, wrong


def main():
    top = pathlib.Path(sys.argv[1]).resolve()
    if subprocess.run([sys.executable, top / "tests/docs/metrics_page.py", "--check"], check=False).returncode != 0:
        return 1
    if shutil.which("mkdocs") is None:
        print("skipped: no mkdocs here (Debian package mkdocs)")
        return SKIP
    with tempfile.TemporaryDirectory() as folder:
        site = pathlib.Path(sys.argv[2] if len(sys.argv) > 2 else folder).resolve()
        built = subprocess.run(["mkdocs", "build", "--strict", "--quiet", "--site-dir", str(site)], cwd=top,
                               capture_output=True, text=True, check=False)
        if built.returncode != 0:
            print(built.stdout + built.stderr)
            return 1
        pages, wrong = check(site)
        print("\n".join(sorted(set(wrong))))
        print(f"{len(pages)} pages, {sum(len(page.links) + len(page.parts) for page in pages.values())} links, "
              f"{len(set(wrong))} wrong")
        return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
