/* The file holds the offset and its complement, as big-endian int64 values. */

#include "broker/log/format/local_start_file.h"

#include "broker/log/format/segment_file.h"

int64_t local_start_file_read(struct env_fs *fs, const char *log_path)
{
    uint64_t words[2] = {0};
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, LOCAL_START_FILE);
    if (env_fs_read_file(fs, path, sizeof words, &content, NULL) == ERR_NONE &&
        content.size == sizeof words) {
        memcpy(words, content.data, sizeof words);
    }
    return words[0] == ~words[1] ? (int64_t)be64toh(words[0]) : -1;
}

enum err local_start_file_write(struct env_fs *fs, const char *log_path, int64_t *offset,
                                struct err_text *text)
{
    uint64_t words[2] = {htobe64((uint64_t)*offset), htobe64(~(uint64_t)*offset)};
    AUTO_FREE char *path = path_join(log_path, LOCAL_START_FILE);
    enum err e = env_fs_replace(fs, path, words, sizeof words, text);
    if (e == ERR_NO_SPACE) {
        *offset = -1;
        RETURN_IF_ERROR(file_remove(fs, path, text));
        e = env_fs_sync_dir(fs, log_path, text);
    }
    return e;
}
