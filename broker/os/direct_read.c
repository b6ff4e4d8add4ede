/* Reads files that were opened with ENV_OPEN_DIRECT.
 *
 * O_DIRECT needs aligned requests, so the data passes through a buffer. The buffer also serves a
 * read that overlaps the previous one. Each request is small, because ext4 and XFS delay an append
 * to the same file until the request ends.
 *
 * If the file system rejects O_DIRECT, the read uses the page cache, and afterwards evicts the
 * range unless it was already cached. */
#include <fcntl.h>
#include <unistd.h>

#include "broker/os/os_internal.h"

enum { ALIGNMENT = 4096, REQUEST_BYTES = 128 << 10 };

struct os_direct_reader {
    bool supported;
    uint8_t *buffer; /* the aligned part of `space` */
    int64_t at;      /* the file position of the buffer */
    int64_t size;
    uint8_t space[];
};

bool os_set_direct(int fd, bool direct)
{
    int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && fcntl(fd, F_SETFL, direct ? flags | O_DIRECT : flags & ~O_DIRECT) == 0;
}

struct os_direct_reader *os_direct_reader_new(int fd)
{
    struct os_direct_reader *reader = mem_alloc(sizeof *reader + REQUEST_BYTES + ALIGNMENT);
    *reader = (struct os_direct_reader){.supported = os_set_direct(fd, true)};
    reader->buffer = reader->space + (-(uintptr_t)reader->space & (ALIGNMENT - 1U));
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* The fallback must not read ahead. */
    return reader;
}

static ssize_t read_aligned(struct os_direct_reader *reader, const struct env_file *file,
                            size_t size)
{
    int fd = os_file_fd(file);
    if (reader->supported) {
        ssize_t n = pread(fd, reader->buffer, size, reader->at);
        if (n >= 0 || errno != EINVAL || !os_set_direct(fd, false)) {
            return n;
        }
        reader->supported = false;
    }
    struct os_page_load load = os_page_load_begin(file, reader->at, size);
    ssize_t n = pread(fd, reader->buffer, size, reader->at);
    int errnum = errno;
    if (load.file != NULL) {
        (void)posix_fadvise(fd, reader->at, (off_t)size, POSIX_FADV_DONTNEED);
    }
    os_page_load_end(load);
    errno = errnum;
    return n;
}

ssize_t os_direct_read(struct os_direct_reader *reader, const struct env_file *file, void *to,
                       size_t size, int64_t at)
{
    if (at < reader->at || at >= reader->at + reader->size) {
        reader->at = at - at % ALIGNMENT;
        size_t span = ((size_t)(at - reader->at) + size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
        ssize_t n = read_aligned(reader, file, span < REQUEST_BYTES ? span : REQUEST_BYTES);
        reader->size = n > 0 ? n : 0;
        if (at >= reader->at + reader->size) {
            return n < 0 ? -1 : 0;
        }
    }
    size_t buffered = (size_t)(reader->at + reader->size - at);
    size = size < buffered ? size : buffered;
    memcpy(to, reader->buffer + (at - reader->at), size);
    return (ssize_t)size;
}
