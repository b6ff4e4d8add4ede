"""Checks that documents, scripts and messages spell the console's commands as NOUN VERB, not by their hidden aliases."""

import re

from source_tree import Finding

ALIASES = "console/app/command_aliases.c"
# These files implement or test the aliases.
EXEMPT = ("console/app/command_aliases.", "console/app/options.c", "tests/", "findings/")
ROW = re.compile(r'\{"([^"]+)",\s+\.command = "([^"]+)"')


def alias_pattern(words, command):
    """Returns a pattern for the places where `words` can only be meant as a command."""
    name = re.escape(words) + r"(?![-\w])"
    if command.startswith(words + " "):  # A noun without its verb.
        name += "(?! [a-z-])"
    if words.startswith("--"):
        return r"barnabas [^`|;#]*" + name if words != "--replay" else r"barnabas --replay \S+ *(`|#|$)"
    leads = [r"\bbarnabas (-[bc] \S+ )*"]
    if not re.search(r" (list|describe|tail|explain)", command) and words != "q":  # The prompt also takes the names of views.
        leads.append(r"(?<![\w:$%.-]):")
        return "(%s)%s|`%s [^`]*`" % ("|".join(leads), name, re.escape(words))
    return leads[0] + name


def check_spellings(tree):
    if ALIASES not in tree.files:
        return
    rules = [(words, command, re.compile(alias_pattern(words, command))) for words, command in ROW.findall(tree.text(ALIASES))]
    rules += [(option, "NOUN VERB", re.compile(option + r"(?![-\w])")) for option in ("--once", "--wait-healthy")]
    for path in tree.text_files():
        if path.startswith(EXEMPT) and not path.endswith(".md"):
            continue
        text = tree.text(path)
        candidates = [rule for rule in rules if rule[0] in text] if "barnabas" in text or path.startswith("console/") else []
        for number, line in tree.lines(path) if candidates else ():
            for words, command, pattern in candidates:
                if words in line and pattern.search(line):
                    yield Finding("command", path, number, f"'{words}' is a hidden alias", f"write '{command}'")
                    break


CHECKS = [check_spellings]
