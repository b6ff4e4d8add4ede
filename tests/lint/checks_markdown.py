"""Checks that the relative links and repository paths in Markdown files exist, that the manual links only to itself, that tables
of contents are complete, and that no page names a commit."""

import glob
import os
import re

from source_tree import Finding

LINK = re.compile(r"\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]+))?\)")
CODE_SPAN = re.compile(r"`([^`]+)`")
REPOSITORY_PATH = re.compile(r"(?<![\w./-])(?:broker|common|conf|console|tests)/[\w./*@-]*")
CREATED_BY_THE_READER = {"tests/integration/test_example.py"}
MANUAL = "common/docs"
# An abbreviated or a whole hash, with both letters and digits. Parts of ids, file names and numbers are not hashes.
COMMIT = re.compile(r"(?<![\w.#-])(?=[0-9]*[a-f])(?=[a-f]*[0-9])(?:[0-9a-f]{7,12}|[0-9a-f]{40})(?![\w-])")


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")


def headings(tree, path):
    return re.findall(r"(?m)^#+ (.*)", tree.text(path))


def anchors(tree, path):
    """Returns the anchors that GitHub generates for a file's headings, and those that the file sets itself."""
    return {*map(anchor_of, headings(tree, path)), *re.findall(r'<a (?:id|name)="([^"]+)"', tree.text(path))}


def check_links(tree):
    for path in tree.markdown_files():
        for number, line in tree.lines(path):
            for link, anchor in LINK.findall(CODE_SPAN.sub("", line)):
                target = os.path.normpath(os.path.join(os.path.dirname(path), link)) if link else path
                if not os.path.exists(os.path.join(tree.root, target)):
                    yield Finding("link", path, number, f"{target} does not exist", "correct the link")
                elif path.startswith(MANUAL + "/") and not target.startswith(MANUAL + "/"):
                    yield Finding("link", path, number, f"{target} is not installed with the manual", f"link only within {MANUAL}")
                elif anchor and target.endswith(".md") and anchor not in anchors(tree, target):
                    yield Finding("link", path, number, f"{target} has no heading #{anchor}", "correct the link")


def check_paths(tree):
    """Checks paths in code spans and code blocks that start with a top-level folder. A path may contain *."""
    for path in tree.markdown_files():
        fenced = False
        for number, line in tree.lines(path):
            fenced ^= line.startswith("```")
            code = line if fenced or line.startswith("    ") else " ".join(CODE_SPAN.findall(line))
            for target in REPOSITORY_PATH.findall(code):
                if target not in CREATED_BY_THE_READER and not glob.glob(os.path.join(glob.escape(tree.root), target.rstrip("."))):
                    yield Finding("path", path, number, f"{target} does not exist", "correct the path")


def check_contents(tree):
    """A section named Contents links to every later section of its level."""
    for path in tree.markdown_files():
        section, listed = None, None
        for number, line in tree.lines(path):
            if line.startswith("## "):
                section = line[3:].strip()
                if section == "Contents":
                    listed = set()
                elif listed is not None and anchor_of(section) not in listed:
                    yield Finding("contents", path, number, f"the table of contents omits {section}", "add a link to it")
            elif section == "Contents":
                listed.update(anchor for link, anchor in LINK.findall(line) if not link)


def check_commits(tree):
    for path in tree.markdown_files():
        for number, line in tree.lines(path):
            for commit in COMMIT.findall(line):
                yield Finding("commit", path, number, f"{commit} looks like a commit hash",
                              "describe the present, or name a release", commit)


CHECKS = [check_links, check_paths, check_contents, check_commits]
