#include "common/libraries/libraries.h"

#include <dlfcn.h>
#include <pthread.h>

static pthread_mutex_t loading = PTHREAD_MUTEX_INITIALIZER;

static enum err resolve_symbols(void *handle, const struct library *library, struct err_text *text)
{
    for (const struct library_symbol *symbol = library->symbols; symbol->name != NULL; symbol++) {
        void *address = dlsym(handle, symbol->name);
        if (address == NULL) {
            return ERR_FAIL(text, ERR_UNSUPPORTED, "%s lacks %s", library->file, symbol->name);
        }
        memcpy(symbol->pointer, &address, sizeof address);
    }
    return ERR_NONE;
}

static enum err open_library(const struct library *library, struct err_text *text)
{
    /* With lazy binding, a symbol that a dependency lacks would end the process later. */
    void *handle = dlopen(library->file, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        return ERR_FAIL(text, ERR_UNSUPPORTED, "%s", dlerror());
    }
    enum err error = resolve_symbols(handle, library, text);
    if (error == ERR_NONE && library->initialize != NULL) {
        error = library->initialize(text);
    }
    if (error != ERR_NONE) {
        dlclose(handle);
    }
    return error;
}

enum err library_load(struct library *library, const char *feature, struct err_text *text)
{
    if (library->is_loaded) {
        return ERR_NONE;
    }
    if (library->file[0] == '\0') {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "%s is off in this build: install the package %s, and build Barnabas again",
                        feature, library->packages);
    }
    struct err_text cause = {""};
    pthread_mutex_lock(&loading);
    enum err error = library->is_loaded ? ERR_NONE : open_library(library, &cause);
    library->is_loaded = error == ERR_NONE;
    pthread_mutex_unlock(&loading);
    if (error != ERR_NONE) {
        err_set(text, "%s needs a library that cannot be loaded: install the package %s; %s",
                feature, library->packages, cause.text);
    }
    return error;
}

void library_require(struct library *library)
{
    enum err error = library_load(library, "", NULL);
    ASSERT(error == ERR_NONE);
}
