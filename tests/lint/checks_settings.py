"""Checks that a broker setting is marked IMPLEMENTED in the settings tables if and only if some code reads it."""

import re

from source_tree import Finding

MODULE = "broker/config/"
SYNONYMS = MODULE + "topic_config.c"
GROUP_SYNONYMS = MODULE + "group_config.c"
NOT_READERS = (MODULE + "settings_", MODULE + "validate.c")
ROW = re.compile(r"^    (?:TEXT|CHOICE|NUMBER|REAL)\(\"([a-zA-Z0-9._]+)\"")
STRING_LITERAL = re.compile(r'"(?:[^"\\]|\\.)*"')
KEY = re.compile(r'"([a-zA-Z0-9._]+)"')
# Matches a {"key", "value"} pair, which assigns a setting and so does not count as reading it.
ASSIGNMENT = re.compile(r'\{"[a-zA-Z0-9._]+", "')
PAIR = re.compile(r'\{"([a-zA-Z0-9._]+)",\s*\{((?:\s*\{"[^"]+",[^}]*\},?)+)\}')


def rows(tree):
    """Yields (path, line, key, support status) for each entry in the settings tables."""
    for path in tree.c_files():
        if not path.startswith(MODULE + "settings_"):
            continue
        at = None
        previous = ""
        for number, line in tree.lines(path):
            # clang-format may put the setting's name on the line after the macro's opening parenthesis.
            match = ROW.match(previous + line.lstrip() if previous.endswith("(") else line)
            previous = line
            if match:
                at = (path, number, match.group(1))
            mark = re.search(r"\b(IMPLEMENTED|IGNORED|UNSUPPORTED)\b", STRING_LITERAL.sub("", line))
            if at and mark:
                yield *at, mark.group(1)
                at = None


def keys_read(tree):
    """Returns the setting names that the code mentions. Reading a topic setting also reads its broker synonyms."""
    read = set()
    pairs = []
    for path in tree.c_files():
        if path.startswith(("broker/", "common/")) and not path.startswith(NOT_READERS):
            text = ASSIGNMENT.sub("", tree.text(path))
            if path == SYNONYMS:
                pairs = PAIR.findall(text)
                text = PAIR.sub("", text)
            read.update(KEY.findall(text))
            if path == GROUP_SYNONYMS:
                # A group's setting is read together with the broker setting that provides its default.
                read.update(key.removeprefix("group.") for key in KEY.findall(text))
    for topic, brokers in pairs:
        if topic in read:
            read.update(KEY.findall(brokers))
    return read


def check_settings(tree):
    read = keys_read(tree)
    for path, number, key, mark in rows(tree):
        if mark == "IMPLEMENTED" and key not in read:
            yield Finding("setting", path, number, f"{key} is {mark} and no code reads it",
                          "mark it IGNORED or UNSUPPORTED, or implement it")
        if mark != "IMPLEMENTED" and key in read:
            yield Finding("setting", path, number, f"{key} is {mark} and there is code that reads it",
                          "mark it IMPLEMENTED", key)


CHECKS = [check_settings]
