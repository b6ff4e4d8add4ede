/* Streaming decompression of untrusted input. Output grows with the bytes that are actually
 * produced, never with a size that the input declares. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/compress.h"

struct decompressor;

/* Creates a streaming decompressor for `data`, which must outlive it. It produces at most
 * `limit_bytes`.
 *
 * Memory use is small, with two exceptions. A snappy block is decompressed whole, to at most 22
 * times its size. A zstd frame may need a window of up to 128 MiB. */
struct decompressor *decompressor_new(enum batch_codec codec, const void *data, size_t size,
                                      size_t limit_bytes);
/* Appends the next decompressed chunk, usually up to 64 KiB, to `out`. Appending nothing means that
 * the stream has ended. Returns ERR_CORRUPT for malformed data, ERR_TOO_LARGE if the output exceeds
 * limit_bytes, or ERR_UNSUPPORTED for an unknown codec. Do not read again after an error. */
enum err decompressor_read(struct decompressor *d, struct bytes *out, struct err_text *text);
/* Frees the decompressor. `d` may be NULL. */
void decompressor_free(struct decompressor *d);

/* The process keeps one zstd context of each common window size for reuse. These set the limit on
 * the further contexts of concurrent threads, initially 0, and return their size. Thread-safe. */
void decompressor_set_spare_limit(size_t bytes);
size_t decompressor_spare_bytes(void);

/* Decompresses all of `data` and appends the result to `out`. On failure it appends nothing and
 * returns one of the errors of decompressor_read. */
enum err batch_decompress(enum batch_codec codec, const void *data, size_t size, size_t limit_bytes,
                          struct bytes *out, struct err_text *text);

/* Returns false if the compressed data uses an LZ4 or snappy framing option that Java consumers
 * cannot read. Source: Kafka's Lz4BlockInputStream, xerial's SnappyInputStream. */
bool compression_is_portable(enum batch_codec codec, const uint8_t *data, size_t size);
