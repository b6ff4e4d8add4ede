"""Checks that the relative links and repository paths in Markdown files exist, and that the main documents stay short."""

import glob
import os
import re

from source_tree import Finding

LINK = re.compile(r"\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]+))?\)")
CODE_SPAN = re.compile(r"`([^`]+)`")
REPOSITORY_PATH = re.compile(r"(?<![\w./-])(?:broker|common|conf|console|findings|tests)/[\w./*@-]*")
CREATED_BY_THE_READER = {"tests/integration/test_example.py"}
CODE_BLOCK = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)
README_MAX_WORDS = 850  # About five minutes of reading.
ARCHITECTURE_MAX_WORDS = 3000
MODULE_README_MAX_WORDS = 2500
KNOWN_LIMITS = re.compile(r"^## Known limits$.*?(?=^## |\Z)", re.MULTILINE | re.DOTALL)
LIMITS_PAGE = "broker/docs/limits.md"
LIMITS_MAX = 30


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")


def anchors(tree, path):
    """Returns the anchors that GitHub generates for a file's headings."""
    headings = re.findall(r"(?m)^#+ (.*)", tree.text(path))
    return {anchor_of(heading) for heading in headings}


def check_links(tree):
    for path in tree.markdown_files():
        for number, line in tree.lines(path):
            for link, anchor in LINK.findall(CODE_SPAN.sub("", line)):
                target = os.path.normpath(os.path.join(os.path.dirname(path), link)) if link else path
                if not os.path.exists(os.path.join(tree.root, target)):
                    yield Finding("link", path, number, f"{target} does not exist", "correct the link")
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


def check_readme_length(tree):
    if "README.md" in tree.files and (words := len(CODE_BLOCK.sub("", tree.text("README.md")).split())) > README_MAX_WORDS:
        yield Finding("readme-length", "README.md", 1, f"the README has {words} words outside its code blocks",
                      f"move details to a guide, so that at most {README_MAX_WORDS} remain")


def check_design_lengths(tree):
    for path in tree.markdown_files():
        if path.endswith("/ARCHITECTURE.md") and (words := len(tree.text(path).split())) > ARCHITECTURE_MAX_WORDS:
            yield Finding("design-length", path, 1, f"the page has {words} words",
                          f"move details beside their code, so that at most {ARCHITECTURE_MAX_WORDS} remain")
        elif path.startswith("broker/") and path.endswith("/README.md"):
            if (words := len(KNOWN_LIMITS.sub("", CODE_BLOCK.sub("", tree.text(path))).split())) > MODULE_README_MAX_WORDS:
                yield Finding("design-length", path, 1, f"the README has {words} words outside its code blocks and its known limits",
                              f"move details into comments, so that at most {MODULE_README_MAX_WORDS} remain")


def check_limit_count(tree):
    """Each item of a list is one limit."""
    if LIMITS_PAGE in tree.files and (count := len(re.findall(r"(?m)^ *(?:[-*]|\d+\.) ", tree.text(LIMITS_PAGE)))) > LIMITS_MAX:
        yield Finding("limit-count", LIMITS_PAGE, 1, f"the page lists {count} limits",
                      f'move the rarest to "Known limits" in their modules\' READMEs, so that at most {LIMITS_MAX} remain')


CHECKS = [check_links, check_paths, check_contents, check_readme_length, check_design_lengths, check_limit_count]
