#!/usr/bin/env python3
"""Tests lint.py: each case adds a violation to a small source tree and checks the reported rule and location."""

import glob
import json
import os
import shutil
import subprocess
import tempfile
import unittest
import unittest.mock
from unittest import mock

import lint
from checks_baseline_history import THIS_FILE, check_history
from checks_complexity import BRANCHES, CYCLES
from source_tree import Tree

LOW_C = '#include "common/low/low.h"\n\nint low_answer(void)\n{\n    return 42;\n}\n'
HIGH_C = ('#include "broker/high/high.h"\n\n#include "common/low/low.h"\n\n'
          'int high_answer(void)\n{\n    return low_answer();\n}\n')


def header(name):
    return f"int {name}_answer(void);\n"


class LintTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.root = os.path.join(self.folder.name, "tree")
        self.build = os.path.join(self.folder.name, "out")
        os.makedirs(self.build)
        self.modules = {"low": ("common/low", ""), "high": ("broker/high", "low"),
                      "side": ("broker/side", "low")}
        self.write("common/low/low.h", header("low"))
        self.write("common/low/low.c", LOW_C)
        self.write("broker/high/high.h", header("high"))
        self.write("broker/high/high.c", HIGH_C)
        self.write("broker/side/side.h", header("side"))
        self.write("broker/side/side.c", '#include "broker/side/side.h"\nint side_answer(void)\n'
                                         "{\n    return 1;\n}\n")
        self.write("tests/lint/exceptions.txt", "# none\n")
        self.write(BRANCHES, "")
        self.write(CYCLES, "")
        self.optimization = "-O0"

    def tearDown(self):
        self.folder.cleanup()

    def write(self, path, text):
        path = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)

    def read(self, path):
        with open(os.path.join(self.root, path), encoding="utf-8") as f:
            return f.read()

    def add(self, path, text):
        self.write(path, self.read(path) + text)

    def compile(self):
        """Builds each module NAME from the files NAME*.c below its folder, with CMake's layout."""
        commands = []
        for name, (folder, _) in self.modules.items():
            for source in glob.glob(f"{self.root}/{folder}/**/{name}*.c", recursive=True):
                output = f"CMakeFiles/{name}.dir/{len(commands)}.c.o"
                command = ["cc", self.optimization, "-I", self.root, "-o", output, "-c", source]
                commands.append({"directory": self.build, "command": " ".join(command), "file": source})
                os.makedirs(os.path.join(self.build, os.path.dirname(output)), exist_ok=True)
                subprocess.run(command, cwd=self.build, check=True)
            self.write(f"{self.build}/lib{name}.a", "")
        self.write(f"{self.build}/compile_commands.json", json.dumps(commands))

    def lint(self):
        """The tree has no git history; BaselineHistoryTest covers that notice."""
        return [finding for finding in lint.run(self.root, self.build) if finding.rule != "history"]

    def found(self):
        with open(os.path.join(self.build, "modules.txt"), "w", encoding="utf-8") as f:
            for name, (folder, uses) in self.modules.items():
                f.write(f"{name}|{folder}|{uses}|{self.build}/lib{name}.a\n")
        self.compile()
        return [(f.rule, f.path, f.line) for f in self.lint()]

    def expect(self, *findings):
        self.assertEqual(sorted(self.found()), sorted(findings))

    def test_clean_tree(self):
        self.expect()

    def test_action_kinds(self):
        text = 'a->spec.ops == &action_elect;\nstrcmp(entry->kind, "elect");\nstrcmp(action_name(a), "elect");\nx = &action_elect;\n'
        for path in ("console/core/ui/dialog.c", "console/features/partitions/elect.c"):
            self.write(path, text)
        self.assertEqual([(path, line) for rule, path, line in self.found() if rule == "action-kind"],
                         [("console/core/ui/dialog.c", line) for line in (1, 2, 3)])

    def test_view_identity(self):
        text = "ops == &view_topics;\nv->ops != &view_topics;\nops == &view_groups;\nops = &view_groups;\n"
        self.write("console/core/ui/keys.c", text)
        self.write("console/core/ui/topics.c", text + "const struct view_ops view_topics = {0};\n")
        self.assertEqual(sorted((path, line) for rule, path, line in self.found() if rule == "view-identity"),
                         [("console/core/ui/keys.c", line) for line in (1, 2, 3)] + [("console/core/ui/topics.c", 3)])

    def found_by(self, wanted):
        return sorted((path, line) for rule, path, line in self.found() if rule == wanted)

    def test_core_names_no_feature(self):
        text = '#include "console/features/topics/topics.h"\nx = &feature_topics;\nfeature_all(); /* feature_topics */\n'
        below = ["console/base/a.c", "console/client/a.c", "console/core/ui/a.h"]
        for path in below + ["console/features/topics/a.c", "console/features/list.c"]:
            self.write(path, text)
        self.assertEqual(self.found_by("core-feature"), [(path, line) for path in below for line in (1, 2)])

    def test_private_header_of_a_feature(self):
        text = "".join(f'#include "console/features/{name}.h"\n' for name in ("topics/topics", "topics/kinds", "mirror/mirror"))
        for name in ("groups/scan", "topics", "mirror"):
            self.write(f"console/features/{name}/a.c", text)
        self.assertEqual(self.found_by("feature-header"), [
            (f"console/features/{name}/a.c", line) for name, line in (("groups/scan", 2), ("groups/scan", 3), ("mirror", 2), ("topics", 3))])

    def test_wire_messages(self):
        wrong = ["console/core/engine/a.c", "console/features/mirror/a.c", "console/features/topics/a.h"]
        for path in wrong + ["broker/a.c", "console/client/admin/a.c", "console/core/poller/responses/a.c",
                             "console/features/backups/polling.c", "console/features/mirror/copy/a.c"]:
            self.write(path, '#include "common/wire/wire.h"\n#include "common/wire/messages/metadata.h"\n')
        self.assertEqual(self.found_by("wire-message"), [(path, 2) for path in wrong])

    def test_declaration_in_a_header_of_the_feature(self):
        self.write("console/features/topics/scan/list.c", "int list_run(void)\n{\n}\n")
        for name in ("topics/commands", "groups/commands", "topics/other"):
            self.write(f"console/features/{name}.h", "int list_run(void);\n")
        self.assertEqual(self.found_by("declaration"), [("console/features/groups/commands.h", 1), ("console/features/topics/other.h", 1)])

    def test_backup_reach(self):
        self.write("broker/backup/own.h", '#include "broker/tier/extension.h"\n#include "broker/tier/tier_internal.h"\n')
        self.expect(("backup-reach", "broker/backup/own.h", 2))

    def test_contents(self):
        self.write("guide.md", "# Guide\n## Start\n## Contents\n[One](#one)\n## One\n## Two\n[Two](#two)\n")
        self.assertEqual([(path, line) for rule, path, line in self.found() if rule == "contents"], [("guide.md", 6)])

    def test_terms_in_file_names(self):
        wrong = ["broker/log/checkpoint.md", "broker/quorum/history.md", "broker/timeline.md", "console/journal/files.md"]
        for path in wrong + ["broker/log/journal_checkpoint.md", "broker/quorum/voter_history.md", "broker/history/file.md",
                             "console/timeline.md", "console/change_journal/files.md"]:
            self.write(path, "# Title\n")
        self.assertEqual([path for rule, path, _ in self.found() if rule == "term"], wrong)

    def test_recovery_point_of_a_backup(self):
        wrong = ["common/docs/backup.md", "console/list.c"]
        for path in wrong + ["broker/log/flush.c"]:
            self.write(path, "/* A restore point.\n * A recovery\n * point. */\nint recovery_points;\n")
        self.assertEqual([(path, line) for rule, path, line in self.found() if rule == "term"],
                         [(path, line) for path in wrong for line in (2, 4)])

    def test_unbuilt_test(self):
        self.write("tests/unit/CMakeLists.txt", "unit_tests(built_tests)\n")
        self.write("tests/unit/test_built.c", "int built;\n")
        self.write("tests/unit/new/test_forgotten.c", "int forgotten;\n")
        self.expect(("unbuilt-test", "tests/unit/new/test_forgotten.c", 1))

    def test_parent_include(self):
        self.add("broker/high/high.c", '#include "../side/side.h"\n')
        self.expect(("include-parent", "broker/high/high.c", 9))

    def test_settings(self):
        rows = '    TEXT("a.b", BOOL, "true", IMPLEMENTED, 0,\n         "Is IGNORED."),\n'
        rows += '    NUMBER("c.d", INT, "1", 0, 9, "ms",\n           IGNORED, 0, "Is IMPLEMENTED."),\n'
        self.write("broker/config/settings_x.c", rows)
        self.expect(("setting", "broker/config/settings_x.c", 1))
        self.add("broker/high/high.c", '/* */ const char *high[] = {"c.d", "a b"};\n')
        self.expect(("setting", "broker/config/settings_x.c", 1))
        self.add("broker/high/high.c", 'const char *higher[] = {\n    "a.b",\n    "c.d",\n};\n')
        self.expect(("setting", "broker/config/settings_x.c", 3))

    def test_topic_setting_is_read_through_its_field(self):
        table = "broker/config/topic/topic_setting_table.h"
        self.write(table, '#define TABLE(X) \\\n    X(INT, e_f, "e.f", "1", SYNONYMS("log.e.f", "a.b"), \\\n      DOC(""))\n')
        self.write("broker/config/settings_x.c", '    TEXT("a.b", INT, "1", IMPLEMENTED, 0, ""),\n')
        self.expect(("setting", "broker/config/settings_x.c", 1), ("setting", table, 2))
        self.write("broker/config/use.c", 'int a = config->e_f;\n')
        self.expect()
        self.add("broker/config/use.c", 'int b = settings_int(values, "log.e.f");\nint c = settings_int(values, "e.f");\n')
        self.expect(("setting-name", "broker/config/use.c", 3))

    def test_setting_names(self):
        self.write("broker/config/settings_x.c", '    TEXT("a.b", LONG, "1", IMPLEMENTED, 0, ""),\n')
        self.write("console/client/config/client_config.c", '    ROW("map", SETTING_LIST),\n')
        good = 'long a = settings_long(values, "a.b"); /* "a.c" */\n'
        self.write("broker/config/use.c", good)
        self.write("console/use.c", 'int a = settings_list(values, "map").count;\n')
        self.expect()
        for line in ('int b = settings_int(values, "a.b");', 'bool b = settings_is_set(values,"ab");', '#define KEY "a.c"'):
            self.write("broker/config/use.c", good + line + "\n")
            self.expect(("setting-name", "broker/config/use.c", 2))
        self.write("broker/config/use.c", good)
        self.add("console/use.c", 'int b = settings_list(values, "mop").count;\n')
        self.expect(("setting-name", "console/use.c", 2))

    def test_extern(self):
        self.add("broker/high/high.c", "extern int somewhere;\n/* extern is a word here */\n")
        self.expect(("extern", "broker/high/high.c", 9))

    def test_file_length(self):
        self.add("common/low/low.h", "/* more */\n" * 600)
        self.expect(("file-length", "common/low/low.h", 601))

    def long_function(self, lines):
        return "static int longer(int x)\n{\n" + "    x++;\n" * (lines - 4) + "    return x;\n}\n"

    def test_function_length(self):
        self.add("common/low/low.c", self.long_function(70))
        self.expect()
        self.add("common/low/low.c", self.long_function(71).replace("longer", "longest"))
        self.expect(("function-length", "common/low/low.c", 77))

    def write_branches(self, **counts):
        seven = "    if (a && b || c) for (;;) while (a ? b : c) FOR_EACH(x) iffy(\"if\"); /* if */\n"
        self.write("console/a.c", "".join(f"int {name}(void)\n{{\n{seven}" + "    case 1:\n" * (count - 8) + "}\n"
                                          for name, count in counts.items()))

    def test_branches(self):
        self.write_branches(f=20)
        self.expect()
        self.write_branches(f=21)
        self.expect(("branches", "console/a.c", 1))
        self.write(BRANCHES, "console/a.c f 22\n")
        self.expect(("baseline", BRANCHES, 1))
        self.write_branches(f=22)
        self.expect()

    def test_lowering_never_raises_branches(self):
        self.write(BRANCHES, "# Kept.\n" + "".join(f"console/a.c {name} 22\n" for name in ("grown", "shrunk", "simple", "gone")))
        self.write_branches(grown=23, new=21, shrunk=21, simple=20)
        self.expect(("branches", "console/a.c", 1), ("branches", "console/a.c", 20),
                    *[("baseline", BRANCHES, line) for line in (3, 4, 5)])
        lint.lower_baselines(self.root, self.build)
        self.assertEqual(self.read(BRANCHES), "# Kept.\nconsole/a.c grown 22\nconsole/a.c shrunk 21\n")

    def write_calls(self, **bodies):
        """Defines each function in a file of its own. The files differ only in their folders."""
        self.write("common/low/low_internal.h", "void a(void), b(void), c(void), d(void);\n#define CALL_A() \\\n    call_a()\n"
                                         "static inline void call_a(void)\n{\n    a();\n}\n")
        for name, body in bodies.items():
            self.write(f"common/low/{name}/low.c", f'#include "common/low/low_internal.h"\nvoid {name}(void)\n{{\n    {body};\n}}\n')

    def test_new_file_cycle(self):
        self.write_calls(a="b()", b="struct a *p = 0; /* a() */")
        self.expect()
        self.write_calls(b="CALL_A()")
        self.expect(("file-cycle", "common/low/a/low.c", 1))
        self.assertIn("(common/low/a/low.c uses b, common/low/b/low.c uses a)", self.lint()[0].problem)

    def test_call_to_a_higher_layer(self):
        with unittest.mock.patch.dict("checks_layering.LAYERS", {"common/low": ("a", "b")}):
            self.write_calls(b="a()")
            self.expect()
            self.write_calls(a="b()", b="")
            self.expect(("layer", "common/low/a/low.c", 1))

    def test_file_cycle_through_a_pasted_name(self):
        self.write_calls(a="b()", b="#define HANDLER(x, y) x##y\n    void (*volatile handler)(void) = HANDLER(a,)")
        self.expect(("file-cycle", "common/low/a/low.c", 1))

    def test_file_cycle_that_the_optimizer_removes(self):
        self.write_calls(a="b()", b="int never = 0; if (never) a()")
        for self.optimization in ("-O0", "-O2"):
            self.expect(("file-cycle", "common/low/a/low.c", 1))

    def test_file_cycles_split_but_do_not_merge(self):
        self.write(CYCLES, "common/low: a/low.c b/low.c\n    c/low.c d/low.c\n")
        self.write_calls(a="b()", b="a(); c()", c="d()", d="c(); a()")
        self.expect()
        for body, finding in (("c()", ("baseline", CYCLES, 1)), ("c(); a()", ("file-cycle", "common/low/c/low.c", 1))):
            self.write_calls(d=body)
            self.expect(finding)
            lint.lower_baselines(self.root, self.build)
            self.assertEqual(self.read(CYCLES), "common/low: a/low.c b/low.c\ncommon/low: c/low.c d/low.c\n")

    def test_file_replaces_another_in_a_cycle(self):
        self.write(CYCLES, "common/low: a/low.c b/low.c c/low.c\n")
        self.write_calls(a="b()", b="d()", c="a()", d="a()")
        self.expect(("baseline", CYCLES, 1), ("file-cycle", "common/low/d/low.c", 1))
        lint.lower_baselines(self.root, self.build)
        self.assertEqual(self.read(CYCLES), "common/low: a/low.c b/low.c\n")

    def test_lowering_never_adds_a_cycle(self):
        self.write(CYCLES, "common/low: a/low.c b/low.c\n")
        self.write_calls(a="b()", b="a()", c="d()", d="c()")
        self.expect(("file-cycle", "common/low/c/low.c", 1))
        lint.lower_baselines(self.root, self.build)
        self.assertEqual(self.read(CYCLES), "common/low: a/low.c b/low.c\n")

    def test_unbuilt_module(self):
        self.expect()
        os.remove(f"{self.build}/liblow.a")
        self.assertEqual([finding.rule for finding in self.lint()], ["symbol"])
        for build in (self.build, None):
            self.assertRaises(SystemExit, lint.lower_baselines, self.root, build)

    def test_exceptions(self):
        self.add("common/low/low.c", self.long_function(71))
        row = "function-length common/low/low.c longer: it is one table of cases.\n"
        self.write("tests/lint/exceptions.txt", row)
        self.expect()
        self.write("common/low/low.c", LOW_C)
        self.expect(("exception", "tests/lint/exceptions.txt", 1))
        self.write("tests/lint/exceptions.txt", "extern common/low/low.c: because we want it.\n")
        self.expect(("exception", "tests/lint/exceptions.txt", 1))
        self.write("tests/lint/exceptions.txt", "call common/low/low.c time: because\n")
        self.expect(("exception", "tests/lint/exceptions.txt", 1))

    def test_calls(self):
        calls = ["time(0)", "clock_gettime (0, 0)", "getenv(0)", "uv_run(0, 0)", "rand()",
                 "open(0, 0)", "fopen(0, 0)", "pthread_create(0, 0, 0, 0)", "usleep(1)"]
        text = "".join(f"#if 0\n{call};\n#endif\n" for call in calls)
        self.add("broker/high/high.c", text)
        self.expect(*[("call", "broker/high/high.c", 10 + 3 * i) for i in range(len(calls))])

    def test_allowed_calls(self):
        self.add("broker/high/high.c", "#if 0\nops->open(1); x.time(2); env_open(3); /* time(4) */"
                                       '\n"getenv(5)"; reopen(6);\n#endif\n')
        self.write("broker/os/os.c", "#if 0\ntime(0);\n#endif\n")
        self.expect()

    def test_line_rules(self):
        self.add("common/low/low.h", "/* TO" "DO: later */\n\tint tabbed;\nint blank; \n"
                 + "/* " + "w" * 95 + " */\n" + "/* " + "w" * 94 + " */\n")
        where = "common/low/low.h"
        self.expect(("marker", where, 2), ("tab", where, 3), ("blank", where, 4),
                    ("columns", where, 5))

    def test_shell(self):
        self.write("conf/good.sh", "#!/bin/bash\nif true; then echo yes; fi\n")
        self.write("conf/bad.sh", "#!/bin/bash\necho start\nif true; then echo yes\n")
        self.write(".ci/run", "#!/usr/bin/env bash\ncase x in\n")
        self.expect(("shell", "conf/bad.sh", 4), ("shell", ".ci/run", 3))

    def test_python(self):
        self.write("tests/low.py", "import os\n\nif os.sep:\n    LOW = 1\n\n\ndef low():\n    return LOW\n")
        self.write("tests/high.py", "import low\nfrom low import LOW\n\nprint(low.low(), LOW, low.__name__)\n")
        self.write("tests/run", "#!/usr/bin/env python3\nimport low\nprint(low.os)\n")
        self.expect()
        self.add("tests/high.py", "from low import gone\nprint(low.gone)\n")
        self.add("tests/run", "print(low.gone)\n")
        self.write("tests/bad.py", "x = 1\nif x:\n")
        self.expect(("python", "tests/high.py", 5), ("python", "tests/high.py", 6),
                    ("python", "tests/run", 4), ("python", "tests/bad.py", 2))

    def test_python_packages(self):
        self.write("tests/support/__init__.py", "ROOT = 1\n")
        self.write("tests/support/node.py", "def start():\n    pass\n")
        self.write("tests/other/node.py", "gone = 1\n")
        lines = ["from tests.support import ROOT, node", "import tests.support.node", "from tests.support.node import start",
                 "from ..support.node import start", "node.start()", "tests.support.node.start()"]
        broken = ["from tests.support import gone", "import tests.gone.node"] + [line.replace("start", "gone") for line in lines[2:]]
        self.write("tests/other/test_a.py", "\n".join(lines + broken))
        self.expect(*[("python", "tests/other/test_a.py", line) for line in range(7, 13)])

    def test_pytest_fixtures_and_hooks(self):
        self.write("tests/node.py", "import pytest\n@pytest.fixture\ndef node():\n    pass\n")
        self.write("tests/conftest.py", "from tests.node import node\ndef pytest_configure(config):\n    pass\n")
        self.write("tests/test_a.py", "from tests import node\ndef test_a(node):\n    node.kill()\n")
        self.expect()

    def test_sys_path(self):
        text = ("import site, sys\nfrom sys import path as p\nprint(sys.path[0], 'sys.path.append(1)')\n"
                "sys.path.insert(0, 'a')\nsys.path[:0] = ['a']\nsys.path += ['a']\np.append('a')\nsite.addsitedir('a')\n")
        self.write("tests/a.py", text)
        self.write("conf/a.py", text)
        self.expect(*[("sys-path", "tests/a.py", line) for line in range(4, 9)])

    def test_markdown_links(self):
        self.write("README.md", "# Two words\n[a](#two-words) [b](common/low) [c](https://example.org/x)\n")
        self.write(".github/a.md", "[a](../README.md#two-words)\n[b](README.md)\n[c](../README.md#missing)\n")
        self.expect(("link", ".github/a.md", 2), ("link", ".github/a.md", 3))

    def test_markdown_paths(self):
        self.write("README.md", "`common/low/*.c`, `build/broker/x` and a broker/controller node\n"
                                "`broker/missing.c`\n```sh\nconf/missing.sh --help\n```\n")
        self.expect(("path", "README.md", 2), ("path", "README.md", 4))

    def test_the_manual_links_only_to_itself(self):
        self.write("README.md", "[a](common/docs/a.md)\n")
        self.write("common/docs/a.md", "# A\n[a](#a) [b](a.md)\n[c](../../README.md)\n")
        self.expect(("link", "common/docs/a.md", 3))

    def test_commit_hashes(self):
        self.write("README.md", "1234567 defaced 550e8400-e29b 0x1f00aa11\nMeasured on 24054ce20.\n`" + "a1" * 20 + "`\n")
        self.expect(("commit", "README.md", 2), ("commit", "README.md", 3))

    def test_references_to_pages(self):
        self.write("common/docs/guide.md", "# Guide\n## Dead host\n")
        self.write("conf/README.md", "# Design\n")
        self.write("conf/CMakeLists.txt", "generate_file(alerts.md barnabas --help=alerts)\n")
        right = ['guide.md, common/docs/guide.md, README.md and conf/README.md', '/usr/share/doc/barnabasd/alerts.md#any',
                 '"[a](guide.md#dead-"\n  "host)"', '"Dead\n# host" in guide.md', 'GUIDE("guide.md", "Dead host")']
        wrong = ['gone.md', 'broker/docs/guide.md', '/usr/share/doc/barnabas/README.md', '[a](README.md)', 'guide.md#gone',
                 '"see \\"Gone "\n  "host\\" in guide.md"', 'guide.md, "Gone"', 'GUIDE("guide.md", "Gone")',
                 "guide_steps.block('guide.md', 'Gone', 1)"]
        for number, text in enumerate(wrong + right):
            self.write(f"conf/{number:02}.txt", f"# The first line.\n{text}\n")
        self.assertEqual([path for rule, path, _ in self.found() if rule == "page"],
                         [f"conf/{number:02}.txt" for number in range(len(wrong))])

    def test_top_level(self):
        self.write("notes.txt", "x\n")
        self.expect(("top-level", "notes.txt", 1))

    def test_include_of_undeclared_dependency(self):
        self.add("broker/high/high.c", '#include "broker/side/side.h"\n')
        self.expect(("include", "broker/high/high.c", 9))

    def test_modules_that_share_a_folder(self):
        self.modules["twin"] = ("broker/high", "low side")
        self.write("broker/high/twin.c", '#include "broker/side/side.h"\n')
        self.expect()

    def test_include_outside_any_module(self):
        self.add("broker/high/high.c", '#if 0\n#include "high.h"\n#endif\n')
        self.expect(("include", "broker/high/high.c", 10))

    def test_order_of_effects(self):
        unordered = ["f(draw(), draw());", "x = draw() + (a ? draw() : 0);", "int v[] = {draw(), draw()};",
                     "v[draw()] = a ? draw() : 0;", "f(a && draw(), b || env_post());", "if (draw() < draw()) { f(); }"]
        ordered = ["x = draw(draw());", "x = draw() ? draw() : draw();", "f(draw() && draw(), g());",
                   "if (draw()) { draw(); } else { draw(); }", "for (x = draw(); draw(); draw()) { draw(); }"]
        self.write("tests/sim/draw.c", "int draw(void)\n{\n    return rng_next();\n}\n")
        self.write("tests/sim/use.c", "void use(void)\n{\n    " + "\n    ".join(unordered + ordered) + "\n}\n")
        self.expect(*[("effect-order", "tests/sim/use.c", 3 + i) for i in range(len(unordered))])

    def test_console_includes_broker(self):
        self.write("console/main.c", '#include "broker/high/high.h"\n')
        self.expect(("include", "console/main.c", 1))

    def test_symbol_of_undeclared_dependency(self):
        self.add("broker/high/high.c", "int side_answer(void);\nint high_reach(void);\n"
                                       "int high_reach(void)\n{\n    return side_answer();\n}\n")
        self.expect(("symbol", "broker/high/high.c", 1),
                    ("declaration", "broker/high/high.c", 9), ("declaration", "broker/high/high.c", 10))

    def test_declaration_in_unrelated_header(self):
        self.write("broker/high/time_format.c", "const int time_limit = 1;\n\nint time_parse(void)\n{\n}\n")
        declarations = "extern const int other, time_limit;\n[[nodiscard]] int time_parse(void);\n"
        for name in ("time_format.h", "time.h", "high_internal.h", "text_format.h"):
            self.write("broker/high/" + name, declarations)
        self.add("broker/high/high.h", declarations)
        self.expect(("declaration", "broker/high/text_format.h", 1), ("declaration", "broker/high/text_format.h", 2))

    def test_dependency_cycle(self):
        self.modules["low"] = ("common/low", "high")
        self.expect(("cycle", "common/low/CMakeLists.txt", 1),
                    ("cycle", "broker/high/CMakeLists.txt", 1),
                    ("upward", "common/low/CMakeLists.txt", 1))


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class BaselineHistoryTest(unittest.TestCase):
    FUNCTIONS = "console/a.c f 25\nconsole/b.c g 22\n"
    FILES = "console: a.c b.c\nconsole: c.c d.c\n"
    write = LintTest.write

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = os.path.join(folder.name, "tree")
        for name in "abcde":
            self.write(f"console/{name}.c", f"int {name};\n")
        self.git("init")
        self.commit(functions="", cycles="")  # A raise from before the rule does not count.
        self.commit(functions=self.FUNCTIONS, cycles=self.FILES)
        self.write(THIS_FILE, "")
        self.commit()

    def git(self, *arguments):
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *arguments],
                       cwd=self.root, env=environment, check=True, capture_output=True)

    def edit(self, functions=None, cycles=None):
        for path, text in ((BRANCHES, functions), (CYCLES, cycles)):
            if text is not None:
                self.write(path, text)

    def commit(self, **baselines):
        self.edit(**baselines)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "change")

    def expect(self, *places, notice=None):
        findings = list(check_history(Tree(self.root)))
        if notice:
            self.assertIn(findings[0].rule, lint.ADVISORY)
            self.assertIn(notice, findings.pop(0).problem)
        self.assertEqual([(f.rule, f.path, f.line) for f in findings], [("raised-baseline", *place) for place in places])

    def test_lowered(self):
        self.expect()
        self.edit(functions="console/a.c f 24\n", cycles="console: c.c d.c\n")
        self.expect()

    def test_raised_function(self):
        for text, line in (("console/a.c f 26\n", 1), (self.FUNCTIONS + "console/a.c h 21\n", 3), ("console/c.c h 21\n", 1)):
            self.edit(functions=text)
            self.expect((BRANCHES, line))

    def test_raised_cycle(self):
        for text, line in (("console: a.c b.c e.c\n", 1), ("console: a.c e.c\n", 1), ("console: a.c b.c c.c d.c\n", 1),
                           (self.FILES + "console: b.c c.c\n", 3)):
            self.edit(cycles=text)
            self.expect((CYCLES, line))

    def test_lint_reports_a_raise(self):
        self.edit(functions="console/a.c f 26\n")
        self.assertIn("raised-baseline", {finding.rule for finding in lint.run(self.root)} - lint.ADVISORY)

    def test_committed_raise_fails_until_it_is_taken_back(self):
        self.commit(functions="console/a.c f 27\n", cycles="console: a.c b.c e.c\n")
        self.commit(functions="console/a.c f 26\n")
        self.commit()
        self.expect((BRANCHES, 1), (CYCLES, 1))
        self.commit(functions="console/a.c f 25\n", cycles="console: a.c b.c\n")
        self.expect()

    def test_lowered_and_raised_again(self):
        self.commit(functions="console/a.c f 24\n", cycles="console: a.c b.c\n")
        self.commit(functions=self.FUNCTIONS, cycles=self.FILES)
        self.expect((BRANCHES, 1), (BRANCHES, 2), (CYCLES, 2))

    def test_raise_in_the_commit_that_adds_the_rule(self):
        self.edit(functions="console/a.c f 26\n")
        self.git("commit", "--all", "--amend", "--no-edit")
        self.expect((BRANCHES, 1))

    def test_commit_without_a_baseline(self):
        os.remove(os.path.join(self.root, BRANCHES))
        self.commit()
        self.commit(functions="console/a.c f 26\nconsole/b.c g 22\n")
        self.expect((BRANCHES, 1))

    def test_renamed_file(self):
        self.git("mv", "console/a.c", "console/x.c")
        self.edit(functions="console/x.c f 25\n", cycles="console: b.c x.c\n")
        self.expect()
        self.commit()
        self.write("console/x.c", "char rewritten;\n")
        self.write("console/a.c", "char unrelated;\n")
        self.commit()
        self.expect()
        self.edit(functions="console/x.c f 26\n", cycles="console: a.c b.c x.c\n")
        self.expect((BRANCHES, 1), (CYCLES, 1))

    def test_file_moved_and_rewritten(self):
        os.remove(os.path.join(self.root, "console/a.c"))
        self.write("console/low/a.c", "char rewritten;\n")
        self.edit(cycles="console: b.c low/a.c\n")
        self.expect()
        self.commit()
        self.git("mv", "console/low/a.c", "console/low/x.c")
        self.commit()
        self.commit(cycles="console: b.c low/x.c\n")
        self.expect()

    def test_function_moved_and_then_renamed(self):
        self.commit(functions="console/c.c f 25\n")
        self.commit(functions="console/c.c h 25\n")
        self.expect()
        self.edit(functions="console/c.c i 25\nconsole/c.c j 21\n")
        self.expect((BRANCHES, 2))

    def test_shallow_clone(self):
        self.commit(functions="console/a.c f 26\n")
        for depth, places, notice in ((1, [], "shallow"), (2, [(BRANCHES, 1)], "shallow"), (3, [(BRANCHES, 1)], None)):
            origin, clone = self.root, f"{self.root}-{depth}"
            self.git("clone", f"--depth={depth}", "file://" + origin, clone)
            self.root = clone
            self.expect(*places, notice=notice)
            self.root = origin

    def test_archive_inside_another_checkout(self):
        self.root = os.path.join(self.root, "archive")
        self.edit(functions="console/a.c f 26\n", cycles="")
        self.expect(notice="not a git checkout")

    def test_unreadable_history(self):
        with mock.patch.dict(os.environ, PATH=self.root):
            self.expect(notice="git is not installed")
        os.remove(os.path.join(self.root, ".git/HEAD"))
        self.expect(notice="git cannot read the history")

    def test_checkout_of_another_user(self):
        self.commit(functions="console/a.c f 26\n")
        with mock.patch.dict(os.environ, GIT_TEST_ASSUME_DIFFERENT_OWNER="1", GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_NOSYSTEM="1"):
            self.expect((BRANCHES, 1))


if __name__ == "__main__":
    unittest.main()
