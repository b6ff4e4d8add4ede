"""Per-file checks: whitespace, line and function length, banned calls and shell syntax."""

import functools
import os
import re
import subprocess

from source_tree import CALL, Finding, line_of

FILE_LINES = 600
FUNCTION_LINES = 70
COLUMNS = 100
TOP_LEVEL = {"CMakeLists.txt", "CMakePresets.json", "README.md", "CHANGELOG.md", "LICENSE",
             "broker", "common", "conf", "console", "tests"}
IGNORED_TOP_LEVEL = {"build", "barnabas-data"}

# Only these folders may call the operating system directly. Other code must go through broker/env.
OS_ACCESS_ALLOWED = ("broker/os/", "common/kerberos/", "common/libraries/", "common/net/", "common/secrets/", "console/", "tests/")
BANNED = [
    (r"clock_gettime|gettimeofday|localtime(?:_r)?|gmtime(?:_r)?|time", "env_now_ms or env_timestamp_ms"),
    (r"env_wall_ms", "env_expiry_ms, env_retention_start_ms or env_timestamp_ms, which allow for a wrong clock"),
    (r"uv_\w+", "the functions in broker/env/env.h"),
    (r"rand|srand|random|srandom|drand48|arc4random|getrandom", "env_random"),
    (r"getenv|secure_getenv", "a setting"),
    (r"pthread_\w+|thread_start|thrd_\w+|mtx_\w+|fork|system|popen", "a job: env_job_submit"),
    (r"open|openat|creat|fopen|freopen|fdopen|mmap|pread|pwrite|preadv|pwritev|fsync|fdatasync",
     "a job with env_fs_*"),
    (r"socket|getaddrinfo|epoll_\w+|poll|select", "env_listen, env_connect"),
    (r"sleep|usleep|nanosleep", "env_timer_set"),
]
UNFINISHED_WORDS = ("TO" "DO", "FIX" "ME", "XX" "X")
MARKER = re.compile(rf"\b({'|'.join(UNFINISHED_WORDS)})\b")


def check_top_level(tree):
    for name in sorted(os.listdir(tree.root)):
        if name not in TOP_LEVEL | IGNORED_TOP_LEVEL and not name.startswith("."):
            yield Finding("top-level", name, 1, "unexpected top-level entry",
                          "move it into a module, conf or tests")


def check_lines(tree):
    for path in tree.text_files():
        is_c = path.endswith((".c", ".h"))
        may_be_unfinished = any(word in tree.text(path) for word in UNFINISHED_WORDS)
        for number, line in tree.lines(path):
            if line != line.rstrip() and not path.endswith(".md"):
                yield Finding("blank", path, number, "trailing whitespace", "remove it")
            if may_be_unfinished and MARKER.search(line):
                yield Finding("marker", path, number, f"'{MARKER.search(line).group(1)}'",
                              "finish the work, or open an issue")
            if is_c and "\t" in line:
                yield Finding("tab", path, number, "the line contains a tab", "indent with 4 spaces")
            if is_c and len(line) > COLUMNS:
                yield Finding("columns", path, number, f"the line has {len(line)} columns",
                              f"break the line at {COLUMNS}")


def check_file_length(tree):
    for path in tree.text_files():
        if path.endswith((".c", ".h", ".py", ".sh")):
            count = tree.text(path).count("\n")
            if count > FILE_LINES:
                yield Finding("file-length", path, count, f"the file has {count} lines",
                              "consider a split if it has more than one responsibility")


def check_function_length(tree):
    for path in tree.c_files():
        for name, first, count, _ in tree.functions(path):
            if count > FUNCTION_LINES:
                yield Finding("function-length", path, first, f"{name} has {count} lines",
                              f"split it into functions of at most {FUNCTION_LINES} lines", name)


def check_extern(tree):
    for path in tree.c_files():
        if path.endswith(".c") and "extern" in tree.text(path):
            for number, line in tree.code_lines(path):
                if re.match(r"\s*extern\b", line):
                    yield Finding("extern", path, number, "extern in a .c file",
                                  "include the header that declares it")


@functools.cache
def replacement_for(name):
    """Returns what to use instead of a banned function, or None."""
    return next((instead for names, instead in BANNED if re.fullmatch(names, name)), None)


def check_calls(tree):
    for path in tree.c_files():
        if path.startswith(OS_ACCESS_ALLOWED):
            continue
        for call in CALL.finditer(tree.code(path)):
            if instead := replacement_for(call[1]):
                yield Finding("call", path, line_of(call), f"{call[1]} must not be called in this module",
                              f"use {instead}", call[1])


def check_shell(tree):
    for path in tree.shell_files():
        done = subprocess.run(["bash", "-n", os.path.join(tree.root, path)],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            first = done.stderr.strip().split("\n")[0]
            number = re.search(r"line (\d+)", first)
            yield Finding("shell", path, int(number.group(1)) if number else 1,
                          "bash syntax error", first)


def check_tests_are_built(tree):
    for path in tree.files:
        match = re.fullmatch(r"(tests/.*/)test_(\w+)\.c", path)
        if match and match[1] != "tests/support/":
            folder = re.sub(r"^(tests/console/)(all_features|client|core|features/\w+)/$", r"\1", match[1])
            lists = folder + "CMakeLists.txt"
            if lists not in tree.files or not re.search(r"\bunit_tests\(", tree.text(lists)):
                yield Finding("unbuilt-test", path, 1, "no target builds this test", "call unit_tests() in " + lists)


CHECKS = [check_top_level, check_lines, check_file_length, check_function_length, check_extern,
          check_calls, check_shell, check_tests_are_built]
