#include "tests/unit/tier_format/memory_store.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"

struct memory_store memory_store;

static struct memory_object *find_object(const char *key)
{
    for (size_t i = 0; i < memory_store.count; i++) {
        if (strcmp(memory_store.objects[i].key, key) == 0) {
            return &memory_store.objects[i];
        }
    }
    return NULL;
}

struct memory_object *memory_store_match(const char *pattern)
{
    for (size_t i = 0; i < memory_store.count; i++) {
        if (fnmatch(pattern, memory_store.objects[i].key, 0) == 0) {
            return &memory_store.objects[i];
        }
    }
    return NULL;
}

void memory_store_remove(const char *key)
{
    struct memory_object *object = find_object(key);
    if (object != NULL) {
        bytes_free(&object->content);
        memmove(object, &memory_store.objects[--memory_store.count], sizeof *object);
    }
}

void memory_store_set(const char *key, const void *data, size_t size)
{
    struct memory_object object = {0};
    snprintf(object.key, sizeof object.key, "%s", key);
    if (size > 0) {
        bytes_append(&object.content, data, size);
    }
    memory_store_remove(key);
    ASSERT(memory_store.count < MEMORY_OBJECTS_MAX);
    memory_store.objects[memory_store.count++] = object;
}

static enum err count_request(enum err e, struct err_text *why)
{
    memory_store.request_count++;
    if (e != ERR_NONE) {
        err_set(why, "%s", err_name(e));
    }
    return e;
}

static enum err put_in_memory(const struct object_call *unused, const char *key,
                              const struct object_source *source, struct err_text *why)
{
    (void)unused;
    struct bytes content = {0};
    size_t size = (size_t)source->size;
    ASSERT(size == 0 ||
           source->read(source->ctx, bytes_extend(&content, size), size, why) == ERR_NONE);
    if (memory_store.interrupts_put) {
        memory_store.interrupts_put = false;
        memory_store_remove(key);
        snprintf(memory_store.late_put.key, sizeof memory_store.late_put.key, "%s", key);
        bytes_free(&memory_store.late_put.content);
        memory_store.late_put.content = content;
        return count_request(ERR_TIMEOUT, why);
    }
    memory_store_set(key, content.data, size);
    bytes_free(&content);
    return count_request(ERR_NONE, why);
}

static enum err get_from_memory(const struct object_call *unused, const char *key, int64_t at,
                                size_t size, struct bytes *out, struct err_text *why)
{
    (void)unused;
    const struct memory_object *object = find_object(key);
    if (object != NULL && (size_t)at < object->content.size) {
        size_t left = object->content.size - (size_t)at;
        bytes_append(out, object->content.data + at, size < left ? size : left);
    }
    return count_request(object != NULL ? memory_store.get_error : ERR_NOT_FOUND, why);
}

static enum err stat_in_memory(const struct object_call *unused, const char *key,
                               struct object_stat *stat, struct err_text *why)
{
    (void)unused;
    const struct memory_object *object = find_object(key);
    *stat = (struct object_stat){.size = object != NULL ? (int64_t)object->content.size : 0};
    return count_request(object != NULL ? ERR_NONE : ERR_NOT_FOUND, why);
}

static enum err delete_from_memory(const struct object_call *unused, const char *key,
                                   struct err_text *why)
{
    (void)unused;
    memory_store_remove(key);
    return count_request(ERR_NONE, why);
}

static enum err list_memory(const struct object_call *unused, const char *folder,
                            struct object_listing *listing, struct err_text *why)
{
    (void)unused;
    enum err e = memory_store.list_error;
    for (size_t i = 0; e == ERR_NONE && i < memory_store.count; i++) {
        const struct memory_object *object = &memory_store.objects[i];
        if (strncmp(object->key, folder, strlen(folder)) == 0 &&
            (memory_store.unlisted == NULL || strstr(object->key, memory_store.unlisted) == NULL)) {
            e = object_listing_add(listing, object->key + strlen(folder),
                                   (int64_t)object->content.size, why);
        }
    }
    if (e == ERR_NONE && listing->count > 0 && memory_store.empty_folder != NULL) {
        e = object_listing_add(listing, memory_store.empty_folder, 0, why);
    }
    void (*after_list)(void) = memory_store.after_list;
    memory_store.after_list = NULL;
    if (after_list != NULL) {
        after_list();
    }
    return count_request(e, why);
}

void memory_store_reset(void)
{
    static const struct object_store_ops ops = {.put = put_in_memory,
                                                .get = get_from_memory,
                                                .stat = stat_in_memory,
                                                .remove = delete_from_memory,
                                                .list = list_memory};
    for (size_t i = 0; i < memory_store.count; i++) {
        bytes_free(&memory_store.objects[i].content);
    }
    bytes_free(&memory_store.late_put.content);
    memory_store = (struct memory_store){.store = {.ops = &ops, .location = "memory"}};
}
