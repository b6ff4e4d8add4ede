/* An object store in memory, which needs no job and no file system. There is one per process. */
#pragma once

#include "broker/env/object_store.h"

enum { MEMORY_OBJECTS_MAX = 256 };

struct memory_object {
    char key[OBJECT_KEY_MAX_BYTES + 1];
    struct bytes content;
};

struct memory_store {
    struct object_store store;
    struct memory_object objects[MEMORY_OBJECTS_MAX];
    size_t count;
    int request_count;
    /* The next put fails, destroys the old object as rclone does, and is kept in `late_put`. */
    bool interrupts_put;
    struct memory_object late_put;
    enum err list_error;
    enum err get_error;
    const char *unlisted;     /* Listings omit the keys that contain this. */
    const char *empty_folder; /* Every listing with entries also has this name. */
    void (*after_list)(void); /* Runs once. */
};

extern struct memory_store memory_store;

/* Empties the store and removes its faults. Call it before the first use and after the last. */
void memory_store_reset(void);
/* Returns the first object whose key matches a shell pattern, or NULL. */
struct memory_object *memory_store_match(const char *pattern);
void memory_store_set(const char *key, const void *data, size_t size);
void memory_store_remove(const char *key);
