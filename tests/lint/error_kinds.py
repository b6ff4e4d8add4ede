#!/usr/bin/env python3
"""Tests that the compiler rejects code that mixes enum err with enum kafka_error.

    error_kinds.py COMPILER [OPTION...]

Each case must compile with the right kind of code, and fail with the wrong kind.
"""

import subprocess
import sys

DECLARATIONS = """
#include "common/wire/kafka_error.h"
enum err internal(void);
enum kafka_error protocol(void);
int number(void);
"""

# The function's return type, its body, the right expression and the wrong one.
CASES = [
    ("enum err", "RETURN_IF_ERROR(%s); return ERR_NONE;", "internal()", "protocol()"),
    ("enum kafka_error", "RETURN_IF_ERROR(%s); return KAFKA_NONE;", "protocol()", "internal()"),
    ("enum err", "RETURN_IF_ERROR(%s); return ERR_NONE;", "internal()", "number()"),
    ("enum err", "return %s;", "ERR_IO", "KAFKA_CORRUPT_MESSAGE"),
    ("enum kafka_error", 'return ERR_FAIL(NULL, %s, "failed");', "KAFKA_CORRUPT_MESSAGE", "ERR_IO"),
    ("enum kafka_error", "enum kafka_error error = %s; return error;", "protocol()", "internal()"),
    ("bool", "return protocol() == %s;", "KAFKA_NONE", "ERR_NONE"),
    ("const char *", "return kafka_error_name(%s);", "protocol()", "internal()"),
]


def compile_function(command, result_type, body):
    source = f"{DECLARATIONS}{result_type} run(void);\n{result_type} run(void) {{ {body} }}\n"
    return subprocess.run([*command, "-fsyntax-only", "-x", "c", "-"], input=source, capture_output=True, text=True)


def main(command):
    problems = []
    for result_type, body, right, wrong in CASES:
        control = compile_function(command, result_type, body % right)
        if control.returncode != 0:
            problems.append(f"the compiler rejects `{body % right}`:\n{control.stderr}")
        if compile_function(command, result_type, body % wrong).returncode == 0:
            problems.append(f"the compiler accepts `{body % wrong}` in a function that returns {result_type}")
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
