"""Checks the code against the settings tables: every name that it uses exists, every getter has the setting's type, and a broker or
topic setting is marked IMPLEMENTED if and only if some code reads it."""

import collections
import functools
import re

from source_tree import COMMENT_OR_LITERAL, Finding, line_of

MODULE = "broker/config/"
TOPIC_TABLE = MODULE + "topic/topic_setting_table.h"
CONSOLE_TABLE = "console/client/config/client_config.c"
FEATURE_SETTINGS = "\nconst struct client_settings "  # A feature of the console defines settings of its own.
GROUP_SYNONYMS = MODULE + "group_config.c"
NOT_READERS = (MODULE + "settings_", MODULE + "validate.c", TOPIC_TABLE)

NAME = r'"([\w.*]+)"'
ROW = re.compile(rf'^    (TEXT|CHOICE|NUMBER|REAL)\(\s*{NAME},\s*(\w*)(?:"(?:[^"\\]|\\.)*"|[^"])*?\b(IMPLEMENTED|IGNORED|UNSUPPORTED)\b', re.M)
TOPIC_ROW = re.compile(rf"^    (?:X|NO_FIELD)\([\s\\]*(\w+),[\s\\]*(?:(\w+),[\s\\]*)?{NAME}(.*?)\bDOC\(", re.M | re.S)
CONSOLE_ROW = re.compile(rf"^    (?:[A-Z_]+\(|\{{\.name =)\s*{NAME}", re.M)
KEY = re.compile(NAME)
# Matches a {"key", "value"} pair, which assigns a setting and so does not count as reading it.
ASSIGNMENT = re.compile(r'\{"[a-zA-Z0-9._]+", "')
MEMBER = re.compile(r"(?:\.|->)(\w+)")

GETTER_TYPES = {"bool": {"BOOL"}, "int": {"SHORT", "INT"}, "long": {"SHORT", "INT", "LONG"}, "double": {"DOUBLE"},
                "string": {"STRING", "CLASS", "PASSWORD"}, "list": {"LIST"}}
GETTER = re.compile(rf'\bsettings_({"|".join(GETTER_TYPES)}|has_value|is_set|origin|info_of)\([^,;"]*,\s*{NAME}[,)]')
# Names also reach the getters through tables, constants and helpers. In these folders, every string of this form is therefore taken
# for a setting. A Java class and a header do not match.
NAME_FOLDERS = ("broker/", "common/tls_config/")
DOTTED_NAME = re.compile(r'"(?:listener\.name\.metrics\.(?:plain\.)?)?([a-z]\w*(?:\.[a-z]\w*)+)(?<!\.h)"')
FEATURE_TABLE = "common/wire/features.h"
FEATURES = {"barnabas.version", "metadata.version"}
FILES = {"barnabasd.service", "bootstrap.checkpoint", "meta.properties", "owner.marker", "partition.metadata"}

# Only a topic setting has a field and synonyms.
Row = collections.namedtuple("Row", "path line key type mark field synonyms", defaults=(None, ()))


@functools.cache
def rows(tree):
    """Returns the rows of the broker's tables."""
    found = []
    for path in tree.c_files():
        if path == TOPIC_TABLE:
            for match in TOPIC_ROW.finditer(tree.text(path)):
                kind, field, key, options = match.groups()
                mark = re.search(r"EFFECT\((\w+)", options)
                synonyms = re.search(r"SYNONYMS\((.*?)\)", options, re.S)
                found.append(Row(path, line_of(match), key, kind, mark[1] if mark else "IMPLEMENTED", field,
                                 KEY.findall(synonyms[1]) if synonyms else ()))
        elif path.startswith(MODULE):
            for match in ROW.finditer(tree.text(path)):
                found.append(Row(path, line_of(match), match[2], "DOUBLE" if match[1] == "REAL" else match[3], match[4]))
    return found


def keys_read(tree):
    """Returns the settings whose name or field the code mentions. Reading a topic setting also reads its broker synonyms."""
    read = set()
    members = set()
    for path in tree.c_files():
        if path.startswith(("broker/", "common/")) and not path.startswith(NOT_READERS):
            keys = KEY.findall(ASSIGNMENT.sub("", ROW.sub("", tree.text(path))))
            read.update(keys)
            members.update(MEMBER.findall(tree.code(path)))
            if path == GROUP_SYNONYMS:
                # A group's setting is read together with the broker setting that provides its default.
                read.update(key.removeprefix("group.") for key in keys)
    for row in rows(tree):
        if row.key in read or row.field in members:
            read.update([row.key, *row.synonyms])
    return read


def check_marks(tree):
    read = keys_read(tree)
    for path, number, key, _, mark, _, _ in rows(tree):
        if mark == "IMPLEMENTED" and key not in read and "*" not in key:
            yield Finding("setting", path, number, f"{key} is {mark} and no code reads it",
                          "mark it IGNORED or UNSUPPORTED, or implement it")
        if mark != "IMPLEMENTED" and key in read:
            yield Finding("setting", path, number, f"{key} is {mark} and there is code that reads it",
                          "mark it IMPLEMENTED", key)


def broker_types(tree):
    """Maps each setting that the getters know to its type. A topic's own settings are not among them."""
    generated = {row.synonyms[0]: row.type for row in rows(tree) if row.synonyms}
    return generated | {row.key: row.type for row in rows(tree) if row.path != TOPIC_TABLE}


def check_getters(tree):
    broker = broker_types(tree)
    tables = [path for path in tree.c_files() if path == CONSOLE_TABLE or FEATURE_SETTINGS in tree.text(path)]
    console = dict.fromkeys(key for path in tables for key in CONSOLE_ROW.findall(tree.text(path)))
    for path in tree.c_files():
        if not path.startswith(("broker/", "console/")):
            continue
        types = broker if path.startswith("broker/") else console
        for match in GETTER.finditer(tree.text(path)):
            getter, key = match.groups()
            if key not in types:
                yield Finding("setting-name", path, line_of(match), f"settings_{getter} does not know {key}",
                              "correct the name, or add its row", key)
            elif types[key] and getter in GETTER_TYPES and types[key] not in GETTER_TYPES[getter]:
                yield Finding("setting-name", path, line_of(match), f"settings_{getter} cannot read {key}",
                              f"use the getter for {types[key]}", key)


def check_names(tree):
    known = {row.key for row in rows(tree)} | broker_types(tree).keys() | FEATURES | FILES
    known.update(KEY.findall(tree.text(FEATURE_TABLE)) if FEATURE_TABLE in tree.files else ())
    for path in tree.c_files():
        if path.startswith(NAME_FOLDERS):
            for literal in COMMENT_OR_LITERAL.finditer(tree.text(path)):
                name = DOTTED_NAME.fullmatch(literal[0])
                if name and name[1] not in known:
                    yield Finding("setting-name", path, line_of(literal), f"{name[1]} is not a setting",
                                  "correct the name, add its row, or list it in exceptions.txt", name[1])


CHECKS = [check_marks, check_getters, check_names]
