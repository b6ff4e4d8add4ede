/* Each record is its size, followed by the bytes of message_pack(). */
#include "console/features/records/commands/record_spool.h"

#include <unistd.h>

#include "console/features/records/commands/record_input.h"
#include "console/features/records/formats/message_packing.h"

enum { FILE_BUFFER_BYTES = 256 << 10 };

struct record_spool {
    FILE *file;
    int64_t count; /* The records that have not been read. */
    struct wire_out packed;
    char file_buffer[FILE_BUFFER_BYTES];
};

static bool fail_with_errno(struct err_text *error)
{
    return ERR_FAIL(error, false, "cannot buffer the input in a temporary file: %s; set TMPDIR",
                    strerror(errno));
}

struct record_spool *record_spool_new(struct err_text *error)
{
    struct record_spool *spool = mem_zalloc(sizeof *spool);
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/barnabas-XXXXXX", record_input_temporary_directory());
    int fd = mkstemp(path);
    spool->file = fd < 0 ? nullptr : fdopen(fd, "w+");
    if (spool->file == nullptr || unlink(path) != 0 ||
        setvbuf(spool->file, spool->file_buffer, _IOFBF, sizeof spool->file_buffer) != 0) {
        fail_with_errno(error);
        record_spool_free(spool);
        return nullptr;
    }
    return spool;
}

void record_spool_free(struct record_spool *spool)
{
    if (spool == nullptr) {
        return;
    }
    if (spool->file != nullptr) {
        (void)fclose(spool->file); /* Nothing will read it. */
    }
    wire_out_free(&spool->packed);
    mem_free(spool);
}

bool record_spool_add(struct record_spool *spool, const struct message *m, struct err_text *error)
{
    struct message stored = *m;
    stored.key = (struct message_field){.raw = m->key.raw};
    stored.value = (struct message_field){.raw = m->value.raw};
    spool->packed.bytes.size = 0;
    message_pack(&stored, &spool->packed);
    spool->count++;
    size_t size = spool->packed.bytes.size;
    return (fwrite(&size, sizeof size, 1, spool->file) == 1 &&
            fwrite(spool->packed.bytes.data, size, 1, spool->file) == 1) ||
           fail_with_errno(error);
}

bool record_spool_rewind(struct record_spool *spool, struct err_text *error)
{
    return (fflush(spool->file) == 0 && fseek(spool->file, 0, SEEK_SET) == 0) ||
           fail_with_errno(error);
}

enum err record_spool_read(struct record_spool *spool, struct arena *arena, struct message *out,
                           struct err_text *error)
{
    if (spool->count == 0) {
        return ERR_NOT_FOUND;
    }
    size_t size = 0;
    errno = EIO; /* A file that ends early sets none. */
    uint8_t *packed =
        fread(&size, sizeof size, 1, spool->file) == 1 ? arena_alloc(arena, size) : nullptr;
    if (packed == nullptr || fread(packed, size, 1, spool->file) != 1) {
        fail_with_errno(error);
        return ERR_IO;
    }
    spool->count--;
    *out = message_unpack(packed, size, arena);
    return ERR_NONE;
}
