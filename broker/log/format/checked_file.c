/* A copy is the line "barnabas copy, crc XXXXXXXX" followed by the file's content.
 *
 * Crash safety: both new files are synced under the suffix .new. The copy is renamed first, so
 * NAME.new exists for as long as the two differ.
 *
 * Known limit: Kafka's files have no copy or checksum until Barnabas has opened them. A wrong
 * number in Kafka's offset checkpoints or partition.metadata is believed. A .txnindex that is
 * deleted while it has no .txnsum is missed until the scrubber reads the segment. */
#include "broker/log/format/checked_file.h"

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

#define LABEL              "barnabas copy, crc "
#define STAGED_SUFFIX      ".new"
#define STAGED_COPY_SUFFIX CHECKED_COPY_SUFFIX STAGED_SUFFIX

enum {
    LABEL_BYTES = sizeof LABEL - 1,
    CRC_DIGITS = 8,
    HEADER_BYTES = LABEL_BYTES + CRC_DIGITS + 1
};

static char *with_suffix(const char *path, const char *suffix)
{
    size_t size = strlen(path) + strlen(suffix) + 1;
    char *result = mem_alloc(size);
    snprintf(result, size, "%s%s", path, suffix);
    return result;
}

static void format_header(const uint8_t *data, size_t size, char header[HEADER_BYTES + 1])
{
    snprintf(header, HEADER_BYTES + 1, LABEL "%08x\n", size > 0 ? crc32c(data, size) : 0);
}

/* Returns how many digits of the checksum in the header of `copy` are wrong for the given bytes. */
static int count_wrong_digits(const struct bytes *copy, const uint8_t *data, size_t size)
{
    char header[HEADER_BYTES + 1];
    int count = 0;
    format_header(data, size, header);
    for (int i = LABEL_BYTES; i < LABEL_BYTES + CRC_DIGITS; i++) {
        count += copy->data[i] != (uint8_t)header[i];
    }
    return count;
}

