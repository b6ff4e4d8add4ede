"""Checks that a reader finds each declaration where the name of its source file suggests.

The functions and variables of fetch_consumer.c are declared in one of these places:

- a header of its name: fetch_consumer.h, or fetch.h or fetch_internal.h, which all files fetch_*.c may share;
- the one public or the one internal header of its folder, or of a folder above it;
- its folder's extension.h, which has what the implementation of the module's hooks may use;
- a header that lists the entries of a table, such as the broker's settings;
- in a feature of the console, the header for one aspect of the whole feature, such as commands.h.
"""

import os
import re

from source_tree import Finding

PRODUCT = ("broker/", "common/", "console/")

# The public header of the folder x is x.h and its internal header is x_internal.h, unless these tables name another.
PUBLIC_HEADERS = {
    "broker/config": "broker_config.h",
    "broker/connections": "socket_server.h",
    "broker/coordinator/group/consumer": "consumer_group.h",
    "broker/coordinator/group/modern": "modern_group.h",
    "broker/coordinator/group/share": "share_group.h",
    "broker/coordinator/group/streams": "internal_topics.h",
    "broker/coordinator/runtime": "coordinator.h",
    "broker/coordinator/share": "share_coordinator.h",
    "broker/log/repair": "damage.h",
    "broker/log/trim": "tiering.h",
    "broker/memory": "budget.h",
    "broker/metadata": "image.h",
    "broker/security": "sasl_server.h",
    "broker/tier/format": "remote_objects.h",
    "broker/tier/metadata": "remote_metadata.h",
    "broker/tier/reader": "remote_reader.h",
    "common/client": "cluster.h",
    "common/placement": "planner.h",
    "console/core/engine": "action.h",
    "console/core/poller": "poller.h",
    "console/core/snapshot": "model.h",
    "console/core/views": "view.h",
}
INTERNAL_HEADERS = {
    "broker/api": "handlers.h",
    "broker/api/statistics": "sections.h",
    "broker/coordinator/group/streams": "streams_group.h",
    "broker/log/repair": "damage_list.h",
    "broker/log/state": "log_dir.h",
    "broker/metadata": "image_internal.h",
    "broker/security": "sasl_server_internal.h",
    "broker/tier/metadata": "internal.h",
    "common/client": "cluster_internal.h",
    "common/wire": "codec_table.h",
    "console/core/engine": "action_ops.h",
    "console/core/poller": "poller_internal.h",
    "console/core/recording": "file_format.h",
    "console/features/mirror/copy": "mirror_internal.h",
}
TABLE_HEADERS = {
    "broker/config": "settings_tables.h",
    "console/core/app": "commands.h",
    "console/core/health": "condition_causes.h",
    "console/core/snapshot/fields": "../fields.h",
    "console/core/ui": "commands.h",
}
FEATURE_HEADERS = ("commands.h", "conditions.h", "facts.h", "kinds.h", "screens.h")

# The files are formatted, so only a declaration or a definition at file scope starts in the first column.
FILE_SCOPE = re.compile(
    r"^(?!static\b|typedef\b|(?:struct|union|enum) \w+;)(?P<extern>extern )?[a-z][\w *]*[ *\n](?P<name>\w+)"
    r"(?:\([^;{]*(?P<end>[;{])|\[| =|;|(?P<others>,[^;]*);)", re.MULTILINE)
ATTRIBUTE = re.compile(r"__attribute__\(\(.*?\)\)+ ?|\[\[.*?\]\] ?|_Noreturn |_Thread_local |thread_local |_Atomic ")


def external_names(tree, path):
    """Yields (name, line, is_definition) for each function and variable of a file that is not static."""
    code = ATTRIBUTE.sub("", tree.code(path))
    for match in FILE_SCOPE.finditer(code):
        line = code.count("\n", 0, match.start()) + 1
        is_definition = not match["extern"] and match["end"] != ";"
        for name in [match["name"], *re.findall(r", *\n? *\**(\w+)", match["others"] or "")]:
            yield name, line, is_definition


def allowed_headers(source):
    folder, stem = os.path.split(source.removesuffix(".c"))
    words = stem.split("_")
    for count in range(1, len(words) + 1):
        prefix = "_".join(words[:count])
        yield f"{folder}/{prefix}.h"
        yield f"{folder}/{prefix}_internal.h"
    yield f"{folder}/extension.h"
    if folder in TABLE_HEADERS:
        yield os.path.normpath(f"{folder}/{TABLE_HEADERS[folder]}")
    if feature := re.match(r"console/features/\w+/", source):
        yield from (feature[0] + name for name in FEATURE_HEADERS)
    while folder:
        parent, name = os.path.split(folder)
        yield f"{folder}/{PUBLIC_HEADERS.get(folder, name + '.h')}"
        yield f"{folder}/{INTERNAL_HEADERS.get(folder, name + '_internal.h')}"
        folder = parent


def check_declarations(tree):
    sources = {}  # The broker and the console may each define a name.
    declarations = []
    for path in tree.c_files():
        if path.startswith(PRODUCT):
            for name, line, is_definition in external_names(tree, path):
                if not is_definition:
                    declarations.append((name, path, line))
                elif path.endswith(".c"):
                    sources.setdefault(name, []).append(path)
    for name, path, line in declarations:
        if name in sources and not any(path in allowed_headers(source) for source in sources[name]):
            source = sources[name][0]
            yield Finding("declaration", path, line, f"{name} is defined in {source}",
                          f"declare it in {source.removesuffix('.c')}.h, or in its folder's public or internal header",
                          name)


CHECKS = [check_declarations]
