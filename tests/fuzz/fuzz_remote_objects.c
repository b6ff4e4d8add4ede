/* Fuzzes the objects of a remote segment. The input is a manifest, a zero byte, and the content of
 * both other objects. The whole input is also used as a segment's custom metadata.
 *
 * A read must return exactly the requested bytes, or leave its output alone and give a cause. */
#include "broker/tier/format/manifest.h"
#include "common/base/assert.h"

enum { READ_MAX_BYTES = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input_store {
    struct object_store store;
    struct slice content;
};

static enum err get_input(const struct object_call *call, const char *key, int64_t at, size_t size,
                          struct bytes *out, struct err_text *text)
{
    (void)key;
    (void)text;
    struct slice content = CONTAINER_OF(call->store, struct input_store, store)->content;
    if ((size_t)at < content.size) {
        size_t left = content.size - (size_t)at;
        bytes_append(out, content.data + at, size < left ? size : left);
    }
    return ERR_NONE;
}

static void check_result(enum err e, struct bytes *out, int32_t size, struct err_text *text)
{
    ASSERT(out->size == (e == ERR_NONE ? (size_t)size : 0));
    ASSERT((e == ERR_NONE) == (text->text[0] == '\0'));
    bytes_free(out);
    text->text[0] = '\0';
}

static void read_segment(const struct remote_call *call, const struct remote_manifest *manifest)
{
    struct remote_location location = {.topic = "topic"};
    struct bytes out = {0};
    struct err_text text = {""};
    for (enum remote_index i = 0; i < REMOTE_INDEXES; i++) {
        enum err e = remote_objects_read_index(call, &location, manifest, i, &out, &text);
        check_result(e, &out, remote_manifest_index_bytes(manifest, i), &text);
    }
    int32_t end = manifest->segment_bytes;
    const int32_t starts[] = {0, end / 2, end - 1};
    for (size_t i = 0; end > 0 && i < sizeof starts / sizeof starts[0]; i++) {
        int32_t size = end - starts[i] < READ_MAX_BYTES ? end - starts[i] : READ_MAX_BYTES;
        enum err e =
            remote_objects_read_log(call, &location, manifest, starts[i], size, &out, &text);
        check_result(e, &out, size, &text);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct object_store_ops OPS = {.get = get_input};
    static const struct remote_storage_config CONFIG = {.key_prefix = ""};
    char key[OBJECT_KEY_MAX_BYTES + 1];
    struct remote_location location = {.topic = "topic", .custom_metadata = {NULL, data, size}};
    if (remote_objects_key(&CONFIG, &location, REMOTE_OBJECT_LOG, key, NULL) == ERR_NONE) {
        ASSERT(strcmp(key + strlen(key) - 4, ".log") == 0);
    }

    size_t json_size = strnlen((const char *)data, size);
    size_t skipped = json_size + (json_size < size);
    struct input_store input = {.store = {.ops = &OPS, .location = "the input"},
                                .content = {NULL, data + skipped, size - skipped}};
    struct remote_call call = {.objects.store = &input.store, .config = &CONFIG};
    struct remote_manifest *manifest;
    struct manifest_wrapped_key wrapped = {0};
    if (remote_manifest_parse(data, json_size, &manifest, &wrapped, NULL) == ERR_NONE) {
        read_segment(&call, manifest);
    }
    remote_manifest_free(manifest);
    bytes_free(&wrapped.secret);
    return 0;
}
