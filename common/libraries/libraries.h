/* The shared libraries of optional features, which a process loads when it first needs them.
 *
 * The code that accepts a feature's settings calls library_load(), and refuses them if that fails.
 * The feature then calls the library through the table in its header, as in
 * libcurl()->curl_easy_init(). common/dependencies.cmake names the files and the packages. */
#pragma once

#include "common/base/prelude.h"

struct library_symbol {
    const char *name; /* NULL ends a list. */
    void *pointer;    /* The pointer that receives the symbol's address. */
};

struct library {
    const char *file;     /* The soname, or "" if the program was built without the library. */
    const char *packages; /* For messages: the name of its package on each system. */
    const struct library_symbol *symbols;
    enum err (*initialize)(struct err_text *text); /* Runs before any other use. May be NULL. */
    _Atomic bool is_loaded;
};

extern struct library library_archive, library_curl, library_gssapi, library_jose;
extern struct library library_microhttpd;

/* Loads the library, unless it is loaded, for the rest of the process's life. Any thread may call
 * this. It reads files until it has succeeded, so a package can be installed without a restart.
 *
 * Returns ERR_UNSUPPORTED, with a message that starts with `feature` and names the package. */
enum err library_load(struct library *library, const char *feature, struct err_text *text);
/* Asserts that library_load() succeeds. */
void library_require(struct library *library);

/* For a list of symbols, these make the members of a table, each with the type that the library's
 * header declares, and the library_symbol entries that fill the variable `table`. */
#define LIBRARY_MEMBER(symbol) __typeof__(symbol) *symbol;
#define LIBRARY_SYMBOL(symbol) {#symbol, &table.symbol},
