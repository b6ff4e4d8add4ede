"""Finds effects whose order C leaves unspecified, so that a simulator seed could run differently in another build.

An effect is a random draw or the scheduling of an event, directly or through calls. Macros and function pointers are not followed.
"""

import collections
import re

from source_tree import CALL, Finding

FOLDERS = ("broker/", "tests/sim/", "tests/support/rng.")
EFFECTS = {"rng_next", "env_random", "env_post", "env_timer_set", "env_job_submit", "env_job_submit_short", "env_send",
           "sim_schedule", "sim_record"}
TOKEN = re.compile(r"(?:\.|->)?\w+|&&|\|\||[=!<>]=|\S")
SEQUENCE_POINTS = {"&&", "||", "?", ":"}
CONDITIONS = {"if", "for", "while", "switch"}


def calls_with_effects(tree, paths):
    """Returns, for each function (path, name), the names of the functions with effects that it calls."""
    callers = collections.defaultdict(list)
    for path in paths:
        local = {function.name for function in tree.functions(path)} - EFFECTS
        for function in tree.functions(path):
            for name in set(CALL.findall(function.body)):
                callers[path if name in local else None, name].append((path, function.name))
    found = collections.defaultdict(set)
    todo = [(None, name) for name in EFFECTS]
    while todo:
        callee = todo.pop()
        for path, name in callers.pop(callee, ()):
            found[path, name].add(callee[1])
            todo += [(path, name), (None, name)]
    return found


class Brackets:
    """The effects so far between a pair of brackets, in the current statement."""

    def __init__(self, opener, previous):
        self.opener = opener
        self.previous = previous
        self.has_effect = False
        self.in_operand = False  # Since the last sequence point.
        self.in_item = False  # In the current argument, initializer or side of an assignment.
        self.in_earlier_item = False
        self.is_block = False

    def end_statement(self):
        self.in_operand = self.in_item = self.in_earlier_item = False


def unordered_effects(body, names):
    """Yields the position in a function's body of each effect that is not sequenced after the one before it."""
    stack = [Brackets("", "")]
    previous = ""
    for match in TOKEN.finditer(body):
        token, inner = match[0], stack[-1]
        if token in ("(", "[", "{"):
            stack.append(Brackets(token, previous))
        elif token in (")", "]", "}") and len(stack) > 1:
            stack.pop()
            outer = stack[-1]
            if inner.is_block or inner.previous in CONDITIONS:
                outer.end_statement()
                outer.is_block = True
            elif inner.has_effect or (inner.opener == "(" and inner.previous in names):
                if outer.in_operand or outer.in_earlier_item:
                    yield match.start()
                outer.has_effect = outer.in_operand = outer.in_item = True
        elif token == ";":
            inner.end_statement()
            inner.is_block = True
        elif token in (",", "="):
            inner.in_earlier_item |= inner.in_item
        elif token in SEQUENCE_POINTS:
            inner.in_operand = False
        previous = token


def check_effect_order(tree):
    paths = [path for path in tree.c_files() if path.startswith(FOLDERS)]
    calls = calls_with_effects(tree, paths)
    for path in paths:
        for function in tree.functions(path):
            names = calls[path, function.name]
            if sum(function.body.count(name + "(") for name in names) < 2:
                continue
            for position in unordered_effects(function.body, names):
                line = function.line + function.line_count - 1 - function.body.count("\n", position)
                yield Finding("effect-order", path, line, "the compiler chooses the order of two random draws or scheduled events",
                              "make the calls in separate statements")


CHECKS = [check_effect_order]
