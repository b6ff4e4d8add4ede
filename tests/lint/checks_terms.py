"""Checks that the words of "Terms" in broker/ARCHITECTURE.md keep their meanings, where a file's path shows which one is meant."""

import re

from source_tree import Finding, line_of

# A product file may have the word in its path only if the path matches the pattern.
ALLOWED_PATHS = {
    "checkpoint": r"(offset|epoch|bootstrap|segment|journal|backup)_checkpoint",
    "history": r"(backup|voter|lag|commit|prompt)_history|^broker/(history|env|api)/|^common/(base|wire)/|^console/core/poller/",
    "journal": r"^broker/log/|^console/.*change_journal",
    "timeline": r"^console/",
}
ABOUT_BACKUPS = re.compile(r"^console/|backup|restore")
RECOVERY_POINT = re.compile(r'recovery[\s_*#"-]+point', re.IGNORECASE)  # Also across the lines of a comment or a string.


def check_file_names(tree):
    for path in tree.files:
        for word, allowed in ALLOWED_PATHS.items():
            if path.startswith(("broker/", "common/", "console/")) and word in path and not re.search(allowed, path):
                yield Finding("term", path, 1, f"the path gives '{word}' a further meaning",
                              "use another word, or a qualifier from broker/ARCHITECTURE.md#terms")


def check_recovery_points(tree):
    for path in filter(ABOUT_BACKUPS.search, tree.text_files()):
        for match in RECOVERY_POINT.finditer(tree.text(path)):
            yield Finding("term", path, line_of(match), "a recovery point is a log's flushed offset",
                          "call a backup's version a restore point")


CHECKS = [check_file_names, check_recovery_points]
