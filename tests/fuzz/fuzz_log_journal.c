/* Fuzzes the parser of the write-ahead journal. The input is the entries of a commit, which gets a
 * valid checksum, so that the fuzzer reaches them. It is also parsed as a whole file.
 *
 * Every entry must lie within the file, and must name a partition directory. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "broker/log/format/journal_file.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_file(struct bytes *file)
{
    struct journal_content content = {0};
    (void)journal_parse(file, &content);
    for (size_t i = 0; i < content.count; i++) {
        const struct journal_entry *entry = &content.entries[i];
        ASSERT(entry->data >= file->data && entry->data + entry->size <= file->data + file->size);
        ASSERT(strlen(entry->partition) < LOG_NAME_MAX && strchr(entry->partition, '/') == NULL);
        ASSERT(entry->position >= 0 && entry->base_offset >= 0);
    }
    mem_free(content.entries);
    bytes_free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct journal_header header = {.id = 7, .first_sequence = 1};
    struct bytes file = {0};
    struct bytes commit = {0};
    if (size == 0) {
        return 0;
    }
    bytes_append(&file, data, size);
    check_file(&file);
    for (int i = 0; i < JOURNAL_HEADER_COPIES; i++) {
        journal_header_format(&header, bytes_extend(&file, ENV_BLOCK_BYTES));
    }
    (void)bytes_extend(&commit, JOURNAL_COMMIT_HEADER_BYTES);
    bytes_append(&commit, data, size);
    journal_commit_seal(&commit, header.id, header.first_sequence);
    bytes_append(&file, commit.data, commit.size);
    bytes_free(&commit);
    check_file(&file);
    return 0;
}
