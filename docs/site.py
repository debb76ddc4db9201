"""Hooks of mkdocs: pages that do not lie in docs/ belong to the site too, and their links lead to its pages."""

import pathlib
import re

from mkdocs.structure.files import File

TOP = pathlib.Path(__file__).resolve().parent.parent
OUTSIDE = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE", "tools/python/README.md"]


def on_files(files, config):
    for path in OUTSIDE:
        files.append(File(path, str(TOP), config["site_dir"], config["use_directory_urls"]))
    for source in pathlib.Path(__file__), TOP / "docs/examples/meson.build":
        hidden = files.get_file_from_path(source.relative_to(TOP / "docs").as_posix())
        if hidden:
            files.remove(hidden)
    return files


def on_page_markdown(markdown, page, config, files):
    """In README.md a page is docs/x.md, in the site x.md."""
    if page.file.src_uri not in OUTSIDE:
        return markdown.replace("](../tools/python/", "](tools/python/").replace("](../CHANGELOG.md", "](CHANGELOG.md")
    return re.sub(r"\]\((\.\./)*docs/", "](" + "../" * page.file.src_uri.count("/"), markdown)
