/* A C interface to the RE2 library, which has none of its own. */
#include <re2/re2.h>
#include <stdio.h>

extern "C" {
#include "broker/regex/regex.h"
}

struct regex : RE2 {
    using RE2::RE2;
};

struct regex *regex_compile(const char *pattern, size_t size, char *error, size_t error_size)
{
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(1 << 20);
    regex *compiled = new regex(re2::StringPiece(pattern, size), options);
    if (compiled->ok()) {
        return compiled;
    }
    snprintf(error, error_size, "%s", compiled->error().c_str());
    delete compiled;
    return nullptr;
}

bool regex_matches(const struct regex *regex, const char *text, size_t size)
{
    return RE2::FullMatch(re2::StringPiece(text, size), *regex);
}

void regex_free(struct regex *regex)
{
    delete regex;
}
