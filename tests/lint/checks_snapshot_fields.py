"""Checks that every field of the console's snapshot has exactly one suitable row in the field tables."""

import re

from source_tree import Finding

TABLES = "console/core/snapshot/fields/"
HEADERS = ("console/core/", "console/features/", "console/base/sparkline.h", "common/acl/", "common/base/disk_account.h", "common/base/disk_load.h")
ROW = re.compile(r"\s*\{(\d+), (AT|ARRAY|LIST)\((\w+)(?:, (\w+))?\)(?:, FIELD_(\w+))?")
MEMBER = re.compile(r"(.*?)(\w+)(\[.*\])?", re.DOTALL)


def structs(tree):
    """Maps the name of each struct to {member: (type, is_array)}."""
    text = "\n".join(line for path in tree.c_files() if path.startswith(HEADERS) and path.endswith(".h")
                     for _, line in tree.code_lines(path))
    found = {}
    for name, body in re.findall(r"^struct (\w+) \{(.*?)^\};", text, re.MULTILINE | re.DOTALL):
        members = [MEMBER.fullmatch(declaration.strip()) for declaration in body.split(";")]
        found[name] = {m.group(2): (" ".join(m.group(1).split()), bool(m.group(3))) for m in members if m}
    return found


def kinds_for(c_type):
    if c_type == "const char *":
        return {"TEXT", "NAME"}
    if c_type.endswith("*"):  # A pointer to const refers to another part of the snapshot.
        return {"BYTES"} if c_type.startswith("const") else {"OPTIONAL", "LIST", "LOCAL"}
    if c_type.startswith("struct"):
        return {"BYTES"} if c_type == "struct uuid" else {"STRUCT", "LOCAL"}
    if c_type == "bool":
        return {"FLAG", "LOCAL"}
    if c_type == "int64_t":
        return {"NUMBER", "BOUNDED", "QUANTITY", "TIME", "TIME_OR_SENTINEL", "SAMPLE_TIME", "LOCAL"}
    return {"NUMBER", "BOUNDED", "BYTES", "LOCAL"}


def check_table_file(tree, path, declared):
    owner, missing, tags = None, {}, set()
    for number, line in tree.code_lines(path):
        if match := re.match(r"#define OWNER (?:struct )?(\w+)", line):
            owner, missing, tags = match.group(1), dict(declared.get(match.group(1), {})), set()
        elif line.startswith("#undef OWNER") and tags:  # A table without stored rows is only for output.
            for member in missing:
                yield Finding("field", path, number, f"{owner}.{member} has no row", "add one; see fields.h")
        elif match := re.search(r"= OPAQUE\(struct (\w+)\)", line):
            if any("*" in c_type for c_type, _ in declared[match.group(1)].values()):
                yield Finding("field", path, number, f"{match.group(1)} has a pointer", "give it a TABLE")
        elif match := ROW.match(line):
            tag, macro, member, count, kind = match.groups()
            if kind == "FACTS":
                continue
            c_type, is_array = missing.pop(member, (None, False))
            missing.pop(count, None)
            if c_type is None or (tag != "0" and tag in tags):
                yield Finding("field", path, number, f"{owner}.{member} repeats a member or a tag", "use the next free tag")
            elif (kind or macro) not in kinds_for(c_type) or (kind != "LOCAL" and is_array != (macro == "ARRAY")):
                yield Finding("field", path, number, f"the row does not suit the type of {owner}.{member}",
                              "use " + "ARRAY with " * is_array + " or ".join(sorted(kinds_for(c_type))))
            elif tag != "0" and is_array and kind in ("FLAG", "TEXT", "NAME", "BYTES", "OPTIONAL"):
                yield Finding("field", path, number, f"the array {owner}.{member} cannot be recorded", "use a list of structs")
            tags.add(tag)


def check_rows(tree):
    declared = structs(tree)
    for path in tree.c_files():
        if path.startswith(TABLES):
            yield from check_table_file(tree, path, declared)


CHECKS = [check_rows]
