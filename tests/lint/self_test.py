#!/usr/bin/env python3
"""Tests lint.py: each case adds a violation to a small source tree and checks the reported rule and location."""

import os
import subprocess
import tempfile
import unittest

import lint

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
        self.write("broker/side/side.c", "int side_answer(void);\nint side_answer(void)\n"
                                         "{\n    return 1;\n}\n")
        self.write("tests/lint/exceptions.txt", "# none\n")

    def tearDown(self):
        self.folder.cleanup()

    def write(self, path, text):
        path = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)

    def add(self, path, text):
        with open(os.path.join(self.root, path), encoding="utf-8") as f:
            self.write(path, f.read() + text)

    def compile(self):
        for name, (folder, _) in self.modules.items():
            source = os.path.join(self.root, folder, name + ".c")
            obj = os.path.join(self.build, name + ".c.o")
            subprocess.run(["cc", "-I", self.root, "-c", source, "-o", obj], check=True)
            subprocess.run(["ar", "rc", os.path.join(self.build, f"lib{name}.a"), obj],
                           check=True)

    def found(self):
        with open(os.path.join(self.build, "modules.txt"), "w", encoding="utf-8") as f:
            for name, (folder, uses) in self.modules.items():
                f.write(f"{name}|{folder}|{uses}|{self.build}/lib{name}.a\n")
        self.compile()
        return [(f.rule, f.path, f.line) for f in lint.run(self.root, self.build)]

    def expect(self, *findings):
        self.assertEqual(sorted(self.found()), sorted(findings))

    def test_clean_tree(self):
        self.expect()

    def test_action_kinds(self):
        text = 'a->spec.ops == &action_elect;\nstrcmp(entry->kind, "elect");\nstrcmp(action_name(a), "elect");\nx = &action_elect;\n'
        for path in ("console/ui/dialog.c", "console/actions/kinds/elect.c"):
            self.write(path, text)
        self.assertEqual([(path, line) for rule, path, line in self.found() if rule == "action-kind"],
                         [("console/ui/dialog.c", line) for line in (1, 2, 3)])

    def test_unbuilt_test(self):
        self.write("tests/unit/CMakeLists.txt", "unit_test(test_built SOURCES test_built.c)\n")
        self.write("tests/unit/test_built.c", "int built;\n")
        self.write("tests/unit/test_forgotten.c", "int forgotten;\n")
        self.expect(("unbuilt-test", "tests/unit/test_forgotten.c", 1))

    def test_parent_include(self):
        self.add("broker/high/high.c", '#include "../side/side.h"\n')
        self.expect(("include-parent", "broker/high/high.c", 9))

    def test_settings(self):
        rows = '    TEXT("a.b", BOOL, "true", IMPLEMENTED, 0,\n         "Is IGNORED."),\n'
        rows += '    NUMBER("c.d", INT, "1", 0, 9, "ms",\n           IGNORED, 0, "Is IMPLEMENTED."),\n'
        self.write("broker/config/settings_x.c", rows)
        self.expect(("setting", "broker/config/settings_x.c", 1))
        self.add("broker/high/high.c", '/* */ const char *high[] = {"c.d", "e.f"};\n')
        self.write("broker/config/topic_config.c", '    {"e.f", {{"a.b", 1}}},\n')
        self.expect(("setting", "broker/config/settings_x.c", 1))
        self.add("broker/high/high.c", 'const char *higher[] = {\n    "e.f",\n    "c.d",\n};\n')
        self.expect(("setting", "broker/config/settings_x.c", 3))

    def test_snapshot_fields(self):
        tables = "console/model/fields/a_fields.c"
        self.write("console/model/model.h", "struct a {\n    int id; /* b; */\n    const char *name;\n};\n")
        for row, lines in (("{2, AT(name), FIELD_TEXT},", []), ("", [4]), ("{1, AT(name), FIELD_TEXT},", [3]),
                           ("{2, AT(name), FIELD_NUMBER},", [3])):
            self.write(tables, "#define OWNER struct a\n{1, AT(id), FIELD_NUMBER},\n%s\n#undef OWNER\n" % row)
            self.expect(*[("field", tables, line) for line in lines])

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

    def test_markdown_links(self):
        self.write("README.md", "# Two words\n[a](#two-words) [b](common/low) [c](https://example.org/x)\n")
        self.write(".github/a.md", "[a](../README.md#two-words)\n[b](README.md)\n[c](../README.md#missing)\n")
        self.expect(("link", ".github/a.md", 2), ("link", ".github/a.md", 3))

    def test_markdown_paths(self):
        self.write("README.md", "`common/low/*.c`, `build/broker/x` and a broker/controller node\n"
                                "`broker/missing.c`\n```sh\nconf/missing.sh --help\n```\n")
        self.expect(("path", "README.md", 2), ("path", "README.md", 4))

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

    def test_console_includes_broker(self):
        self.write("console/main.c", '#include "broker/high/high.h"\n')
        self.expect(("include", "console/main.c", 1))

    def test_symbol_of_undeclared_dependency(self):
        self.add("broker/high/high.c", "int side_answer(void);\nint high_reach(void);\n"
                                       "int high_reach(void)\n{\n    return side_answer();\n}\n")
        self.expect(("symbol", "broker/high/high.c", 1))

    def test_dependency_cycle(self):
        self.modules["low"] = ("common/low", "high")
        self.expect(("cycle", "common/low/CMakeLists.txt", 1),
                    ("cycle", "broker/high/CMakeLists.txt", 1),
                    ("upward", "common/low/CMakeLists.txt", 1))


if __name__ == "__main__":
    unittest.main()