static enum err read_if_present(struct env_fs *fs, const char *path, const char *suffix,
                                struct bytes *out, bool *exists, struct err_text *text)
{
    AUTO_FREE char *full_path = with_suffix(path, suffix);
    enum err e = env_fs_read_file(fs, full_path, CHECKPOINT_LIMIT_BYTES + HEADER_BYTES, out, text);
    *exists = e == ERR_NONE;
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static bool is_staged(struct env_fs *fs, const char *path)
{
    AUTO_FREE char *staged = with_suffix(path, STAGED_SUFFIX);
    return env_fs_touch(fs, staged, ENV_OPEN_READ, NULL) == ERR_NONE;
}

/* `file` is NULL if it does not exist. */
static enum checked_state compare(const struct bytes *file, const struct bytes *copy)
{
    if (copy->size < HEADER_BYTES) {
        return file != NULL ? CHECKED_UNVERIFIED : CHECKED_ABSENT;
    }
    const uint8_t *body = copy->data + HEADER_BYTES;
    size_t size = copy->size - HEADER_BYTES;
    bool labelled = memcmp(copy->data, LABEL, LABEL_BYTES) == 0 && body[-1] == '\n';
    bool valid = count_wrong_digits(copy, body, size) == 0;
    if (file == NULL) {
        return valid ? CHECKED_MISSING : CHECKED_ABSENT;
    }
    bool equal = file->size == size && (size == 0 || memcmp(file->data, body, size) == 0);
    if (valid) {
        return !equal ? CHECKED_DAMAGED : labelled ? CHECKED_INTACT : CHECKED_COPY_DAMAGED;
    }
    if (!labelled) {
        return CHECKED_UNVERIFIED; /* Another broker crashed while it wrote NAME.tmp. */
    }
    /* Seven matching digits still confirm the file, if the copy is damaged in two places. */
    return equal || count_wrong_digits(copy, file->data, file->size) <= 1 ? CHECKED_COPY_DAMAGED
                                                                          : CHECKED_LOST;
}

enum err checked_file_read(struct env_fs *fs, const char *path, struct bytes *content,
                           enum checked_state *state, struct err_text *text)
{
    LOCAL_BYTES(copy);
    bool exists = false;
    bool copy_exists = false;
    content->size = 0;
    enum err e = read_if_present(fs, path, "", content, &exists, text);
    if (e == ERR_NONE) {
        e = read_if_present(fs, path, CHECKED_COPY_SUFFIX, &copy, &copy_exists, text);
    }
    *state = compare(exists ? content : NULL, &copy);
    if (*state == CHECKED_DAMAGED || *state == CHECKED_MISSING) {
        content->size = 0;
        bytes_append(content, copy.data + HEADER_BYTES, copy.size - HEADER_BYTES);
        *state = is_staged(fs, path) ? CHECKED_INTERRUPTED : *state;
    } else if (*state == CHECKED_LOST) {
        content->size = 0;
    }
    return e;
}

const char *checked_state_damage(enum checked_state state)
{
    switch (state) {
    case CHECKED_COPY_DAMAGED:
        return "has a damaged " CHECKED_COPY_SUFFIX " copy";
    case CHECKED_DAMAGED:
        return "differs from its checksummed copy";
    case CHECKED_MISSING:
        return "is missing";
    case CHECKED_LOST:
        return "is damaged, and so is its " CHECKED_COPY_SUFFIX " copy";
    default:
        return NULL;
    }
}

static enum err put(struct env_fs *fs, const char *path, const char *suffix,
                    const struct bytes *content, bool sync, struct err_text *text)
{
    AUTO_FREE char *full_path = with_suffix(path, suffix);
    return file_put(fs, full_path, content->data, content->size, sync, text);
}

static enum err put_copy(struct env_fs *fs, const char *path, const char *suffix,
                         const struct bytes *content, bool sync, struct err_text *text)
{
    char header[HEADER_BYTES + 1];
    LOCAL_BYTES(copy);
    format_header(content->data, content->size, header);
    bytes_append(&copy, header, HEADER_BYTES);
    bytes_append(&copy, content->data, content->size);
    return put(fs, path, suffix, &copy, sync, text);
}

enum err checked_file_put_copy(struct env_fs *fs, const char *path, const struct bytes *content,
                               bool sync, struct err_text *text)
{
    return put_copy(fs, path, CHECKED_COPY_SUFFIX, content, sync, text);
}

enum err checked_file_stage(struct env_fs *fs, const char *path, const struct bytes *content,
                            bool sync, struct err_text *text)
{
    RETURN_IF_ERROR(put(fs, path, STAGED_SUFFIX, content, sync, text));
    return put_copy(fs, path, STAGED_COPY_SUFFIX, content, sync, text);
}

static enum err change_suffix(struct env_fs *fs, const char *path, const char *from, const char *to,
                              struct err_text *text)
{
    AUTO_FREE char *from_path = with_suffix(path, from);
    AUTO_FREE char *to_path = with_suffix(path, to);
    return env_fs_rename(fs, from_path, to_path, text);
}

enum err checked_file_commit(struct env_fs *fs, const char *path, struct err_text *text)
{
    RETURN_IF_ERROR(change_suffix(fs, path, STAGED_COPY_SUFFIX, CHECKED_COPY_SUFFIX, text));
    return change_suffix(fs, path, STAGED_SUFFIX, "", text);
}

void checked_file_unstage(struct env_fs *fs, const char *path)
{
    static const char *const suffixes[] = {STAGED_COPY_SUFFIX, STAGED_SUFFIX};
    for (size_t i = 0; i < ARRAY_LENGTH(suffixes); i++) {
        AUTO_FREE char *staged = with_suffix(path, suffixes[i]);
        (void)file_remove(fs, staged, NULL);
    }
}

enum err checked_file_replace(struct env_fs *fs, const char *dir_path, const char *name,
                              const struct bytes *content, struct err_text *text)
{
    AUTO_FREE char *path = path_join(dir_path, name);
    enum err e = checked_file_stage(fs, path, content, true, text);
    if (e == ERR_NONE) {
        e = checked_file_commit(fs, path, text);
    }
    if (e == ERR_NO_SPACE) {
        checked_file_unstage(fs, path);
    }
    RETURN_IF_ERROR(e);
    return env_fs_sync_dir(fs, dir_path, text);
}

enum err checked_file_repair(struct env_fs *fs, const char *dir_path, const char *name,
                             const struct bytes *content, enum checked_state state,
                             struct err_text *text)
{
    enum err e = ERR_NONE;
    if (state == CHECKED_UNVERIFIED) {
        /* The first start after Kafka does this for every partition, so it does not sync. */
        AUTO_FREE char *path = path_join(dir_path, name);
        e = checked_file_put_copy(fs, path, content, false, text);
    } else if (state != CHECKED_INTACT) {
        e = checked_file_replace(fs, dir_path, name, content, text);
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}
